//! How often an SP is told while its batches are not full. A request costs a leader as much as two purchases, whatever is in it
//! (decision 0105).

use std::ops::Range;
use std::time::Duration;

use mpss_runtime::Random;

/// Requests a second to all SPs together.
const REQUESTS_PER_SECOND_MAX: u32 = 500;
/// The longest that is waited for that.
const PACE_MAX: Duration = Duration::from_millis(200);
/// Notices a second from which on the province is at a peak.
const PEAK_PER_SECOND: usize = 1_000;
/// At a peak the pace is stretched to a percentage in this range. It is drawn, since SPs that are told in step make buyers wait in step.
const PEAK_PERCENT: Range<u32> = 200..400;
/// But no notice waits longer for that than this part of the time that its SP has left.
const PATIENCE_PART: u64 = 16;
const SECOND: Duration = Duration::from_secs(1);

/// Time between two requests to one of so many SPs.
pub(super) fn pace(told: u32) -> Duration {
    (SECOND * told / REQUESTS_PER_SECOND_MAX).min(PACE_MAX)
}

/// How long a notice may wait for others at a peak, when its SP has `left_ms` to answer it.
pub(super) const fn patience(left_ms: u64) -> Duration {
    Duration::from_millis(left_ms / PATIENCE_PART)
}

/// How far the pace is stretched for the next request at a peak, in percent.
pub(super) fn peak_percent(random: &dyn Random) -> u32 {
    PEAK_PERCENT.start + random.below(PEAK_PERCENT.len() as u64) as u32
}

/// `pace` stretched to `percent`, as far as the notices that wait have `patience`, from the last request on.
pub(super) fn stretched(pace: Duration, percent: u32, patience: Duration) -> Duration {
    patience.min(pace * percent / 100).max(pace)
}

/// Counts notices, to know a peak.
#[derive(Debug, Default)]
pub(super) struct Flow {
    /// The second that is being counted, of monotonic time.
    second: u64,
    in_this: usize,
    in_last: usize,
}

impl Flow {
    /// Counts `notices` that are handed out `now`; true at a peak.
    pub(super) fn is_peak_with(&mut self, notices: usize, now: Duration) -> bool {
        if now.as_secs() != self.second {
            let in_last = if now.as_secs() == self.second + 1 { self.in_this } else { 0 };
            *self = Self { second: now.as_secs(), in_this: 0, in_last };
        }
        self.in_this += notices;
        self.in_this.max(self.in_last) >= PEAK_PER_SECOND
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn many_sps_are_told_less_often_each_but_never_late() {
        assert_eq!([1, 50, 10_000].map(pace), [ms(2), ms(100), ms(200)]);
    }

    #[test]
    fn a_peak_delays_only_notices_that_have_the_time() {
        let waits = [0, 300, 3_200, 6_400, 60_000].map(|left_ms| stretched(pace(100), 300, patience(left_ms)));
        assert_eq!(waits, [ms(200), ms(200), ms(200), ms(400), ms(600)]);
    }

    #[test]
    fn a_peak_begins_with_its_thousandth_notice_and_ends_after_a_quiet_second() {
        let mut flow = Flow::default();
        let counted = [(999, 100), (999, 1_100), (1, 1_900), (1, 2_500), (1, 3_000), (1_000, 3_100), (1, 5_000)];
        let peaks = counted.map(|(notices, at)| flow.is_peak_with(notices, ms(at)));
        assert_eq!(peaks, [false, false, true, true, false, true, false]);
    }
}
