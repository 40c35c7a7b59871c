//! The operations that the public, staff and signed endpoints share.

use axum::http::StatusCode;
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::attachments;
use mpss_api::errors::{of_path, unexpected};
use mpss_api::merged_page::merged_page;
use mpss_client::support::disputes::{self, DisputeEntryRequest, DisputeListResponse, DisputeReceiptResponse};
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::{RequestError, accepted};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{ChangeDispute, DisputeAction};
use mpss_domain::support::disputes::Dispute;
use mpss_domain::{Command, DisputeId, Outcome, Refusal, Reply, State};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::{DisputeEntryAction, DisputeView};

use super::render::{self, Reader};
use crate::api::work_orders::{caller_request, message};

const PAGE_DEFAULT: usize = 50;
const PAGE_MAX: usize = 100;

/// Reads the dispute in the path. The access check, or the check of the signature, has made a linearizable read.
///
/// # Errors
/// [`Refusal::DisputeNotFound`], also for a dispute outside the caller's scope.
fn read<R>(api: &ApiState, call: &ApiRequest, query: impl FnOnce(&State, &Dispute) -> R) -> Result<R, Problem> {
    let (id, reader) = (call.id::<DisputeId>()?, Reader::of(call)?);
    let found = api.context.replica.read(|state| {
        let row = state.dispute(id).filter(|row| reader.may_read(state, row))?;
        Some(query(state, row))
    });
    found.ok_or_else(|| Problem::refused(Refusal::DisputeNotFound).for_path_resource())
}

