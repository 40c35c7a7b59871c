//! Policy data: limits and windows (source §5.2).

use mpss_domain::accounts::Limits;
use mpss_domain::accounts::Tier;
use mpss_domain::accounts::policy::Policy;
use mpss_domain::{AccountKind, Money, Outcome, Refusal};

use super::Reference;

/// Highest permitted limit.
const SUM_MAX: Money = Money::yuan(10_000_000_000);

impl Reference {
    pub(super) fn limits(&self, kind: AccountKind, tier: Tier) -> &Limits {
        let kind = match kind {
            AccountKind::Communication => 0,
            AccountKind::StoredValue => 1,
            AccountKind::Bank => 2,
        };
        let tier = match tier {
            Tier::Anonymous => 0,
            Tier::Basic => 1,
            Tier::Full => 2,
        };
        &self.policy.limits[kind][tier]
    }

    /// Accepts only a newer, consistent policy.
    pub(super) fn set_policy(&mut self, policy: &Policy) -> Result<Outcome, Refusal> {
        if policy.version <= self.policy.version || contradicts_itself(policy) {
            return Err(Refusal::PolicyNotNewer);
        }
        self.policy = policy.clone();
        self.pruning.rules_changed();
        Ok(Outcome::Done)
    }
}

fn contradicts_itself(policy: &Policy) -> bool {
    let invalid_limits = policy.limits.iter().flatten().any(|limits| {
        let Limits { per_payment, daily, balance } = *limits;
        per_payment <= Money::ZERO
            || per_payment > daily
            || per_payment > Money::REQUEST_MAX
            || daily > SUM_MAX
            || balance < Money::ZERO
            || balance > SUM_MAX
    });
    let nothing_locks = policy.password_failures_max == 0;
    let windows_do_not_nest = policy.duplicate_window_ms == 0
        || policy.duplicate_window_ms > policy.retention_ms
        || policy.reversal_window_ms > policy.retention_ms
        || policy.payment_timeout_ms > policy.reversal_window_ms
        || policy.payment_takeover_ms > policy.payment_timeout_ms;
    let invalid_refund = policy.closing_refund_max < Money::ZERO || policy.closing_refund_max > Money::REQUEST_MAX;
    invalid_limits || invalid_refund || nothing_locks || windows_do_not_nest
}
