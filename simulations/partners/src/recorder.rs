//! Records the messages that provinces and simulated systems exchange, at the place where they are sent or received.
//!
//! A message is kept as one line of text. The line takes only listed fields from a body, and every run of six or more
//! digits in it is masked, except in an id, so it contains no password, code, PIN, phone number or card number.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{StatusCode, Uri};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use mpss_domain::ProvinceId;
use mpss_formats::amount::yuan;
use mpss_gateways::smsc_client::ShortMessage;
use mpss_gateways::soap::{Element, Envelope};
use mpss_runtime::Clock;
use parking_lot::Mutex;
use serde_json::Value;

/// The fields of a JSON or SOAP body whose values a line shows.
const SHOWN: [&str; 11] = [
    "operation",
    "kind",
    "account_kind",
    "result",
    "status",
    "code",
    "reason",
    "amount",
    "text",
    "faultcode",
    "variables",
];
/// The fields of a JSON body that contain more fields to show.
const NESTED: [&str; 3] = ["webhooks", "results", "result"];
/// Length of the shortest secret, in digits.
const SECRET_DIGITS_MIN: usize = 6;
/// Length of the time in an id such as `O20260101120000000-44-00001`, in digits.
const ID_TIME_DIGITS: usize = 17;
/// Maximum size of a recorded HTTP body, in bytes.
const BODY_BYTES_MAX: usize = 8 << 20;

/// The sender or the receiver of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Party {
    /// A subscriber.
    Subscriber,
    /// A staff user or an agent.
    Staff,
    /// A province or the national platform.
    Province(ProvinceId),
    /// The ISAG.
    Isag,
    /// The ISMP.
    Ismp,
    /// A bank.
    Bank,
    /// The voice gateway.
    VoiceGateway,
    /// The UPP.
    Upp,
    /// The SMSC.
    Smsc,
    /// A service provider.
    Sp,
}

/// A recorded message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordedMessage {
    /// The monotonic time of the recorder's clock, in ms.
    pub at_ms: u64,
    /// The sender.
    pub from: Party,
    /// The receiver.
    pub to: Party,
    /// A summary of the content.
    pub text: String,
    /// `true` for a response.
    pub is_response: bool,
    /// `true` for a response that was not delivered.
    pub is_lost: bool,
}

struct Recording {
    clock: Arc<dyn Clock>,
    accounts: BTreeMap<String, ProvinceId>,
    messages: Mutex<Vec<RecordedMessage>>,
    open_exchanges: AtomicUsize,
}

/// A recorder of messages. Clones share the recording; the default records nothing.
#[derive(Clone, Default)]
pub struct Recorder(Option<Arc<Recording>>);

impl std::fmt::Debug for Recorder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Recorder").field(&self.is_on()).finish()
    }
}

impl Recorder {
    /// Creates a recorder. `accounts` has the names under which provinces are known at the bank and the SMSC.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>, accounts: BTreeMap<String, ProvinceId>) -> Self {
        Self(Some(Arc::new(Recording {
            clock,
            accounts,
            messages: Mutex::default(),
            open_exchanges: AtomicUsize::new(0),
        })))
    }

    /// Returns `true` unless this is the default recorder.
    #[must_use]
    pub const fn is_on(&self) -> bool {
        self.0.is_some()
    }

    /// Returns the province with this ISO 8583 institution code or SMSC account.
    pub(crate) fn owner_of(&self, account: &str) -> Option<Party> {
        self.0.as_ref()?.accounts.get(account).copied().map(Party::Province)
    }

    /// Records a message whose acknowledgement is not recorded.
    pub fn message(&self, from: Party, to: Party, text: &str) {
        self.push((from, to), text, false, false);
    }

    /// Records a request.
    pub fn request(&self, from: Party, to: Party, text: &str) -> Exchange {
        self.message(from, to, text);
        if let Some(recording) = &self.0 {
            recording.open_exchanges.fetch_add(1, Ordering::SeqCst);
        }
        Exchange { recorder: self.clone(), client: from, server: to, response: None }
    }

    /// Returns `true` if no request awaits its response.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.0.as_ref().is_none_or(|recording| recording.open_exchanges.load(Ordering::SeqCst) == 0)
    }

    /// Removes and returns the messages, oldest first.
    #[must_use]
    pub fn take(&self) -> Vec<RecordedMessage> {
        self.0.as_ref().map(|recording| std::mem::take(&mut *recording.messages.lock())).unwrap_or_default()
    }

    fn push(&self, (from, to): (Party, Party), text: &str, is_response: bool, is_lost: bool) {
        let Some(recording) = &self.0 else { return };
        let mut messages = recording.messages.lock();
        let at_ms = recording.clock.monotonic().as_millis() as u64;
        messages.push(RecordedMessage { at_ms, from, to, text: masked(text), is_response, is_lost });
    }

    /// Makes the HTTP simulator of `party` also serve each of `provinces` below its [`path_prefix`], and records the
    /// requests there.
    pub fn tap(&self, router: Router, party: Party, provinces: &[ProvinceId]) -> Router {
        provinces.iter().filter(|_| self.is_on()).fold(router.clone(), |all, province| {
            let recording = from_fn_with_state((self.clone(), Some(*province), party), record_http);
            all.merge(Router::new().nest(&path_prefix(*province), router.clone()).layer(recording))
        })
    }

    /// Records the JSON webhooks that the SP simulator receives. They name their sender.
    pub fn tap_webhooks(&self, router: Router) -> Router {
        let state = (self.clone(), None::<ProvinceId>, Party::Sp);
        if self.is_on() { router.layer(from_fn_with_state(state, record_http)) } else { router }
    }
}

