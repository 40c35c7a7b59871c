//! The replicated, versioned deadlines and limits of customer service.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::base::money::Money;
use crate::base::time::{DAY_MS, LogTime};

const HOUR_MS: u64 = 3_600_000;

/// The place of a province's second line (二线).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SecondLine {
    /// The national platform, if the province belongs to a nation.
    Platform,
    /// The province itself.
    Province,
}

/// Deadlines and limits of customer service. A change does not move a deadline that is already set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServicePolicy {
    /// Policy version; each new policy must have a higher one.
    pub version: u64,
    /// The place of the second line.
    pub second_line: SecondLine,
    /// Time from the opening of a work order to the deadline of the first reply, in ms.
    pub first_reply_ms: u64,
    /// Time from the opening of a work order to the deadline of its resolution, in ms.
    pub resolution_ms: u64,
    /// Time in which the second line must pick up an escalated work order, in ms.
    pub pick_up_ms: u64,
    /// Time after which a solved work order is closed, in ms.
    pub auto_close_ms: u64,
    /// Time for which a closed work order or dispute is kept, in ms.
    pub closed_retention_ms: u64,
    /// Number of failed identity checks in one business day that locks the checks.
    pub identity_failures_max: u8,
    /// Validity of the code for a new payment password, in ms.
    pub reset_code_ms: u64,
    /// Time after a change of SIM or owner in which a password is reset only in person, in ms.
    pub reset_after_line_change_ms: u64,
    /// Time after a password reset in which payments are restricted, in ms.
    pub reset_restriction_ms: u64,
    /// Maximum sum of all debits during that time, in fen.
    pub reset_payment_max: Money,
    /// Number of working days in which the SP must answer a dispute.
    pub dispute_answer_working_days: u8,
    /// Time in which the second line must decide a dispute, in ms.
    pub dispute_decision_ms: u64,
    /// Time after a decision in which either side may appeal, in ms.
    pub dispute_appeal_ms: u64,
    /// Disputed amount from which a decision needs a checker, in fen.
    pub dispute_checker_from: Money,
    /// Time within which staff call back, in ms. A call that is too late for the service hours waits for the next day's.
    pub call_back_ms: u64,
    /// The hour in China at which staff begin to call back.
    pub service_start_hour: u8,
    /// The hour in China at which staff stop calling back.
    pub service_end_hour: u8,
    /// Maximum number of loss reports that one caller makes in a business day without an identity check.
    pub loss_reports_per_caller_max: u8,
    /// Maximum number of loss reports that one agent takes in a business day.
    pub loss_reports_per_agent_max: u8,
}

impl Default for ServicePolicy {
    fn default() -> Self {
        Self {
            version: 0,
            second_line: SecondLine::Platform,
            first_reply_ms: DAY_MS,
            resolution_ms: 15 * DAY_MS,
            pick_up_ms: 2 * HOUR_MS,
            auto_close_ms: 7 * DAY_MS,
            closed_retention_ms: 180 * DAY_MS,
            identity_failures_max: 5,
            reset_code_ms: 1_800_000,
            reset_after_line_change_ms: 3 * DAY_MS,
            reset_restriction_ms: DAY_MS,
            reset_payment_max: Money::yuan(200),
            dispute_answer_working_days: 3,
            dispute_decision_ms: 10 * DAY_MS,
            dispute_appeal_ms: 7 * DAY_MS,
            dispute_checker_from: Money::yuan(500),
            call_back_ms: 2 * HOUR_MS,
            service_start_hour: 8,
            service_end_hour: 20,
            loss_reports_per_caller_max: 3,
            loss_reports_per_agent_max: 50,
        }
    }
}

