//! Cash application (认款, accounting 5.7): entries of custody statements, open items, and allocations by staff.

#![expect(clippy::float_arithmetic, reason = "`ToSchema` negates a literal for a negative minimum")]

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::payees;
use mpss_client::ReturnReceiptRequest;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::cash::{self, ALLOCATION_AMOUNT_MAX, ALLOCATIONS_MAX, StatementEntry};
use mpss_domain::command::{ApplyCash, ReturnReceipt};
use mpss_domain::{Command, DifferenceId, Money, Refusal, RunId, State as ProvinceState};
use mpss_http::validation::{field, text};
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::{CashTarget, Day, Input};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, AccountingRead).unmasked(),
        route!(show, AccountingRead).forward_by_id::<DifferenceId>().unmasked(),
        route!(apply, CashApply).forward_by_id::<DifferenceId>(),
        route!(return_receipt, CashApply).forward_by_id::<DifferenceId>(),
        route!(open_items, AccountingRead).unmasked(),
    ]
}

/// Part of a statement entry and what it pays.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CashAllocation {
    /// `settlement:ID`, `payout:REFERENCE`, `fees:ID`, `movement:NUMBER`, `entry:ID`, `on_account:COUNTERPARTY`,
    /// `bank_charges`, `interest_income`, `own_funds` or `written_off`.
    target: Input<CashTarget>,
    /// Amount in fen; positive for money received, negative for money paid out or withheld.
    #[schema(minimum = -1000000000000.0, maximum = 1000000000000.0, example = 4000)]
    amount_fen: i64,
}

/// An entry of a custody statement.
#[derive(Debug, Serialize, ToSchema)]
struct CustodyEntry {
    /// Id of the entry, and of the difference for its unapplied amount.
    entry_id: values::DifferenceId,
    /// The custody account.
    counterparty: values::Counterparty,
    /// The run of the statement.
    run_id: values::RunId,
    /// The day on which the bank booked it.
    day: Day,
    /// The kind that the statement's layout gives the line, so the set is open: usually `payout`, `expected_in`,
    /// `charge`, `interest`, or `opening` for the first opening balance.
    #[schema(example = "expected_in")]
    kind: String,
    /// The reference field; may be empty.
    #[schema(example = "4426112400000001")]
    our_id: String,
    /// The bank's reference.
    #[schema(example = "B70")]
    their_id: String,
    /// The other party's name and the remittance text.
    #[schema(example = "中国银联 清算款")]
    text: String,
    /// Effect on the balance in fen; 0 once a corrected statement has withdrawn the entry.
    #[schema(example = 12000)]
    amount_fen: i64,
    /// The part that is in suspense, in fen.
    #[schema(example = 8000)]
    unapplied_fen: i64,
    /// The allocations in effect.
    allocations: Vec<CashAllocation>,
    /// Increases whenever the entry is applied.
    #[schema(example = 1)]
    version: u32,
    /// Staff user who last applied it; absent while it is applied automatically.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "cai")]
    applied_by: Option<String>,
}

impl CustodyEntry {
    fn of(state: &ProvinceState, row: &StatementEntry) -> Self {
        let allocations = row
            .allocations
            .iter()
            .map(|(target, amount)| CashAllocation { target: target.to_string().into(), amount_fen: amount.as_fen() });
        Self {
            entry_id: row.id.into(),
            counterparty: (&row.custody).into(),
            run_id: row.run.into(),
            day: row.day.into(),
            kind: row.line.kind.clone(),
            our_id: row.line.our_id.clone(),
            their_id: row.line.their_id.clone(),
            text: row.line.note.clone(),
            amount_fen: row.amount.as_fen(),
            unapplied_fen: state.unapplied(row.id).as_fen(),
            allocations: allocations.collect(),
            version: row.version,
            applied_by: row.applied_by.clone(),
        }
    }
}

