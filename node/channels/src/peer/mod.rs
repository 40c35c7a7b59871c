//! The inter-province API: `/peer/v1/…`, version 1 of [`mpss_routing::wire`].
//!
//! | request | is | answer |
//! |---|---|---|
//! | `POST /peer/v1/payments` | debit at home | done, held, refused |
//! | `GET /peer/v1/payments/{id}` | what became of it | fate |
//! | `POST /peer/v1/payments/{id}/capture` | take what is held | done, refused |
//! | `POST /peer/v1/payments/{id}/reversal` | reverse, even what was never seen | done, refused |
//! | `POST /peer/v1/payments/{id}/refunds` | give back | done, refused |
//! | `POST /peer/v1/transfers` | credit a transfer | done, refused |
//! | `POST /peer/v1/awards` | take a prize for a winner | done, refused |
//! | `POST /peer/v1/payment-codes` | whose is a code that somebody presents | code_of, refused |
//! | `GET /peer/v1/seal-key` | what are passwords sealed to | seal_key |
//! | `GET /peer/v1/clearing/{day}`, `…/buckets/{n}` | the lines that the caller asked for | digests, lines |
//! | `GET /peer/v1/position-reports/{day}` | what is unposted; for the national platform | sums |
//! | `GET /peer/v1/positions/{day}` | at the platform: what is the caller to post | positions, `null` |
//! | `POST /peer/v1/certificates` | at the platform: countersign | a signature |
//!
//! Under mutual TLS a province speaks for itself alone: `serving` and the issuer of every id must be the province of its
//! certificate, else 403 `not_your_province`.
//!
//! Every message names what it is about, so sending it again does no harm. A refusal is an answer; a
//! problem says either that surely nothing happened (429, 503) or that nobody knows (504). The two
//! must never be confused: the other province decides by them whether to ask again or to reverse.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{FromRequest, RawPathParams, Request, State};
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method};
use axum::response::Response;
use axum::routing::{get, post};
use bytes::Bytes;
use mpss_core::accounting::close::certify;
use mpss_core::caller::{Caller, Proof, Who};
use mpss_core::context::Context;
use mpss_core::home::{Home, PrizeToTake};
use mpss_core::request_error::RequestError;
use mpss_core::staff::checkpoints;
use mpss_domain::base::ids::{AnyId, IssuedId};
use mpss_domain::base::time::IdError;
use mpss_domain::command;
use mpss_domain::fulfilment::bills::BillCustomer;
use mpss_domain::fulfilment::payment_codes::Presenter;
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{
    AccountSelector, AwardId, Money, OrderId, Outcome, PasswordVerdict, PaymentId, PaymentStatus, ProvinceId, RefundId,
    Reply, ReversalId, Scope, TransferId,
};
use mpss_http::guard::{Guard, GuardParts};
use mpss_http::in_flight::InFlight;
use mpss_http::pacer::Pacer;
use mpss_http::rate_limit::Rates;
use mpss_http::route_metrics::RouteMetrics;
use mpss_http::validation::{field, json, text};
use mpss_http::whole_body::{BodyBounds, whole_body};
use mpss_http::{EdgeCode, Problem};
use mpss_routing::notes;
use mpss_routing::wire::{
    self, AwardMessage, CaptureMessage, CodeMessage, CodeOwnerMessage, MESSAGE_BYTES_MAX, PaymentFate, PaymentMessage,
    PeerAnswer, PeerResult, RefundMessage, ReversalMessage, SealedPasswordMessage, TransferMessage,
};
use mpss_runtime::NodeName;
use mpss_secrets::code_digits::CodeDigits;
use mpss_secrets::password::PaymentPassword;
use mpss_secrets::seal::{Binding, NotOpened};
use mpss_secrets::sp_digest::as_named_by;
use serde::Deserialize;

use self::days::{About, Dated};

mod close;
mod days;
pub mod directory;
pub mod forwarded;
mod signature;
mod witness;

