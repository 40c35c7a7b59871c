//! The story on which the demo opens: 李娜 of Beijing buys in Guangdong, sees the debit at home, has it reversed, and
//! keeps her balance when Beijing's leader is killed.
//!
//! The user makes the purchase and the reversal on the real pages. This module reads their results from the replicas.

use std::time::{Duration, Instant};

use mpss_client::Request;
use mpss_domain::staff::ApprovalStatus;
use mpss_domain::{AccountId, ApprovalId, Command, LogTime, Money, Order, OrderId, OrderStatus, ProvinceId, State};
use mpss_pages::lang::Lang;
use mpss_pages::routes::{ORDERS, PENDING_APPROVALS};
use mpss_portal::embed::amount;

use super::nation::Nation;
use super::subscribers::TRAVELLER;
use super::web::role_url;
use crate::command_line::Failure;
use crate::demo::cluster::{SP_PROVINCE, province};
use crate::demo::subscribers::PASSWORD;

/// The path that records the second step and leads to the wallet.
pub(super) const SEE_DEBIT: &str = "/story/debit";
/// The path of the form that kills the leader.
pub(super) const KILL_LEADER: &str = "/story/kill-leader";
/// The keys of the roles that take part in the story.
pub(super) const CAST: [&str; 4] = ["traveller", "roaming", "agent", "supervisor"];
/// The product that the story suggests.
const PRODUCT: &str = "珠江夜游";
/// Timeout for the election of a new leader.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(60);

/// The user's progress.
#[derive(Default, Clone)]
pub(super) struct Story {
    /// The end of the history. Earlier orders are not the user's.
    pub(super) opened_at: Option<LogTime>,
    pub(super) has_seen_debit: bool,
    purchase: Option<Purchase>,
    failover: Option<Failover>,
}

#[derive(Clone, Copy)]
struct Purchase {
    order: OrderId,
    amount: Money,
    is_returned: bool,
    /// The request for its reversal that awaits a checker.
    approval: Option<ApprovalId>,
}

#[derive(Clone)]
struct Failover {
    killed: String,
    successor: String,
    duration: Duration,
}

/// One step as the start page shows it.
pub(super) struct Step {
    pub(super) title: &'static str,
    /// What the step will show or, once it is done, what has happened.
    pub(super) text: String,
    pub(super) is_done: bool,
    /// `None` while the step cannot be taken.
    pub(super) action: Option<Action>,
}

/// A link or a form's button.
pub(super) struct Action {
    pub(super) label: String,
    pub(super) url: String,
    pub(super) is_form: bool,
}

impl Action {
    fn link(label: &str, url: String) -> Self {
        Self { label: label.to_owned(), url, is_form: false }
    }
}

/// Returns the four steps with their current results.
pub(super) fn steps(nation: &Nation, lang: Lang) -> [Step; 4] {
    let story = refresh(nation);
    let traveller = &nation.subscribers[TRAVELLER];
    let wallet = traveller.wallet.parse::<AccountId>().ok();
    let balance = read(nation, traveller.home, |state| Some(state.account(wallet?)?.available));
    let balance = balance.map_or_else(|| "—".to_owned(), yuan);
    [
        buy(nation, &story, lang),
        see_debit(nation, &story, &balance, lang),
        reverse(nation, &story, lang),
        fail_over(nation, &story, &balance, lang),
    ]
}

