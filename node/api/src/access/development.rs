//! Development mode (`auth.mode = "development"`): the shared listener, and a client for the built-in users.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{MatchedPath, Request};
use axum::http::{HeaderMap, Method};
use bytes::Bytes;
use mpss_api_types::Client;
use mpss_core::staff::SessionHolder;
use mpss_core::staff::built_in::{self, AGENT, CHANNEL, NODE_TOKEN_PREFIX, USERS};
use mpss_domain::staff::{Actor, CallerType, Permission, Role};
use mpss_routing::http::{NoReply, NodeLink, client_builder, sockets_of};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;
use mpss_secrets::staff_keys::{digest, is_token};
use serde_json::Value;

use super::Listener;
use super::identity::bearer;
use super::operations::Operation;
use crate::TO_LEADER;
use crate::api_state::ApiParts;
use crate::routes::ROUTES;

/// Settings that lift the limits per caller, for tools that send a whole population's requests from one address as a few users.
pub const UNLIMITED_CALLERS: [&str; 7] = [
    "http.address_connections_max = 1000000",
    "http.address_requests_per_second = 0",
    "http.channel_requests_per_second = 0",
    "http.address_failures_max = 0",
    "http.channel_failures_max = 0",
    "http.user_requests_per_second = 0",
    "http.province_requests_per_second = 0",
];

const AUTHORIZATION: &str = "authorization";
const REPLAYED: &str = "idempotent-replayed";

/// The built-in user or channel with this token; `None` in production mode.
pub(super) fn actor(api: &ApiParts, token: &str) -> Option<Actor> {
    built_in::actor_of(token).filter(|_| api.context.settings.auth.is_development())
}

/// The number of the node whose built-in token the request has; `None` in production mode.
pub(super) fn node(api: &ApiParts, headers: &HeaderMap) -> Option<u64> {
    let token = api.context.settings.auth.is_development().then(|| bearer(headers))??;
    token.strip_prefix(NODE_TOKEN_PREFIX)?.parse().ok()
}

/// The listener to which this request would be sent in production.
pub(super) fn listener_for(api: &ApiParts, request: &Request) -> Listener {
    let is_staff = bearer(request.headers()).is_some_and(|token| match actor(api, token) {
        Some(actor) => matches!(actor, Actor::User(_)),
        None if is_token(token) => api
            .context
            .replica
            .read(|state| state.token_with(&digest(token)).is_some_and(|row| row.created.maker().is_some())),
        None => api.staff.open_session(token).is_some_and(|session| matches!(session.of, SessionHolder::User(..))),
    });
    // Only operator tools and nodes request a follower's local view.
    let listeners = if is_staff || request.headers().contains_key(TO_LEADER) {
        [Listener::Operator, Listener::Metrics, Listener::Public, Listener::Sp]
    } else {
        [Listener::Public, Listener::Sp, Listener::Operator, Listener::Metrics]
    };
    let path = request.extensions().get::<MatchedPath>();
    let operations = path.and_then(|path| ROUTES.operations.get(path.as_str())).map_or(&[][..], Vec::as_slice);
    let method = if request.method() == Method::HEAD { "GET" } else { request.method().as_str() };
    // With a wrong method, any operation of the path will do: its listener returns 405.
    let operation = operations.iter().find(|operation| operation.method == method).or(operations.first());
    listeners
        .into_iter()
        .find(|listener| operation.is_some_and(|found| found.is_served_at(*listener)))
        .unwrap_or(Listener::Public)
}

/// Finds the operation as the router does: a literal path segment wins over a placeholder.
fn operation_of(method: &str, target: &str) -> Option<&'static Operation> {
    let segments: Vec<_> = target.split('?').next()?.split('/').collect();
    let matches = |template: &str| {
        template.split('/').count() == segments.len()
            && template.split('/').zip(&segments).all(|(wanted, given)| wanted.starts_with('{') || wanted == *given)
    };
    let paths = ROUTES.operations.iter().filter(|(template, _)| matches(template));
    let (_, operations) = paths.min_by_key(|(template, _)| template.matches('{').count())?;
    operations.iter().find(|operation| operation.method == if method == "HEAD" { "GET" } else { method })
}

/// Returns `true` if a subscriber needs a session for this request, to read or change their own data.
#[must_use]
pub fn accepts_subscriber_session(method: &str, target: &str) -> bool {
    operation_of(method, target).is_some_and(|operation| {
        operation.is_open_to(CallerType::Subscriber) && operation.permissions != [Permission::AccountOpen]
    })
}

