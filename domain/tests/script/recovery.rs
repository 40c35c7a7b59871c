//! Script steps for loss reports, identity checks, password resets and unlocks.
//!
//! ```text
//! report-loss alice from=13900000001 staff=mei      lift-loss alice staff=mei request=r1
//! identify alice top_up=right order=wrong month=202611 id=right|wrong|stale [in-person] staff=mei
//! reset alice code=111111 staff=mei request=r3      unlock alice staff=mei request=r4
//! request-code alice code=222222                    use-code alice code=222222 [id=right] [unlock]
//! loss-limits caller=3 agent=50                     sets the policy
//! see-recovery alice loss=yes id=yes restricted=no in_person=no locked=no checks_locked=no sessions=2
//! see-preview r3 "text"                             an SMS in the preview of a request contains the text
//! ```

use mpss_domain::command::{
    CheckIdentity, LiftLossReport, ReportLoss, RequestResetCode, ResetPassword, UnlockPassword, UseResetCode,
};
use mpss_domain::compliance::persons::PersonKey;
use mpss_domain::support::recovery::{IdDocumentCheck, ResetCode};
use mpss_domain::{Command, Effect};

use super::Runner;
use super::accounts::verifier;
use super::step::{ScriptStep, same};

impl Runner {
    pub(super) fn loss_limits_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let mut policy = *self.state.service_policy();
        policy.version += 1;
        policy.loss_reports_per_caller_max = super::accounting::number(step.need("caller")?)?;
        policy.loss_reports_per_agent_max = super::accounting::number(step.need("agent")?)?;
        Ok(Command::SetServicePolicy(Box::new(policy)))
    }

    pub(super) fn recovery_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let msisdn = self.msisdn(step.name(0)?)?;
        let number = |key: &str| step.get(key).map(str::parse::<u32>).transpose().map_err(|error| error.to_string());
        let code = ResetCode(number("code")?.unwrap_or(123_456));
        let id_document = step.get("id").map(|answer| match (answer, self.state.person_of(msisdn)) {
            ("wrong", _) => IdDocumentCheck::Differs,
            ("right", Some(person)) => IdDocumentCheck::Matches(person),
            _ => IdDocumentCheck::Matches(PersonKey(0)),
        });
        Ok(match step.keyword {
            "report-loss" => {
                let caller = Some(step.get("from").unwrap_or("13900000001")).filter(|from| *from != "none");
                let caller = caller.map(|from| self.msisdn(from)).transpose()?;
                Command::ReportLoss(ReportLoss { msisdn, caller })
            }
            "lift-loss" => Command::LiftLossReport(LiftLossReport { msisdn }),
            "identify" => Command::CheckIdentity(Box::new(CheckIdentity {
                msisdn,
                last_top_up: step.get("top_up").map(|answer| answer == "right"),
                opening_month: number("month")?,
                id_document,
                recent_order: step.get("order").map(|answer| answer == "right"),
                outlet: step.names.contains(&"in-person").then(|| "Tianhe".to_owned()),
            })),
            "reset" => Command::ResetPassword(ResetPassword { msisdn, code }),
            "unlock" => Command::UnlockPassword(UnlockPassword { msisdn }),
            "request-code" => Command::RequestResetCode(RequestResetCode { msisdn, code }),
            _ => {
                let verifier = (!step.names.contains(&"unlock")).then(verifier);
                Command::UseResetCode(Box::new(UseResetCode { msisdn, code, id_document, verifier }))
            }
        })
    }

    pub(super) fn see_recovery(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let msisdn = self.msisdn(step.name(0)?)?;
        let status = self.state.recovery_status(msisdn, self.at).ok_or("the number has no subscriber")?;
        for (&key, &value) in &step.values {
            let is = match key {
                "loss" => status.loss.is_some(),
                "id" => status.has_id_document,
                "restricted" => status.restricted_until.is_some(),
                "in_person" => status.in_person_until.is_some(),
                "locked" => status.password_locked_until.is_some(),
                "checks_locked" => status.identity_checks_locked,
                "sessions" => {
                    let version = self.state.subscriber(msisdn).map_or(0, |row| row.credential.session_version());
                    same(key, version.to_string().as_str(), value)?;
                    continue;
                }
                other => return Err(format!("the recovery status has no {other}")),
            };
            same(key, is, value == "yes")?;
        }
        Ok(())
    }

    pub(super) fn see_preview(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let id = self.approvals.get(step.name(0)?).ok_or("there is no such request")?;
        let row = self.state.approval_request(*id).ok_or("the request was removed")?;
        let preview = self.state.preview(row).map_err(|refusal| refusal.code().to_owned())?;
        let mut texts = String::new();
        for effect in &preview.effects {
            if let Effect::Sms { language, content, .. } = effect {
                texts.push_str(&content.render(*language));
            }
        }
        if texts.contains(step.name(1)?) { Ok(()) } else { Err(format!("the preview has the SMS {texts}")) }
    }
}
