//! Dispatches the result of a call to the business object (subject) that it belongs to.
//!
//! The engine handles phases and timeouts and is independent of payments, prizes and top-ups. To add a subject, add a
//! variant of [`Subject`], an entry here, and an entry in `calls.rs` that names its table.

use crate::accounting::balancing::give_back;
use crate::accounting::settlement::payout_calls;
use crate::base::ids::CallId;
use crate::fulfilment::lottery::awards::credit;
use crate::rails::call::{Call, Subject};
use crate::rails::{bank_top_up, payment_outcomes, recharge};
use crate::state::State;

/// Final result of a call, as reported to its subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    /// The provider approved the call.
    Approved,
    /// The call was declined, never arrived, or was abandoned; its phase distinguishes these.
    Failed,
    /// A hold or debit was given up without a response and is being reversed.
    GivenUp,
}

macro_rules! subjects {
    ($($subject:pat => $id:ident: $approved:path, $failed:path, $given_up:path;)*) => {
        /// Runs the subject's handler for a call that has become final.
        pub(crate) fn call_ended(state: &mut State, id: CallId, end: End) {
            let call: &Call = &state.call(id).expect("it has just ended").clone();
            match call.subject {
                $($subject => match end {
                    End::Approved => $approved(state, $id, call),
                    End::Failed => $failed(state, $id, call),
                    End::GivenUp => $given_up(state, $id, call),
                },)*
            }
        }
    };
}

subjects! {
    Subject::Payment(id) | Subject::Refund(id, _) | Subject::Rest(id)
        => id: payment_outcomes::approved, payment_outcomes::failed, payment_outcomes::given_up;
    Subject::Award(id) => id: credit::prize_credited, credit::prize_not_credited, never_given_up;
    Subject::Recharge(id) => id: recharge::ask::approved, recharge::ask::failed, recharge::ask::given_up;
    Subject::BankTopUp(id) => id: bank_top_up::ask::approved, bank_top_up::ask::failed, bank_top_up::ask::given_up;
    Subject::GiveBack(id) => id: give_back::approved, give_back::failed, never_given_up;
    Subject::Payout(id) => id: payout_calls::approved, payout_calls::failed, never_given_up;
}

/// Handler of `End::GivenUp` for subjects that make no authorizations.
fn never_given_up<I>(_: &mut State, _: I, call: &Call) {
    unreachable!("only a hold or a debit can be abandoned: {call:?}")
}
