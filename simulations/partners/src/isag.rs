//! Simulated ISAG: the gateway between SPs and provinces. It relays SOAP messages unchanged, by the SP's number in their
//! header. It can also call Parlay X Payment as one of its SPs.
//!
//! ```text
//!  SP ─▶ POST /isag/services/{interface} ─▶ a node of the SP's province, with failover
//!  node ─▶ POST /isag/notifications ─▶ the SP's notification URL
//!  tester ─▶ PUT /simulator/isag/sps/{number}, POST /simulator/isag/sps/{number}/calls
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{post, put};
use axum::{Json, Router};
use mpss_client::{Client, Request};
use mpss_domain::{LogTime, ProvinceId};
use mpss_gateways::parlay_x::names::{CTCC_COMMON, Family, Interface, Namespaces};
use mpss_gateways::parlay_x::{REQUEST_HEADER, sp_password, time_stamp};
use mpss_gateways::soap::{Element, Envelope, XmlWriter, fault_of, in_envelope};
use mpss_runtime::Clock;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::faults::FaultInjector;
use crate::over_http;
use crate::recorder::{Party, Recorder, request_text, response_text};

/// The path at which the gateway receives a province's notifications for all SPs.
pub const NOTIFICATIONS_PATH: &str = "/isag/notifications";
/// Content type of SOAP 1.1.
const XML: &str = "text/xml; charset=utf-8";
/// Timeout of a relayed request. It exceeds the time for which a charge waits for the subscriber by default.
const RELAY_TIMEOUT: Duration = Duration::from_secs(90);

/// An SP behind the gateway.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IsagSp {
    /// Base URLs of the nodes that serve it.
    pub nodes: Vec<String>,
    /// Its `isag-md5` secret, for the calls that the gateway makes as this SP.
    #[serde(default)]
    pub secret: String,
    /// The URL to which its notifications are relayed.
    #[serde(default)]
    pub notification_url: String,
    /// The province of `nodes`, which names them in recorded messages.
    #[serde(skip)]
    pub province: Option<ProvinceId>,
}

/// An operation of Parlay X Payment.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct IsagCall {
    /// `chargeAmount`, `refundAmount`, `reserveAmount`, `chargeReservation` or `releaseReservation`.
    pub operation: String,
    /// The subscriber's number.
    pub msisdn: Option<String>,
    /// The reservation to charge or release.
    pub reservation: Option<String>,
    /// The amount in yuan.
    pub amount: Option<String>,
    /// The product; for a refund, the order or the reference of the charge.
    pub code: Option<String>,
    /// The SP's idempotency key.
    pub reference: String,
}

impl IsagCall {
    /// Returns the interface that has the operation.
    #[must_use]
    pub fn interface(&self) -> Interface {
        match self.operation.as_str() {
            "chargeAmount" | "refundAmount" => Interface::AmountCharging,
            _ => Interface::ReserveAmountCharging,
        }
    }

    /// Returns the SOAP message that the SP `number` sends at `now`, with China Telecom's header.
    #[must_use]
    pub fn message(&self, number: &str, secret: &str, now: LogTime) -> String {
        let stamp = time_stamp(now);
        let header = |header: &mut XmlWriter| {
            header.element(&format!("ctcc:{REQUEST_HEADER}"), &[("xmlns:ctcc", CTCC_COMMON)], |fields| {
                fields.leaf("spId", number);
                fields.leaf("spPassword", &sp_password(number, secret, &stamp));
                fields.leaf("timeStamp", &stamp);
                fields.leaf("transactionId", &self.reference);
            });
        };
        let namespace = Namespaces::served(Family::Ctcc).local(self.interface());
        in_envelope(Some(&header), |body| {
            body.element(&format!("n:{}", self.operation), &[("xmlns:n", &namespace)], |parts| {
                parts.leaf_of("n:endUserIdentifier", self.msisdn.as_ref().map(|to| format!("tel:{to}")).as_deref());
                parts.leaf_of("n:reservationIdentifier", self.reservation.as_deref());
                if self.operation == "releaseReservation" {
                    return;
                }
                parts.element("n:charge", &[], |charge| {
                    charge.leaf("description", &self.operation);
                    charge.leaf("currency", "CNY");
                    charge.leaf_of("amount", self.amount.as_deref());
                    charge.leaf_of("code", self.code.as_deref());
                });
                if self.operation != "reserveAmount" {
                    parts.leaf("n:referenceCode", &self.reference);
                }
            });
        })
    }
}