const PAYMENTS: &str = "/peer/v1/payments";
const PAYMENT: &str = "/peer/v1/payments/{id}";
const CAPTURE: &str = "/peer/v1/payments/{id}/capture";
const REVERSAL: &str = "/peer/v1/payments/{id}/reversal";
const REFUNDS: &str = "/peer/v1/payments/{id}/refunds";
const TRANSFERS: &str = "/peer/v1/transfers";
const AWARDS: &str = "/peer/v1/awards";
const CODES: &str = "/peer/v1/payment-codes";
const SEAL_KEY: &str = "/peer/v1/seal-key";

/// Shared state of the inter-province API's handlers.
#[derive(Clone)]
struct PeerDoor {
    context: Context,
    home: Home,
    body_deadline: Duration,
    /// The rate of each province.
    rates: Arc<Rates>,
}

type Answer = Result<Response, Problem>;

/// The inter-province API of a node, and what counts its requests.
pub fn router(context: Context, home: Home) -> (Router, InFlight) {
    let door = &context.settings.door;
    let body_deadline = Duration::from_millis(door.header_deadline_ms);
    let routes = [
        (PAYMENTS, Method::POST),
        (PAYMENT, Method::GET),
        (CAPTURE, Method::POST),
        (REVERSAL, Method::POST),
        (REFUNDS, Method::POST),
        (TRANSFERS, Method::POST),
        (AWARDS, Method::POST),
        (CODES, Method::POST),
        (SEAL_KEY, Method::GET),
        (close::CLEARING, Method::GET),
        (close::BUCKETS, Method::GET),
        (close::REPORT, Method::GET),
        (close::POSITIONS, Method::GET),
        (certify::PATH, Method::POST),
        (checkpoints::PATH, Method::POST),
        (directory::LIST_PATH, Method::POST),
        (directory::PATH, Method::POST),
        (directory::PROBE_PATH, Method::POST),
    ];
    let in_flight = InFlight::new(door.requests_in_flight_max);
    let guard = Guard(Arc::new(GuardParts {
        clock: Arc::clone(&context.seams.clock),
        in_flight: in_flight.clone(),
        pacer: Pacer::new(&context.seams.spawner),
        deadline: Duration::from_millis(door.request_deadline_ms),
        body_deadline,
        metrics: RouteMetrics::new(routes),
        deadline_header: Some(HeaderName::from_static(wire::DEADLINE_HEADER)),
        deadline_of_path: |_| None,
    }));
    let rates = Arc::new(Rates::new(door.province_requests_per_second, &*context.seams.random));
    let router = Router::new()
        .route(PAYMENTS, post(pay))
        .route(PAYMENT, get(fate))
        .route(CAPTURE, post(capture))
        .route(REVERSAL, post(reverse))
        .route(REFUNDS, post(refund))
        .route(TRANSFERS, post(credit))
        .route(AWARDS, post(award))
        .route(CODES, post(whose))
        .route(SEAL_KEY, get(seal_key))
        .route(close::CLEARING, get(close::clearing))
        .route(close::BUCKETS, get(close::buckets))
        .route(close::REPORT, get(close::report))
        .route(close::POSITIONS, get(close::positions))
        .route(certify::PATH, post(close::countersign))
        .route(checkpoints::PATH, post(witness::cosign))
        .route(directory::LIST_PATH, post(directory::import_list))
        .route(directory::PATH, post(directory::announce))
        .route(directory::PROBE_PATH, post(directory::probe))
        .fallback(|| async { Problem::edge(EdgeCode::UnknownRoute) })
        .method_not_allowed_fallback(|| async { Problem::edge(EdgeCode::MethodNotAllowed) })
        .layer(guard)
        .with_state(PeerDoor { context, home, body_deadline, rates });
    (router, in_flight)
}

/// One message of another province, read whole and bounded.
struct Message {
    body: Bytes,
    id: String,
    headers: HeaderMap,
    caller: Caller,
    /// Verified, with the certificates of its key.
    signature: Option<(mpss_domain::audit::PeerSignature, String)>,
}

impl FromRequest<PeerDoor> for Message {
    type Rejection = Problem;

