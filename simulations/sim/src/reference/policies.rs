//! Policies (source §5.2) and the state version.

use mpss_domain::accounts::Limits;
use mpss_domain::accounts::policy::Policy;
use mpss_domain::fulfilment::bills::BillPolicy;
use mpss_domain::{Account, Money, Outcome, Refusal, StateVersion};

use super::step::{Step, require};

/// Highest permitted limit.
const SUM_MAX: Money = Money::yuan(10_000_000_000);

impl Step<'_> {
    /// Returns the maximum limits for an account's kind and its owner's tier.
    pub(super) fn maximums(&self, account: &Account) -> Limits {
        let tier = self.subscriber(account.msisdn).map(|subscriber| subscriber.tier).unwrap_or_default();
        self.before.policy().limits[account.kind as usize][tier as usize]
    }

    /// Accepts only a newer, consistent policy.
    pub(super) fn set_policy(&mut self, policy: &Policy) -> Result<Outcome, Refusal> {
        require(policy.version > self.before.policy().version && !contradicts_itself(policy), Refusal::PolicyNotNewer)?;
        self.expect("the policy", policy, self.found.state.policy());
        Ok(Outcome::Done)
    }

    pub(super) fn set_bill_policy(&mut self, policy: &BillPolicy) -> Result<Outcome, Refusal> {
        require(policy.version > self.before.bill_policy().version && policy.is_consistent(), Refusal::PolicyNotNewer)?;
        self.expect("the bill policy", policy, self.found.state.bill_policy());
        Ok(Outcome::Done)
    }

    /// The version never decreases.
    pub(super) fn raise_version(&mut self, to: StateVersion) -> Outcome {
        self.expect("the state version", &self.before.version().max(to), &self.found.state.version());
        Outcome::Done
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
