//! Reads differences and adjustments.

use crate::accounting::balancing::{Adjustment, Difference};
use crate::base::ids::{AdjustmentId, CallId, DifferenceId, IssuedId, RunId};
use crate::base::money::Money;
use crate::rails::call::{Call, CallStep, Subject};
use crate::state::State;

impl State {
    /// A difference.
    #[must_use]
    pub fn difference(&self, id: DifferenceId) -> Option<&Difference> {
        self.accounting.balancing.differences.get(&id)
    }

    /// The differences behind `after`, or all, the oldest first.
    pub fn differences_after(&self, after: Option<DifferenceId>) -> impl Iterator<Item = &Difference> {
        let from = DifferenceId::from_bits(after.map_or(0, |id| id.bits().saturating_add(1)));
        self.accounting.balancing.differences.iter_from(from).map(|(_, row)| row)
    }

    /// The differences that are not over, the oldest first.
    pub fn open_differences(&self) -> impl Iterator<Item = &Difference> {
        self.accounting.balancing.open.iter().filter_map(|(id, ())| self.difference(*id))
    }

    /// The differences that hold money in `suspense`, the oldest first.
    pub fn suspense_items(&self) -> impl Iterator<Item = &Difference> {
        self.open_differences().filter(|row| row.item != Money::ZERO)
    }

    /// The differences that a run has spoken of, in no useful order.
    pub fn differences_of(&self, run: RunId) -> impl Iterator<Item = &Difference> {
        let rows = self.accounting.balancing.by_run.iter_from((run, 0)).take_while(move |((of, _), _)| *of == run);
        rows.filter_map(|(_, id)| self.difference(*id))
    }

    /// The item of a call that was left to reconciliation.
    #[must_use]
    pub fn doubt_of(&self, call: CallId) -> Option<&Difference> {
        self.difference(*self.accounting.balancing.doubts.get(&call)?)
    }

    /// An adjustment.
    #[must_use]
    pub fn adjustment(&self, id: AdjustmentId) -> Option<&Adjustment> {
        self.accounting.balancing.adjustments.get(&id)
    }

    /// All adjustments kept, the oldest first.
    pub fn adjustments(&self) -> impl Iterator<Item = &Adjustment> {
        self.accounting.balancing.adjustments.iter().map(|(_, row)| row)
    }

    /// The call that undoes one that was given up.
    #[must_use]
    pub fn undoing_of(&self, id: CallId) -> Option<&Call> {
        let undoes = |call: &&Call| {
            call.step == CallStep::Undo && call.original.as_ref().is_some_and(|original| original.call == id)
        };
        self.calls_about(self.call(id)?.subject).find(undoes)
    }

    /// The payment, prize or top-up behind a call, and whether the call corrects what no record of ours has charged.
    #[must_use]
    pub fn purpose_of(&self, call: &Call) -> (Subject, bool) {
        let case = match call.subject {
            Subject::GiveBack(id) => self.difference(id).and_then(|row| row.case.as_ref()),
            _ => None,
        };
        case.map_or((call.subject, false), |case| (case.subject, case.is_correction))
    }
}
