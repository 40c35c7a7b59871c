//! The disputes that chargebacks open. A chargeback is a difference in the home province, which reports it to the
//! serving province whenever its suspense item changes. One that concerns no order is left to finance staff.

use serde::{Deserialize, Serialize};

use crate::accounting::clearing::ClearingKind;
use crate::base::ids::{DifferenceId, IssuedId, OrderId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::orders::held_refund;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use crate::state::timer::Timer;
use crate::support::disputes::{
    Chargeback, Dispute, DisputeReason, DisputeStatus, PER_ORDER_MAX, amounts, open, progress,
};

/// The home province's report of a chargeback. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordChargeback {
    /// The chargeback's difference; issued by the home province.
    pub difference: DifferenceId,
    /// The order whose payment was charged back.
    pub order: OrderId,
    /// The loss that is still in suspense, in fen; zero once the chargeback is resolved.
    pub outstanding: Money,
}

impl State {
    /// Returns the current report of a difference, or `None` unless it is the chargeback of an order.
    #[must_use]
    pub fn chargeback_report(&self, difference: DifferenceId) -> Option<RecordChargeback> {
        let row = self.difference(difference)?;
        let report = RecordChargeback { difference, order: row.order?, outstanding: (-row.item).max(Money::ZERO) };
        (row.theirs.as_ref()?.kind == ClearingKind::Chargeback.name()).then_some(report)
    }
}

/// Reports a chargeback whose item has changed.
pub(crate) fn on_timer(state: &mut State, timer: Timer, difference: DifferenceId) {
    state.timers.remove(&timer);
    let Some(report) = state.chargeback_report(difference) else { return };
    if let Some(serving) = report.order.province().filter(|serving| *serving != state.province) {
        state.add_effect(Effect::ReportChargeback { difference, serving });
    } else {
        held_refund::deduct_chargebacks(state, report.order);
        // A payment for the UPP has no order, and an old order may be pruned.
        let _ = record_chargeback(state, &report);
    }
}

/// Opens the dispute of a chargeback if the SP can still be charged, or updates it. Idempotent.
///
/// # Errors
/// [`Refusal::OrderNotFound`], also if the difference is not from the order's home province.
pub(crate) fn record_chargeback(state: &mut State, report: &RecordChargeback) -> Result<Outcome, Refusal> {
    let &RecordChargeback { difference, order, outstanding } = report;
    let is_same = |row: &&Dispute| row.chargeback.is_some_and(|chargeback| chargeback.difference == difference);
    let known = state.disputes_of_order(order).find(is_same).cloned();
    if let Some(mut row) = known {
        if row.is_open() {
            row.chargeback.iter_mut().for_each(|known| known.outstanding = known.outstanding.min(outstanding));
            progress::review(state, row);
        }
        return Ok(Outcome::Done);
    }
    let order =
        state.order(order).filter(|order| Some(order.home) == difference.province()).ok_or(Refusal::OrderNotFound)?;
    let earlier = state.disputes_of_order(order.id).filter(|row| row.chargeback.is_some()).count();
    // A refund does not name its chargeback, and the home province sets it against the oldest, so the disputes take
    // turns. The home province reports this one again when the other has closed.
    let is_undecided = |row: &Dispute| row.chargeback.is_some() && row.status != DisputeStatus::Closed;
    if order.home != state.province && state.disputes_of_order(order.id).any(is_undecided) {
        return Ok(Outcome::Done);
    }
    let mut row = open::draft(state, order, DisputeReason::Chargeback, outstanding);
    row.chargeback = Some(Chargeback { difference, outstanding });
    row.amount = amounts::payable(state, &row, outstanding);
    if row.amount.is_positive() && earlier < PER_ORDER_MAX {
        open::begin(state, row, None, "");
    }
    Ok(Outcome::Done)
}
