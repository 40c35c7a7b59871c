//! Sessions of subscribers and of staff.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::{SessionRequest, SignIn};
use mpss_core::caller::{CallerIdentity, CallerRequest};
use mpss_core::staff::{Session, SessionHolder};
use mpss_domain::Command;
use mpss_domain::staff::users::{ChangeUser, UserChange};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, response};
use mpss_values::PhoneNumber;
use serde::Serialize;
use utoipa::ToSchema;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(begin, AccountUse), route!(show, OwnUse), route!(sign_in, SignIn), route!(sign_out, SignOut)]
}

/// A new session.
#[derive(Serialize, ToSchema)]
struct NewSession {
    /// The bearer token. Each response returns a renewed token in the `mpss-session` header, for up to eight hours.
    token: String,
    /// Validity of this token, in seconds.
    expires_in: u64,
}

impl NewSession {
    fn of(api: &ApiState, of: SessionHolder) -> Self {
        Self { token: api.staff.begin_session(of), expires_in: Session::IDLE_MS / 1_000 }
    }
}

/// Create a subscriber session.
///
/// The session can read the subscriber's own accounts, orders, PINs and tickets in any province. Moving money still
/// requires the payment password, except for small bills and password-free payment codes.
/// Each request counts as a new attempt, even with the same idempotency key.
#[utoipa::path(
    post, path = "/v1/sessions", tag = "accounts", operation_id = "create_session", request_body = SessionRequest<'_>,
    responses((status = 200, description = "The session", body = NewSession)),
)]
async fn begin(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    let body: SessionRequest<'_> = call.json()?;
    let msisdn = field::parse("msisdn", &body.msisdn)?;
    let password = field::password("payment_password", body.payment_password.reveal())?;
    api.admit(call.source(), msisdn.number())?;
    if let Some(home_province) = api.remote_home(msisdn)? {
        return api.forward(&call, home_province).await;
    }
    let version = api.home.sign_in(call.caller.clone(), msisdn, password).await?;
    Ok(response::found(&NewSession::of(&api, SessionHolder::Subscriber(msisdn, version))))
}

/// The subscriber that a session belongs to.
#[derive(Serialize, ToSchema)]
struct SessionInfo {
    /// The subscriber's phone number.
    msisdn: PhoneNumber,
    /// For other provinces: `NUMBER;SINCE`, then `;NUMBER;SINCE;UNTIL` for each earlier number of the subscriber. The
    /// times, in ms since the Unix epoch, bound the records that belong to the subscriber.
    #[schema(example = "18912345678;0")]
    number_history: String,
}

/// Get the subscriber of a session.
#[utoipa::path(
    get, path = "/v1/sessions/current", tag = "staff", operation_id = "get_session",
    responses((status = 200, description = "The session is valid", body = SessionInfo)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let CallerIdentity::Subscriber(msisdn) = call.caller.identity else {
        return Err(ErrorCode::CredentialNeeded.into());
    };
    let number_history = api.number_history(&call.caller, msisdn).to_string();
    Ok(response::found(&SessionInfo { msisdn: msisdn.into(), number_history }))
}

/// Sign in as a staff user.
///
/// Each request counts as a new attempt, even with the same idempotency key.
#[utoipa::path(
    post, path = "/v1/staff-sessions", tag = "staff", operation_id = "sign_in", request_body = SignIn<'_>,
    responses((status = 200, description = "The session", body = NewSession)),
)]
async fn sign_in(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    let body: SignIn<'_> = call.json()?;
    let name = mpss_api::names::name("name", &body.name.to_ascii_lowercase())?;
    let address = call
        .parts
        .extensions
        .get::<mpss_http::accept::RemoteAddress>()
        .map(|from| from.0.to_string())
        .unwrap_or_default();
    let reply = api
        // The enrolment page trims the password too.
        .sign_in_staff(name, body.password.reveal().trim(), body.code.reveal(), &address, call.parts.extensions.get())
        .await?;
    Ok(response::changed(
        StatusCode::OK,
        &NewSession::of(&api, SessionHolder::User(name.to_string(), reply.index)),
        &reply,
    ))
}

/// Revoke all sessions of the caller on all nodes.
#[utoipa::path(
    post, path = "/v1/staff-sessions/revoke", tag = "staff", operation_id = "sign_out",
    responses((status = 200, description = "Signed out", body = OperationResult)),
)]
async fn sign_out(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let name = call.staff()?.name;
    call.key()?;
    call.no_body()?;
    let command = Command::ChangeUser(Box::new(ChangeUser { name, change: UserChange::SignOut }));
    // No idempotency key: a replayed response would leave a later session valid.
    submit(&api, CallerRequest::without_id(call.caller), command, None).await
}
