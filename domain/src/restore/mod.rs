//! Fencing after a restore (decision 0010). The lost group may have issued numbers and paid out money between the
//! restore point and the first log entry of the new group. That interval is the *lost period*.
//!
//! ```text
//!  prepare_restore ─▶ first log entry ─▶ custody statements ─▶ ReleasePayouts
//!  payouts are held   numbers skip ahead   lost payouts appear   lost payouts are deducted, the hold ends
//! ```
//!
//! The hold also covers sweeps to the UPP, earlier prizes and the refunds of earlier debits, for which the providers'
//! files take the place of the custody statements.

mod booking;
pub mod credits;
pub(crate) mod debt;
pub(crate) mod discarded;
pub mod fence;
mod files;
pub mod gate;
pub(crate) mod held_refunds;
pub mod hold;
pub(crate) mod lines;
pub(crate) mod lost_refunds;
pub mod release;
pub mod rollback;
mod single_use;

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::PartyKey;
use crate::base::ids::{AccountId, CallId, DifferenceId, Msisdn, PaymentId, RailName, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::fulfilment::pin_cards::card::CardSerial;

/// The numbers of a sequence that restores have skipped.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SkippedNumbers {
    /// The first and last number of each range, ascending.
    ranges: Vec<(u64, u64)>,
}

impl SkippedNumbers {
    /// Skips the numbers after `last` up to `fence`, and returns `fence`.
    fn skip(&mut self, last: u64, fence: u64) -> u64 {
        self.ranges.push((last + 1, fence));
        fence
    }

    /// Returns `true` if `number` was skipped.
    #[must_use]
    pub fn contains(&self, number: u64) -> bool {
        self.ranges.iter().any(|&(first, last)| (first..=last).contains(&number))
    }

    /// Returns how many numbers from 1 to `number` were not skipped.
    #[must_use]
    pub fn ordinal(&self, number: u64) -> u64 {
        number - self.ranges.iter().map(|&(first, last)| (last.min(number) + 1).saturating_sub(first)).sum::<u64>()
    }

    /// Returns the `ordinal`-th number that was not skipped, or 0 for 0.
    #[must_use]
    pub fn number(&self, ordinal: u64) -> u64 {
        let pass = |number: u64, &(first, last): &(u64, u64)| {
            if first <= number { number + (last + 1 - first) } else { number }
        };
        self.ranges.iter().fold(ordinal, pass)
    }

    /// Returns the lowest number from `number` on that was not skipped.
    #[must_use]
    pub fn first_from(&self, number: u64) -> u64 {
        self.number(self.ordinal(number.saturating_sub(1)) + 1)
    }

    /// Returns the numbers in `range` that were not skipped, ascending.
    pub fn issued(&self, range: RangeInclusive<u64>) -> impl Iterator<Item = u64> {
        let before = self.ordinal(range.start().saturating_sub(1));
        (before + 1..=self.ordinal(*range.end())).map(move |ordinal| self.number(ordinal))
    }

    /// Returns how many numbers in `range` were not skipped.
    #[must_use]
    pub fn count(&self, range: RangeInclusive<u64>) -> u64 {
        self.ordinal(*range.end()).saturating_sub(self.ordinal(range.start().saturating_sub(1)))
    }
}

/// The lost period for which payouts are held.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PayoutHold {
    /// The earliest restore point since payouts were last released.
    pub(crate) from: LogTime,
    /// Log time of the new group's first entry; the restore point before that entry.
    pub(crate) until: LogTime,
}

