//! Script steps for persons.
//!
//! ```text
//! begin-verify alice                                reserves an attempt, as the proposer does before its query
//! verify alice doc=1 [sources=3] [valid=2027-03-03] [answer=differs|unknown|none]      `doc` is the person's key
//! verify-in-person alice doc=1 [valid=2027-03-03] staff=mei request=r1
//! identity-access alice staff=gui request=r1        see-person alice readable_by=gui hidden_from=yan
//! see-person alice doc=1|none tier=basic numbers=2 code_of=bob other_than=carol used=10.00 left=5
//! see-persons tiers=0,2,1 stored=1 [unverified=2]   the persons by tier, and those whose key exists
//! ```

use mpss_domain::Command;
use mpss_domain::base::encrypted::EncryptedIdentity;
use mpss_domain::command::{BeginVerification, GrantIdentityAccess, VerifyIdentity, VerifyInPerson};
use mpss_domain::compliance::persons::{Identity, IdentityFinding, IdentitySource, PersonKey};
use mpss_domain::machine::reencrypt::SecretLocation;

use super::Runner;
use super::accounting::number;
use super::step::{ScriptStep, same};

impl Runner {
    pub(super) fn person_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let msisdn = self.msisdn(step.name(0)?)?;
        if step.keyword == "begin-verify" {
            return Ok(Command::BeginVerification(BeginVerification { msisdn }));
        }
        if step.keyword == "identity-access" {
            let code = self.state.subscriber(msisdn).ok_or("the number has no subscriber")?.customer_code;
            return Ok(Command::GrantIdentityAccess(Box::new(GrantIdentityAccess {
                code,
                reason: "report".to_owned(),
            })));
        }
        let identity = Identity {
            key: PersonKey(number(step.need("doc")?)?),
            national_code: None,
            data: EncryptedIdentity::new(vec![2]),
            valid_until: step.get("valid").map(str::parse).transpose().map_err(|_| "valid is a date")?,
        };
        if step.keyword == "verify-in-person" {
            return Ok(Command::VerifyInPerson(Box::new(VerifyInPerson { msisdn, identity })));
        }
        let sources: usize = number(step.get("sources").unwrap_or("3"))?;
        let finding = match step.get("answer") {
            None => IdentityFinding::Confirmed(IdentitySource::ALL[..sources].to_vec()),
            // Every source except the operator confirms the identity.
            Some("unknown") => IdentityFinding::Confirmed(IdentitySource::ALL[1..].to_vec()),
            Some("differs") => IdentityFinding::Differs,
            Some("none") => IdentityFinding::NoAnswer,
            Some(other) => return Err(format!("no answer is called {other}")),
        };
        Ok(Command::VerifyIdentity(Box::new(VerifyIdentity { msisdn, identity, finding })))
    }

    pub(super) fn see_person(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let subscriber =
            |name: &str| self.state.subscriber(self.msisdn(name)?).ok_or_else(|| format!("{name} has no subscriber"));
        let row = subscriber(step.name(0)?)?;
        let (person, today) = (self.state.person_of(row.msisdn), self.at.business_day());
        for (&key, &value) in &step.values {
            let is = match key {
                "doc" => person.map_or_else(|| "none".to_owned(), |person| person.0.to_string()),
                "tier" => row.tier.name().to_owned(),
                "numbers" => person.map_or(0, |person| self.state.numbers_of(person).len()).to_string(),
                "left" => self.state.verifications_left(row.msisdn, today).to_string(),
                "used" => {
                    let spending = self.state.spending_limit(row.customer_code, row.tier, today);
                    spending.ok_or("the policy has no spending limits")?.used.to_string()
                }
                "readable_by" | "hidden_from" => {
                    let officer = value.parse().map_err(|_| "not the name of a user")?;
                    let person = self.state.person_with_code(row.customer_code).ok_or("the number is not verified")?;
                    same("the identity is readable", person.is_readable_by(officer, self.at), key == "readable_by")?;
                    continue;
                }
                "code_of" | "other_than" => {
                    let is_shared = subscriber(value)?.customer_code == row.customer_code;
                    same("the customer code is shared", is_shared, key == "code_of")?;
                    continue;
                }
                other => return Err(format!("a person has no {other}")),
            };
            same(key, is.as_str(), value)?;
        }
        Ok(())
    }

    pub(super) fn see_persons(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let tiers = self.state.persons_by_tier().map(|count| count.to_string()).join(",");
        same("tiers", tiers.as_str(), step.need("tiers")?)?;
        same("unverified", self.state.unverified_subscribers(), number(step.get("unverified").unwrap_or("0"))?)?;
        let keys = self.state.encrypted_values().filter(|(at, _)| matches!(at, SecretLocation::Person(_)));
        same("stored", keys.count().to_string().as_str(), step.need("stored")?)
    }
}
