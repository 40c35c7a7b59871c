//! The result of each line of a phone bill file. It is derived from the file and the decisions, and is not stored.

use axum::extract::State;
use bytes::Bytes;
use futures::StreamExt as _;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::download;
use mpss_client::corporate::phone_bills::{PhoneBillLineResult, PhoneBillResultPage};
use mpss_core::request_error::RequestError;
use mpss_domain::Month;
use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::corporate::bills::{BillDecision, is_period_open};
use mpss_formats::csv::{Cell, Writer};
use mpss_formats::phone_bills::BillLine;
use mpss_http::response;
use mpss_http::validation::field;
use mpss_values as values;
use mpss_values::{FeeItem, PhoneBillLimit};

use super::{contents, files};

const COLUMNS: [&str; 13] = [
    "line",
    "result",
    "msisdn_masked",
    "period",
    "item",
    "amount",
    "covered",
    "payer_id",
    "limited_by",
    "decided_by_file",
    "field",
    "code",
    "detail",
];

/// The number of lines in one part of a download.
const PART_LINES: usize = 1_000;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, PhoneBillRead).unmasked()]
}

/// A filter for the lines of one file, with the state that has their decisions.
struct Selection {
    state: Box<mpss_domain::State>,
    file: u32,
    is_cancelled: bool,
    has_remaining: bool,
    result: Option<values::PhoneBillStatus>,
    number: Option<BilledNumber>,
}

impl Selection {
    /// Returns the result of a line, and the decision about its bill.
    fn result_of(&self, line: &BillLine) -> (values::PhoneBillStatus, Option<&BillDecision>) {
        let (Some(period), None) = (line.period, line.fault) else {
            return (values::PhoneBillStatus::Rejected, None);
        };
        match self.state.bill_decision(period, line.number) {
            _ if line.is_held_back => (values::PhoneBillStatus::HeldBack, None),
            Some(decision) if decision.file == self.file => (decision.status.into(), Some(decision)),
            Some(decision) if decision.waiting_file() == Some(self.file) => (values::PhoneBillStatus::Crediting, None),
            // This file may still correct the bill.
            Some(_) if self.has_remaining => (values::PhoneBillStatus::Pending, None),
            Some(decision) => (values::PhoneBillStatus::AlreadyDecided, Some(decision)),
            None if self.is_cancelled => (values::PhoneBillStatus::Cancelled, None),
            None if is_period_open(period, Month::at(self.state.now())) => (values::PhoneBillStatus::Pending, None),
            None => (values::PhoneBillStatus::Expired, None),
        }
    }

    /// Returns the description of a line, unless the filter excludes it.
    fn describe(&self, line: &BillLine) -> Option<PhoneBillLineResult> {
        if self.number.is_some_and(|number| number != line.number) {
            return None;
        }
        let (result, decision) = self.result_of(line);
        if self.result.is_some_and(|wanted| wanted != result) {
            return None;
        }
        let own = decision.filter(|decision| decision.file == self.file);
        let covered = own.zip(line.item).map(|(decision, item)| decision.covered[item as usize]);
        let remedy = line.is_held_back.then_some("correct the rejected line of this number, and upload its bill again");
        Some(PhoneBillLineResult {
            line: line.line,
            result,
            msisdn_masked: Some(match line.number {
                BilledNumber::Mobile(msisdn) => msisdn.masked(),
                BilledNumber::Product(product) => product.to_string(),
            }),
            period: line.period.map(Into::into),
            item: line.item.map(Into::into),
            amount: line.fee.map(Into::into),
            covered: covered.map(Into::into),
            payer_id: own.and_then(|decision| decision.payer).map(Into::into),
            limited_by: own.and_then(|decision| decision.limit).map(Into::into),
            decided_by_file: decision.map(|decision| decision.file).filter(|file| *file != self.file),
            field: line.fault.map(|fault| fault.field.to_owned()),
            code: line.fault.map(|fault| fault.code.to_owned()),
            detail: line.fault.map(|fault| fault.detail).or(remedy).map(str::to_owned),
        })
    }
}

