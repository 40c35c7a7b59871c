//! Batch upload of products as CSV (source §6.2). Each line has its own result.
//!
//! ```text
//!  file ─▶ decode ─▶ header ─▶ lines ─┬─ invalid ───────────────────▶ refused, with line and field
//!                                     ├─ reference already known ───▶ the existing product
//!                                     └─ proposed concurrently ─────▶ accepted, or refused by a rule
//! ```
//!
//! Each line has a `reference` that is unique for the SP, so uploading a file again under any idempotency key creates
//! no duplicates. An interrupted or corrected file is uploaded again in full.

use std::collections::BTreeMap;

use axum::extract::State;
use csv::StringRecord;
use futures::StreamExt as _;
use mpss_api::access::MIB;
use mpss_client::{FileLineCounts, FileLineError, ProductRequest};
use mpss_core::caller::{Caller, CallerRequest};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{UploadProduct, UploadTarget};
use mpss_domain::{Command, Outcome, ProductReference, Refusal, SpId};
use mpss_formats::amount::plain_yuan;
use mpss_http::validation::csv_file::CsvFile;
use mpss_http::validation::field;
use mpss_http::validation::request_id::RequestKey;
use mpss_http::{ErrorCode, Problem};
use mpss_values as values;
use serde::Serialize;
use utoipa::ToSchema;

mod columns;

use columns::{Column, Header};
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::line_results::{self, LINES_MAX, LineResult, line_error};

use super::validate_terms;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        // More than the maximum number of lines can need.
        route!(send, ProductUpload).unmasked().body_limit(8 * MIB),
    ]
}

/// The path that enters the request id of each line, whichever endpoint received the file.
const PATH: &str = "/v1/product-files";
/// The number of lines processed concurrently, so that they share log entries.
const CONCURRENT_LINES: usize = 256;

/// Result of one line of a product file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ProductLine)]
pub(crate) struct ProductLineResult {
    /// The line in the file, counting from 1; the header is line 1.
    #[schema(example = 2)]
    line: u64,
    /// The SP's reference, if the line could be parsed.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
    /// The product, if it was accepted now or earlier. It still needs a review.
    #[serde(skip_serializing_if = "Option::is_none")]
    product_id: Option<values::ProductId>,
    #[serde(flatten)]
    error: FileLineError,
}

/// One line of the response.
#[derive(Debug, Serialize, ToSchema)]
#[allow(dead_code, reason = "only describes the response")]
#[serde(untagged)]
#[schema(as = ProductFileResultLine)]
pub(crate) enum ResponseLine {
    /// Result of one line, in the order of the file.
    Line(ProductLineResult),
    /// The totals.
    Counts(FileLineCounts),
}

/// A parsed line: its command, or the validation error.
struct Line {
    number: u64,
    reference: Option<String>,
    command: Result<UploadProduct, Problem>,
}

/// Upload a batch file of products.
///
/// The file is CSV whose header names the columns `reference`, `sp_id`, `title`, `application`, `scope`, `price`,
/// `delivery_deadline_ms` and `open_amount` in any order. Each line has its own result. Uploading the same file again is safe. The
/// response is streamed as one JSON object per line, and the last one has the totals.
#[utoipa::path(
    post, path = "/v1/product-files", tag = "catalogue", operation_id = "send_product_file",
    params(
        ("sp_id" = Option<values::SpId>, Query, description = "SP of the products, when the file has no column `sp_id`"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses((
        status = 200, description = "A result for each line, and the counts",
        content_type = "application/x-ndjson", body = ResponseLine,
    )),
)]
pub(crate) async fn send(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let query = call.query(&["sp_id"])?;
    let sp: Option<SpId> = query.get("sp_id").map(|sp| field::id("sp_id", sp)).transpose()?;
    call.media_type("text/csv")?;
    api.check_province(sp.and_then(IssuedId::province))?;
    let owner = match call.caller.principal().and_then(|principal| principal.sp) {
        Some(own) if sp.is_some_and(|named| named != own) => return Err(mpss_domain::Refusal::SpNotFound.into()),
        Some(own) => FileOwner::Only(own),
        None => sp.map_or(FileOwner::PerLine, FileOwner::Default),
    };
    import(api, &call, key, owner).await
}

/// Owner of the products in a file.
#[derive(Debug, Clone, Copy)]
pub(crate) enum FileOwner {
    /// Each line names its SP.
    PerLine,
    /// The SP of lines that name none.
    Default(SpId),
    /// The only permitted SP. A line that names another is refused as if that SP did not exist.
    Only(SpId),
}

impl FileOwner {
    const fn default_sp(self) -> Option<SpId> {
        match self {
            Self::PerLine => None,
            Self::Default(sp) | Self::Only(sp) => Some(sp),
        }
    }
}

