//! Orders: purchase, query, reversal, refund, and the SP's delivery result.

use std::time::Duration;

use axum::extract::State;
use axum::http::{HeaderValue, StatusCode};
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_api::errors::unexpected;
use mpss_api::forward::{self, ForwardedPurchase};
use mpss_client::{OrderResponse, PlaceOrderRequest, RefundOrderRequest, RefundSummary, ReverseOrderRequest};
use mpss_core::amount::parse_amount;
use mpss_core::home::authorization::{AgreedPayment, PaymentSubject};
use mpss_core::request_error::RequestError;
use mpss_core::serving::{Location, OrderKind, PlaceOrder};
use mpss_domain::Money;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdRef;
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::orders::ReversalReason;
use mpss_domain::{AccountSelector, Command, OrderId, Outcome, ProvinceId, Refusal, Reply, command};
use mpss_http::prefer::{PREFERENCE_APPLIED, preference_applied, preferences};
use mpss_http::validation::amount::amount;
use mpss_http::validation::field::{self, QUANTITY_MAX};
use mpss_http::validation::json::Str;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::password::PaymentPassword;
use mpss_values as values;
use mpss_values::{DeliveryResult, Input};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use self::content::PurchaseContent;
use self::order_response::OrderSnapshot;
use self::refusals::OrderStep;
use self::successes::PurchaseAttempt;
use crate::api::batch::{AcceptedRequest, AcceptedStatus};
use crate::api::fulfilment::shipping;

pub(crate) mod batches;
pub(crate) mod confirmations;
mod content;
pub(crate) mod order_response;
pub(crate) mod refusals;
mod successes;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(place, AccountUse).confirmed_in_log(),
        route!(show, OrderRead).forward_by_id::<OrderId>().delegated(),
        route!(reverse, OrderReverse | OwnOrder).forward_by_id::<OrderId>().delegated(),
        route!(refund, OrderRefund | OwnOrder).forward_by_id::<OrderId>().delegated(),
        route!(deliver, OrderSettleDelivery | OwnOrder).forward_by_id::<OrderId>(),
    ]
}

/// Validates the `location` field of a request that the province `received_in` received first.
pub(crate) fn validate_location(
    claimed: Option<&Input<values::ProvinceId>>,
    received_in: ProvinceId,
) -> Result<Location, Problem> {
    let claimed = claimed.map(|province| field::parse("location", province)).transpose()?;
    Ok(Location { received_in, claimed })
}

/// Validates a purchase that the province `requested_at` received first.
pub(super) fn validate_order(request: &PlaceOrderRequest<'_>, requested_at: ProvinceId) -> Result<PlaceOrder, Problem> {
    let account = match (&request.account_id, &request.account_kind) {
        (Some(_), Some(_)) => {
            let detail = "name the account by account_id or by account_kind, not both";
            return Err(Problem::field(ErrorCode::ConflictingFields, "account_kind", detail));
        }
        (Some(id), None) => AccountSelector::Id(field::parse("account_id", id)?),
        (None, Some(kind)) => AccountSelector::Kind(field::parse("account_kind", kind)?),
        (None, None) => AccountSelector::Default,
    };
    Ok(PlaceOrder {
        msisdn: field::parse("msisdn", &request.msisdn)?,
        product: field::parse("product_id", &request.product_id)?,
        quantity: field::within("quantity", request.quantity, 1..=QUANTITY_MAX)?,
        amount: None,
        reference: None,
        account,
        password: payment_password(request)?.map(Into::into),
        channel: field::parse("channel", &request.channel)?,
        location: validate_location(request.location.as_ref(), requested_at)?,
        kind: purchase_kind(request)?,
    })
}

/// Returns `true` for a bill without the password, which only its payer may order. A biller knows its customers'
/// numbers and states what they owe, so it could otherwise pay itself from their accounts.
fn needs_verified_payer(order: &PlaceOrder) -> bool {
    order.password.is_none() && matches!(order.kind, OrderKind::Bill(_))
}

