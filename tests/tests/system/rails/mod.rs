//! Runs the table of outcomes on real processes: every flow, paid from every kind of account, with every fault (product
//! §2, §4 and §5, 6.3.2 to 6.3.5, 6.5).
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

mod cell;
mod gate;
mod payer;
mod play;
mod recharge;
mod shop;
mod upp;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use futures::StreamExt;
use mpss_api_types::yuan;
use mpss_tests::country::{Ledgers, NATIONAL, Node, Plan};
use mpss_tests::fixture::{LOST_PAYMENT_TIMEOUT_MS, PAYMENT_TIMEOUT_MS, TIMEOUT, plan, with_country};
use mpss_tests::rail_table::{Account, CellKey, Flow, Outcome, cells_of};
use mpss_tests::trade::Trade;
use mpss_tests::{books, patience};

use cell::{Cell, Ended};
use gate::Gate;
use play::Throttle;
use shop::Shop;

/// Two provinces and the national platform.
const PROVINCES: [&str; 3] = ["44", "51", NATIONAL];
/// Number of cells rechecked concurrently.
const LOOKS_AT_ONCE: usize = 16;

/// Undisturbed cells whose first request is in flight at the same time.
const REQUESTS_AT_ONCE: usize = 4;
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
    (Flow::Upp, Account::Virtual, Outcome::CalledOffFirst),
    (Flow::Upp, Account::Communication, Outcome::Success),
    (Flow::Upp, Account::RealTime, Outcome::Refunded),
    (Flow::Upp, Account::PreFreeze, Outcome::Reversed),
    (Flow::Upp, Account::AtUpp, Outcome::KilledWhileDelivering),
    (Flow::Recharge, Account::Virtual, Outcome::Success),
    (Flow::Recharge, Account::Virtual, Outcome::CardUsed),
    (Flow::Recharge, Account::Virtual, Outcome::CardOfTwoProvinces),
];

/// Restarts the home provinces' nodes one by one so that new virtual accounts are opened at the UPP.
async fn virtual_accounts_move_to_the_upp(trade: Trade<'_>) {
    for node in ["44", "51"].iter().flat_map(|province| trade.country.nodes_of(province)) {
        node.add_setting("upp.virtual_accounts = \"upp\"");
        node.process.terminate();
        node.process.ended(TIMEOUT).await;
        node.process.start();
        trade.country.ready(&node).await;
    }
}

/// Kills the leaders of all groups and returns them.
async fn kill_leaders(trade: Trade<'_>) -> Vec<Arc<Node>> {
    let leading = futures::future::join_all(PROVINCES.map(|province| trade.country.leader(province))).await;
    for leader in &leading {
        leader.process.kill();
    }
    leading
}

async fn start_again(trade: Trade<'_>, killed: &[Arc<Node>]) {
    for node in killed {
        node.process.start();
    }
    trade.country.all_ready().await;
}

/// Runs the cells in which no leader is killed.
async fn play_undisturbed<'c>(trade: Trade<'_>, shop: &Shop, cells: &'c [Cell]) -> Vec<(&'c Cell, Ended)> {
    let throttle = Throttle::new(REQUESTS_AT_ONCE);
    let run = async |cells: Vec<&'c Cell>| {
        let running = cells.into_iter().map(async |cell| (cell, play::alone(trade, shop, cell, &throttle).await));
        futures::future::join_all(running).await
    };
    let (timing_out, others): (Vec<_>, Vec<_>) =
        cells.iter().filter(|cell| !cell.outcome.kills()).partition(|cell| cell.needs_payment_timeout());
    let mut ended = run(others).await;
    if !timing_out.is_empty() {
        set_payment_timeouts(trade, SHORT_PAYMENT_TIMEOUT_MS).await;
        ended.extend(run(timing_out).await);
        set_payment_timeouts(trade, PAYMENT_TIMEOUT_MS).await;
    }
    ended
}

async fn set_payment_timeouts(trade: Trade<'_>, timeout_ms: u64) {
    for province in PROVINCES {
        trade.set_payment_timeout(province, timeout_ms).await;
    }
}

