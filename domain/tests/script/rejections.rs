//! Script steps for rejected purchases.
//!
//! ```text
//! see-rejections alice wrong_password,insufficient_funds     the reasons, newest first; or `none`
//! see-rejections alice count=20 oldest=insufficient_funds
//! see-rejection alice order=o1 limit=50.00 used=none         fields of the newest one
//! would-refuse alice virtual 10.00 account_frozen            the refusal of a payment now; or `none`
//! see-policy ago=1h version=2                                the policy's version at that time
//! ```

use mpss_domain::LogTime;

use super::Runner;
use super::step::{ScriptStep, duration_ms, kind, money, same};

fn text(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "none".to_owned(), |value| value.to_string())
}

impl Runner {
    pub(super) fn see_rejections(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let msisdn = self.msisdn(step.name(0)?)?;
        let reasons: Vec<&str> = self.state.rejections_of(msisdn).map(|row| row.refusal.code()).collect();
        if let Some(count) = step.get("count") {
            same("the number of rejections", reasons.len().to_string().as_str(), count)?;
            return same("the oldest reason", text(reasons.last()).as_str(), step.need("oldest")?);
        }
        same("the reasons", text((!reasons.is_empty()).then(|| reasons.join(","))).as_str(), step.name(1)?)
    }

    pub(super) fn see_rejection(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let msisdn = self.msisdn(step.name(0)?)?;
        let row = self.state.rejections_of(msisdn).next().ok_or("there is no rejection")?;
        if row.order.is_some_and(|order| self.state.rejection_of_order(msisdn, order) != Some(row)) {
            return Err("the rejection is not found by its order".to_owned());
        }
        for (&field, &expected) in &step.values {
            let is = match field {
                "reason" => row.refusal.code().to_owned(),
                "order" => {
                    let foreign = self.payments.iter().map(|(name, (_, order))| (name, order));
                    let mut named = self.orders.iter().chain(foreign);
                    let name = row
                        .order
                        .map(|id| named.find(|(_, order)| **order == id).map_or("?", |(name, _)| name.as_str()));
                    text(name)
                }
                "product" => text(row.product.map(|id| if id == self.product(expected) { expected } else { "?" })),
                "quantity" => row.quantity.to_string(),
                "entry" => text(row.blocklist_entry),
                "amount" => text(row.amount),
                "serving" => row.serving.to_string(),
                "account" => text(row.account_kind.map(mpss_domain::AccountKind::name)),
                "policy" => row.policy_version.to_string(),
                "transfer" => row.is_transfer.to_string(),
                "rule" => row.rule(),
                "limit" => text(row.limit),
                "used" => text(row.used),
                other => return Err(format!("a rejection has no field {other}")),
            };
            same(field, is.as_str(), expected)?;
        }
        Ok(())
    }

    pub(super) fn see_would_refuse(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let msisdn = self.msisdn(step.name(0)?)?;
        let kind = kind(step.name(1)?)?;
        let amount = money(step.name(2)?)?;
        let refusal = self.state.would_refuse(msisdn, kind, amount, self.at);
        same("the refusal", text(refusal.map(|refusal| refusal.code())).as_str(), step.name(3)?)
    }

    pub(super) fn see_policy(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let version = self.state.policy_version_at(LogTime(self.at.0 - duration_ms(step.need("ago")?)?));
        same("the version", version.to_string().as_str(), step.need("version")?)
    }
}
