//! Script steps for members and corporate products. A number is a subscriber's name, or the digits of a mobile or
//! product number. `of=` names the customer, which is by default the owner of the payer account or of the coverage.
//!
//! ```text
//! cover alice payer=p1 [amount=50.00 | items=monthly,data:15.00] [since=2026-10] [family=yes]
//! cover 18900001000 payer=p1 count=600            a file of consecutive numbers
//! cover alice payer=p1 consent=sms|signed         by default sms with staff=, and otherwise signed
//! consent alice of=acme|code=100001 [family=yes]  the SMS command JR
//! uncover alice                                   for a product also method=cash|bank_transfer or handset=alice
//! leave alice                                     the SMS command TC
//! corporate-product 02012345678 of=acme [method=cash | handset=alice]      terminate-product 02012345678 of=acme
//! see-coverage alice [in=2026-10] by=p1|none [rule="fixed 50.00"]
//! see-members p1 count=2      see-ended acme reasons=moved,opted_out|none
//! see-corporate-product 02012345678 of=acme before=cash after=none
//! ```

use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::command::{
    AcceptCoverage, ChangeCorporateProduct, CorporateProductChange, LeaveCoverage, MemberLine, RemoveMember, SetMembers,
};
use mpss_domain::corporate::coverages::{Consent, CoverageRule, CoveredItem, FeeItem, SettlementMethod};
use mpss_domain::{Command, CorporateId, Month, Msisdn};

use super::Runner;
use super::step::{ScriptStep, money, same};

fn month(step: &ScriptStep<'_>, key: &str) -> Result<Option<Month>, String> {
    step.get(key).map(|text| text.parse::<Month>().map_err(|error| format!("{text}: {error}"))).transpose()
}

fn rule(step: &ScriptStep<'_>) -> Result<CoverageRule, String> {
    let item = |text: &str| -> Result<CoveredItem, String> {
        let (name, cap) = text.split_once(':').map_or((text, None), |(name, cap)| (name, Some(cap)));
        let item = FeeItem::from_name(name).ok_or_else(|| format!("no fee item is called {name}"))?;
        Ok(CoveredItem { item, cap: cap.map(money).transpose()? })
    };
    Ok(match (step.maybe_money("amount")?, step.get("items")) {
        (Some(amount), _) => CoverageRule::Fixed(amount),
        (None, Some(items)) => CoverageRule::ByItem(items.split(',').map(item).collect::<Result<_, _>>()?),
        (None, None) => CoverageRule::Full,
    })
}

impl Runner {
    pub(super) fn billed_number(&self, name: &str) -> Result<BilledNumber, String> {
        self.msisdn(name)
            .map(BilledNumber::Mobile)
            .or_else(|_| name.parse().map_err(|error| format!("{name}: {error}")))
    }

    fn customer_of(&self, step: &ScriptStep<'_>, number: BilledNumber) -> Result<CorporateId, String> {
        if let Some(name) = step.get("of") {
            return self.corporate_id(name);
        }
        let named = step.get("payer").map(|name| self.payer_id(name)).transpose()?;
        let payer = named.or_else(|| self.state.coverage(number).map(|coverage| coverage.payer));
        payer.and_then(|id| self.state.payer(id)).map(|payer| payer.customer).ok_or_else(|| "of= is missing".to_owned())
    }

    fn settlement_method(&self, step: &ScriptStep<'_>) -> Result<Option<SettlementMethod>, String> {
        Ok(match (step.get("handset"), step.get("method")) {
            (Some(name), _) => Some(SettlementMethod::Handset(self.msisdn(name)?)),
            (None, Some("cash")) => Some(SettlementMethod::Cash),
            (None, Some("bank_transfer")) => Some(SettlementMethod::BankTransfer),
            (None, Some(other)) => return Err(format!("no settlement method is called {other}")),
            (None, None) => None,
        })
    }

