//! Script steps for automatic limits and the blocklist.
//!
//! ```text
//! see-limit alice daily=6000.00 grade=C score=5 months=3 purchases=20 locked_days=0 reason=more_purchases
//! pay-next payer=alice amount=1.00                     like `pay`, with a new payment id each time
//! see-grades 0,1,0,2                                   the number of subscribers from grade A to D
//! block number=alice mode=both days=30 case=1          or person=alice, card=ACCOUNT, sp=shop; `case` is a position
//! unblock 1                                            entries are numbered from 1
//! see-block 1 status=active maker=gui checker=yan      status=gone after its retention; seen_by=mei, hidden_from=gui
//! see-blocks alice 1,2                                 the entries that concern a number; or `none`
//! ```

use mpss_domain::base::customer_code::NationalCode;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{AddBlocklistEntry, RemoveBlocklistEntry};
use mpss_domain::compliance::blocklist::{BlocklistMode, BlocklistTarget};
use mpss_domain::staff::Actor;
use mpss_domain::{Command, WorkOrderId};

use super::Runner;
use super::step::{ScriptStep, same};

fn number(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| format!("{text} is not a number"))
}

fn joined(numbers: impl Iterator<Item = u64>) -> String {
    let all: Vec<String> = numbers.map(|number| number.to_string()).collect();
    if all.is_empty() { "none".to_owned() } else { all.join(",") }
}

impl Runner {
    pub(super) fn next_payment_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        self.payments.remove("next");
        self.payment_command(&ScriptStep { keyword: "pay", names: vec!["next"], values: step.values.clone() })
    }

    pub(super) fn blocklist_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let reason = "police inquiry".to_owned();
        if step.keyword == "unblock" {
            let entry = number(step.name(0)?)?.into();
            return Ok(Command::RemoveBlocklistEntry(RemoveBlocklistEntry { entry, reason }));
        }
        let target = match (step.get("number"), step.get("person"), step.get("card")) {
            (Some(name), ..) => BlocklistTarget::Number(self.msisdn(name)?),
            (_, Some(name), _) => {
                BlocklistTarget::Person(self.state.subscriber(self.msisdn(name)?).ok_or("no subscriber")?.customer_code)
            }
            (_, _, Some(name)) => BlocklistTarget::Card(self.account(name)?),
            _ if step.get("doc").is_some() => BlocklistTarget::IdNumber(mpss_domain::compliance::persons::PersonKey(
                number(step.need("doc")?)?.into(),
            )),
            _ if step.get("code").is_some() => {
                BlocklistTarget::NationalCode(NationalCode::of_digest(number(step.need("code")?)?.into()))
            }
            _ => BlocklistTarget::Sp(self.sp(step.need("sp")?)),
        };
        let mode = BlocklistMode::from_name(step.need("mode")?).ok_or("there is no such mode")?;
        let case = step.get("case").map(number).transpose()?.map(|position| {
            self.state.risk_cases().nth(usize::from(position) - 1).map_or(WorkOrderId::from_bits(1), |case| case.id)
        });
        let days = number(step.get("days").unwrap_or("30"))?;
        Ok(Command::AddBlocklistEntry(Box::new(AddBlocklistEntry { target, mode, days, reason, case })))
    }

    pub(super) fn see_limits(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let name = step.name(0)?;
        match step.keyword {
            "see-grades" => {
                same("the grades", joined(self.state.subscribers_by_limit_grade().into_iter()).as_str(), name)
            }
            "see-blocks" => {
                let entries = self.state.blocklist_of(BlocklistTarget::Number(self.msisdn(name)?));
                same("the entries", joined(entries.iter().map(|entry| entry.number)).as_str(), step.name(1)?)
            }
            keyword => step.values.iter().try_for_each(|(&key, &expected)| {
                let is = if keyword == "see-limit" {
                    self.limit_value(name, key)
                } else {
                    self.entry_value(name, key, expected)
                };
                same(key, is?.as_str(), expected)
            }),
        }
    }

    fn limit_value(&self, name: &str, key: &str) -> Result<String, String> {
        let account = self.state.account(self.account(name)?).ok_or("there is no such account")?;
        Ok(match (key, self.state.limit_assessment(account.msisdn)) {
            ("daily", _) => self.state.limits_of(&account).1.to_string(),
            (_, None) => "none".to_owned(),
            ("grade", Some(row)) => row.grade.name().to_owned(),
            ("score", Some(row)) => row.score.to_string(),
            ("reason", Some(row)) => row.reason.name().to_owned(),
            ("months", Some(row)) => row.facts.months.to_string(),
            ("purchases", Some(row)) => row.facts.purchases.to_string(),
            ("locked_days", Some(row)) => row.facts.locked_days.to_string(),
            _ => return Err(format!("an assessment has no {key}")),
        })
    }

    fn entry_value(&self, name: &str, key: &str, expected: &str) -> Result<String, String> {
        let Some(entry) = self.state.blocklist_entry(number(name)?.into()) else { return Ok("gone".to_owned()) };
        Ok(match key {
            "status" => entry.status(self.at).name().to_owned(),
            "maker" => entry.added.maker.clone(),
            "checker" => entry.added.checker.clone().unwrap_or_default(),
            "requests_hidden_from" => {
                let user = Actor::User(expected.parse().map_err(|_| "a user's name")?);
                let reader = self.state.principal_of(user, self.at).ok_or("there is no such user")?;
                let holds =
                    self.state.approval_requests().any(|row| self.state.is_about_hidden_risk_case(&reader, row));
                String::from(if holds { expected } else { "no such user" })
            }
            "seen_by" | "hidden_from" => {
                let user = Actor::User(expected.parse().map_err(|_| "a user's name")?);
                let reader = self.state.principal_of(user, self.at).ok_or("there is no such user")?;
                let holds = self.state.may_see_blocklist_entry(&reader, entry) == (key == "seen_by");
                String::from(if holds { expected } else { "no such user" })
            }
            _ => return Err(format!("an entry has no {key}")),
        })
    }
}
