//! Submission and maker-checker review of SP applications.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::SpApplicationId;
use crate::base::refusal::Refusal;
use crate::compliance::merchants::licence;
use crate::sps;
use crate::sps::admission;
use crate::sps::admission::{
    AdmissionStatus, BusinessProfile, Contact, Document, RiskGrade, SettlementAccount, SpApplication,
};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand, check_not_maker};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::retention::Expiring;

/// Command to submit an application for the admission of an SP ([`crate::Command::RequestAdmission`]).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestAdmission {
    /// The SP's name.
    pub name: String,
    /// The SP's webhook URL (HTTP).
    pub webhook_url: String,
    /// Contact person at the SP.
    pub contact: Contact,
    /// Its documents: a business licence, and at most one of each other kind.
    pub documents: Vec<Document>,
    /// Bank account for its settlement.
    pub account: SettlementAccount,
    /// The applicant's business.
    pub profile: BusinessProfile,
}

impl StaffCommand for RequestAdmission {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::SpEnter, &self.name).after(json!({ "webhook_url": self.webhook_url }))
    }
}

/// Decision of a reviewer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdmissionDecision {
    /// Admitted, with this risk grade.
    Admit(RiskGrade),
    /// Rejected, with the reason.
    Reject(String),
}

/// Records an application for review.
///
/// # Errors
/// In this order: [`Refusal::DocumentsIncomplete`] without a business licence, with two documents of one kind, or with
/// too many; [`Refusal::DocumentExpired`]; [`Refusal::SettlementAccountMissing`] if the encrypted account number is
/// malformed; [`Refusal::SpProfileIncomplete`]; [`Refusal::SpCreditCodeUsed`].
pub(crate) fn request_admission(state: &mut State, command: &RequestAdmission) -> Result<Outcome, Refusal> {
    let documents = admission::documents::complete_set(state, &command.documents)?;
    if !command.account.number.is_well_formed() {
        return Err(Refusal::SettlementAccountMissing);
    }
    check_profile(state, &command.profile)?;
    // A second SP would let a company escape its grade, its limits and its suspension.
    let code = command.profile.credit_code;
    if code.is_some_and(|code| state.sps.admissions.credit_codes.get(&code).is_some()) {
        return Err(Refusal::SpCreditCodeUsed);
    }

    // All checks have passed; nothing below may fail.
    let id: SpApplicationId = state.ids.issue(state.now, state.province);
    let row = SpApplication {
        id,
        name: command.name.clone(),
        webhook_url: command.webhook_url.clone(),
        contact: command.contact.clone(),
        documents,
        replaced_documents: Vec::new(),
        account: command.account.clone(),
        profile: command.profile.clone(),
        status: AdmissionStatus::InReview,
        by: state.entry.actor_name(),
        at: state.now,
    };
    state.entry.digest.feed(&row);
    state.sps.admissions.rows.insert(id, row);
    if let Some(code) = code {
        state.sps.admissions.credit_codes.insert(code, ());
    }
    Ok(Outcome::SpApplication(id))
}

fn check_profile(state: &State, profile: &BusinessProfile) -> Result<(), Refusal> {
    let BusinessProfile { credit_code, trade, expected_monthly_sales: sales, risk_assessment } = profile;
    let is_complete = credit_code.is_some() && trade.is_some() && sales.is_some() && risk_assessment.is_some();
    let is_required = state.compliance.policy.merchants.profile_required;
    if is_required && !is_complete { Err(Refusal::SpProfileIncomplete) } else { Ok(()) }
}

/// Command to review an SP's application (maker-checker).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideAdmission {
    /// The application in review.
    pub application: SpApplicationId,
    /// Admitted or rejected.
    pub decision: AdmissionDecision,
}

impl StaffCommand for DecideAdmission {
    fn case(&self, _: &State) -> Case {
        Case::new(Permission::SpAdmit, self.application).after(&self.decision)
    }
}

/// Admits an SP, or rejects its application with a reason.
///
/// # Errors
/// In this order: [`Refusal::SpApplicationNotFound`]; [`Refusal::SpApplicationInvalidStatus`]; [`Refusal::DecidedByMaker`]; on
/// admission, [`Refusal::DocumentExpired`] if a document has expired since submission, then
/// [`Refusal::SpProfileIncomplete`] if the policy has become stricter.
pub(crate) fn decide_admission(
    state: &mut State,
    DecideAdmission { application, decision }: &DecideAdmission,
) -> Result<Outcome, Refusal> {
    let id = *application;
    let row = state.sp_application(id).ok_or(Refusal::SpApplicationNotFound)?;
    if row.status != AdmissionStatus::InReview {
        return Err(Refusal::SpApplicationInvalidStatus);
    }
    check_not_maker(state.entry.actor, [row.by.as_str()])?;
    let (by, at) = (state.entry.actor_name(), state.now);
    let (status, outcome) = match decision {
        AdmissionDecision::Reject(reason) => {
            if let Some(code) = row.profile.credit_code {
                state.sps.admissions.credit_codes.remove(&code);
            }
            state.retention.schedule(at, Expiring::SpApplication(id));
            (AdmissionStatus::Rejected { reason: reason.clone(), by, at }, Outcome::SpApplication(id))
        }
        AdmissionDecision::Admit(grade) => {
            admission::documents::check_documents(state, &row.documents)?;
            check_profile(state, &row.profile)?;
            let (name, webhook_url) = (row.name.clone(), row.webhook_url.clone());
            let sp = sps::admit::add_sp(state, &name, &webhook_url);
            state.sps.admissions.of_sp.insert(sp, id);
            (AdmissionStatus::Admitted { sp, grade: *grade, by, at }, Outcome::Sp(sp))
        }
    };
    let row = state.sps.admissions.rows.get_mut(&id).expect("just found");
    row.status = status;
    state.entry.digest.feed(row);
    if let Outcome::Sp(sp) = outcome {
        licence::enforce(state, sp);
    }
    Ok(outcome)
}