    async fn from_request(request: Request, door: &PeerDoor) -> Result<Self, Problem> {
        use axum::extract::FromRequestParts as _;
        let (mut parts, body) = request.into_parts();
        let params = RawPathParams::from_request_parts(&mut parts, &()).await;
        let params = params.map_err(|_| Problem::field(EdgeCode::InvalidId, "id", "not UTF-8"))?;
        let id = params.iter().next().map_or_else(String::new, |(_, value)| value.to_owned());
        let bytes_max = if parts.uri.path() == certify::PATH { certify::BYTES_MAX } else { MESSAGE_BYTES_MAX };
        let bounds = BodyBounds { bytes_max, deadline: door.body_deadline };
        let body = whole_body(&parts.headers, body, &bounds, &*door.context.seams.clock).await?;
        let caller = match parts.extensions.get::<NodeName>() {
            Some(node) => {
                let province = ProvinceId::new(node.province).ok_or(EdgeCode::NotYourProvince)?;
                Caller::new(Who::Province(Some(province)), Proof::Certificate)
            }
            None => Caller::new(Who::Province(None), Proof::Nothing),
        };
        let mut signature = None;
        if let Some(province) = caller.province() {
            door.rates.admit(!u64::from(province.code()), door.context.seams.clock.monotonic())?;
            signature = signature::verified(&door.context, province, &parts, &body)?;
        }
        caller.record();
        Ok(Self { body, id, headers: parts.headers, caller, signature })
    }
}

impl Message {
    fn read<'a, T: Deserialize<'a>>(&'a self) -> Result<T, Problem> {
        json::parse(&self.body)
    }

    fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// The payment in the path.
    fn id(&self) -> Result<PaymentId, Problem> {
        self.own_id("id", &self.id)
    }

    /// Reads an id that the caller must have issued.
    fn own_id<T: IssuedId + std::str::FromStr<Err = IdError>>(
        &self,
        name: &'static str,
        text: &str,
    ) -> Result<T, Problem> {
        let id: T = field::id(name, text)?;
        self.speaks_for(name, id.province()).map(|()| id)
    }

    /// Reads the province that the caller claims to be.
    fn serving(&self, code: &str) -> Result<ProvinceId, Problem> {
        let serving = field::province("serving", code)?;
        self.speaks_for("serving", Some(serving)).map(|()| serving)
    }

    fn speaks_for(&self, name: &'static str, claimed: Option<ProvinceId>) -> Result<(), Problem> {
        match self.caller.province() {
            Some(proved) if claimed != Some(proved) => {
                metrics::counter!("mpss_tls_refused_total", "door" => "peer", "reason" => "not_your_province")
                    .increment(1);
                Err(Problem::field(
                    EdgeCode::NotYourProvince,
                    name,
                    format!("the certificate is that of province {proved}"),
                ))
            }
            _ => Ok(()),
        }
    }
}

/// An identity that the asking province must have issued itself: no province may touch another's.
fn issued_by<T: IssuedId + std::str::FromStr<Err = IdError>>(
    name: &'static str,
    id: T,
    serving: ProvinceId,
) -> Result<T, Problem> {
    if id.province() == Some(serving) {
        Ok(id)
    } else {
        Err(Problem::field(EdgeCode::InvalidId, name, "issued by another province than the one that asks"))
    }
}

fn positive_fen(name: &'static str, fen: i64) -> Result<Money, Problem> {
    field::within(name, fen, 1..=Money::REQUEST_MAX.as_fen()).map(Money::fen)
}

