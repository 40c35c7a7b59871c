//! Reconciliation of a test run: computes the expected balances from the acknowledged requests and compares them with
//! each province.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt;
use mpss_api_types::{Request, expect_fen, yuan};
use mpss_devtools::launcher::Ledgers;
use serde_json::Value;

use super::trade::{Bought, Rows, Trade, is_final};
use super::{patience, trade};

/// Timeout for the platform to become idle.
const REST_BOUND: Duration = Duration::from_secs(120);
/// Number of concurrent queries.
const QUESTIONS_AT_ONCE: usize = 16;

/// Totals of the reconciliation, for printing.
#[derive(Debug, Default)]
pub struct Findings {
    /// Requests with an unknown outcome that were resolved by a retry.
    pub resolved: usize,
    /// Orders, each found once and as acknowledged.
    pub orders: usize,
    /// Number of orders by final status.
    pub by_status: BTreeMap<String, usize>,
    /// Number of transfers.
    pub transfers: usize,
    /// Wallets whose balance was compared.
    pub wallets: usize,
    /// Replicas whose digests were compared.
    pub replicas: usize,
    /// Sum of all wallet balances, in fen.
    pub in_wallets: i64,
}

/// Runs [`compare`] and asserts that nothing differs.
///
/// # Panics
/// Panics with every difference and the related requests.
pub async fn check(trade: Trade<'_>) -> Findings {
    let (findings, wrong) = compare(trade).await;
    assert!(wrong.is_empty(), "{} differences:\n{}", wrong.len(), wrong.join("\n"));
    findings
}

/// Retries requests with unknown outcomes, waits until everything is final, and returns the totals and every
/// difference.
///
/// # Panics
/// Panics if a province does not respond.
pub async fn compare(trade: Trade<'_>) -> (Findings, Vec<String>) {
    let (resolved, mut wrong) = resolve(trade).await;
    let mut findings = Findings { resolved, ..Findings::default() };

    let orders = all_final(trade, &mut wrong).await;
    for (id, order) in &orders {
        let status = order["status"].as_str().unwrap_or_default().to_owned();
        *findings.by_status.entry(status).or_default() += 1;
        let bought = trade.record.rows().orders[id].clone();
        wrong.extend(order_differs(id, &bought, order).map(|what| with_history(trade, id, &what)));
    }
    findings.orders = orders.len();
    let transfers = all_transfers(trade, &mut wrong).await;
    findings.transfers = transfers.len();

    let expected = expected_balances(&trade.record.rows(), &orders, &transfers, &mut wrong);
    let wallets: Vec<_> = trade.record.rows().wallets.clone().into_iter().collect();
    let mut by_province: BTreeMap<String, i64> = BTreeMap::new();
    for (msisdn, wallet) in &wallets {
        let (is, must) = (trade.balance(&wallet.province, &wallet.account_id).await, expected[msisdn]);
        if is != must {
            let what = format!("{msisdn} has {}, expected {}", yuan(is), yuan(must));
            wrong.push(with_history(trade, msisdn, &what));
        }
        *by_province.entry(wallet.province.clone()).or_default() += is;
    }
    findings.wallets = wallets.len();
    findings.in_wallets = by_province.values().sum();
    wrong.extend(statements_differ(trade, &orders).await);

    let ledgers = Ledgers::settled(trade.country, REST_BOUND).await;
    findings.replicas = ledgers.replicas;
    wrong.extend(ledgers.violations());
    for (province, books) in &ledgers.books {
        let province = province.to_string();
        let in_wallets = -books.balance(|name| name == "wallets");
        let must = by_province.get(&province).copied().unwrap_or(0);
        if in_wallets != i128::from(must) {
            wrong.push(format!("{province}: the ledger holds {in_wallets} fen for subscribers, accounts hold {must}"));
        }
        let owed = -books.balance(|name| name.starts_with("sp_payable:"));
        let earned: i64 =
            orders.iter().filter(|(id, _)| trade::province_of(id) == province).map(|(_, order)| cost(order)).sum();
        if owed != i128::from(earned) {
            wrong.push(format!("{province}: the ledger owes SPs {owed} fen, orders total {earned}"));
        }
    }
    wrong.append(&mut trade.record.rows().contradictions);
    (findings, wrong)
}

/// Retries each request with an unknown outcome until it gets a response.
async fn resolve(trade: Trade<'_>) -> (usize, Vec<String>) {
    let unknown = std::mem::take(&mut trade.record.rows().unknown);
    let (mut resolved, mut wrong) = (0, Vec::new());
    for (province, errand) in unknown {
        match trade.client.send_within(&trade.country.urls(&province), &errand.ask, REST_BOUND).await {
            Ok(answer) => {
                trade.record.note(&province, &errand.kind, &answer);
                resolved += 1;
            }
            Err(error) => wrong.push(format!("still unknown: {error}")),
        }
    }
    (resolved, wrong)
}

