//! The steps of account recovery that the subscriber takes. They need no session, and no response depends on whether
//! the number has an account before the code is known to be right.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::Secret;
use mpss_client::support::recovery::{SetPasswordByCodeRequest, UnlockByCodeRequest};
use mpss_core::request_error::RequestError;
use mpss_domain::command::{RequestResetCode, UseResetCode};
use mpss_domain::support::recovery::ResetCode;
use mpss_domain::{Command, PasswordVerifier};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_values as values;

use super::answers;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(request_code, AccountUse),
        route!(set_password, AccountUse).forward_by_msisdn(),
        route!(unlock, AccountUse).forward_by_msisdn(),
    ]
}

/// Request a code that resets or unlocks a payment password.
///
/// The response is the same for every number of the operator, and each gets one SMS, at most five times a day. The SMS refers to customer
/// service instead of giving a code if the number is not verified, during a loss report, and for 72 hours after a change of SIM or owner.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/reset-codes", tag = "support", operation_id = "request_reset_code",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "An SMS was sent", body = OperationResult)),
)]
async fn request_code(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, msisdn) = (call.key()?, call.msisdn()?);
    call.no_body()?;
    // Only this node knows the sender's address, so its limits apply before the request is forwarded.
    api.admit(call.source(), msisdn.number())?;
    api.guesses.admit_unverified(call.source())?;
    if let Some(home) = api.remote_home(msisdn)? {
        return api.forward(&call, home).await;
    }
    let command = Command::RequestResetCode(RequestResetCode { msisdn, code: api.home.reset_code() });
    submit(&api, call.request(key, &()).about(msisdn.number()), command, None).await
}

/// Set a new payment password with a code.
///
/// Ends all sessions. For 24 hours afterwards, bank cards cannot be used or added, and all debits together are limited to 200.00. A repetition with the
/// same idempotency key and code gets the first response, and sets no other password.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/new-password", tag = "support", operation_id = "set_password_by_code",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    request_body = SetPasswordByCodeRequest<'_>,
    responses((status = 200, description = "The new password is valid", body = OperationResult)),
)]
async fn set_password(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (msisdn, input): (_, SetPasswordByCodeRequest<'_>) = (call.msisdn()?, call.json()?);
    let password = field::password("new_payment_password", input.new_payment_password.reveal())?;
    if password.is_trivial(msisdn) {
        return Err(RequestError::weak_password("new_payment_password").into());
    }
    let verifier = api.context.password_verifier.verifier(msisdn, &password, &*api.context.env.random);
    Box::pin(use_code(&api, &call, &input.sms_code, input.id_document_end.as_ref(), Some(verifier))).await
}

/// Unlock a payment password with a code.
///
/// Works once a day, and restricts payments as a reset does.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/unlock-by-code", tag = "support", operation_id = "unlock_by_code",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    request_body = UnlockByCodeRequest<'_>,
    responses((status = 200, description = "Unlocked", body = OperationResult)),
)]
async fn unlock(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let input: UnlockByCodeRequest<'_> = call.json()?;
    Box::pin(use_code(&api, &call, &input.sms_code, input.id_document_end.as_ref(), None)).await
}

async fn use_code(
    api: &ApiState,
    call: &ApiRequest,
    code: &Secret<'_>,
    id_document_end: Option<&Secret<'_>>,
    verifier: Option<PasswordVerifier>,
) -> HandlerResult {
    let (key, msisdn) = (call.key()?, call.msisdn()?);
    let code = ResetCode(field::sms_code("sms_code", code.reveal())?);
    api.admit(call.source(), msisdn.number())?;
    let id_document = answers::verify_id_document(api, msisdn, id_document_end).await?;
    // The request id covers neither the document nor the password, so that a repetition cannot test them.
    let request = call.request(key, &code.0).about(msisdn.number());
    let command = Command::UseResetCode(Box::new(UseResetCode { msisdn, code, id_document, verifier }));
    submit(api, request, command, None).await
}
