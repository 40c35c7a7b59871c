//! Outage of any single party: flows that do not need it continue, and the others complete once it is back. All
//! properties are checked.

#![allow(clippy::expect_used, reason = "a test")]

use mpss_sim::record::{Record, RequestOutcome, RunResult};
use mpss_sim::run::{RunPlan, run};
use mpss_sim::scenario::Scenario;

/// Start and duration of the outage, in virtual ms.
const FROM_MS: u64 = 8_000;
const DEAD_MS: u64 = 20_000;
/// Time within which the outage is detected: leaders are elected and circuit breakers are open.
const NOTICED_MS: u64 = 5_000;
/// Maximum response time of the unaffected flows.
const RESPONSE_MAX_MS: u64 = 15_000;

/// Weights of a workload with every flow.
const EVERYTHING: &str = "local = 200\nroaming = 160\nnational = 60\ntransfer = 80\nbill = 120\ncard = 120\naward = 60\n\
    cards = 60\ntickets = 60\nbills = 60\nrecharge = 80\nupp = 120";
/// Weights with few national purchases, because a subscriber who waits for one does nothing else.
const NOTHING_NATIONAL: &str = "local = 200\nroaming = 160\nnational = 4\ntransfer = 80\nrecharge = 80";

fn run_with_outage(kind: &str, target: &str, strength: u64, weights: &str) -> Record {
    let text = format!(
        r#"
name = "one-party-dead"
description = "{kind} {target}"
[topology]
upp_accounts = ["51"]
[workload]
seconds = 36
subscribers = 5
pause_ms = [100, 1200]
[workload.weights]
{weights}
[faults]
defaults = false
[[faults.rule]]
kind = "{kind}"
at_ms = [{FROM_MS}]
lasts_ms = [{DEAD_MS}, {DEAD_MS}]
strength = [{strength}, {strength}]
targets = ["{target}"]
"#
    );
    let scenario = Scenario::parse(&text).expect("a scenario");
    run(&RunPlan { scenario, seed: 7, recorded: false, echo: false, export: None })
}

/// Asserts that the run passed, and that `flows` continued during the outage in the provinces that `here` selects.
fn assert_flows_continue(record: &Record, flows: &[&str], here: impl Fn(&str) -> bool) {
    assert_eq!(record.result, RunResult::Passed, "{:#?}", record.violations);
    assert!(!record.faults.is_empty(), "it was never dead");
    let (from, to) = (record.workload_start_ms + FROM_MS + NOTICED_MS, record.workload_start_ms + FROM_MS + DEAD_MS);
    for flow in flows {
        let meanwhile = record.operations.iter().filter(|one| one.flow == *flow && here(&one.province));
        let meanwhile: Vec<_> = meanwhile.filter(|one| (from..to).contains(&one.at_ms)).collect();
        let done = meanwhile.iter().filter(|one| one.result == RequestOutcome::Done).count();
        assert!(done > 0, "no {flow} succeeded meanwhile: {meanwhile:#?}");
        let slow: Vec<_> = meanwhile.iter().filter(|one| one.took_ms > RESPONSE_MAX_MS).collect();
        assert!(slow.is_empty(), "{flow}: {slow:#?}");
    }
}

fn everywhere(_: &str) -> bool {
    true
}

const ALWAYS: u64 = 1_000_000;

#[test]
fn without_sps() {
    assert_flows_continue(
        &run_with_outage("sp_loses", "all", ALWAYS, EVERYTHING),
        &["transfer", "recharge", "upp", "local", "cards"],
        everywhere,
    );
}

#[test]
fn without_the_smsc() {
    let flows = ["local", "roaming", "national", "transfer", "bill", "card", "recharge", "upp", "tickets", "bills"];
    assert_flows_continue(&run_with_outage("smsc_loses", "all", ALWAYS, EVERYTHING), &flows, everywhere);
}

#[test]
fn without_the_ismp() {
    let flows = ["local", "roaming", "national", "transfer", "card", "recharge", "cards", "tickets", "bills"];
    assert_flows_continue(&run_with_outage("ismp_loses", "all", ALWAYS, EVERYTHING), &flows, everywhere);
}

#[test]
fn without_the_bank() {
    let flows = ["local", "roaming", "national", "transfer", "bill", "recharge", "cards", "tickets", "bills"];
    assert_flows_continue(&run_with_outage("bank_loses", "all", ALWAYS, EVERYTHING), &flows, everywhere);
}

#[test]
fn without_the_recharge_platform() {
    let flows = ["local", "roaming", "national", "transfer", "bill", "card", "upp", "cards", "tickets", "bills"];
    assert_flows_continue(&run_with_outage("recharge_loses", "all", ALWAYS, EVERYTHING), &flows, everywhere);
}

#[test]
fn without_the_upp() {
    let flows = ["local", "transfer", "bill", "card", "recharge", "cards", "tickets", "bills"];
    assert_flows_continue(&run_with_outage("upp_loses", "all", ALWAYS, EVERYTHING), &flows, everywhere);
}

#[test]
fn without_the_national_platform() {
    let flows = ["local", "roaming", "transfer", "recharge"];
    assert_flows_continue(&run_with_outage("blackout", "00", 0, NOTHING_NATIONAL), &flows, |requested| {
        requested != "00"
    });
}

#[test]
fn without_a_province() {
    assert_flows_continue(&run_with_outage("blackout", "44", 0, EVERYTHING), &["local"], |requested| requested != "44");
}

#[test]
fn without_a_leader() {
    let flows = ["local", "roaming", "national", "transfer", "bill", "card", "recharge", "upp", "cards", "tickets"];
    assert_flows_continue(&run_with_outage("crash", "leader:11", 0, EVERYTHING), &flows, everywhere);
}
