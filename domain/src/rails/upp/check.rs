//! Invariants between UPP orders, their payments and the ledger.

use crate::base::money::Money;
use crate::ledger::LedgerAccount;
use crate::orders::payment::{Payment, PaymentStatus};
use crate::rails::upp::UppNotification;
use crate::state::State;

/// Returns the amount owed to the UPP for a payment, in fen.
pub(crate) fn owed_for(payment: &Payment) -> Money {
    match payment.status {
        PaymentStatus::Reserved | PaymentStatus::Captured | PaymentStatus::PartlyRefunded | PaymentStatus::Refunded => {
            payment.amount - payment.refunded
        }
        _ => Money::ZERO,
    }
}

/// Checks UPP orders for [`State::check_all`].
pub(crate) fn check_upp(state: &State) -> Result<(), String> {
    let upp = &state.rails.upp;
    let mut owed = i128::from(upp.absent.as_fen());
    for (number, row) in upp.rows.iter() {
        let id = row.payment;
        let payment = state.payment(id).ok_or_else(|| format!("UPP order {number} has lost its payment {id}"))?;
        let status = payment.status;
        let here = || format!("UPP order {number} is {status:?}");
        let its_order = payment.order.and_then(|order| state.order(order));
        if upp.numbers.get(&id) != Some(number) || payment.serving != state.province || its_order.is_some() {
            return Err(format!("{id} is not the payment of UPP order {number} alone"));
        }
        owed += i128::from(owed_for(payment).as_fen());
        let undone = matches!(status, PaymentStatus::Reversed | PaymentStatus::Reversing | PaymentStatus::Released);
        if row.reversal.is_some() && !undone {
            return Err(format!("{}, and the UPP has reversed it", here()));
        }
        if row.request.as_ref().map(|requested| requested.amount) != payment.order.map(|_| payment.amount) {
            return Err(format!("{}, of {}, and the request was {:?}", here(), payment.amount, row.request));
        }
        if (row.notification == UppNotification::Awaited) != (status == PaymentStatus::Pending) {
            return Err(format!("{}, and its notification status is: {:?}", here(), row.notification));
        }
        if let UppNotification::Queued(effect) = row.notification
            && effect > state.outbox.last_effect
        {
            return Err(format!("{}, and no effect notifies the UPP", here()));
        }
        let refunds: Vec<_> = row.refunds.iter().map(|(_, refund)| *refund).collect();
        if !refunds.iter().eq(payment.refunds.iter().map(|(refund, _)| refund)) {
            return Err(format!("{}, and its refunds are {refunds:?} and {:?}", here(), payment.refunds));
        }
    }
    if upp.numbers.len() != upp.rows.len() {
        return Err(format!("{} payments for {} orders of the UPP", upp.numbers.len(), upp.rows.len()));
    }
    let balance = -state.traded(LedgerAccount::DueToUpp);
    if balance != owed {
        return Err(format!("the UPP is owed {balance} fen in the ledger and {owed} in its orders"));
    }
    Ok(())
}
