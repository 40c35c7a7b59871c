//! Settlements (结算单, accounting 5.5), with submodules for statements and payouts.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::errors::unexpected;
use mpss_core::accounting::journal::EntryReader;
use mpss_core::caller::CallerRequest;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::settlement::{Settlement, SettlementStatus};
use mpss_domain::command::Settle;
use mpss_domain::{Command, Outcome, Refusal, Reply, SettlementId, State as ProvinceState};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::{ApprovalId, Day, Input, PayoutFileId, SettlementKind};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::rows;

mod payout_hold;
mod payouts;
mod sp_api;
mod statements;
mod sweeps;

pub(super) fn routes() -> Vec<Route> {
    let own = vec![
        route!(create, SettlementCreate).unmasked(),
        route!(list, AccountingRead).unmasked(),
        route!(show, AccountingRead | SpOwn).forward_by_id::<SettlementId>().unmasked(),
    ];
    [own, statements::routes(), payouts::routes(), payout_hold::routes(), sweeps::routes(), sp_api::routes()]
        .into_iter()
        .flatten()
        .collect()
}

/// A settlement. For an SP: sales − back − fees + carried in − reserve = payout + carried.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Settlement)]
struct SettlementResponse {
    /// Id of the settlement.
    settlement_id: values::SettlementId,
    /// The counterparty.
    counterparty: values::Counterparty,
    /// `period`, `reserve` (the release of a reserve), `positions` (between provinces), `sweep` (of fee income),
    /// `receipt_return` (of a stray receipt) or `claim` (to a wallet's balance).
    kind: SettlementKind,
    /// First day covered.
    from_day: Day,
    /// Last day covered.
    upto_day: Day,
    /// `drawn` (pending approval), `approved`, `instructed`, `paid`, `returned` or `rejected`.
    status: values::SettlementStatus,
    /// Sales, debits or deposits, in fen.
    #[schema(example = 15030)]
    sales_fen: i64,
    /// Reversals and refunds, in fen.
    #[schema(example = 1000)]
    back_fen: i64,
    /// For an SP, our fees less refunded fees; for other counterparties, their fees.
    #[schema(example = 85)]
    fees_fen: i64,
    /// Amount from earlier settlements, suspense postings and adjustments; positive if we owe it.
    #[schema(example = 0)]
    carried_in_fen: i64,
    /// Amount added to the reserve; negative if it is released from the reserve.
    #[schema(example = 702)]
    reserve_fen: i64,
    /// Amount carried to the next settlement: negative for a debt, positive if it is below the minimum payout.
    /// For a channel it includes the entries that belong to the file of another period.
    #[schema(example = 0)]
    carried_fen: i64,
    /// The debt that is carried; never negative.
    #[schema(example = 0)]
    debt_fen: i64,
    /// Amount that we pay, in fen.
    #[schema(example = 13243)]
    payout_fen: i64,
    /// Amount that the counterparty pays, in fen.
    #[schema(example = 0)]
    expected_fen: i64,
    /// Due date of the payment.
    due_on: Day,
    /// The day on which it was paid.
    paid_on: Option<Day>,
    /// Reference of its newest payout: 16 digits.
    #[schema(example = "4426112400000001")]
    payout_reference: Option<String>,
    /// The payout file that has this payout, if any. Hidden from SPs.
    #[serde(skip_serializing_if = "Option::is_none")]
    payout_file_id: Option<PayoutFileId>,
    /// Staff user who made it, or `node`; empty for `reserve` and `positions`. Hidden from SPs.
    #[serde(skip_serializing_if = "Option::is_none")]
    by: Option<String>,
    /// Staff user who approved or rejected it; empty if there is none. Hidden from SPs.
    #[serde(skip_serializing_if = "Option::is_none")]
    decided_by: Option<String>,
    /// The approval request, if a checker is needed. It is decided at `POST /v1/approvals/{id}/decision`.
    #[serde(skip_serializing_if = "Option::is_none")]
    approval_id: Option<ApprovalId>,
}

impl SettlementResponse {
    /// Describes `row` as the caller of `call` may see it.
    fn of(call: &ApiRequest, state: &ProvinceState, row: &Settlement) -> Self {
        let is_sp = call.sp().is_ok() || call.caller.principal().is_some_and(|principal| principal.sp.is_some());
        let payout = row.payout_reference.and_then(|reference| state.payout(reference));
        Self {
            settlement_id: row.id.into(),
            counterparty: (&row.counterparty).into(),
            kind: row.kind.into(),
            from_day: row.from_day.into(),
            upto_day: row.upto_day.into(),
            status: row.status.into(),
            sales_fen: row.sums.sales.as_fen(),
            back_fen: row.sums.returns.as_fen(),
            fees_fen: row.sums.fees.as_fen(),
            carried_in_fen: row.carried_in.as_fen(),
            reserve_fen: row.reserve.as_fen(),
            carried_fen: row.carried.as_fen(),
            debt_fen: row.debt().as_fen(),
            payout_fen: row.payout.as_fen(),
            expected_fen: row.expected.as_fen(),
            due_on: row.due_on.into(),
            paid_on: row.paid_on.map(Into::into),
            payout_reference: row.payout_reference.map(|reference| format!("{reference:016}")),
            payout_file_id: payout.filter(|_| !is_sp).map(|payout| payout.file.into()),
            by: (!is_sp).then(|| row.by.clone()),
            decided_by: (!is_sp).then(|| row.decided_by.clone()),
            approval_id: row.approval.filter(|_| !is_sp).map(Into::into),
        }
    }

