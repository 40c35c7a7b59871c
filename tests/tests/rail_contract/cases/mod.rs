//! The contract's cases. Each checks its immediate results; the final balances and the ledger are checked after every
//! case.

use mpss_domain::{Money, Outcome, PaymentStatus, Refusal};

use crate::fixture::{Check, Fixture, ensure};

mod card_change;
mod holding;
mod leader;
mod losses;
mod paying;
mod peer;
mod rules;
mod undoing;

use card_change::*;
use holding::*;
use leader::*;
use losses::*;
use paying::*;
use peer::*;
use rules::*;
use undoing::*;

/// One case.
pub(crate) type Case = fn(&mut Fixture) -> Check;

macro_rules! cases {
    ($($name:ident),* $(,)?) => { pub(crate) const ALL: &[(&str, Case)] = &[$((stringify!($name), $name)),*]; };
}

cases! {
    payment_debits, duplicate_payment_debits_once, payment_above_balance_is_declined, declined_payment_stays_declined,
    two_payments_both_debit, hold_reserves_funds, hold_is_captured_in_full, partial_capture_releases_the_rest,
    duplicate_capture_debits_once, capture_above_hold_is_refused, capture_of_unknown_payment_is_refused,
    hold_is_released, capture_after_release_debits_nothing, captured_payment_is_reversed,
    duplicate_reversal_credits_once, reversal_precedes_payment, reversal_precedes_first_call,
    reversal_during_unknown_outcome, partial_refund, two_refunds_return_everything, refund_above_payment_is_refused,
    duplicate_refund_credits_once, refund_after_reversal_is_refused, reversal_after_refund_is_refused,
    payment_request_is_lost, payment_response_is_lost, hold_response_is_lost, capture_response_is_lost,
    release_response_is_lost, reversal_response_is_lost, refund_response_is_lost, capture_request_is_lost,
    release_request_is_lost, reversal_request_is_lost, refund_request_is_lost, refund_responses_are_lost_repeatedly,
    late_approval_after_reversal, payment_response_is_duplicated, capture_response_is_duplicated,
    refund_response_is_duplicated, peer_is_unreachable, peer_is_unreachable_for_capture, peer_is_down_past_deadline,
    peer_is_down_past_refund_deadline, peer_recovers_before_deadline, peer_crashes_after_executing,
    peer_declines_without_reason, leader_crashes_before_sending, leader_crashes_after_sending,
    leader_crashes_before_sending_capture, leader_crashes_after_sending_refund, two_leaders_send_one_call,
    reversal_after_day_cut, used_limits_are_restored, concurrent_payments_respect_limit, frozen_account_is_credited,
    account_with_open_call_cannot_close, each_change_sends_one_sms, retry_reuses_keys, calls_stay_in_order,
    hold_on_replaced_card_is_captured, hold_on_replaced_card_is_released, payment_by_replaced_card_is_reversed,
    payment_by_replaced_card_is_refunded, refund_retry_uses_original_card, card_is_replaced_during_unknown_outcome,
    new_card_is_debited,
}

fn is(fixture: &Fixture, n: u16, status: PaymentStatus) -> Check {
    ensure(fixture.status(n) == Some(status), || format!("payment {n} is {:?}, not {status:?}", fixture.status(n)))
}

fn spendable(fixture: &Fixture, yuan: i64) -> Check {
    let actual = fixture.spendable();
    ensure(actual == Money::yuan(yuan), || format!("{actual} is available, not {yuan}.00"))
}

fn set_aside(fixture: &Fixture, yuan: i64) -> Check {
    let actual = fixture.set_aside();
    ensure(actual == Money::yuan(yuan), || format!("{actual} is reserved, not {yuan}.00"))
}

/// Makes a payment, and captures it if the rail holds funds first.
fn paid(fixture: &mut Fixture, n: u16, yuan: i64) -> Check {
    fixture.pay(n, yuan);
    fixture.capture(n, None);
    is(fixture, n, PaymentStatus::Captured)
}

fn refused(outcome: &Outcome, refusal: Refusal) -> Check {
    ensure(*outcome == Outcome::Refused(refusal), || format!("the outcome is {outcome:?}, not {refusal:?}"))
}
