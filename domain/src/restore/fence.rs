//! Moves each sequence that external systems see above the numbers that the lost group may have issued.
//!
//! The distance depends on the log time of the new group's first entry. All members therefore compute the same numbers,
//! and a second restore, to any point, continues above the first.

use mpss_mutants::mutant;

use crate::accounting::cdrs::{CloseReason, files};
use crate::base::time::{BusinessDay, LogTime};
use crate::nation::feed;
use crate::restore::{PayoutHold, SkippedNumbers, single_use};
use crate::state::State;

/// Time by which the lost group's clock may have been ahead of the new group's, in ms.
const CLOCK_SKEW_MS: u64 = 60_000;

/// Time for which a sequence may grow at its peak rate, in ms.
const PEAK_MS: u64 = 7 * 86_400_000;

/// Upper bounds on the growth of a sequence, in numbers per second.
#[derive(Clone, Copy)]
struct Rate {
    /// The average during the first [`PEAK_MS`] of a period.
    peak: u64,
    /// The average during the rest. The field must last for 50 years at this rate.
    sustained: u64,
}

impl Rate {
    /// Returns how many numbers may be issued in a period of `ms`.
    fn growth(self, ms: u64) -> u64 {
        let ms = ms + CLOCK_SKEW_MS;
        (ms.min(PEAK_MS) * self.peak + ms.saturating_sub(PEAK_MS) * self.sustained) / 1_000
    }

    /// Returns the highest number that may have been issued, `lost_ms` after `last` and `age_ms` after the province's
    /// first entry. The bound by age does not depend on the restore point, so it covers restores to other points.
    fn fence(self, last: u64, lost_ms: u64, age_ms: u64) -> u64 {
        (last + self.growth(lost_ms)).max(self.growth(age_ms))
    }
}

/// For 64-bit fields. The numbers stay below 2^53, the limit of many JSON parsers, for 285 years.
const WIDE: Rate = Rate { peak: 1_000_000, sustained: 1_000_000 };
/// The retrieval reference number has 12 digits.
const CALLS: Rate = Rate { peak: 20_000, sustained: 500 };
/// The serial in a customer code has 10 digits.
const CUSTOMERS: Rate = Rate { peak: 500, sustained: 5 };
/// The serial in a product code has at most 10 digits.
const PRODUCTS: Rate = Rate { peak: 100, sustained: 1 };
/// The serial in a payout reference has 8 digits. It may wrap, because the reference also has the date.
const PAYOUTS: Rate = Rate { peak: 100, sustained: 100 };
/// The number in a file name has 10 digits. The policy gives no bound, because the lost group may have changed it.
const CDR_FILES: Rate = Rate { peak: 1_000, sustained: 5 };

/// Marks a state that is restored into a new group. Payouts are held from now on, and the next log entry fences the
/// numbers. Does nothing before the province's first entry.
pub fn prepare_restore(state: &mut State) {
    if state.now != LogTime(0) {
        let from = state.restore.hold.map_or(state.now, |hold| hold.from);
        state.restore.hold = Some(PayoutHold { from, until: state.now });
        state.restore.unfenced = Some(state.now);
    }
}

/// Fences the numbers in the first entry after a restore. Must precede the day cut, which numbers CDR files.
pub(crate) fn begin_entry(state: &mut State, leader_time: LogTime) {
    let Some(point) = state.restore.unfenced.take() else { return };
    state.restore.hold = state.restore.hold.map(|hold| PayoutHold { until: state.now, ..hold });
    state.restore.started_at = leader_time;
    single_use::invalidate(state);
    mutant!(NumbersNotFenced, return);
    let (lost_ms, age_ms) = (state.now.ms_since(point), state.now.ms_since(state.restore.origin));
    let fence = |last: u64, rate: Rate| rate.fence(last, lost_ms, age_ms);

    for (last, rate) in [
        (&mut state.outbox.last_effect.0, WIDE),
        (&mut state.sms.inbound.last, WIDE),
        (&mut state.rails.last_serial, CALLS),
        (&mut state.accounts.customers, CUSTOMERS),
        (&mut state.products.codes.last, PRODUCTS),
        (&mut state.accounting.settlements.last_payout, PAYOUTS),
    ] {
        *last = fence(*last, rate);
    }
    for sp in state.sps().map(|sp| sp.id).collect::<Vec<_>>() {
        let events = state.last_sp_event(sp);
        let skipped = state.restore.sp_events.get_or_insert_with(sp, SkippedNumbers::default);
        let last = skipped.number(events + 1) - 1;
        skipped.skip(last, fence(last, WIDE));
    }
    if state.province.is_national() {
        feed::begin_series(state);
    } else {
        let last = state.last_cdr_file();
        state.accounting.cdrs.last_file.0 = state.restore.cdr_files.skip(last, fence(last, CDR_FILES));
        // The records of a file are consecutive, so the open file ends before the skipped record numbers.
        files::close_file(state, CloseReason::Manual);
        let rows = &mut state.accounting.cdrs;
        rows.last = state.restore.cdrs.skip(rows.last, fence(rows.last, WIDE));
        rows.filed = rows.last;
    }
    state.entry.digest.feed(&state.restore);
}

impl State {
    /// Returns `true` if `time` is before the start of a restored group. A session from then is invalid, because the
    /// lost group may have revoked it.
    #[must_use]
    pub fn precedes_restore(&self, time: LogTime) -> bool {
        time < self.restore.started_at
    }

    /// Returns `true` if a lost group may have closed `day`.
    #[must_use]
    pub fn has_ended_before_restore(&self, day: BusinessDay) -> bool {
        self.precedes_restore(day.next().start())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;
    const YEAR_MS: u64 = 365 * 24 * HOUR_MS;

    #[test]
    fn sessions_from_before_the_first_entry_precede_the_restore() {
        let mut state = State::new(crate::base::ids::ProvinceId::NATIONAL);
        state.now = LogTime(56 * YEAR_MS);
        let start = state.now.plus_ms(HOUR_MS);
        assert!(!state.precedes_restore(state.now));
        prepare_restore(&mut state);
        begin_entry(&mut state, start);
        assert!(state.precedes_restore(LogTime(start.0 - 1)) && !state.precedes_restore(start));
    }

    #[test]
    fn second_restore_to_a_later_point_continues_above_the_first() {
        for rate in [WIDE, CALLS, CUSTOMERS, PRODUCTS, CDR_FILES] {
            for age_ms in [30 * HOUR_MS, YEAR_MS] {
                let first = rate.fence(1_000, 24 * HOUR_MS, age_ms);
                assert!(rate.fence(2_000, 2 * HOUR_MS, age_ms + HOUR_MS) >= first + 3_600 * rate.sustained);
            }
        }
    }

    #[test]
    fn numbers_after_a_lost_decade_fit_their_fields() {
        for (rate, digits) in [(CALLS, 12), (CUSTOMERS, 10), (PRODUCTS, 10), (CDR_FILES, 10)] {
            let last = rate.fence(0, YEAR_MS, 40 * YEAR_MS);
            assert!(rate.fence(last, 10 * YEAR_MS, 50 * YEAR_MS) < 10_u64.pow(digits));
        }
    }
}
