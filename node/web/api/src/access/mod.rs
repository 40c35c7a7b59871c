//! Access control middleware. The checks run before the handler and before the body is read.
//!
//! ```text
//!  listener ─▶ authenticate ─▶ rate limit ─▶ permission ─▶ ownership ─▶ audit ─┬─▶ handler ─┬─▶ mask
//!    404           401            429           403           404              └─▶ forward ─┘
//! ```
//!
//! A request with a password or a code also needs room in its sender's failure budget.
//! The state machine checks the permission for a write again when it applies the command, and a purchase's credential.

use std::net::IpAddr;

use axum::body::Body;
use axum::extract::{FromRequest, MatchedPath, Request, State};
use axum::http::header::{
    AUTHORIZATION, CACHE_CONTROL, STRICT_TRANSPORT_SECURITY, WWW_AUTHENTICATE, X_FRAME_OPTIONS, X_XSS_PROTECTION,
};
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_domain::audit::UNKNOWN;
use mpss_domain::audit::events::AuditEvent;
use mpss_domain::staff::{CallerType, Permission};
use mpss_domain::{ProvinceId, Refusal};
use mpss_http::guard::is_write;
use mpss_http::{ErrorCode, Problem};
use mpss_routing::wire::{FORWARDED_AUTHORIZATION_HEADER, FORWARDED_HEADER};
use mpss_runtime::NodeName;

use self::operations::OwnBodyLimits;

mod caller_checks;
pub mod caller_rates;
pub mod credential;
mod development;
pub mod guesses;
mod identity;
mod listener;
pub mod masking;
pub mod networks;
pub mod operations;
mod owner;
mod rates;
pub mod record;
pub mod sp_signature;
mod staff;

use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;
use crate::delegation::StaffRequest;
use crate::leader::TO_LEADER;
pub use crate::route;
use guesses::{Guess, Secret, Source};
pub use listener::Listener;
use operations::Operation;
pub use operations::{LARGE_FILE_TIMEOUT, MIB, Route};

/// The session header. A channel sends a subscriber's session in it; a response carries the renewed session.
pub const SESSION: HeaderName = HeaderName::from_static("mpss-session");

/// The state of the access checks for one request.
struct AccessCheck<'a> {
    api: &'a ApiState,
    /// `None` for an in-process request from the portal, which has already authenticated the caller.
    listener: Option<Listener>,
    operation: &'a Operation,
    parts: Parts,
}