/// Returns the total at the price that the buyer has seen, if the request states it.
fn stated_total(request: &PlaceOrderRequest<'_>) -> Result<Option<Money>, Problem> {
    let total = |price: &str| parse_amount(price).ok()?.checked_mul(request.quantity);
    let invalid = || Problem::field(ErrorCode::InvalidAmount, "price", "yuan, such as 3.50");
    request.price.as_deref().map(|price| total(price).ok_or_else(invalid)).transpose()
}

pub(super) fn to_forward(request: &PlaceOrderRequest<'_>, order: PlaceOrder) -> Result<ForwardedPurchase, Problem> {
    let amount = if let OrderKind::Bill(bill) = order.kind { Some(bill.amount) } else { stated_total(request)? };
    let subject = if let OrderKind::Bill(_) = order.kind { PaymentSubject::Bill } else { PaymentSubject::Purchase };
    let agreed = amount.map(|amount| AgreedPayment { account: order.account, amount, subject });
    Ok(ForwardedPurchase { msisdn: order.msisdn, proof: order.password, agreed })
}

fn purchase_kind(request: &PlaceOrderRequest<'_>) -> Result<OrderKind, Problem> {
    let parts = [&request.recipient_name, &request.recipient_phone, &request.recipient_address].map(Option::as_ref);
    let [name, phone, address] = parts;
    let total = stated_total(request)?;
    match (bill_of(request)?, shipping::recipient(name, phone, address)?) {
        (None, None) if request.confirm_by_sms => Ok(OrderKind::Consent { reserve: false }),
        (_, _) if request.confirm_by_sms => {
            let detail = "cannot be combined with a bill or a recipient";
            Err(Problem::field(ErrorCode::ConflictingFields, "confirm_by_sms", detail))
        }
        (None, None) => Ok(total.map_or(OrderKind::Plain, OrderKind::Quoted)),
        (Some(bill), None) => Ok(OrderKind::Bill(bill)),
        (None, Some(to)) => Ok(OrderKind::Recipient(to, total)),
        (Some(_), Some(_)) => {
            let detail = "a bill cannot have a recipient";
            Err(Problem::field(ErrorCode::ConflictingFields, "recipient_name", detail))
        }
    }
}

fn payment_password(request: &PlaceOrderRequest<'_>) -> Result<Option<PaymentPassword>, Problem> {
    match &request.payment_password {
        Some(_) if request.confirm_by_sms => {
            let detail = "provide payment_password or confirm_by_sms, not both";
            Err(Problem::field(ErrorCode::ConflictingFields, "confirm_by_sms", detail))
        }
        None if request.confirm_by_sms => Ok(None),
        Some(password) => field::password("payment_password", password.reveal()).map(Some),
        None if request.bill_number.is_some() => Ok(None),
        None => {
            let detail = "required unless the order pays a bill";
            Err(Problem::field(ErrorCode::MissingField, "payment_password", detail))
        }
    }
}

fn bill_of(request: &PlaceOrderRequest<'_>) -> Result<Option<Bill>, Problem> {
    let missing =
        |field| Problem::field(ErrorCode::MissingField, field, "a bill needs both bill_number and bill_amount");
    match (&request.bill_number, &request.bill_amount) {
        (None, None) => Ok(None),
        (Some(_), None) => Err(missing("bill_amount")),
        (None, Some(_)) => Err(missing("bill_number")),
        (Some(number), Some(due)) => {
            let number = field::parse("bill_number", number)?;
            // Only the SP can identify the bill's customer.
            Ok(Some(Bill { number, amount: amount("bill_amount", due.as_str())?, customer: None }))
        }
    }
}

/// The whole order, or only its id and status.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
pub(crate) enum PlacedOrder {
    #[schema(value_type = OrderResponse)]
    Whole(Box<OrderResponse>),
    Short(AcceptedRequest),
}

