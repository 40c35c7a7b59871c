//! Tickets (票务): shown to their buyer, validated once at a gate.

use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::http::{HeaderValue, StatusCode};
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_api::errors::unexpected;
use mpss_client::{CheckTicketRequest, IssuedTicket, TicketsResponse};
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::tickets::{Ticket, TicketId};
use mpss_domain::{Command, OrderId, Outcome, Refusal, State as ProvinceState, command};
use mpss_http::rate_limit::key_of;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::ticket_signer::TicketSigner;
use mpss_values as values;
use mpss_values::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, OwnUse).forward_by_id::<OrderId>(), route!(check, TicketCheck)]
}

fn issued_ticket(id: TicketId, ticket: Ticket, signer: &TicketSigner) -> IssuedTicket {
    let checked_at = match ticket {
        Ticket::Checked { at, .. } => Some(at.into()),
        _ => None,
    };
    IssuedTicket { position: id.position, code: signer.sign(id), status: ticket.into(), checked_at }
}

/// List the tickets of an order.
///
/// For the buyer. Tickets exist once the order is delivered.
#[utoipa::path(
    get, path = "/v1/orders/{id}/tickets", tag = "orders", operation_id = "get_tickets",
    params(
        ("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001"),
        ("msisdn" = values::PhoneNumber, Query, description = "The buyer", example = "18912345678"),
    ),
    responses((status = 200, description = "The tickets", body = TicketsResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["msisdn"])?;
    let id: OrderId = call.id()?;
    let buyer = api.buyer_of(&call.caller, field::msisdn("msisdn", query.required("msisdn")?)?, id);
    api.admit(call.source(), buyer.number())?;
    let signer = ticket_signer(&api)?;
    let read = |state: &ProvinceState| {
        let order = state.order(id).ok_or(Refusal::OrderNotFound)?;
        if order.msisdn != buyer {
            return Err(Refusal::NotTheBuyer);
        }
        let tickets = state.tickets_of(id).unwrap_or_default();
        let parts = (1_u32..)
            .zip(tickets)
            .map(|(position, ticket)| issued_ticket(TicketId { order: id, position }, *ticket, signer));
        Ok((parts.collect(), state.index()))
    };
    let found = api.context.replica.read_linearizable_with_cold(id, read).await.map_err(RequestError::from)?;
    let (tickets, log_index) = found.map_err(|refusal| Problem::refused(refusal).for_path_resource())?;
    let mut response = response::found(&TicketsResponse { order_id: id.into(), tickets, log_index });
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// A ticket that passed validation.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = TicketChecked)]
pub(crate) struct CheckTicketResponse {
    /// The order that contains the ticket.
    order_id: values::OrderId,
    /// The ticket's position in the order.
    #[schema(example = 1)]
    position: u32,
    /// Title of the product.
    #[schema(example = "Concert")]
    title: String,
    /// When it was checked.
    checked_at: Timestamp,
    /// Position in the province's log.
    log_index: u64,
}

/// Validate a ticket at a gate (检票).
///
/// A ticket admits one holder, once. A retry with the same idempotency key succeeds again; any other request is refused
/// with the time of the first check (`checked_at`). Without `sp_id` or `product_id`, the ticket of any SP is accepted.
#[utoipa::path(
    post, path = "/v1/tickets/check", tag = "orders", operation_id = "check_ticket",
    request_body = CheckTicketRequest<'_>,
    responses((status = 200, description = "Valid, and now used: let the holder in", body = CheckTicketResponse)),
)]
pub(crate) async fn check(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: CheckTicketRequest<'_> = call.json()?;
    let sp = field::optional("sp_id", &input.sp_id)?;
    let product = field::optional("product_id", &input.product_id)?;
    // Only the province that sold the ticket can verify its signature.
    let unsigned = || Problem::refused(Refusal::TicketNotFound);
    let code = field::ungrouped(input.code.as_str());
    let named = TicketSigner::order_named(&code).ok_or_else(unsigned)?;
    let province = named.province().ok_or_else(unsigned)?;
    if let Some(owner) = api.remote_province(Some(province)) {
        return api.forward(&call, owner).await;
    }
    let ticket = ticket_signer(&api)?.read(&code).ok_or_else(unsigned)?;
    if sp.is_some() || product.is_some() {
        // An order never changes its SP or its product, so the command need not check them again.
        let is_for_this_gate = |state: &ProvinceState| {
            state.order(ticket.order).is_some_and(|order| {
                sp.is_none_or(|sp| sp == order.sp) && product.is_none_or(|product| product == order.product.id)
            })
        };
        let read = Box::pin(api.context.replica.read_linearizable_with_cold(ticket.order, is_for_this_gate));
        if !read.await.map_err(RequestError::from)? {
            return Err(unsigned());
        }
    }
    let id = call.request_id(key, &input);
    let command = Command::CheckTicket(command::CheckTicket { ticket, gate: id.key });
    let reply = api.propose(CallerRequest::new(call.caller.clone(), id).about(named.bits()), command).await?;
    let Outcome::TicketChecked(ticket, at) = reply.outcome else { return Err(unexpected(&reply)) };
    api.count_fulfilment(&call, key_of((ticket.order, ticket.position)));
    let read = |state: &ProvinceState| Some(state.terms_of(state.order(ticket.order)?)?.title.clone());
    let title = api.context.replica.read_at_with_cold(reply.index, ticket.order, read).await;
    let title = title.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?.ok_or_else(|| unexpected(&reply))?;
    let body = CheckTicketResponse {
        order_id: ticket.order.into(),
        position: ticket.position,
        title,
        checked_at: at.into(),
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

fn ticket_signer(api: &ApiParts) -> Result<&TicketSigner, Problem> {
    api.context.tickets.as_ref().ok_or_else(|| Problem::new(ErrorCode::TicketsNotConfigured))
}
