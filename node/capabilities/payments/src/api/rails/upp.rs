//! Endpoints for the unified payment platform (统一支付平台, UPP; source §6.3.4 and 6.5.4): pay, reverse, refund
//! and confirm its orders. Each request is signed with the shared key and forwarded to the payer's home province.
//!
//! ```text
//!  UPP ─signed─▶ any node ─by the number plan─▶ home: 201 paid, 202 pending, 422 refused
//!  home ─▶ webhook, when a pending payment becomes final ─▶ UPP
//! ```
//!
//! Orders, reversals and refunds are identified by the UPP's own numbers. Amounts are integer fen.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use mpss_api::access::credential::Credential;
use mpss_api::access::guesses::Secret;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_api::errors::unexpected;
use mpss_client::{ConfirmUppRequest, PayUppRequest, RefundUppRequest, ReverseUppRequest};
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::cold::NaturalKey;
use mpss_domain::rails::upp::{PayUpp, UppView};
use mpss_domain::{
    Command, Money, Msisdn, Outcome, PasswordCheck, PaymentStatus, Refusal, Reply, State as ProvinceState, UppNumber,
    command,
};
use mpss_http::validation::field;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{PhoneNumber, Timestamp};
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(pay, Credential::Upp),
        route!(show, Credential::Upp),
        route!(reverse, Credential::Upp),
        route!(refund, Credential::Upp),
        route!(confirm, Credential::Upp),
    ]
}

/// Proposes a change to a UPP order in the payer's home province, and returns the order.
async fn change_upp(
    api: &ApiParts,
    call: &ApiRequest,
    request: CallerRequest,
    msisdn: Msisdn,
    command: Command,
) -> HandlerResult {
    if let Some(home) = api.remote_home(msisdn)? {
        return api.forward(call, home).await;
    }
    let reply = api.propose(request, command).await.map_err(Problem::for_path_resource)?;
    let body = UppOrderResponse::new(view_of(&reply)?, reply.index);
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// Parses a UPP number. It appears in paths, so only characters that need no escaping are allowed.
fn number(name: &'static str, text: &str) -> Result<UppNumber, Problem> {
    let plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.'));
    let number = text.parse().ok().filter(|_| plain);
    number.ok_or_else(|| Problem::field(ErrorCode::InvalidId, name, "1 to 32 letters, digits, '-', '_' or '.'"))
}

fn fen(name: &'static str, amount: i64) -> Result<Money, Problem> {
    field::within(name, amount, 1..=Money::REQUEST_MAX.as_fen()).map(Money::fen)
}

/// An order of the UPP.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = UppOrder)]
pub(crate) struct UppOrderResponse {
    /// The UPP's order number.
    order_number: values::UppNumber,
    /// The payment's id, which later webhooks to the UPP refer to.
    payment_id: values::PaymentId,
    /// `pending`, `reserved` or `captured` (both mean paid), `declined`, `reversing`, `reversed` or `released` (the
    /// money is being or has been returned), `partly_refunded` or `refunded`.
    status: values::PaymentStatus,
    /// The error code, if the payment was declined.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "insufficient_funds")]
    declined_because: Option<&'static str>,
    /// The order id shown to the subscriber. Absent if a reversal arrived first.
    #[serde(skip_serializing_if = "Option::is_none")]
    order_id: Option<values::OrderId>,
    /// The payer's number.
    msisdn: PhoneNumber,
    /// Amount in fen; zero when a reversal came first.
    #[schema(example = 2000)]
    amount_fen: i64,
    /// Total refunded so far, in fen.
    #[schema(example = 0)]
    refunded_fen: i64,
    /// The UPP's number of the reversal.
    #[serde(skip_serializing_if = "Option::is_none")]
    reversal_number: Option<values::UppNumber>,
    /// Time of the UPP's first delivery confirmation.
    #[serde(skip_serializing_if = "Option::is_none")]
    confirmed_at: Option<Timestamp>,
    /// The home province's log index at which this was read.
    log_index: u64,
}

impl UppOrderResponse {
    fn new(view: &UppView, log_index: u64) -> Self {
        Self {
            order_number: view.number.into(),
            payment_id: view.payment.into(),
            status: view.status.into(),
            declined_because: match view.status {
                PaymentStatus::Declined(refusal) => Some(refusal.code()),
                _ => None,
            },
            order_id: view.order.map(Into::into),
            msisdn: view.msisdn.into(),
            amount_fen: view.amount.as_fen(),
            refunded_fen: view.refunded.as_fen(),
            reversal_number: view.reversal.map(Into::into),
            confirmed_at: view.confirmed_at.map(Into::into),
            log_index,
        }
    }
}

/// Returns the order from the reply alone, so that a replay is identical.
fn view_of(reply: &Reply) -> Result<&UppView, Problem> {
    match &reply.outcome {
        Outcome::Upp(view) => Ok(view),
        _ => Err(unexpected(reply)),
    }
}

fn paid(reply: &Reply) -> HandlerResult {
    let view = view_of(reply)?;
    let body = UppOrderResponse::new(view, reply.index);
    let location = format!("/v1/upp/payments/{}?msisdn={}", view.number, view.msisdn);
    Ok(match view.status {
        PaymentStatus::Pending => response::accepted(&body, reply, &location),
        _ => response::created(&body, reply, &location),
    })
}

/// Pay for an order of the UPP.
///
/// 202 means that the system that holds the funds has not responded yet. The UPP then receives a webhook with the
/// result, or polls. Called by the UPP.
#[utoipa::path(
    post, path = "/v1/upp/payments", tag = "upp", operation_id = "pay_upp_order",
    request_body = PayUppRequest<'_>,
    responses(
        (status = 201, description = "Paid: deliver", body = UppOrderResponse),
        (status = 202, description = "Pending: the outcome is unknown; do not deliver", body = UppOrderResponse),
    ),
)]
pub(crate) async fn pay(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: PayUppRequest<'_> = call.json()?;
    let order = PayUpp {
        number: number("order_number", input.order_number.as_str())?,
        msisdn: field::parse("msisdn", &input.msisdn)?,
        kind: field::optional("account_kind", &input.account_kind)?,
        amount: fen("amount_fen", input.amount_fen)?,
        title: text::text("title", input.title.as_str(), text::TITLE_CHARS_MAX)?,
        // A placeholder: the home province verifies the password.
        password_check: PasswordCheck { verifier_version: 0, matches: false, by_owner: false },
    };
    let password = field::password("payment_password", input.payment_password.reveal())?;
    api.admit(call.source(), order.msisdn.number())?;
    let payer = order.msisdn;
    let guess = api.guesses.begin(Secret::Password, call.source(), &call.caller).await?;
    let result: HandlerResult = async {
        if let Some(home) = api.remote_home(order.msisdn)? {
            return api.forward(&call, home).await;
        }
        let reply = api.home.pay_upp(call.request(key, &input), order, password).await?;
        paid(&reply)
    }
    .await;
    if result.as_ref().is_ok_and(|response| response.status().is_success()) {
        api.count_sale(call.source(), payer);
        api.guesses.count_success(call.source(), payer);
    }
    guess.finish_with_response(result.into_response()).await
}