impl ServicePolicy {
    /// The allowed range of [`Self::first_reply_ms`].
    pub const FIRST_REPLY_MS: RangeInclusive<u64> = HOUR_MS..=3 * DAY_MS;
    /// The allowed range of [`Self::resolution_ms`].
    pub const RESOLUTION_MS: RangeInclusive<u64> = 3 * DAY_MS..=30 * DAY_MS;
    /// The allowed range of [`Self::pick_up_ms`].
    pub const PICK_UP_MS: RangeInclusive<u64> = 600_000..=DAY_MS;
    /// The allowed range of [`Self::auto_close_ms`].
    pub const AUTO_CLOSE_MS: RangeInclusive<u64> = DAY_MS..=30 * DAY_MS;
    /// The allowed range of [`Self::closed_retention_ms`].
    pub const CLOSED_RETENTION_MS: RangeInclusive<u64> = 30 * DAY_MS..=1830 * DAY_MS;
    /// The allowed range of [`Self::identity_failures_max`].
    pub const IDENTITY_FAILURES_MAX: RangeInclusive<u8> = 1..=10;
    /// The allowed range of [`Self::reset_code_ms`].
    pub const RESET_CODE_MS: RangeInclusive<u64> = 300_000..=HOUR_MS;
    /// The allowed range of [`Self::reset_after_line_change_ms`].
    pub const RESET_AFTER_LINE_CHANGE_MS: RangeInclusive<u64> = DAY_MS..=30 * DAY_MS;
    /// The allowed range of [`Self::reset_restriction_ms`].
    pub const RESET_RESTRICTION_MS: RangeInclusive<u64> = HOUR_MS..=7 * DAY_MS;
    /// The allowed range of [`Self::reset_payment_max`].
    pub const RESET_PAYMENT_MAX: RangeInclusive<Money> = Money::fen(1)..=Money::yuan(1_000);
    /// The allowed range of [`Self::dispute_answer_working_days`].
    pub const DISPUTE_ANSWER_WORKING_DAYS: RangeInclusive<u8> = 1..=10;
    /// The allowed range of [`Self::dispute_decision_ms`].
    pub const DISPUTE_DECISION_MS: RangeInclusive<u64> = DAY_MS..=30 * DAY_MS;
    /// The allowed range of [`Self::dispute_appeal_ms`].
    pub const DISPUTE_APPEAL_MS: RangeInclusive<u64> = DAY_MS..=30 * DAY_MS;
    /// The allowed range of [`Self::dispute_checker_from`].
    pub const DISPUTE_CHECKER_FROM: RangeInclusive<Money> = Money::fen(1)..=Money::yuan(1_000);
    /// The allowed range of [`Self::call_back_ms`].
    pub const CALL_BACK_MS: RangeInclusive<u64> = 600_000..=4 * HOUR_MS;
    /// The allowed range of [`Self::service_start_hour`].
    pub const SERVICE_START_HOUR: RangeInclusive<u8> = 0..=12;
    /// The allowed range of [`Self::service_end_hour`].
    pub const SERVICE_END_HOUR: RangeInclusive<u8> = 16..=24;
    /// The allowed range of [`Self::loss_reports_per_caller_max`].
    pub const LOSS_REPORTS_PER_CALLER_MAX: RangeInclusive<u8> = 1..=20;
    /// The allowed range of [`Self::loss_reports_per_agent_max`].
    pub const LOSS_REPORTS_PER_AGENT_MAX: RangeInclusive<u8> = 1..=250;

    /// Returns the time by which staff return a call made at `now`.
    pub(crate) fn call_back_due(&self, now: LogTime) -> LogTime {
        let [start, end] = [self.service_start_hour, self.service_end_hour].map(|hour| u64::from(hour) * HOUR_MS);
        let day = now.business_day();
        let due = now.max(day.start().plus_ms(start)).plus_ms(self.call_back_ms);
        if due <= day.start().plus_ms(end) { due } else { day.next().start().plus_ms(start + self.call_back_ms) }
    }

    /// Returns the first time from `at` on that is within the hours of customer service. Notices wait for it.
    pub(crate) fn in_service_hours(&self, at: LogTime) -> LogTime {
        let [start, end] = [self.service_start_hour, self.service_end_hour].map(|hour| u64::from(hour) * HOUR_MS);
        let day = at.business_day();
        let day = if at < day.start().plus_ms(end) { day } else { day.next() };
        at.max(day.start().plus_ms(start))
    }

    /// Returns `true` if every field is in its allowed range.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        Self::FIRST_REPLY_MS.contains(&self.first_reply_ms)
            && Self::RESOLUTION_MS.contains(&self.resolution_ms)
            && Self::PICK_UP_MS.contains(&self.pick_up_ms)
            && Self::AUTO_CLOSE_MS.contains(&self.auto_close_ms)
            && Self::CLOSED_RETENTION_MS.contains(&self.closed_retention_ms)
            && Self::IDENTITY_FAILURES_MAX.contains(&self.identity_failures_max)
            && Self::RESET_CODE_MS.contains(&self.reset_code_ms)
            && Self::RESET_AFTER_LINE_CHANGE_MS.contains(&self.reset_after_line_change_ms)
            && Self::RESET_RESTRICTION_MS.contains(&self.reset_restriction_ms)
            && Self::RESET_PAYMENT_MAX.contains(&self.reset_payment_max)
            && Self::DISPUTE_ANSWER_WORKING_DAYS.contains(&self.dispute_answer_working_days)
            && Self::DISPUTE_DECISION_MS.contains(&self.dispute_decision_ms)
            && Self::DISPUTE_APPEAL_MS.contains(&self.dispute_appeal_ms)
            && Self::DISPUTE_CHECKER_FROM.contains(&self.dispute_checker_from)
            && Self::CALL_BACK_MS.contains(&self.call_back_ms)
            && Self::SERVICE_START_HOUR.contains(&self.service_start_hour)
            && Self::SERVICE_END_HOUR.contains(&self.service_end_hour)
            && Self::LOSS_REPORTS_PER_CALLER_MAX.contains(&self.loss_reports_per_caller_max)
            && Self::LOSS_REPORTS_PER_AGENT_MAX.contains(&self.loss_reports_per_agent_max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_back_outside_the_service_hours_waits_for_their_start() {
        let policy = ServicePolicy {
            call_back_ms: HOUR_MS,
            service_start_hour: 9,
            service_end_hour: 17,
            ..ServicePolicy::default()
        };
        let at = |hour: u64| LogTime(1_800_000_000_000).business_day().start().plus_ms(hour * HOUR_MS);
        assert_eq!([3, 16, 17].map(|hour| policy.call_back_due(at(hour))), [10, 17, 24 + 10].map(at));
    }
}
