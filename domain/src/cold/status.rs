//! Whether a transaction has finished, so that its rows can be evicted or pruned.

use super::keys::Ids;
use super::pins;
use crate::accounts::withdrawal::WithdrawalStatus;
use crate::base::ids::{AwardId, EffectId};
use crate::base::time::{DAY_MS, LogTime};
use crate::corporate::bill_refunds;
use crate::fulfilment::lottery::awards::PrizeStatus;
use crate::fulfilment::pin_cards::reservation;
use crate::fulfilment::shipping::order_hooks;
use crate::fulfilment::tickets::issue;
use crate::orders::Order;
use crate::orders::payment::{Payment, PaymentStatus};
use crate::rails::call::{Phase, Subject};
use crate::rails::upp;
use crate::state::State;

/// Time for which a call with an uncertain result is expected to get a late response or a line in a provider's file, in
/// ms. Both recall the transaction if they come later.
const UNCERTAIN_MS: u64 = 3 * DAY_MS;

/// The status of some rows of a transaction. That of several rows is the greatest of theirs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Status {
    /// No rows are in memory.
    Absent,
    /// Only a command that refers to the rows can change them. They last changed at this time.
    Finished(LogTime),
    /// A timer, an effect or another row still needs the rows.
    InUse,
}

impl Status {
    /// Returns the status of a row that has finished at `at`, or has not.
    fn of(at: Option<LogTime>) -> Self {
        at.map_or(Self::InUse, Self::Finished)
    }

    fn in_use_if(is_needed: bool) -> Self {
        if is_needed { Self::InUse } else { Self::Absent }
    }
}

/// Returns the status of the rows of `key` for their eviction.
pub(super) fn for_eviction(state: &State, key: u64) -> Status {
    let ids = Ids::of(state, key);
    let order = state.order(ids.own());
    // Evicted alone, the payment would supersede the journal's copy of its pruned order.
    let is_left_over = ids.is_local()
        && order.is_none()
        && state.payment(ids.payment()).is_some()
        && !upp::queries::is_for_upp(state, ids.payment());
    if is_left_over {
        return Status::Absent;
    }
    let of_order = order.map_or(Status::Absent, |order| {
        // The journal is immutable, so wait until the recipient's address is erased on receipt.
        let has_address = state.shipment_of(order.id).is_some_and(|row| row.to.is_some());
        let is_needed = has_address || reservation::has_unrevealed_cards(state, order.id);
        of_order(state, order).max(Status::in_use_if(is_needed))
    });
    match of_order.max(of_money(state, key)) {
        Status::Finished(_) if pins::holds(state, key) => Status::InUse,
        status => status,
    }
}

/// Returns the status of an order with the rows of its fulfilment.
pub(crate) fn of_order(state: &State, order: &Order) -> Status {
    let award = state.lottery.awards.bets.get(&order.id).map_or(Status::Absent, |award| of_award(state, *award));
    let is_needed = !order.status.is_final()
        || order.refund_pending.is_positive()
        || state.orders.holds.get(&order.id).is_some_and(|effect| *effect != EffectId(0))
        || reservation::has_cards_to_reveal(state, order.id)
        || issue::has_tickets_to_check(state, order)
        || order_hooks::is_in_transit(state, order)
        || state.has_open_dispute(order.id)
        || state.calls_of(order.payment).any(|call| bill_refunds::is_unresolved(state, call))
        || award == Status::InUse;
    Status::of(order.timeline.last().map(|last| last.at).filter(|_| !is_needed))
}

/// Returns the status of the rows of `key` other than its order's. Another province may give the same bits to ids of
/// several kinds, so every kind is examined.
pub(crate) fn of_money(state: &State, key: u64) -> Status {
    let ids = Ids::of(state, key);
    let finished = |final_at: Option<(LogTime, u64)>| Status::of(final_at.map(|(at, _)| at));
    let with_calls = |status: Status, subject| status.max(of_calls(state, subject));
    let statuses = [
        state.payment(ids.payment()).map(|row| with_calls(of_payment(state, row), Subject::Payment(row.id))),
        state.confirmation(ids.payment()).filter(|_| !ids.is_local()).map(|_| Status::InUse),
        state.bank_top_up(ids.own()).map(|row| with_calls(finished(row.final_at), Subject::BankTopUp(row.id))),
        state.recharge(ids.own()).map(|row| with_calls(finished(row.final_at), Subject::Recharge(row.id))),
        state.transfer(ids.own()).map(|row| finished(row.final_at)),
        state.incoming_transfer(ids.own()).map(|row| Status::Finished(row.at)),
        state.withdrawal(ids.own()).map(|row| {
            with_calls(Status::in_use_if(row.status == WithdrawalStatus::InDoubt), Subject::Withdrawal(row.id))
        }),
    ];
    let others = of_calls(state, Subject::Sweep(ids.own())).max(of_award(state, ids.own()));
    statuses.into_iter().flatten().fold(others, Status::max)
}

fn of_payment(state: &State, payment: &Payment) -> Status {
    // A payment that is reversing has an open call.
    let is_needed = matches!(payment.status, PaymentStatus::Reserved | PaymentStatus::Pending)
        || state.is_disputed_elsewhere(payment)
        || state.calls_of(payment.id).any(|call| bill_refunds::is_unresolved(state, call));
    Status::of((!is_needed).then_some(payment.at))
}

/// Returns the status of an award and of its prize, either of which may be in another province.
fn of_award(state: &State, id: AwardId) -> Status {
    let award = state.award(id).map_or(Status::Absent, |award| Status::of(award.final_at.map(|(at, _)| at)));
    let prize = state.prize(id).map_or(Status::Absent, |prize| {
        let is_needed = match prize.status {
            PrizeStatus::Waiting | PrizeStatus::Paying(_) => true,
            PrizeStatus::InDoubt(_) => prize.calls.iter().any(|call| state.doubt_of(*call).is_some()),
            PrizeStatus::Paid(_) | PrizeStatus::Refused(_) => false,
        };
        Status::of((!is_needed).then_some(prize.at)).max(of_calls(state, Subject::Award(id)))
    });
    award.max(prize)
}

fn of_calls(state: &State, subject: Subject) -> Status {
    let statuses = state.calls_about(subject).map(|call| match call.phase {
        Phase::Superseded | Phase::Abandoned if state.now < call.keys.at.plus_ms(UNCERTAIN_MS) => Status::InUse,
        phase => Status::of(phase.is_final().then_some(call.keys.at)),
    });
    statuses.max().unwrap_or(Status::Absent)
}
