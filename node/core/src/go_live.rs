//! The checklist for going live: what a group can start without, but lacks on its first day of business.

use mpss_alarms::nation::{GoLiveChecklist, GoLiveItem};
use mpss_domain::accounting::counterparty::Counterparty;
use mpss_domain::base::time::DAY_MS;
use mpss_domain::staff::{Actor, Role};
use mpss_domain::{LogTime, ProvinceId, RailName, State};

use crate::context::Context;

/// Time before and after its expiry for which a token is listed, in ms.
const TOKEN_NOTICE_MS: u64 = 14 * DAY_MS;

/// Maximum number of names in one item.
const NAMES_MAX: usize = 5;

/// Returns the open items, from this replica's state and this node's settings. Needs no leader.
#[must_use]
pub fn checklist(context: &Context) -> GoLiveChecklist {
    // A clone, because this reads all users and SPs.
    let state = context.replica.read(State::clone);
    let now = state.now().max(LogTime(context.env.clock.wall_ms()));
    let missing =
        [of_staff(&state, now), of_tokens(&state, now), of_finance(context, &state), of_links(context, &state)];
    GoLiveChecklist { missing: missing.concat() }
}

fn item(name: impl Into<String>, zh: impl Into<String>, en: impl Into<String>) -> GoLiveItem {
    GoLiveItem { name: name.into(), description: en.into(), description_zh: zh.into() }
}

/// Lists the roles that lack a maker or a checker.
fn of_staff(state: &State, now: LogTime) -> Vec<GoLiveItem> {
    let operators: &[Role] =
        if state.province().is_national() { &[Role::National, Role::Operator] } else { &[Role::Operator] };
    let needed: [(&[Role], &str, &str, &str); 5] = [
        (&[Role::Security], "安全管理员", "新增人员", "a new user"),
        (operators, "运维人员", "号段表、携号转网文件或节点变更", "a number plan, a port file or a change of nodes"),
        (&[Role::Finance], "财务人员", "结算或调账", "a settlement or an adjustment"),
        (&[Role::Compliance], "合规专员", "黑名单条目", "a blocklist entry"),
        (&[Role::Service2], "二线客服", "退款或争议裁定", "a refund or a dispute's decision"),
    ];
    let users: Vec<_> =
        state.staff_users().filter_map(|(name, _)| state.principal_of(Actor::User(*name), now)).collect();
    let check = |(roles, role_zh, zh, en): (&[Role], &str, &str, &str)| {
        let role = roles[0].name();
        let count = users.iter().filter(|user| user.has_any(roles)).count();
        (count < 2).then(|| {
            item(
                format!("role:{role}"),
                format!("{role_zh}至少需要 2 名，现已激活 {count} 名，无法复核{zh}。请激活已邀请的人员，或新增人员。"),
                format!("The role {role} has {count} of 2 active users, so {en} cannot be approved. Open the pending invitations, or run `mpss admin user add`."),
            )
        })
    };
    needed.into_iter().filter_map(check).collect()
}

fn of_tokens(state: &State, now: LogTime) -> Vec<GoLiveItem> {
    // A token for a few days is meant to expire.
    let lasting = state.tokens().filter(|token| u64::from(token.created.days) * DAY_MS > TOKEN_NOTICE_MS);
    let expiring = lasting.filter(|token| token.until.0.abs_diff(now.0) < TOKEN_NOTICE_MS).map(|token| {
        let name = token.created.name;
        let day = token.until.business_day();
        item(
            format!("token:{name}"),
            format!("令牌 {name} 的有效期至 {day}。请更换或吊销。"),
            format!("The last day of the token {name} is {day}. Replace or revoke it with `mpss admin token`."),
        )
    });
    expiring.collect()
}

/// Returns the first names and the number of the rest, or `None` if there are none.
fn some_of(mut names: impl Iterator<Item = String>) -> Option<String> {
    let first = names.by_ref().take(NAMES_MAX).reduce(|all, name| format!("{all}, {name}"))?;
    Some(match names.count() {
        0 => first,
        rest => format!("{first} (+{rest})"),
    })
}

