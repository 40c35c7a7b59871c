//! Script steps for a province's number plan and policy.
//!
//! ```text
//! plan epoch=1 1890000-1890099=44:telecom
//! policy version=2 reversal_window=1h basic_daily=500.00
//! ```

use mpss_domain::number_plan::NumberRange;
use mpss_domain::{Command, NumberPlan};

use super::Runner;
use super::step::{ScriptStep, duration_ms, money, operator, province};

impl Runner {
    pub(super) fn epoch(&self, step: &ScriptStep<'_>) -> Result<u64, String> {
        step.get("epoch").map_or(Ok(self.state.plan().epoch), str::parse).map_err(|_| "epoch is a number".into())
    }

    /// Parses `plan epoch=1 1890000-1890099=44:telecom …`.
    pub(super) fn plan_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let mut ranges = Vec::new();
        for (key, value) in &step.values {
            let Some((first, last)) = key.split_once('-') else { continue };
            let (home, operator_name) = value.split_once(':').ok_or("a range belongs to province:operator")?;
            let number = |text: &str| text.parse().map_err(|_| format!("{text} is not a prefix"));
            let range = NumberRange {
                first: number(first)?,
                last: number(last)?,
                province: province(home)?,
                operator: operator(operator_name)?,
            };
            ranges.push(range);
        }
        Ok(Command::InstallNumberPlan(Box::new(NumberPlan { epoch: self.epoch(step)?, ranges }.into())))
    }

    pub(super) fn policy_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let mut policy = self.state.policy().clone();
        policy.version = step.need("version")?.parse().map_err(|_| "version is a number")?;
        for (key, value) in &step.values {
            match *key {
                "version" => {}
                "retention" => policy.retention_ms = duration_ms(value)?,
                "reversal_window" => policy.reversal_window_ms = duration_ms(value)?,
                "duplicate_window" => policy.duplicate_window_ms = duration_ms(value)?,
                "payment_timeout" => policy.payment_timeout_ms = duration_ms(value)?,
                "basic_balance" => policy.limits[1][1].balance = money(value)?,
                "basic_daily" => policy.limits[1][1].daily = money(value)?,
                "basic_per_payment" => policy.limits[1][1].per_payment = money(value)?,
                "password_failures" => policy.password_failures_max = value.parse().map_err(|_| "a number")?,
                other => return Err(format!("policy has no {other}")),
            }
        }
        Ok(Command::SetPolicy(Box::new(policy)))
    }
}