/// A page of custody statement entries.
#[derive(Debug, Serialize, ToSchema)]
struct CustodyEntryPage {
    /// Entries, in order of import.
    entries: Vec<CustodyEntry>,
    /// Cursor of the next page; absent on the last one. A page that has a cursor may be short or empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// List the entries of custody statements.
#[utoipa::path(
    get, path = "/v1/statement-entries", tag = "accounting", operation_id = "list_statement_entries",
    params(
        ("run_id" = Option<values::RunId>, Query, description = "Filter by statement", example = "X20260101120000000-44-00001"),
        ("status" = Option<values::CashStatus>, Query, description = "Filter by status", example = "unapplied"),
        ("cursor" = Option<values::DifferenceId>, Query, description = "`next_cursor` of the previous page", example = "D20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, description = "Page size, 1 to 5000; default 1000", minimum = 1, maximum = 5000, example = 1000),
    ),
    responses((status = 200, description = "A page", body = CustodyEntryPage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["run_id", "status", "cursor", "limit"])?;
    let run = rows::optional(&query, "run_id", field::id::<RunId>)?;
    let is_applied = query.value::<values::CashStatus>("status")?.map(|status| status == values::CashStatus::Applied);
    let state = rows::newest(&api).await?;
    let is_wanted = |row: &&StatementEntry| {
        run.is_none_or(|run| row.run == run)
            && is_applied.is_none_or(|wanted| wanted == (state.unapplied(row.id) == Money::ZERO))
    };
    let (page, next_cursor) =
        cursor::filtered_page(&query, |after| state.statement_entries_after(after), is_wanted, |row| row.id)?;
    let entries = page.into_iter().map(|row| CustodyEntry::of(&state, row)).collect();
    Ok(response::found(&CustodyEntryPage { entries, next_cursor }))
}

/// Get an entry of a custody statement.
#[utoipa::path(
    get, path = "/v1/statement-entries/{id}", tag = "accounting", operation_id = "get_statement_entry",
    params(("id" = values::DifferenceId, Path, description = "The entry or its difference", example = "D20260101120000000-44-00001")),
    responses((status = 200, description = "The entry", body = CustodyEntry)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (id, _): (DifferenceId, _) = (call.id()?, call.query(&[])?);
    let state = rows::newest(&api).await?;
    let row = state.statement_entry(id).ok_or_else(|| Problem::not_found(Refusal::StatementEntryNotFound))?;
    Ok(response::found(&CustodyEntry::of(&state, row)))
}

/// A request to apply a statement entry.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ApplyCash)]
struct ApplyCashRequest {
    /// The new allocations. Their sum must be between zero and the unapplied amount.
    #[serde(default)]
    #[schema(max_items = 1050)]
    allocations: Vec<CashAllocation>,
    /// True to undo the entry's allocations first.
    #[serde(default)]
    #[schema(example = false)]
    undo: bool,
    /// The entry's version that the request is based on; by default the current one.
    #[schema(maximum = 2147483647_u64, example = 0)]
    version: Option<u32>,
    /// Reason, shown to the checker and kept for audit.
    #[schema(min_length = 1, max_length = 200, example = "confirmed with the bank")]
    note: String,
}

/// Apply a statement entry, or undo its application.
///
/// Always needs approval, which fails if the entry has been applied in the meantime. The custody account does not move.
#[utoipa::path(
    post, path = "/v1/statement-entries/{id}/allocations", tag = "accounting", operation_id = "apply_cash",
    params(("id" = values::DifferenceId, Path, description = "The entry or its difference", example = "D20260101120000000-44-00001")),
    request_body = ApplyCashRequest, responses(),
)]
async fn apply(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (_, key) = (call.staff()?, call.key()?);
    let (entry, request): (DifferenceId, ApplyCashRequest) = (call.id()?, call.json()?);
    field::within("allocations", request.allocations.len(), 0..=ALLOCATIONS_MAX)?;
    let (mut allocations, fen_max) = (Vec::new(), ALLOCATION_AMOUNT_MAX.as_fen());
    for line in &request.allocations {
        let amount = Money::fen(field::within("amount_fen", line.amount_fen, -fen_max..=fen_max)?);
        allocations.push((field::parse("target", &line.target)?, amount));
    }
    let note = text::text("note", &request.note, text::REASON_CHARS_MAX)?;
    let version = match request.version {
        Some(version) => field::within("version", version, 0..=i32::MAX.cast_unsigned())?,
        None => rows::newest(&api).await?.statement_entry(entry).map_or(0, |row| row.version),
    };
    let command = ApplyCash { entry, version, undo: request.undo, allocations, note };
    mpss_api::submit::submit(&api, call.request(key, &request), Command::ApplyCash(Box::new(command)), None).await
}

