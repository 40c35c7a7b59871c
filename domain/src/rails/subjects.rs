//! Dispatches the result of a call to the business object (subject) that it belongs to.
//!
//! The engine handles phases and timeouts and is independent of payments, prizes and top-ups. To add a subject, add a
//! variant of [`Subject`], an entry here, and an entry in `calls.rs` that names its table.

use crate::accounting::balancing::refunds;
use crate::accounts::withdrawal;
use crate::base::ids::CallId;
use crate::corporate::{bill_credit, collect, mandate_calls, prepay};
use crate::fulfilment::lottery::awards::credit;
use crate::rails::call::{Call, Subject};
use crate::rails::{bank_top_up, payment_outcomes, recharge, upp_wallet};
use crate::state::State;

/// Final result of a call, as reported to its subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CallOutcome {
    /// The provider approved the call.
    Approved,
    /// The call was declined, never arrived, or was abandoned; its phase distinguishes these.
    Failed,
    /// A hold or debit was given up without a response and is being reversed.
    Abandoned,
}

macro_rules! subjects {
    ($($subject:pat => $id:ident: $approved:path, $failed:path, $abandoned:path;)*) => {
        /// Runs the subject's handler for a call that has become final.
        pub(crate) fn on_call_final(state: &mut State, id: CallId, end: CallOutcome) {
            let call: &Call = &state.call(id).expect("it has just ended").clone();
            match call.subject {
                $($subject => match end {
                    CallOutcome::Approved => $approved(state, $id, call),
                    CallOutcome::Failed => $failed(state, $id, call),
                    CallOutcome::Abandoned => $abandoned(state, $id, call),
                },)*
            }
        }
    };
}

subjects! {
    Subject::Payment(id) | Subject::Refund(id, _) | Subject::Remainder(id)
        => id: payment_outcomes::approved, payment_outcomes::failed, payment_outcomes::abandoned;
    Subject::Award(id) => id: credit::prize_credited, credit::prize_not_credited, never_abandoned;
    Subject::Recharge(id) => id: recharge::request::approved, recharge::request::failed, recharge::request::abandoned;
    Subject::BankTopUp(id) => id: bank_top_up::request::approved, bank_top_up::request::failed, bank_top_up::request::abandoned;
    Subject::AdjustmentRefund(id) => id: refunds::approved, refunds::failed, never_abandoned;
    Subject::Payout(id) => id: already_handled, already_handled, never_abandoned;
    Subject::Withdrawal(id) => id: withdrawal::credit::credited, withdrawal::credit::not_credited, never_abandoned;
    Subject::Sweep(id) => id: upp_wallet::outcomes::approved, upp_wallet::outcomes::failed, upp_wallet::outcomes::abandoned;
    Subject::Mandate(id) => id: mandate_calls::approved, mandate_calls::failed, never_abandoned;
    Subject::Collection(id) => id: collect::approved, collect::failed, collect::abandoned;
    Subject::Prepayment(id) => id: prepay::approved, prepay::failed, prepay::abandoned;
    Subject::BillCredit(id) => id: bill_credit::approved, bill_credit::failed, never_abandoned;
}

/// Handler for payouts, whose calls are ended by the code that posts their outcome.
fn already_handled<I>(_: &mut State, _: I, _: &Call) {}

/// Handler of `CallOutcome::Abandoned` for subjects that make no authorizations.
fn never_abandoned<I>(_: &mut State, _: I, call: &Call) {
    unreachable!("only a hold or a debit can be abandoned: {call:?}")
}
