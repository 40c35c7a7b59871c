//! Endpoints for work orders. Staff, subscribers and SPs share the handlers; the state machine decides what each may do.

mod actions;
mod availability;
mod documents;
mod list;
mod sp_api;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::attachments;
use mpss_api::errors::unexpected;
use mpss_client::support::work_orders::{OpenWorkOrderRequest, WorkOrderReceiptResponse, WorkOrderResponse};
use mpss_core::caller::{CallerIdentity, CallerRequest};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::OpenWorkOrder;
use mpss_domain::staff::Principal;
use mpss_domain::support::work_orders::{Content, Customer, Participant, TEXT_CHARS_MAX, WorkOrderKind};
use mpss_domain::{Command, Outcome, Refusal, Reply, State as ProvinceState, WorkOrderId};
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use serde::Serialize;

pub(crate) fn routes() -> Vec<Route> {
    let own = vec![
        route!(open, WorkOrderOpen).delegated().free_text(),
        route!(show, WorkOrderRead).forward_by_id::<WorkOrderId>().delegated().free_text(),
        route!(download, WorkOrderRead).forward_by_id::<WorkOrderId>().delegated().unmasked(),
    ];
    [own, list::routes(), actions::routes(), availability::routes(), sp_api::routes()].into_iter().flatten().collect()
}

/// Validates a text that may have several lines, and returns it without surrounding white space.
pub(crate) fn message(field: &'static str, value: &str) -> Result<String, Problem> {
    let value = value.replace("\r\n", "\n").replace('\t', " ");
    if value.trim().is_empty() || value.chars().count() > TEXT_CHARS_MAX {
        return Err(Problem::field(ErrorCode::InvalidText, field, format!("1 to {TEXT_CHARS_MAX} characters")));
    }
    let lines = value.trim().split('\n').map(str::trim);
    let checked =
        lines.map(|line| if line.is_empty() { Ok(String::new()) } else { text::text(field, line, TEXT_CHARS_MAX) });
    Ok(checked.collect::<Result<Vec<_>, Problem>>()?.join("\n"))
}

fn participant(call: &ApiRequest) -> Result<Participant, Problem> {
    match &call.caller.identity {
        CallerIdentity::Subscriber(msisdn) => Ok(Participant::Customer(Customer::Subscriber(*msisdn))),
        CallerIdentity::Sp(sp) => Ok(Participant::Customer(Customer::Merchant(*sp))),
        CallerIdentity::Staff(principal, _) => Ok(Participant::of(Principal::clone(principal))),
        _ => Err(ErrorCode::CredentialNeeded.into()),
    }
}

/// Returns the caller's request, in the SP's key space if the call is signed.
pub(crate) fn caller_request(call: &ApiRequest, input: &impl Serialize) -> Result<CallerRequest, Problem> {
    let key = call.key()?;
    Ok(call.request(call.sp().map_or(key, |sp| key.of_sp(sp)), input))
}

fn not_found() -> Problem {
    Problem::not_found(Refusal::WorkOrderNotFound)
}

/// Returns a consistent view of the state, which can be scanned without blocking `apply`.
async fn view(api: &ApiState) -> Result<Box<ProvinceState>, Problem> {
    Ok(api.context.replica.read_linearizable(|state| Box::new(state.clone())).await.map_err(RequestError::from)?)
}

/// Proposes a command that opens or changes a work order. A refusal names the field that it is about.
async fn propose(
    api: &ApiState,
    request: CallerRequest,
    command: Command,
) -> Result<(WorkOrderReceiptResponse, Reply), Problem> {
    let reply = api.propose(request, command).await.map_err(|problem| match problem.code() {
        "work_order_not_found" => problem.for_path_resource(),
        "order_not_found" => problem.with_field("order_id"),
        "sp_not_found" => problem.with_field("sp_id"),
        "assignee_unknown" => problem.with_field("assignee"),
        "unknown_number" | "foreign_operator" => problem.with_field("msisdn"),
        _ => problem,
    })?;
    let Outcome::WorkOrder(receipt) = &reply.outcome else { return Err(unexpected(&reply)) };
    let body = WorkOrderReceiptResponse {
        work_order_id: receipt.id.into(),
        status: receipt.status.into(),
        reply_due: receipt.reply_due.into(),
        resolution_due: receipt.resolution_due.into(),
    };
    Ok((body, reply))
}