/// Kills the leader of the traveller's home province and waits for its successor. Does nothing while a node of that
/// province is stopped.
pub(super) async fn kill_leader(nation: &Nation) -> Result<(), Failure> {
    let group = nation.cluster.nodes_of(nation.subscribers[TRAVELLER].home);
    let leader = || group.iter().find(|node| node.leads()).map(|node| node.name().to_owned());
    let Some(killed) = leader().filter(|_| group.iter().all(|node| node.is_running())) else { return Ok(()) };
    let started = Instant::now();
    nation.control("clock", Request::new("POST", format!("/simulator/nodes/{killed}/stop"))).await?;
    // The future of `try_until` is not `Send` for all lifetimes, as that of a handler must be.
    while leader().is_none() && started.elapsed() < ELECTION_TIMEOUT {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let successor = leader().ok_or("no new leader was elected");
    let failover = Failover { killed, successor: successor.map_err(Failure::check)?, duration: started.elapsed() };
    nation.view.lock().story.failover = Some(failover);
    Ok(())
}

/// Reads the state of a running node of `province`.
fn read<T>(nation: &Nation, province: ProvinceId, query: impl FnOnce(&State) -> Option<T>) -> Option<T> {
    nation.cluster.nodes_of(province).iter().find_map(|node| node.context())?.replica.read(query)
}

fn yuan(money: Money) -> String {
    amount(money.as_fen().into())
}

/// Follows the traveller's latest purchase in Guangdong until one has been returned, and returns the story.
fn refresh(nation: &Nation) -> Story {
    let story = nation.view.lock().story.clone();
    let since = story.opened_at.filter(|_| !story.purchase.is_some_and(|purchase| purchase.is_returned));
    let buyer = &nation.subscribers[TRAVELLER].msisdn;
    let latest = since.and_then(|since| read(nation, province(SP_PROVINCE), |state| latest(state, buyer, since)));
    let mut view = nation.view.lock();
    view.story.purchase = latest.or(view.story.purchase);
    view.story.clone()
}

fn latest(state: &State, buyer: &str, since: LogTime) -> Option<Purchase> {
    use OrderStatus::{Delivered, Refunded, Reversed, Reversing};
    let buyer = buyer.parse().ok()?;
    let is_paid = |order: &&Order| matches!(order.status, Delivered | Reversing | Reversed | Refunded);
    let recent = state
        .orders_before(LogTime(u64::MAX))
        .take_while(|order| mpss_values::OrderId::from(order.id).issued_at().0 >= since);
    let order = recent.filter(is_paid).find(|order| order.msisdn == buyer)?;
    let is_reversal = |command| matches!(command, Command::ReverseOrder(reversal) if reversal.order == order.id);
    let mut waiting = state.approval_requests().filter(|request| matches!(request.status, ApprovalStatus::Pending));
    Some(Purchase {
        order: order.id,
        amount: order.amount,
        is_returned: matches!(order.status, Reversed | Refunded),
        approval: waiting.find(|request| request.command().is_some_and(is_reversal)).map(|request| request.id),
    })
}

fn buy(nation: &Nation, story: &Story, lang: Lang) -> Step {
    let product =
        nation.shop.products.iter().find(|product| product.title == PRODUCT).filter(|_| story.opened_at.is_some());
    let text = match story.purchase.map(|purchase| yuan(purchase.amount)) {
        Some(price) => lang.t(
            format!("李娜支付了 {price}，订单由广东受理。"),
            format!("李娜 has paid {price}, and Guangdong has the order."),
        ),
        None => lang.t(
            format!("北京用户李娜正在广东旅游，想买一张{PRODUCT}船票。她的支付密码是 {PASSWORD}。"),
            format!("李娜 of Beijing is in Guangdong and wants a ticket for a river cruise. Her payment password is {PASSWORD}."),
        ),
    };
    let url = product.map(|product| role_url(nation, "traveller", &format!("/products/{}", product.id)));
    Step {
        title: lang.t("漫游时购票", "Buy while roaming"),
        text,
        is_done: story.purchase.is_some(),
        action: url.map(|url| Action::link(lang.t("以李娜的身份购票", "Buy as 李娜"), url)),
    }
}

fn see_debit(nation: &Nation, story: &Story, balance: &str, lang: Lang) -> Step {
    let url = story.purchase.map(|_| format!("{}{SEE_DEBIT}", nation.start_url));
    Step {
        title: lang.t("在归属省看到扣款", "See the debit at home"),
        text: lang.t(
            format!("她的钱始终在北京，两省日终再清算。北京钱包当前余额 {balance}。"),
            format!(
                "Her money stays in Beijing, and the provinces clear at the end of the day. Her balance is {balance}."
            ),
        ),
        is_done: story.has_seen_debit,
        action: url.map(|url| Action::link(lang.t("查看李娜钱包的扣款", "See the debit in 李娜’s wallet"), url)),
    }
}

fn reverse(nation: &Nation, story: &Story, lang: Lang) -> Step {
    let action = story.purchase.map(|purchase| {
        let order = role_url(nation, "agent", &format!("{ORDERS}/{}", purchase.order));
        match purchase.approval {
            _ if purchase.is_returned => Action::link(lang.t("查看两省的处理经过", "See the timeline"), order),
            Some(id) => Action::link(
                lang.t("以复核人的身份通过", "Approve as the checker"),
                role_url(nation, "supervisor", &format!("{PENDING_APPROVALS}?id={id}")),
            ),
            None => Action::link(lang.t("以客服的身份冲正", "Reverse as an agent"), order),
        }
    });
    let returned = story.purchase.filter(|purchase| purchase.is_returned).map(|purchase| yuan(purchase.amount));
    let text = match &returned {
        Some(price) => lang.t(
            format!("订单已在广东撤销，{price} 已退回北京的钱包。"),
            format!("Guangdong has cancelled the order, and {price} is back in her wallet in Beijing."),
        ),
        None => lang
            .t(
                "游船停航了。广东的客服申请冲正，另一名员工复核后，钱退回北京。",
                "The cruise is cancelled. An agent requests a reversal, a checker approves it, and Beijing returns the money.",
            )
            .to_owned(),
    };
    Step { title: lang.t("冲正这笔订单", "Reverse the order"), text, is_done: returned.is_some(), action }
}

fn fail_over(nation: &Nation, story: &Story, balance: &str, lang: Lang) -> Step {
    let text = match &story.failover {
        Some(Failover { killed, successor, duration }) => {
            let seconds = duration.as_secs_f64();
            lang.t(
                format!("节点 {killed} 宕机，{successor} 在 {seconds:.1} 秒后接任。李娜的余额是 {balance}。"),
                format!("Node {killed} crashed, and {successor} took over after {seconds:.1} s. Her balance is {balance}."),
            )
        }
        None => lang
            .t(
                "北京的三个节点保存着她的余额。主节点宕机后，另一个节点接任，分文不差。",
                "Three nodes in Beijing hold her balance. When their leader crashes, another takes over and no money is lost.",
            )
            .to_owned(),
    };
    let group = nation.cluster.nodes_of(nation.subscribers[TRAVELLER].home);
    let (label, url) = match group.iter().find(|node| !node.is_running()).map(|node| node.name()) {
        Some(name) => {
            (lang.t(format!("重新启动 {name}"), format!("Start {name} again")), format!("/nodes/{name}/start"))
        }
        None => (lang.t("让北京的主节点宕机", "Kill Beijing's leader").to_owned(), KILL_LEADER.to_owned()),
    };
    Step {
        title: lang.t("让主节点宕机", "Kill a leader"),
        text,
        is_done: story.failover.is_some(),
        action: story.opened_at.map(|_| Action { label, url, is_form: true }),
    }
}