/// The outcome of an [`IsagCall`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct IsagOutcome {
    /// The code of the fault, such as `POL1000`; `None` after a success.
    pub fault: Option<String>,
    /// The text of the fault, or the result of the operation.
    pub text: String,
}

impl IsagOutcome {
    /// Parses a SOAP response. Returns `None` if it is none.
    #[must_use]
    pub fn read(message: &[u8]) -> Option<Self> {
        let body = Envelope::read(message).ok()?.body;
        let text = |name| body.child(name).and_then(Element::trimmed_text).map(str::to_owned);
        Some(Self {
            fault: text("faultcode"),
            text: text("faultstring").or_else(|| text("result")).unwrap_or_default(),
        })
    }
}

/// The HTTP status and the body of a SOAP response.
pub type SoapResponse = (u16, Bytes);

/// A simulated ISAG. Cheap to clone.
#[derive(Clone)]
pub struct IsagSimulator {
    /// Simulated faults and latency, in both directions.
    pub faults: Arc<FaultInjector>,
    /// Records the messages between the gateway and SPs, and its requests to nodes.
    pub recorder: Recorder,
    sps: Arc<Mutex<BTreeMap<String, IsagSp>>>,
    client: Client,
    clock: Arc<dyn Clock>,
}

impl std::fmt::Debug for IsagSimulator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IsagSimulator").field("sps", &self.sps.lock().len()).finish_non_exhaustive()
    }
}

impl IsagSimulator {
    /// Creates a gateway without SPs, which connects with the TLS settings of `http`.
    #[must_use]
    pub fn new(http: reqwest::ClientBuilder, seed: u64, clock: Arc<dyn Clock>) -> Self {
        let client = Client::with_http("isag", http.no_proxy()).with_attempt_timeout(RELAY_TIMEOUT);
        let faults = Arc::new(FaultInjector::new(seed));
        Self { faults, recorder: Recorder::default(), sps: Arc::default(), client, clock }
    }

    /// Adds or replaces the SP with this number.
    pub fn register(&self, number: &str, sp: IsagSp) {
        self.sps.lock().insert(number.to_owned(), sp);
    }

    /// Returns the gateway's endpoints and the test control endpoints.
    pub fn router(&self) -> Router {
        let routes = Router::new()
            .route("/isag/services/{interface}", post(receive_request))
            .route(NOTIFICATIONS_PATH, post(receive_notification))
            .route("/simulator/isag/sps/{number}", put(set_sp))
            .route("/simulator/isag/sps/{number}/calls", post(run_call))
            .with_state(self.clone());
        self.faults.router("/simulator/isag").merge(routes)
    }

    /// Passes an SP's request for `interface` to its province. An unknown SP or an unreachable province gives a fault.
    pub async fn relay_request(&self, interface: &str, message: Bytes) -> SoapResponse {
        let exchange = self.recorder.request(Party::Sp, Party::Isag, &request_text("POST", "", &message));
        let (status, body) = match self.sp_of(&message) {
            Some(sp) => {
                let receiver = Party::Province(sp.province.unwrap_or(ProvinceId::NATIONAL));
                self.relay(receiver, &sp.nodes, &format!("/isag/services/{interface}"), message).await
            }
            None => unknown_sp(),
        };
        exchange.respond(response_text(status, &body));
        (status, body)
    }

    async fn relay_notification(&self, message: Bytes) -> SoapResponse {
        match self.sp_of(&message).and_then(|sp| reqwest::Url::parse(&sp.notification_url).ok()) {
            Some(url) => self.relay(Party::Sp, &[url.origin().ascii_serialization()], url.path(), message).await,
            None => unknown_sp(),
        }
    }

