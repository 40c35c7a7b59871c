//! Reconciliation of a test run: computes the expected balances from the acknowledged requests and compares them with
//! each province.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt;
use mpss_client::{endpoints, expect_fen, yuan};
use serde_json::Value;

use super::harness::{self, Harness, RecordedOrder, Rows, is_final};
use super::poll;
use crate::launcher::Ledgers;

/// Timeout for the platform to become idle.
const IDLE_TIMEOUT: Duration = Duration::from_secs(120);
/// Number of concurrent queries.
const CONCURRENT_QUERIES: usize = 16;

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
pub async fn check(harness: Harness<'_>) -> Findings {
    let (findings, violations) = compare(harness).await;
    assert!(violations.is_empty(), "{} differences:\n{}", violations.len(), violations.join("\n"));
    findings
}

/// Retries requests with unknown outcomes, waits until everything is final, and returns the totals and every
/// difference.
///
/// # Panics
/// Panics if a province does not respond.
pub async fn compare(harness: Harness<'_>) -> (Findings, Vec<String>) {
    let (resolved, mut violations) = resolve(harness).await;
    let mut findings = Findings { resolved, ..Findings::default() };

    let orders = all_final(harness, &mut violations).await;
    for (id, order) in &orders {
        let status = order["status"].as_str().unwrap_or_default().to_owned();
        *findings.by_status.entry(status).or_default() += 1;
        let bought = harness.record.rows().orders[id].clone();
        violations.extend(order_differs(id, &bought, order).map(|what| with_attempts(harness, id, &what)));
    }
    findings.orders = orders.len();
    let transfers = all_transfers(harness, &mut violations).await;
    findings.transfers = transfers.len();

    let expected = expected_balances(&harness.record.rows(), &orders, &transfers, &mut violations);
    let wallets: Vec<_> = harness.record.rows().wallets.clone().into_iter().collect();
    let mut by_province: BTreeMap<String, i64> = BTreeMap::new();
    for (msisdn, wallet) in &wallets {
        let (is, required) = (harness.balance(&wallet.province, &wallet.account_id).await, expected[msisdn]);
        if is != required {
            let what = format!("{msisdn} has {}, expected {}", yuan(is), yuan(required));
            violations.push(with_attempts(harness, msisdn, &what));
        }
        *by_province.entry(wallet.province.clone()).or_default() += is;
    }
    findings.wallets = wallets.len();
    findings.in_wallets = by_province.values().sum();
    violations.extend(statements_differ(harness, &orders).await);

    let ledgers = Ledgers::settled(harness.cluster, IDLE_TIMEOUT).await;
    findings.replicas = ledgers.replicas;
    violations.extend(ledgers.violations());
    for (province, trial_balance) in &ledgers.trial_balances {
        let province = province.to_string();
        let in_wallets = -trial_balance.balance(|name| name == "wallets");
        let required = by_province.get(&province).copied().unwrap_or(0);
        if in_wallets != i128::from(required) {
            violations.push(format!(
                "{province}: the ledger holds {in_wallets} fen for subscribers, accounts hold {required}"
            ));
        }
        let owed = -trial_balance.balance(|name| name.starts_with("sp_payable:"));
        let earned: i64 =
            orders.iter().filter(|(id, _)| harness::province_of(id) == province).map(|(_, order)| cost(order)).sum();
        if owed != i128::from(earned) {
            violations.push(format!("{province}: the ledger owes SPs {owed} fen, orders total {earned}"));
        }
    }
    violations.append(&mut harness.record.rows().contradictions);
    (findings, violations)
}

/// Retries each request with an unknown outcome until it gets a response.
async fn resolve(harness: Harness<'_>) -> (usize, Vec<String>) {
    let unknown = std::mem::take(&mut harness.record.rows().unknown);
    let (mut resolved, mut violations) = (0, Vec::new());
    for (province, job) in unknown {
        match harness.client.send_within(&harness.cluster.urls(&province), &job.request, IDLE_TIMEOUT).await {
            Ok(response) => {
                harness.record.add(&province, &job.kind, &response);
                resolved += 1;
            }
            Err(error) => violations.push(format!("still unknown: {error}")),
        }
    }
    (resolved, violations)
}

/// Waits until every acknowledged order is final and returns the orders by id.
async fn all_final(harness: Harness<'_>, violations: &mut Vec<String>) -> BTreeMap<String, Value> {
    let orders: Vec<_> = harness.record.rows().orders.iter().map(|(id, order)| (id.clone(), order.clone())).collect();
    let requests = orders.into_iter().map(|(id, _)| async move {
        let response = poll::try_until(&format!("order {id} is final"), IDLE_TIMEOUT, async || {
            let response = harness.order(harness::province_of(&id), &id, 5).await?;
            if response.status != 200 {
                return Ok(Err(format!("acknowledged but missing: {id}: {} {}", response.status, response.body)));
            }
            let pending = response.body["refund_pending"].as_str().is_some_and(|pending| expect_fen(pending) > 0);
            let rests = is_final(&response.expect_text("status")) && !pending;
            if rests { Ok(Ok(response.body)) } else { Err(response.body.to_string()) }
        })
        .await;
        (id, response.flatten())
    });
    let responses: Vec<_> = futures::stream::iter(requests).buffer_unordered(CONCURRENT_QUERIES).collect().await;
    collect_found(harness, responses, violations)
}

/// Returns the successful results by id and appends the errors to `violations`.
fn collect_found(
    harness: Harness<'_>,
    responses: Vec<(String, Result<Value, String>)>,
    violations: &mut Vec<String>,
) -> BTreeMap<String, Value> {
    let mut found = BTreeMap::new();
    for (id, response) in responses {
        match response {
            Ok(body) => drop(found.insert(id, body)),
            Err(reason) => violations.push(with_attempts(harness, &id, &reason)),
        }
    }
    found
}

