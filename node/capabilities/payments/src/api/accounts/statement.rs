//! Account statements, read backwards along the account's chain of journal records.

use std::collections::BTreeMap;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_api::cursor::journal_cursor;
use mpss_client::{AccountMonthResponse, AccountMonthTotal, StatementEntry, StatementResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::state::journal::{JournalBody, PostingReason, StatementLine};
use mpss_domain::{AccountId, JournalRecord, LogTime, Money, RecordPosition, Refusal};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{RefundId, StatementKind};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(show, SubscriberRead).forward_by_id::<AccountId>().delegated(),
        route!(show_month, SubscriberRead).forward_by_id::<AccountId>().delegated(),
    ]
}

/// The maximum page size.
const PAGE_MAX: usize = 500;
/// The default page size.
const PAGE_DEFAULT: usize = 100;
/// The maximum number of records scanned for one page. A page that is not full by then returns a cursor.
const RECORDS_MAX: usize = 5_000;
/// The number of records in one journal read.
const RECORDS_PER_READ: usize = 128;

/// The maximum number of records scanned for a monthly statement, including those of later months.
const MONTH_RECORDS_MAX: usize = 50_000;
/// The maximum number of entries that a monthly statement lists.
const MONTH_ENTRIES_MAX: usize = 1_000;

/// Returns the statement entry of `account` in `record`, if any.
fn statement_entry(record: &JournalRecord, account: AccountId) -> Option<StatementEntry> {
    let JournalBody::Posted { reason, statement: Some(line), .. } = &record.body else { return None };
    let StatementLine { amount, balance, counterparty, sp, province, .. } = *line;
    if line.account != account {
        return None;
    }
    let (kind, reference, refund_id) = describe_reason(reason)?;
    Some(StatementEntry {
        at: record.at.into(),
        kind,
        amount: amount.into(),
        balance: balance.into(),
        reference,
        refund_id,
        counterparty: counterparty.map(Into::into),
        sp_id: sp.map(Into::into),
        province: province.map(Into::into),
        log_index: record.position.index(),
    })
}

/// Returns the kind, reference and refund id of a posting, as the API reports them.
fn describe_reason(reason: &PostingReason) -> Option<(StatementKind, Option<String>, Option<RefundId>)> {
    Some(match reason {
        PostingReason::Purchase(order) => (StatementKind::Purchase, Some(order.to_string()), None),
        PostingReason::Clearing(order) => (StatementKind::Clearing, Some(order.to_string()), None),
        PostingReason::Reversal(order) => (StatementKind::Reversal, Some(order.to_string()), None),
        PostingReason::Refund(order, refund) => (StatementKind::Refund, Some(order.to_string()), Some(refund.into())),
        PostingReason::TopUp(top_up) => (StatementKind::TopUp, Some(top_up.to_string()), None),
        PostingReason::PayOut(_) => (StatementKind::PayOut, None, None),
        PostingReason::Transfer(transfer) => (StatementKind::Transfer, Some(transfer.to_string()), None),
        PostingReason::TransferReturned(transfer) => {
            (StatementKind::TransferReturned, Some(transfer.to_string()), None)
        }
        PostingReason::Settled(call) => (StatementKind::Returned, Some(call.to_string()), None),
        PostingReason::Award(award) => (StatementKind::Award, Some(award.to_string()), None),
        PostingReason::Adjustment(adjustment) => (StatementKind::Correction, Some(adjustment.to_string()), None),
        PostingReason::OpeningBalance(_) => (StatementKind::OpeningBalance, None, None),
        // These postings do not touch a subscriber's account.
        PostingReason::PoolFunded(_)
        | PostingReason::JournalEntry(_)
        | PostingReason::OutputVat(_)
        | PostingReason::YearEnd(_)
        | PostingReason::Parked(_)
        | PostingReason::Settlement(_)
        | PostingReason::Fee(_)
        | PostingReason::FileFees(_)
        | PostingReason::Share(_)
        | PostingReason::BillCredit(_)
        | PostingReason::Collection(_)
        | PostingReason::Prepayment(_)
        | PostingReason::Bonus(_)
        | PostingReason::Positions(_) => return None,
    })
}

