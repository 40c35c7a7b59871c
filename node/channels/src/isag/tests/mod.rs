//! Tests of the ISAG router against a real replica, with scripted subscribers.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, Request as HttpRequest, StatusCode};
use http_body_util::BodyExt;
use mpss_config::Settings;
use mpss_core::caller::CallerRequest;
use mpss_core::context::Context;
use mpss_core::request_error::{RequestError, accepted};
use mpss_core::serving::ChargeRequest;
use mpss_domain::command::ReservedPart;
use mpss_domain::{AccountId, LogTime, Money, OrderId, ProductId, Refusal, Reply, Request as RequestId, Scope, SpId};
use mpss_gateways::isag_sps::{IsagSp, IsagSps};
use mpss_gateways::parlay_x::names::{Family, Interface, Namespaces, Version};
use mpss_gateways::parlay_x::sp_password;
use mpss_gateways::soap::{ENVELOPE, Element, Envelope};
use mpss_http::in_flight::InFlight;
use mpss_runtime::BoxFuture;
use mpss_test_province::proposals::proposals;
use mpss_test_province::{TestNode, guangdong, local};
use parking_lot::Mutex;
use tower::ServiceExt;
use zeroize::Zeroizing;

use super::purchases::{PurchaseStatus, Purchases};
use super::{router, router_with};

mod charges;
mod consent;
mod hostile;
mod refunds;
mod reservations;
mod send_sms;
mod served;
mod sms_notification;

const NUMBER: &str = "35100123";
const SECRET: &str = "secret";

/// The ISAG router of a one-replica province with one SP and one product.
struct Fixture {
    node: TestNode,
    router: Router,
    in_flight: InFlight,
    subscriber: Arc<FakePurchases>,
    account: AccountId,
    product: ProductId,
    next: Mutex<u64>,
}

/// [`Purchases`] with a scripted subscriber, on top of a real replica.
struct FakePurchases {
    context: Context,
    behavior: Mutex<Behavior>,
    /// The charges that were started, with their request ids.
    started: Mutex<Vec<(RequestId, ChargeRequest)>>,
    /// Reservations captured or released.
    ended: Mutex<Vec<(RequestId, OrderId, Option<ReservedPart>)>>,
    /// The result of every capture and release.
    ends: Mutex<Result<(), Refusal>>,
}

#[derive(Clone)]
enum Behavior {
    Yes,
    No(Refusal),
    /// No reply before the timeout.
    Nothing,
    /// No reply and no timeout.
    Never,
    /// Starting the purchase fails.
    StartFails(RequestError),
}

impl Purchases for FakePurchases {
    fn begin(&self, request: CallerRequest, charge: ChargeRequest) -> BoxFuture<'_, Result<Reply, RequestError>> {
        self.started.lock().push((id_of(&request), charge.clone()));
        Box::pin(async move {
            if let Behavior::StartFails(error) = self.behavior.lock().clone() {
                return Err(error);
            }
            // Proposed directly: the serving side would bind the request id to a password, and a charge has none.
            let order = mpss_domain::Purchase {
                msisdn: charge.msisdn,
                home: guangdong(),
                epoch: 1,
                location: guangdong(),
                product: charge.product,
                quantity: charge.quantity,
                amount: charge.amount,
                reference: charge.reference,
                account: mpss_domain::AccountSelector::Kind(mpss_domain::AccountKind::StoredValue),
                channel: mpss_domain::Channel::App,
                password_check: Some(mpss_domain::PasswordCheck {
                    verifier_version: 1,
                    matches: true,
                    by_owner: false,
                }),
                kind: mpss_domain::command::PurchaseKind::Plain,
            };
            accepted(self.context.propose(&request, mpss_domain::Command::PlaceOrder(order)).await?)
        })
    }

    fn decided(&self, _: OrderId, _: Duration) -> BoxFuture<'_, PurchaseStatus> {
        Box::pin(async move {
            let behavior = self.behavior.lock().clone();
            match behavior {
                Behavior::Yes => PurchaseStatus::Agreed,
                Behavior::No(refusal) => PurchaseStatus::Refused(refusal),
                Behavior::Nothing | Behavior::StartFails(_) => PurchaseStatus::Open,
                Behavior::Never => std::future::pending().await,
            }
        })
    }

    fn capture(
        &self,
        request: CallerRequest,
        order: OrderId,
        part: ReservedPart,
        _: Box<mpss_domain::OrderReference>,
    ) -> BoxFuture<'_, Result<Reply, RequestError>> {
        self.end(request, order, Some(part))
    }

    fn release(&self, request: CallerRequest, order: OrderId) -> BoxFuture<'_, Result<Reply, RequestError>> {
        self.end(request, order, None)
    }
}

