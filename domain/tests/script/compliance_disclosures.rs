//! Script steps for the service agreement and the regulator's report.
//!
//! ```text
//! publish-terms "text" [on=2026-12-24]            accept-terms alice version=2 [digest=other]
//! see-terms version=2 status=announced            see-terms announcing=yes
//! see-terms alice accepted=1,2 opening=1 asked=none     the versions of her current accounts, and the next one
//! subscribers 260 from=18900001000                opens a wallet for each of these numbers
//! request-report 2026-11                          issue-report 2026-11 edition=1 [file=7]
//! see-report 2026-11 editions=7,pending persons=0,2,0 versions=1,2 agreement=1 received=1 overdue=0
//! ```

use mpss_domain::command::{
    AcceptServiceAgreement, IssueRegulatorReport, PublishServiceAgreement, RequestRegulatorReport,
};
use mpss_domain::compliance::disclosures::AgreementText;
use mpss_domain::compliance::reports::{ReportEdition, SignedReport};
use mpss_domain::{Command, Month};

use super::Runner;
use super::step::{ScriptStep, same};

fn parsed<T: std::str::FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("{text} is invalid"))
}

fn list(items: impl Iterator<Item = impl ToString>) -> String {
    items.map(|item| item.to_string()).collect::<Vec<_>>().join(",")
}

impl Runner {
    pub(super) fn disclosure_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        Ok(match step.keyword {
            "publish-terms" => {
                let paragraphs = vec![step.name(0)?.to_owned()];
                let text = AgreementText { zh: paragraphs.clone(), en: paragraphs };
                let first_day = step.get("on").map(parsed).transpose()?;
                Command::PublishServiceAgreement(Box::new(PublishServiceAgreement {
                    changes: text.clone(),
                    text,
                    first_day,
                }))
            }
            "accept-terms" => {
                let (msisdn, version) = (self.msisdn(step.name(0)?)?, parsed(step.need("version")?)?);
                let agreement = self.state.service_agreement(version).filter(|_| step.get("digest").is_none());
                let sha256 = agreement.map_or([0; 32], |row| row.sha256);
                Command::AcceptServiceAgreement(Box::new(AcceptServiceAgreement { msisdn, version, sha256 }))
            }
            "request-report" => {
                Command::RequestRegulatorReport(RequestRegulatorReport { month: parsed(step.name(0)?)? })
            }
            _ => Command::IssueRegulatorReport(Box::new(IssueRegulatorReport {
                month: parsed(step.name(0)?)?,
                edition: parsed(step.need("edition")?)?,
                report: SignedReport { file: [parsed::<u8>(step.get("file").unwrap_or("1"))?; 32], jws: String::new() },
            })),
        })
    }

    pub(super) fn open_many(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let (count, first): (u64, u64) = (parsed(step.name(0)?)?, parsed(step.need("from")?)?);
        (first..first + count).try_for_each(|number| self.step(&format!("open last msisdn={number}")))
    }

    pub(super) fn see_terms(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let state = &self.state;
        let accepted = || Ok::<_, String>(state.acceptances_of(self.msisdn(step.name(0)?)?));
        for (key, expected) in step.values.iter().filter(|(key, _)| **key != "version") {
            let found = match *key {
                "status" => {
                    let row = state.service_agreement(parsed(step.need("version")?)?).ok_or("no such version")?;
                    state.agreement_status(row).name().to_owned()
                }
                "announcing" => if state.is_announcing_agreement() { "yes" } else { "no" }.to_owned(),
                "accepted" => list(accepted()?.keys()),
                "opening" => list(accepted()?.iter().filter(|(_, row)| row.at_opening).map(|(version, _)| version)),
                "asked" => {
                    let asked = state.agreement_to_accept(self.msisdn(step.name(0)?)?);
                    asked.map_or_else(|| "none".to_owned(), |row| row.version.to_string())
                }
                other => return Err(format!("the terms have no {other}")),
            };
            same(key, found.as_str(), expected)?;
        }
        Ok(())
    }

    pub(super) fn see_report(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let row = self.state.report_month(parsed::<Month>(step.name(0)?)?).ok_or("the month has not ended")?;
        let edition = |edition: &ReportEdition| match &edition.issued {
            Some((_, report)) if self.state.blobs().any(|blob| blob == report.file) => report.file[0].to_string(),
            Some(_) => "unreferenced".to_owned(),
            None => "pending".to_owned(),
        };
        for (key, expected) in &step.values {
            let found = match *key {
                "editions" => list(row.editions.iter().map(edition)),
                "persons" => list(row.figures.persons.iter()),
                "ratings" => list(row.figures.ratings.iter()),
                "unverified" => row.figures.unverified.to_string(),
                "versions" => list(row.figures.policy_versions.iter().map(|(version, _)| version)),
                "agreement" => row.figures.agreement.0.to_string(),
                _ => {
                    let count = row.figures.complaints.named().into_iter().find(|(name, _)| name == key);
                    let value = row.figures.policy_values.iter().find(|(name, _)| name == key);
                    let found = count.map(|(_, count)| count.to_string()).or_else(|| Some(value?.1.clone()));
                    found.unwrap_or_else(|| "absent".to_owned())
                }
            };
            same(key, found.as_str(), expected)?;
        }
        Ok(())
    }
}