/// Debits for an order taken elsewhere.
async fn pay(State(door): State<PeerDoor>, mut message: Message) -> Answer {
    let ask: PaymentMessage = message.read()?;
    let serving: ProvinceId = message.serving(&ask.serving)?;
    let account = match (&ask.account_id, &ask.account_kind) {
        (Some(id), None) => AccountSelector::Id(field::id("account_id", id)?),
        (None, Some(kind)) => AccountSelector::Kind(field::account_kind("account_kind", kind)?),
        _ => {
            let what = "either account_id or account_kind";
            return Err(Problem::field(EdgeCode::ConflictingFields, "account_kind", what));
        }
    };
    let scopes = [(Scope::Roaming.name(), Scope::Roaming), (Scope::National.name(), Scope::National)];
    let pay = PayRequest {
        payment: issued_by("payment_id", message.own_id::<PaymentId>("payment_id", &ask.payment_id)?, serving)?,
        order: issued_by("order_id", message.own_id::<OrderId>("order_id", &ask.order_id)?, serving)?,
        serving,
        msisdn: field::msisdn("msisdn", &ask.msisdn)?,
        epoch: ask.epoch,
        scope: field::choice("scope", &ask.scope, &scopes)?,
        location: field::province("location", &ask.location)?,
        account,
        amount: positive_fen("amount_fen", ask.amount_fen)?,
        title: text::text("title", &ask.title, text::TITLE_CHARS_MAX)?,
        // Reached at home, where the password is judged.
        verdict: PasswordVerdict { verifier_version: 0, matches: false },
        kind: command::PaymentKind::Plain,
    };
    message.keep_signature(&door.context, &ask, &pay)?;
    message.caller.note =
        message.header(notes::GOODS_HEADER).and_then(|goods| notes::goods_note(goods, &pay)).map(Box::new);
    let about = About::Payment(pay.payment);
    let span = tracing::Span::current();
    span.record("order_id", tracing::field::display(pay.order));
    span.record("payment_id", tracing::field::display(pay.payment));
    if let Some(asked) = &ask.confirmation {
        if ask.sealed_password.is_some() || ask.payment_code.is_some() || ask.bill.is_some() {
            let what = "neither sealed_password, payment_code nor bill goes with it";
            return Err(Problem::field(EdgeCode::ConflictingFields, "confirmation", what));
        }
        let merchant = text::text("confirmation.merchant", &asked.merchant, text::TITLE_CHARS_MAX)?;
        return door
            .dated_answer(about, door.home.ask_confirmation(message.caller, pay, merchant, asked.reserve).await)
            .await;
    }
    let result = match (&ask.payment_code, &ask.bill) {
        (None, None) => {
            let missing = || {
                Problem::field(
                    EdgeCode::MissingField,
                    "sealed_password",
                    "required without payment_code, bill or confirmation",
                )
            };
            let password = door.password(ask.sealed_password.as_ref().ok_or_else(missing)?, &pay)?;
            door.home.pay(message.caller, pay, password).await
        }
        (None, Some(bill)) => {
            let customer = bill.customer.as_deref().map(|digits| bill_customer(serving, digits)).transpose()?;
            let password = ask.sealed_password.as_ref().map(|sealed| door.password(sealed, &pay)).transpose()?;
            door.home.pay_for_bill(message.caller, pay, customer, password).await
        }
        (Some(_), bill) if ask.sealed_password.is_some() || bill.is_some() => {
            let what = "neither sealed_password nor bill goes with payment_code";
            return Err(Problem::field(EdgeCode::ConflictingFields, "payment_code", what));
        }
        (Some(code), _) => {
            let code = door.code(code)?;
            door.home.pay_by_code(message.caller, pay, code).await
        }
    };
    door.dated_answer(about, result).await
}

fn bill_customer(serving: ProvinceId, digits: &str) -> Result<BillCustomer, Problem> {
    let hex = digits.len() == 32 && digits.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
    let number = hex.then(|| u128::from_str_radix(digits, 16).ok()).flatten();
    let what = "32 hexadecimal digits";
    number
        .map(|number| BillCustomer::new(as_named_by(serving, number)))
        .ok_or_else(|| Problem::field(EdgeCode::InvalidValue, "bill.customer", what))
}

/// Finds the account behind a payment code that is presented in another province.
async fn whose(State(door): State<PeerDoor>, message: Message) -> Answer {
    let ask: CodeMessage = message.read()?;
    let serving: ProvinceId = message.serving(&ask.serving)?;
    let code = door.code(&ask.payment_code)?;
    let log_index = door.context.replica.read(mpss_domain::State::index);
    match door.home.whose_code(&message.caller, Presenter::Province(serving), &code).await {
        Ok(row) => {
            let owner = CodeOwnerMessage { msisdn: row.msisdn.to_string(), account_id: row.account.to_string() };
            Ok(encoded(&PeerAnswer { result: PeerResult::CodeOf(owner), log_index }))
        }
        Err(not_done) => Ok(encoded(&door.answer(Err(not_done))?)),
    }
}

