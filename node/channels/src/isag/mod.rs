//! Parlay X over SOAP 1.1 for SPs that connect through the ISAG (Integrated Service Access Gateway): payments and SMS
//! to subscribers, with China Telecom's SOAP header.
//!
//! ```text
//!  message ─▶ envelope ─▶ header ─▶ login ─▶ operation ─▶ charging ─▶ purchases, refunds ─▶ response
//!                                │        └▶ send_sms ─▶ outbox ────────────────────────▶
//!                                └▶ sms_notification: delivery receipts and inbound SMS from the ISAG
//!                                                 any step may end with ─▶ fault
//! ```
//!
//! Requests are parsed leniently, because clients differ widely. Responses have one format, in the namespaces of the
//! request. Success is HTTP 200 and a fault is HTTP 500. This router is separate from the public API's: its requests
//! wait for subscribers, so they have their own timeout and in-flight limit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::http::header::{CONTENT_TYPE, HOST, RETRY_AFTER};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use mpss_core::body_budget::BodySender;
use mpss_core::caller::{Caller, CallerIdentity};
use mpss_core::context::Context;
use mpss_core::serving::Serving;
use mpss_core::sms::SmsCommands;
use mpss_domain::LogTime;
use mpss_gateways::isag_sps::IsagSps;
use mpss_gateways::parlay_x::names::{Family, Interface, Namespaces};
use mpss_gateways::parlay_x::{NOTIFY_HEADER, REQUEST_HEADER};
use mpss_gateways::soap::{Envelope, in_envelope};
use mpss_http::accept::{OverTls, RemoteAddress, address_key};
use mpss_http::admission::Admission;
use mpss_http::body::{BodyLimits, read_body};
use mpss_http::guard::{Guard, GuardConfig};
use mpss_http::in_flight::InFlight;
use mpss_http::problem::PROBLEM_JSON;
use mpss_http::rate_limit::{RateLimiter, key_of};
use mpss_http::route_metrics::RouteMetrics;
use mpss_http::trace::RequestSampler;
use send_sms::{SmsOperation, SmsRequest};
use sms_notification::Notification;

mod charging;
mod fault;
pub mod fuzz;
mod header;
mod login;
mod notification_wsdl;
mod operation;
mod purchases;
mod send_sms;
mod sms_notification;
mod wsdl;

#[cfg(test)]
mod tests;

use charging::Charging;
use fault::{Code, Fault, unknown};
use header::RequestHeader;
use login::Login;
use operation::Operation;
use purchases::{Purchases, ServingPurchases};
use wsdl::{Part, wsdl_document};

/// Path of the SOAP interfaces.
const PATH: &str = "/isag/services/{interface}";

/// Maximum number of addresses that are remembered as those of SPs.
const PROVEN_ADDRESSES_MAX: usize = 65_536;

/// Content type of SOAP 1.1.
const XML: HeaderValue = HeaderValue::from_static("text/xml; charset=utf-8");

/// Shared state of the ISAG handlers. Cheap to clone.
#[derive(Clone)]
struct IsagState(Arc<IsagParts>);

struct IsagParts {
    context: Context,
    serving: Serving,
    purchases: Arc<dyn Purchases>,
    login: Login,
    /// Processor of inbound SMS that arrive through the ISAG.
    inbound_sms: SmsCommands,
    body: BodyLimits,
    /// Rate limit of each SP for sending SMS.
    sms_rates: RateLimiter,
    /// Rate limit of failed authentications, by address and known SP: all SPs behind an ISAG have its address.
    failures: RateLimiter,
    /// The addresses at which a caller has been authenticated. Failures there lock no caller out, because they may be
    /// those of another SP behind the same ISAG. The minimum length of the secrets defeats guessing there.
    proven_addresses: parking_lot::Mutex<BTreeSet<u64>>,
    /// Rate limit of each SP for all requests.
    rates: RateLimiter,
    /// The charging requests of each SP that are in progress.
    charges: mpss_runtime::Slots<mpss_domain::SpId>,
}

