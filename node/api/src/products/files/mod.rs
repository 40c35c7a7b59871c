//! Batch upload of products as CSV (product §3, source §6.2). Each line has its own result.
//!
//! ```text
//!  file ─▶ decode ─▶ header ─▶ lines ─┬─ invalid ───────────────────▶ refused, with line and field
//!                                     ├─ reference already known ───▶ the existing product
//!                                     └─ proposed concurrently ─────▶ accepted, or refused by a rule
//! ```
//!
//! Each line has a `reference` that is unique for the SP, so uploading a file again under any idempotency key creates
//! no duplicates. An interrupted or corrected file is uploaded again in full. Results are streamed, one per line, so
//! that a large file does not hit the request timeout. The last line has the totals; if it is missing, the upload was
//! interrupted.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use csv::StringRecord;
use futures::StreamExt as _;
use mpss_api_types::ProductRequest;
use mpss_core::caller::{Caller, CallerRequest};
use mpss_core::request_error::{RequestError, accepted};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{UploadProduct, UploadTarget};
use mpss_domain::{GoodsReference, Outcome, ProductId, Refusal, SpId, Verb};
use mpss_http::in_flight::Place;
use mpss_http::validation::csv_file::{self, CsvFile};
use mpss_http::validation::field::{self, Shown};
use mpss_http::validation::request_id::RequestKey;
use mpss_http::{EdgeCode, Problem};
use serde::Serialize;
use utoipa::ToSchema;

mod columns;

use super::validate_terms;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;
use columns::{Column, Header, LINES_MAX};

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(send, ProductUpload).unmasked()]
}

/// The path that enters the request id of each line, whichever endpoint received the file.
const PATH: &str = "/v1/product-files";
/// The number of lines processed concurrently, so that they share log entries.
const LINES_AT_ONCE: usize = 256;
/// The timeout for one line, after which it is reported as retryable.
const LINE_PATIENCE: Duration = Duration::from_secs(5);
/// The media type of newline-delimited JSON.
const JSON_LINES: HeaderValue = HeaderValue::from_static("application/x-ndjson");

/// Result of one line of a product file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ProductLine)]
pub(crate) struct LineBody {
    /// The line in the file, counting from 1; the header is line 1.
    #[schema(example = 2)]
    line: u64,
    /// The SP's reference, if the line could be parsed.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
    /// The product, if it was accepted now or earlier. It still needs a review.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "G20260101120000000-44-00001")]
    product_id: Option<Shown<ProductId>>,
    /// The error code, if the line was refused. It is the same as for a single upload.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "invalid_amount")]
    refused: Option<&'static str>,
    /// The column that caused the error, or `line` if the number of fields differs from the header.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "price")]
    field: Option<String>,
    /// A human-readable explanation of the error.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
    /// True if the same line may succeed when retried.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    come_again: bool,
}

/// The totals, sent as the last line of the response.
#[derive(Debug, Default, Clone, Copy, Serialize, ToSchema)]
#[schema(as = ProductFileCounts)]
pub(crate) struct CountsBody {
    /// Number of accepted lines.
    taken: usize,
    /// Number of refused lines.
    refused: usize,
    /// Number of refused lines that may succeed when the file is uploaded again.
    come_again: usize,
}

/// One line of the response.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
#[schema(as = ProductFileResultLine)]
pub(crate) enum AnswerLine {
    /// Result of one line, in the order of the file.
    Line(LineBody),
    /// The totals.
    Counts(CountsBody),
}

/// A parsed line: its command, or the validation error.
struct Line {
    number: u64,
    reference: Option<String>,
    ask: Result<UploadProduct, Problem>,
}

