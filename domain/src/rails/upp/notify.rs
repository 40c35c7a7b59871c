//! Notifies the UPP of the results of payments that were reported to it as pending.

use mpss_mutants::mutant;

use crate::base::ids::{PaymentId, UppNumber};
use crate::orders::payment::PaymentStatus;
use crate::rails::upp::{UppNotification, UppOrder, UppResult};
use crate::state::State;
use crate::state::effect::Effect;

/// Queues the result notification for a payment that is no longer pending, if it belongs to a UPP order.
pub(crate) fn notify_upp(state: &mut State, payment: PaymentId) {
    let Some(number) = state.rails.upp.numbers.get(&payment).copied() else { return };
    let result = match state.payment(payment).expect("a payment is retained with its order").status {
        PaymentStatus::Declined(refusal) => UppResult::Declined(refusal),
        PaymentStatus::Reversed => UppResult::Reversed,
        _ => UppResult::Paid,
    };
    mutant!(UppNotNotified, return);
    let effect = state.add_effect(Effect::NotifyUpp { payment, number, result });
    change_upp(state, number, |row| row.notification = UppNotification::Queued(effect));
}

pub(crate) fn change_upp(state: &mut State, number: UppNumber, change: impl FnOnce(&mut UppOrder)) {
    let row = state.rails.upp.rows.get_mut(&number).expect("the caller has found the order");
    change(row);
    state.entry.digest.feed(row);
}