/// Kills the leaders while purchases are in flight: after the first response, when the second half of the cells starts.
async fn play_killed_at_once<'c>(trade: Trade<'_>, shop: &Shop, cells: &'c [Cell]) -> Vec<(&'c Cell, Ended)> {
    let cells: Vec<_> = cells.iter().filter(|cell| cell.outcome == Outcome::KilledAtOnce).collect();
    set_payment_timeouts(trade, LOST_PAYMENT_TIMEOUT_MS).await;
    let throttle = Throttle::new(cells.len());
    let first_response = async || {
        throttle.has_response.subscribe().wait_for(|has_response| *has_response).await.expect("the sender exists");
    };
    let played = cells.iter().enumerate().map(async |(place, cell)| {
        if place >= cells.len().div_ceil(2) {
            first_response().await;
        }
        (*cell, play::alone(trade, shop, cell, &throttle).await)
    });
    let killing = async {
        first_response().await;
        kill_leaders(trade).await
    };
    let (ended, killed) = tokio::join!(futures::future::join_all(played), killing);
    start_again(trade, &killed).await;
    set_payment_timeouts(trade, PAYMENT_TIMEOUT_MS).await;
    ended
}

/// Kills the leaders while every cell is at its step. New leaders finish the work, and the killed nodes are restarted
/// afterwards.
async fn play_killed_at_steps<'c>(trade: Trade<'_>, shop: &Shop, cells: &'c [Cell]) -> Vec<(&'c Cell, Ended)> {
    let at_steps: Vec<_> =
        cells.iter().filter(|cell| cell.outcome.kills() && cell.outcome != Outcome::KilledAtOnce).collect();
    let gate = Gate::new(&at_steps);
    let played = at_steps.iter().map(async |cell| (*cell, play::at_step(trade, shop, cell, &gate).await));
    let killing = async {
        let standing = gate.all_stand().await;
        println!("{standing} of {} cells are at their steps when the leaders are killed", at_steps.len());
        let killed = kill_leaders(trade).await;
        shop.waiting_sps_accept(trade).await;
        killed
    };
    let (ended, killed) = tokio::join!(futures::future::join_all(played), killing);
    for (province, old) in PROVINCES.iter().zip(&killed) {
        let leader = trade.country.leader(province).await;
        assert_ne!(leader.number, old.number, "{province} is led by one that was killed");
    }
    start_again(trade, &killed).await;
    ended
}

/// Waits until the outbox of every replica is empty.
async fn outboxes_are_empty(trade: Trade<'_>) {
    let http = reqwest::Client::builder().no_proxy().build().expect("an HTTP client without TLS");
    for node in trade.country.nodes() {
        patience::until(&format!("nothing waits at {}", node.name()), TIMEOUT, async || {
            let answer =
                http.get(format!("http://{}/metrics", node.metrics)).send().await.map_err(|error| error.to_string())?;
            let text = answer.text().await.map_err(|error| error.to_string())?;
            let rows: Vec<_> = text.lines().filter(|line| line.starts_with("mpss_outbox_rows{")).collect();
            let waiting: Vec<_> = rows.iter().filter(|line| !line.ends_with(" 0")).collect();
            if !rows.is_empty() && waiting.is_empty() { Ok(()) } else { Err(format!("{waiting:?}")) }
        })
        .await;
    }
}

