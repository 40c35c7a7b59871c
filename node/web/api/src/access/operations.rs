//! Route declarations: each endpoint with the permission that it requires. The permission determines the listeners that
//! serve the endpoint.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use futures::future::BoxFuture;
use mpss_domain::ProvinceId;
use mpss_domain::accounting::Counterparty;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::Permission::*;
use mpss_domain::staff::{CallerType, Permission};
use mpss_domain::support::notes::Attachment;
use mpss_http::Problem;
use utoipa::openapi::path::Operation as OpenApiOperation;
use utoipa::openapi::response::ResponseBuilder;
use utoipa::openapi::security::SecurityRequirement;
use utoipa::openapi::{Content, Ref};
use utoipa_axum::router::{OpenApiRouter, UtoipaMethodRouter};

use super::Listener;
use super::credential::Credential;
use super::guesses::Secret;
use super::masking::Masking;
use super::record::Record;
use crate::api_state::{ApiParts, ApiState};

/// One mebibyte, in bytes.
pub const MIB: usize = 1 << 20;
/// The time to receive a counterparty's file, parse it and replicate it.
pub const LARGE_FILE_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Declares the [`Route`] of a `#[utoipa::path]` handler.
///
/// ```text
/// route!(show, OrderRead)                 requires a permission
/// route!(refund, OrderRefund | OwnOrder)  requires either; the first determines the listeners and the audit action
/// route!(pay, Credential::Upp)            requires a partner's signature
/// ```
#[macro_export]
macro_rules! route {
    (@erased $handler:ident) => {{
        let $handler = $crate::access::operations::ErasedHandler::new($handler);
        utoipa_axum::routes!($handler)
    }};
    ($handler:ident, Credential::$credential:ident) => {
        Route::new($crate::route!(@erased $handler), &[mpss_domain::staff::Permission::PartnerCall], Some(Credential::$credential))
    };
    ($handler:ident, $($permission:ident)|+) => {
        Route::new($crate::route!(@erased $handler), &[$(mpss_domain::staff::Permission::$permission),+], None)
    };
}

/// A handler with its OpenAPI description and access rules. Created by `route!`.
pub struct Route {
    handler: UtoipaMethodRouter<ApiState>,
    path: String,
    operation: Operation,
}

impl Route {
    /// Creates a route and adds its access rules to its OpenAPI description.
    ///
    /// # Panics
    /// Panics if a partner's route has no credential, because it would be served without authentication.
    pub fn new(
        mut handler: UtoipaMethodRouter<ApiState>,
        permissions: &'static [Permission],
        credential: Option<Credential>,
    ) -> Self {
        let (path, method, spec) = description(&mut handler);
        assert_eq!(
            permissions.contains(&PartnerCall),
            credential.is_some(),
            "{path}: declare the partner's `Credential`"
        );
        let id = spec.operation_id.clone().unwrap_or_default();
        let operation = Operation {
            method,
            id,
            permissions,
            credential,
            masking: Masking::ForStaff,
            has_free_text: false,
            body: OwnBodyLimits::default(),
            timeout: None,
            owner: None,
            record: Record::implied(path, spec),
            is_delegated: false,
            is_confirmed_in_log: false,
            is_audited_read: permissions[0].is_audited_read(),
        };
        operation.describe(spec);
        let path = path.to_owned();
        Self { handler, path, operation }
    }

    /// Forwards the request to the province that issued the id in the path. Staff get `not_your_province` instead,
    /// unless the route is [delegated](Self::delegated).
    pub fn forward_by_id<I: IssuedId + FromStr>(self) -> Self {
        self.forward_by(|api, id| Ok(api.remote_province(id.parse().ok().and_then(I::province))))
    }

    /// Like [`Self::forward_by_id`], to the home province of the phone number in the path.
    pub fn forward_by_msisdn(self) -> Self {
        self.forward_by(|api, number| number.parse().map_or(Ok(None), |msisdn| api.remote_home(msisdn)))
    }

    /// Like [`Self::forward_by_id`], if the counterparty in the path is an SP.
    pub fn forward_by_counterparty(self) -> Self {
        self.forward_by(|api, counterparty| match counterparty.parse() {
            Ok(Counterparty::Sp(sp)) => Ok(api.remote_province(sp.province())),
            _ => Ok(None),
        })
    }

    /// Lets a request for another province's record reach the handler, which asks that province itself.
    ///
    /// The access check cannot know the owner of such a record. The handler must check the caller before it returns
    /// anything that this province knows about it.
    pub fn gathered(self) -> Self {
        self.forward_by(|_, _| Ok(None))
    }

    fn forward_by(mut self, owner: FindOwner) -> Self {
        self.operation.owner = Some(owner);
        self
    }

