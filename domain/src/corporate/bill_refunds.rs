//! Refunds of purchases that were charged to an earlier month's phone bill.
//!
//! Billing nets a refund within the month of its charge. A later one becomes credit of the subscriber, and the charge
//! stays on its bill. A company must not pay for that charge, so the bill is split as if it did not have it.

use crate::accounting::cdrs::{Cdr, CdrKind};
use crate::base::billed_number::BilledNumber;
use crate::base::ids::RailName;
use crate::base::month::Month;
use crate::corporate::{bill_decision, uncoverable};
use crate::rails::call::Call;
use crate::state::State;

/// Counts the refund or reversal that `call` has made and `cdr` describes, and corrects the bill if it is decided.
pub(crate) fn count(state: &mut State, call: &Call, cdr: &Cdr) {
    let is_return = call.rail == RailName::Communication && matches!(cdr.kind, CdrKind::Reversal | CdrKind::Refund);
    if !is_return || !uncoverable::is_coverable(cdr) {
        return;
    }
    let (subject, _) = state.purpose_of(call);
    let charge = state.calls_about(subject).find(|other| other.step.is_debit());
    let period = Month::at(charge.map_or(cdr.requested_at, |charge| charge.first_sent_at));
    // Reconciliation may confirm a refund after the end of the month in which it was made.
    if period >= Month::at(call.first_sent_at) {
        return;
    }
    // The subscriber may have a new number since the charge.
    let msisdn = charge.map_or(cdr.msisdn, |charge| charge.msisdn);
    let refunds = state.corporate.bills.refunds.get_or_insert_with((period, msisdn), Vec::new);
    // Reconciliation repeats a refund that the ISMP has approved but not executed.
    if refunds.iter().all(|(known, _)| *known != subject) {
        refunds.push((subject, cdr.amount));
        state.entry.digest.feed(&(period, cdr.amount));
        bill_decision::apply_refunds(state, (period, BilledNumber::Mobile(msisdn)));
    }
}
