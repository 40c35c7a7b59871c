//! JSON representation of terms, for the API, the approval page and the audit log.

use serde_json::{Map, Value, json};

use crate::accounting::fees::channel::{ChannelFees, Tariff};
use crate::accounting::fees::{FeePlan, FeeRule, Tier};
use crate::accounting::terms::{AccountingPolicy, Agreement, CustodyAccount, Period};
use crate::base::money::Money;
use crate::base::time::BusinessDay;

fn time_of_day(minute: u16) -> String {
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

fn without_nulls(mut object: Value) -> Value {
    object.as_object_mut().into_iter().for_each(|fields| fields.retain(|_, value| !value.is_null()));
    object
}

fn channel_fees(plan: &ChannelFees) -> Value {
    let tariff = |Tariff { ppm, fixed, min, max }: Tariff| json!({ "ppm": ppm, "fixed_fen": fixed.as_fen(), "min_fen": min.as_fen(), "max_fen": max.map(Money::as_fen) });
    let mut all = tariff(plan.tariff);
    all["refund_fee"] = plan.refund_fee.name().into();
    all["kinds"] = Value::Object(plan.kinds.iter().map(|(kind, own)| (kind.name().to_owned(), tariff(*own))).collect());
    all["tolerance_fen"] = plan.tolerance.as_fen().into();
    all["itemized"] = plan.itemized.into();
    all
}

fn fee_rule(rule: &FeeRule) -> Value {
    let some = |amount: Money| amount.is_positive().then_some(amount.as_fen());
    let tier = |tier: &Tier| without_nulls(json!({ "upto_fen": tier.upto.map(Money::as_fen), "ppm": tier.ppm }));
    let tiers: Vec<_> = rule.tiers.iter().map(tier).collect();
    without_nulls(json!({
        "product_id": rule.product.map(|id| id.to_string()), "application": rule.application.map(|application| application.name()),
        "ppm": (rule.ppm > 0).then_some(rule.ppm), "tiers": (!tiers.is_empty()).then_some(tiers),
        "fixed_fen": some(rule.fixed), "min_fen": some(rule.min), "max_fen": rule.max.map(Money::as_fen),
        "refund_fee": rule.refund_fee.map(|fee| fee.name()),
    }))
}

impl Agreement {
    /// Returns the agreement as JSON (accounting 4.1).
    #[must_use]
    pub fn to_json(&self) -> Value {
        let auto: Map<_, _> =
            self.auto.iter().map(|(class, resolution)| (class.name().to_owned(), resolution.name().into())).collect();
        let (period, day) = match self.settle.period {
            Period::Daily => ("daily", None),
            Period::Weekly(day) => ("weekly", Some(day)),
            Period::Monthly(day) => ("monthly", Some(day)),
        };
        let settle = without_nulls(json!({
            "period": period, "day": day, "delay_days": self.settle.delay_days, "reserve_ppm": self.settle.reserve_ppm,
            "reserve_days": self.settle.reserve_days, "payout_min_fen": self.settle.payout_min.as_fen(), "debt_days": self.settle.debt_days,
            "automatic": self.settle.automatic,
        }));
        json!({
            "counterparty": self.counterparty.to_string(), "version": self.version, "valid_from": self.valid_from.to_string(),
            "merchant_number": self.merchant_number, "invoice_name": self.invoice_name, "tax_id": self.tax_id,
            "authority": self.authority.name(), "layout": self.layout.to_string(), "their_cut": time_of_day(self.their_cut),
            "file_due": self.file_due.map(time_of_day), "wait_files": self.wait_files, "tolerance_fen": self.tolerance.as_fen(),
            "channel_fees": self.channel_fees.as_ref().map(channel_fees),
            "differences_max_ppm": self.differences_max_ppm, "park": self.park, "auto": auto, "auto_max_fen": self.auto_max.as_fen(),
            "approval_from_fen": self.approval_from.as_fen(), "write_off_auto_fen": self.write_off_auto.as_fen(),
            "exposure_limit_fen": self.exposure_limit.map(Money::as_fen),
            "suspense_days": self.suspense_days, "pays_late_acceptance": self.pays_late_acceptance, "payer": self.payer, "settle": settle,
        })
    }
}

impl AccountingPolicy {
    /// Returns the policy as JSON.
    #[must_use]
    pub fn to_json(&self) -> Value {
        let days = |days: &[BusinessDay]| days.iter().map(ToString::to_string).collect::<Vec<_>>();
        let account = |one: &CustodyAccount| json!({ "name": one.name, "bank": one.bank, "number": one.number });
        let additional: Map<_, _> =
            self.additional_custody_accounts.iter().map(|(name, one)| (name.to_string(), account(one))).collect();
        json!({
            "version": self.version, "records_max": self.records_max, "bytes_max": self.bytes_max, "open_ms_max": self.open_ms_max,
            "empty_every_open_ms": self.empty_every_open_ms, "holidays": days(&self.holidays), "working_days": days(&self.working_days),
            "sp_exposure_limit_fen": self.sp_exposure_limit.as_fen(), "agent_exposure_days": self.agent_exposure_days,
            "province_exposure_limit_fen": self.province_exposure_limit.as_fen(), "positions_due": time_of_day(self.positions_due),
            "custody_account": account(&self.custody_account), "additional_custody_accounts": additional,
            "accrue_vat": self.accrue_vat, "close_year": self.close_year,
            "vat_ppm": self.vat_ppm, "invoice_name": self.invoice_name, "tax_id": self.tax_id,
        })
    }
}

impl FeePlan {
    /// Returns the plan as its maker and its checker see it: the rule for all sales as `general`, with a rate of zero
    /// if there is none, and the other rules as `exceptions`.
    #[must_use]
    pub fn to_terms_json(&self) -> Value {
        let is_general = |rule: &&FeeRule| rule.product.is_none() && rule.application.is_none();
        let general = self.rules.iter().find(is_general).cloned().unwrap_or_default();
        let refund_fee = general.refund_fee.unwrap_or(self.refund_fee);
        let rule = |rule: &FeeRule| {
            let own = Some(rule.refund_fee.unwrap_or(self.refund_fee));
            let own = own.filter(|own| *own != refund_fee && !is_general(&rule));
            let mut fields = fee_rule(&FeeRule { refund_fee: own, ..rule.clone() });
            if rule.tiers.is_empty() {
                fields["ppm"] = rule.ppm.into();
            }
            fields
        };
        let exceptions: Vec<_> = self.rules.iter().filter(|rule| !is_general(rule)).map(rule).collect();
        json!({
            "valid_from": self.valid_from.to_string(), "refund_fee": refund_fee.name(), "general": rule(&general),
            "exceptions": exceptions, "shares": self.to_json()["shares"],
        })
    }

    /// Returns the plan as JSON (accounting 5.1).
    #[must_use]
    pub fn to_json(&self) -> Value {
        json!({
            "sp_id": self.sp.to_string(), "valid_from": self.valid_from.to_string(), "refund_fee": self.refund_fee.name(),
            "rules": self.rules.iter().map(fee_rule).collect::<Vec<_>>(),
            "shares": self.shares.iter().map(|(sp, ppm)| json!({ "sp_id": sp.to_string(), "ppm": ppm })).collect::<Vec<_>>(),
        })
    }
}