    /// Forwards the requests of customer-service staff too, and accepts those that other provinces forward.
    ///
    /// The access check restricts a delegate to the subscribers in its scope if the path names a record, and the state
    /// machine does so for every write. Any other handler must filter with [`ApiParts::may_delegate_see`].
    pub fn delegated(mut self) -> Self {
        self.operation.is_delegated = true;
        self
    }

    /// Checks the credential of a channel, subscriber or SP against the local state only, and lets `apply` confirm it.
    ///
    /// Until its command is applied, the handler must do and reveal nothing that needs the credential, unless it calls
    /// [`mpss_core::context::Context::confirm`] first. Forwarding does so. The handler's local reads may be stale.
    pub fn confirmed_in_log(mut self) -> Self {
        self.operation.is_confirmed_in_log = true;
        self
    }

    /// Declares the kind of record that the request names, if the type of its first path parameter does not.
    pub fn record(mut self, record: Record) -> Self {
        self.operation.record = record;
        self
    }

    /// Turns off the masking of phone numbers for staff.
    ///
    /// Use this for a response that is not JSON, or that has a name or reference chosen by a caller: masking goes by format,
    /// so it would hide a token or key whose name looks like a phone number. The handler must mask personal data itself.
    pub fn unmasked(mut self) -> Self {
        self.operation.masking = Masking::Off;
        self
    }

    /// Masks phone numbers within strings too, because the response has text that customers or staff have typed.
    pub fn free_text(mut self) -> Self {
        self.operation.has_free_text = true;
        self
    }

    /// Accepts a body of up to `bytes_max` bytes instead of `http.body_bytes_max`.
    pub fn body_limit(mut self, bytes_max: usize) -> Self {
        self.operation.body.bytes_max = Some(bytes_max);
        self
    }

    /// Replaces the configured timeout of an upload, from its first byte to its response.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.operation.timeout = Some(timeout);
        self
    }

    /// Accepts an attachment as the body, which may come slowly from a phone and is then replicated.
    pub fn attachment(mut self) -> Self {
        self.operation.body.timeout = Some(Duration::from_secs(120));
        self.body_limit(Attachment::BYTES_MAX as usize).timeout(Duration::from_secs(150))
    }

    /// Serves a read without an audit record, although other reads with its permission have one.
    ///
    /// Use this only for a response without personal data, such as the counts that a progress page polls.
    pub fn unaudited(mut self) -> Self {
        self.operation.is_audited_read = false;
        self
    }

    /// Adds the handler to `router` and its access rules to `operations`.
    pub fn register(mut self, router: OpenApiRouter<ApiState>, operations: &mut Operations) -> OpenApiRouter<ApiState> {
        if self.operation.record != Record::None && self.operation.credential.is_none() {
            let extensions = description(&mut self.handler).2.extensions.get_or_insert_default();
            extensions.insert("x-mpss-record".to_owned(), format!("{:?}", self.operation.record).into());
        }
        operations.entry(self.path).or_default().push(self.operation);
        router.routes(self.handler)
    }
}

/// Returns the path, the method and the OpenAPI description of a handler.
fn description(handler: &mut UtoipaMethodRouter<ApiState>) -> (&str, &'static str, &mut OpenApiOperation) {
    let (path, item) = handler.1.paths.iter_mut().next().expect("a handler has one path");
    [("GET", &mut item.get), ("POST", &mut item.post), ("PUT", &mut item.put), ("PATCH", &mut item.patch)]
        .into_iter()
        .find_map(|(method, spec)| Some((path.as_str(), method, spec.as_mut()?)))
        .expect("a handler serves GET, POST, PUT or PATCH")
}

/// A handler without its type, so that axum's services are compiled once and not for each endpoint.
#[derive(Clone, Copy)]
pub struct ErasedHandler(&'static (dyn Fn(Request, ApiState) -> ResponseFuture + Send + Sync));

type ResponseFuture = BoxFuture<'static, Response>;

impl ErasedHandler {
    /// Erases the type of `handler`.
    pub fn new<T>(handler: impl Handler<T, ApiState, Future = ResponseFuture>) -> Self {
        // A function has no size, so nothing is allocated.
        Self(Box::leak(Box::new(move |request, state| handler.clone().call(request, state))))
    }
}

impl Handler<(), ApiState> for ErasedHandler {
    type Future = ResponseFuture;

    fn call(self, request: Request, state: ApiState) -> ResponseFuture {
        self.0(request, state)
    }
}

/// Returns the other province that owns the record named by the first path parameter. A malformed parameter yields `None`,
/// and the handler reports it.
type FindOwner = fn(&ApiParts, &str) -> Result<Option<ProvinceId>, Problem>;

/// The limits of a route's body that replace the configured ones. An extension of the request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct OwnBodyLimits {
    pub(crate) bytes_max: Option<usize>,
    pub(crate) timeout: Option<Duration>,
}