    /// Returns the first response of the servers at `urls`.
    async fn relay(&self, receiver: Party, urls: &[String], path: &str, message: Bytes) -> SoapResponse {
        let text = request_text("POST", path, &message);
        let request = Request::new("POST", path).header("soapaction", "\"\"").body(XML, message);
        for url in urls {
            let exchange = self.recorder.request(Party::Isag, receiver, &text);
            if let Ok(response) = self.client.send_once(url, &request).await {
                exchange.respond(response_text(response.status, &response.file));
                return (response.status, response.file);
            }
        }
        fault("SVC0001", "A service error occurred. Error code is outcome_unknown")
    }

    fn sp_of(&self, message: &[u8]) -> Option<IsagSp> {
        let headers = Envelope::read(message).ok()?.headers;
        let number = headers.iter().find_map(|header| header.child("spId")?.trimmed_text())?;
        self.sps.lock().get(number).cloned()
    }

    /// Responds with the result of `relay`, which does not run if the request is lost or refused.
    async fn with_faults(&self, relay: impl Future<Output = SoapResponse>) -> Response {
        let faults = self.faults.draw();
        let is_relayed = !faults.lost && faults.refused.is_none();
        let (status, body) = if is_relayed { relay.await } else { fault("SVC1000", "No resources") };
        let status = StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_GATEWAY);
        over_http(faults, |_| (status, [(header::CONTENT_TYPE, XML)], body).into_response()).await
    }
}

fn fault(code: &str, text: &str) -> SoapResponse {
    (500, fault_of(code, text, |_| {}).into())
}

fn unknown_sp() -> SoapResponse {
    fault("POL0001", "A policy error occurred. Error code is sp_not_authenticated")
}

async fn receive_request(State(isag): State<IsagSimulator>, Path(interface): Path<String>, message: Bytes) -> Response {
    isag.with_faults(isag.relay_request(&interface, message)).await
}

async fn receive_notification(State(isag): State<IsagSimulator>, message: Bytes) -> Response {
    isag.with_faults(isag.relay_notification(message)).await
}

async fn set_sp(State(isag): State<IsagSimulator>, Path(number): Path<String>, Json(sp): Json<IsagSp>) -> StatusCode {
    isag.register(&number, sp);
    StatusCode::NO_CONTENT
}

async fn run_call(
    State(isag): State<IsagSimulator>,
    Path(number): Path<String>,
    Json(call): Json<IsagCall>,
) -> Response {
    let secret = isag.sps.lock().get(&number).map(|sp| sp.secret.clone());
    let Some(secret) = secret else { return (StatusCode::NOT_FOUND, "no SP has this number").into_response() };
    let message = call.message(&number, &secret, LogTime(isag.clock.real_ms()));
    let (status, body) = isag.relay_request(call.interface().name(), message.into()).await;
    match IsagOutcome::read(&body) {
        Some(outcome) => Json(outcome).into_response(),
        None => (StatusCode::BAD_GATEWAY, format!("the node responded with {status} and no SOAP")).into_response(),
    }
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::TokioClock;

    use super::*;

    #[tokio::test]
    async fn request_of_registered_sp_reaches_first_running_node_and_other_request_is_rejected() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let node = format!("http://{}", listener.local_addr().expect("bound"));
        let echo = Router::new().route("/isag/services/AmountCharging", post(async |message: Bytes| message));
        let (_serving, ended) = tokio::sync::watch::channel(false);
        tokio::spawn(crate::serve(listener, echo, ended));
        let isag = IsagSimulator::new(reqwest::Client::builder().tls_certs_only([]), 1, Arc::new(TokioClock::new()));
        let nodes = vec!["http://127.0.0.1:1".to_owned(), node];
        isag.register(
            "35100123",
            IsagSp { nodes, secret: String::new(), notification_url: String::new(), province: None },
        );

        let call = IsagCall { operation: "chargeAmount".to_owned(), ..IsagCall::default() };
        let message = |number| Bytes::from(call.message(number, "secret", LogTime(1_795_437_296_789)));
        assert_eq!(isag.relay_request("AmountCharging", message("35100123")).await, (200, message("35100123")));
        let (status, body) = isag.relay_request("AmountCharging", message("35100124")).await;
        let fault = IsagOutcome::read(&body).and_then(|outcome| outcome.fault);
        assert_eq!((status, fault.as_deref()), (500, Some("POL0001")));
    }
}