/// What became of a payment. Read where everything acknowledged is seen: "never seen" makes the other
/// side reverse.
async fn fate(State(door): State<PeerDoor>, message: Message) -> Answer {
    let payment: PaymentId = message.id()?;
    let found = door.context.replica.read_linearizable_about(payment, |state| {
        (state.payment(payment).map(|payment| payment.status), state.index(), About::Payment(payment).days(state))
    });
    let (status, log_index, days) = found.await.map_err(RequestError::from)?;
    let (fate, declined) = match status {
        // One that a rail has not answered is as open as a payment that never came.
        None | Some(PaymentStatus::Pending) => (PaymentFate::Unknown, None),
        Some(PaymentStatus::Reserved) => (PaymentFate::Held, None),
        Some(PaymentStatus::Declined(refusal)) => (PaymentFate::Declined, Some(refusal)),
        Some(PaymentStatus::Released | PaymentStatus::Reversed | PaymentStatus::Reversing) => {
            (PaymentFate::Reversed, None)
        }
        Some(PaymentStatus::Captured | PaymentStatus::PartlyRefunded | PaymentStatus::Refunded) => {
            (PaymentFate::Captured, None)
        }
    };
    Ok(json_answer(&Dated { answer: PeerAnswer { result: PeerResult::fate(fate, declined), log_index }, days }))
}

/// Takes what is held for an order that was delivered elsewhere.
async fn capture(State(door): State<PeerDoor>, message: Message) -> Answer {
    let payment: PaymentId = message.id()?;
    let ask: CaptureMessage = message.read()?;
    let serving = message.serving(&ask.serving)?;
    let payment = issued_by("id", payment, serving)?;
    let amount = ask.amount_fen.map(|fen| positive_fen("amount_fen", fen)).transpose()?;
    tracing::Span::current().record("payment_id", tracing::field::display(payment));
    door.dated_answer(About::Payment(payment), door.home.capture_payment(message.caller, payment, amount).await).await
}

/// Reverses, even a payment never seen.
async fn reverse(State(door): State<PeerDoor>, message: Message) -> Answer {
    let payment: PaymentId = message.id()?;
    let ask: ReversalMessage = message.read()?;
    let serving = message.serving(&ask.serving)?;
    let payment = issued_by("id", payment, serving)?;
    let reversal = issued_by("reversal_id", message.own_id::<ReversalId>("reversal_id", &ask.reversal_id)?, serving)?;
    let order = issued_by("order_id", message.own_id::<OrderId>("order_id", &ask.order_id)?, serving)?;
    let span = tracing::Span::current();
    span.record("order_id", tracing::field::display(order));
    span.record("payment_id", tracing::field::display(payment));
    let result = door.home.reverse_payment(message.caller, payment, reversal, order).await;
    door.dated_answer(About::Undoing(payment, AnyId::of(reversal)), result).await
}

/// Refunds, whole or in part.
async fn refund(State(door): State<PeerDoor>, message: Message) -> Answer {
    let payment: PaymentId = message.id()?;
    let ask: RefundMessage = message.read()?;
    let serving = message.serving(&ask.serving)?;
    let payment = issued_by("id", payment, serving)?;
    let refund = issued_by("refund_id", message.own_id::<RefundId>("refund_id", &ask.refund_id)?, serving)?;
    let amount = positive_fen("amount_fen", ask.amount_fen)?;
    tracing::Span::current().record("payment_id", tracing::field::display(payment));
    let result = door.home.refund_payment(message.caller, payment, refund, amount).await;
    door.dated_answer(About::Undoing(payment, AnyId::of(refund)), result).await
}

/// Credits a transfer that another province has debited.
async fn credit(State(door): State<PeerDoor>, message: Message) -> Answer {
    let ask: TransferMessage = message.read()?;
    let transfer: TransferId = message.own_id("transfer_id", &ask.transfer_id)?;
    let payer = field::msisdn("payer", &ask.payer)?;
    let payee = field::msisdn("payee", &ask.payee)?;
    let amount = positive_fen("amount_fen", ask.amount_fen)?;
    tracing::Span::current().record("transfer_id", tracing::field::display(transfer));
    let result = door.home.credit_transfer(message.caller, transfer, payer, payee, amount, ask.epoch).await;
    door.dated_answer(About::Credit(AnyId::of(transfer)), result).await
}