/// Returns the path below which a [tapped](Recorder::tap) simulator serves `province`. Most requests do not
/// otherwise name their sender.
#[must_use]
pub fn path_prefix(province: ProvinceId) -> String {
    format!("/from/{province}")
}

/// A recorded request. If it is dropped without a response, the response is recorded as lost.
#[derive(Debug)]
#[must_use]
pub struct Exchange {
    recorder: Recorder,
    client: Party,
    server: Party,
    response: Option<String>,
}

impl Exchange {
    /// Records the response.
    pub fn respond(mut self, text: String) {
        self.response = Some(text);
        drop(self);
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        let text = self.response.as_deref();
        self.recorder.push((self.server, self.client), text.unwrap_or("no response"), true, text.is_none());
        if let Some(recording) = &self.recorder.0 {
            recording.open_exchanges.fetch_sub(1, Ordering::SeqCst);
        }
    }
}

/// The target of a request with its [`path_prefix`], which its signature covers.
#[derive(Clone)]
pub(crate) struct FullTarget(pub(crate) Uri);

async fn record_http(
    State((recorder, province, party)): State<(Recorder, Option<ProvinceId>, Party)>,
    request: Request,
    next: Next,
) -> Response {
    let (mut parts, body) = request.into_parts();
    let Ok(body) = to_bytes(body, BODY_BYTES_MAX).await else { return StatusCode::BAD_REQUEST.into_response() };
    let Some(province) = province.or_else(|| webhook_sender(&body)) else {
        return next.run(Request::from_parts(parts, Body::from(body))).await;
    };
    let path = parts.uri.path().replacen(&path_prefix(province), "", 1);
    let text = request_text(parts.method.as_str(), &path, &body);
    let exchange = recorder.request(Party::Province(province), party, &text);
    let target = FullTarget(parts.uri.clone());
    parts.extensions.insert(target);
    let (parts, body) = next.run(Request::from_parts(parts, Body::from(body))).await.into_parts();
    let body = to_bytes(body, BODY_BYTES_MAX).await.unwrap_or_default();
    exchange.respond(response_text(parts.status.as_u16(), &body));
    Response::from_parts(parts, Body::from(body))
}

fn webhook_sender(body: &[u8]) -> Option<ProvinceId> {
    serde_json::from_slice::<Value>(body).ok()?["webhooks"][0]["serving_province"].as_str()?.parse().ok()
}

/// Summarizes an HTTP request. Path segments with ids become `…`, and a SOAP operation replaces the method and path.
#[must_use]
pub fn request_text(method: &str, target: &str, body: &[u8]) -> String {
    let is_id = |segment: &str| segment.bytes().filter(u8::is_ascii_digit).count() > 1;
    let segments = target.split('?').next().unwrap_or_default().split('/');
    let path: Vec<_> = segments.map(|segment| if is_id(segment) { "…" } else { segment }).collect();
    let words =
        soap_words(body).unwrap_or_else(|| [vec![method.to_owned(), path.join("/")], json_words(body)].concat());
    words.join(" ")
}

/// Summarizes an HTTP response.
#[must_use]
pub fn response_text(status: u16, body: &[u8]) -> String {
    [vec![status.to_string()], soap_words(body).unwrap_or_else(|| json_words(body))].concat().join(" ")
}