/// Waits until every acknowledged order is final and returns the orders by id.
async fn all_final(trade: Trade<'_>, wrong: &mut Vec<String>) -> BTreeMap<String, Value> {
    let orders: Vec<_> = trade.record.rows().orders.iter().map(|(id, order)| (id.clone(), order.clone())).collect();
    let asked = orders.into_iter().map(|(id, _)| async move {
        let answer = patience::asked(&format!("order {id} is final"), REST_BOUND, async || {
            let answer = trade.order(trade::province_of(&id), &id, 5).await?;
            if answer.status != 200 {
                return Ok(Err(format!("acknowledged but missing: {id}: {} {}", answer.status, answer.body)));
            }
            let pending = answer.body["refund_pending"].as_str().is_some_and(|pending| expect_fen(pending) > 0);
            let rests = is_final(&answer.expect_text("status")) && !pending;
            if rests { Ok(Ok(answer.body)) } else { Err(answer.body.to_string()) }
        })
        .await;
        (id, answer.flatten())
    });
    let answers: Vec<_> = futures::stream::iter(asked).buffer_unordered(QUESTIONS_AT_ONCE).collect().await;
    sorted_out(trade, answers, wrong)
}

/// Returns the successful results by id and appends the errors to `wrong`.
fn sorted_out(
    trade: Trade<'_>,
    answers: Vec<(String, Result<Value, String>)>,
    wrong: &mut Vec<String>,
) -> BTreeMap<String, Value> {
    let mut found = BTreeMap::new();
    for (id, answer) in answers {
        match answer {
            Ok(body) => drop(found.insert(id, body)),
            Err(why) => wrong.push(with_history(trade, &id, &why)),
        }
    }
    found
}

async fn all_transfers(trade: Trade<'_>, wrong: &mut Vec<String>) -> BTreeMap<String, Value> {
    let transfers: Vec<_> = trade.record.rows().transfers.iter().map(|(id, sent)| (id.clone(), sent.clone())).collect();
    let mut answers = Vec::new();
    for (id, sent) in transfers {
        let answer = patience::asked(&format!("transfer {id} is final"), REST_BOUND, async || {
            let answer = trade.ask(&sent.province, &Request::get(format!("/v1/transfers/{id}"))).await?;
            if answer.status != 200 {
                return Ok(Err(format!("acknowledged but missing: {id}: {} {}", answer.status, answer.body)));
            }
            let settled = matches!(answer.expect_text("status").as_str(), "completed" | "returned");
            if settled { Ok(Ok(answer.body)) } else { Err(answer.body.to_string()) }
        })
        .await;
        answers.push((id, answer.flatten()));
    }
    sorted_out(trade, answers, wrong)
}

/// Describes how an order differs from what was acknowledged, if it does.
fn order_differs(id: &str, bought: &Bought, order: &Value) -> Option<String> {
    let text = |name: &str| order[name].as_str().unwrap_or_default();
    let status = text("status");
    let refunded = expect_fen(text("refunded"));
    let acknowledged: i64 = bought.refunds.iter().sum();
    if text("msisdn") != trade::masked(&bought.msisdn)
        || expect_fen(text("amount")) != bought.amount
        || text("payment_id") != bought.payment_id
    {
        return Some(format!("{id} differs from the acknowledged order: {order} against {bought:?}"));
    }
    if bought.paid && status == "declined" {
        return Some(format!("{id} was acknowledged as paid and is declined"));
    }
    if bought.paid && bought.sp_accepts && !bought.reversal_asked && status == "reversed" {
        return Some(format!("{id} was reversed without a request: {order}"));
    }
    if bought.reversal_asked && status != "reversed" {
        return Some(format!("{id}: a reversal was acknowledged and it is {status}"));
    }
    if refunded != acknowledged {
        return Some(format!("{id}: {} of refunds acknowledged, {} refunded", yuan(acknowledged), yuan(refunded)));
    }
    if refunded > bought.amount {
        return Some(format!("{id}: more was refunded than was paid"));
    }
    None
}

/// Returns the final cost of an order to its buyer, in fen.
fn cost(order: &Value) -> i64 {
    match order["status"].as_str().unwrap_or_default() {
        "declined" | "reversed" => 0,
        _ => {
            expect_fen(order["amount"].as_str().unwrap_or_default())
                - expect_fen(order["refunded"].as_str().unwrap_or_default())
        }
    }
}

