//! Sales at a till, by the till itself or by a user of its SP.
//!
//! ```text
//!  sale ─┬─ paid in time ─────────────────────────────────▶ 201
//!        ├─ refused ──────────────────────────────────────▶ the refusal
//!        └─ undecided ─▶ ReverseSale, unless paid by then ─▶ 201 or `sale_reversed`
//! ```

use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::guesses::CodeScan;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::of_sale;
use mpss_client::compliance::tills::{TillSaleListResponse, TillSaleRequest, TillSaleResponse};
use mpss_core::caller::{Caller, CallerIdentity, CallerRequest};
use mpss_core::request_error::RequestError;
use mpss_core::serving::OrderByCode;
use mpss_domain::base::ids::{IssuedId, TerminalId};
use mpss_domain::cold::{ColdRef, NaturalKey};
use mpss_domain::command::ReverseSale;
use mpss_domain::compliance::tills::SaleRecord;
use mpss_domain::orders::OrderEvent;
use mpss_domain::staff::{Actor, CallerType, Permission, Principal};
use mpss_domain::{
    Command, Order, OrderId, OrderReference, OrderStatus, Outcome, ProductId, Refusal, Reply, State as ProvinceState,
};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::code_digits::CodeDigits;
use mpss_values as values;
use mpss_values::{MaskedNumber, TillSaleStatus};

use super::{PAGE_DEFAULT, PAGE_MAX};

/// The part of the time for a till's answer that is left for committing the reversal, in ms.
const REVERSAL_MS: u64 = 250;

pub(super) fn routes() -> Vec<Route> {
    // A reference may look like a phone number. The handlers mask the buyer's.
    vec![
        route!(sell, TillUse).unmasked(),
        route!(list, TillUse).unmasked(),
        route!(show, TillUse).unmasked(),
        route!(reverse, TillUse).unmasked(),
    ]
}

/// Parses a till's reference. It becomes part of a path, so it has only characters that need no encoding.
fn parse_reference(text: &str) -> Result<OrderReference, Problem> {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
    let invalid = || {
        Problem::field(ErrorCode::InvalidValue, "reference", "1 to 64 letters, digits, `-` or `_`")
            .in_chinese("请用 1 至 64 位字母、数字、“-”或“_”")
    };
    text.parse().ok().filter(|_| is_plain).ok_or_else(invalid)
}

/// Returns a sale as it was after log entry `index`. Without an `order`, only its reference was cancelled.
pub(super) fn sale_response(
    terminal: TerminalId,
    reference: Option<OrderReference>,
    order: Option<&Order>,
    index: u64,
) -> TillSaleResponse {
    let then = order.map(|order| order.as_of(index));
    let status = match then.map(|then| then.status) {
        None => TillSaleStatus::Cancelled,
        // A reversal that has begun cannot fail.
        Some(OrderStatus::Reversing | OrderStatus::Reversed) => TillSaleStatus::Reversed,
        Some(OrderStatus::Paid | OrderStatus::Delivering | OrderStatus::Delivered) => TillSaleStatus::Paid,
        Some(
            OrderStatus::Created | OrderStatus::AwaitingConfirmation | OrderStatus::Paying | OrderStatus::Reserved,
        ) => TillSaleStatus::Paying,
        Some(OrderStatus::Declined | OrderStatus::Expired) => TillSaleStatus::Declined,
        Some(OrderStatus::PartlyRefunded) => TillSaleStatus::PartlyRefunded,
        Some(OrderStatus::Refunded) => TillSaleStatus::Refunded,
    };
    TillSaleResponse {
        terminal_id: terminal.into(),
        reference: reference.map(|reference| reference.to_string()),
        status,
        order_id: order.map(|order| order.id.into()),
        amount: order.map(|order| order.amount.into()),
        refunded: then.map(|then| then.refunded.into()),
        msisdn_masked: order.map(|order| MaskedNumber::from(order.msisdn)),
        created_at: order.map(|order| order.id.issued_at().into()),
    }
}

/// Returns the order that `reply` names, or `None` if it names none.
pub(super) async fn order_of(api: &ApiState, reply: &Reply) -> Result<Option<Order>, Problem> {
    let Outcome::Order(id) = reply.outcome else { return Ok(None) };
    let found = api.context.replica.read_at_with_cold(reply.index, id, |state| state.order(id).cloned()).await;
    Ok(Some(found.ok().flatten().ok_or(ErrorCode::OutcomeUnknown)?))
}

/// Returns the till as the caller. A user of its SP can use it, which the audit log records first.
async fn as_till(api: &ApiState, call: &ApiRequest, till: TerminalId) -> Result<Caller, Problem> {
    let principal = call.staff()?;
    if principal.channel.is_none() {
        api.audit_request(call, Permission::TillUse, call.parts.uri.path().to_owned(), None).await?;
    }
    let till = Principal { actor: Actor::Terminal(till), channel: Some(CallerType::Terminal), ..principal.clone() };
    Ok(Caller::new(CallerIdentity::Staff(Box::new(till), String::new()), call.caller.auth))
}

