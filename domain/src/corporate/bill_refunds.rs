//! Refunds of purchases that were charged to an earlier month's phone bill.
//!
//! Billing nets a refund within the month of its charge. A later one becomes credit of the subscriber, and the charge
//! stays on its bill. A company must not pay for that charge, so the bill is split as if it did not have it.

use crate::accounting::cdrs::{Cdr, CdrKind};
use crate::base::billed_number::BilledNumber;
use crate::base::ids::Msisdn;
use crate::base::money::Money;
use crate::base::month::Month;
use crate::corporate::coverages::FeeItem;
use crate::corporate::{bill_decision, uncoverable};
use crate::rails::call::{Call, CallStep, Subject};
use crate::state::State;

/// Counts the refund or reversal that `call` has made and `cdr` describes, and corrects the bill if it is decided.
pub(crate) fn count(state: &mut State, call: &Call, cdr: &Cdr) {
    // Reconciliation may confirm a refund after the end of the month in which it was made.
    record(state, call, cdr, Some(Month::at(call.first_sent_at)));
}

/// Like [`count`], for a refund that the ISMP has declined and a wallet has received, which no bill nets.
pub(crate) fn count_to_wallet(state: &mut State, call: &Call, cdr: &Cdr) {
    record(state, call, cdr, None);
}

fn record(state: &mut State, call: &Call, cdr: &Cdr, netted_in: Option<Month>) {
    let is_return = call.rail.is_phone_bill() && matches!(cdr.kind, CdrKind::Reversal | CdrKind::Refund);
    if !is_return || !uncoverable::is_coverable(cdr) {
        return;
    }
    let (subject, _) = state.purpose_of(call);
    let charge = state.calls_about(subject).find(|other| other.step.is_debit());
    let period = Month::at(charge.map_or(cdr.requested_at, |charge| charge.first_sent_at));
    if netted_in.is_some_and(|month| period >= month) {
        return;
    }
    // The subscriber may have a new number since the charge.
    let msisdn = charge.map_or(cdr.msisdn, |charge| charge.msisdn);
    // Billing may report the charge under a number that the subscriber took before the bill was made.
    let current = state.account(call.account).map(|account| account.msisdn);
    let is_billed = |new: &Msisdn| {
        let earlier = state.number_history(*new).earlier;
        *new != msisdn && earlier.last().is_some_and(|old| Month::at(old.until) <= period.next())
    };
    let old_bill = state.bill_decision(period, BilledNumber::Mobile(msisdn));
    let is_on_old_bill = old_bill.is_some_and(|row| row.bill.fees[FeeItem::ValueAdded as usize] >= cdr.amount);
    let new = current.filter(|new| !is_on_old_bill && is_billed(new));
    // After a restore, several calls may each return a part of the refund.
    let parts = state.calls_about(subject).filter(|part| part.subject == subject && part.step.is_credit());
    let whole = parts.map(|part| part.amount).sum::<Money>().max(cdr.amount);
    for msisdn in new.into_iter().chain([msisdn]) {
        let refunds = state.corporate.bills.refunds.get_or_insert_with((period, msisdn), Vec::new);
        // Reconciliation repeats a refund that the ISMP has approved but not executed.
        let counted: Money = refunds.iter().filter(|(known, _)| *known == subject).map(|(_, amount)| *amount).sum();
        let amount = cdr.amount.min(whole - counted);
        if amount.is_positive() {
            refunds.push((subject, amount));
            state.entry.digest.feed(&(period, amount));
            bill_decision::apply_refunds(state, (period, BilledNumber::Mobile(msisdn)));
        }
    }
}

/// Returns `true` for a refund or reversal to a phone bill that has failed or is in doubt, and awaits finance or
/// its repetition. The result may correct a company's bill, and needs the order and the payment for that.
pub(crate) fn is_unresolved(state: &State, call: &Call) -> bool {
    call.rail.is_phone_bill()
        && matches!(call.step, CallStep::Void | CallStep::Refund)
        && state.doubt_of(call.id).is_some_and(|row| {
            let mut resent = state.calls_about(Subject::AdjustmentRefund(row.id));
            !row.status.is_final() || resent.any(|call| !call.phase.is_final() || is_unresolved(state, call))
        })
}
