//! Sign-in with the payment password. Failed attempts are counted in the log, as for any other use of the password.

use mpss_domain::command;
use mpss_domain::{Command, Msisdn, Reply};
use mpss_secrets::password::PaymentPassword;

use super::Home;
use super::password_check::{Owner, propose_verified};
use crate::caller::{Caller, CallerRequest};
use crate::request_error::RequestError;

impl Home {
    /// Authenticates a caller with the password of `msisdn`. There is no request id, so every call counts as an
    /// attempt. Returns the session version, so that a password change or a sign-out revokes the session.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn sign_in(
        &self,
        caller: Caller,
        msisdn: Msisdn,
        password: PaymentPassword,
    ) -> Result<u32, RequestError> {
        let reply = self.check_password(CallerRequest::without_id(caller), msisdn, password).await?;
        let version = |state: &mpss_domain::State| state.subscriber(msisdn).map(|row| row.credential.session_version());
        Ok(self.context.replica.read_at(reply.index, version).await?.unwrap_or_default())
    }

    /// Verifies the password of `msisdn`, and counts the attempt if it is wrong.
    ///
    /// # Errors
    /// [`RequestError`] if the request is refused or cannot be committed.
    pub async fn check_password(
        &self,
        request: CallerRequest,
        msisdn: Msisdn,
        password: PaymentPassword,
    ) -> Result<Reply, RequestError> {
        let build = |check| Command::CheckPassword(command::CheckPassword { msisdn, password_check: check });
        propose_verified(&self.context, &request, Owner::Number(msisdn), password, build).await
    }
}