/// Returns the log index at which an order was paid.
fn paid_index(order: &Order) -> Option<u64> {
    order.timeline.iter().find(|entry| entry.event == OrderEvent::Paid).map(|entry| entry.index)
}

/// Sell at a till.
///
/// The customer's payment code pays for the sale, and the order is delivered at once, without a webhook. 201 means paid.
/// A sale that is still undecided after 3 s is reversed and gets `sale_reversed`. After a 504 or no response, repeat the
/// request or reverse the sale by its reference. A repetition after a reversal or a full refund also gets `sale_reversed`.
#[utoipa::path(
    post, path = "/v1/terminals/{id}/sales", tag = "orders", operation_id = "sell_at_till",
    params(("id" = values::TerminalId, Path, description = "The till", example = "Y20260101120000000-44-00001")),
    request_body = TillSaleRequest<'_>,
    responses((status = 201, description = "Paid", body = TillSaleResponse)),
)]
async fn sell(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, terminal): (_, TerminalId) = (call.key()?, call.id()?);
    let input: TillSaleRequest<'_> = call.json()?;
    let reference = parse_reference(input.reference.as_str())?;
    let malformed = || {
        Problem::field(ErrorCode::InvalidValue, "payment_code", "not a valid payment code")
            .in_chinese("这不是有效的付款码，请重新扫描")
    };
    let code = CodeDigits::parse(input.payment_code.reveal()).ok_or_else(malformed)?;
    let amount = field::optional("amount", &input.amount)?;
    let named: Option<ProductId> = field::optional("product_id", &input.product_id)?;
    let is_visitor = code.home() != api.here();
    let within_ms = api.context.replica.read(|state| state.compliance_policy().tills.answer_within_ms);
    let found = api
        .context
        .replica
        .read(|state| state.terminal(terminal).map(|row| (row.terms.sp, row.product_for(is_visitor))));
    let (sp, own) = found.ok_or_else(|| Problem::not_found(Refusal::TerminalNotFound))?;
    let product = named.unwrap_or(own);
    let scan = CodeScan { till: terminal, sp, digest: api.card_cipher()?.digest([code.reveal()]), is_visitor };
    // The request id covers a keyed digest of the code, because the code itself must not be stored.
    let content = (&input, scan.digest);
    let id = key.in_namespace(&format!("terminal:{terminal}")).with_content("POST", call.target(), &content);
    let timeout = api.context.env.clock.sleep(Duration::from_millis(within_ms.saturating_sub(REVERSAL_MS)));
    let caller = as_till(&api, &call, terminal).await?;

    let params = OrderByCode { product, code, terminal, reference: Box::new(reference), amount };
    let placing = Box::pin(api.serving.place_by_code(CallerRequest::new(caller.clone(), id), params));
    let placing = async {
        tokio::select! {
            biased;
            placed = placing => placed.map(Some).map_err(|error| of_sale(&api, product, error)),
            () = timeout => Ok(None),
        }
    };
    // A till must learn the outcome of a sale even without a budget, and after the code is forgotten.
    api.context.replica.recall_response(Some(id)).await.map_err(RequestError::from)?;
    let is_repeated = api
        .context
        .replica
        .read(|state| state.stored_reply(id))
        .is_some_and(|first| matches!(first.outcome, Outcome::Order(_)));
    let placed = if is_repeated { placing.await? } else { api.guesses.present_code(scan, placing).await? };
    let paid = |order: Option<Order>, reply: &Reply| {
        let order = order?;
        let index = paid_index(&order)?;
        // A till hands over the goods on a 201, so a repetition must not get one after the money has returned.
        let is_returning = order.refund_pending.is_positive() && !order.refundable().is_positive();
        if is_returning
            || matches!(order.status, OrderStatus::Reversing | OrderStatus::Reversed | OrderStatus::Refunded)
        {
            return Some(Err(Problem::from(Refusal::SaleReversed)));
        }
        api.guesses.count_sale(scan, order.msisdn);
        let body = sale_response(terminal, Some(reference), Some(&order), index);
        Some(Ok(response::created(&body, reply, &format!("/v1/terminals/{terminal}/sales/{reference}"))))
    };
    if let Some(reply) = &placed
        && let Some(answer) = paid(order_of(&api, reply).await?, reply)
    {
        return answer;
    }

    let command = Command::ReverseSale(Box::new(ReverseSale { terminal, reference, unless_paid: true }));
    // Without the reversal, the sale may still be paid.
    let reply = api.propose(CallerRequest::without_id(caller), command).await.map_err(|_| ErrorCode::OutcomeUnknown)?;
    let order = order_of(&api, &reply).await?;
    let first = placed.or_else(|| api.context.replica.read(|state| state.stored_reply(id)));
    if order.is_some() && first.is_none_or(|first| first.outcome != reply.outcome) {
        return Err(Refusal::ReferenceUsed(order.map(|order| order.id)).into());
    }
    let refusal = match order.as_ref().and_then(|order| order.timeline.last()).map(|entry| entry.event) {
        Some(OrderEvent::Declined(refusal)) => refusal,
        _ => Refusal::SaleReversed,
    };
    paid(order, &reply).unwrap_or_else(|| Err(refusal.into()))
}

