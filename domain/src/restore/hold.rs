//! Queries for the hold on payouts after a restore.

use std::collections::BTreeMap;

use crate::accounting::balancing::Difference;
use crate::accounting::counterparty::Counterparty;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::{BusinessDay, LogTime};
use crate::state::State;

/// Maximum number of days, and of payouts, that the alarm lists.
const LISTED_MAX: usize = 20;

impl State {
    /// Checks that payout files may be created and downloaded.
    ///
    /// # Errors
    /// [`Refusal::PayoutsHeld`] from a restore, or from the import of a further lost payout, until the next release.
    pub fn check_payouts_released(&self) -> Result<(), Refusal> {
        #[cfg(feature = "mutants")]
        if self.is_mutant(crate::base::mutant::Mutant::PayoutsNotHeld) {
            return Ok(());
        }
        if payouts_held_since(self).is_some() { Err(Refusal::PayoutsHeld) } else { Ok(()) }
    }

    /// Returns the amount that a release charges for each lost payout, by reference. It is negative if a payout that
    /// was charged before has been returned or removed from its statement.
    #[must_use]
    pub fn lost_payouts(&self) -> BTreeMap<u64, Money> {
        let mut amounts = BTreeMap::new();
        for (reference, row) in lost_payout_lines(self) {
            *amounts.entry(reference).or_insert(Money::ZERO) -= row.item + row.fen - row.parked;
        }
        amounts
    }

    /// Returns the days of the lost period whose custody statement is missing, was imported too early to be complete,
    /// is not matched, or has an unresolved debit other than a lost payout.
    #[must_use]
    pub fn unreconciled_days(&self) -> Vec<BusinessDay> {
        let Some(hold) = self.restore.hold else { return Vec::new() };
        let is_explained = |row: &Difference| {
            row.status.is_final() || !row.fen.is_negative() || lost_payout_reference(self, row).is_some()
        };
        let is_reconciled = |day: BusinessDay| {
            self.run_of(&Counterparty::Custody, day).is_some_and(|run| {
                run.files.last().is_some_and(|(_, at, _)| *at >= hold.until.min(day.next().start()))
                    && run.trusted().is_some()
                    && !self.is_to_match(run)
                    && self.differences_of(run.id).all(is_explained)
            })
        };
        let days = (hold.from.business_day().0..=hold.until.business_day().0).map(BusinessDay);
        days.filter(|day| !is_reconciled(*day)).collect()
    }
}

pub(super) fn payouts_held_since(state: &State) -> Option<LogTime> {
    match state.restore.hold {
        Some(hold) => Some(hold.from),
        None if state.restore.released.is_empty() => None,
        None => lost_payout_lines(state).map(|(_, row)| row.since).min(),
    }
}

/// Checks that `amount` may be withdrawn from a prize pool. During a hold, a withdrawal can only record a debit
/// that is on a custody statement already.
pub(crate) fn check_withdrawal_released(state: &State, amount: Money) -> Result<(), Refusal> {
    state.check_payouts_released().or_else(|held| {
        let debits = state.open_differences().filter(|row| {
            row.counterparty == Counterparty::Custody
                && row.fen == -amount
                && lost_payout_reference(state, row).is_none()
        });
        let entered = state.expected_movements().filter(|row| row.amount == -amount && row.matched_in.is_none());
        if debits.count() > entered.count() { Ok(()) } else { Err(held) }
    })
}

/// Parses a payout reference that this state does not know and that a lost group may have issued.
pub(crate) fn parse_lost_reference(state: &State, text: &str) -> Option<u64> {
    let reference: u64 = text.parse().ok().filter(|_| text.len() == 16)?;
    let is_ours = reference / 100_000_000_000_000 == u64::from(state.province.code());
    let date = |day: BusinessDay| day.start().digits_in_china() / 1_000_000 % 1_000_000;
    let issued_on = reference / 100_000_000 % 1_000_000;
    let is_lost = state.restore.hold.is_some()
        || state
            .restore
            .released
            .iter()
            .any(|hold| (date(hold.from.business_day())..=date(hold.until.business_day())).contains(&issued_on));
    (is_ours && is_lost && state.payout(reference).is_none()).then_some(reference)
}

/// Returns the reference of a custody statement line that is a lost payout or its return.
pub(crate) fn lost_payout_reference(state: &State, row: &Difference) -> Option<u64> {
    let line = row.theirs.as_ref().filter(|_| row.counterparty == Counterparty::Custody)?;
    parse_lost_reference(state, &line.our_id)
}

pub(super) fn lost_payout_lines(state: &State) -> impl Iterator<Item = (u64, &Difference)> {
    state.open_differences().filter_map(|row| Some((lost_payout_reference(state, row)?, row)))
}

/// Returns the subject and the start of the alarm for a hold.
pub(crate) fn payout_hold_alarm(state: &State) -> Option<(String, LogTime)> {
    let since = payouts_held_since(state)?;
    let days: Vec<_> = state.unreconciled_days().iter().take(LISTED_MAX).map(ToString::to_string).collect();
    let payouts =
        state.lost_payouts().into_iter().take(LISTED_MAX).map(|(reference, fen)| format!("{reference:016} {fen}"));
    let (days, payouts) = (days.join(", "), payouts.collect::<Vec<_>>().join(", "));
    Some((format!("unreconciled custody statements: [{days}]; lost payouts: [{payouts}]"), since))
}
