//! Queries for differences and adjustments.

use crate::accounting::balancing::{Adjustment, Difference, DoubtOutcome};
use crate::accounts::{Account, AccountKind, AccountSelector};
use crate::base::ids::{AccountId, AdjustmentId, CallId, DifferenceId, IssuedId, RunId};
use crate::base::money::Money;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::state::State;

impl State {
    /// Returns the difference with this id.
    #[must_use]
    pub fn difference(&self, id: DifferenceId) -> Option<&Difference> {
        self.accounting.balancing.differences.get(&id)
    }

    /// Returns the differences with ids greater than `after` (all if `None`), oldest first.
    pub fn differences_after(&self, after: Option<DifferenceId>) -> impl Iterator<Item = &Difference> {
        let from = DifferenceId::from_bits(after.map_or(0, |id| id.bits().saturating_add(1)));
        self.accounting.balancing.differences.iter_from(from).map(|(_, row)| row)
    }

    /// Returns the differences that are not final, oldest first.
    pub fn open_differences(&self) -> impl Iterator<Item = &Difference> {
        self.open_differences_after(None)
    }

    /// Like [`Self::differences_after`], for those that are not final.
    pub fn open_differences_after(&self, after: Option<DifferenceId>) -> impl Iterator<Item = &Difference> {
        let from = DifferenceId::from_bits(after.map_or(0, |id| id.bits().saturating_add(1)));
        self.accounting.balancing.open.iter_from(from).filter_map(|(id, ())| self.difference(*id))
    }

    /// Returns the differences that hold money in `suspense`, oldest first.
    pub fn suspense_items(&self) -> impl Iterator<Item = &Difference> {
        self.open_differences().filter(|row| row.item != Money::ZERO)
    }

    /// Returns the differences reported by a run, in unspecified order.
    pub fn differences_of(&self, run: RunId) -> impl Iterator<Item = &Difference> {
        let rows = self.accounting.balancing.by_run.iter_from((run, 0)).take_while(move |((of, _), _)| *of == run);
        rows.filter_map(|(_, id)| self.difference(*id))
    }

    /// Returns the suspense item of a call in doubt.
    #[must_use]
    pub fn doubt_of(&self, call: CallId) -> Option<&Difference> {
        self.difference(*self.accounting.balancing.doubts.get(&call)?)
    }

    /// Returns the adjustment with this id.
    #[must_use]
    pub fn adjustment(&self, id: AdjustmentId) -> Option<&Adjustment> {
        self.accounting.balancing.adjustments.get(&id)
    }

    /// Returns all retained adjustments, oldest first.
    pub fn adjustments(&self) -> impl Iterator<Item = &Adjustment> {
        self.accounting.balancing.adjustments.iter().map(|(_, row)| row)
    }

    /// Returns the call that undoes the abandoned call `id`.
    #[must_use]
    pub fn reversal_call_of(&self, id: CallId) -> Option<&Call> {
        let undoes = |call: &&Call| {
            call.step == CallStep::Undo && call.original.as_ref().is_some_and(|original| original.call == id)
        };
        self.calls_about(self.call(id)?.subject).find(undoes)
    }

    /// Returns the payment, prize or top-up behind a call, and whether the call corrects a debit that has no CDR.
    #[must_use]
    pub fn purpose_of(&self, call: &Call) -> (Subject, bool) {
        let case = match call.subject {
            Subject::AdjustmentRefund(id) => self.difference(id).and_then(|row| row.case.as_ref()),
            _ => None,
        };
        case.map_or((call.subject, false), |case| (case.subject, case.is_correction))
    }
}

/// Returns the stored-value account of the subscriber whom a difference concerns, who may no longer have the number.
pub(super) fn wallet_of(state: &State, row: &Difference) -> Option<Account> {
    let id = row.wallet.or(row.case.as_ref().map(|case| case.call.account));
    let account = id.and_then(|id| state.account(id));
    let msisdn = account.map(|account| account.msisdn).or(row.msisdn)?;
    match account.and_then(|account| state.former_owner_of(account.id)) {
        Some(owner) => state.account(owner.wallet),
        None => state.select_account(msisdn, AccountSelector::Kind(AccountKind::StoredValue)),
    }
}

/// Returns the part of a wallet's balance that its owner has received already, in fen: charged-back top-ups, and
/// withdrawals that a restore has discarded.
pub(crate) fn wallet_debt(state: &State, wallet: AccountId) -> Money {
    charged_back_top_ups(state, wallet) + state.discarded_withdrawals(wallet)
}

/// Returns the sum of a wallet's top-ups that were charged back and await a resolution, in fen.
fn charged_back_top_ups(state: &State, wallet: AccountId) -> Money {
    let keys = state.accounting.balancing.top_up_chargebacks.iter_from((wallet, DifferenceId::from_bits(0)));
    let rows = keys.take_while(|((of, _), ())| *of == wallet).filter_map(|((_, id), ())| state.difference(*id));
    rows.filter_map(|row| Some((-row.item).clamp(Money::ZERO, row.case.as_ref()?.call.amount))).sum()
}

/// Returns the wallets that may have the money of a charged-back top-up: the one that received it, which may be closed
/// and still gets refunds, the one that it has been consolidated into, and the subscriber's current one.
pub(super) fn wallets_of_top_up(state: &State, row: &Difference) -> Vec<Account> {
    let credited = row.case.as_ref().and_then(|case| match case.subject {
        Subject::BankTopUp(id) => Some(state.bank_top_up(id)?.account),
        Subject::Recharge(_) => Some(case.call.account),
        _ => None,
    });
    let successor = credited.and_then(|id| state.former_owner_of(id)).map(|owner| owner.wallet);
    credited.into_iter().chain(successor).filter_map(|id| state.account(id)).chain(wallet_of(state, row)).collect()
}

/// Returns the capture that a payment's void or refund would return, if that capture is known to have taken no money.
pub(crate) fn failed_capture(state: &State, call: &Call) -> Option<CallId> {
    let is_return = matches!(call.step, CallStep::Void | CallStep::Refund) && call.subject.payment().is_some();
    let original = state.call(call.original.as_ref().filter(|_| is_return)?.call)?;
    let has_failed = matches!(original.phase, Phase::Declined(_))
        || state.doubt_of(original.id).is_some_and(|row| row.doubt_outcome == DoubtOutcome::NotDone);
    (original.step == CallStep::Capture && has_failed).then_some(original.id)
}
