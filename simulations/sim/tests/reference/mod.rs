//! Random walks of three provinces, each compared with the reference model: every reply, record and row must agree
//! after every entry.

#![allow(clippy::expect_used, reason = "a test")]

mod draw;
mod payments;
mod products;
mod province;
mod roaming;
mod rules;
mod walk;

use std::cell::RefCell;
use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::TestRunner;

use self::walk::Walk;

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
}