/// The credits that lost groups have sent in log entries that a restore has discarded.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct DiscardedCredits {
    /// The withdrawals and sweeps that may have been executed.
    withdrawals: Table<CallId, DiscardedWithdrawal, 64>,
    /// Index of `withdrawals`, in a restored state only.
    by_wallet: Table<(AccountId, CallId), (), 64>,
    /// Index of `withdrawals` by the serial number, which a bank's file has, in a restored state only.
    by_serial: Table<u64, CallId, 64>,
    /// The differences in the `lines` of any withdrawal.
    lines: Table<DifferenceId, (), 64>,
    /// The voids and refunds that may have been executed, until later ones of the same payment have taken their place.
    refunds: Table<(PaymentId, CallId), DiscardedRefund, 64>,
    /// The discarded refund whose place a call has taken, by that call.
    adopted: Table<CallId, SentRefund, 64>,
    /// The credits that were open at the restore point and may have been executed since.
    open: Table<CallId, (), 64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct DiscardedWithdrawal {
    wallet: AccountId,
    rail: RailName,
    serial: u64,
    /// In fen.
    amount: Money,
    /// The differences of the lines that have named it.
    lines: Vec<DifferenceId>,
}

/// The data by which a provider's file may show a discarded refund.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct SentRefund {
    id: CallId,
    serial: u64,
    /// In fen.
    amount: Money,
}

/// A void or refund that a provider may have executed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct DiscardedRefund {
    sent: SentRefund,
    /// The part whose place no call has taken yet, in fen.
    pub(crate) amount: Money,
    pub(crate) sent_at: LogTime,
    /// The reference in the provider's approval, which may be empty; `None` if the result is unknown.
    pub(crate) approval: Option<String>,
    /// `true` if it returns a debit that has no CDR, and so is no part of the purchase.
    is_correction: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct RestoreRows {
    /// Log time of the province's first entry.
    pub(crate) origin: LogTime,
    /// The restore point, until the first entry of the new group has fenced the numbers.
    pub(crate) unfenced: Option<LogTime>,
    /// The leader's clock at the first entry after the last restore. Log time may be ahead of it.
    pub(crate) started_at: LogTime,
    /// The restore point, until two users have opened the province.
    pub(crate) closed_at: Option<LogTime>,
    /// The end of the time after the opening in which the deadlines of earlier orders do not fire.
    pub(crate) grace_until: LogTime,
    pub(crate) hold: Option<PayoutHold>,
    /// The voids and refunds that wait for the end of the hold, by provider, amount and subscriber.
    pub(crate) held_refunds: Table<(PartyKey, Money, Msisdn, CallId), (), 64>,
    /// The holds that have ended. The bank may still execute or return a payout of their periods.
    pub(crate) released: Vec<PayoutHold>,
    /// The newest PIN card at the last restore. Cards up to this one never return to stock.
    pub(crate) last_card: CardSerial,
    pub(crate) cdrs: SkippedNumbers,
    pub(crate) cdr_files: SkippedNumbers,
    pub(crate) sp_events: Table<SpId, SkippedNumbers, 32>,
    /// The start of the hold, while a release has begun and has not deducted all debts.
    pub(crate) partly_released: Option<LogTime>,
    /// Boxed, because futures hold the state by value.
    pub(crate) discarded: Box<DiscardedCredits>,
}

impl RestoreRows {
    /// Returns the ended holds and the current one, oldest first.
    fn holds(&self) -> impl Iterator<Item = PayoutHold> {
        self.released.iter().copied().chain(self.hold)
    }

    /// Returns `true` if `at` is in the lost period of any restore.
    pub(crate) fn is_lost(&self, at: LogTime) -> bool {
        self.holds().any(|hold| (hold.from..=hold.until).contains(&at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequence_with_skipped_ranges_maps_to_consecutive_ordinals() {
        let skipped = SkippedNumbers { ranges: vec![(1, 2), (5, 6), (7, 9), (11, 11)] };
        assert_eq!(skipped.issued(1..=13).collect::<Vec<_>>(), [3, 4, 10, 12, 13]);
        assert_eq!([0, 2, 4, 8, 10].map(|number| skipped.ordinal(number)), [0, 0, 2, 2, 3]);
        assert_eq!([1, 4, 5, 11].map(|number| skipped.first_from(number)), [3, 4, 10, 12]);
        assert_eq!((skipped.count(6..=12), skipped.number(0)), (2, 0));
    }
}