fn json_words(body: &[u8]) -> Vec<String> {
    fn collect(value: &Value, words: &mut Vec<String>) {
        for item in value.as_array().into_iter().flatten() {
            collect(item, words);
        }
        words.extend(SHOWN.iter().filter_map(|field| value[*field].as_str()).map(str::to_owned));
        words.extend(value["amount_fen"].as_i64().map(yuan));
        for inner in NESTED.iter().filter_map(|field| value.get(*field)) {
            collect(inner, words);
        }
    }
    let mut words = Vec::new();
    collect(&serde_json::from_slice::<Value>(body).unwrap_or_default(), &mut words);
    words
}

fn soap_words(body: &[u8]) -> Option<Vec<String>> {
    fn collect(element: &Element, words: &mut Vec<String>) {
        // In Parlay X, `code` is an id and `text` a message template.
        if SHOWN.contains(&element.name.as_str()) && !["code", "text"].contains(&element.name.as_str()) {
            words.extend(element.trimmed_text().map(str::to_owned));
        }
        for child in &element.children {
            collect(child, words);
        }
    }
    let operation = Envelope::read(body).ok()?.body;
    let mut words = vec![operation.name.clone()];
    collect(&operation, &mut words);
    Some(words)
}

/// Returns `operation`, followed by the position of `message` if it is a segment of a long SMS.
#[must_use]
pub fn submission_text(operation: &str, message: &ShortMessage) -> String {
    // The header starts with its length, and ends with the number of segments and the number of this one.
    let header = message.bytes.first().and_then(|length| message.bytes.get(..=usize::from(*length)));
    match header {
        Some([.., count, number]) if message.is_part => format!("{operation} segment {number}/{count}"),
        _ => operation.to_owned(),
    }
}

/// Replaces each run of digits that is long enough to be a secret.
fn masked(text: &str) -> String {
    let mut shown = String::new();
    for piece in text.split_inclusive(|letter: char| !letter.is_ascii_digit()) {
        let rest = piece.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let digits = piece.len() - rest.len();
        let is_in_id =
            digits == ID_TIME_DIGITS && rest == "-" && shown.ends_with(|letter: char| letter.is_ascii_uppercase());
        if digits >= SECRET_DIGITS_MIN && !is_in_id {
            shown.extend(["******", rest]);
        } else {
            shown.push_str(piece);
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use axum::routing::post;
    use mpss_runtime::real::TokioClock;
    use tower::ServiceExt;

    use super::*;

    fn recorder() -> Recorder {
        Recorder::new(Arc::new(TokioClock::new()), BTreeMap::new())
    }

    #[tokio::test]
    async fn tapped_request_is_recorded_without_secrets_and_control_request_is_not() {
        let (recorder, province) = (recorder(), ProvinceId::new(44).expect("Guangdong"));
        let router =
            recorder.tap(Router::new().route("/calls/{id}", post(async |body: String| body)), Party::Ismp, &[province]);
        let body = r#"{"payment_password": "secret", "text": "YE 482913 6222020200112230", "amount_fen": 250}"#;
        for path in ["/calls/C17", "/from/44/calls/C17"] {
            let request = axum::http::Request::post(path).body(Body::from(body)).expect("a request");
            let response = router.clone().oneshot(request).await.expect("a response");
            assert_eq!(to_bytes(response.into_body(), BODY_BYTES_MAX).await.expect("a body"), body);
        }
        let lines: Vec<_> = recorder.take().into_iter().map(|message| (message.from, message.text)).collect();
        let expected = [
            (Party::Province(province), "POST /calls/… YE ****** ****** 2.50".to_owned()),
            (Party::Ismp, "200 YE ****** ****** 2.50".to_owned()),
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn id_of_order_is_not_masked() {
        assert_eq!(masked("O20260101120000000-44-00001 CZ20260101120000000"), "O20260101120000000-44-00001 CZ******");
    }

    #[tokio::test]
    async fn abandoned_request_is_recorded_with_lost_response() {
        let recorder = recorder();
        let exchange = recorder.request(Party::Sp, Party::Isag, "chargeAmount");
        assert!(!recorder.is_idle());
        drop(exchange);
        let lost: Vec<_> = recorder.take().iter().map(|message| (message.to, message.is_lost)).collect();
        assert_eq!((lost, recorder.is_idle()), (vec![(Party::Isag, false), (Party::Sp, true)], true));
    }
}