/// Returns the ISAG router and its counter of requests in flight.
pub fn router(context: Context, serving: Serving, sps: Arc<dyn IsagSps>) -> (Router, InFlight) {
    let purchases = Arc::new(ServingPurchases { context: context.clone(), serving: serving.clone() });
    router_with(context, serving, sps, purchases)
}

/// Like [`router`], with the given implementation of purchases.
fn router_with(
    context: Context,
    serving: Serving,
    sps: Arc<dyn IsagSps>,
    purchases: Arc<dyn Purchases>,
) -> (Router, InFlight) {
    let (isag, http) = (&context.settings.isag, &context.settings.http);
    let login = Login::new(sps, isag.checks_headers(), isag.time_stamp_window(), isag.replays_max);
    let body_timeout = Duration::from_millis(http.header_timeout_ms);
    let body = BodyLimits { bytes_max: isag.message_bytes_max, timeout: body_timeout };
    let in_flight = InFlight::new(isag.requests_in_flight_max);
    let guard = Guard(Arc::new(GuardConfig {
        clock: Arc::clone(&context.env.clock),
        in_flight: in_flight.clone(),
        admission: Some(Admission::of(&context)),
        timeout: isag.confirm_timeout() + Duration::from_millis(http.request_timeout_ms),
        body_timeout,
        metrics: RouteMetrics::new([(PATH, Method::GET), (PATH, Method::POST)]),
        sampler: RequestSampler::of(&context),
        timeout_header: None,
        upload_timeouts: BTreeMap::new(),
    }));
    let sms_rates =
        RateLimiter::new("isag.sms_requests_per_second", isag.sms_requests_per_second, &*context.env.random);
    let failures =
        RateLimiter::new("http.address_requests_per_second", http.address_requests_per_second, &*context.env.random);
    let inbound_sms = SmsCommands::new(context.clone());
    let drained = axum::middleware::from_fn_with_state(Arc::new(context.clone()), mpss_http::drain::refuse_clients);
    let rates =
        RateLimiter::new("sp.requests_per_second", context.settings.sp.requests_per_second, &*context.env.random);
    let (proven_addresses, charges) = Default::default();
    let parts = IsagParts {
        context,
        serving,
        purchases,
        login,
        inbound_sms,
        body,
        sms_rates,
        failures,
        proven_addresses,
        rates,
        charges,
    };
    let router = Router::new()
        .route(PATH, get(describe).post(handle))
        .layer(drained)
        .layer(guard)
        .layer(axum::middleware::map_response(as_fault))
        .with_state(IsagState(Arc::new(parts)));
    (router, in_flight)
}

/// Converts the guard's problem documents to SOAP faults.
async fn as_fault(response: Response) -> Response {
    if response.headers().get(CONTENT_TYPE) != Some(&PROBLEM_JSON) {
        return response;
    }
    let fault = match response.status() {
        StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS => Code::NoResources.with([]),
        StatusCode::GATEWAY_TIMEOUT => unknown(),
        _ => Code::Service.with(["internal"]),
    };
    let mut rendered = fault_response(&fault, Namespaces::served(Family::ParlayX));
    // A refusal pauses its connection for as long as it states.
    let (original, _) = response.into_parts();
    if let Some(seconds) = original.headers.get(RETRY_AFTER) {
        rendered.headers_mut().insert(RETRY_AFTER, seconds.clone());
    }
    *rendered.extensions_mut() = original.extensions;
    rendered
}

fn fault_response(fault: &Fault, names: Namespaces) -> Response {
    let mut response = xml(StatusCode::INTERNAL_SERVER_ERROR, fault.written(names));
    if matches!(fault, Fault::Coded(Code::NoResources, _)) {
        response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    }
    response
}

fn xml(status: StatusCode, text: String) -> Response {
    (status, [(CONTENT_TYPE, XML)], text).into_response()
}

