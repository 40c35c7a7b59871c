//! Subjects of the rail engine: what the end of a call means for the business it belongs to, one line for each.
//!
//! The engine knows phases and time-outs, and nothing of payments, prizes or top-ups. A new subject is a variant of
//! [`Subject`], a line here, and a line in `calls.rs` that says where its row is.

use crate::accounting::balancing::give_back;
use crate::accounting::settlement::payout_calls;
use crate::base::ids::CallId;
use crate::fulfilment::lottery::awards::credit;
use crate::rails::call::{Call, Subject};
use crate::rails::{bank_top_up, payment_outcomes, recharge};
use crate::state::State;

/// How a call has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    /// The peer has done it.
    Approved,
    /// It was declined, never arrived, or is past its bound; the call's phase says which.
    Failed,
    /// A hold or debit was given up without an answer, and is being undone.
    GivenUp,
}

macro_rules! subjects {
    ($($subject:pat => $id:ident: $approved:path, $failed:path, $given_up:path;)*) => {
        /// Tells the subject of a call that it has ended.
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
    Subject::Award(id) => id: credit::prize_credited, credit::prize_not_credited, never_asked;
    Subject::Recharge(id) => id: recharge::ask::approved, recharge::ask::failed, recharge::ask::given_up;
    Subject::BankTopUp(id) => id: bank_top_up::ask::approved, bank_top_up::ask::failed, bank_top_up::ask::given_up;
    Subject::GiveBack(id) => id: give_back::approved, give_back::failed, never_asked;
    Subject::Payout(id) => id: payout_calls::approved, payout_calls::failed, never_asked;
}

/// For subjects whose calls all have to be done.
fn never_asked<I>(_: &mut State, _: I, call: &Call) {
    unreachable!("only a hold or a debit is given up: {call:?}")
}
