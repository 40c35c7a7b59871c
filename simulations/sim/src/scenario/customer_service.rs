//! The section `[customer_service]` of a scenario.

use mpss_domain::BusinessDay;
use serde::{Deserialize, Serialize};

/// Business days with work orders and disputes. They replace the random workload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CustomerService {
    /// The first day, from `2026-01-06` on.
    pub first_day: String,
    /// Number of days on which subscribers buy, dispute and complain; 1 to 3. Further days follow until all disputes
    /// have ended.
    pub opening_days: u8,
}

impl CustomerService {
    /// Returns the first day, or `None` unless it is after the day on which simulations start.
    #[must_use]
    pub fn start(&self) -> Option<BusinessDay> {
        self.first_day.parse().ok().filter(|_| self.first_day.as_str() > "2026-01-05")
    }
}
