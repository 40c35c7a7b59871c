//! Queries about automatic limits.

use crate::accounts::AccountKind;
use crate::base::ids::Msisdn;
use crate::base::money::Money;
use crate::compliance::automatic_limits::{Assessment, LimitScan};
use crate::state::State;

impl State {
    /// Returns the assessment that limits a subscriber, or `None` if the rule is off or has not graded the subscriber.
    #[must_use]
    pub fn limit_assessment(&self, msisdn: Msisdn) -> Option<Assessment> {
        if !self.compliance.policy.automatic_limits.is_applied() {
            return None;
        }
        self.compliance.automatic_limits.histories.get(&msisdn)?.assessment
    }

    /// Returns the automatic daily limit of a subscriber's account of this kind, in fen, rounded down.
    #[must_use]
    pub fn automatic_limit(&self, msisdn: Msisdn, kind: AccountKind) -> Option<Money> {
        let percent = i64::from(self.limit_assessment(msisdn)?.percent);
        Some(Money::fen(self.policy.limits(kind, self.subscriber(msisdn)?.tier).daily.as_fen() * percent / 100))
    }

    /// Returns the number of graded subscribers, from grade A to D.
    #[must_use]
    pub const fn subscribers_by_limit_grade(&self) -> [u64; 4] {
        self.compliance.automatic_limits.by_grade
    }

    /// Returns the next page of the monthly grading, or `None` if the rule is off.
    #[must_use]
    pub const fn limit_scan(&self) -> Option<LimitScan> {
        self.compliance.automatic_limits.scan
    }
}