fn cell(text: Option<&str>) -> Cell<'_> {
    text.map_or(Cell::Empty, Cell::Plain)
}

/// Writes a result. No text of the uploaded file is copied, so a spreadsheet finds no formula.
fn write(writer: &mut Writer, row: &PhoneBillLineResult) {
    writer.row(&[
        Cell::Count(row.line.into()),
        Cell::Plain(row.result.name()),
        row.msisdn_masked.as_deref().map_or(Cell::Empty, Cell::Named),
        cell(row.period.as_deref()),
        cell(row.item.as_ref().map(FeeItem::name)),
        cell(row.amount.map(|amount| amount.to_string()).as_deref()),
        cell(row.covered.map(|amount| amount.to_string()).as_deref()),
        cell(row.payer_id.as_deref()),
        cell(row.limited_by.as_ref().map(PhoneBillLimit::name)),
        row.decided_by_file.map_or(Cell::Empty, |file| Cell::Count(file.into())),
        cell(row.field.as_deref()),
        cell(row.code.as_deref()),
        cell(row.detail.as_deref()),
    ]);
}

/// List the results of a phone bill file's lines.
///
/// The CSV is not paged. Mobile numbers are masked; the line number identifies the line of the uploaded file.
#[utoipa::path(
    get, path = "/v1/phone-bill-files/{number}/results", tag = "corporate", operation_id = "list_phone_bill_results",
    params(
        ("number" = u32, Path, description = "The number of the file", example = 1),
        ("result" = Option<values::PhoneBillStatus>, Query, description = "Filter by result", example = "rejected"),
        ("msisdn" = Option<String>, Query, pattern = "^((tel:)?([+]86)?(86)?1[0-9]{10}|0[0-9]{7,17})$", description = "Filter by mobile number or product number", example = "18912345678"),
        ("format" = Option<values::ResponseFormat>, Query, description = "Format of a response; defaults to the Accept header", example = "json"),
        ("cursor" = Option<u32>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Page size, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "A page, or the file", content((PhoneBillResultPage = "application/json"), (String = "text/csv")))),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["result", "msisdn", "format", "cursor", "limit"])?;
    let result = query.value::<values::PhoneBillStatus>("result")?;
    let number = query.get("msisdn").map(|text| field::id::<BilledNumber>("msisdn", text)).transpose()?;
    let is_csv = match query.value::<values::ResponseFormat>("format")? {
        Some(format) => format == values::ResponseFormat::Csv,
        None => download::accepts_only(&call, "text/csv"),
    };
    let after = query.get("cursor").map_or(Ok(0), |text| files::number("cursor", text))?;
    let limit = query.limit("limit", 1_000, 5_000)?;

    let state = files::newest(&api).await?;
    let file = files::file_in(&state, &call)?.clone();
    let contents = Box::pin(contents::load(&api.context, &file.summary)).await?;
    let selection = Selection {
        state,
        file: file.number,
        is_cancelled: file.cancelled > 0,
        has_remaining: file.remaining() > 0,
        result,
        number,
    };
    if is_csv {
        let mut writer = Writer::new(&COLUMNS);
        let parts = futures::stream::iter((0..contents.lines.len()).step_by(PART_LINES)).map(move |from| {
            for line in contents.lines[from..].iter().take(PART_LINES) {
                if let Some(row) = selection.describe(line) {
                    write(&mut writer, &row);
                }
            }
            Ok::<_, RequestError>(Bytes::from(writer.take()))
        });
        return download::csv(&format!("phone-bills-{}-results", file.number), parts.boxed()).await;
    }
    // A filter may have to examine every line.
    let page = api.context.env.spawner.long_work("filtering phone bill results", move || {
        let rest = &contents.lines[contents.lines.partition_point(|line| line.line <= after)..];
        let mut rows = rest.iter().filter_map(|line| selection.describe(line));
        let lines: Vec<_> = rows.by_ref().take(limit).collect();
        let next_cursor = rows.next().and(lines.last()).map(|last| last.line.to_string());
        PhoneBillResultPage { lines, next_cursor }
    });
    Ok(response::found(&page.await.ok_or_else(contents::stopping)?))
}