/// Open a work order.
///
/// A subscriber's work order is stored in the home province, and the subscriber gets its id and both deadlines by SMS.
/// Staff open work orders only for numbers of their own province. The platform's second line asks a province's SP by
/// opening one of the kind `merchant`, with the SP or one of its orders.
#[utoipa::path(
    post, path = "/v1/work-orders", tag = "support", operation_id = "open_work_order", request_body = OpenWorkOrderRequest,
    responses((status = 201, description = "Opened", body = WorkOrderReceiptResponse)),
)]
async fn open(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (by, body) = (participant(&call)?.customer(), call.json::<OpenWorkOrderRequest>()?);
    let request = caller_request(&call, &body)?;
    let mut command = OpenWorkOrder {
        by,
        is_sms: false,
        kind: field::parse("kind", &body.kind)?,
        msisdn: field::optional("msisdn", &body.msisdn)?,
        order: field::optional("order_id", &body.order_id)?,
        sp: field::optional("sp_id", &body.sp_id)?,
        topic: field::optional("topic", &body.topic)?,
        text: message("text", &body.text)?,
    };
    let refuse = |field: &'static str| Err(Problem::refused(Refusal::NotPermitted).with_field(field));
    match by {
        Some(Customer::Subscriber(_)) if !WorkOrderKind::OF_SUBSCRIBERS.contains(&command.kind) => {
            return refuse("kind");
        }
        Some(Customer::Merchant(_)) if !WorkOrderKind::OF_MERCHANTS.contains(&command.kind) => return refuse("kind"),
        Some(own) if command.msisdn.is_some_and(|number| own != Customer::Subscriber(number)) => {
            return refuse("msisdn");
        }
        Some(own) if command.sp.is_some_and(|sp| own != Customer::Merchant(sp)) => return refuse("sp_id"),
        Some(Customer::Subscriber(own)) => {
            if let Some(home) = api.remote_home(own)? {
                return Box::pin(api.forward(&call, home)).await;
            }
        }
        Some(Customer::Merchant(_)) => {}
        None if command.kind == WorkOrderKind::Merchant => {
            let owner = command.sp.map_or_else(|| command.order?.province(), IssuedId::province);
            if let Some(owner) = api.remote_province(owner).filter(|_| api.here().is_national()) {
                return Box::pin(api.forward(&call, owner)).await;
            }
            let seller = |state: &ProvinceState| Some(state.order(command.order?)?.sp);
            let sp = command.sp.or_else(|| api.context.replica.read(seller));
            command.sp = sp;
        }
        None => command.msisdn.map_or(Ok(()), |number| api.check_number(&call, number))?,
    }
    let (receipt, reply) = propose(&api, request, Command::OpenWorkOrder(Box::new(command))).await?;
    Ok(response::created(&receipt, &reply, &format!("{}/{}", call.parts.uri.path(), receipt.work_order_id)))
}

/// Get a work order with its history.
///
/// Staff see all of it, and reviewers only the work orders in their queue. The customer sees no internal entries. An SP
/// that staff have asked about another customer's work order sees only that exchange.
#[utoipa::path(
    get, path = "/v1/work-orders/{id}", tag = "support", operation_id = "get_work_order",
    params(("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The work order", body = WorkOrderResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let reader = participant(&call)?;
    let id = call.id::<WorkOrderId>()?;
    call.query(&[])?;
    let state = view(&api).await?;
    let now = api.wall_time().max(state.now());
    let found = state.work_order(id).and_then(|row| documents::with_history(&state, row, &reader, now));
    Ok(response::found(&found.ok_or_else(not_found)?))
}

/// Download an attachment of a work order.
#[utoipa::path(
    get, path = "/v1/work-orders/{id}/attachments/{number}", tag = "support", operation_id = "get_work_order_attachment",
    params(
        ("id" = values::WorkOrderId, Path, description = "The work order", example = "K20260101120000000-44-00001"),
        ("number" = u32, Path, minimum = 1, maximum = 300, description = "The number of the entry, 1 to 300", example = 2),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "application/octet-stream")),
)]
async fn download(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let reader = participant(&call)?;
    let id = call.id::<WorkOrderId>()?;
    call.query(&[])?;
    let index = call.param("number").parse::<usize>().ok().and_then(|number| number.checked_sub(1));
    let index = index.ok_or_else(|| Problem::field(ErrorCode::OutOfRange, "number", "a whole number from 1"))?;
    let find = |state: &ProvinceState| {
        let row = state.work_order(id)?;
        let entry = row.entries_for(state.work_order_audience(row, &reader)?).nth(index)?;
        if let Content::File(file) = &entry.content { Some(file.clone()) } else { None }
    };
    let file = api.context.replica.read_linearizable(find).await.map_err(RequestError::from)?;
    let file = file.ok_or_else(|| not_found().with_detail("there is no such work order, or the entry has no file"))?;
    attachments::serve(&api, file.blob, &file.name).await
}

#[cfg(test)]
mod tests {
    use super::message;

    #[test]
    fn message_keeps_its_lines_and_refuses_hidden_text() {
        assert_eq!(message("text", " one \r\n\r\n\ttwo\n").ok().as_deref(), Some("one\n\ntwo"));
        for invalid in [" \n", "one\n\u{202e}two", "one\rtwo", &"字".repeat(1_001)] {
            assert_eq!(message("text", invalid).err().map(|problem| problem.code()), Some("invalid_text"), "{invalid}");
        }
    }
}
