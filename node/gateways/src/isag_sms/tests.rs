//! Tests of the SMS client against a scripted ISAG.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::collections::VecDeque;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use mpss_domain::{EffectId, LogTime, ProvinceId};
use mpss_runtime::real::TokioClock;
use parking_lot::Mutex;

use super::super::smsc_client::message_name;
use super::*;
use crate::soap::fault_of;

/// The ISAG's response to the next message.
enum ScriptedResponse {
    Reply(StatusCode, String),
    /// The connection is dropped without a complete response.
    Disconnect,
}

#[derive(Clone, Default)]
struct Isag(Arc<Mutex<Script>>);

#[derive(Default)]
struct Script {
    next: VecDeque<ScriptedResponse>,
    requests: Vec<(HeaderMap, String)>,
}

async fn respond(State(isag): State<Isag>, headers: HeaderMap, body: String) -> Response {
    let mut inside = isag.0.lock();
    inside.requests.push((headers, body));
    match inside.next.pop_front() {
        Some(ScriptedResponse::Reply(status, text)) => (status, text).into_response(),
        Some(ScriptedResponse::Disconnect) | None => {
            let broken = futures::stream::once(std::future::ready(Err::<&[u8], _>(std::io::Error::other("cut"))));
            axum::body::Body::from_stream(broken).into_response()
        }
    }
}

struct Fixture {
    isag: Isag,
    gateway: IsagSms,
}

fn sms() -> WholeSms {
    let name = message_name(ProvinceId::new(44).unwrap(), LogTime(1_795_437_296_789), EffectId(77));
    WholeSms { to: Msisdn::new(18_900_000_001).unwrap(), text: "您 <好> & 7".into(), name }
}

fn fault(code: &str, variable: &str) -> ScriptedResponse {
    let kind = if code.starts_with("POL") { "PolicyException" } else { "ServiceException" };
    let text = fault_of("soapenv:Server", "it is so", |fault| {
        fault.element("detail", &[], |detail| {
            let space = [("xmlns:c", "http://www.csapi.org/schema/parlayx/common/v2_1")];
            detail.element(&format!("c:{kind}"), &space, |exception| {
                exception.leaf("messageId", code);
                exception.leaf("text", "it is so");
                exception.leaf("variables", variable);
            });
        });
    });
    ScriptedResponse::Reply(StatusCode::INTERNAL_SERVER_ERROR, text)
}

fn success(operation: &str, inside: &str) -> ScriptedResponse {
    let text = format!(
        "<e:Envelope xmlns:e='http://schemas.xmlsoap.org/soap/envelope/'><e:Body>\
         <{operation}Response xmlns='http://www.chinatelecom.com.cn/schema/ctcc/sms/send/v2_1/local'>{inside}\
         </{operation}Response></e:Body></e:Envelope>"
    );
    ScriptedResponse::Reply(StatusCode::OK, text)
}

impl Fixture {
    async fn open() -> Self {
        let isag = Isag::default();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/SendSms", listener.local_addr().unwrap());
        let router = Router::new().route("/SendSms", post(respond)).with_state(isag.clone());
        let _served = tokio::spawn(async move { axum::serve(listener, router).await });
        Self::to(url, isag)
    }

    fn to(url: String, isag: Isag) -> Self {
        let options = IsagSmsOptions {
            url,
            sp_number: "35100144".into(),
            secret: Zeroizing::new("between-us".into()),
            product_id: "135100144000000000001".into(),
            source: "11888".into(),
            ctcc: true,
            notify_url: "http://10.44.0.1:8080/isag/services/SmsNotification".into(),
            refuses_known_correlators: true,
        };
        let gateway =
            IsagSms::new(crate::client(Duration::from_secs(10)).unwrap(), options, Arc::new(TokioClock::new()));
        Self { isag, gateway }
    }

