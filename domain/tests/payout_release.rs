//! Releases of held payouts that take several commands. These scripts are too large to be replayed with the others.

use crate::script::run_script;

/// A province whose first hold has ended, with an approved payout of 10.00.
const RELEASED: &str = "
    admit shop
    agreement shop approval_from=100.00
    payout-account shop
    cdr-policy version=1 holder=mpss bank=icbc account=3602000001
    upload tea sp=shop price=10.00 application=pay_per_use by=anna
    review tea by=ben
    publish tea
    open alice msisdn=18900000001
    top-up alice amount=100.00
    order o1 buyer=alice product=tea
    deliver o1 accepted
    later 24h
    backup
    advance 1h
    restore
    release-payouts without=1
    later 24h
    settle n1 with=shop upto=0";

/// Returns the steps that import a statement with `count` lost payouts of 0.10.
fn statement(count: u32) -> String {
    let line = |number: u32| format!("their x{number} new kind=payout our_id=44261124{number:08} amount=0.10");
    format!("file custody day=2 empty\n{}\nimport-file", (1..=count).map(line).collect::<Vec<_>>().join("\n"))
}

#[test]
fn release_in_a_full_log_entry_keeps_the_hold_and_resumes() {
    let steps = "
        crowd 24000
        release-payouts 4426112400000001/shop/0.10
        books suspense=-0.10
        crowd 23999
        release-payouts 4426112400000001/shop/0.10
        books suspense=0.00
        see-settlement n1 payout=10.00
        instruct n1 -> refused payouts_held
        release-payouts 4426112400000001/shop/0.10 -> refused lost_payouts_differ
        release-payouts
        see-settlement n1 payout=9.90
        instruct n1";
    run_script("full entry", &[RELEASED, &statement(1), steps].join("\n"));
}

#[test]
fn partial_release_whose_remainder_is_withdrawn_keeps_the_hold() {
    let lost: Vec<_> = (1..=20).map(|number| format!("44261124{number:08}/shop/0.10")).collect();
    let release = format!("release-payouts {}", lost.join(" "));
    let steps = "
        instruct n1 -> refused payouts_held
        release-payouts
        see-settlement n1 payout=8.00
        instruct n1";
    run_script("withdrawn", &[RELEASED, &statement(21), &release, &statement(20), steps].join("\n"));
}
