//! The steps of account recovery that need a secret of this node.

use mpss_domain::command::SetIdDocument;
use mpss_domain::support::recovery::{IdDocumentCheck, ResetCode};
use mpss_domain::{Command, Msisdn, PasswordVerifier, Reply, State};
use mpss_secrets::password::{IdDocumentEnd, PaymentPassword};

use super::Home;
use super::password_check::{Owner, propose_verified};
use crate::caller::CallerRequest;
use crate::request_error::RequestError;

impl Home {
    /// Draws a code for a new payment password.
    #[must_use]
    pub fn reset_code(&self) -> ResetCode {
        ResetCode(self.six_digits())
    }

    /// Creates the verifier of an ID document.
    #[must_use]
    pub fn id_document_verifier(&self, end: &IdDocumentEnd) -> PasswordVerifier {
        self.context.password_verifier.id_document_verifier(end, &*self.context.env.random)
    }

    /// Compares `end` with the subscriber's ID document. The result must only be proposed, so that it is counted.
    ///
    /// # Errors
    /// [`RequestError`] if the state cannot be read, or this node lacks the pepper.
    pub async fn verify_id_document(
        &self,
        msisdn: Msisdn,
        end: &IdDocumentEnd,
    ) -> Result<IdDocumentCheck, RequestError> {
        let read = |state: &State| state.id_document_verifier(msisdn).cloned();
        let verifier = self.context.replica.read_linearizable(read).await?;
        Ok(self.context.password_verifier.verify_id_document(end, verifier.as_ref())?)
    }

    /// Records a subscriber's first ID document.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn set_id_document(
        &self,
        request: CallerRequest,
        msisdn: Msisdn,
        password: PaymentPassword,
        end: &IdDocumentEnd,
    ) -> Result<Reply, RequestError> {
        let verifier = self.id_document_verifier(end);
        let build = |password_check| {
            Command::SetIdDocument(Box::new(SetIdDocument { msisdn, password_check, verifier: verifier.clone() }))
        };
        propose_verified(&self.context, &request, Owner::Number(msisdn), password, build).await
    }
}
