//! The section `[compliance]` of a scenario.

use serde::{Deserialize, Serialize};

use super::Scenario;
use super::source::{ScenarioError, invalid};

/// Days under the policy `payment-institution`. They replace the random workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Compliance {
    /// Number of business days; 1 to 31.
    pub days: usize,
    /// Number of days on which new persons test the rules and play the suspicious stories; 1 to 5, and at most every
    /// second day.
    pub rounds: usize,
    /// Number of concurrent requests against each person's spending limit; 20 to 100.
    pub burst: usize,
    /// Number of ordinary purchases in each province, over all days; at most 20 for each subscriber.
    pub purchases: usize,
}

impl Compliance {
    /// Returns the round that is played on `day`, if any. Both count from 0.
    pub(crate) fn round_on(self, day: usize) -> Option<usize> {
        let interval = (self.days / self.rounds).max(2);
        (0..self.rounds).find(|round| round * interval == day)
    }

    pub(super) fn check(self, scenario: &Scenario) -> Result<(), ScenarioError> {
        let has_other_days =
            scenario.month.is_some() || scenario.customer_service.is_some() || scenario.corporate.is_some();
        let rules = [
            ((1..=31).contains(&self.days), "compliance.days", "1 to 31"),
            (
                (1..=self.days.div_ceil(2).min(5)).contains(&self.rounds),
                "compliance.rounds",
                "1 to 5, and at most every second day",
            ),
            ((20..=100).contains(&self.burst), "compliance.burst", "20 to 100"),
            (
                self.purchases.div_ceil(20) <= scenario.workload.subscribers,
                "compliance.purchases",
                "at most 20 for each subscriber",
            ),
            (
                scenario.topology.provinces.len() > 1 && scenario.topology.hot_ms == 0 && !has_other_days,
                "compliance",
                "needs several provinces, hot_ms = 0, and no [month], [customer_service] or [corporate]",
            ),
        ];
        rules.into_iter().find(|(holds, ..)| !holds).map_or(Ok(()), |(_, key, reason)| Err(invalid(key, reason)))
    }
}