/// Get an order of the UPP.
///
/// Called by the UPP.
#[utoipa::path(
    get, path = "/v1/upp/payments/{id}", tag = "upp", operation_id = "get_upp_order",
    params(
        ("id" = String, Path, pattern = "^[A-Za-z0-9._-]{1,32}$", description = "The UPP's order number", example = "UPP202601010000001"),
        ("msisdn" = values::PhoneNumber, Query, description = "The payer's phone number, which determines the home province", example = "18912345678"),
    ),
    responses((status = 200, description = "The order", body = UppOrderResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["msisdn"])?;
    let number = number("id", call.param("id"))?;
    let msisdn = field::msisdn("msisdn", query.required("msisdn")?)?;
    if let Some(home) = api.remote_home(msisdn)? {
        return api.forward(&call, home).await;
    }
    let read = |state: &ProvinceState| state.upp_view(number).map(|view| (view, state.index()));
    let found = api
        .context
        .replica
        .read_linearizable_with_cold(NaturalKey::UppOrder(number), read)
        .await
        .map_err(RequestError::from)?;
    let found = found.filter(|(view, _)| view.msisdn == msisdn);
    let (view, index) = found.ok_or_else(|| Problem::refused(Refusal::UppOrderNotFound).for_path_resource())?;
    Ok(response::found(&UppOrderResponse::new(&view, index)))
}

/// Reverse an order of the UPP (冲正).
///
/// An order that has not arrived yet can be reversed too, and can then never be paid. Called by the UPP.
#[utoipa::path(
    post, path = "/v1/upp/payments/{id}/reversal", tag = "upp", operation_id = "reverse_upp_order",
    params(
        ("id" = String, Path, pattern = "^[A-Za-z0-9._-]{1,32}$", description = "The UPP's order number", example = "UPP202601010000001"),
    ),
    request_body = ReverseUppRequest<'_>,
    responses((status = 200, description = "Reversed, or the money is being returned", body = UppOrderResponse)),
)]
pub(crate) async fn reverse(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: ReverseUppRequest<'_> = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let order = number("id", call.param("id"))?;
    let command = Command::ReverseUpp(command::ReverseUpp {
        number: order,
        msisdn,
        reversal: number("reversal_number", input.reversal_number.as_str())?,
        note: text::text("reason", input.reason.as_str(), text::REASON_CHARS_MAX)?,
    });
    change_upp(&api, &call, call.request(key, &input), msisdn, command).await
}

/// Refund an order of the UPP (退款).
///
/// In whole or in part. Called by the UPP.
#[utoipa::path(
    post, path = "/v1/upp/payments/{id}/refunds", tag = "upp", operation_id = "refund_upp_order",
    params(
        ("id" = String, Path, pattern = "^[A-Za-z0-9._-]{1,32}$", description = "The UPP's order number", example = "UPP202601010000001"),
    ),
    request_body = RefundUppRequest,
    responses((status = 200, description = "Refunded, or the money is being returned", body = UppOrderResponse)),
)]
pub(crate) async fn refund(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: RefundUppRequest = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let order = number("id", call.param("id"))?;
    let command = Command::RefundUpp(command::RefundUpp {
        number: order,
        msisdn,
        refund: number("refund_number", input.refund_number.as_str())?,
        amount: fen("amount_fen", input.amount_fen)?,
    });
    change_upp(&api, &call, call.request(key, &input), msisdn, command).await
}

/// Confirm the delivery of an order of the UPP.
///
/// A hold on a bank card or the phone bill is captured. Called by the UPP.
#[utoipa::path(
    post, path = "/v1/upp/payments/{id}/confirmation", tag = "upp", operation_id = "confirm_upp_order",
    params(
        ("id" = String, Path, pattern = "^[A-Za-z0-9._-]{1,32}$", description = "The UPP's order number", example = "UPP202601010000001"),
    ),
    request_body = ConfirmUppRequest,
    responses((status = 200, description = "Recorded; `status` shows whether the order is still paid", body = UppOrderResponse)),
)]
pub(crate) async fn confirm(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: ConfirmUppRequest = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let order = number("id", call.param("id"))?;
    let command = Command::ConfirmUpp(command::ConfirmUpp { number: order, msisdn });
    change_upp(&api, &call, call.request(key, &input), msisdn, command).await
}
