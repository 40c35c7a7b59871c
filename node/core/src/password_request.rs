//! Idempotency of requests that a payment password authorizes (`docs/decisions/0908-replays.md`).

use mpss_domain::cold::ColdRef;
use mpss_domain::orders::OrderEvent;
use mpss_domain::{Outcome, Refusal, Reply, State};
use mpss_secrets::password::PaymentPassword;

use crate::caller::{AuthMethod, CallerRequest};
use crate::context::Context;
use crate::request_error::RequestError;

/// Maximum number of attempts with a wrong password that may precede a request under one id.
const SKIPS_MAX: u8 = 8;
/// The distance between the keys of successive attempts; an arbitrary odd number.
const KEY_STEP: u128 = 0x6a09_e667_f3bc_c908_b2fb_1366_ea95_7d3f;

/// A request whose stored reply is returned only for the same password.
pub(crate) struct PasswordRequest {
    pub(crate) request: CallerRequest,
    skips: u8,
}

impl PasswordRequest {
    /// Binds `request` to its password. For `subject` see [`CallerRequest::about`].
    pub(crate) fn new(
        context: &Context,
        request: CallerRequest,
        subject: u64,
        password: Option<&PaymentPassword>,
    ) -> Self {
        let mut request = request.about(subject);
        #[cfg(feature = "mutants")]
        let password = password.filter(|_| !crate::mutant::Mutant::ReplayWithoutPassword.is_enabled());
        // The ids of SMS and voice requests are not chosen by the caller, and each is applied once.
        if let Some(password) = password.filter(|_| request.caller.auth != AuthMethod::CallingNumber) {
            request.id =
                request.id.map(|id| id.with_password_tag(context.password_verifier.request_tag(id.key, password)));
        }
        Self { request, skips: 0 }
    }

    /// Moves to the next key and returns `true` if `result` is a conflict with an attempt that had a wrong password.
    /// That outcome is final, so every retry arrives at the same key.
    pub(crate) async fn skip_failed_attempt(
        &mut self,
        context: &Context,
        result: &Result<Reply, RequestError>,
    ) -> Result<bool, RequestError> {
        let (Err(RequestError::Refused { refusal: Refusal::DuplicateRequest, .. }), Some(id)) =
            (result, &mut self.request.id)
        else {
            return Ok(false);
        };
        let key = id.key;
        let query = move |state: &State| had_wrong_password(state, key);
        if self.skips == SKIPS_MAX
            || !Box::pin(context.replica.read_linearizable_with_cold(ColdRef::Request(key), query)).await?
        {
            return Ok(false);
        }
        id.key = key.wrapping_add(KEY_STEP);
        self.skips += 1;
        Ok(true)
    }
}

fn had_wrong_password(state: &State, key: u128) -> bool {
    match state.reply_to(key).map(|reply| reply.outcome) {
        Some(Outcome::Refused(refusal) | Outcome::OrderDeclined(_, refusal)) => refusal == Refusal::WrongPassword,
        // Another province has verified the password.
        Some(Outcome::Order(id)) => state.order(id).is_some_and(|order| {
            order.timeline.iter().any(|entry| matches!(entry.event, OrderEvent::Declined(Refusal::WrongPassword)))
        }),
        _ => false,
    }
}
