//! The calls of corporate pay: the mandate that a bank call uses, and the pruning of final calls.
//!
//! A province may make 100 000 bill credits a month, and only the calls of subscribers' transactions can be evicted. A bill credit is
//! therefore pruned before its decision; its clearing entry stays in the journal.

use crate::base::ids::CallId;
use crate::base::time::LogTime;
use crate::corporate::customers::Customer;
use crate::rails::call::{Call, Phase, Subject};
use crate::state::State;

/// Time from the end of a call to its first review, and between reviews, in ms. It leaves a month for a provider's
/// late or corrected file.
const REVIEW_MS: u64 = 40 * 86_400_000;

impl State {
    /// Returns the customer whose bank account a call debits, credits or names in a mandate, or `None` if the call is
    /// not a corporate bank call.
    #[must_use]
    pub fn mandate_of_call(&self, call: &Call) -> Option<&Customer> {
        let customer = match call.subject {
            Subject::Mandate(customer) => customer,
            Subject::Collection((payer, _)) | Subject::Prepayment((payer, _)) => {
                self.corporate.payers.rows.get(&payer)?.customer
            }
            _ => return None,
        };
        self.corporate.customers.rows.get(&customer)
    }
}

/// Schedules the review of a final call. The calls of mandates stay, like their customers.
pub(crate) fn schedule_review(state: &mut State, id: CallId, subject: Subject) {
    if matches!(subject, Subject::Collection(_) | Subject::Prepayment(_) | Subject::BillCredit(_)) {
        state.rails.corporate_reviews.insert((state.now.plus_ms(REVIEW_MS), id), ());
    }
}

/// Returns the log time of the next review.
pub(crate) fn prune_due(state: &State) -> Option<LogTime> {
    state.rails.corporate_reviews.first().map(|((due, _), ())| *due)
}

/// Reviews up to `rows_max` calls, and removes those that are no longer needed.
pub(crate) fn prune(state: &mut State, rows_max: usize) {
    for _ in 0..rows_max {
        let next = state.rails.corporate_reviews.first().map(|(key, ())| *key);
        let Some((due, id)) = next.filter(|(due, _)| *due <= state.now) else { return };
        state.rails.corporate_reviews.remove(&(due, id));
        match state.call(id).filter(|call| is_needed(state, call)).map(|call| call.subject) {
            Some(subject) => schedule_review(state, id, subject),
            None => drop(state.rails.calls.remove(&id)),
        }
    }
    state.retention.due = state.now;
}

/// Returns `true` while a final call is in doubt, or its subject's row may still read it.
fn is_needed(state: &State, call: &Call) -> bool {
    let is_answered_credit = matches!(call.subject, Subject::BillCredit(_)) && call.phase != Phase::Abandoned;
    state.doubt_of(call.id).is_some_and(|row| !row.status.is_final())
        || !is_answered_credit && state.calls_about(call.subject).any(|other| other.id == call.id)
}