/// Returns the token of a built-in user or channel that may make this request, or `None` if the request needs no token or
/// a credential of another kind. A review or decision goes to the second user of the role, so that it is not the maker's.
#[must_use]
pub fn default_token(call: &PeerCall) -> Option<&'static str> {
    let operation = operation_of(&call.method, &call.path)?;
    let body = || serde_json::from_slice::<Value>(&call.body).unwrap_or_default();
    match operation.id.as_str() {
        // `send` approves stored commands itself, so this is an award, an adjustment or a settlement.
        "decide_approval" => return Some("dev-finance-2"),
        "open_account" | "place_order_by_code" => return Some(CHANNEL.token),
        "top_up_account" => return (body()["method"] == "cash").then_some(AGENT.token),
        "close_account" => return (body()["pay_out"] == true).then_some(AGENT.token),
        _ => {}
    }
    let permission = operation.permissions[0];
    let Some(role) = permission.rule().makers.iter().find(|role| **role != Role::Sp) else {
        return operation.is_open_to(CallerType::Replica).then_some("dev-node-1");
    };
    let is_check = matches!(permission, Permission::ProductReview | Permission::SpAdmit);
    USERS.iter().filter(|user| user.role == *role).nth(usize::from(is_check)).map(|user| user.token)
}

/// Sends a request to a node in development mode as the built-in users would.
///
/// A request without an `Authorization` header gets the [`default_token`]. If it then needs approval, a second built-in user
/// approves it and the request is repeated, which returns its result. A request that names its caller is sent once, unchanged.
///
/// The first unsuccessful response ends the exchange and is returned. Every step is idempotent, so the whole call may be retried.
///
/// # Errors
/// Returns the first error of `transport`, which sends one request.
pub async fn send<E, F>(mut call: PeerCall, transport: impl Fn(PeerCall) -> F) -> Result<PeerReply, E>
where
    F: Future<Output = Result<PeerReply, E>>,
{
    let has_caller = call.headers.iter().any(|(name, _)| name.eq_ignore_ascii_case(AUTHORIZATION));
    let Some(maker) = default_token(&call).filter(|_| !has_caller) else { return transport(call).await };
    call.headers.push(authorization(maker));
    let first = transport(call.clone()).await?;
    let Some(path) = first.header("location").filter(|path| first.status == 202 && path.starts_with("/v1/approvals/"))
    else {
        return Ok(first);
    };

    let (method, headers) = ("GET".to_owned(), vec![authorization(maker)]);
    let pending = transport(PeerCall { method, path: path.to_owned(), headers, body: Bytes::new() }).await?;
    let roles = serde_json::from_slice::<Value>(&pending.body).unwrap_or_default()["approvers"].take();
    let may_approve = |role: Role| roles.as_array().is_some_and(|roles| roles.iter().any(|name| name == role.name()));
    let Some(checker) = USERS.iter().find(|user| user.token != maker && may_approve(user.role)) else {
        return Ok(pending);
    };
    let headers = vec![
        authorization(checker.token),
        ("content-type".to_owned(), "application/json".to_owned()),
        ("idempotency-key".to_owned(), path.replace("/v1/approvals/", "approve-")),
    ];
    let body = Bytes::from_static(br#"{"approved":true}"#);
    let decision =
        transport(PeerCall { method: "POST".to_owned(), path: format!("{path}/decision"), headers, body }).await?;
    // The repeated request also returns the refusal of an approved command.
    if !matches!(decision.status, 200 | 422) {
        return Ok(decision);
    }

    let mut result = transport(call).await?;
    if decision.status != 200 && result.status == 202 {
        return Ok(decision);
    }
    result.headers.retain(|(name, _)| name != REPLAYED || first.header(REPLAYED).is_some());
    Ok(result)
}

/// A transport that [sends](send) as the built-in users over another transport.
pub struct BuiltInUsers(pub Arc<dyn NodeLink>);

impl NodeLink for BuiltInUsers {
    fn send<'a>(
        &'a self,
        url: &'a str,
        call: &'a PeerCall,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        Box::pin(send(call.clone(), move |call| async move { self.0.send(url, &call, timeout).await }))
    }
}

/// Returns an HTTP client for the built-in users. For `key_prefix` see [`Client::new`].
pub fn client(key_prefix: impl Into<String>) -> Client {
    // Tests and demos run on loaded machines, where a full accept queue delays a connection by seconds.
    let sockets = sockets_of(client_builder().connect_timeout(Duration::from_secs(10)), Box::new(|_| {}));
    Client::new(key_prefix, Arc::new(BuiltInUsers(sockets)))
}

/// Returns the `Authorization` header with this bearer token.
#[must_use]
pub fn authorization(token: &str) -> (String, String) {
    (AUTHORIZATION.to_owned(), format!("Bearer {token}"))
}
