//! The queue of one partner. If orders arrive faster than a partner can process them, all miss their deadline and are
//! reversed although it runs at full speed. The queue is therefore limited to what it can process in half the deadline:
//!
//! ```text
//!  orders awaiting a response  ≤  responses per second under backlog  ×  half the deadline
//! ```

use crate::base::time::LogTime;
use serde::{Deserialize, Serialize};

/// Queue length from which a partner has a backlog and its rate is measured.
const BACKLOG_MIN: u32 = 32;
/// Queue length below which orders are admitted regardless of the partner's rate.
const ALWAYS_ADMITTED: u64 = 64;
/// Minimum interval for measuring a partner's rate, in ms.
const MEASUREMENT_MS: u64 = 2_000;
/// Time after which a provisional rate is used during the first backlog, in ms.
const PROVISIONAL_RATE_AFTER_MS: u64 = 1_000;
/// Age at which a measured rate is ignored, in ms. The backlogs of a partner that has recovered are too short to measure.
const RATE_VALID_MS: u64 = 60_000;

/// Length and response rate of one partner's queue.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PartnerQueue {
    /// Number of orders that await the partner's response.
    waiting: u32,
    /// Start of the current measurement, in log time; zero without a backlog.
    since: LogTime,
    /// Number of responses in the current measurement.
    responses: u32,
    /// Last measured rate, in responses per minute; zero before the first measurement.
    per_minute: u32,
    /// Log time of that measurement.
    measured_at: LogTime,
    /// Moving average of a provider's response time, in ms; zero before the first call.
    pub(super) latency_ms: u64,
}

impl PartnerQueue {
    /// Adds an order to the queue.
    pub(crate) fn join(&mut self, now: LogTime) {
        self.waiting += 1;
        self.update_backlog(now);
    }

    /// Removes an order from the queue. `has_response` is `true` if the partner responded to it.
    pub(crate) fn leave(&mut self, now: LogTime, has_response: bool) {
        self.waiting = self.waiting.saturating_sub(1);
        self.count(now, u32::from(has_response));
        self.update_backlog(now);
    }

    pub(super) const fn add_latency(&mut self, ms: u64) {
        self.latency_ms = if self.latency_ms == 0 { ms } else { (7 * self.latency_ms + ms) / 8 };
    }

    fn update_backlog(&mut self, now: LogTime) {
        if self.waiting < BACKLOG_MIN {
            (self.since, self.responses) = (LogTime(0), 0);
        } else if self.since == LogTime(0) {
            self.since = now;
        }
    }

    /// Counts responses and updates the rate. Responses with the same log time fall into the same measurement.
    fn count(&mut self, now: LogTime, responses: u32) {
        let elapsed = now.ms_since(self.since);
        if responses > 0 && self.since > LogTime(0) && elapsed >= MEASUREMENT_MS && self.responses > 0 {
            let per_minute = u64::from(self.responses) * 60_000 / elapsed;
            self.per_minute = u32::try_from(per_minute).unwrap_or(u32::MAX).max(1);
            self.measured_at = now;
            (self.since, self.responses) = (now, 0);
        }
        self.responses += responses;
    }

    /// Returns `true` if one more order would exceed the queue's limit for this deadline.
    pub(crate) fn is_full(&self, now: LogTime, deadline_ms: u64) -> bool {
        let budget_ms = deadline_ms / 2;
        let waiting = u64::from(self.waiting);
        if waiting < ALWAYS_ADMITTED {
            return false;
        }
        let elapsed = now.ms_since(self.since);
        let is_silent = self.responses == 0 && elapsed > budget_ms.max(MEASUREMENT_MS);
        // Until the first measurement completes, estimate the rate from the responses so far.
        let provisional = if elapsed < PROVISIONAL_RATE_AFTER_MS {
            0
        } else {
            (u64::from(self.responses) * 60_000).div_ceil(elapsed)
        };
        let is_measured = self.per_minute > 0 && now.ms_since(self.measured_at) < RATE_VALID_MS;
        let per_minute = if is_measured { u64::from(self.per_minute) } else { provisional };
        is_silent || per_minute > 0 && waiting * 60_000 > per_minute * budget_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the queue of a partner that sends `per_second` responses in one burst each second.
    fn queue(waiting: u32, per_second: u32, seconds: u64) -> PartnerQueue {
        let mut queue = PartnerQueue { waiting, since: LogTime(1), ..PartnerQueue::default() };
        for second in 1..=seconds {
            (0..per_second).for_each(|_| queue.count(LogTime(1 + second * 1_000), 1));
        }
        queue
    }

    #[test]
    fn queue_is_limited_to_half_the_deadline() {
        let now = LogTime(6_001);
        for (waiting, is_full) in [(63, false), (600, false), (700, true)] {
            assert_eq!(queue(waiting, 256, 6).is_full(now, 5_000), is_full, "{waiting}");
        }
        assert!(!queue(7_000, 256, 6).is_full(now, 60_000), "a longer deadline allows a longer queue");
    }

    #[test]
    fn burst_long_after_a_slow_period_is_admitted() {
        for (now, is_full) in [(LogTime(20_000), true), (LogTime(70_000), false)] {
            let mut slow = queue(40, 1, 6);
            (0..40).for_each(|_| slow.leave(LogTime(7_000), false));
            (0..100).for_each(|_| slow.join(now));
            assert_eq!(slow.is_full(now, 5_000), is_full, "{now}");
        }
    }

    #[test]
    fn first_burst_is_admitted_until_partner_stays_silent() {
        let silent = queue(500, 0, 0);
        assert!(!silent.is_full(LogTime(2_000), 5_000));
        assert!(silent.is_full(LogTime(2_600), 5_000));
        assert!(!silent.is_full(LogTime(2_600), 60_000));
    }
}