/// The access rules and limits of one endpoint.
#[derive(Debug)]
pub struct Operation {
    /// The HTTP method, in upper case.
    pub method: &'static str,
    /// The OpenAPI operation id.
    pub id: String,
    /// The permissions, of which the caller needs one. Never empty.
    pub permissions: &'static [Permission],
    /// The signature that a partner must present; `None` for other callers.
    pub(super) credential: Option<Credential>,
    /// The callers for which phone numbers are masked.
    pub masking: Masking,
    /// Whether phone numbers within strings are masked too.
    pub(super) has_free_text: bool,
    pub(super) body: OwnBodyLimits,
    /// The timeout that replaces the configured one.
    pub(crate) timeout: Option<Duration>,
    /// `None` if the path does not determine the province that serves the request.
    pub(super) owner: Option<FindOwner>,
    /// The kind of record that the request names.
    pub record: Record,
    /// Whether the customer-service staff of other provinces may call the endpoint.
    pub is_delegated: bool,
    /// Whether `apply` confirms the credential, in place of a linearizable read.
    pub(super) is_confirmed_in_log: bool,
    /// Whether each request by staff is written to the audit log before it is served.
    pub(super) is_audited_read: bool,
}

/// Operations by path template.
pub type Operations = BTreeMap<String, Vec<Operation>>;

impl Operation {
    /// Returns `true` if a caller of this type needs no staff role.
    pub fn is_open_to(&self, caller_type: CallerType) -> bool {
        self.permissions.iter().any(|permission| permission.rule().caller_types.contains(&caller_type))
    }

    /// Returns the kind of secret that a request may present.
    pub(super) fn secret(&self) -> Option<Secret> {
        // Each line of a batch is counted separately.
        (matches!(self.permissions[0], AccountUse | AccountOpen) && self.id != "place_orders")
            .then_some(Secret::Password)
    }

    pub(super) fn is_served_at(&self, listener: Listener) -> bool {
        match (self.permissions[0], listener) {
            (_, Listener::Forwarded) => {
                self.is_delegated || self.is_served_at(Listener::Public) || self.is_served_at(Listener::Sp)
            }
            (HealthRead, _) | (_, Listener::Development) => true,
            (DocsRead, _) => listener != Listener::Metrics,
            (PartnerCall | TicketCheck, _) => listener == Listener::Sp,
            (MetricsRead, _) => listener == Listener::Metrics,
            (SignIn | UserRecover | CaInstall | SecretRotate | AlarmShare, _) => listener == Listener::Operator,
            (permission, Listener::Operator) => !permission.rule().makers.is_empty(),
            (permission, Listener::Public) => {
                permission.rule().caller_types.iter().any(|caller| *caller != CallerType::Replica)
            }
            (_, Listener::Sp | Listener::Metrics) => false,
        }
    }

    fn describe(&self, spec: &mut OpenApiOperation) {
        let listeners = [
            (Listener::Public, "public"),
            (Listener::Sp, "sp"),
            (Listener::Operator, "operator"),
            (Listener::Metrics, "metrics"),
        ];
        let listeners =
            listeners.into_iter().filter(|(listener, _)| self.is_served_at(*listener)).map(|(_, name)| name);
        let extensions = spec.extensions.get_or_insert_default();
        extensions.insert(
            "x-mpss-permission".to_owned(),
            self.permissions.iter().map(|permission| permission.rule().name).collect(),
        );
        extensions.insert("x-mpss-listener".to_owned(), listeners.collect());
        let scheme = match self.credential {
            Some(Credential::Sp) => Some("sp_signature"),
            Some(_) => Some("shared_key"),
            None => (!self.is_open_to(CallerType::Anonymous)).then_some("bearer"),
        };
        spec.security = Some(scheme.into_iter().map(|name| SecurityRequirement::new(name, [""; 0])).collect());
        let awaits_approval = |permission: &Permission| {
            permission.always_needs_approval()
                || permission.needs_approval_unless_administrator() && !spec.responses.responses.contains_key("202")
        };
        if self.permissions.iter().any(awaits_approval) {
            let result = |description: &str| {
                let body = Content::new(Some(Ref::from_schema_name("OperationResult")));
                ResponseBuilder::new().description(description).content("application/json", body).build().into()
            };
            let responses = &mut spec.responses.responses;
            if !responses.contains_key("200") && !responses.contains_key("201") {
                responses.insert("200".to_owned(), result("Applied; the response to a retry after the approval"));
            }
            responses.insert("202".to_owned(), result("Pending approval by a second user; nothing has changed yet"));
        }
    }
}
