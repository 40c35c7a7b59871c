//! Runs the table of outcomes on real processes: every flow, paid from every kind of account, with every fault
//! (source §6.3.2 to 6.3.5, 6.5).
//!
//! ```text
//!  44 sells and is home       local
//!  44 sells, 51 is home       roaming          three replicas each, an SP, an SMSC, an ISMP, a bank,
//!  00 sells, 44 is home       national         a UPP and a recharge platform
//!  UPP calls 00, 44 is home   UPP
//!  44 is home                 top-up by card
//! ```
//!
//! In each cell one subscriber with one account makes one purchase or top-up, which may then be reversed or partly
//! refunded. Faults apply to that subscriber's external account only, so cells run concurrently. Each must end as
//! specified, with exactly its cost debited. This is checked again at the end, because a late response must not change
//! a final result.
//!
//! The default tier runs [`SAMPLE`]. The full tier runs the whole table, one test for each flow.

#![allow(clippy::print_stdout, reason = "the test prints the table")]

mod barrier;
mod cell;
mod payer;
mod recharge;
mod scenario;
mod shop;
mod upp;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use barrier::StepBarrier;
use cell::{Cell, CellResult};
use futures::StreamExt;
use mpss_client::yuan;
use mpss_tests::fixture::{LOST_PAYMENT_TIMEOUT_MS, PAYMENT_TIMEOUT_MS, TIMEOUT, plan, with_cluster};
use mpss_tests::harness::Harness;
use mpss_tests::rail_table::{Account, CellKey, Flow, Outcome, cells_of};
use mpss_tests::test_cluster::{Ledgers, NATIONAL, Node, Plan};
use mpss_tests::{poll, reconcile};
use scenario::Throttle;
use shop::Shop;

/// Two provinces and the national platform.
const PROVINCES: [&str; 3] = ["44", "51", NATIONAL];
/// Number of cells rechecked concurrently.
const CONCURRENT_CHECKS: usize = 16;

/// Undisturbed cells whose first request is in flight at the same time.
const CONCURRENT_REQUESTS: usize = 4;
/// Payment timeout of the cells that must reach it, in ms: after a rail's first query and before its second.
const SHORT_PAYMENT_TIMEOUT_MS: u64 = 20_000;

/// At least one cell for each flow and kind of account. None waits for a timeout, unless a kill happens to
/// lose its payment request.
const SAMPLE: [CellKey; 26] = [
    (Flow::Local, Account::Virtual, Outcome::KilledAtOnce),
    (Flow::Local, Account::Communication, Outcome::Refunded),
    (Flow::Local, Account::RealTime, Outcome::Reversed),
    (Flow::Local, Account::PreFreeze, Outcome::KilledWhileDelivering),
    (Flow::Local, Account::AtUpp, Outcome::SpRefuses),
    (Flow::Roaming, Account::Virtual, Outcome::KilledAtOnce),
    (Flow::Roaming, Account::Virtual, Outcome::KilledWhileRefunding),
    (Flow::Roaming, Account::Communication, Outcome::KilledWhileDelivering),
    (Flow::Roaming, Account::RealTime, Outcome::Declined),
    (Flow::Roaming, Account::PreFreeze, Outcome::SpRefuses),
    (Flow::Roaming, Account::AtUpp, Outcome::Refunded),
    (Flow::National, Account::Virtual, Outcome::KilledAtOnce),
    (Flow::National, Account::Virtual, Outcome::KilledWhileReversing),
    (Flow::National, Account::Communication, Outcome::Reversed),
    (Flow::National, Account::RealTime, Outcome::KilledWhileDelivering),
    (Flow::National, Account::PreFreeze, Outcome::CaptureDeclined),
    (Flow::National, Account::AtUpp, Outcome::Success),
    (Flow::Upp, Account::Virtual, Outcome::SentTwice),
    (Flow::Upp, Account::Virtual, Outcome::CancelledFirst),
    (Flow::Upp, Account::Communication, Outcome::Success),
    (Flow::Upp, Account::RealTime, Outcome::Refunded),
    (Flow::Upp, Account::PreFreeze, Outcome::Reversed),
    (Flow::Upp, Account::AtUpp, Outcome::KilledWhileDelivering),
    (Flow::Recharge, Account::Virtual, Outcome::Success),
    (Flow::Recharge, Account::Virtual, Outcome::CardUsed),
    (Flow::Recharge, Account::Virtual, Outcome::CardOfTwoProvinces),
];

