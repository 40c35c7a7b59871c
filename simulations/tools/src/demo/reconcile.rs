//! Reconciliation after the scripted day: debits equal credits in each province, clearing between provinces nets to
//! zero, replicas agree, and balances and SMS counts are as the script expects.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use mpss_client::{endpoints, fen, yuan};
use mpss_domain::ProvinceId;
use mpss_harness::launcher::{Ledgers, TrialBalance};

use super::cluster::POLL_INTERVAL;
use super::runner::DayRunner;
use crate::command_line::{Align, Failure, Paint, Table};

/// Timeout for pending work to complete: queued reversals, SMS and webhooks.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);

/// The result of one round of checks.
#[derive(Default)]
struct Observation {
    ledgers: Ledgers,
    accounts: Vec<String>,
    orders: Vec<String>,
    sms: Vec<String>,
    sms_seen: u64,
}

impl Observation {
    fn violations(&self) -> Vec<String> {
        [self.ledgers.violations(), self.accounts.clone(), self.orders.clone(), self.sms.clone()].concat()
    }
}

/// Waits until all checks pass or time out, prints the trial balances and the results, and returns the violations.
pub(crate) async fn check(runner: &mut DayRunner<'_>) -> Result<Vec<String>, Failure> {
    let abandon = Instant::now() + IDLE_TIMEOUT;
    let observation = loop {
        let observation = observe(runner).await?;
        // After a fatal error, pending work does not complete.
        if observation.violations().is_empty() || Instant::now() > abandon || runner.cluster.fatal().is_some() {
            break observation;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    let ledgers = &observation.ledgers;
    let digests = [ledgers.diverged.as_slice(), ledgers.lagging.as_slice()].concat();
    print_ledgers(runner, &ledgers.trial_balances);
    runner.section("核对", "Reconciliation");
    let provinces = ledgers.trial_balances.len();
    let wallets = runner.wallets.len();
    let orders = runner.orders.len();
    let pairs = provinces * provinces.saturating_sub(1) / 2;
    let proofs = [
        (format!("debits equal credits in each of {provinces} books"), &ledgers.unbalanced),
        (format!("clearing nets to zero for each of {pairs} pairs of provinces"), &ledgers.clearing),
        (format!("{} replicas agree: one digest at one log position in each province", ledgers.replicas), &digests),
        (format!("{wallets} accounts have the expected balance to the fen"), &observation.accounts),
        (format!("{orders} paid orders are final, none is open"), &observation.orders),
        (
            format!("{} SMS reached {wallets} subscribers, none missing, none extra", observation.sms_seen),
            &observation.sms,
        ),
    ];
    for (proof, violations) in proofs {
        let printer = runner.printer();
        let (mark, paint) = if violations.is_empty() { ("✓", Paint::Success) } else { ("✗", Paint::Error) };
        let mark = printer.paint(paint, mark);
        printer.line(format!("  {mark} {proof}"));
        for what in violations {
            let what = printer.paint(Paint::Error, what);
            printer.line(format!("      {what}"));
        }
    }
    let mut violations = observation.violations();
    violations.extend(runner.cluster.fatal());
    Ok(violations)
}

async fn observe(runner: &DayRunner<'_>) -> Result<Observation, Failure> {
    let mut observation = Observation { ledgers: Ledgers::read(&runner.cluster).await, ..Observation::default() };
    for (msisdn, wallet) in &runner.wallets {
        let response = runner.caller.send(&runner.urls(wallet.home), &endpoints::account(&wallet.account)).await?;
        if fen(response.text("balance")) != Some(wallet.balance) {
            let (must, is) = (yuan(wallet.balance), response.text("balance"));
            observation.accounts.push(format!("{msisdn} has a balance of {is}, expected {must}"));
        }
        let path = format!("/simulator/sms/{msisdn}");
        let response = runner.caller.get(&[runner.cluster.sms_url()], &path).await?;
        let received = response.body["received"].as_u64().unwrap_or_default();
        observation.sms_seen += received;
        if received != wallet.sms {
            observation.sms.push(format!("{msisdn} received {received} SMS, expected {}", wallet.sms));
        }
    }
    for order in &runner.orders {
        const FINAL: [&str; 4] = ["delivered", "reversed", "partly_refunded", "refunded"];
        let response = runner.caller.send(&runner.urls(order.province), &endpoints::order(&order.id)).await?;
        if !FINAL.contains(&response.text("status")) {
            observation.orders.push(format!("order {} is {response}", order.id));
        }
    }
    Ok(observation)
}

fn print_ledgers(runner: &mut DayRunner<'_>, trial_balance: &BTreeMap<ProvinceId, TrialBalance>) {
    runner.section("账簿", "The books (yuan; debit balances positive, credit balances negative)");
    let names: Vec<String> =
        trial_balance.keys().map(|province| format!("{} {province}", province.name_zh())).collect();
    let mut columns = vec![("account", Align::Left)];
    columns.extend(names.iter().map(|name| (name.as_str(), Align::Right)));
    let mut table = Table::new(&columns);
    let kind = |name: &str| if name.starts_with("sp_payable:") { "sp_payable".to_owned() } else { name.to_owned() };
    let rows: BTreeSet<String> =
        trial_balance.values().flat_map(|trial_balance| trial_balance.accounts.keys()).map(|name| kind(name)).collect();
    for row in rows {
        let mut cells = vec![row.clone()];
        cells.extend(trial_balance.values().map(|trial_balance| {
            let has = trial_balance.accounts.keys().any(|name| kind(name) == row);
            if has { yuan(trial_balance.balance(|name| kind(name) == row)) } else { "·".to_owned() }
        }));
        table.row(cells);
    }
    for (name, side) in [("debits", 0), ("credits", 1)] {
        let mut cells = vec![name.to_owned()];
        cells.extend(
            trial_balance
                .values()
                .map(|trial_balance| yuan(if side == 0 { trial_balance.debits } else { trial_balance.credits })),
        );
        table.row(cells);
    }
    let mut cells = vec!["log position".to_owned()];
    cells.extend(trial_balance.values().map(|trial_balance| trial_balance.index.to_string()));
    table.row(cells);
    runner.printer().table(&table);
}