    async fn submit_with(&self, next: ScriptedResponse) -> Result<SubmitResult, ExchangeError> {
        self.isag.0.lock().next.push_back(next);
        self.gateway.submit(Submission::WholeSms(sms())).await
    }

    async fn query_with(&self, next: ScriptedResponse) -> Result<ReceiptStatus, ExchangeError> {
        self.isag.0.lock().next.push_back(next);
        self.gateway.query(String::new(), "request-7".into()).await
    }

    fn last(&self) -> (HeaderMap, Envelope) {
        let inside = self.isag.0.lock();
        let (headers, text) = inside.requests.last().unwrap();
        (headers.clone(), Envelope::read(text.as_bytes()).unwrap())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn send_sms_uses_ctcc_namespaces_and_requests_receipt() {
    let fixture = Fixture::open().await;
    let submitted = fixture.submit_with(success("sendSms", "<result>request-7</result>")).await;
    assert_eq!(submitted, Ok(SubmitResult::Accepted("request-7".into())));
    let (headers, envelope) = fixture.last();
    assert_eq!(
        (headers["content-type"].as_bytes(), headers["soapaction"].as_bytes()),
        (&b"text/xml; charset=utf-8"[..], &b"\"\""[..])
    );
    let [header] = envelope.headers.as_slice() else { panic!("one header") };
    let field = |name| header.child(name).and_then(Element::trimmed_text).unwrap().to_owned();
    assert_eq!((header.name.as_str(), header.namespace.as_str()), (REQUEST_HEADER, CTCC_COMMON));
    assert_eq!(
        (field("spId"), field("productId"), field("SAN")),
        ("35100144".into(), "135100144000000000001".into(), "11888".into())
    );
    assert_eq!(field("spPassword"), sp_password("35100144", "between-us", &field("timeStamp")));
    assert_eq!(field("transactionId"), sms().name);
    let body = envelope.body;
    let local = "http://www.chinatelecom.com.cn/schema/ctcc/sms/send/v2_1/local";
    assert_eq!((body.name.as_str(), body.namespace.as_str()), ("sendSms", local));
    let names: Vec<_> = body.children.iter().map(|child| (child.name.as_str(), child.namespace == local)).collect();
    assert_eq!(names, [("addresses", true), ("senderName", true), ("message", true), ("receiptRequest", true)]);
    assert_eq!(body.child("addresses").unwrap().trimmed_text(), Some("tel:8618900000001"));
    assert_eq!(body.child("message").unwrap().text, "您 <好> & 7");
    let reference = body.child("receiptRequest").unwrap();
    let part = |name| reference.child(name).and_then(Element::trimmed_text).unwrap();
    assert_eq!(part("endpoint"), "http://10.44.0.1:8080/isag/services/SmsNotification");
    assert_eq!((part("interfaceName"), part("correlator")), ("SmsNotification", sms().name.as_str()));
}

#[tokio::test(flavor = "multi_thread")]
async fn fault_scope_determines_submit_result() {
    let fixture = Fixture::open().await;
    let refused = |reason: &str| Ok(SubmitResult::Refused(reason.to_owned()));
    for (code, variable, expected) in [
        // Duplicate correlator: the ISAG already has the SMS.
        ("SVC0005", "correlator", Ok(SubmitResult::Accepted(sms().name))),
        ("SVC0004", "addresses", refused("SVC0004 addresses")),
        ("SVC0002", "message", refused("SVC0002 message")),
        ("SVC0280", "", refused("SVC0280")),
        ("POL0002", "tel:8618900000001", refused("POL0002 tel:8618900000001")),
        ("POL1010", "service", refused("POL1010 service")),
        // Faults about the sender are retried: a wrong secret must not lose a province's SMS.
        ("SVC0002", "spPassword", Ok(SubmitResult::Busy)),
        ("POL0001", "not_authenticated", Ok(SubmitResult::Busy)),
        ("POL1010", "sp_suspended", Ok(SubmitResult::Busy)),
        ("SVC1000", "", Ok(SubmitResult::Busy)),
        ("SVC0283", "", Ok(SubmitResult::Busy)),
        // Unspecified errors: the SMS may have been accepted.
        ("SVC0001", "timeout", Err(ExchangeError::Unknown)),
        ("ns1:Whatever", "", Err(ExchangeError::Unknown)),
    ] {
        assert_eq!(fixture.submit_with(fault(code, variable)).await, expected, "{code} {variable}");
    }
    // A fault without `detail` has only `faultcode`, which may carry a prefix.
    for (code, expected) in [
        ("SVC0005", Ok(SubmitResult::Accepted(sms().name))),
        ("ns0:SVC0004", refused("SVC0004")),
        ("soapenv:Server", Err(ExchangeError::Unknown)),
    ] {
        let bare = fault_of(code, "it is so", |_| {});
        assert_eq!(
            fixture.submit_with(ScriptedResponse::Reply(StatusCode::INTERNAL_SERVER_ERROR, bare)).await,
            expected,
            "{code}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_response_leaves_outcome_unknown() {
    let fixture = Fixture::open().await;
    for next in [
        ScriptedResponse::Disconnect,
        ScriptedResponse::Reply(StatusCode::OK, "<html/>".into()),
        ScriptedResponse::Reply(StatusCode::OK, String::new()),
        ScriptedResponse::Reply(StatusCode::SERVICE_UNAVAILABLE, "later".into()),
        success("sendLogo", "<result>r</result>"),
    ] {
        assert_eq!(fixture.submit_with(next).await, Err(ExchangeError::Unknown));
    }
    // Without a request identifier, the correlator is used.
    assert_eq!(fixture.submit_with(success("sendSms", "")).await, Ok(SubmitResult::Accepted(sms().name)));
    // A refused connection means that the SMS was certainly not sent.
    let closed = mpss_runtime::testing::ReservedPort::new().unwrap();
    let url = format!("http://{}/SendSms", closed.address());
    let unreachable = Fixture::to(url, Isag::default());
    assert_eq!(unreachable.gateway.submit(Submission::WholeSms(sms())).await, Err(ExchangeError::NotSent));
}

#[tokio::test(flavor = "multi_thread")]
async fn status_query_maps_delivery_statuses() {
    let fixture = Fixture::open().await;
    let status = |text: &str| {
        success(
            "getSmsDeliveryStatus",
            &format!("<result><address>tel:18900000001</address><deliveryStatus>{text}</deliveryStatus></result>"),
        )
    };
    let failed = |reason: &str| ReceiptStatus::Failed { reason: reason.into() };
    for (text, expected) in [
        ("DeliveredToTerminal", ReceiptStatus::Delivered),
        ("DeliveredToNetwork", ReceiptStatus::EnRoute),
        ("MessageWaiting", ReceiptStatus::EnRoute),
        ("DeliveryImpossible", failed("DeliveryImpossible")),
        ("Insufficient_Balance", failed("AuthPriceFailed")),
        ("DeliveryUncertain", ReceiptStatus::Unknown),
        ("Perhaps", ReceiptStatus::Unknown),
    ] {
        assert_eq!(fixture.query_with(status(text)).await, Ok(expected), "{text}");
    }
    assert_eq!(fixture.last().1.body.child("requestIdentifier").unwrap().trimmed_text(), Some("request-7"));
    assert_eq!(fixture.query_with(fault("SVC0002", "requestIdentifier")).await, Ok(ReceiptStatus::Unknown));
    assert_eq!(fixture.query_with(fault("SVC1000", "")).await, Err(ExchangeError::Unknown));
    assert_eq!(fixture.query_with(ScriptedResponse::Disconnect).await, Err(ExchangeError::Unknown));
    assert_eq!(fixture.gateway.cancel(String::new(), sms().to).await, Ok(CancelResult::Unsupported));
}