/// Returns the id of a request.
fn id_of(request: &CallerRequest) -> RequestId {
    request.id.expect("an SP's request has an id")
}

impl FakePurchases {
    fn end(
        &self,
        request: CallerRequest,
        order: OrderId,
        part: Option<ReservedPart>,
    ) -> BoxFuture<'_, Result<Reply, RequestError>> {
        self.ended.lock().push((id_of(&request), order, part));
        let ends = *self.ends.lock();
        let reply = Reply { outcome: mpss_domain::Outcome::Order(order), index: 1, replayed: false };
        Box::pin(std::future::ready(ends.map(|()| reply).map_err(RequestError::refused)))
    }

    fn set_behavior(&self, behavior: Behavior) {
        *self.behavior.lock() = behavior;
    }
}

/// Two SPs; the second has no products.
struct TwoSps(SpId);
impl IsagSps for TwoSps {
    fn numbered(&self, number: &str) -> Option<IsagSp> {
        use mpss_domain::base::ids::IssuedId;
        let sp = match number {
            NUMBER => self.0,
            "35100124" => SpId::issue(LogTime(1_795_437_296_789), guangdong(), 9),
            _ => return None,
        };
        let secrets = vec![Zeroizing::new(SECRET.to_owned())];
        Some(IsagSp { number: number.to_owned(), sp, secrets, webhook_url: String::new() })
    }

    fn of(&self, _: SpId) -> Option<IsagSp> {
        None
    }
}

/// An HTTP response.
#[derive(Debug)]
struct SoapResponse {
    status: StatusCode,
    headers: HeaderMap,
    text: String,
}

impl SoapResponse {
    #[track_caller]
    fn body(&self) -> Element {
        Envelope::read(self.text.as_bytes()).unwrap_or_else(|error| panic!("{error}: {}", self.text)).body
    }

    /// Asserts that this is the success response of `operation` in `namespace`, and returns its body.
    #[track_caller]
    fn success(&self, operation: &str, namespace: &str) -> Element {
        assert_eq!(self.status, 200, "{}", self.text);
        assert_eq!(self.headers["content-type"], "text/xml; charset=utf-8");
        let body = self.body();
        assert_eq!((body.name, body.namespace.as_str()), (format!("{operation}Response"), namespace));
        self.body()
    }

    /// Asserts that this is a fault, and returns its code and variables.
    #[track_caller]
    fn fault(&self) -> (String, Vec<String>) {
        assert_eq!(self.status, 500, "{}", self.text);
        let body = self.body();
        assert_eq!((body.name.as_str(), body.namespace.as_str()), ("Fault", ENVELOPE), "{}", self.text);
        let code = body.child("faultcode").unwrap().trimmed_text().unwrap().to_owned();
        let Some(detail) = body.child("detail") else { return (code, Vec::new()) };
        let [exception] = detail.children.as_slice() else { panic!("{}", self.text) };
        assert_eq!(exception.name, if code.starts_with("POL") { "PolicyException" } else { "ServiceException" });
        assert_eq!(exception.child("messageId").unwrap().trimmed_text(), Some(code.as_str()));
        assert!(exception.children.iter().all(|part| part.namespace.is_empty()), "{}", self.text);
        let variables = exception
            .children_named("variables")
            .map(|value| value.trimmed_text().unwrap_or_default().to_owned())
            .collect();
        (code, variables)
    }

    /// Returns the fault's code and variables, separated by spaces.
    #[track_caller]
    fn fault_line(&self) -> String {
        let (code, variables) = self.fault();
        [vec![code], variables].concat().join(" ")
    }
}

impl Fixture {
    async fn open() -> Self {
        Self::open_with(|_| {}).await
    }

    /// Uses the production router, which really requests the subscriber's confirmation.
    async fn open_served(change: impl FnOnce(&mut Settings)) -> Self {
        let mut fixture = Self::open_with(|_| {}).await;
        let mut context = fixture.node.context.clone();
        let mut settings = (*context.settings).clone();
        change(&mut settings);
        context.settings = Arc::new(settings);
        let sp = fixture.node.context.replica.read(|state| state.product(fixture.product).unwrap().terms().sp);
        (fixture.router, fixture.in_flight) = router(context, fixture.node.serving.clone(), Arc::new(TwoSps(sp)));
        fixture
    }

