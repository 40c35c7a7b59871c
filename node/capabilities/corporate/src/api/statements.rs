//! The statements of payer accounts. Totals come from the state, and lines from the clearing entries in the journal.

use std::ops::RangeInclusive;

use axum::extract::State;
use bytes::Bytes;
use futures::StreamExt as _;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::download;
use mpss_client::corporate::statements::{
    PayerStatementItems, PayerStatementLine, PayerStatementList, PayerStatementResponse, PayerStatementSummary,
};
use mpss_core::accounting::journal;
use mpss_core::context::Context;
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::{ClearingEntry, ClearingKind, Detail};
use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::corporate::coverages::{FeeItem, ItemAmounts};
use mpss_domain::corporate::payers::Funding;
use mpss_domain::corporate::statements::{BILL_ENTRIES_MAX, CycleDays, PayerStatement};
use mpss_domain::{BusinessDay, CorporateId, Money, Month, PayerId, State as ProvinceState};
use mpss_formats::csv::{Cell, Writer};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::PayerStatementStatus;

/// Maximum number of lines in a page, and in one part of a file.
const LINES_MAX: usize = 500;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(list, CorporateRead).forward_by_id::<CorporateId>(),
        route!(show, MemberRead).forward_by_id::<CorporateId>(),
        route!(show_file, MemberRead).forward_by_id::<CorporateId>().unmasked(),
    ]
}

/// List the statements of a payer account (对账单).
///
/// Returns the open cycle and the cycles of the last three years that have bills or adjustments, newest first.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/statements", tag = "corporate", operation_id = "list_payer_statements",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
    ),
    responses((status = 200, description = "The statements", body = PayerStatementList)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (state, payer) = find_payer(&api, &call).await?;
    let rows =
        state.statement_cycles(payer).filter_map(|cycle| Some((cycle, state.payer_statement(payer, cycle).ok()?)));
    let mut statements: Vec<_> = rows.map(|(cycle, row)| summary(&state, cycle, &row)).collect();
    statements.reverse();
    Ok(response::found(&PayerStatementList { statements }))
}

/// Read a statement of a payer account.
///
/// Returns the totals and a page of lines, one for each covered phone bill. The amounts due of all lines and the
/// adjustments add up to the collection.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/statements/{cycle}", tag = "corporate", operation_id = "get_payer_statement",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
        ("cycle" = values::Month, Path, description = "The cycle", example = "2026-11"),
        ("cursor" = Option<String>, Query, pattern = "^[0-9]{1,19}$", description = "The cursor from the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Maximum number of lines, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "The statement", body = PayerStatementResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let (cycle, limit) = (field::id::<Month>("cycle", call.param("cycle"))?, query.limit("limit", 100, LINES_MAX)?);
    let (state, payer) = find_payer(&api, &call).await?;
    let row = state.payer_statement(payer, cycle).map_err(Problem::not_found)?;
    let mut bills = BillReader::new(&api.context, &state, payer, &row);
    if let Some(cursor) = query.get("cursor") {
        let first = cursor.parse::<u64>().ok().filter(|first| bills.numbers.contains(first));
        let invalid = || Problem::field(ErrorCode::InvalidCursor, "cursor", "use next_cursor of the previous page");
        bills.numbers = first.ok_or_else(invalid)?..=*bills.numbers.end();
    }
    let lines = bills.read(limit).await?.iter().map(CoveredBill::line).collect();
    Ok(response::found(&PayerStatementResponse {
        statement: summary(&state, cycle, &row),
        lines,
        incomplete: bills.has_loss,
        next_cursor: (!bills.numbers.is_empty()).then(|| bills.numbers.start().to_string()),
    }))
}