/// Place an order (购买).
///
/// The buyer's home province debits the account. The response may be sent before the payment or the delivery is final:
/// 201 means that the order exists, and only its `status` says whether it is paid. A channel gets only the order's id
/// and status, which is cheaper for both sides. Other callers get the whole order. The header `Prefer` selects either.
#[utoipa::path(
    post, path = "/v1/orders", tag = "orders", operation_id = "place_order",
    params(
        ("Prefer" = Option<String>, Header, description = "With return=representation the response is the whole order, and with return=minimal only its id and status", example = "return=representation"),
    ),
    request_body = PlaceOrderRequest<'_>,
    responses((status = 201, description = "Accepted", body = PlacedOrder)),
)]
pub(crate) async fn place(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: PlaceOrderRequest<'_> = call.json()?;
    // The forwarding province is the default location. It travels in a header, so that the body and the request id are
    // the same at every node.
    let mut order = validate_order(&input, call.forwarded_by().unwrap_or_else(|| api.here()))?;
    api.admit(call.source(), order.msisdn.number())?;
    // Only the forwarding province knows its sessions and channels, and it has made this check.
    if needs_verified_payer(&order) && !call.is_forwarded() && !Box::pin(api.is_sent_by(&call, order.msisdn)).await? {
        return Err(Refusal::PasswordNeeded.into());
    }
    if input.confirm_by_sms {
        api.guesses.admit_unverified(call.source())?;
    }
    order.password = order.password.map(|password| call.proof_or(password));
    let attempt = PurchaseAttempt::new(&api, call.source(), &order);
    if let Some(owner) = api.remote_province(order.product.province()) {
        let reply = Box::pin(api.send_purchase(&call, owner, to_forward(&input, order)?)).await?;
        attempt.count_reply(&api, &reply);
        return forward::into_response(reply);
    }
    let request = call.request(key, &PurchaseContent(&input));
    let reply = api.serving.place_order(request, order).await?;
    let Outcome::Order(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let is_short = match preferences(call.headers(), "return").next() {
        Some(wanted) if wanted.eq_ignore_ascii_case("minimal") => true,
        Some(wanted) if wanted.eq_ignore_ascii_case("representation") => false,
        _ => call.is_from_channel(),
    };
    let body = if is_short {
        PlacedOrder::Short(order_accepted(&api, &reply).await?)
    } else {
        PlacedOrder::Whole(Box::new(order_of(&api, &reply, id).await?.as_of(reply.index)))
    };
    match &body {
        PlacedOrder::Short(order) => attempt.count_accepted(&api, &order.status),
        PlacedOrder::Whole(order) => attempt.count_accepted(&api, &AcceptedStatus::Order(order.status)),
    }
    let mut response = response::created(&body, &reply, &format!("/v1/orders/{id}"));
    if is_short {
        response.headers_mut().insert(PREFERENCE_APPLIED, HeaderValue::from_static("return=minimal"));
    }
    Ok(response)
}

/// Get an order.
///
/// With `Prefer: wait=N` the request waits up to N seconds for a final status.
#[utoipa::path(
    get, path = "/v1/orders/{id}", tag = "orders", operation_id = "get_order",
    params(
        ("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001"),
        ("Prefer" = Option<String>, Header, description = "`wait=N`: wait up to N (at most 60) seconds for a final status", example = "wait=10"),
    ),
    responses((status = 200, description = "The order", body = OrderResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: OrderId = call.id()?;
    let (wait, _slots) = call.begin_wait(&api).unzip();
    let (found, index) = order_now(&api, id, wait.unwrap_or_default()).await?;
    let mut body = found.now(index);
    // Only the operator's own staff may learn sign-in names.
    if call.caller.principal().is_none_or(|principal| principal.sp.is_some()) {
        for name in body.approvals.iter_mut().flat_map(|approval| [&mut approval.maker, &mut approval.checker]) {
            let number = api.context.replica.read(|state| name.parse().map_or(0, |name| state.staff_number(name)));
            *name = number.to_string();
        }
    }
    let mut response = response::found(&body);
    if let Some(wait) = wait {
        preference_applied(&mut response, wait);
    }
    Ok(response)
}

/// Reverse an order (冲正).
///
/// Returns the money as if it had never been debited.
#[utoipa::path(
    post, path = "/v1/orders/{id}/reversal", tag = "orders", operation_id = "reverse_order",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = ReverseOrderRequest<'_>,
    responses((status = 200, description = "Reversed, or in progress (`reversing`)", body = OrderResponse)),
)]
pub(crate) async fn reverse(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, OrderId) = (call.key()?, call.id()?);
    let input: ReverseOrderRequest<'_> = call.json()?;
    let note = text::text("reason", input.reason.as_str(), text::REASON_CHARS_MAX)?;
    let reason = if call.staff()?.sp.is_some() { ReversalReason::SpRequested } else { ReversalReason::Requested };
    let reversed = api.serving.reverse_order(call.request(key, &input), id, reason, note).await;
    let reply = OrderStep::Return.explain(&api, id, reversed).await?;
    order_changed(&api, &reply, id).await
}

