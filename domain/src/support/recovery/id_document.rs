//! The record of the last four characters of an ID document (证件尾号), the one answer that neither a thief nor an agent
//! can look up.

use serde::{Deserialize, Serialize};

use crate::accounts::password::{PasswordCheck, PasswordVerifier};
use crate::accounts::password_check;
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::number_plan::home_check;
use crate::sms::notify::notify;
use crate::sms::recovery::RecoverySms;
use crate::sms::templates::SmsContent;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::recovery::{IdDocument, guards, identity, rows};

/// Records a subscriber's first ID document, with the payment password. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetIdDocument {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Result of checking the payment password.
    pub password_check: PasswordCheck,
    /// The keyed tag of the last four characters.
    pub verifier: PasswordVerifier,
}

/// Applies [`SetIdDocument`]. The password cannot replace a document, or its thief could lock the subscriber out.
///
/// # Errors
/// In this order: the number's home; the password; those of [`guards::check_unrestricted`];
/// [`Refusal::IdDocumentExists`].
pub(crate) fn set_id_document(state: &mut State, command: &SetIdDocument) -> Result<Outcome, Refusal> {
    let msisdn = command.msisdn;
    home_check::check_home_is_here(state, msisdn)?;
    password_check::check_password_of(state, msisdn, command.password_check)?;
    guards::check_unrestricted(state, msisdn)?;
    if state.id_document_verifier(msisdn).is_some() {
        return Err(Refusal::IdDocumentExists);
    }
    let document = IdDocument { verifier: command.verifier.clone(), valid_from: state.now, is_by_password: true };
    Ok(store(state, msisdn, document))
}

/// Records or replaces the ID document that a subscriber has shown in person. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordIdDocument {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The keyed tag of the last four characters.
    pub verifier: PasswordVerifier,
}

impl StaffCommand for RecordIdDocument {
    fn case(&self, state: &State) -> Case {
        identity::case_with_proof(state, Permission::IdDocumentRecord, "id-document", self.msisdn)
    }
}

/// Applies [`RecordIdDocument`]. A visitor who does not know the recorded document waits as long as after a new SIM, so
/// a replacement is no quicker way around it.
///
/// # Errors
/// In this order: those of [`identity::subscriber_at_home`]; [`Refusal::IdentityCheckNeeded`];
/// [`Refusal::InPersonOnly`].
pub(crate) fn record_id_document(state: &mut State, command: &RecordIdDocument) -> Result<Outcome, Refusal> {
    let msisdn = command.msisdn;
    identity::subscriber_at_home(state, msisdn)?;
    let proof = identity::proof_of_maker(state, msisdn)?;
    if proof.outlet.is_none() {
        return Err(Refusal::InPersonOnly);
    }
    let must_wait = identity::check_id_document_known(state, msisdn, proof).is_err();
    let valid_from = state.now.plus_ms(if must_wait { state.support.policy.reset_after_line_change_ms } else { 0 });
    // The next step needs a check against the new document.
    rows::change(state, msisdn, |row| row.proof = None);
    Ok(store(state, msisdn, IdDocument { verifier: command.verifier.clone(), valid_from, is_by_password: false }))
}

fn store(state: &mut State, msisdn: Msisdn, document: IdDocument) -> Outcome {
    let valid_from = document.valid_from;
    rows::change(state, msisdn, |row| row.id_document = Some(document));
    notify(state, msisdn, SmsContent::Recovery(RecoverySms::IdDocumentRecorded { valid_from }));
    Outcome::Done
}
