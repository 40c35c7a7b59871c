//! The steps of account recovery that need a secret of this node.

use mpss_domain::support::recovery::{IdDocumentCheck, ResetCode};
use mpss_domain::{Msisdn, State};
use mpss_secrets::card_cipher::identity::IdDocumentEnd;

use super::Home;
use crate::request_error::RequestError;

impl Home {
    /// Draws a code for a new payment password.
    #[must_use]
    pub fn reset_code(&self) -> ResetCode {
        ResetCode(self.six_digits())
    }

    /// Compares `end` with the subscriber's ID document. The result must only be proposed, so that it is counted.
    ///
    /// # Errors
    /// [`RequestError`] if the state cannot be read, or this node lacks the vault key.
    pub async fn verify_id_document(
        &self,
        msisdn: Msisdn,
        end: &IdDocumentEnd,
    ) -> Result<IdDocumentCheck, RequestError> {
        let read = |state: &State| Some(state.person(state.person_of(msisdn)?)?.identity);
        let Some(identity) = self.context.replica.read_linearizable(read).await? else {
            return Ok(IdDocumentCheck::Differs);
        };
        let check = self.context.pins.as_ref().and_then(|vault| vault.compare_id_document(&identity, end).ok());
        check.ok_or_else(|| RequestError::Unavailable("this node lacks a vault key".to_owned()))
    }
}
