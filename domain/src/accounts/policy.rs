//! The replicated, versioned policy: maximum limits and time windows (source §5.2).

use serde::{Deserialize, Serialize};

use crate::accounts::{AccountKind, Limits, Tier};
use crate::base::money::Money;

/// Upper limit for sums over many requests, far from 64-bit overflow: 10 billion yuan.
pub(crate) const AMOUNT_SUM_MAX: Money = Money::INPUT_MAX;

/// Replicated, versioned parameters of the rules.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// Increases with each new policy.
    pub version: u32,
    /// Maximum limits by account kind (communication, stored value, bank) and tier (anonymous, basic, full).
    pub limits: [[Limits; 3]; 3],
    /// Number of wrong passwords in one business day that locks the password.
    pub password_failures_max: u8,
    /// Time after a payment during which it can be reversed, in ms. Afterwards it can only be refunded.
    pub reversal_window_ms: u64,
    /// Minimum time for which a repeated request id gets the stored reply, in ms of log time.
    pub duplicate_window_ms: u64,
    /// Retention period of final orders, payments and transfers, in ms.
    pub retention_ms: u64,
    /// Time without a payment result after which the leader's effect worker takes over the order, in ms.
    pub payment_takeover_ms: u64,
    /// Time without a payment result after which the order is reversed, in ms.
    pub payment_timeout_ms: u64,
    /// Maximum sum of one subscriber's closing refunds within 30 days, in fen. Zero disables them.
    pub closing_refund_max: Money,
}

impl Policy {
    /// The maximum of each time window, in ms: ten years.
    pub const SPAN_MS_MAX: u64 = 10 * 366 * 86_400_000;

    /// Returns the maximum limits for an account kind and tier.
    #[must_use]
    pub fn limits(&self, kind: AccountKind, tier: Tier) -> &Limits {
        &self.limits[kind as usize][tier as usize]
    }

    /// Returns `true` if the policy is consistent: values are in range, no per-payment limit exceeds its daily limit,
    /// the time windows nest, and the password lockout is enabled.
    #[must_use]
    pub fn is_consistent(&self) -> bool {
        let limits = self.limits.iter().flatten().all(|limits| {
            limits.per_payment.is_positive()
                && limits.per_payment <= limits.daily
                && limits.per_payment <= Money::REQUEST_MAX
                && limits.daily <= AMOUNT_SUM_MAX
                && !limits.balance.is_negative()
                && limits.balance <= AMOUNT_SUM_MAX
        });
        limits
            && !self.closing_refund_max.is_negative()
            && self.closing_refund_max <= Money::REQUEST_MAX
            && self.password_failures_max > 0
            && self.duplicate_window_ms > 0
            && self.retention_ms <= Self::SPAN_MS_MAX
            && self.reversal_window_ms <= self.retention_ms
            && self.duplicate_window_ms <= self.retention_ms
            && self.payment_takeover_ms <= self.payment_timeout_ms
            && self.payment_timeout_ms <= self.reversal_window_ms
    }
}

impl Default for Policy {
    fn default() -> Self {
        let row = |per_payment, daily, balance| Limits {
            per_payment: Money::yuan(per_payment),
            daily: Money::yuan(daily),
            balance: Money::yuan(balance),
        };
        Self {
            version: 1,
            limits: [
                [row(50, 100, 0), row(200, 500, 0), row(500, 1_000, 0)],
                [row(200, 1_000, 1_000), row(1_000, 5_000, 10_000), row(5_000, 20_000, 100_000)],
                [row(1_000, 2_000, 0), row(5_000, 20_000, 0), row(50_000, 200_000, 0)],
            ],
            password_failures_max: 5,
            reversal_window_ms: 24 * 3_600_000,
            duplicate_window_ms: 72 * 3_600_000,
            retention_ms: 90 * 86_400_000,
            payment_takeover_ms: 5_000,
            payment_timeout_ms: 30_000,
            closing_refund_max: Money::yuan(100),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policy_with_a_retention_above_ten_years_is_inconsistent() {
        let is_consistent = |retention_ms| Policy { retention_ms, ..Policy::default() }.is_consistent();
        assert!(is_consistent(Policy::SPAN_MS_MAX) && !is_consistent(Policy::SPAN_MS_MAX + 1));
    }
}
