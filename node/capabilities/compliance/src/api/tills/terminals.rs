//! Registration and blocking of an SP's tills and printed signs.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_client::compliance::tills::{TerminalListResponse, TerminalRequest, TerminalResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::{IssuedId, TerminalId};
use mpss_domain::command::BlockTerminal;
use mpss_domain::compliance::tills::{Terminal, TerminalKind, TerminalTerms};
use mpss_domain::{Command, Outcome, Refusal, SpId, State as ProvinceState};
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::staff_keys::{digest, draw_token};
use mpss_values as values;

use super::{PAGE_DEFAULT, PAGE_MAX};

pub(super) fn routes() -> Vec<Route> {
    // A terminal's name may look like a phone number, and no response has personal data.
    vec![
        route!(register, TerminalRegister).unmasked(),
        route!(list, SpRead).forward_by_id::<SpId>().unmasked(),
        route!(show, SpRead).forward_by_id::<TerminalId>().unmasked(),
        route!(block, TerminalBlock).forward_by_id::<TerminalId>().unmasked(),
    ]
}

fn terminal_response(row: &Terminal) -> TerminalResponse {
    TerminalResponse {
        terminal_id: row.id.into(),
        sp_id: row.terms.sp.into(),
        name: row.terms.name.clone(),
        kind: row.terms.kind.into(),
        product_id: row.terms.product.into(),
        roaming_product_id: row.terms.roaming_product.map(Into::into),
        created_at: row.id.issued_at().into(),
        blocked_at: row.blocked_at.map(Into::into),
        secret: None,
    }
}

/// Register a till or a printed sign.
///
/// A device gets a token, which is shown only once. The token can only sell at that till, and query and reverse its
/// sales. If the token is lost, block the till and register another.
#[utoipa::path(
    post, path = "/v1/sps/{id}/terminals", tag = "catalogue", operation_id = "register_terminal",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    request_body = TerminalRequest,
    responses((status = 201, description = "Registered", body = TerminalResponse)),
)]
async fn register(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, sp): (_, SpId) = (call.key()?, call.id()?);
    let input: TerminalRequest = call.json()?;
    let token = draw_token(api.here(), &*api.context.env.random);
    let terms = TerminalTerms {
        sp,
        name: text::text("name", &input.name, text::NAME_CHARS_MAX)?,
        kind: match field::parse("kind", &input.kind)? {
            values::TerminalKind::Device => TerminalKind::Device(digest(&token)),
            values::TerminalKind::Portal => TerminalKind::Portal,
            values::TerminalKind::Sign => TerminalKind::Sign,
        },
        product: field::parse("product_id", &input.product_id)?,
        roaming_product: field::optional("roaming_product_id", &input.roaming_product_id)?,
    };
    let reply = api.propose(call.request(key, &input), Command::RegisterTerminal(Box::new(terms.clone()))).await?;
    let Outcome::Terminal(id) = reply.outcome else { return Err(unexpected(&reply)) };
    // The token of a repeated request is a new one, which was not stored.
    let secret = (matches!(terms.kind, TerminalKind::Device(_)) && !reply.replayed).then_some(token);
    let body = TerminalResponse { secret, ..terminal_response(&Terminal { id, terms, blocked_at: None }) };
    Ok(response::created(&body, &reply, &format!("/v1/terminals/{id}")))
}

/// List an SP's tills and printed signs.
///
/// A blocked one is listed for 30 days.
#[utoipa::path(
    get, path = "/v1/sps/{id}/terminals", tag = "catalogue", operation_id = "list_terminals",
    params(
        ("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001"),
        ("cursor" = Option<values::TerminalId>, Query, description = "`next_cursor` of the previous page", example = "Y20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Rows on the page, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page", body = TerminalListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (query, sp): (_, SpId) = (call.query(&["cursor", "limit"])?, call.id()?);
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let after: Option<TerminalId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    let view = api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?;
    view.sp(sp).ok_or_else(|| Problem::not_found(Refusal::SpNotFound))?;
    let mut found = view.terminals_of(sp, after);
    let terminals: Vec<_> = found.by_ref().take(limit).map(terminal_response).collect();
    let next_cursor = found.next().and(terminals.last()).map(|last| last.terminal_id.to_string());
    Ok(response::found(&TerminalListResponse { terminals, next_cursor }))
}

/// Get a till or a printed sign.
#[utoipa::path(
    get, path = "/v1/terminals/{id}", tag = "catalogue", operation_id = "get_terminal",
    params(("id" = values::TerminalId, Path, description = "The till or sign", example = "Y20260101120000000-44-00001")),
    responses((status = 200, description = "The till or sign", body = TerminalResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: TerminalId = call.id()?;
    // The access check has made a linearizable read.
    let body = api.context.replica.read(|state| state.terminal(id).map(terminal_response));
    Ok(response::found(&body.ok_or_else(|| Problem::not_found(Refusal::TerminalNotFound))?))
}

/// Block a till or a printed sign.
///
/// It stops selling at once on all nodes, and the token of a device becomes invalid. A block is final.
#[utoipa::path(
    post, path = "/v1/terminals/{id}/block", tag = "catalogue", operation_id = "block_terminal",
    params(("id" = values::TerminalId, Path, description = "The till or sign", example = "Y20260101120000000-44-00001")),
    responses((status = 200, description = "Blocked", body = TerminalResponse)),
)]
async fn block(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let terminal: TerminalId = call.id()?;
    call.no_body()?;
    let command = Command::BlockTerminal(BlockTerminal { terminal });
    let reply = api.propose(call.request(key, &()), command).await.map_err(Problem::for_path_resource)?;
    let found = api.context.replica.read_at(reply.index, |state| state.terminal(terminal).map(terminal_response)).await;
    let body = found.ok().flatten().ok_or(ErrorCode::OutcomeUnknown)?;
    Ok(response::changed(StatusCode::OK, &body, &reply))
}
