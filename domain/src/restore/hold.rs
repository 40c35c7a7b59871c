//! Queries for the hold on payouts after a restore.

use crate::accounting::balancing::Difference;
use crate::accounting::counterparty::Counterparty;
use crate::base::refusal::Refusal;
use crate::base::time::{BusinessDay, LogTime};
use crate::state::State;

/// Maximum number of days, and of payouts, that the alarm lists.
const LISTED_MAX: usize = 20;

impl State {
    /// Checks that payout files may be created and downloaded.
    ///
    /// # Errors
    /// [`Refusal::PayoutsHeld`] from a restore until payouts are released.
    pub fn check_payouts_released(&self) -> Result<(), Refusal> {
        if self.restore.hold.is_some() { Err(Refusal::PayoutsHeld) } else { Ok(()) }
    }

    /// During a hold, returns the reference of a custody statement line that is a payout of this province, or its
    /// return, and that this state does not know.
    pub(crate) fn lost_payout_reference(&self, row: &Difference) -> Option<u64> {
        let line =
            row.theirs.as_ref().filter(|_| self.restore.hold.is_some() && row.counterparty == Counterparty::Custody)?;
        let reference: u64 = line.our_id.parse().ok().filter(|_| line.our_id.len() == 16)?;
        let is_ours = reference / 100_000_000_000_000 == u64::from(self.province.code());
        (is_ours && self.payout(reference).is_none()).then_some(reference)
    }

    /// Returns the reference and the difference of each payout that the lost group made.
    pub fn lost_payouts(&self) -> impl Iterator<Item = (u64, &Difference)> {
        self.open_differences().filter_map(|row| Some((self.lost_payout_reference(row)?, row)))
    }

    /// Returns the days of the lost period whose custody statement is missing, was imported too early to be complete,
    /// is not matched, or has an unresolved debit other than a lost payout.
    pub(crate) fn unreconciled_days(&self) -> Vec<BusinessDay> {
        let Some(hold) = self.restore.hold else { return Vec::new() };
        let is_explained = |row: &Difference| {
            row.status.is_final() || !row.fen.is_negative() || self.lost_payout_reference(row).is_some()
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

    /// Returns the subject and the start of the alarm for a hold.
    pub(crate) fn payout_hold_alarm(&self) -> Option<(String, LogTime)> {
        let hold = self.restore.hold?;
        let days: Vec<_> = self.unreconciled_days().iter().take(LISTED_MAX).map(ToString::to_string).collect();
        let payouts =
            self.lost_payouts().take(LISTED_MAX).map(|(reference, row)| format!("{reference:016} {}", -row.fen));
        let (days, payouts) = (days.join(", "), payouts.collect::<Vec<_>>().join(", "));
        Some((format!("unreconciled custody statements: [{days}]; lost payouts: [{payouts}]"), hold.from))
    }
}