    /// Resets it to `status` before any payout, so that a repeated request gets the first response.
    fn before_payout(self, status: SettlementStatus) -> Self {
        Self { status: status.into(), paid_on: None, payout_reference: None, payout_file_id: None, ..self }
    }
}

/// Proposes `command` and returns the resulting settlement.
async fn propose_settlement(
    api: &ApiState,
    call: &ApiRequest,
    request: CallerRequest,
    command: Command,
) -> Result<(SettlementResponse, Reply), Problem> {
    let reply = api.propose(request, command).await?;
    let Outcome::Settlement(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let state = rows::after(api, &reply).await?;
    let row = state.settlement(id).ok_or_else(|| unexpected(&reply))?;
    Ok((SettlementResponse::of(call, &state, row), reply))
}

fn found(state: &ProvinceState, id: SettlementId) -> Result<&Settlement, Problem> {
    state.settlement(id).ok_or_else(|| Problem::not_found(Refusal::SettlementNotFound))
}

/// A request to create a settlement.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Settle, example = json!({
    "counterparty": "sp:S20260101120000000-44-00001", "upto_day": "2026-11-23"
}))]
struct SettleRequest {
    /// The counterparty, such as sp:ID, agent:NAME, bank, bank:NAME, ismp, ocs, recharge, upp or upp_accounts.
    counterparty: Input<values::Counterparty>,
    /// Last day to settle, which must be cut. The settlement begins after the last settled day.
    upto_day: Input<Day>,
}

/// Create a settlement.
///
/// Approval is needed once the user's daily total for the counterparty reaches the agreement's `approval_from_fen`.
#[utoipa::path(
    post, path = "/v1/settlements", tag = "accounting", operation_id = "create_settlement", request_body = SettleRequest,
    responses((status = 201, description = "Drawn, or approved", body = SettlementResponse)),
)]
async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, request) = (call.key()?, call.json::<SettleRequest>()?);
    let settle = Settle {
        counterparty: field::parse("counterparty", &request.counterparty)?,
        upto_day: field::parse("upto_day", &request.upto_day)?,
    };
    // The checker and the counterparty need the statement, so its entries must be readable or accepted as lost.
    if let Some(row) = api.context.replica.read(|state| state.settlement_preview(&settle.counterparty, settle.upto_day))
    {
        let (first, last) = row.sums.entries;
        EntryReader::numbered(&api.context, &settle.counterparty, first.max(1)..=last).count_lost().await?;
    }
    let command = Command::Settle(settle);
    let (body, reply) = propose_settlement(&api, &call, call.request(key, &request), command).await?;
    let status = if body.approval_id.is_some() { SettlementStatus::Drawn } else { SettlementStatus::Approved };
    let body = SettlementResponse { decided_by: Some(String::new()), ..body.before_payout(status) };
    Ok(response::created(&body, &reply, &format!("/v1/settlements/{}", body.settlement_id)))
}

/// A page of settlements.
#[derive(Debug, Serialize, ToSchema)]
struct SettlementPage {
    /// Settlements, oldest first.
    settlements: Vec<SettlementResponse>,
    /// Cursor of the next page; absent on the last one. A page that has a cursor may be short or empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// Query parameters of the list of settlements.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "describes what `page` reads")]
struct ListParameters {
    /// Filter by status
    #[param(example = "approved")]
    status: Option<values::SettlementStatus>,
    /// `next_cursor` of the previous page
    cursor: Option<values::SettlementId>,
    /// Page size; default 1000
    #[param(minimum = 1, maximum = 5000)]
    limit: Option<u32>,
}

async fn page(api: &ApiState, call: &ApiRequest, query: &Query, counterparty: Option<Counterparty>) -> HandlerResult {
    let status = rows::optional(query, "status", field::parse_as::<values::SettlementStatus>)?;
    let state = rows::newest(api).await?;
    let rows_after = |after: Option<SettlementId>| -> Box<dyn Iterator<Item = &Settlement>> {
        match &counterparty {
            Some(party) => Box::new(state.settlements_of(party).skip_while(move |row| Some(row.id) <= after)),
            None => Box::new(state.settlements_after(after)),
        }
    };
    let is_wanted = |row: &&Settlement| status.is_none_or(|status| row.status == status);
    let (page, next_cursor) = cursor::filtered_page(query, rows_after, is_wanted, |row| row.id)?;
    let settlements = page.into_iter().map(|row| SettlementResponse::of(call, &state, row)).collect();
    Ok(response::found(&SettlementPage { settlements, next_cursor }))
}

/// List settlements.
#[utoipa::path(
    get, path = "/v1/settlements", tag = "accounting", operation_id = "list_settlements",
    params(("counterparty" = Option<values::Counterparty>, Query, description = "Filter by counterparty", example = "bank"), ListParameters),
    responses((status = 200, description = "A page", body = SettlementPage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["counterparty", "status", "cursor", "limit"])?;
    page(&api, &call, &query, rows::optional(&query, "counterparty", field::id)?).await
}

/// Get a settlement.
#[utoipa::path(
    get, path = "/v1/settlements/{id}", tag = "accounting", operation_id = "get_settlement",
    params(("id" = values::SettlementId, Path, description = "The settlement", example = "N20260101120000000-44-00001")),
    responses((status = 200, description = "The settlement", body = SettlementResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (id, _): (SettlementId, _) = (call.id()?, call.query(&[])?);
    let state = rows::newest(&api).await?;
    Ok(response::found(&SettlementResponse::of(&call, &state, found(&state, id)?)))
}