/// A refund and its order.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Refund)]
pub(crate) struct RefundResponse {
    /// The refund.
    #[serde(flatten)]
    refund: RefundSummary,
    /// The order.
    order: OrderResponse,
    /// Position in the serving province's log.
    log_index: u64,
}

/// Refund an order (退款).
///
/// Refunds all or part of the amount to the account that paid.
#[utoipa::path(
    post, path = "/v1/orders/{id}/refunds", tag = "orders", operation_id = "refund_order",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = RefundOrderRequest<'_>,
    responses((status = 201, description = "Refunded, in progress (`pending`) or `held`", body = RefundResponse)),
)]
pub(crate) async fn refund(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, OrderId) = (call.key()?, call.id()?);
    let input: RefundOrderRequest<'_> = call.json()?;
    let money = field::parse("amount", &input.amount)?;
    let note = text::text("reason", input.reason.as_str(), text::REASON_CHARS_MAX)?;
    let refunded = api.serving.refund_order(call.request(key, &input), id, money, note).await;
    let reply = OrderStep::Return.explain(&api, id, refunded).await?;
    let Outcome::Refund(_, refund) = reply.outcome else { return Err(unexpected(&reply)) };
    let found = order_of(&api, &reply, id).await?;
    let refund = found.refund(refund, reply.index).ok_or_else(|| unexpected(&reply))?;
    let body = RefundResponse { refund, order: found.as_of(reply.index), log_index: reply.index };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}

/// An SP's delivery result.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RecordDelivery)]
pub(crate) struct DeliveryRequest<'a> {
    /// An SP's response to a delivery request.
    pub(super) result: Input<DeliveryResult>,
    /// Reason for refusing to deliver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, max_length = 200)]
    #[serde(borrow)]
    pub(super) reason: Option<Str<'a>>,
}

/// Report the delivery result of an order.
///
/// For an SP that reports the result after the delivery webhook. A late result has no effect.
#[utoipa::path(
    post, path = "/v1/orders/{id}/delivery", tag = "orders", operation_id = "record_delivery",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = DeliveryRequest<'_>,
    responses((status = 200, description = "Recorded; `status` has the result", body = OrderResponse)),
)]
pub(crate) async fn deliver(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, OrderId) = (call.key()?, call.id()?);
    let input: DeliveryRequest<'_> = call.json()?;
    let accepted = field::parse("result", &input.result)? == DeliveryResult::Accepted;
    if let Some(reason) = &input.reason {
        text::text("reason", reason.as_str(), text::REASON_CHARS_MAX)?;
    }
    // The command ignores unknown orders, so check first rather than create a pointless approval request.
    let is_known = api.context.replica.read_linearizable_with_cold(id, |state| state.order(id).is_some()).await;
    if !is_known.map_err(RequestError::from)? {
        return Err(Problem::refused(Refusal::OrderNotFound).for_path_resource());
    }
    let results = vec![(id, accepted)];
    let reply = api
        .propose(call.request(key, &input), Command::RecordDeliveries(command::RecordDeliveries { responses: results }))
        .await?;
    order_changed(&api, &reply, id).await
}