fn of_finance(context: &Context, state: &State) -> Vec<GoLiveItem> {
    let has_account = |party: &Counterparty| state.payout_account(party, state.payout_account_version(party)).is_some();
    let sps_without = |has: &dyn Fn(&Counterparty) -> bool| {
        some_of(state.sps().filter(|sp| !sp.suspended && !has(&Counterparty::Sp(sp.id))).map(|sp| sp.name.clone()))
    };
    let unpaid = context.peer_urls().into_keys().filter(|other| !has_account(&Counterparty::Province(*other)));
    let items = [
        state.own_custody_account().is_none().then(|| item(
            "custody_account",
            "未设置备付金账户，无法向商户付款，也无法接收省际清算款。请在“策略”的“备付金账户”中填写。",
            "Without a custody account, no merchant is paid and no other province can pay this one. Set accounting.custody_account in the policy.",
        )),
        sps_without(&|sp| state.agreement_on(sp, state.open_day()).is_some()).map(|names| item(
            "agreements",
            format!("以下商户没有结算协议，不会生成结算单：{names}。请财务人员设置协议。"),
            format!("No settlement is drawn for {names}. Finance must set an agreement."),
        )),
        sps_without(&has_account).map(|names| item(
            "payout_accounts",
            format!("以下商户没有收款账户，无法出款：{names}。请财务人员设置收款账户。"),
            format!("No payout can be made to {names}. Finance must set a payout account."),
        )),
        some_of(unpaid.map(|other| other.to_string())).map(|names| item(
            "province_accounts",
            format!("尚未取得以下平台的备付金账户，无法向其支付清算款：{names}。须由对方自行设置。"),
            format!("No payout can be made to the groups {names}. Each must set its own custody account."),
        )),
    ];
    items.into_iter().flatten().collect()
}

/// Returns an item if the policy charges phone bills at another system than the settings provide.
fn of_phone_bill(context: &Context, state: &State) -> Option<GoLiveItem> {
    let (zh, en) = match (state.phone_bill_rail() == RailName::Ocs, context.rails.ocs.is_some()) {
        (true, false) => (
            "策略已指定由在线计费系统扣收话费，但本节点未接入该系统，话费支付将失败。请配置 `ocs.address`。",
            "The policy key rails.phone_bill is \"ocs\", but this node has no OCS, so payments by phone bill fail. Set ocs.address.",
        ),
        (false, true) => (
            "已接入在线计费系统，但新的话费支付仍发往 ISMP。请在“策略”的“话费扣款通道”中切换。",
            "An OCS is connected, but new payments by phone bill go to the ISMP. Set the policy key rails.phone_bill to \"ocs\".",
        ),
        _ => return None,
    };
    Some(item("ocs", zh, en))
}

fn of_links(context: &Context, state: &State) -> Vec<GoLiveItem> {
    let settings = &context.settings;
    let is_province = !context.province.is_national();
    let is_detached = state.own_disconnections().contains_key(&ProvinceId::NATIONAL);
    let items = [
        (is_province && !settings.has_sms_receipts() && settings.outbox.sms_url.is_empty()).then(|| item(
            "sms",
            "未接入短信网关，用户无法开户。请配置 `outbox.sms_url` 或短信中心。",
            "Without an SMS gateway, no subscriber can open an account. Set outbox.sms_url, or connect an SMSC.",
        )),
        (is_province && context.rails.ismp.is_none()).then(|| item(
            "ismp",
            "未接入 ISMP，无法确定用户所在省，漫游商品不能销售。请配置 `rails.ismp_url`。",
            "Without the ISMP, subscribers cannot be located, so roaming products are not sold. Set rails.ismp_url.",
        )),
        of_phone_bill(context, state).filter(|_| is_province),
        is_detached.then(|| item(
            "nation",
            "本省已断开与全国平台的连接，不再接收号段表和全国黑名单。请在控制台恢复连接。",
            "This province has disconnected the national platform, and receives no number plan or blocklist. Connect it on the page Nation.",
        )),
        (is_province && !is_detached && !state.follows_platform()).then(|| item(
            "nation",
            "尚未收到全国平台下发的数据，没有全国性商品和全国黑名单。执行 `mpss ca join` 后，请配置 `nation.directory` 和 `provinces.00`，再用 `mpss node check-nation` 检查。",
            "The national platform has sent nothing, so its products and blocklist are missing. After `mpss ca join`, set nation.directory and provinces.00, and run `mpss node check-nation`.",
        )),
    ];
    items.into_iter().flatten().collect()
}