    pub(super) fn coverage_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "consent" {
            let msisdn = self.msisdn(step.name(0)?)?;
            let code = match step.get("of") {
                Some(name) => self.state.coverage_invitation(self.corporate_id(name)?, msisdn).and_then(|row| row.code),
                None => step.need("code")?.parse().ok(),
            };
            let code = code.ok_or("there is no such invitation")?;
            let is_in_family_plan = step.get("family") == Some("yes");
            return Ok(Command::AcceptCoverage(AcceptCoverage { msisdn, code, is_in_family_plan }));
        }
        if step.keyword == "leave" {
            return Ok(Command::LeaveCoverage(LeaveCoverage { msisdn: self.msisdn(step.name(0)?)? }));
        }
        let number = self.billed_number(step.name(0)?)?;
        let customer = self.customer_of(step, number)?;
        let number = match number {
            BilledNumber::Mobile(msisdn) if step.keyword == "cover" => {
                return self.members_command(step, customer, msisdn);
            }
            BilledNumber::Mobile(msisdn) => return Ok(Command::RemoveMember(RemoveMember { customer, msisdn })),
            BilledNumber::Product(number) => number,
        };
        let method = self.settlement_method(step)?;
        let change = match step.keyword {
            "cover" => CorporateProductChange::Cover { payer: self.payer_id(step.need("payer")?)?, rule: rule(step)? },
            "uncover" => CorporateProductChange::Uncover(method),
            "terminate-product" => CorporateProductChange::Terminate,
            _ => CorporateProductChange::Register {
                name: "专线".to_owned(),
                method: method.unwrap_or(SettlementMethod::Cash),
            },
        };
        Ok(Command::ChangeCorporateProduct(Box::new(ChangeCorporateProduct { customer, number, change })))
    }

    fn members_command(&self, step: &ScriptStep<'_>, customer: CorporateId, first: Msisdn) -> Result<Command, String> {
        let line = MemberLine {
            msisdn: first,
            payer: self.payer_id(step.need("payer")?)?,
            rule: rule(step)?,
            since: month(step, "since")?,
            consent: match (step.get("consent"), step.get("staff")) {
                (Some("signed"), _) | (None, None) => Consent::Signed,
                _ => Consent::BySms,
            },
            is_in_family_plan: step.get("family") == Some("yes"),
        };
        let count = step.get("count").map(str::parse::<u64>).transpose().map_err(|_| "count= is a number")?;
        let numbers = (0..count.unwrap_or(1)).filter_map(|offset| Msisdn::new(first.number() + offset));
        let lines = numbers.map(|msisdn| MemberLine { msisdn, ..line.clone() }).collect();
        Ok(Command::SetMembers(Box::new(SetMembers { customer, lines, is_file: count.is_some() })))
    }

    pub(super) fn see_coverage(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let name = step.name(0)?;
        match step.keyword {
            "see-members" => {
                let count = self.state.covered_count(self.payer_id(name)?);
                same("the number of coverages", count.to_string().as_str(), step.need("count")?)
            }
            "see-ended" => {
                let ended = self.state.ended_coverages(self.corporate_id(name)?, u64::MAX);
                let reasons = ended.map(|(_, row)| row.reason.name()).collect::<Vec<_>>().join(",");
                same("the reasons", if reasons.is_empty() { "none" } else { reasons.as_str() }, step.need("reasons")?)
            }
            "see-corporate-product" => {
                let number = name.parse().map_err(|error| format!("{name}: {error}"))?;
                let product = self.state.corporate_product(self.corporate_id(step.need("of")?)?, number);
                let product = product.map_err(|refusal| refusal.code())?;
                same("the method before", product.before.name(), step.need("before")?)?;
                same("the method after", product.after.map_or("none", SettlementMethod::name), step.need("after")?)
            }
            _ => {
                let number = self.billed_number(name)?;
                let coverage = match month(step, "in")? {
                    Some(period) => self.state.coverage_in(number, period),
                    None => self.state.coverage(number),
                };
                let expected =
                    Some(step.need("by")?).filter(|by| *by != "none").map(|by| self.payer_id(by)).transpose()?;
                same("the payer account", format!("{:?}", coverage.map(|row| row.payer)), format!("{expected:?}"))?;
                let rule = coverage.map(|row| row.rule.to_string()).unwrap_or_default();
                step.get("rule").map_or(Ok(()), |expected| same("the rule", rule.as_str(), expected))
            }
        }
    }
}