/// Return a stray receipt to its sender.
///
/// After approval, the return is a settlement of the counterparty `sender:ID`, and is instructed like any payout.
#[utoipa::path(
    post, path = "/v1/statement-entries/{id}/return", tag = "accounting", operation_id = "return_receipt",
    params(("id" = values::DifferenceId, Path, description = "The entry or its difference", example = "D20260101120000000-44-00001")),
    request_body = ReturnReceiptRequest<'_>, responses(),
)]
async fn return_receipt(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (_, key) = (call.staff()?, call.key()?);
    let (entry, request): (DifferenceId, ReturnReceiptRequest<'_>) = (call.id()?, call.json()?);
    let amount = Money::fen(field::within("amount_fen", request.amount_fen, 1..=ALLOCATION_AMOUNT_MAX.as_fen())?);
    let note = text::text("note", &request.note, text::REASON_CHARS_MAX)?;
    let bank = text::text("bank", &request.bank, text::NAME_CHARS_MAX)?;
    let number = field::bank_account("number", request.number.reveal())?;
    let account = payees::encrypted(&api, &request.name, bank, number.as_str())?;
    // The keyed digest stands in for the account number, so that a repeated request is recognized.
    let content = (&request, api.card_cipher()?.digest([entry.to_string().as_str(), number.as_str()]));
    let command = Command::ReturnReceipt(Box::new(ReturnReceipt { entry, amount, account, note }));
    mpss_api::submit::submit(&api, call.request(key, &content), command, None).await
}

/// Money that a custody statement has yet to show.
#[derive(Debug, Serialize, ToSchema)]
struct OpenItem {
    /// The target of the allocation that clears it.
    target: CashTarget,
    /// The payer or payee.
    counterparty: values::Counterparty,
    /// Open amount in fen; positive for money to be received.
    #[schema(example = 8000)]
    amount_fen: i64,
    /// First day of the business that is paid.
    from_day: Day,
}

/// A page of open items.
#[derive(Debug, Serialize, ToSchema)]
struct OpenItems {
    /// The items, grouped by the kind of target, settlements first.
    items: Vec<OpenItem>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// List the open items that statement entries can be applied to.
#[utoipa::path(
    get, path = "/v1/open-items", tag = "accounting", operation_id = "list_open_items",
    params(
        ("counterparty" = Option<values::Counterparty>, Query, description = "Filter by counterparty", example = "bank"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Rows on the page, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The items", body = OpenItems)),
)]
async fn open_items(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["counterparty", "cursor", "limit"])?;
    let party = rows::optional(&query, "counterparty", field::id::<Counterparty>)?;
    let state = rows::newest(&api).await?;
    let wanted = state.open_items().filter(|item| party.as_ref().is_none_or(|party| item.counterparty == *party));
    let (page, next_cursor) = cursor::sorted_page(&query, wanted, |item| sort_key(&item.target))?;
    let items = page.into_iter().map(|item| OpenItem {
        target: item.target.into(),
        counterparty: item.counterparty.into(),
        amount_fen: item.amount.as_fen(),
        from_day: item.since.into(),
    });
    Ok(response::found(&OpenItems { items: items.collect(), next_cursor }))
}

fn sort_key(target: &cash::CashTarget) -> String {
    let group = match target {
        cash::CashTarget::Settlement(_) => 0,
        cash::CashTarget::Movement(_) => 1,
        cash::CashTarget::Fees(_) => 2,
        cash::CashTarget::Payout(_) => 3,
        _ => 4,
    };
    format!("{group}.{target}")
}
