//! Refunds of the orders of one incident, with one approval.

use std::collections::BTreeSet;

use axum::extract::State;
use mpss_api::access::masking::mask_text;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::support::order_actions::{Incident, IncidentOrder, RefundIncidentRequest};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdRef;
use mpss_domain::command::RefundIncident;
use mpss_domain::orders::{IncidentResult, OrderEvent};
use mpss_domain::staff::{ApprovalRequest, ApprovalStatus, Permission, Role};
use mpss_domain::{ApprovalId, Command, LogTime, Money, OrderId, Outcome, Refusal, State as ProvinceState};
use mpss_http::approval::{OperationResult, operation_result};
use mpss_http::validation::{field, text};
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::IncidentOrderStatus;

use super::texts;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(refund, IncidentRefund).delegated(),
        route!(show, ApprovalRead).forward_by_id::<ApprovalId>().delegated(),
    ]
}

/// Refund the orders of an incident (批量退款).
///
/// One approval covers all orders, and each has its own result, which `/v1/approvals/{id}/orders` lists. The request is
/// refused only if none of the orders can be refunded.
#[utoipa::path(
    post, path = "/v1/incident-refunds", tag = "support", operation_id = "refund_incident",
    request_body = RefundIncidentRequest,
    responses((status = 200, description = "Approved and applied", body = OperationResult)),
)]
async fn refund(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, input) = (call.key()?, call.json::<RefundIncidentRequest>()?);
    field::within("order_ids", input.order_ids.len(), 1..=RefundIncident::ORDERS_MAX)?;
    let mut orders: Vec<OrderId> =
        input.order_ids.iter().map(|id| field::parse("order_ids", id)).collect::<Result<_, _>>()?;
    let mut seen = BTreeSet::new();
    orders.retain(|id| seen.insert(*id));
    let each = field::optional("amount", &input.amount)?;
    let note = text::text("reason", &input.reason, text::REASON_CHARS_MAX)?;
    let first = orders[0].province();
    if let Some(serving) = api.remote_province(first).filter(|_| orders.iter().all(|id| id.province() == first)) {
        return Box::pin(api.forward(&call, serving)).await;
    }

    let (replica, wall) = (&api.context.replica, api.wall_time());
    let names: Vec<ColdRef> = orders.iter().map(|id| (*id).into()).collect();
    let read = |state: &ProvinceState| -> Vec<(OrderId, Money)> {
        let full = |id| state.full_refund(id, state.now().max(wall)).unwrap_or_default();
        orders.iter().map(|id| (*id, each.unwrap_or_else(|| full(*id)))).collect()
    };
    replica.read_linearizable(|_| ()).await.map_err(RequestError::from)?;
    let refunds = replica.read_with_cold(&names, read).await.map_err(RequestError::from)?;
    let command = Command::RefundIncident(RefundIncident { refunds, note });
    Ok(operation_result(&api.propose(call.request(key, &input), command).await?, None))
}

/// List the orders of an incident.
///
/// Before the approval, each order has the result that it would get now.
#[utoipa::path(
    get, path = "/v1/approvals/{id}/orders", tag = "support", operation_id = "get_incident",
    params(("id" = values::ApprovalId, Path, description = "The approval request of the incident", example = "M20260101120000000-44-00001")),
    responses((status = 200, description = "The incident, which is retained for a week", body = Incident)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (caller, id): (_, ApprovalId) = (call.staff()?, call.id()?);
    let wall = api.wall_time();
    // The request keeps its orders in memory.
    let read = |state: &ProvinceState| {
        let row = state.approval_request(id)?;
        let may_see = row.maker == caller.name || caller.has_any(&row.approvers) || caller.has_any(&[Role::Auditor]);
        (may_see && state.may_delegate_see_request(caller, row)).then(|| incident(state, row, state.now().max(wall)))?
    };
    let body = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let body = body.ok_or_else(|| Problem::refused(Refusal::ApprovalNotFound).for_path_resource())?;
    Box::pin(api.audit_request(&call, Permission::OrderRead, id.to_string(), None)).await?;
    Ok(response::found(&body))
}

/// Returns the incident of an approval request, or `None` if the request is for another command.
fn incident(state: &ProvinceState, row: &ApprovalRequest, now: LogTime) -> Option<Incident> {
    let Some(Command::RefundIncident(command)) = row.command() else { return None };
    let results = match row.result() {
        Some((Outcome::IncidentRefunded(results), _)) => results,
        _ => Vec::new(),
    };
    let (mut total, mut orders) = (Money::ZERO, Vec::new());
    for (position, &(id, amount)) in command.refunds.iter().enumerate() {
        let status = match (results.get(position), row.status) {
            (Some(result), _) => progress(state, result),
            (None, ApprovalStatus::Pending) => {
                state.check_incident_refund(id, amount, now).map(|()| IncidentOrderStatus::Waiting)
            }
            (None, ApprovalStatus::Failed(..)) => {
                state.check_incident_refund(id, amount, now).map(|()| IncidentOrderStatus::Cancelled)
            }
            (None, _) => Ok(IncidentOrderStatus::Cancelled),
        };
        if status.is_ok_and(|status| status != IncidentOrderStatus::Cancelled) {
            total += amount;
        }
        let order = state.order(id);
        orders.push(IncidentOrder {
            order_id: id.into(),
            msisdn: order.map(|order| order.msisdn.into()),
            title: order.and_then(|order| state.terms_of(order)).map(|terms| terms.title.clone()),
            amount: amount.into(),
            status: status.unwrap_or(IncidentOrderStatus::Refused),
            refusal: status.err().map(|refusal| refusal.code().to_owned()),
            text: status.err().map(|refusal| texts::refusal(refusal, order.map(|order| order.status))),
        });
    }
    Some(Incident { amount: total.into(), maker: row.maker.to_string(), reason: mask_text(&command.note), orders })
}

/// Returns the status of an approved refund, which another home province may have yet to answer, or have declined.
fn progress(state: &ProvinceState, result: &IncidentResult) -> Result<IncidentOrderStatus, Refusal> {
    let refund = result.refund?;
    // An order is pruned only when it is final.
    let Some(order) = state.order(result.order) else { return Ok(IncidentOrderStatus::Refunded) };
    let end = order.timeline.iter().find_map(|entry| match entry.event {
        OrderEvent::Refunded(id, _) if id == refund => Some(Ok(IncidentOrderStatus::Refunded)),
        OrderEvent::RefundDeclined(id, refusal) if id == refund => Some(Err(refusal)),
        _ => None,
    });
    end.unwrap_or(Ok(IncidentOrderStatus::Pending))
}