/// Imports a file from an authenticated caller.
pub(crate) async fn import(api: ApiState, call: &ApiRequest, key: RequestKey, owner: FileOwner) -> HandlerResult {
    let mut lines = read(line_results::read_file(call, LINES_MAX)?, owner.default_sp())?;
    if let FileOwner::Only(own) = owner {
        for line in &mut lines {
            if line.command.as_ref().is_ok_and(|input| input.terms.sp != own) {
                line.command = Err(Problem::refused(Refusal::SpNotFound).with_field("sp_id"));
            }
        }
    }
    let (importer, caller) = (api.clone(), call.caller.clone());
    let results =
        futures::stream::iter(lines).map(move |line| import_line(importer.clone(), caller.clone(), key, line));
    line_results::respond(&api, results.buffered(CONCURRENT_LINES).boxed())
}

/// Parses all lines of a file.
fn read(CsvFile { header, rows }: CsvFile, sp: Option<SpId>) -> Result<Vec<Line>, Problem> {
    let header = Header::read(&header, sp.is_some())?;
    let mut lines = Vec::new();
    let mut first = BTreeMap::<(SpId, ProductReference), u64>::new();
    for (number, row) in rows {
        let mut line = parse_line(number, &header, row, sp);
        if let Ok(UploadProduct { target: UploadTarget::Referenced(reference), terms, .. }) = &line.command {
            // If a reference appears twice, the first line wins.
            let before = *first.entry((terms.sp, *reference)).or_insert(number);
            if before != number {
                let problem = Problem::refused(Refusal::ProductReferenceUsed).with_field("reference");
                line.command = Err(problem.with_detail(format!("already used in line {before}")));
            }
        }
        lines.push(line);
    }
    Ok(lines)
}

fn parse_line(number: u64, header: &Header, row: Result<StringRecord, Problem>, sp: Option<SpId>) -> Line {
    let row = match row {
        Ok(row) => row,
        Err(problem) => return Line { number, reference: None, command: Err(problem) },
    };
    let reference = header.field(&row, Column::Reference).map(str::to_owned);
    let required = |column: Column| {
        let missing = || Problem::field(ErrorCode::MissingField, column.name(), "this field is required");
        header.field(&row, column).ok_or_else(missing)
    };
    let input = || {
        let reference = field::id("reference", required(Column::Reference)?)?;
        // The line's SP takes precedence over the request's.
        let default_sp = sp.map(|sp| sp.to_string());
        let sp = header.field(&row, Column::SpId).or(default_sp.as_deref());
        let deadline = header.field(&row, Column::DeliveryDeadlineMs).map(|ms| {
            let invalid =
                || Problem::field(ErrorCode::WrongType, "delivery_deadline_ms", "an integer number of milliseconds");
            ms.parse::<u32>().map_err(|_| invalid())
        });
        // Spreadsheets write booleans in capitals.
        let open_amount = header.field(&row, Column::OpenAmount).unwrap_or("false").to_ascii_lowercase();
        let input = ProductRequest {
            sp_id: sp.map_or_else(|| required(Column::SpId), Ok)?.into(),
            title: required(Column::Title)?.into(),
            application: required(Column::Application)?.into(),
            scope: required(Column::Scope)?.into(),
            price: plain_yuan(required(Column::Price)?).into(),
            open_amount: field::choice("open_amount", &open_amount, &[("true", true), ("false", false)])?,
            delivery_deadline_ms: deadline.transpose()?,
        };
        let terms = validate_terms(&input)?;
        Ok(UploadProduct { target: UploadTarget::Referenced(reference), terms })
    };
    let input = input();
    Line { number, reference, command: input }
}

async fn import_line(api: ApiState, caller: Caller, key: RequestKey, line: Line) -> LineResult {
    let Line { number, reference, command } = line;
    let imported = async {
        let command = command.map_err(|problem| line_error(&problem, false))?;
        // A reference is immutable, so a line that this replica already knows needs no log entry.
        let known = api.context.replica.read(|state| state.uploaded_before(&command));
        if let Some(known) = known.map_err(|refusal| line_error(&problem_with_column(refusal), false))? {
            return Ok(Some(known));
        }
        let request = CallerRequest::new(caller, key.of_line(number).with_content("POST", PATH, &command));
        let reply = line_results::propose(&api, &request, Command::UploadProduct(command), problem_with_column).await?;
        Ok::<_, FileLineError>(if let Outcome::Product(id) = reply.outcome { Some(id) } else { None })
    };
    let (product_id, error) = match imported.await {
        Ok(id) => (id.map(Into::into), FileLineError::default()),
        Err(error) => (None, error),
    };
    let result = ProductLineResult { line: number, reference, product_id, error };
    LineResult::new(&result, &result.error)
}

/// Converts a refusal to a problem that names the column.
fn problem_with_column(refusal: Refusal) -> Problem {
    let problem = Problem::refused(refusal);
    match refusal {
        Refusal::SpNotFound | Refusal::SpSuspended | Refusal::SpLicenceExpired => problem.with_field("sp_id"),
        Refusal::WrongPlatformForScope => problem.with_field("scope"),
        Refusal::AmountOutOfRange | Refusal::PriceAboveGrade => problem.with_field("price"),
        Refusal::ProductReferenceUsed => problem.with_field("reference"),
        _ => problem,
    }
}