/// Takes a prize that another province gives to a subscriber of ours.
async fn award(State(door): State<PeerDoor>, mut message: Message) -> Answer {
    let ask: AwardMessage = message.read()?;
    let award: AwardId = message.own_id("award_id", &ask.award_id)?;
    let serving = award.province().unwrap_or(ProvinceId::NATIONAL);
    let prize = PrizeToTake {
        award,
        order: issued_by("order_id", message.own_id::<OrderId>("order_id", &ask.order_id)?, serving)?,
        msisdn: field::msisdn("msisdn", &ask.msisdn)?,
        amount: positive_fen("amount_fen", ask.amount_fen)?,
        wanted: field::account_kind("account_kind", &ask.account_kind)?,
        epoch: ask.epoch,
    };
    let span = tracing::Span::current();
    span.record("order_id", tracing::field::display(prize.order));
    message.caller.note = message.header(notes::TAX_HEADER).and_then(|tax| notes::tax_note(tax, award)).map(Box::new);
    door.dated_answer(About::Credit(AnyId::of(award)), door.home.credit_award(message.caller, prize).await).await
}

/// Returns the public key that other provinces encrypt payment passwords to.
async fn seal_key(State(door): State<PeerDoor>) -> Answer {
    let key = door.context.seal.given_out().ok_or_else(|| RequestError::SealKey("seal.keys is not set".to_owned()))?;
    let log_index = door.context.replica.read(mpss_domain::State::index);
    Ok(encoded(&PeerAnswer { result: PeerResult::SealKey(key), log_index }))
}

impl PeerDoor {
    /// Decrypts the password of a payment.
    fn password(&self, sealed: &SealedPasswordMessage, pay: &PayRequest) -> Result<PaymentPassword, Problem> {
        let binding = Binding {
            home: self.context.province,
            serving: pay.serving,
            payment: pay.payment,
            order: pay.order,
            msisdn: pay.msisdn,
            amount: pay.amount,
        };
        self.context.seal.open(sealed, &binding).map_err(|why| match why {
            // Nothing was done: another node of this province may have the key.
            NotOpened::KeyUnknown(_) => Problem::from(RequestError::SealKey(why.to_string())),
            NotOpened::NotForThis => Problem::field(EdgeCode::InvalidValue, "sealed_password", why.to_string()),
        })
    }

    /// A code of this province.
    fn code(&self, digits: &str) -> Result<CodeDigits, Problem> {
        let ours = CodeDigits::parse(digits).filter(|code| code.home() == self.context.province);
        ours.ok_or_else(|| Problem::field(EdgeCode::InvalidValue, "payment_code", "no payment code of this province"))
    }

    fn answer(&self, result: Result<Reply, RequestError>) -> Result<PeerAnswer, Problem> {
        let (result, log_index) = match result {
            Ok(Reply { outcome: Outcome::Held(_), index, .. }) => (PeerResult::Held, index),
            // Not a time-out of ours: we are well, and the system that holds the money has not answered. Nor is a
            // subscriber who has minutes to say yes or no.
            Ok(Reply { outcome: Outcome::PaymentPending(_) | Outcome::ConfirmationAsked(_), index, .. }) => {
                (PeerResult::fate(PaymentFate::Unknown, None), index)
            }
            Ok(reply) => (PeerResult::Done, reply.index),
            Err(RequestError::Refused { refusal, .. }) => {
                (PeerResult::refused(refusal), self.context.replica.read(mpss_domain::State::index))
            }
            Err(not_done) => return Err(not_done.into()),
        };
        Ok(PeerAnswer { result, log_index })
    }
}

/// An answer to another province, as JSON.
pub fn encoded(answer: &PeerAnswer) -> Response {
    json_answer(answer)
}

fn json_answer(answer: &impl serde::Serialize) -> Response {
    let mut response = Response::new(Body::from(wire::encode(answer)));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

#[cfg(test)]
mod tests;
