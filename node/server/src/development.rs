//! Development mode (`auth.mode = "development"`): a client for the built-in users.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mpss_api::access::operations::Operation;
use mpss_client::Client;
use mpss_core::staff::built_in::{AGENT, CHANNEL, USERS};
use mpss_domain::staff::{CallerType, Permission, Role};
use mpss_routing::http::{NoReply, NodeLink, client_builder, sockets_of};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;
use serde_json::Value;

use crate::capabilities::ROUTES;

/// Settings that lift the limits per caller, for tools that send a whole population's requests from one address as a few users.
pub const UNLIMITED_CALLERS: [&str; 9] = [
    "http.address_connections_max = 1000000",
    "http.address_requests_per_second = 0",
    "http.caller_changes_max = 0",
    "http.partner_changes_max = 0",
    "http.channel_requests_per_second = 0",
    "http.address_failures_max = 0",
    "http.channel_failures_max = 0",
    "http.user_requests_per_second = 0",
    "http.province_requests_per_second = 0",
];

const AUTHORIZATION: &str = "authorization";
const REPLAYED: &str = "idempotent-replayed";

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

/// Returns the permission that a request needs, or the first of several.
#[must_use]
pub fn permission_of(call: &PeerCall) -> Option<Permission> {
    operation_of(&call.method, &call.path)?.permissions.first().copied()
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
        "open_account" => return Some(CHANNEL.token),
        "place_order" => {
            let order = body();
            return (order["bill_number"].is_string() && order["payment_password"].is_null()).then_some(CHANNEL.token);
        }
        "top_up_account" => return (body()["method"] == "cash").then_some(AGENT.token),
        "close_account" => return (body()["pay_out"] == true).then_some(AGENT.token),
        _ => {}
    }
    let permission = operation.permissions[0];
    let Some(role) = permission.rule().makers.iter().find(|role| !matches!(role, Role::Sp | Role::Corporate)) else {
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