/// Download a statement of a payer account.
///
/// In Chinese and in yuan, for a spreadsheet: one row for each phone bill, then the adjustments, then the total. The last
/// column of the other rows adds up to that of the total, which is the collection. Staff get masked numbers.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/statements/{cycle}/file", tag = "corporate", operation_id = "get_payer_statement_file",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
        ("cycle" = values::Month, Path, description = "The cycle", example = "2026-11"),
    ),
    responses((status = 200, description = "The statement", body = String, content_type = "text/csv")),
)]
async fn show_file(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let cycle = field::id::<Month>("cycle", call.param("cycle"))?;
    let (state, payer) = find_payer(&api, &call).await?;
    let row = state.payer_statement(payer, cycle).map_err(Problem::not_found)?;
    let mut columns = vec!["项目", "号码", "话费账期", "流水号", "入账日期"];
    columns.extend(FeeItem::ALL.iter().map(|item| item.chinese()));
    columns.extend(["代付合计", "优惠抵扣", "预存款抵扣", "应付金额"]);
    let file = Box::new(StatementFile {
        bills: BillReader::new(&api.context, &state, payer, &row),
        memos: numbers(row.memos),
        row,
        is_masked: call.staff()?.corporate.is_none(),
        csv: Writer::new(&columns),
        // Without a byte order mark, Excel reads Chinese text as GBK.
        prefix: "\u{feff}".as_bytes().to_vec(),
    });
    let parts = futures::stream::try_unfold(Some(file), |file| async move {
        let Some(mut file) = file else { return Ok::<_, RequestError>(None) };
        let has_more = file.write_part().await?;
        let mut bytes = std::mem::take(&mut file.prefix);
        bytes.append(&mut file.csv.take());
        Ok(Some((Bytes::from(bytes), has_more.then_some(file))))
    });
    download::csv(&format!("statement-{payer}-{cycle}"), parts.boxed()).await
}

/// Returns the newest state, and the payer account of the path if it belongs to the customer of the path.
async fn find_payer(api: &ApiState, call: &ApiRequest) -> Result<(ProvinceState, PayerId), Problem> {
    let (customer, payer) = (call.id::<CorporateId>()?, field::id::<PayerId>("payer", call.param("payer"))?);
    let state = api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?;
    state.payer_of(customer, payer).map_err(Problem::not_found)?;
    Ok((state, payer))
}

fn summary(state: &ProvinceState, cycle: Month, row: &PayerStatement) -> PayerStatementSummary {
    let days = CycleDays::of(cycle);
    let status = match row.settlement.map(|id| state.settlement(id).filter(|settlement| !settlement.is_final())) {
        None => PayerStatementStatus::Provisional,
        Some(Some(unpaid)) if unpaid.expected.is_positive() && days.due_on < state.open_day() => {
            PayerStatementStatus::Overdue
        }
        Some(Some(_)) => PayerStatementStatus::Unpaid,
        Some(None) => PayerStatementStatus::Settled,
    };
    PayerStatementSummary {
        cycle: cycle.into(),
        status,
        from_day: days.from_day.into(),
        upto_day: days.upto_day.into(),
        due_on: days.due_on.into(),
        bills: row.bills,
        items: items(&row.items),
        covered: row.funding.total().into(),
        from_bonus: row.funding.bonus.into(),
        from_prepaid: row.funding.prepaid.into(),
        adjustments: row.adjustments.into(),
        amount_due: row.amount_due().into(),
        settlement_id: row.settlement.map(Into::into),
    }
}

fn items(amounts: &ItemAmounts) -> PayerStatementItems {
    let [monthly, voice, messages, data, roaming, value_added] = amounts.map(Into::into);
    PayerStatementItems { monthly, voice, messages, data, roaming, value_added }
}

fn numbers(first_and_last: Option<(u64, u64)>) -> RangeInclusive<u64> {
    let (first, last) = first_and_last.unwrap_or((1, 0));
    first..=last
}

/// The clearing entries of one phone bill, added up.
struct CoveredBill {
    number: BilledNumber,
    period: Month,
    reference: String,
    day: BusinessDay,
    items: ItemAmounts,
    funding: Funding,
}

impl CoveredBill {
    fn of(entries: &[ClearingEntry]) -> Option<Self> {
        let first = entries.first()?;
        let Detail::Bill { number, period, .. } = first.detail else { return None };
        let (mut items, mut funding) = (ItemAmounts::default(), Funding::default());
        for entry in entries {
            funding.credit -= entry.owed();
            match (entry.detail, entry.kind) {
                (Detail::Bill { item: Some(item), .. }, _) => items[item as usize] = entry.amount,
                (_, ClearingKind::BonusUsed) => funding.bonus = entry.amount,
                _ => funding.prepaid = entry.amount,
            }
        }
        Some(Self { number, period, reference: first.ours?.to_string(), day: first.day, items, funding })
    }

    fn line(&self) -> PayerStatementLine {
        PayerStatementLine {
            number: self.number.to_string(),
            period: self.period.into(),
            reference: self.reference.clone(),
            day: self.day.into(),
            items: items(&self.items),
            covered: self.funding.total().into(),
            from_bonus: self.funding.bonus.into(),
            from_prepaid: self.funding.prepaid.into(),
            amount_due: self.funding.credit.into(),
        }
    }
}

