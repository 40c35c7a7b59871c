//! Manual journal entries.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_domain::accounting::general_ledger::JournalEntry;
use mpss_domain::accounting::general_ledger::entries::{
    LINE_AMOUNT_MAX, LINES_MAX, PostJournalEntry, ReverseJournalEntry,
};
use mpss_domain::{ApprovalId, Command, LedgerAccount, Money, Refusal};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::Day;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, AccountingRead),
        route!(create, JournalPost),
        route!(show, AccountingRead).forward_by_id::<ApprovalId>(),
        route!(reverse, JournalPost).forward_by_id::<ApprovalId>(),
    ]
}

/// A request for a manual journal entry.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"memo": "Output VAT of November", "lines": [
    {"account": "fee_income", "debit_fen": 600}, {"account": "output_vat", "credit_fen": 600}
]}))]
struct NewJournalEntry {
    /// The explanation, which the checker and the voucher show.
    #[schema(max_length = 200)]
    memo: String,
    /// The lines. Their debits must equal their credits.
    #[schema(min_items = 2, max_items = 20)]
    lines: Vec<JournalEntryLine>,
}

/// A debit or a credit.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct JournalEntryLine {
    /// The name or chart code of an income, expense, VAT or equity account or of own funds, such as `fee_income` or
    /// `600101`. A response has the name.
    #[schema(pattern = "^([a-z_]{1,32}|[0-9A-Z][0-9A-Z.-]{0,31})$", example = "fee_income")]
    account: String,
    /// The debit, 0 to 1000000000000.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 1000000000000_u64)]
    debit_fen: i64,
    /// The credit, 0 to 1000000000000.
    #[serde(default)]
    #[schema(minimum = 0, maximum = 1000000000000_u64)]
    credit_fen: i64,
}

/// A request to reverse a manual journal entry.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct JournalEntryReversal {
    /// The explanation, which the checker and the voucher show.
    #[schema(max_length = 200, example = "Wrong amount")]
    memo: String,
}

/// A posted manual journal entry.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = JournalEntry)]
struct EntryResponse {
    /// The id of its approval request.
    entry_id: String,
    /// The accounting day: that of its approval.
    day: Day,
    /// The explanation.
    memo: String,
    /// The lines.
    lines: Vec<JournalEntryLine>,
    /// The user who requested it.
    maker: String,
    /// The user who approved it.
    checker: String,
    /// The entry that it reverses.
    reverses: Option<String>,
    /// The entry that has reversed it.
    reversed_by: Option<String>,
}

/// A page of manual journal entries.
#[derive(Debug, Serialize, ToSchema)]
struct JournalEntryPage {
    /// The entries, in the order of their requests.
    entries: Vec<EntryResponse>,
    /// The cursor of the next page, if there is one.
    next_cursor: Option<String>,
}

impl EntryResponse {
    fn of(row: &JournalEntry) -> Self {
        let lines = row.lines.iter().map(|(account, amount)| JournalEntryLine {
            account: account.to_string(),
            debit_fen: amount.as_fen().max(0),
            credit_fen: (-amount.as_fen()).max(0),
        });
        Self {
            entry_id: row.id.to_string(),
            day: row.at.business_day().into(),
            memo: row.memo.clone(),
            lines: lines.collect(),
            maker: row.maker.clone(),
            checker: row.checker.clone(),
            reverses: row.reverses.map(|id| id.to_string()),
            reversed_by: row.reversal.map(|id| id.to_string()),
        }
    }
}

