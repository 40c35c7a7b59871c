//! The endpoints that change a work order.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::attachments;
use mpss_client::support::work_orders::{
    AssignRequest, CloseRequest, EscalateRequest, LinkRequest, WorkOrderEntryRequest, WorkOrderReceiptResponse,
};
use mpss_core::request_error::RequestError;
use mpss_domain::command::ChangeWorkOrder;
use mpss_domain::support::work_orders::{ActionKind, Escalation, WorkOrderAction};
use mpss_domain::{Command, Refusal, State as ProvinceState, WorkOrderId};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::WorkOrderTextAction;

use super::{caller_request, message, participant, propose};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(add_entry, WorkOrderHandle).forward_by_id::<WorkOrderId>().delegated().free_text(),
        route!(attach, WorkOrderHandle).forward_by_id::<WorkOrderId>().delegated().attachment().free_text(),
        route!(assign, WorkOrderHandle).forward_by_id::<WorkOrderId>().free_text(),
        route!(link, WorkOrderHandle).forward_by_id::<WorkOrderId>().delegated().free_text(),
        route!(escalate, WorkOrderHandle).forward_by_id::<WorkOrderId>().free_text(),
        route!(pick_up, WorkOrderHandle).forward_by_id::<WorkOrderId>().delegated().free_text(),
        route!(close, WorkOrderHandle).forward_by_id::<WorkOrderId>().free_text(),
    ]
}

fn command(call: &ApiRequest, action: WorkOrderAction) -> Result<Command, Problem> {
    let (work_order, by) = (call.id::<WorkOrderId>()?, participant(call)?.customer());
    Ok(Command::ChangeWorkOrder(Box::new(ChangeWorkOrder { work_order, by, action })))
}

/// Takes an action on the work order in the path.
pub(super) async fn apply(api: &ApiState, call: &ApiRequest, action: WorkOrderAction) -> HandlerResult {
    let request = caller_request(call, &action)?;
    let (receipt, reply) = propose(api, request, command(call, action)?).await?;
    Ok(response::changed(StatusCode::OK, &receipt, &reply))
}

/// Attaches the request's body. The file is stored only if the state machine would accept it, so that refused and
/// repeated uploads take no disk space.
pub(super) async fn upload(api: &ApiState, call: &ApiRequest, is_internal: bool) -> HandlerResult {
    let (actor, id) = (participant(call)?, call.id::<WorkOrderId>()?);
    let mut action = WorkOrderAction::Attach { file: attachments::describe(call)?, is_internal };
    let request = caller_request(call, &action)?;
    let request_id = request.command(command(call, action.clone())?).request;
    let needs_blob = |state: &ProvinceState| -> Result<bool, Refusal> {
        if request_id.is_some_and(|request_id| state.knows_request(request_id)) {
            return Ok(false);
        }
        let row = state.work_order(id).ok_or(Refusal::WorkOrderNotFound)?;
        state.check_work_order_action(row, &actor, ActionKind::Attach).map(|()| true)
    };
    let checked = api.context.replica.read_linearizable(needs_blob).await.map_err(RequestError::from)?;
    if checked.map_err(|refusal| Problem::refused(refusal).for_path_resource())? {
        action = WorkOrderAction::Attach { file: attachments::store(api, call).await?, is_internal };
    }
    let (receipt, reply) = propose(api, request, command(call, action)?).await?;
    Ok(response::changed(StatusCode::OK, &receipt, &reply))
}