/// The requested time range and page size.
struct Period {
    from: Option<LogTime>,
    to: Option<LogTime>,
    limit: usize,
}

/// Get an account's statement.
///
/// The first page has the newest entries. The cursor leads to older ones.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/statement", tag = "accounts", operation_id = "get_statement",
    params(
        ("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001"),
        ("from" = Option<values::Timestamp>, Query, description = "Not before this time (RFC 3339)", example = "2026-01-01T00:00:00+08:00"),
        ("to" = Option<values::Timestamp>, Query, description = "Before this time (RFC 3339)", example = "2026-02-01T00:00:00+08:00"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Entries on the page, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "A page", body = StatementResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["from", "to", "cursor", "limit"])?;
    let account: AccountId = call.id()?;
    let time = |name: &'static str| query.get(name).map(|text| field::time(name, text)).transpose();
    let period = Period { from: time("from")?, to: time("to")?, limit: query.limit("limit", PAGE_DEFAULT, PAGE_MAX)? };
    let cursor = journal_cursor(&query)?;
    let read = |state: &mpss_domain::State| state.account(account).map(|found| (found.last_record, state.index()));
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let (newest, log_index) = found.ok_or_else(|| Problem::refused(Refusal::AccountNotFound).for_path_resource())?;
    if cursor.is_some_and(|cursor| newest.is_none_or(|newest| cursor > newest)) {
        return Err(Problem::field(ErrorCode::InvalidCursor, "cursor", "this account has no such record"));
    }
    let (entries, next, incomplete) = statement(&api, account, cursor.or(newest), &period).await?;
    let next_cursor = next.map(|next| next.number().to_string());
    Ok(response::found(&StatementResponse { account_id: account.into(), entries, next_cursor, log_index, incomplete }))
}

/// Returns the entries of `period` up to `newest`, oldest first, the position of the next page, and whether a
/// lost record ended the statement.
async fn statement(
    api: &ApiParts,
    account: AccountId,
    newest: Option<RecordPosition>,
    period: &Period,
) -> Result<(Vec<StatementEntry>, Option<RecordPosition>, bool), Problem> {
    let mut entries = Vec::new();
    let mut scanned = 0;
    let mut next = newest;
    'pages: while let Some(position) = next {
        let records = match api.home.records_back_from(position, RECORDS_PER_READ).await {
            Err(RequestError::RecordLost) => {
                entries.reverse();
                return Ok((entries, None, true));
            }
            records => records?,
        };
        for record in records {
            if entries.len() == period.limit || scanned == RECORDS_MAX {
                break 'pages;
            }
            if !belongs_to(&record, account) {
                // The cursor was not issued for this account.
                return Err(Problem::field(ErrorCode::InvalidCursor, "cursor", "this account has no such record"));
            }
            scanned += 1;
            next = record.previous;
            if period.from.is_some_and(|from| record.at < from) {
                next = None;
                break 'pages;
            }
            if period.to.is_none_or(|to| record.at < to) {
                entries.extend(statement_entry(&record, account));
            }
        }
    }
    entries.reverse();
    Ok((entries, next, false))
}

/// Returns `true` if `record` is in the account's chain.
fn belongs_to(record: &JournalRecord, account: AccountId) -> bool {
    match &record.body {
        JournalBody::Posted { statement, .. } => statement.as_ref().is_some_and(|line| line.account == account),
        JournalBody::AccountChanged { account: changed, .. } => *changed == account,
        _ => false,
    }
}