async fn all_transfers(harness: Harness<'_>, violations: &mut Vec<String>) -> BTreeMap<String, Value> {
    let transfers: Vec<_> =
        harness.record.rows().transfers.iter().map(|(id, sent)| (id.clone(), sent.clone())).collect();
    let mut responses = Vec::new();
    for (id, sent) in transfers {
        let response = poll::try_until(&format!("transfer {id} is final"), IDLE_TIMEOUT, async || {
            let response = harness.send(&sent.province, &endpoints::transfer(&id)).await?;
            if response.status != 200 {
                return Ok(Err(format!("acknowledged but missing: {id}: {} {}", response.status, response.body)));
            }
            let settled = matches!(response.expect_text("status").as_str(), "completed" | "returned");
            if settled { Ok(Ok(response.body)) } else { Err(response.body.to_string()) }
        })
        .await;
        responses.push((id, response.flatten()));
    }
    collect_found(harness, responses, violations)
}

/// Describes how an order differs from what was acknowledged, if it does.
fn order_differs(id: &str, bought: &RecordedOrder, order: &Value) -> Option<String> {
    let text = |name: &str| order[name].as_str().unwrap_or_default();
    let status = text("status");
    let refunded = expect_fen(text("refunded"));
    let acknowledged: i64 = bought.refunds.iter().sum();
    if text("msisdn") != harness::masked(&bought.msisdn)
        || expect_fen(text("amount")) != bought.amount
        || text("payment_id") != bought.payment_id
    {
        return Some(format!("{id} differs from the acknowledged order: {order} against {bought:?}"));
    }
    if bought.paid && status == "declined" {
        return Some(format!("{id} was acknowledged as paid and is declined"));
    }
    if bought.paid && bought.sp_accepts && !bought.reversal_requested && status == "reversed" {
        return Some(format!("{id} was reversed without a request: {order}"));
    }
    if bought.reversal_requested && status != "reversed" {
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
    violations: &mut Vec<String>,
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
            violations.push(format!("{id} did not transfer {}: {transfer}", yuan(sent.amount)));
        }
        move_by(&sent.payer, -sent.amount);
        move_by(&sent.payee, sent.amount);
    }
    balances
}

/// Reports orders that are missing from the buyer's statement or appear more than once.
async fn statements_differ(harness: Harness<'_>, orders: &BTreeMap<String, Value>) -> Vec<String> {
    let wallets: Vec<_> = harness.record.rows().wallets.clone().into_iter().collect();
    let mut violations = Vec::new();
    let mut debits: BTreeMap<String, usize> = BTreeMap::new();
    for (msisdn, wallet) in wallets {
        let (mut entries, sum) = statement(harness, &wallet.province, &wallet.account_id).await;
        let balance = harness.balance(&wallet.province, &wallet.account_id).await;
        if sum != balance {
            violations.push(format!("{msisdn}: the statement sums to {}, the balance is {}", yuan(sum), yuan(balance)));
        }
        entries.retain(|entry| entry["kind"] == "purchase");
        for entry in entries {
            *debits.entry(entry["reference"].as_str().unwrap_or_default().to_owned()).or_default() += 1;
        }
    }
    let paid_from_wallets = orders.iter().filter(|(id, _)| harness.record.rows().pays_from_wallet(id));
    for (id, order) in paid_from_wallets {
        let (times, accepted) = (debits.remove(id).unwrap_or(0), order["status"] != "declined");
        // An order that was reversed before its payment arrived was never debited.
        let may_be_none = order["status"] == "reversed";
        if times > 1 || (times == 0 && accepted && !may_be_none) || (times == 1 && !accepted) {
            violations.push(with_attempts(
                harness,
                id,
                &format!("{id} is {} and debited {times} times", order["status"]),
            ));
        }
    }
    for (id, paid) in harness.record.rows().upp.clone() {
        let times = debits.remove(&id).unwrap_or(0);
        if times > 1 || (times == 0 && paid.cost > 0) {
            violations.push(with_attempts(
                harness,
                &id,
                &format!("{id} of the UPP cost {} and was debited {times} times", paid.cost),
            ));
        }
    }
    for (id, times) in debits {
        violations.push(with_attempts(harness, &id, &format!("{id} was debited {times} times and never acknowledged")));
    }
    violations
}

/// Returns all entries of an account's statement, and their sum in fen.
///
/// # Panics
/// Panics if the statement cannot be read or has too many pages.
pub async fn statement(harness: Harness<'_>, province: &str, account: &str) -> (Vec<Value>, i64) {
    const PAGES_MAX: usize = 10_000;
    let (mut entries, mut cursor) = (Vec::new(), None::<String>);
    for _ in 0..PAGES_MAX {
        let query = cursor.as_deref().map(|cursor| ("cursor", cursor));
        let page = harness.send_ok(province, &endpoints::statement(account).query(query.as_slice())).await.body;
        entries.extend(page["entries"].as_array().expect("entries").iter().cloned());
        cursor = page["next_cursor"].as_str().map(str::to_owned);
        if cursor.is_none() {
            let sum = entries.iter().map(|entry| expect_fen(entry["amount"].as_str().unwrap_or("0.00"))).sum();
            return (entries, sum);
        }
    }
    panic!("the statement of {account} never ends")
}

fn with_attempts(harness: Harness<'_>, about: &str, what: &str) -> String {
    format!("{what}\n{}", harness.client.attempts().about(about))
}
