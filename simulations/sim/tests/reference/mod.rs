//! Random walks of three provinces, each compared with the reference model: every reply, record and row must agree
//! after every entry.

#![allow(clippy::expect_used, reason = "a test")]

mod draw;
mod faults;
mod gaps;
mod payments;
mod products;
mod province;
mod rails;
mod roaming;
mod rules;
mod walk;

use std::cell::RefCell;
use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::TestRunner;

use self::draw::Draw;
use self::province::OMITTED;
use self::walk::Walk;

/// Number of walks on all rails.
const RAIL_WALKS: u64 = 50;

/// Outcomes that the walks must reach for the test to be meaningful.
const REQUIRED_COVERAGE: &[&str] = &[
    "reference_used",
    "amount_not_open",
    "amount_above_price",
    "open_amount_invalid",
    "account",
    "topped_up",
    "sp",
    "product",
    "order",
    "refund",
    "paid",
    "reversed",
    "refunded",
    "transfer",
    "credited",
    "order_declined",
    "again",
    "again after the window",
    "pruned after the window",
    "pruned row",
    "duplicate_request",
    "request_too_old",
    "unknown_number",
    "foreign_operator",
    "not_home",
    "account_not_found",
    "account_exists",
    "account_frozen",
    "account_closed",
    "balance_remains",
    "open_orders_remain",
    "limit_above_maximum",
    "per_payment_limit_exceeded",
    "daily_limit_exceeded",
    "insufficient_funds",
    "balance_limit_exceeded",
    "account_not_frozen",
    "unfreeze_date_in_past",
    "account_kind_unsupported",
    "invalid_limit",
    "already_frozen",
    "wrong_password",
    "password_locked",
    "password_changed",
    "sp_not_found",
    "sp_suspended",
    "product_not_found",
    "product_not_published",
    "not_visible",
    "decided_by_maker",
    "wrong_product_status",
    "wrong_platform_for_scope",
    "wrong_sp_status",
    "order_not_found",
    "payment_not_found",
    "already_reversed",
    "reversal_window_closed",
    "refund_exceeds_paid",
    "wrong_order_status",
    "payment_mismatch",
    "amount_out_of_range",
    "partly_refunded",
    "payer_is_payee",
    "payee_not_found",
    "payee_not_active",
    "payee_limit_exceeded",
    "transfer_not_found",
    "plan_not_newer",
    "policy_not_newer",
    "unfrozen by timer",
    "delivery timed out",
    "payment given up",
    "late payment",
    "late acceptance",
    "cards loaded",
    "card duplicate",
    "card expired",
    "card malformed",
    "a number again",
    "batch_size",
    "batch_mismatch",
    "not_from_vault",
    "out_of_stock",
    "cards revealed",
    "not_the_buyer",
    "card_revealed",
    "whole_units_only",
    "ticket checked",
    "ticket_not_found",
    "ticket_used",
    "ticket_void",
    "bill",
    "bill_needed",
    "not_for_bills",
    "bill_being_paid",
    "bill_paid",
    "product to be shipped",
    "recipient_needed",
    "product_not_shippable",
    "not_shipped",
    "already_shipped",
    "shipped",
    "received",
    "received by timer",
    "not_a_lottery",
    "draw_in_past",
    "draw_closed",
    "bet on a draw",
    "paid after the close",
];

/// Runs 125 walks, and returns the events seen and the number of commands. `mask` gives other walks for the same seed.
fn run_walks(mask: u64) -> (BTreeMap<String, u64>, u64) {
    let config =
        ProptestConfig { cases: 125, max_shrink_iters: 3_000, failure_persistence: None, ..ProptestConfig::default() };
    let seen = RefCell::new(BTreeMap::<String, u64>::new());
    let commands = RefCell::new(0);
    let run = TestRunner::new(config).run(&prop::collection::vec(any::<u64>(), 500..1_500), |steps| {
        let mut walk = Walk::new();
        for step in &steps {
            walk.step(*step ^ mask);
            if let Some(difference) = walk.difference() {
                return Err(TestCaseError::fail(difference));
            }
        }
        for (what, times) in walk.seen() {
            *seen.borrow_mut().entry(what).or_default() += times;
        }
        *commands.borrow_mut() += walk.commands();
        Ok(())
    });
    run.unwrap_or_else(|failure| panic!("{failure}"));
    (seen.into_inner(), commands.into_inner())
}