/// Add a text to a work order.
///
/// The action says who reads the text and what else changes. A subscriber gets the texts of `reply`, `ask_customer`
/// and `solve` by SMS too. The national platform's staff change only escalated work orders, and never address the
/// customer.
#[utoipa::path(
    post, path = "/v1/work-orders/{id}/entries", tag = "support", operation_id = "add_work_order_entry",
    request_body = WorkOrderEntryRequest,
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn add_entry(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<WorkOrderEntryRequest>()?;
    let action = match field::parse("action", &body.action)? {
        WorkOrderTextAction::Reply => WorkOrderAction::Reply,
        WorkOrderTextAction::AskCustomer => WorkOrderAction::AskCustomer,
        WorkOrderTextAction::AskMerchant => WorkOrderAction::AskMerchant,
        WorkOrderTextAction::Note => WorkOrderAction::Note,
        WorkOrderTextAction::RecordCall => WorkOrderAction::RecordCall,
        WorkOrderTextAction::Move => WorkOrderAction::Move,
        WorkOrderTextAction::Solve => WorkOrderAction::Solve,
        WorkOrderTextAction::Answer => WorkOrderAction::Answer,
        WorkOrderTextAction::Return => WorkOrderAction::Return,
    };
    apply(&api, &call, action(message("text", &body.text)?)).await
}

/// Attach a file to a work order.
///
/// The body is the file, of at most 5 MiB: a PNG, JPEG, GIF, WebP or PDF file, or text in UTF-8. Its type is detected
/// from the contents.
#[utoipa::path(
    post, path = "/v1/work-orders/{id}/attachments", tag = "support", operation_id = "attach_to_work_order",
    params(
        ("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001"),
        ("name" = String, Query, description = "The file name", min_length = 1, max_length = 100, example = "receipt.png"),
        ("internal" = Option<bool>, Query, description = "Only staff see the file; ignored for a customer"),
    ),
    request_body(content = String, content_type = "application/octet-stream"),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn attach(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let is_internal = call.query(&["name", "internal"])?.flag("internal")?;
    Box::pin(upload(&api, &call, is_internal)).await
}

/// Assign a work order to a user.
#[utoipa::path(
    post, path = "/v1/work-orders/{id}/assign", tag = "support", operation_id = "assign_work_order",
    request_body = AssignRequest,
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn assign(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<AssignRequest>()?;
    let assignee = body.assignee.as_deref().map(|name| field::id("assignee", name)).transpose()?;
    apply(&api, &call, WorkOrderAction::Assign(assignee)).await
}

/// Link a work order to an order or an SP.
#[utoipa::path(
    post, path = "/v1/work-orders/{id}/links", tag = "support", operation_id = "link_work_order",
    request_body = LinkRequest,
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn link(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<LinkRequest>()?;
    let order = field::optional("order_id", &body.order_id)?;
    let sp = field::optional("sp_id", &body.sp_id)?;
    apply(&api, &call, WorkOrderAction::Link { order, sp }).await
}

/// Escalate a work order to the second line.
///
/// The first line stays the customer's contact.
#[utoipa::path(
    post, path = "/v1/work-orders/{id}/escalate", tag = "support", operation_id = "escalate_work_order",
    request_body = EscalateRequest,
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn escalate(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<EscalateRequest>()?;
    let escalation = Escalation {
        reason: field::parse("reason", &body.reason)?,
        wanted: message("wanted", &body.wanted)?,
        checked: message("checked", &body.checked)?,
    };
    apply(&api, &call, WorkOrderAction::Escalate(escalation)).await
}

/// Pick up an escalated work order.
///
/// For the second line. Its first entry on the work order counts as the pick-up too.
#[utoipa::path(
    post, path = "/v1/work-orders/{id}/pick-up", tag = "support", operation_id = "pick_up_work_order",
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
async fn pick_up(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.no_body()?;
    apply(&api, &call, WorkOrderAction::PickUp).await
}

/// Close and rate a work order.
///
/// For its customer, who can also withdraw a request that is still open, or rate a closed work order once.
#[utoipa::path(
    post, path = "/v1/work-orders/{id}/close", tag = "support", operation_id = "close_work_order",
    request_body = CloseRequest,
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order after the change", body = WorkOrderReceiptResponse)),
)]
pub(super) async fn close(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let rating =
        call.json::<CloseRequest>()?.rating.map(|rating| field::within("rating", rating, 1..=5)).transpose()?;
    apply(&api, &call, WorkOrderAction::Close(rating)).await
}