/// A reader of the bills of a statement. The entries of one bill are consecutive, and have the id of its credit.
struct BillReader {
    context: Context,
    payer: PayerId,
    /// A log index by which all the entries were written.
    index: u64,
    /// Numbers of the entries that are left to read.
    numbers: RangeInclusive<u64>,
    /// `true` once an entry was skipped because it is in an accepted loss.
    has_loss: bool,
}

impl BillReader {
    fn new(context: &Context, state: &ProvinceState, payer: PayerId, row: &PayerStatement) -> Self {
        Self { context: context.clone(), payer, index: state.index(), numbers: numbers(row.entries), has_loss: false }
    }

    /// Returns the next `limit` bills, or fewer at the end or after a loss.
    async fn read(&mut self, limit: usize) -> Result<Vec<CoveredBill>, RequestError> {
        let payer = self.payer;
        let first = *self.numbers.start();
        let end = *self.numbers.end();
        let last = end.min(first + limit as u64 * BILL_ENTRIES_MAX - 1);
        let (entries, lost) = journal::read_at(&self.context, self.index, move |store| {
            let mut entries = Vec::new();
            journal::for_each_entry(store, &Counterparty::Corporate(payer), first..=last, |_, entry| {
                entries.push(entry)
            })
            .map(|lost| (entries, lost))
        })
        .await?;
        let mut groups = entries.chunk_by(|one, other| one.ours == other.ours);
        let bills = groups.by_ref().take(limit).filter_map(CoveredBill::of).collect();
        self.numbers = groups.next().map_or(last + 1, |next| next[0].number)..=end;
        self.has_loss |= lost > 0;
        Ok(bills)
    }
}

/// A statement file being generated.
struct StatementFile {
    bills: BillReader,
    /// Numbers of the memos that are left to write.
    memos: RangeInclusive<u64>,
    row: PayerStatement,
    is_masked: bool,
    csv: Writer,
    /// The bytes that precede the next part.
    prefix: Vec<u8>,
}

impl StatementFile {
    /// Writes one part. Returns `false` after the last.
    async fn write_part(&mut self) -> Result<bool, RequestError> {
        if !self.bills.numbers.is_empty() {
            for bill in self.bills.read(LINES_MAX).await? {
                let number = match bill.number {
                    BilledNumber::Mobile(msisdn) if self.is_masked => msisdn.masked(),
                    number => number.to_string(),
                };
                let texts = [number, bill.period.to_string(), bill.reference, bill.day.to_string()];
                self.write("话费", &texts, &bill.items, bill.funding, bill.funding.credit);
            }
            return Ok(true);
        }
        let (no_items, no_funding) = (ItemAmounts::default(), Funding::default());
        if !self.memos.is_empty() {
            let party = Counterparty::Corporate(self.bills.payer);
            for (at, memo) in journal::next_memos(&self.bills.context, &party, &mut self.memos).await? {
                let texts = [String::new(), String::new(), memo.reference, at.business_day().to_string()];
                self.write(memo.kind.labels().0, &texts, &no_items, no_funding, -memo.owed);
            }
            return Ok(true);
        }
        let (row, blank) = (self.row, <[String; 4]>::default());
        if self.bills.has_loss {
            self.write("部分明细已丢失，以合计为准", &blank, &no_items, no_funding, Money::ZERO);
        }
        let total = if row.settlement.is_some() { "合计" } else { "合计（暂定）" };
        self.write(total, &blank, &row.items, row.funding, row.amount_due());
        Ok(false)
    }

    /// Writes a row. `texts` are the number, the bill's month, the reference and the day.
    fn write(&mut self, kind: &str, texts: &[String; 4], items: &ItemAmounts, funding: Funding, due: Money) {
        let sums = [funding.total(), funding.bonus, funding.prepaid, due];
        let amounts: Vec<_> = items.iter().chain(&sums).map(Money::to_string).collect();
        // The reference of an adjustment comes from a provider's file.
        let [number, period, reference, day] = texts;
        let mut cells =
            vec![Cell::Plain(kind), Cell::Named(number), Cell::Plain(period), Cell::Named(reference), Cell::Plain(day)];
        cells.extend(amounts.iter().map(|text| Cell::Plain(text)));
        self.csv.row(&cells);
    }
}