#[test]
fn state_machine_matches_reference_model() {
    // This test outlasts all others of its program, so it uses two threads.
    let ((mut seen, commands), (more_seen, more_commands)) = std::thread::scope(|scope| {
        let other = scope.spawn(|| run_walks(u64::MAX));
        (run_walks(0), other.join().expect("the other walks pass"))
    });
    for (what, times) in more_seen {
        *seen.entry(what).or_default() += times;
    }
    let commands = commands + more_commands;
    let missed: Vec<_> = REQUIRED_COVERAGE.iter().filter(|what| !seen.contains_key(**what)).collect();
    assert!(missed.is_empty(), "{commands} commands never came across {missed:?}: {seen:?}");
    assert!(commands > 250_000, "only {commands} commands");
    assert_eq!(omissions(&seen), [""; 0], "these walks use no feature outside the model");
}

fn omissions(seen: &BTreeMap<String, u64>) -> Vec<&str> {
    seen.keys().filter_map(|what| what.strip_prefix(OMITTED)).collect()
}

/// Runs the walks on all rails until the first difference, and returns the events seen.
fn run_walks_on_rails() -> Result<BTreeMap<String, u64>, String> {
    let mut seen = BTreeMap::<String, u64>::new();
    for seed in 0..RAIL_WALKS {
        let mut walk = Walk::on_rails();
        let mut steps = Draw::new(seed);
        for step in 0..500 {
            walk.step_on_rails(steps.bits());
            if let Some(difference) = walk.difference() {
                return Err(format!("walk {seed}, step {step}: {difference}"));
            }
        }
        for (what, times) in walk.seen() {
            *seen.entry(what).or_default() += times;
        }
    }
    Ok(seen)
}

#[test]
fn state_machine_on_all_rails_matches_reference_model() {
    let seen = run_walks_on_rails().unwrap_or_else(|difference| panic!("{difference}"));
    let mut required = vec!["charged", "already_awarded", "order_awarded", "payment_code_used", "upp_refund_mismatch"];
    required.extend(["Ocs refund abandoned", "BankRealTime void approved", "BankRealTime void declined"]);
    let mut required: Vec<_> = required.into_iter().map(str::to_owned).collect();
    for rail in ["Communication", "Ocs", "BankRealTime", "BankPreFreeze", "Upp"] {
        let steps: &[_] = if rail == "BankRealTime" { &["debit"] } else { &["hold", "capture", "release"] };
        required
            .extend(steps.iter().chain(&["undo", "refund", "credit"]).map(|step| format!("{rail} {step} approved")));
    }
    required.retain(|what| !seen.contains_key(what));
    assert!(required.is_empty(), "the walks never came across {required:?}: {seen:?}");
    let allowed = [
        "ApplyPolicy",
        "SetAwardPolicy",
        "balances that a command also changes for other features",
        "calls for top-ups, sweeps, withdrawals, adjustments and corporate pay",
        "returns of a payment that is in reconciliation",
        "transfers that wait for a code or for the UPP",
        "whether a slow provider can respond in time",
        "withdrawals",
    ];
    let mut omitted = omissions(&seen);
    omitted.retain(|what| !allowed.contains(what));
    assert_eq!(omitted, [""; 0], "{seen:?}");
}

#[test]
fn mutant_on_a_rail_differs_from_reference_model() {
    use mpss_mutants::Mutant;
    let mutants = [
        Mutant::TimeoutTreatedAsDecline,
        Mutant::UnknownNotReversed,
        Mutant::OcsCreditRepeated,
        Mutant::BetAwardedTwice,
        Mutant::AwardedBetReversed,
        Mutant::UppOrderPaidTwice,
        Mutant::LateUppPaymentRevives,
        Mutant::UppNotNotified,
        Mutant::CodePaysTwice,
        Mutant::LateDebitRevives,
    ];
    for mutant in mutants.into_iter().filter(|_| mpss_mutants::IS_AVAILABLE) {
        mutant.plant();
        assert!(run_walks_on_rails().is_err(), "the model agrees with {mutant:?}");
    }
}