/// Proposes a command that opens or changes a dispute, and returns the dispute as of that command.
pub(super) async fn propose(
    api: &ApiState,
    request: CallerRequest,
    command: Command,
) -> Result<(Reply, DisputeReceiptResponse), Problem> {
    let reply = accepted(api.context.propose(&request, command).await?).map_err(of_path)?;
    let Outcome::Dispute(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let log_index = reply.index;
    let status = api.context.replica.read_at(log_index, |state| Some(state.dispute(id)?.status_at(log_index))).await;
    let status = status.ok().flatten().ok_or(ErrorCode::OutcomeUnknown)?;
    Ok((reply, DisputeReceiptResponse { dispute_id: id.into(), status: status.into(), log_index }))
}

fn command_of(api: &ApiState, call: &ApiRequest, action: DisputeAction) -> Result<Command, Problem> {
    let (dispute, party) = (read(api, call, |_, row| row.id)?, Reader::of(call)?.party());
    Ok(Command::ChangeDispute(Box::new(ChangeDispute { dispute, party, action })))
}

async fn respond(api: &ApiState, request: CallerRequest, command: Command) -> HandlerResult {
    let (reply, receipt) = propose(api, request, command).await?;
    Ok(response::changed(StatusCode::OK, &receipt, &reply))
}

pub(super) fn show(api: &ApiState, call: &ApiRequest) -> HandlerResult {
    let reader = Reader::of(call)?;
    Ok(response::found(&read(api, call, |state, row| render::details(state, row, reader))?))
}

pub(super) async fn add_entry(api: &ApiState, call: &ApiRequest) -> HandlerResult {
    let body: DisputeEntryRequest = call.json()?;
    let request = caller_request(call, &body)?;
    let name = field::parse("action", &body.action)?;
    let text = body.text.as_deref().map(|text| message("text", text)).transpose()?;
    let action = match (name, text) {
        (DisputeEntryAction::Accept, _) => DisputeAction::Accept,
        (DisputeEntryAction::Withdraw, _) => DisputeAction::Withdraw,
        (_, None) => return Err(Problem::field(ErrorCode::MissingField, "text", "this action needs a statement")),
        (DisputeEntryAction::Answer, Some(text)) => DisputeAction::Answer(text),
        (DisputeEntryAction::Appeal, Some(text)) => DisputeAction::Appeal(text),
        (DisputeEntryAction::Comment, Some(text)) => DisputeAction::Comment(text),
    };
    let command = command_of(api, call, action)?;
    respond(api, request, command).await
}

pub(super) async fn attach(api: &ApiState, call: &ApiRequest) -> HandlerResult {
    call.query(&["name"])?;
    let file = attachments::describe(call)?;
    let (request, party) = (caller_request(call, &file)?, Reader::of(call)?.party());
    let mut command = command_of(api, call, DisputeAction::Attach(file))?;
    // A file is stored only if its command can succeed, but a repeated request gets its first response.
    let id = request.command(command.clone()).request;
    if !id.is_some_and(|id| api.context.replica.read(|state| state.knows_request(id))) {
        read(api, call, |state, row| state.check_evidence(row.id, party))??;
        let stored = attachments::store(api, call).await?;
        command = command_of(api, call, DisputeAction::Attach(stored))?;
    }
    respond(api, request, command).await
}

pub(super) async fn download(api: &ApiState, call: &ApiRequest) -> HandlerResult {
    let invalid = || Problem::field(ErrorCode::OutOfRange, "number", "a position among the files, from 1");
    let position =
        call.param("number").parse::<usize>().ok().and_then(|number| number.checked_sub(1)).ok_or_else(invalid)?;
    let file = read(api, call, |_, row| row.evidence.get(position).map(|evidence| evidence.file.clone()))?;
    let missing =
        || Problem::refused(Refusal::DisputeNotFound).for_path_resource().with_detail("there is no such file");
    let mut file = file.ok_or_else(missing)?;
    file.name = Reader::of(call)?.text(&file.name);
    attachments::serve(api, file.blob, &file.name).await
}

pub(super) async fn list(api: &ApiState, call: &ApiRequest, query: Query) -> HandlerResult {
    let view = query.value::<DisputeView>("view")?.unwrap_or(DisputeView::Open);
    let cursor: Option<DisputeId> = query.get("cursor").map(|id| field::id("cursor", id)).transpose()?;
    let (limit, reader) = (query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?, Reader::of(call)?);
    let is_everywhere = query.flag("everywhere")? && call.may_delegate();
    let local = |state: &State| -> Vec<_> {
        let rows: Box<dyn Iterator<Item = &Dispute> + '_> = match (reader, view) {
            (Reader::Subscriber(msisdn, caller), _) => {
                let numbers = caller.number_history(state, msisdn).numbers();
                let mut rows: Vec<_> =
                    numbers.into_iter().flat_map(|number| state.disputes_of_number(number, cursor)).collect();
                rows.sort_by_key(|row| row.id);
                Box::new(rows.into_iter().rev())
            }
            (Reader::Merchant(sp), _) => Box::new(state.disputes_of_sp(sp, cursor)),
            (Reader::Staff(_), DisputeView::All) => Box::new(state.disputes(cursor)),
            (Reader::Staff(_), _) => Box::new(state.open_disputes(cursor)),
        };
        let is_in_view = |row: &Dispute| match view {
            DisputeView::Open => row.is_open(),
            DisputeView::ToDecide => row.awaits_decision(),
            DisputeView::Overdue => render::is_overdue(state, row),
            DisputeView::All => true,
        };
        let rows = rows.filter(|row| is_in_view(row) && reader.may_read(state, row));
        rows.take(limit + 1).map(|row| (!row.id.bits(), None, render::summary(state, row, reader))).collect()
    };
    // Scan a copy, so that `apply` does not wait.
    let mut rows = local(&api.context.replica.read_linearizable(State::clone).await.map_err(RequestError::from)?);
    let (mut has_more, mut missing_provinces) = (false, Vec::new());
    if is_everywhere {
        let filters = ["view", "cursor", "limit"].into_iter().filter_map(|name| Some((name, query.get(name)?)));
        let (target, others) = (disputes::disputes(&filters.collect::<Vec<_>>()).path, api.other_provinces());
        for (province, page) in api.ask_provinces::<DisputeListResponse>(call, &others, &target).await {
            let Ok(page) = page else {
                missing_provinces.push(province.into());
                continue;
            };
            has_more |= page.next_cursor.is_some();
            // A province can list only the disputes of its own orders, and cannot move the cursor back.
            rows.extend(page.disputes.into_iter().take(limit).filter_map(|row| {
                let id = row.dispute_id.value();
                let order = row.order_id.value();
                let is_own = [id.province(), order.province()] == [Some(province); 2];
                (is_own && cursor.is_none_or(|cursor| id < cursor)).then_some((!id.bits(), Some(province), row))
            }));
        }
    }
    has_more |= rows.len() > limit;
    let disputes = merged_page(rows, limit);
    let next_cursor = disputes.last().filter(|_| has_more).map(|row| row.dispute_id.to_string());
    Ok(response::found(&DisputeListResponse { disputes, next_cursor, missing_provinces }))
}