/// Upload a batch file of products.
///
/// The file is CSV whose header names the columns `reference`, `sp_id`, `title`, `application`, `scope`, `price` and
/// `delivery_deadline_ms` in any order. Each line has its own result. Uploading the same file again is safe. The
/// response is streamed as one JSON object per line, and the last one has the totals.
#[utoipa::path(
    post, path = "/v1/product-files", tag = "catalogue", operation_id = "send_product_file",
    params(
        ("sp_id" = Option<String>, Query, description = "SP of the products, when the file has no column `sp_id`"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses((
        status = 200, description = "A result for each line, and the counts",
        content_type = "application/x-ndjson", body = AnswerLine,
    )),
)]
pub(crate) async fn send(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let key = call.key()?;
    let query = call.query(&["sp_id"])?;
    let sp: Option<SpId> = query.get("sp_id").map(|sp| field::id("sp_id", sp)).transpose()?;
    call.media_type("text/csv")?;
    api.check_province(sp.and_then(IssuedId::province))?;
    let whose = match call.caller.rights().and_then(|rights| rights.sp) {
        Some(own) if sp.is_some_and(|named| named != own) => return Err(mpss_domain::Refusal::SpNotFound.into()),
        Some(own) => Whose::Only(own),
        None => sp.map_or(Whose::AsEachLineSays, Whose::Usually),
    };
    take(api, &call, key, whose).await
}

/// Owner of the products in a file.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Whose {
    /// Each line names its SP.
    AsEachLineSays,
    /// The SP of lines that name none.
    Usually(SpId),
    /// The only permitted SP. A line that names another is refused as if that SP did not exist.
    Only(SpId),
}

impl Whose {
    const fn beside(self) -> Option<SpId> {
        match self {
            Self::AsEachLineSays => None,
            Self::Usually(sp) | Self::Only(sp) => Some(sp),
        }
    }
}

/// Imports a file from an authenticated caller.
pub(crate) async fn take(api: ApiState, call: &ApiRequest, key: RequestKey, whose: Whose) -> Answer {
    let content_type = call.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let mut lines = read(&csv_file::decode(content_type, &call.body)?, whose.beside())?;
    if let Whose::Only(own) = whose {
        for line in &mut lines {
            if line.ask.as_ref().is_ok_and(|ask| ask.terms.sp != own) {
                line.ask = Err(Problem::refused(Refusal::SpNotFound).blaming("sp_id"));
            }
        }
    }
    // The streaming response counts as a request in flight.
    let place = api.in_flight.enter().ok_or_else(|| Problem::edge(EdgeCode::Busy))?;
    let mut response = Response::new(told(api, place, call.caller.clone(), key, lines));
    *response.status_mut() = StatusCode::OK;
    response.headers_mut().insert(CONTENT_TYPE, JSON_LINES);
    Ok(response)
}

/// Parses all lines of a file.
fn read(text: &str, sp: Option<SpId>) -> Result<Vec<Line>, Problem> {
    let nothing = || Problem::field(EdgeCode::InvalidText, "body", "the first line must name the columns");
    let CsvFile { header, rows } = CsvFile::read(text, LINES_MAX).ok_or_else(nothing)?;
    let header = Header::read(&header, sp.is_some())?;
    let mut lines = Vec::new();
    let mut first = BTreeMap::<(SpId, GoodsReference), u64>::new();
    for (number, row) in rows {
        if lines.len() == LINES_MAX {
            return Err(Problem::detailed(EdgeCode::BodyTooLarge, format!("at most {LINES_MAX} lines")));
        }
        let mut line = understood(number, &header, row, sp);
        if let Ok(UploadProduct { target: UploadTarget::Referenced(reference), terms, .. }) = &line.ask {
            // If a reference appears twice, the first line wins.
            let before = *first.entry((terms.sp, *reference)).or_insert(number);
            if before != number {
                let problem = Problem::refused(Refusal::GoodsReferenceUsed).blaming("reference");
                line.ask = Err(problem.because(format!("already used in line {before}")));
            }
        }
        lines.push(line);
    }
    Ok(lines)
}