/// Get an account's monthly statement (月账单).
///
/// Has the opening and closing balance, the totals by kind and the entries. An amount on hold counts as spent.
#[utoipa::path(
    get, path = "/v1/accounts/{id}/monthly-statements/{month}", tag = "accounts", operation_id = "get_account_month",
    params(
        ("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001"),
        ("month" = values::Month, Path, description = "A calendar month in China", example = "2026-11"),
    ),
    responses((status = 200, description = "The statement", body = AccountMonthResponse)),
)]
pub(crate) async fn show_month(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let account: AccountId = call.id()?;
    let month = field::parse_as::<values::Month>("month", call.param("month"))?;
    let first_day = month.first_day();
    api.admit(call.source(), account.bits())?;
    let read = |state: &mpss_domain::State| {
        Some((state.account(account)?.last_record, state.link(account).is_none(), state.now(), state.index()))
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let (newest, is_held_here, now, log_index) =
        found.ok_or_else(|| Problem::refused(Refusal::AccountNotFound).for_path_resource())?;
    let mut scan = scan_month(&api, account, newest, first_day.month()).await?;
    scan.entries.reverse();
    let balance = |amount: Option<Money>| amount.filter(|_| is_held_here).map(Into::into);
    let total = |(&kind, &(count, debits, credits)): (&StatementKind, &(u32, Money, Money))| AccountMonthTotal {
        kind,
        count,
        debits: debits.into(),
        credits: credits.into(),
    };
    let mut totals: Vec<_> = scan.totals.iter().map(total).collect();
    totals.sort_by(|one, other| one.kind.name().cmp(other.kind.name()));
    Ok(response::found(&AccountMonthResponse {
        account_id: account.into(),
        month: month.into(),
        provisional: now.max(api.wall_time()).business_day().month() <= first_day.month(),
        incomplete: scan.opening.is_none(),
        opening_balance: balance(scan.opening),
        closing_balance: balance(scan.closing.or(scan.opening)),
        debits: scan.totals.values().map(|(_, debits, _)| *debits).sum::<Money>().into(),
        credits: scan.totals.values().map(|(_, _, credits)| *credits).sum::<Money>().into(),
        totals,
        entries: scan.entries,
        entries_omitted: scan.omitted,
        log_index,
    }))
}

/// The figures of one month of an account.
#[derive(Default)]
struct MonthScan {
    /// `None` if the scan did not reach the start of the month.
    opening: Option<Money>,
    /// The balance after the month's last entry, if it has one.
    closing: Option<Money>,
    /// Number of entries, debits and credits by kind.
    totals: BTreeMap<StatementKind, (u32, Money, Money)>,
    /// Newest first.
    entries: Vec<StatementEntry>,
    omitted: u32,
}

impl MonthScan {
    /// Adds an entry that is older than all others.
    fn add(&mut self, line: &StatementLine, entry: StatementEntry) {
        self.closing = self.closing.or(Some(line.balance));
        let (count, debits, credits) = self.totals.entry(entry.kind).or_default();
        *count += 1;
        *debits -= line.amount.min(Money::ZERO);
        *credits += line.amount.max(Money::ZERO);
        if self.entries.len() < MONTH_ENTRIES_MAX {
            self.entries.push(entry);
        } else {
            self.omitted += 1;
        }
    }
}

/// Reads an account's records from `newest` back to its last entry before `month`, which is written as `yyyyMM`.
async fn scan_month(
    api: &ApiParts,
    account: AccountId,
    newest: Option<RecordPosition>,
    month: u32,
) -> Result<MonthScan, Problem> {
    let (mut scan, mut next) = (MonthScan::default(), newest);
    for _ in 0..MONTH_RECORDS_MAX / RECORDS_PER_READ {
        let Some(position) = next else { return Ok(MonthScan { opening: Some(Money::ZERO), ..scan }) };
        let records = match api.home.records_back_from(position, RECORDS_PER_READ).await {
            Err(RequestError::RecordLost) => break,
            records => records?,
        };
        for record in records {
            next = record.previous;
            let JournalBody::Posted { statement: Some(line), .. } = &record.body else { continue };
            let month_of_record = record.at.business_day().month();
            if month_of_record < month {
                return Ok(MonthScan { opening: Some(line.balance), ..scan });
            }
            // The capture of a hold changes nothing: the hold was listed as the debit.
            if month_of_record == month
                && line.amount != Money::ZERO
                && let Some(entry) = statement_entry(&record, account)
            {
                scan.add(line, entry);
            }
        }
        // Purchases share this thread.
        tokio::task::yield_now().await;
    }
    Ok(scan)
}