/// Applies access control to a request and adds the security headers to its response.
pub async fn admit(
    State((api, listener)): State<(ApiState, Option<Listener>)>,
    request: Request,
    next: Next,
) -> Response {
    let listener = if listener == Some(Listener::Development) {
        Some(development::listener_for(&api, &request))
    } else {
        listener
    };
    let mut response = Box::pin(handle(&api, listener, request, next)).await.into_response();
    if response.status() == StatusCode::UNAUTHORIZED && listener != Some(Listener::Sp) {
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    if matches!(listener, Some(Listener::Public | Listener::Sp)) {
        mpss_http::drain::close_connection(&api.context.drain, &mut response);
    }
    response.headers_mut().insert(CACHE_CONTROL, const { HeaderValue::from_static("no-store") });
    with_browser_headers(response).await
}

/// Adds headers that make browsers require TLS, refuse to frame the response and disable their legacy XSS filter.
pub async fn with_browser_headers(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(STRICT_TRANSPORT_SECURITY, const { HeaderValue::from_static("max-age=31536000") });
    headers.insert(X_FRAME_OPTIONS, const { HeaderValue::from_static("DENY") });
    headers.insert(X_XSS_PROTECTION, const { HeaderValue::from_static("0") });
    response
}

async fn handle(api: &ApiState, listener: Option<Listener>, request: Request, next: Next) -> HandlerResult {
    let (mut parts, body) = request.into_parts();
    let replica = parts.extensions.get::<NodeName>().map(|node| node.number);
    let replica =
        replica.or_else(|| development::node(api, &parts.headers)).filter(|_| listener != Some(Listener::Forwarded));
    let route = parts.extensions.get::<MatchedPath>().and_then(|path| api.operations.get(path.as_str()));
    let operations = route.ok_or(ErrorCode::UnknownRoute)?;
    let is_served =
        |operation: &&Operation| replica.is_some() || listener.is_none_or(|listener| operation.is_served_at(listener));
    let method = if parts.method == Method::HEAD { "GET" } else { parts.method.as_str() };
    let operation = match operations.iter().find(|operation| operation.method == method) {
        None if operations.iter().any(|other| is_served(&other)) => return Err(ErrorCode::MethodNotAllowed.into()),
        found => found.filter(is_served).ok_or(ErrorCode::UnknownRoute)?,
    };
    if let Some(number) = replica {
        parts.extensions.insert(Caller::new(CallerIdentity::Replica(number), AuthMethod::Certificate));
    } else if listener != Some(Listener::Forwarded) {
        reject_internal_headers(&parts, listener)?;
    }
    let is_client = replica.is_none() && matches!(listener, Some(Listener::Public | Listener::Sp));
    if is_client && operation.permissions[0] != Permission::HealthRead {
        mpss_http::drain::check(&api.context.drain)?;
    }
    let is_for_staff = match listener {
        Some(Listener::Public | Listener::Sp | Listener::Forwarded) => false,
        Some(Listener::Development) => {
            [Listener::Operator, Listener::Metrics].into_iter().any(|own| operation.is_served_at(own))
        }
        _ => true,
    };
    if !is_for_staff && replica.is_none() && operation.permissions[0] != Permission::HealthRead {
        mpss_http::drain::check_open(&api.context)?;
    }

    // Each listener has its own OpenAPI document.
    if let Some(listener) = listener.filter(|_| operation.permissions[0] == Permission::DocsRead) {
        parts.extensions.insert(listener);
    }
    if operation.body != OwnBodyLimits::default() {
        parts.extensions.insert(operation.body);
    }
    let mut check = AccessCheck { api, listener, operation, parts };
    let (caller, session) = check.authorize().await?;
    let is_masked = operation.is_masked_for(&caller)
        && check.parts.extensions.get::<StaffRequest>().is_none_or(|request| !request.is_unmasked);
    let staff = caller.principal().map(guesses::principal_key);
    let is_unconfirmed = caller.unconfirmed.is_some();
    // The handler verifies a partner's signature, so here only the address tells partners apart.
    let partner =
        (operation.permissions == [Permission::PartnerCall]).then(|| mpss_http::accept::address_key(check.address()));
    let (body, guess) = match check.presented_secret()? {
        Some(secret) => {
            // The body comes first, so that a slow sender does not hold a part of the budget.
            let body = api.read_body(&caller, &check.parts, body).await?;
            (Body::from(body), api.guesses.begin(secret, Source::of_request(&caller, &check.parts), &caller).await?)
        }
        None => (body, Guess::NONE),
    };
    check.parts.extensions.insert(caller);
    if let Some(credential) = operation.credential {
        check.parts.extensions.insert(credential);
        if operation.is_confirmed_in_log {
            check.parts.extensions.insert(sp_signature::ConfirmedInLog);
        }
    }
    let owner = check.remote_owner().await;
    let request = Request::from_parts(check.parts, body);
    let response = match owner {
        Ok(None) => next.run(request).await,
        Ok(Some(province)) => Box::pin(forward(api, request, province)).await.into_response(),
        Err(problem) => problem.into_response(),
    };
    let mut response = guess.finish_with_response(response).await?;
    if is_unconfirmed && response.status() == StatusCode::UNAUTHORIZED {
        // The credential has ended, so the session is not renewed and the connection is not trusted.
        return Ok(response);
    }
    response.headers_mut().extend(session.and_then(|token| Some((SESSION, HeaderValue::try_from(token).ok()?))));
    if let Some(key) = staff.or_else(|| partner.filter(|_| response.status().is_success())) {
        response.extensions_mut().insert(mpss_http::accept::Authenticated(key));
    }
    if is_masked { masking::masked(response, operation.has_free_text).await } else { Ok(response) }
}

/// Forwards a request in place of its handler. The body limit and a partner's signature are checked here first.
async fn forward(api: &ApiState, request: Request, province: ProvinceId) -> HandlerResult {
    let request = ApiRequest::from_request(request, api).await?;
    if is_write(request.method()) {
        request.key()?;
    }
    api.forward(&request, province).await
}

fn reject_internal_headers(parts: &Parts, listener: Option<Listener>) -> Result<(), Problem> {
    let is_internal = |name: &&HeaderName| {
        // Staff may read a follower's local view.
        let is_to_leader = **name == TO_LEADER && matches!(listener, Some(Listener::Public | Listener::Sp));
        is_to_leader || name.as_str().starts_with(FORWARDED_HEADER)
    };
    match parts.headers.keys().find(is_internal) {
        Some(name) => Err(Problem::field(ErrorCode::InvalidValue, name.to_string(), "only nodes may send this header")),
        None => Ok(()),
    }
}

impl AccessCheck<'_> {
    /// Authenticates and authorizes the request. Returns the caller and its renewed session token, if any.
    async fn authorize(&mut self) -> Result<(Caller, Option<String>), Problem> {
        let permission = self.operation.permissions[0];
        let is_local_monitor =
            permission == Permission::MetricsRead && self.api.context.settings.listen.metrics.ip().is_loopback();
        // A partner's signature covers the body, so the extractor that reads the body verifies it.
        if is_local_monitor || matches!(permission, Permission::HealthRead | Permission::PartnerCall) {
            return Ok((Caller::ANONYMOUS, None));
        }
        let (mut caller, session) = match self.identify().await {
            Ok(found) => found,
            Err(problem) => {
                if problem.code() == ErrorCode::CredentialInvalid.code() {
                    self.api.context.alarms.count_failed_attempt(mpss_http::accept::address_key(self.address()));
                }
                self.check_rate(&Caller::ANONYMOUS)?;
                return Err(self.audit_refusal(&Caller::ANONYMOUS, problem));
            }
        };
        // The portal checks its own requests, and a delegate's province those of its users.
        if matches!(self.listener, Some(Listener::Operator | Listener::Metrics))
            && let Some(principal) = caller.principal()
            && let Err(problem) = networks::check_network(&self.api.context.settings, principal, self.address())
        {
            // A stolen credential must not use up its owner's rate.
            self.check_rate(&Caller::ANONYMOUS)?;
            return Err(self.audit_refusal(&caller, problem));
        }
        self.charge_caller(&caller)?;
        if permission == Permission::AccountUse {
            caller.proven_number = caller.proven_number.or_else(|| self.optional_session_holder());
        }
        self.read_work_order(&mut caller)?;
        self.check_permission(&caller).map_err(|problem| self.audit_refusal(&caller, problem))?;
        if is_write(&self.parts.method) {
            self.charge_change(&caller)?;
        }
        let row = self.check_ownership(&caller).await.map_err(|problem| self.audit_refusal(&caller, problem))?;
        if let Some(principal) = caller.principal().filter(|principal| principal.channel.is_none()) {
            Box::pin(self.admit_staff(&caller, principal, row)).await?;
        }
        Ok((caller, session))
    }

    /// Returns the kind of secret that the request may guess at.
    ///
    /// # Errors
    /// [`ErrorCode::Unavailable`] for a disconnected province. A refusal would tell a client that retries that its first
    /// attempt has failed.
    fn presented_secret(&self) -> Result<Option<Secret>, Problem> {
        let Some(province) = self.forwarder() else { return Ok(self.operation.secret()) };
        // These operations ignore the password if the home province has verified and counted it.
        let is_authorized = matches!(self.operation.id.as_str(), "place_order" | "pay_at_sign")
            && self.parts.headers.get(FORWARDED_AUTHORIZATION_HEADER).is_some_and(|value| value.to_str().is_ok());
        let secret = self.operation.secret().filter(|_| !is_authorized);
        if secret.is_some() && self.api.context.replica.read(|state| state.check_connected(province)).is_err() {
            let detail = format!(
                "province {province} is disconnected from this one; send the request to the subscriber's home province"
            );
            return Err(Problem::detailed(ErrorCode::Unavailable, detail));
        }
        Ok(secret)
    }

    fn check_permission(&self, caller: &Caller) -> Result<(), Problem> {
        let operation = self.operation;
        let is_permitted = match &caller.identity {
            // Elsewhere a till would pass for a channel, which is trusted with more than an anonymous caller.
            CallerIdentity::Staff(principal, _) if principal.channel == Some(CallerType::Terminal) => {
                operation.is_open_to(CallerType::Terminal)
            }
            _ if operation.is_open_to(CallerType::Anonymous) => true,
            // The state machine refuses a decision made with a token, and reports self-approval more precisely.
            CallerIdentity::Staff(principal, _) if operation.permissions == [Permission::ApprovalDecide] => {
                principal.channel.is_none() && principal.corporate.is_none()
            }
            CallerIdentity::Staff(principal, _) => {
                operation.permissions.iter().any(|permission| principal.may_initiate(*permission))
            }
            CallerIdentity::Subscriber(_) => operation.is_open_to(CallerType::Subscriber),
            CallerIdentity::Replica(_) => operation.is_open_to(CallerType::Replica),
            _ => return Err(ErrorCode::CredentialNeeded.into()),
        };
        let detail = || {
            format!(
                "this requires the permission {}; `mpss admin permissions` lists the roles that have it",
                operation.permissions[0].rule().name
            )
        };
        if is_permitted { Ok(()) } else { Err(Problem::refused(Refusal::NotPermitted).with_detail(detail())) }
    }

    /// Writes the refusal to the audit log if the caller is staff or presented a credential at the operator listener.
    fn audit_refusal(&self, caller: &Caller, problem: Problem) -> Problem {
        let claims_staff = self.listener == Some(Listener::Operator) && self.parts.headers.contains_key(AUTHORIZATION);
        if matches!(problem.status(), 401..=404) && (claims_staff || caller.principal().is_some()) {
            let mut note = AuditEvent { refused: Some(problem.code().to_owned()), ..self.audit_event(caller) };
            note.about.extend(self.address().map(|address| address.to_string()));
            self.api.staff.audit_refusal(note);
        }
        problem
    }

    fn audit_event(&self, caller: &Caller) -> AuditEvent {
        let (actor, reason) = match &caller.identity {
            CallerIdentity::Staff(principal, reason) => (principal.to_string(), reason.clone()),
            _ => (UNKNOWN.to_owned(), String::new()),
        };
        let (action, about) = (self.operation.permissions[0].rule().name.to_owned(), vec![self.operation.id.clone()]);
        let work_order = caller.principal().and_then(|principal| principal.work_order);
        AuditEvent { action, actor, about, reason, work_order, ..AuditEvent::default() }
    }

    fn address(&self) -> Option<IpAddr> {
        self.parts.extensions.get::<mpss_http::accept::RemoteAddress>().map(|from| from.0.to_canonical())
    }
}