/// Restarts the home provinces' nodes one by one so that new virtual accounts are opened at the UPP.
async fn virtual_accounts_move_to_the_upp(harness: Harness<'_>) {
    for node in ["44", "51"].iter().flat_map(|province| harness.cluster.nodes_of(province)) {
        node.add_setting("upp.virtual_accounts = \"upp\"");
        node.process.terminate();
        node.process.wait_for_exit(TIMEOUT).await;
        node.process.start();
        harness.cluster.ready(&node).await;
    }
}

/// Kills the leaders of all groups and returns them.
async fn kill_leaders(harness: Harness<'_>) -> Vec<Arc<Node>> {
    let leading = futures::future::join_all(PROVINCES.map(|province| harness.cluster.leader(province))).await;
    for leader in &leading {
        leader.process.kill();
    }
    leading
}

async fn restart(harness: Harness<'_>, killed: &[Arc<Node>]) {
    for node in killed {
        node.process.start();
    }
    harness.cluster.all_ready().await;
}

/// Runs the cells in which no leader is killed.
async fn run_without_kills<'c>(harness: Harness<'_>, shop: &Shop, cells: &'c [Cell]) -> Vec<(&'c Cell, CellResult)> {
    let throttle = Throttle::new(CONCURRENT_REQUESTS);
    let run = async |cells: Vec<&'c Cell>| {
        let running = cells.into_iter().map(async |cell| (cell, scenario::alone(harness, shop, cell, &throttle).await));
        futures::future::join_all(running).await
    };
    let (timing_out, others): (Vec<_>, Vec<_>) =
        cells.iter().filter(|cell| !cell.outcome.kills()).partition(|cell| cell.needs_payment_timeout());
    let mut ended = run(others).await;
    if !timing_out.is_empty() {
        set_payment_timeouts(harness, SHORT_PAYMENT_TIMEOUT_MS).await;
        ended.extend(run(timing_out).await);
        set_payment_timeouts(harness, PAYMENT_TIMEOUT_MS).await;
    }
    ended
}

async fn set_payment_timeouts(harness: Harness<'_>, timeout_ms: u64) {
    for province in PROVINCES {
        harness.set_payment_timeout(province, timeout_ms).await;
    }
}

/// Kills the leaders while purchases are in flight: after the first response, when the second half of the cells starts.
async fn run_killed_at_once<'c>(harness: Harness<'_>, shop: &Shop, cells: &'c [Cell]) -> Vec<(&'c Cell, CellResult)> {
    let cells: Vec<_> = cells.iter().filter(|cell| cell.outcome == Outcome::KilledAtOnce).collect();
    set_payment_timeouts(harness, LOST_PAYMENT_TIMEOUT_MS).await;
    let throttle = Throttle::new(cells.len());
    let first_response = async || {
        throttle.has_response.subscribe().wait_for(|has_response| *has_response).await.expect("the sender exists");
    };
    let results = cells.iter().enumerate().map(async |(position, cell)| {
        if position >= cells.len().div_ceil(2) {
            first_response().await;
        }
        (*cell, scenario::alone(harness, shop, cell, &throttle).await)
    });
    let killing = async {
        first_response().await;
        kill_leaders(harness).await
    };
    let (ended, killed) = tokio::join!(futures::future::join_all(results), killing);
    restart(harness, &killed).await;
    set_payment_timeouts(harness, PAYMENT_TIMEOUT_MS).await;
    ended
}