fn interface_named(name: &str) -> Option<Interface> {
    Interface::ALL.into_iter().find(|interface| interface.name() == name)
}

/// Serves the WSDL.
async fn describe(
    State(isag): State<IsagState>,
    Path(name): Path<String>,
    tls: Option<axum::Extension<OverTls>>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let part = Part::requested(uri.query().unwrap_or_default());
    let services = format!("{}://{}/isag/services", tls.map_or("http", |_| "https"), isag.0.host(&headers));
    match (interface_named(&name), part) {
        (Some(interface), Some((part, family))) => {
            xml(StatusCode::OK, wsdl_document(part, interface, family, &format!("{services}/{}", interface.name())))
        }
        (None, Some((Part::Service, _))) if name == notification_wsdl::INTERFACE => {
            xml(StatusCode::OK, notification_wsdl::wsdl_document(&services))
        }
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Handles a SOAP request.
async fn handle(State(isag): State<IsagState>, Path(name): Path<String>, request: Request) -> Response {
    let used = isag.0.context.settings.isag_sms.is_used();
    let interface = interface_named(&name).filter(|interface| *interface != Interface::SmsNotification || used);
    let Some(interface) = interface else { return StatusCode::NOT_FOUND.into_response() };
    let (parts, body) = request.into_parts();
    let address = address_key(parts.extensions.get::<RemoteAddress>().map(|from| from.0));
    match isag.0.respond(interface, address, &parts.headers, body).await {
        Ok(body) => xml(StatusCode::OK, body),
        Err((fault, names)) => {
            tracing::info!(interface = interface.name(), code = fault.code(), text = fault.text(), "returned a fault");
            metrics::counter!("mpss_isag_faults_total", "code" => fault.code().to_owned()).increment(1);
            fault_response(&fault, names)
        }
    }
}

impl IsagParts {
    /// Returns the `Host` header, or the advertised address if the header is missing or invalid.
    fn host(&self, headers: &HeaderMap) -> String {
        let is_host = |text: &&str| {
            let allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b':' | b'[' | b']');
            (1..=255).contains(&text.len()) && text.bytes().all(allowed)
        };
        let requested = headers.get(HOST).and_then(|host| host.to_str().ok()).filter(is_host);
        let settings = &self.context.settings;
        requested.map_or_else(|| settings.advertised(settings.listen.public), str::to_owned)
    }

    fn remember_address(&self, address: u64) {
        let mut addresses = self.proven_addresses.lock();
        if addresses.len() < PROVEN_ADDRESSES_MAX {
            addresses.insert(address);
        }
    }

    /// Returns the response to a message, or a fault with the namespaces to write it in.
    async fn respond(
        &self,
        interface: Interface,
        address: u64,
        headers: &HeaderMap,
        body: Body,
    ) -> Result<String, (Fault, Namespaces)> {
        let unnamed = |fault: Fault| (fault, Namespaces::served(Family::ParlayX));
        is_xml(headers).map_err(unnamed)?;
        let clock = &self.context.env.clock;
        let reserve = |bytes| self.context.bodies.reserve(BodySender::Address(address), bytes);
        let message = read_body(headers, body, &self.body, &**clock, &reserve).await;
        let message = message.map_err(|problem| {
            let side = if matches!(problem.status(), 429 | 503) { "soapenv:Server" } else { "soapenv:Client" };
            unnamed(Fault::Soap(side, problem.code().to_owned()))
        })?;
        let envelope = Envelope::read(&message).map_err(|error| unnamed(error.into()))?;
        let names = Namespaces::of_local(&envelope.body.namespace)
            .map_or(Namespaces::served(Family::ParlayX), |(names, _)| names);
        let named = |fault: Fault| (fault, names);
        if let Some(header) = envelope.not_understood(&[REQUEST_HEADER, NOTIFY_HEADER]) {
            return Err(named(Fault::Soap("soapenv:MustUnderstand", header.name.clone())));
        }
        let header = RequestHeader::read(&envelope.headers).map_err(named)?;
        // All unknown numbers share a bucket. It is not the ISAG's own, which any SP behind it could then use up.
        let claimed = (interface != Interface::SmsNotification)
            .then(|| header.sp.as_deref().filter(|number| self.login.knows(number)));
        let sender = key_of((address, claimed));
        let busy = || named(Code::NoResources.with([]));
        if !self.proven_addresses.lock().contains(&address) {
            self.failures.check(sender, clock.monotonic()).map_err(|_| busy())?;
        }
        let counted = |fault: Fault| {
            if fault.is_wrong_credential() {
                self.context.alarms.count_failed_attempt(address);
            }
            self.failures.admit(sender, clock.monotonic()).map_or_else(|_| busy(), |()| named(fault))
        };
        if interface == Interface::SmsNotification {
            let caller = self.authenticate_isag(&header).map_err(counted)?;
            self.remember_address(address);
            caller.record();
            let notification = Notification::read(&envelope.body).map_err(named)?;
            self.handle_notification(caller, &header, &notification).await.map_err(named)?;
            return Ok(success_response(interface, notification.operation(), names, None));
        }
        let (wall, monotonic) = (LogTime(clock.real_ms()), clock.monotonic());
        let sp = self.login.admit(&header, &message, wall, monotonic).map_err(counted)?;
        self.remember_address(address);
        self.rates.admit(key_of(sp.sp), monotonic).map_err(|_| busy())?;
        let caller = Caller::new(CallerIdentity::Sp(sp.sp), self.login.auth_method());
        caller.record();
        if interface == Interface::SendSms {
            let sms_operation = SmsOperation::read(&envelope.body).map_err(named)?;
            let sms_request = SmsRequest { isag: self, sp: &sp, header: &header, caller };
            return sms_request.perform(&sms_operation, names).await.map_err(named);
        }
        let operation = Operation::read(interface, &envelope.body).map_err(named)?;
        let share = self.context.settings.isag.requests_in_flight_max.div_ceil(4);
        let _slot = self.charges.try_take(sp.sp, share).ok_or_else(busy)?;
        let charging = Charging { isag: self, sp: &sp, header: &header, caller };
        let result = charging.perform(&operation).await.map_err(named)?;
        Ok(success_response(interface, operation.name(), names, result.as_deref()))
    }
}

/// Returns the success response of `operation`, with its result if it has one.
fn success_response(interface: Interface, operation: &str, names: Namespaces, result: Option<&str>) -> String {
    in_envelope(None, |body| {
        let element = format!("ns1:{operation}Response");
        body.element(&element, &[("xmlns:ns1", &names.local(interface))], |inside| {
            inside.leaf_of("ns1:result", result);
        });
    })
}

/// Checks that the content type is XML in UTF-8, as SOAP 1.1 requires.
fn is_xml(headers: &HeaderMap) -> Result<(), Fault> {
    let reject = |reason: &str| Err(Fault::Soap("soapenv:Client", reason.to_owned()));
    let given = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let mut parts = given.split(';').map(str::trim);
    let media = parts.next().unwrap_or_default();
    if media.eq_ignore_ascii_case("application/soap+xml") {
        return Err(Fault::from(mpss_gateways::soap::SoapError::Version));
    }
    if !["text/xml", "application/xml"].iter().any(|known| media.eq_ignore_ascii_case(known)) {
        return reject("the content type must be text/xml");
    }
    let charset = parts.filter_map(|part| part.split_once('=')).find(|(name, _)| name.eq_ignore_ascii_case("charset"));
    match charset.map(|(_, charset)| charset.trim_matches(['"', '\'']).to_ascii_lowercase()) {
        None => Ok(()),
        Some(charset) if matches!(charset.as_str(), "utf-8" | "utf8" | "us-ascii") => Ok(()),
        Some(_) => reject("the message must be in UTF-8"),
    }
}
