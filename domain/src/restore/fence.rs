//! Moves each sequence that external systems see above the numbers that the lost group may have issued.
//!
//! The distance depends on the log time of the new group's first entry. All members therefore compute the same numbers,
//! and a second restore of the same backup continues above the first.

use crate::accounting::cdrs::{CloseReason, RECORD_BYTES_MAX, files};
use crate::base::time::LogTime;
use crate::restore::{PayoutHold, SkippedNumbers};
use crate::state::State;

/// Time by which the lost group's clock may have been ahead of the new group's, in ms.
const CLOCK_SKEW_MS: u64 = 60_000;

/// Upper bounds on the growth of a sequence, in numbers per second.
#[derive(Clone, Copy)]
struct Rate {
    /// The average since the province's first entry. The field must last for decades at this rate.
    lifetime: u64,
    /// The average during a lost period.
    peak: u64,
}

/// For 64-bit fields. The numbers stay below 2^53, the limit of many JSON parsers, for 285 years.
const WIDE: Rate = Rate { lifetime: 1_000_000, peak: 1_000_000 };
/// The retrieval reference number has 12 digits.
const CALLS: Rate = Rate { lifetime: 500, peak: 20_000 };
/// The serial in a customer code has 10 digits.
const CUSTOMERS: Rate = Rate { lifetime: 2, peak: 500 };
/// The serial in a payout reference has 8 digits. It may wrap, because the reference also has the date.
const PAYOUTS: Rate = Rate { lifetime: 100, peak: 100 };

/// The number in a file name has 10 digits. The peak is 100 000 records per second, or 1 000 files.
fn cdr_file_rate(state: &State) -> Rate {
    let policy = state.accounting_policy();
    let records = u64::from(policy.records_max).min(policy.bytes_max / RECORD_BYTES_MAX as u64);
    Rate { lifetime: 5, peak: 100_000 / records.max(100) }
}

impl State {
    /// Marks a state that is restored into a new group. Payouts are held from now on, and the next log entry fences the
    /// numbers. Does nothing before the province's first entry.
    pub fn prepare_restore(&mut self) {
        if self.now != LogTime(0) {
            let from = self.restore.hold.map_or(self.now, |hold| hold.from);
            self.restore.hold = Some(PayoutHold { from, until: self.now });
            self.restore.unfenced = Some(self.now);
        }
    }
}

/// Fences the numbers in the first entry after a restore. Must precede the day cut, which numbers CDR files.
pub(crate) fn begin_entry(state: &mut State) {
    let Some(point) = state.restore.unfenced.take() else { return };
    state.restore.hold = state.restore.hold.map(|hold| PayoutHold { until: state.now, ..hold });
    let (age_ms, lost_ms) = (point.ms_since(state.restore.origin), state.now.ms_since(point) + CLOCK_SKEW_MS);
    // Without the lifetime bound, a restore to a later point would fall behind a previous restore to an earlier one.
    let fence = |last: u64, rate: Rate| last.max(age_ms * rate.lifetime / 1_000) + lost_ms * rate.peak / 1_000;

    for (last, rate) in [
        (&mut state.outbox.last_effect.0, WIDE),
        (&mut state.sms.inbound.last, WIDE),
        (&mut state.rails.last_serial, CALLS),
        (&mut state.accounts.customers, CUSTOMERS),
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
        let last = state.last_product_change();
        state.national_products.changes.last = state.restore.product_changes.skip(last, fence(last, WIDE));
    } else {
        let (last, rate) = (state.last_cdr_file(), cdr_file_rate(state));
        state.accounting.cdrs.last_file.0 = state.restore.cdr_files.skip(last, fence(last, rate));
        // The records of a file are consecutive, so the open file ends before the skipped record numbers.
        files::close_file(state, CloseReason::Manual);
        let rows = &mut state.accounting.cdrs;
        rows.last = state.restore.cdrs.skip(rows.last, fence(rows.last, WIDE));
        rows.filed = rows.last;
    }
    state.entry.digest.feed(&state.restore);
}