/// Returns the order that `reply` changed. If this replica cannot read it in time, the outcome is reported as
/// unknown.
pub(super) async fn order_of(api: &ApiParts, reply: &Reply, id: OrderId) -> Result<OrderSnapshot, Problem> {
    after_reply(api, reply, id, |state| OrderSnapshot::find(state, id)).await
}

/// Reads the order that `reply` changed with `read`, loading it from the journal if it was evicted.
pub(super) async fn after_reply<R>(
    api: &ApiParts,
    reply: &Reply,
    id: OrderId,
    read: impl Fn(&mpss_domain::State) -> Option<R>,
) -> Result<R, Problem> {
    let replica = &api.context.replica;
    let found = match replica.read_at(reply.index, &read).await {
        Ok(None) => replica.read_with_cold(&[id.into()], read).await,
        found => found,
    };
    found
        .map_err(|error| match error {
            mpss_cluster::ReadError::RecordLost => ErrorCode::RecordLost,
            _ => ErrorCode::OutcomeUnknown,
        })?
        .ok_or_else(|| Problem::refused(Refusal::OrderNotFound).for_path_resource())
}

/// Returns the id and status of the order that `reply` created.
pub(super) async fn order_accepted(api: &ApiParts, reply: &Reply) -> Result<AcceptedRequest, Problem> {
    let Outcome::Order(id) = reply.outcome else { return Err(unexpected(reply)) };
    let read =
        |state: &mpss_domain::State| Some(AcceptedStatus::Order(state.order(id)?.as_of(reply.index).status.into()));
    let status = after_reply(api, reply, id, read).await?;
    Ok(AcceptedRequest { order_id: id.into(), award_id: None, status, log_index: reply.index })
}

/// Returns the response for an order that `reply` changed.
pub(super) async fn order_changed(api: &ApiParts, reply: &Reply, id: OrderId) -> HandlerResult {
    let found = order_of(api, reply, id).await?;
    Ok(response::changed(StatusCode::OK, &found.as_of(reply.index), reply))
}

/// Returns the order once it is final, or as it is after `wait`.
async fn order_now(api: &ApiParts, id: OrderId, wait: Duration) -> Result<(OrderSnapshot, u64), Problem> {
    let read = move |state: &mpss_domain::State| OrderSnapshot::find(state, id);
    let found = now_or_final(api, id, wait, read, OrderSnapshot::is_final).await?;
    found.ok_or_else(|| Problem::refused(Refusal::OrderNotFound).for_path_resource())
}

/// Returns the result of `read` once it is final, or as it is after `wait`, with the log index of the read.
pub(super) async fn now_or_final<F: Clone + Send>(
    api: &ApiParts,
    id: impl Into<ColdRef>,
    wait: Duration,
    read: impl Fn(&mpss_domain::State) -> Option<F> + Copy + Send + Sync + 'static,
    is_final: impl Fn(&F) -> bool + Send + 'static,
) -> Result<Option<(F, u64)>, Problem> {
    let replica = &api.context.replica;
    let read = move |state: &mpss_domain::State| read(state).map(|found| (found, state.index()));
    let found = replica.read_linearizable_with_cold(id, read).await.map_err(RequestError::from)?;
    let Some((found, index)) = found else { return Ok(None) };
    if wait.is_zero() || is_final(&found) {
        return Ok(Some((found, index)));
    }
    // The wait also ends if the record is evicted or pruned.
    let has_ended =
        move |state: &mpss_domain::State| read(state).is_none_or(|(found, _)| is_final(&found)).then_some(());
    replica.wait_for(wait, has_ended).await;
    Ok(replica.read(read).or(Some((found, index))))
}