/// Compares the provinces' ledgers with what the external systems have debited.
async fn rails_differ(trade: Trade<'_>, played: &[(&Cell, Ended)]) -> Result<(), String> {
    let ledgers = Ledgers::read(trade.country).await;
    let mut wrong = ledgers.violations();
    for (province, books) in &ledgers.books {
        let province = &*province.to_string();
        let mut expected: BTreeMap<String, i64> = BTreeMap::new();
        for (cell, ended) in played.iter().filter(|(cell, _)| cell.flow != Flow::Recharge) {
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
        let recharged = trade.record.recharged_in(province);
        *expected.entry("rail_clearing:recharge".into()).or_default() -= recharged;
        let names = books.lines.keys().map(String::as_str);
        let about_peers = |name: &&str| name.starts_with("rail_") || matches!(*name, "suspense" | "due_to:upp");
        let outside = names.filter(about_peers).map(str::to_owned);
        for name in outside.chain(expected.keys().cloned()).collect::<std::collections::BTreeSet<_>>() {
            let is = -books.balance(|other| other == name);
            let must = expected.get(&name).copied().unwrap_or(0);
            if is != i128::from(must) {
                wrong.push(format!("{province}: {name} is {is} fen and the peers say {}", yuan(must)));
            }
        }
    }
    if wrong.is_empty() { Ok(()) } else { Err(wrong.join("\n")) }
}

fn print(played: &[(&Cell, Ended)]) {
    println!("flow | account | outcome | ends as | took");
    for (cell, ended) in played {
        let (mark, told) = match &ended.result {
            Ok(status) => ("✓", status.clone()),
            Err(why) => ("✗", why.clone()),
        };
        println!("{mark} {cell} | {told} | {:.1} s", ended.took.as_secs_f64());
    }
    let right = played.iter().filter(|(_, ended)| ended.result.is_ok()).count();
    println!("{right} of {} cells as expected", played.len());
    println!("stored-value accounts make no external calls; unreachable.rs covers an unresponsive home province");
}

/// Runs the given cells in one cluster, then reconciles the ledgers with the external systems.
fn run_cells(keys: &[CellKey]) {
    with_country(Plan { has_rails: true, ..plan(&["44", "51"], 3).replicas(NATIONAL, 3) }, async |trade| {
        let begun = Instant::now();
        let shop = Shop::open(trade).await;
        let cells = Cell::open_all(trade, keys, async || virtual_accounts_move_to_the_upp(trade).await).await;
        println!("{} cells are set after {:?}", cells.len(), begun.elapsed());

        let mut played = play_undisturbed(trade, &shop, &cells).await;
        println!("the undisturbed have ended after {:?}", begun.elapsed());
        played.extend(play_killed_at_once(trade, &shop, &cells).await);
        println!("purchases that were in flight have ended after {:?}", begun.elapsed());
        played.extend(play_killed_at_steps(trade, &shop, &cells).await);
        println!("those at their steps have ended after {:?}", begun.elapsed());

        // A failed cell may leave work open, which the steps below would wait for.
        if played.iter().any(|(_, ended)| ended.result.is_err()) {
            print(&played);
            panic!("some cells did not end as expected");
        }
        shop.all_sps_accept(trade).await;
        outboxes_are_empty(trade).await;
        let looks = played.iter_mut().map(async |(cell, ended)| play::look_again(trade, cell, ended).await);
        futures::stream::iter(looks).buffer_unordered(LOOKS_AT_ONCE).collect::<Vec<_>>().await;
        played.sort_by_key(|(cell, _)| (cell.flow, cell.outcome, cell.account));
        print(&played);
        let cells_wrong = played.iter().filter(|(_, ended)| ended.result.is_err()).count();
        assert_eq!(cells_wrong, 0, "cells with unexpected results");
        assert_eq!(played.len(), cells.len());

        for (cell, ended) in &played {
            cell.note(trade, ended).await;
        }
        println!("{:?}", books::check(trade).await);
        patience::until("ledgers and external systems agree", TIMEOUT, async || rails_differ(trade, &played).await)
            .await;
        for (peer, asked) in trade.country.outside().most_asked(trade.client).await {
            let has_lost_response = cells.iter().any(|cell| {
                cell.outcome == Outcome::AnswerLost && (cell.flow == Flow::Recharge) == (peer == "recharge")
            });
            assert!((u64::from(has_lost_response)..=3).contains(&asked), "{peer}: {asked} queries about one call");
        }
        assert_eq!(
            trade.country.outside().upp_refused(trade.client).await,
            0,
            "the UPP received contradictory webhooks"
        );
        println!("ledgers, clearing and rails agree after {:?}", begun.elapsed());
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