fn validate(request: &NewJournalEntry, state: &mpss_domain::State) -> Result<PostJournalEntry, Problem> {
    field::within("lines", request.lines.len(), 2..=LINES_MAX)?;
    let (chart, mut lines) = (state.chart(), Vec::new());
    for line in &request.lines {
        let debit = field::within("debit_fen", line.debit_fen, 0..=LINE_AMOUNT_MAX.as_fen())?;
        let credit = field::within("credit_fen", line.credit_fen, 0..=LINE_AMOUNT_MAX.as_fen())?;
        if (debit == 0) == (credit == 0) {
            return Err(Problem::field(ErrorCode::ConflictingFields, "lines", "a line has either a debit or a credit"));
        }
        let mut with_code = chart.iter().filter(|row| row.code == line.account);
        let name = with_code.next().map_or(&line.account, |row| &row.account);
        if with_code.next().is_some() {
            return Err(Problem::field(
                ErrorCode::InvalidChoice,
                "account",
                "several accounts have this code; give the name",
            )
            .in_chinese("多个科目使用此编码，请按名称选择"));
        }
        let Some(account) = LedgerAccount::OWN.iter().find(|account| account.to_string() == *name) else {
            let exists = state.is_ledger_account(name);
            let refusal = if exists { Refusal::ControlAccount } else { Refusal::LedgerAccountUnknown };
            return Err(Problem::refused(refusal).with_field("account"));
        };
        lines.push((*account, Money::fen(debit - credit)));
    }
    Ok(PostJournalEntry { memo: text::text("memo", &request.memo, text::REASON_CHARS_MAX)?, lines })
}

/// List manual journal entries.
///
/// Entries that await their checker are listed with the other approval requests.
#[utoipa::path(
    get, path = "/v1/journal-entries", tag = "accounting", operation_id = "list_journal_entries",
    params(
        ("cursor" = Option<values::ApprovalId>, Query, description = "The `next_cursor` of the previous page", example = "M20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Maximum number of entries, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The posted entries", body = JournalEntryPage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (query, state) = (call.query(&["cursor", "limit"])?, rows::newest(&api).await?);
    let (page, next_cursor) = cursor::page(&query, state.journal_entries(), |row| row.id)?;
    Ok(response::found(&JournalEntryPage { entries: page.into_iter().map(EntryResponse::of).collect(), next_cursor }))
}

/// Propose a manual journal entry.
///
/// It is posted on the day on which another user approves it, under the id of the approval request.
#[utoipa::path(
    post, path = "/v1/journal-entries", tag = "accounting", operation_id = "post_journal_entry",
    request_body = NewJournalEntry,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, request) = (call.key()?, call.json::<NewJournalEntry>()?);
    let command = validate(&request, &rows::newest(&api).await?)?;
    mpss_api::submit::submit(&api, call.request(key, &request), Command::PostJournalEntry(command), None).await
}

/// Get a manual journal entry.
#[utoipa::path(
    get, path = "/v1/journal-entries/{id}", tag = "accounting", operation_id = "get_journal_entry",
    params(("id" = values::ApprovalId, Path, description = "The entry", example = "M20260101120000000-44-00001")),
    responses((status = 200, description = "The entry", body = EntryResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (id, state) = (call.id::<ApprovalId>()?, rows::newest(&api).await?);
    let row = state.journal_entry(id).ok_or_else(|| Problem::not_found(Refusal::JournalEntryNotFound))?;
    Ok(response::found(&EntryResponse::of(row)))
}

/// Propose the reversal of a manual journal entry.
///
/// The approval posts a new entry with debits and credits exchanged.
#[utoipa::path(
    post, path = "/v1/journal-entries/{id}/reversal", tag = "accounting", operation_id = "reverse_journal_entry",
    params(("id" = values::ApprovalId, Path, description = "The entry", example = "M20260101120000000-44-00001")),
    request_body = JournalEntryReversal,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn reverse(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let entry = call.id::<ApprovalId>()?;
    let key = call.key()?;
    let request = call.json::<JournalEntryReversal>()?;
    let command = ReverseJournalEntry { entry, memo: text::text("memo", &request.memo, text::REASON_CHARS_MAX)? };
    mpss_api::submit::submit(&api, call.request(key, &request), Command::ReverseJournalEntry(command), None).await
}