/// List the sales at a till or a printed sign.
///
/// The list covers seven days.
#[utoipa::path(
    get, path = "/v1/terminals/{id}/sales", tag = "orders", operation_id = "list_till_sales",
    params(
        ("id" = values::TerminalId, Path, description = "The till or sign", example = "Y20260101120000000-44-00001"),
        ("cursor" = Option<values::OrderId>, Query, description = "`next_cursor` of the previous page", example = "O20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Sales on the page, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page", body = TillSaleListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (query, terminal): (_, TerminalId) = (call.query(&["cursor", "limit"])?, call.id()?);
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let before: Option<OrderId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    // The access check has made a linearizable read.
    let mut rows: Vec<_> = api.context.replica.read(|state| state.sales_at(terminal, before).take(limit + 1).collect());
    let next_cursor = (rows.len() > limit).then(|| rows[limit - 1].to_string());
    rows.truncate(limit);
    let names: Vec<ColdRef> = rows.iter().map(|id| (*id).into()).collect();
    let read = |state: &ProvinceState| {
        let found = rows.iter().filter_map(|id| Some((state.order(*id)?, state.reference_of(*id))));
        found.map(|(order, reference)| sale_response(terminal, reference, Some(order), u64::MAX)).collect::<Vec<_>>()
    };
    let sales = api.context.replica.read_with_cold(&names, read).await.map_err(RequestError::from)?;
    Ok(response::found(&TillSaleListResponse { sales, next_cursor }))
}

/// Get a sale at a till.
///
/// 404 means that the sale has not arrived, was refused without an order, or is past the retention period of orders.
/// A sale that has not arrived can still be paid until the till reverses it.
#[utoipa::path(
    get, path = "/v1/terminals/{id}/sales/{reference}", tag = "orders", operation_id = "get_till_sale",
    params(
        ("id" = values::TerminalId, Path, description = "The till", example = "Y20260101120000000-44-00001"),
        ("reference" = String, Path, description = "The till's name for the sale", example = "20260101-0042", pattern = "^[A-Za-z0-9_-]{1,64}$"),
    ),
    responses((status = 200, description = "The sale", body = TillSaleResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (terminal, reference): (TerminalId, _) = (call.id()?, parse_reference(call.param("reference"))?);
    let replica = &api.context.replica;
    let missing = || Problem::not_found(Refusal::OrderNotFound);
    // The access check has made a linearizable read.
    let sp = replica.read(|state| state.terminal(terminal).map(|row| row.terms.sp)).ok_or_else(missing)?;
    let read = |state: &ProvinceState| match state.till_sale(terminal, reference)? {
        SaleRecord::Placed(id) => state.order(id).cloned().map(Some),
        SaleRecord::Cancelled => Some(None),
    };
    let found = replica.read_with_cold(&[NaturalKey::Reference(sp, reference).into()], read).await;
    let order = found.map_err(RequestError::from)?.ok_or_else(missing)?;
    Ok(response::found(&sale_response(terminal, Some(reference), order.as_ref(), u64::MAX)))
}

/// Reverse a sale at a till (冲正).
///
/// For a sale that got no response. If the sale has not arrived, it can never be paid afterwards. A paid sale can be
/// reversed within the reversal window; later the SP refunds its order. A reference is known for the retention period
/// of orders, by default 90 days. An unknown reference is `cancelled`, which returns no money.
#[utoipa::path(
    post, path = "/v1/terminals/{id}/sales/{reference}/reversal", tag = "orders", operation_id = "reverse_till_sale",
    params(
        ("id" = values::TerminalId, Path, description = "The till", example = "Y20260101120000000-44-00001"),
        ("reference" = String, Path, description = "The till's name for the sale", example = "20260101-0042", pattern = "^[A-Za-z0-9_-]{1,64}$"),
    ),
    responses((status = 200, description = "The sale is `reversed` or `declined`, or its reference is `cancelled`", body = TillSaleResponse)),
)]
async fn reverse(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let terminal: TerminalId = call.id()?;
    call.no_body()?;
    let reference = parse_reference(call.param("reference"))?;
    let id = key.in_namespace(&format!("terminal:{terminal}")).with_content("POST", call.target(), &());
    let request = CallerRequest::new(as_till(&api, &call, terminal).await?, id);
    let command = Command::ReverseSale(Box::new(ReverseSale { terminal, reference, unless_paid: false }));
    let reply = api.propose(request, command).await?;
    let body = sale_response(terminal, Some(reference), order_of(&api, &reply).await?.as_ref(), reply.index);
    Ok(response::changed(StatusCode::OK, &body, &reply))
}
