//! Endpoints for the actions that staff can take on an order, and for refunds of an incident.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::forward::into_response;
use mpss_client::support::Bilingual;
use mpss_client::support::order_actions::{OrderAction, OrderActions};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{LogTime, Money, OrderId, OrderStatus, Refusal, State as ProvinceState};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::OrderActionKind;

mod incidents;
mod texts;

pub(crate) fn routes() -> Vec<Route> {
    let mut routes = vec![route!(show, OrderRead).gathered().delegated()];
    routes.extend(incidents::routes());
    routes
}

/// List the actions on an order.
///
/// Each action has its effect, or the reason why it would be refused now. To staff, the buyer's home province names the
/// account to which the money would return. It may still decline a refund, for example after a chargeback.
#[utoipa::path(
    get, path = "/v1/orders/{id}/actions", tag = "support", operation_id = "list_order_actions",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    responses((status = 200, description = "The actions", body = OrderActions)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (id, replica): (OrderId, _) = (call.id()?, &api.context.replica);
    let missing = || Problem::refused(Refusal::OrderNotFound).for_path_resource();
    let mut body: OrderActions = match api.remote_province(id.province()) {
        Some(_) if call.is_forwarded() => return Err(missing()),
        Some(serving) => {
            let reply = Box::pin(api.send_to_province(&call, serving)).await?;
            if reply.status != StatusCode::OK.as_u16() {
                return into_response(reply);
            }
            let invalid = |_| Problem::detailed(ErrorCode::Unavailable, "the serving province's response is invalid");
            serde_json::from_slice(&reply.body).map_err(invalid)?
        }
        None => {
            let wall = api.wall_time();
            let read = |state: &ProvinceState| actions_of(state, id, state.now().max(wall));
            replica.read_linearizable_with_cold(id, read).await.map_err(RequestError::from)?.ok_or_else(missing)?
        }
    };
    // Only the home province knows the account.
    let is_staff = call.caller.principal().is_some_and(|principal| !principal.is_external());
    if is_staff {
        let payment = body.payment_id.value();
        let read = |state: &ProvinceState| texts::account(state, id, payment);
        if let Ok(Some(account)) = replica.read_with_cold(&[payment.into()], read).await {
            describe_effects(&mut body, &account);
        }
    }
    Ok(response::found(&body))
}

fn actions_of(state: &ProvinceState, id: OrderId, now: LogTime) -> Option<OrderActions> {
    let order = state.order(id)?;
    let mut results = vec![
        (OrderActionKind::RefundOrder, state.full_refund(id, now)),
        (OrderActionKind::ReverseOrder, state.check_reversal(id, now).map(|()| order.amount)),
    ];
    // In any other status, a delivery result is ignored instead of refused.
    if order.status == OrderStatus::Delivering {
        results.push((OrderActionKind::RecordDelivery, Ok(order.amount)));
    }
    let action = |(action, result): (OrderActionKind, Result<Money, Refusal>)| OrderAction {
        action,
        amount: result.ok().map(Into::into),
        refusal: result.err().map(|refusal| refusal.code().to_owned()),
        text: result.err().map(|refusal| texts::refusal(refusal, Some(order.status))).unwrap_or_default(),
    };
    let mut body = OrderActions {
        order_id: id.into(),
        payment_id: order.payment.into(),
        status: order.status.into(),
        actions: results.into_iter().map(action).collect(),
    };
    describe_effects(&mut body, &Bilingual::new("原付款账户", "the account that paid"));
    Some(body)
}

/// Sets the text of each possible action to its effect on `account`.
fn describe_effects(body: &mut OrderActions, account: &Bilingual) {
    for action in &mut body.actions {
        if let Some(amount) = &action.amount {
            action.text = texts::effect(action.action, body.status, *amount, account);
        }
    }
}
