//! Application for the admission of an SP, and its review by a second person.

use serde::{Deserialize, Serialize};

use crate::base::ids::SpApplicationId;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::sps;
use crate::sps::admission;
use crate::sps::admission::{
    AdmissionStatus, Contact, DOCUMENTS_MAX, Document, DocumentKind, RiskGrade, SettlementAccount, SpApplication,
};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Application for the admission of an SP. See [`crate::Verb::AskAdmission`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AskAdmission {
    /// The SP's name.
    pub name: String,
    /// Address of its notices: an http URL.
    pub notice_url: String,
    /// Contact person at the SP.
    pub contact: Contact,
    /// Its documents: a business licence, and at most one of each other kind.
    pub documents: Vec<Document>,
    /// Bank account for its settlement.
    pub account: SettlementAccount,
    /// The operator who enters it; must not review it.
    pub by: String,
}

/// Decision of a reviewer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// Admitted, with this risk grade.
    Admit(RiskGrade),
    /// Rejected, with the reason.
    Reject(String),
}

/// Asks for an SP to be admitted.
///
/// # Errors
/// In this order: [`Refusal::DocumentsIncomplete`] without a business licence, with two of a kind or with too many;
/// [`Refusal::DocumentExpired`]; [`Refusal::SettlementAccountMissing`] for a number that was not sealed.
pub(crate) fn ask_admission(state: &mut State, ask: &AskAdmission) -> Result<Outcome, Refusal> {
    let mut documents = ask.documents.clone();
    documents.sort_by_key(|document| document.kind);
    let twice = documents.windows(2).any(|pair| pair[0].kind == pair[1].kind);
    let licensed = documents.iter().any(|document| document.kind == DocumentKind::BusinessLicence);
    if twice || !licensed || documents.len() > DOCUMENTS_MAX {
        return Err(Refusal::DocumentsIncomplete);
    }
    admission::documents::check_documents(state, &documents)?;
    if !ask.account.number.is_well_formed() {
        return Err(Refusal::SettlementAccountMissing);
    }

    // From here it must succeed.
    let id: SpApplicationId = state.ids.issue(state.now, state.province);
    let row = SpApplication {
        id,
        name: ask.name.clone(),
        notice_url: ask.notice_url.clone(),
        contact: ask.contact.clone(),
        documents,
        account: ask.account.clone(),
        status: AdmissionStatus::InReview,
        by: ask.by.clone(),
        at: state.now,
    };
    state.entry.digest.feed(&row);
    state.sps.admissions.rows.insert(id, row);
    Ok(Outcome::SpApplication(id))
}

/// Review of an SP's application (four eyes).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideAdmission {
    /// The application in review.
    pub application: SpApplicationId,
    /// Admitted or rejected.
    pub verdict: Verdict,
    /// The reviewer; must not be the one who entered it.
    pub by: String,
}

/// Admits an SP, or rejects it with a reason.
///
/// # Errors
/// In this order: [`Refusal::SpApplicationNotFound`]; [`Refusal::SpApplicationOver`];
/// [`Refusal::AdmittedByAsker`]; when it is admitted, [`Refusal::DocumentExpired`] meanwhile.
pub(crate) fn decide_admission(
    state: &mut State,
    DecideAdmission { application, verdict, by }: &DecideAdmission,
) -> Result<Outcome, Refusal> {
    let id = *application;
    let row = state.sp_application(id).ok_or(Refusal::SpApplicationNotFound)?;
    if row.status != AdmissionStatus::InReview {
        return Err(Refusal::SpApplicationOver);
    }
    if row.by.eq_ignore_ascii_case(by) {
        return Err(Refusal::AdmittedByAsker);
    }
    let (by, at) = (by.to_owned(), state.now);
    let (status, outcome) = match verdict {
        Verdict::Reject(reason) => {
            (AdmissionStatus::Rejected { reason: reason.clone(), by, at }, Outcome::SpApplication(id))
        }
        Verdict::Admit(grade) => {
            admission::documents::check_documents(state, &row.documents)?;
            let (name, notice_url) = (row.name.clone(), row.notice_url.clone());
            let sp = sps::admit::add_sp(state, &name, &notice_url);
            state.sps.admissions.of_sp.insert(sp, id);
            (AdmissionStatus::Admitted { sp, grade: *grade, by, at }, Outcome::Sp(sp))
        }
    };
    let row = state.sps.admissions.rows.get_mut(&id).expect("just found");
    row.status = status;
    state.entry.digest.feed(row);
    Ok(outcome)
}

/// Forgets what was rejected before a time, a bounded number of rows. One that was admitted is kept with its SP.
pub(crate) fn prune_admissions(state: &mut State, before: LogTime, rows_max: usize) {
    let over = state.sp_applications().take_while(|row| row.at < before);
    let over = over.filter(|row| matches!(row.status, AdmissionStatus::Rejected { at, .. } if at < before));
    let over: Vec<SpApplicationId> = over.map(|row| row.id).take(rows_max).collect();
    for id in over {
        state.sps.admissions.rows.remove(&id);
    }
}
