//! Script steps for bill payment.
//!
//! ```text
//! order o1 buyer=alice product=power bill=E-10 amount=86.50      pays a bill
//!       … customer=flat7                                         the SP's customer id
//!       … password=none                                          without the password
//! see-bill power E-10 o1                                         the order that holds an SP's bill; or `none`
//! see-order o1 …                                                 as for any order
//! bill-usage alice virtual all=86.50 without_password=0.00         the current day's bill usage
//! bill-policy version=1 free=200.00 free_daily=500.00 known=400d basic=3000.00 basic_daily=10000.00
//! ```

use mpss_domain::Command;
use mpss_domain::fulfilment::bills::{BillCustomer, BillPolicy};

use super::Runner;
use super::step::{ScriptStep, duration_ms, kind, money, same};

/// Returns the bill's customer, derived from the name in `customer=`.
pub(super) fn customer(step: &ScriptStep<'_>) -> Option<BillCustomer> {
    let digest = |name: &str| name.bytes().fold(0, |digest: u128, byte| digest * 256 + u128::from(byte));
    step.get("customer").map(|name| BillCustomer::new(digest(name)))
}

pub(super) fn without_password(step: &ScriptStep<'_>) -> bool {
    step.get("password") == Some("none")
}

impl Runner {
    pub(super) fn bill_policy_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let mut policy = BillPolicy {
            version: step.need("version")?.parse().map_err(|_| "version is a number")?,
            ..self.state.bill_policy().clone()
        };
        for (key, value) in &step.values {
            match *key {
                "version" => {}
                "free" => policy.without_password.per_payment = money(value)?,
                "free_daily" => policy.without_password.daily = money(value)?,
                "known" => policy.known_for_ms = duration_ms(value)?,
                "basic" => policy.limits[1][1].per_payment = money(value)?,
                "basic_daily" => policy.limits[1][1].daily = money(value)?,
                other => return Err(format!("the policy of bills has no {other}")),
            }
        }
        Ok(Command::SetBillPolicy(Box::new(policy)))
    }

    pub(super) fn see_bill_usage(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let (msisdn, kind) = (self.msisdn(step.name(0)?)?, kind(step.name(1)?)?);
        let used = self.state.bill_usage(msisdn, kind, self.state.now().business_day());
        for (key, value) in &step.values {
            match *key {
                "all" => same(key, used.all, money(value)?)?,
                "without_password" => same(key, used.without_password, money(value)?)?,
                other => return Err(format!("bill usage has no {other}")),
            }
        }
        Ok(())
    }

    pub(super) fn see_bill(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let sp = *self.sps.get(step.name(0)?).ok_or("no such SP")?;
        let number = step.name(1)?.parse().map_err(|error| format!("{error}"))?;
        let payer = self.state.bill_payer(sp, number);
        let name = payer.map(|payer| {
            let known = self.orders.iter().find(|(_, order)| **order == payer);
            known.map_or_else(|| payer.to_string(), |(name, _)| name.clone())
        });
        if let Some(bill) = payer.and_then(|payer| self.state.bill_of(payer)) {
            same("the bill of the order that has it", bill.number.to_string().as_str(), step.name(1)?)?;
        }
        same("the order that holds the bill", name.as_deref().unwrap_or("none"), step.name(2)?)
    }
}
