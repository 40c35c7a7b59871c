//! Documents of SPs and corporate customers: completeness, expiry and renewal.

use crate::base::ids::{SpApplicationId, SpId};
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::compliance::merchants::licence;
use crate::sps::admission::{AdmissionStatus, DOCUMENTS_MAX, Document, DocumentKind, SpApplication};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A document that has expired, or soon will.
#[derive(Debug, Clone, Copy)]
pub struct DueDocument<'a> {
    /// The SP's application.
    pub application: &'a SpApplication,
    /// The SP admitted by it.
    pub sp: SpId,
    /// The document to renew.
    pub document: &'a Document,
}

impl SpApplication {
    /// Returns the current documents, and then the replaced ones.
    pub fn all_documents(&self) -> impl Iterator<Item = &Document> {
        self.documents.iter().chain(&self.replaced_documents)
    }
}

impl State {
    /// Returns the documents of admitted SPs whose last valid day is `upto` or earlier, including expired ones.
    pub fn documents_due(&self, upto: BusinessDay) -> impl Iterator<Item = DueDocument<'_>> {
        self.sp_applications().flat_map(move |application| {
            let AdmissionStatus::Admitted { sp, .. } = application.status else { return Vec::new() };
            let due = application.documents.iter().filter(|document| document.valid_until <= upto);
            due.map(|document| DueDocument { application, sp, document }).collect()
        })
    }
}

/// Checks that no document has expired.
pub(crate) fn check_documents(state: &State, documents: &[Document]) -> Result<(), Refusal> {
    let today = state.now.business_day();
    let valid = documents.iter().all(|document| document.valid_until >= today);
    if valid { Ok(()) } else { Err(Refusal::DocumentExpired) }
}

/// Returns the documents of an applicant in the order of their kinds.
///
/// # Errors
/// In this order: [`Refusal::DocumentsIncomplete`] without a business licence, with two documents of one kind, or with
/// too many; [`Refusal::DocumentExpired`].
pub(crate) fn complete_set(state: &State, documents: &[Document]) -> Result<Vec<Document>, Refusal> {
    let mut documents = documents.to_vec();
    documents.sort_by_key(|document| document.kind);
    let twice = documents.windows(2).any(|pair| pair[0].kind == pair[1].kind);
    let licensed = documents.iter().any(|document| document.kind == DocumentKind::BusinessLicence);
    if twice || !licensed || documents.len() > DOCUMENTS_MAX {
        return Err(Refusal::DocumentsIncomplete);
    }
    check_documents(state, &documents).map(|()| documents)
}

/// Adds a document to a list that is in the order of kinds, replacing any of the same kind.
pub(crate) fn add_or_replace(documents: &mut Vec<Document>, document: &Document) {
    match documents.binary_search_by_key(&document.kind, |known| known.kind) {
        Ok(at) => documents[at] = document.clone(),
        Err(at) => documents.insert(at, document.clone()),
    }
}

/// Returns a document as a checker and the audit log see it.
pub(crate) fn describe(Document { file, kind, number, sha256, valid_until }: &Document) -> Value {
    json!({
        "document_number": number, "file": file, "kind": kind.name(), "sha256": sha256.map(hex::encode),
        "valid_until": valid_until.to_string(),
    })
}

/// Command to add or replace a document of an admitted SP.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RenewDocument {
    /// The SP's application; must be admitted.
    pub application: SpApplicationId,
    /// The new document; replaces any of the same kind.
    pub document: Box<Document>,
}

impl StaffCommand for RenewDocument {
    fn case(&self, state: &State) -> Case {
        let mut documents = state.sp_application(self.application).into_iter().flat_map(|row| &row.documents);
        Case::new(Permission::SpDocument, self.application)
            .undoes(documents.find(|old| old.kind == self.document.kind))
            .after(describe(&self.document))
    }
}

/// Adds a document to an admitted SP, replacing any of the same kind. Ends a suspension for an expired licence.
///
/// # Errors
/// In this order: [`Refusal::SpApplicationNotFound`]; [`Refusal::SpApplicationInvalidStatus`] unless the application was
/// admitted; [`Refusal::DocumentExpired`].
pub(crate) fn renew_document(
    state: &mut State,
    RenewDocument { application, document }: &RenewDocument,
) -> Result<Outcome, Refusal> {
    let id = *application;
    let row = state.sp_application(id).ok_or(Refusal::SpApplicationNotFound)?;
    let AdmissionStatus::Admitted { sp, .. } = row.status else { return Err(Refusal::SpApplicationInvalidStatus) };
    check_documents(state, std::slice::from_ref(document))?;

    // All checks have passed; nothing below may fail.
    let row = state.sps.admissions.rows.get_mut(&id).expect("just found");
    let old = row.documents.iter().find(|old| old.kind == document.kind && **old != **document).cloned();
    row.replaced_documents.extend(old);
    add_or_replace(&mut row.documents, document);
    state.entry.digest.feed(row);
    licence::enforce(state, sp);
    Ok(Outcome::SpApplication(id))
}