fn understood(number: u64, header: &Header, row: Result<StringRecord, Problem>, sp: Option<SpId>) -> Line {
    let row = match row {
        Ok(row) => row,
        Err(problem) => return Line { number, reference: None, ask: Err(problem) },
    };
    let reference = header.field(&row, Column::Reference).map(str::to_owned);
    let required = |column: Column| {
        let missing = || Problem::field(EdgeCode::MissingField, column.name(), "this field is required");
        header.field(&row, column).ok_or_else(missing)
    };
    let ask = || {
        let reference = field::id("reference", required(Column::Reference)?)?;
        // The line's SP takes precedence over the request's.
        let beside = sp.map(|sp| sp.to_string());
        let sp = header.field(&row, Column::SpId).or(beside.as_deref());
        let deadline = header.field(&row, Column::DeliveryDeadlineMs).map(|ms| {
            let wrong =
                || Problem::field(EdgeCode::WrongType, "delivery_deadline_ms", "an integer number of milliseconds");
            ms.parse::<u32>().map_err(|_| wrong())
        });
        let ask = ProductRequest {
            sp_id: sp.map_or_else(|| required(Column::SpId), Ok)?.into(),
            title: required(Column::Title)?.into(),
            application: required(Column::Application)?.into(),
            scope: required(Column::Scope)?.into(),
            price: required(Column::Price)?.into(),
            delivery_deadline_ms: deadline.transpose()?,
        };
        let terms = validate_terms(&ask)?;
        Ok(UploadProduct { target: UploadTarget::Referenced(reference), terms })
    };
    let ask = ask();
    Line { number, reference, ask }
}

/// Returns the response body, which imports the lines as it is streamed.
fn told(api: ApiState, place: Place, caller: Caller, key: RequestKey, lines: Vec<Line>) -> Body {
    let done = futures::stream::iter(lines)
        .map(move |line| take_line(api.clone(), caller.clone(), key, line))
        .buffered(LINES_AT_ONCE);
    let lines = done.map(Some).chain(futures::stream::iter([None]));
    let told = lines.scan((CountsBody::default(), place), |(counts, _place), line| {
        let line = match line {
            Some(line) => {
                counts.taken += usize::from(line.product_id.is_some());
                counts.refused += usize::from(line.product_id.is_none());
                counts.come_again += usize::from(line.come_again);
                AnswerLine::Line(line)
            }
            None => AnswerLine::Counts(*counts),
        };
        let mut bytes = serde_json::to_vec(&line).expect("the response serializes");
        bytes.push(b'\n');
        std::future::ready(Some(Ok::<_, std::convert::Infallible>(Bytes::from(bytes))))
    });
    Body::from_stream(told)
}

async fn take_line(api: ApiState, caller: Caller, key: RequestKey, line: Line) -> LineBody {
    let Line { number, reference, ask } = line;
    let mut body = LineBody {
        line: number,
        reference,
        product_id: None,
        refused: None,
        field: None,
        detail: None,
        come_again: false,
    };
    let refuse = |mut body: LineBody, problem: &Problem| {
        body.refused = Some(problem.code());
        body.field = problem.field_name().map(str::to_owned);
        body.detail = problem.detail_text().map(str::to_owned);
        body
    };
    let ask = match ask {
        Ok(ask) => ask,
        Err(problem) => return refuse(body, &problem),
    };
    // A reference is immutable, so a line that this replica already knows needs no log entry.
    match api.context.replica.read(|state| state.uploaded_before(&ask)) {
        Ok(None) => {}
        Ok(Some(known)) => {
            body.product_id = Some(Shown(known));
            return body;
        }
        Err(refusal) => return refuse(body, &blamed(refusal)),
    }
    let request = CallerRequest::new(caller, key.of_line(number).with_content("POST", PATH, &ask));
    let proposed = api.context.propose(&request, Verb::UploadProduct(ask));
    let reply = tokio::select! {
        biased;
        reply = proposed => reply.and_then(accepted),
        () = api.context.seams.clock.sleep(LINE_PATIENCE) => Err(RequestError::Unknown),
    };
    match reply {
        Ok(reply) => {
            if let Outcome::Product(id) = reply.outcome {
                body.product_id = Some(Shown(id));
            }
            body
        }
        Err(RequestError::Refused { refusal, .. }) => {
            body.come_again = refusal.is_transient();
            refuse(body, &blamed(refusal))
        }
        Err(not_done) => {
            body.come_again = true;
            refuse(body, &Problem::from(not_done))
        }
    }
}

/// Converts a refusal to a problem that names the column.
fn blamed(refusal: Refusal) -> Problem {
    let problem = Problem::refused(refusal);
    match refusal {
        Refusal::SpNotFound | Refusal::SpSuspended => problem.blaming("sp_id"),
        Refusal::WrongPlaceForScope => problem.blaming("scope"),
        Refusal::AmountOutOfRange | Refusal::PriceAboveGrade => problem.blaming("price"),
        Refusal::GoodsReferenceUsed => problem.blaming("reference"),
        _ => problem,
    }
}