/// Returns the expected balance of each wallet, in fen.
fn expected_balances(
    rows: &Rows,
    orders: &BTreeMap<String, Value>,
    transfers: &BTreeMap<String, Value>,
    wrong: &mut Vec<String>,
) -> BTreeMap<String, i64> {
    let mut balances: BTreeMap<_, _> =
        rows.wallets.iter().map(|(msisdn, wallet)| (msisdn.clone(), wallet.paid_in)).collect();
    let mut move_by = |msisdn: &str, amount: i64| {
        *balances.get_mut(msisdn).unwrap_or_else(|| panic!("{msisdn} has no account in the record")) += amount;
    };
    for (id, order) in orders.iter().filter(|(id, _)| rows.pays_from_wallet(id)) {
        move_by(&rows.orders[id].msisdn, -cost(order));
    }
    for paid in rows.upp.values() {
        move_by(&paid.msisdn, -paid.cost);
    }
    for (id, transfer) in transfers.iter().filter(|(_, transfer)| transfer["status"] == "completed") {
        let sent = &rows.transfers[id];
        if expect_fen(transfer["amount"].as_str().unwrap_or_default()) != sent.amount {
            wrong.push(format!("{id} did not transfer {}: {transfer}", yuan(sent.amount)));
        }
        move_by(&sent.payer, -sent.amount);
        move_by(&sent.payee, sent.amount);
    }
    balances
}

/// Reports orders that are missing from the buyer's statement or appear more than once.
async fn statements_differ(trade: Trade<'_>, orders: &BTreeMap<String, Value>) -> Vec<String> {
    let wallets: Vec<_> = trade.record.rows().wallets.clone().into_iter().collect();
    let mut wrong = Vec::new();
    let mut debits: BTreeMap<String, usize> = BTreeMap::new();
    for (msisdn, wallet) in wallets {
        let (mut entries, sum) = statement(trade, &wallet.province, &wallet.account_id).await;
        let balance = trade.balance(&wallet.province, &wallet.account_id).await;
        if sum != balance {
            wrong.push(format!("{msisdn}: the statement sums to {}, the balance is {}", yuan(sum), yuan(balance)));
        }
        entries.retain(|entry| entry["kind"] == "purchase");
        for entry in entries {
            *debits.entry(entry["reference"].as_str().unwrap_or_default().to_owned()).or_default() += 1;
        }
    }
    let paid_from_wallets = orders.iter().filter(|(id, _)| trade.record.rows().pays_from_wallet(id));
    for (id, order) in paid_from_wallets {
        let (times, taken) = (debits.remove(id).unwrap_or(0), order["status"] != "declined");
        // An order that was reversed before its payment arrived was never debited.
        let may_be_none = order["status"] == "reversed";
        if times > 1 || (times == 0 && taken && !may_be_none) || (times == 1 && !taken) {
            wrong.push(with_history(trade, id, &format!("{id} is {} and debited {times} times", order["status"])));
        }
    }
    for (id, paid) in trade.record.rows().upp.clone() {
        let times = debits.remove(&id).unwrap_or(0);
        if times > 1 || (times == 0 && paid.cost > 0) {
            wrong.push(with_history(
                trade,
                &id,
                &format!("{id} of the UPP cost {} and was debited {times} times", paid.cost),
            ));
        }
    }
    for (id, times) in debits {
        wrong.push(with_history(trade, &id, &format!("{id} was debited {times} times and never acknowledged")));
    }
    wrong
}

/// Returns all entries of an account's statement, and their sum in fen.
///
/// # Panics
/// Panics if the statement cannot be read or has too many pages.
pub async fn statement(trade: Trade<'_>, province: &str, account: &str) -> (Vec<Value>, i64) {
    const PAGES_MAX: usize = 10_000;
    let (mut entries, mut cursor) = (Vec::new(), None::<String>);
    for _ in 0..PAGES_MAX {
        let query = cursor.map(|cursor| format!("?cursor={cursor}")).unwrap_or_default();
        let page = trade.must(province, &Request::get(format!("/v1/accounts/{account}/statement{query}"))).await.body;
        entries.extend(page["entries"].as_array().expect("entries").iter().cloned());
        cursor = page["next_cursor"].as_str().map(str::to_owned);
        if cursor.is_none() {
            let sum = entries.iter().map(|entry| expect_fen(entry["amount"].as_str().unwrap_or("0.00"))).sum();
            return (entries, sum);
        }
    }
    panic!("the statement of {account} never ends")
}

fn with_history(trade: Trade<'_>, about: &str, what: &str) -> String {
    format!("{what}\n{}", trade.client.attempts().about(about))
}