/// Kills the leaders while every cell is at its step. New leaders finish the work, and the killed nodes are restarted
/// afterwards.
async fn run_killed_at_steps<'c>(harness: Harness<'_>, shop: &Shop, cells: &'c [Cell]) -> Vec<(&'c Cell, CellResult)> {
    let at_steps: Vec<_> =
        cells.iter().filter(|cell| cell.outcome.kills() && cell.outcome != Outcome::KilledAtOnce).collect();
    let barrier = StepBarrier::new(&at_steps);
    let results = at_steps.iter().map(async |cell| (*cell, scenario::at_step(harness, shop, cell, &barrier).await));
    let killing = async {
        let waiting = barrier.wait_for_all().await;
        println!("{waiting} of {} cells are at their steps when the leaders are killed", at_steps.len());
        let killed = kill_leaders(harness).await;
        shop.waiting_sps_accept(harness).await;
        killed
    };
    let (ended, killed) = tokio::join!(futures::future::join_all(results), killing);
    for (province, old) in PROVINCES.iter().zip(&killed) {
        let leader = harness.cluster.leader(province).await;
        assert_ne!(leader.number, old.number, "{province} is led by one that was killed");
    }
    restart(harness, &killed).await;
    ended
}

/// Waits until the outbox of every replica is empty.
async fn outboxes_are_empty(harness: Harness<'_>) {
    let http = reqwest::Client::builder().no_proxy().build().expect("an HTTP client without TLS");
    for node in harness.cluster.nodes() {
        poll::until(&format!("nothing waits at {}", node.name()), TIMEOUT, async || {
            let response =
                http.get(format!("http://{}/metrics", node.metrics)).send().await.map_err(|error| error.to_string())?;
            let text = response.text().await.map_err(|error| error.to_string())?;
            let rows: Vec<_> = text.lines().filter(|line| line.starts_with("mpss_outbox_rows{")).collect();
            let waiting: Vec<_> = rows.iter().filter(|line| !line.ends_with(" 0")).collect();
            if !rows.is_empty() && waiting.is_empty() { Ok(()) } else { Err(format!("{waiting:?}")) }
        })
        .await;
    }
}

/// Compares the provinces' ledgers with what the external systems have debited.
async fn rails_differ(harness: Harness<'_>, results: &[(&Cell, CellResult)]) -> Result<(), String> {
    let ledgers = Ledgers::read(harness.cluster).await;
    let mut violations = ledgers.violations();
    for (province, trial_balance) in &ledgers.trial_balances {
        let province = &*province.to_string();
        let mut expected: BTreeMap<String, i64> = BTreeMap::new();
        for (cell, ended) in results.iter().filter(|(cell, _)| cell.flow != Flow::Recharge) {
            let (cost, is_home) = (ended.cost(), cell.flow.home() == province);
            if let Some(rail) = cell.account.rail().filter(|_| is_home) {
                let suspense = cell.case().suspense;
                // A receivable, which is a debit in the ledger.
                *expected.entry(format!("rail_clearing:{rail}")).or_default() -= cost + suspense;
                *expected.entry("suspense".into()).or_default() += suspense;
            }
            if cell.flow == Flow::Upp && is_home {
                *expected.entry("due_to:upp".into()).or_default() += cost;
            }
        }
        // Count by credited account, since subscribers of two provinces may have raced for one card.
        let recharged = harness.record.recharged_in(province);
        *expected.entry("rail_clearing:recharge".into()).or_default() -= recharged;
        let names = trial_balance.accounts.keys().map(String::as_str);
        let about_peers = |name: &&str| name.starts_with("rail_") || matches!(*name, "suspense" | "due_to:upp");
        let external = names.filter(about_peers).map(str::to_owned);
        for name in external.chain(expected.keys().cloned()).collect::<std::collections::BTreeSet<_>>() {
            let is = -trial_balance.balance(|other| other == name);
            let required = expected.get(&name).copied().unwrap_or(0);
            if is != i128::from(required) {
                violations.push(format!("{province}: {name} is {is} fen and the peers say {}", yuan(required)));
            }
        }
    }
    if violations.is_empty() { Ok(()) } else { Err(violations.join("\n")) }
}

fn print(results: &[(&Cell, CellResult)]) {
    println!("flow | account | outcome | ends as | took");
    for (cell, ended) in results {
        let (mark, text) = match &ended.result {
            Ok(status) => ("✓", status.clone()),
            Err(reason) => ("✗", reason.clone()),
        };
        println!("{mark} {cell} | {text} | {:.1} s", ended.took.as_secs_f64());
    }
    let right = results.iter().filter(|(_, ended)| ended.result.is_ok()).count();
    println!("{right} of {} cells as expected", results.len());
    println!("stored-value accounts make no external calls; unreachable.rs covers an unresponsive home province");
}

