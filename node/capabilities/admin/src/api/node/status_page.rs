//! The operator's status page at `/`: Raft group, daily sales and ledger. It needs no JavaScript and fits a small
//! screen.

use std::collections::BTreeMap;

use askama::Template;
use axum::extract::State;
use axum::response::Response;
use mpss_api::access::{Route, route};
use mpss_api::api_state::ApiState;
use mpss_api::html::html;
use mpss_client::{ReplicaInfo, StorageResponse, byte_size};
use mpss_domain::{RowCounts, State as ProvinceState};
use mpss_values::{ReplicaCondition, YuanSum};

use super::cluster::describe_group;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, GroupRead).unmasked()]
}

#[derive(Template)]
#[template(path = "node.html")]
struct NodePage<'a> {
    province: String,
    zh: &'static str,
    en: &'static str,
    /// The node that renders the page.
    reported_by: u64,
    replicas: &'a [ReplicaInfo],
    /// `false` in production, where this page is on the operator listeners, whose addresses the group does not know.
    links_replicas: bool,
    term: u64,
    version: String,
    index: u64,
    orders_today: u64,
    sold_today: mpss_values::Yuan,
    wallets: String,
    /// `true` if the page explains that only the leader knows the health of some replicas.
    explains: bool,
    balanced: bool,
    groups: Vec<Group>,
    counts: RowCounts,
    journal_size: String,
    free_space: String,
    storage: StorageResponse,
}

/// The ledger accounts of one kind.
struct Group {
    zh: &'static str,
    en: &'static str,
    /// The balance in yuan, marked as debit or credit.
    balance: String,
    /// The name and balance of each account, if the kind has several.
    lines: Vec<(String, String)>,
}

/// Display names of ledger account kinds, by name prefix.
const KINDS: [(&str, &str, &str); 17] = [
    ("wallets", "用户余额", "Subscribers' wallets"),
    ("sp_payable", "应付商户", "Payable to merchants"),
    ("due_to", "应付外省及平台", "Payable to provinces and platforms"),
    ("due_from", "应收外省", "Receivable from provinces"),
    ("province_clearing", "省际清算款", "Netted with provinces"),
    ("payouts_in_flight", "出款在途", "Payouts in transit"),
    ("agent_cash", "代理点现金", "Cash at agents"),
    ("rail_held", "通道预扣", "Held at banks and carriers"),
    ("rail_clearing", "通道应收", "Receivable from banks and carriers"),
    ("bank_clearing", "其他银行应收", "Receivable from additional banks"),
    ("rail_returning", "通道退回中", "Being returned to subscribers"),
    ("suspense", "挂账", "Suspense"),
    ("prize_pool", "奖池", "Prize pools"),
    ("settlement_account", "备付金账户", "Custody account"),
    ("awards_pending", "派奖处理中", "Prizes in progress"),
    ("awards_waiting", "待领奖金", "Prizes not collected yet"),
    ("tax_payable", "代扣税款", "Tax withheld"),
];

/// Returns the display name of a replica's role or health.
fn label(name: &str) -> &str {
    match name {
        "leader" => "主节点 Leader",
        "follower" => "从节点 Follower",
        "candidate" => "候选节点 Candidate",
        "learner" => "学习节点 Learner",
        "up_to_date" => "已同步 Up to date",
        "behind" => "落后 Behind",
        "unreachable" => "无法连接 Unreachable",
        "unknown" => "未知 Unknown",
        other => other,
    }
}

/// Formats a balance in yuan, marked as debit or credit.
fn balance(debit: i128, credit: i128) -> String {
    let (side, amount) = if debit > credit { ("借 Dr", debit - credit) } else { ("贷 Cr", credit - debit) };
    if amount == 0 { "0.00".to_owned() } else { format!("{side} {}", YuanSum(amount)) }
}

fn groups(state: &ProvinceState) -> Vec<Group> {
    let mut kinds = BTreeMap::<usize, (i128, i128, Vec<(String, String)>)>::new();
    for line in state.trial_balance().lines {
        let (kind, owner) = line.name.split_once(':').unwrap_or((&line.name, ""));
        let position = KINDS.iter().position(|(name, ..)| *name == kind).unwrap_or(KINDS.len());
        let group = kinds.entry(position).or_default();
        (group.0, group.1) = (group.0 + line.debit, group.1 + line.credit);
        if !owner.is_empty() {
            let sp = owner.parse().ok().and_then(|sp| state.sp(sp)).map(|sp| sp.name.clone());
            let province = || owner.parse().ok().map(|province: mpss_domain::ProvinceId| province.name_zh().to_owned());
            let name = sp.or_else(province).unwrap_or_else(|| owner.to_owned());
            group.2.push((name, balance(line.debit, line.credit)));
        }
    }
    let named = kinds.into_iter().map(|(position, (debit, credit, lines))| {
        let (_, zh, en) = KINDS.get(position).copied().unwrap_or(("", "其他", "Other"));
        Group { zh, en, balance: balance(debit, credit), lines }
    });
    named.collect()
}

/// Status page for operators.
///
/// Shows the cluster, the node's storage and the ledger.
#[utoipa::path(
    get, path = "/", tag = "operation", operation_id = "page",
    responses((status = 200, description = "HTML page", body = String, content_type = "text/html")),
)]
pub(crate) async fn show(State(api): State<ApiState>) -> Response {
    let term = api.context.replica.watch().borrow().term;
    let cluster = describe_group(&api);
    // Read locally, so that the page also works without a leader.
    let state = api.context.replica.view();
    let books = state.trial_balance();
    let (orders_today, sold_today) = state.sales_today();
    let in_wallets = books.lines.iter().filter(|line| line.name == "wallets").map(|line| line.credit - line.debit);
    let (zh, en) = (api.here().name_zh(), api.here().name_en());
    let storage = super::storage::report(&api.context);
    html(&NodePage {
        province: api.here().to_string(),
        zh,
        en,
        reported_by: api.context.replica.watch().borrow().node,
        replicas: &cluster.replicas,
        links_replicas: api.context.settings.auth.is_development(),
        term,
        version: state.version().to_string(),
        index: state.index(),
        orders_today,
        sold_today: mpss_values::Yuan(sold_today),
        wallets: YuanSum(in_wallets.sum()).to_string(),
        explains: cluster.replicas.iter().any(|replica| replica.health == ReplicaCondition::Unknown),
        balanced: books.debits == books.credits,
        groups: groups(&state),
        counts: state.row_counts(),
        journal_size: byte_size(storage.journal.bytes),
        free_space: byte_size(storage.disk.free_bytes),
        storage,
    })
}
