//! Queries about disputes, and the hooks that the rules of orders call.

use crate::base::ids::{DisputeId, IssuedId, Msisdn, OrderId, SpId, WorkOrderId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::orders::payment::Payment;
use crate::state::State;
use crate::state::timer::{Timer, TimerKind};
use crate::support::disputes::Dispute;
use crate::support::disputes::DisputeStatus;
use crate::support::notes::Attachment;

/// Returns the first key of the disputes that are older than `before`.
fn first_key(before: Option<DisputeId>) -> u64 {
    before.map_or(0, |id| (!id.bits()).saturating_add(1))
}

impl State {
    /// Returns a dispute about an order that this province has served.
    #[must_use]
    pub fn dispute(&self, id: DisputeId) -> Option<&Dispute> {
        self.support.disputes.by_id.get(&!id.bits())
    }

    /// Returns the disputes about an order, oldest first.
    pub fn disputes_of_order(&self, order: OrderId) -> impl Iterator<Item = &Dispute> {
        let rows = self.support.disputes.by_order.iter_from((order, DisputeId::from_bits(0)));
        rows.take_while(move |((of, _), ())| *of == order).filter_map(move |((_, id), ())| self.dispute(*id))
    }

    /// Returns the disputes that are older than `before`, or all of them, newest first.
    pub fn disputes(&self, before: Option<DisputeId>) -> impl Iterator<Item = &Dispute> {
        self.support.disputes.by_id.iter_from(first_key(before)).map(|(_, row)| row)
    }

    /// Like [`State::disputes`], for the open ones.
    pub fn open_disputes(&self, before: Option<DisputeId>) -> impl Iterator<Item = &Dispute> {
        let rows = &self.support.disputes;
        rows.open.iter_from(first_key(before)).filter_map(move |(key, ())| rows.by_id.get(key))
    }

    /// Like [`State::disputes`], for the buyers who had this number, including its former owners.
    pub fn disputes_of_number(&self, msisdn: Msisdn, before: Option<DisputeId>) -> impl Iterator<Item = &Dispute> {
        let rows = &self.support.disputes;
        let keys = rows.by_subscriber.iter_from((msisdn, first_key(before)));
        keys.take_while(move |((of, _), ())| *of == msisdn).filter_map(move |((_, key), ())| rows.by_id.get(key))
    }

    /// Like [`State::disputes`], for one SP.
    pub fn disputes_of_sp(&self, sp: SpId, before: Option<DisputeId>) -> impl Iterator<Item = &Dispute> {
        let rows = &self.support.disputes;
        let keys = rows.by_sp.iter_from((sp, first_key(before)));
        keys.take_while(move |((of, _), ())| *of == sp).filter_map(move |((_, key), ())| rows.by_id.get(key))
    }

    /// Returns the amount that an SP's open disputes may still take from it, in fen.
    #[must_use]
    pub fn disputed_amount(&self, sp: SpId) -> Money {
        let rows = &self.support.disputes;
        let keys = rows.open_by_sp.iter_from((sp, 0)).take_while(|((of, _), ())| *of == sp);
        keys.filter_map(|((_, key), ())| rows.by_id.get(key)).map(|row| amount_at_stake(self, row)).sum()
    }

    /// Returns the files of all disputes.
    pub fn dispute_attachments(&self) -> impl Iterator<Item = &Attachment> {
        self.disputes(None).flat_map(|row| &row.evidence).map(|evidence| &evidence.file)
    }

    /// Returns the work order that follows a dispute of this province's subscriber.
    #[must_use]
    pub fn work_order_of_dispute(&self, order: OrderId, dispute: DisputeId) -> Option<WorkOrderId> {
        self.support.disputes.followed.get(&(order, dispute)).and_then(|row| row.work_order)
    }

    /// Returns `true` if a dispute needs the order, which is then neither evicted nor pruned.
    #[must_use]
    pub fn has_open_dispute(&self, order: OrderId) -> bool {
        !self.support.disputes.open.is_empty() && self.disputes_of_order(order).any(Dispute::is_open)
    }

    /// Returns `true` if another province's dispute may still refund the payment, which is then neither evicted nor
    /// pruned.
    #[must_use]
    pub fn is_disputed_elsewhere(&self, payment: &Payment) -> bool {
        let followed = &self.support.disputes.followed;
        let Some(order) = payment.order.filter(|_| payment.serving != self.province && !followed.is_empty()) else {
            return false;
        };
        followed.iter_from((order, DisputeId::from_bits(0))).next().is_some_and(|((of, _), _)| *of == order)
    }

    /// Checks that no chargeback of the order was passed on to its SP, which a reversal would debit again.
    ///
    /// # Errors
    /// [`Refusal::ChargedBack`].
    pub fn check_not_charged_back(&self, order: OrderId) -> Result<(), Refusal> {
        let is_charged =
            |row: &Dispute| row.chargeback.is_some() && row.adjustment.is_some() && row.awarded.is_positive();
        if self.disputes_of_order(order).any(is_charged) { Err(Refusal::ChargedBack) } else { Ok(()) }
    }
}

/// Makes the next tick review the open disputes of an order whose money has moved.
pub(crate) fn review_disputes(state: &mut State, order: OrderId) {
    let open: Vec<_> = state.disputes_of_order(order).filter(|row| row.is_open()).map(|row| row.id).collect();
    for id in open {
        state.timers.insert(Timer::new(state.now, TimerKind::Dispute(id)), ());
    }
}

/// Returns the amount that a dispute may still take from its SP, in fen.
pub(crate) fn amount_at_stake(state: &State, row: &Dispute) -> Money {
    let Some(order) =
        state.order(row.order).filter(|order| row.status != DisputeStatus::Closed && order.reversal().is_none())
    else {
        return Money::ZERO;
    };
    let taken = if row.is_refunding { row.awarded } else { row.refunded };
    (row.amount - taken).clamp(Money::ZERO, order.refundable())
}