/// Runs the given cells in one cluster, then reconciles the ledgers with the external systems.
fn run_cells(keys: &[CellKey]) {
    with_cluster(Plan { has_rails: true, ..plan(&["44", "51"], 3).replicas(NATIONAL, 3) }, async |harness| {
        let started = Instant::now();
        let shop = Shop::open(harness).await;
        let cells = Cell::open_all(harness, keys, async || virtual_accounts_move_to_the_upp(harness).await).await;
        println!("{} cells are set after {:?}", cells.len(), started.elapsed());

        // These come first. After the late responses of other cells, a province expects its providers to be so slow
        // that it does not send a call which an election has delayed, because their payment timeout is short.
        let mut results = run_killed_at_once(harness, &shop, &cells).await;
        println!("purchases that were in flight have ended after {:?}", started.elapsed());
        results.extend(run_without_kills(harness, &shop, &cells).await);
        println!("the undisturbed have ended after {:?}", started.elapsed());
        results.extend(run_killed_at_steps(harness, &shop, &cells).await);
        println!("those at their steps have ended after {:?}", started.elapsed());

        // A failed cell may leave work open, which the steps below would wait for.
        if results.iter().any(|(_, ended)| ended.result.is_err()) {
            print(&results);
            panic!("some cells did not end as expected");
        }
        shop.all_sps_accept(harness).await;
        outboxes_are_empty(harness).await;
        let checks = results.iter_mut().map(async |(cell, ended)| scenario::check_again(harness, cell, ended).await);
        futures::stream::iter(checks).buffer_unordered(CONCURRENT_CHECKS).collect::<Vec<_>>().await;
        results.sort_by_key(|(cell, _)| (cell.flow, cell.outcome, cell.account));
        print(&results);
        let cells_wrong = results.iter().filter(|(_, ended)| ended.result.is_err()).count();
        assert_eq!(cells_wrong, 0, "cells with unexpected results");
        assert_eq!(results.len(), cells.len());

        for (cell, ended) in &results {
            cell.record(harness, ended).await;
        }
        println!("{:?}", reconcile::check(harness).await);
        poll::until("ledgers and external systems agree", TIMEOUT, async || rails_differ(harness, &results).await)
            .await;
        for (peer, requests) in harness.cluster.external().max_queries(harness.client).await {
            let has_lost_response = cells.iter().any(|cell| {
                cell.outcome == Outcome::ResponseLost && (cell.flow == Flow::Recharge) == (peer == "recharge")
            });
            assert!(
                (u64::from(has_lost_response)..=3).contains(&requests),
                "{peer}: {requests} queries about one call"
            );
        }
        assert_eq!(
            harness.cluster.external().upp_rejected_webhooks(harness.client).await,
            0,
            "the UPP received contradictory webhooks"
        );
        println!("ledgers, clearing and rails agree after {:?}", started.elapsed());
    });
}

#[test]
fn sampled_cells_end_as_specified() {
    run_cells(&SAMPLE);
}

#[test]
#[ignore = "full tier: waits for the rails' timeouts"]
fn all_local_cells_end_as_specified() {
    run_cells(&cells_of(Flow::Local));
}

#[test]
#[ignore = "full tier: waits for the rails' timeouts"]
fn all_roaming_cells_end_as_specified() {
    run_cells(&cells_of(Flow::Roaming));
}

#[test]
#[ignore = "full tier: waits for the rails' timeouts"]
fn all_national_cells_end_as_specified() {
    run_cells(&cells_of(Flow::National));
}

#[test]
#[ignore = "full tier: waits for the rails' timeouts"]
fn all_upp_cells_end_as_specified() {
    run_cells(&cells_of(Flow::Upp));
}

#[test]
#[ignore = "full tier: waits for the rails' timeouts"]
fn all_recharge_cells_end_as_specified() {
    run_cells(&cells_of(Flow::Recharge));
}