    async fn open_with(change: impl FnOnce(&mut Settings)) -> Self {
        let node = TestNode::start().await;
        let account = node.open(local(1), Money::yuan(50)).await;
        let product = node.product(Scope::Local).await;
        let sp = node.context.replica.read(|state| state.product(product).unwrap().terms().sp);
        let mut context = node.context.clone();
        let mut settings = (*context.settings).clone();
        change(&mut settings);
        context.settings = Arc::new(settings);
        let subscriber = Arc::new(FakePurchases {
            context: node.context.clone(),
            behavior: Mutex::new(Behavior::Yes),
            started: Mutex::default(),
            ended: Mutex::default(),
            ends: Mutex::new(Ok(())),
        });
        let (router, in_flight) = router_with(context, node.serving.clone(), Arc::new(TwoSps(sp)), subscriber.clone());
        Self { node, router, in_flight, subscriber, account, product, next: Mutex::new(0) }
    }

    /// Returns a valid header that has not been used before.
    fn header(&self) -> String {
        self.header_of(NUMBER, "")
    }

    fn header_of(&self, number: &str, more: &str) -> String {
        let mut next = self.next.lock();
        *next += 1;
        // The transaction id makes each header unique.
        let stamp = stamp(self.node.context.env.clock.wall_ms());
        let transaction = if more.contains("transactionId") {
            String::new()
        } else {
            format!("<transactionId>T{next}</transactionId>")
        };
        format!(
            "<h:RequestSOAPHeader xmlns:h='http://www.chinatelecom.com.cn/schema/ctcc/common/v2_1'><h:spId>{number}</h:spId>\
             <h:spPassword>{}</h:spPassword><h:timeStamp>{stamp}</h:timeStamp>{transaction}{more}</h:RequestSOAPHeader>",
            sp_password(number, SECRET, &stamp)
        )
    }

    async fn send(&self, interface: &str, message: impl Into<Vec<u8>>) -> SoapResponse {
        let request = HttpRequest::builder()
            .method("POST")
            .uri(format!("/isag/services/{interface}"))
            .header("content-type", "text/xml; charset=utf-8")
            .header("soapaction", "\"\"");
        self.send_request(request.body(Body::from(message.into())).unwrap()).await
    }

    async fn send_request(&self, request: HttpRequest<Body>) -> SoapResponse {
        let response = self.router.clone().oneshot(request).await.unwrap();
        let (parts, body) = response.into_parts();
        let bytes = body.collect().await.unwrap().to_bytes();
        SoapResponse { status: parts.status, headers: parts.headers, text: String::from_utf8(bytes.to_vec()).unwrap() }
    }

    /// Calls an operation in the default namespaces.
    async fn call(&self, interface: Interface, operation: &str, parts: &str) -> SoapResponse {
        let message = message(Namespaces::served(Family::ParlayX), interface, operation, &self.header(), parts);
        self.send(interface.name(), message).await
    }

    /// Charges the first subscriber.
    async fn charges(&self, reference: &str, charge: &str) -> SoapResponse {
        self.call(Interface::AmountCharging, "chargeAmount", &parts(reference, charge)).await
    }

    fn code(&self) -> String {
        format!("<code>{}</code>", self.product)
    }

    fn balance(&self) -> Money {
        let find = |state: &mpss_domain::State| state.account(self.account).unwrap().available;
        self.node.context.replica.read(find)
    }
}

fn parts(reference: &str, charge: &str) -> String {
    let user = format!("<l:endUserIdentifier>tel:86{}</l:endUserIdentifier>", local(1));
    format!(
        "{user}<l:charge><description>一张票</description>{charge}</l:charge><l:referenceCode>{reference}</l:referenceCode>"
    )
}

fn message(names: Namespaces, interface: Interface, operation: &str, header: &str, parts: &str) -> String {
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?><e:Envelope xmlns:e='{ENVELOPE}' xmlns:l='{}'>\
         <e:Header>{header}</e:Header><e:Body><l:{operation}>{parts}</l:{operation}></e:Body></e:Envelope>",
        names.local(interface)
    )
}

/// Formats a time as `MMDDHHMMSS` in China Standard Time.
fn stamp(wall_ms: u64) -> String {
    LogTime(wall_ms).month_to_second_in_china().iter().map(|part| format!("{part:02}")).collect()
}
