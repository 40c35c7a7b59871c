//! CDR files and their receipts (accounting 1.5, 1.6).

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, ETAG};
use axum::response::IntoResponse;
use mpss_core::accounting::{cdr_files, journal};
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::cdrs::{CdrFile, Receipt, Rendered};
use mpss_domain::{Outcome, Verb};
use mpss_http::validation::field;
use mpss_http::{EdgeCode, Problem, response};
use serde::Serialize;
use utoipa::ToSchema;

use super::uploads::request_of_file;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, CdrRead), route!(show, CdrRead).unmasked(), route!(receipt, CdrReceipt), route!(close, CdrClose)]
}

/// Files on a page: as a rule, and at most.
const PAGE: (usize, usize) = (100, 1_000);

/// A page of CDR files.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CdrFilePage)]
struct PageBody {
    /// By number, without a gap.
    files: Vec<FileBody>,
    /// Number of the newest file; 0 before the first.
    newest: u64,
}

/// A closed CDR file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CdrFile)]
struct FileBody {
    /// From 1 on without a gap.
    number: u64,
    /// Its name in the folder.
    #[schema(example = "CDR-44-20261123-0000000057.txt")]
    name: String,
    /// The day of all its records.
    #[schema(format = Date)]
    day: String,
    /// Number of its first record; of the next record when it is empty.
    first: u64,
    /// Number of its last record; one less than the first when it is empty.
    last: u64,
    /// Number of its records.
    records: u64,
    /// Why it ended, as in its header: 0 day cut, 1 size, 2 age, 3 records, 4 by hand, 5 another layout.
    reason: u8,
    /// SHA-256 of all its bytes, in hex.
    sha256: String,
    /// Its length in bytes.
    bytes: u64,
    /// What billing has said; null until then, and after 400 days.
    receipt: Option<ReceiptBody>,
}

/// Billing's answer to a file: records accepted and rejected.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CdrReceipt)]
struct ReceiptBody {
    /// The file's number.
    number: u64,
    /// Number of records accepted.
    accepted: u64,
    /// Number of records rejected; each is a difference of class billing_rejected.
    rejected: u64,
}

impl ReceiptBody {
    const fn of(number: u64, receipt: &Receipt) -> Self {
        Self { number, accepted: receipt.accepted, rejected: receipt.rejected.len() as u64 }
    }
}

impl FileBody {
    async fn of(api: &ApiState, number: u64) -> Result<Self, Problem> {
        let context = &api.context;
        let row = context.replica.read(|state| {
            state.cdr_file(number).map(|row| (row.file, row.receipt.as_ref().map(|told| ReceiptBody::of(number, told))))
        });
        let (file, receipt): (CdrFile, _) = match row {
            Some(row) => row,
            None => (journal::read(context, move |history| journal::cdr_file(history, number)).await?, None),
        };
        let Rendered { sha256, bytes } = cdr_files::digest(context, number).await?;
        Ok(Self {
            number,
            name: file.name(),
            day: file.day.to_string(),
            first: file.first,
            last: file.last(),
            records: file.records,
            reason: file.reason as u8,
            sha256: hex::encode(sha256),
            bytes,
            receipt,
        })
    }
}

fn whole_number(name: &'static str, text: &str) -> Result<u64, Problem> {
    let number = text.parse().ok().filter(|number| *number <= field::NUMBER_MAX);
    number.ok_or_else(|| Problem::field(EdgeCode::OutOfRange, name, "a whole number"))
}

/// Number of the newest file, with everything that was acknowledged before.
async fn newest(api: &ApiState) -> Result<u64, RequestError> {
    Ok(api.context.replica.read_linearizable(mpss_domain::State::last_cdr_file).await?)
}

/// List CDR files (话单文件).
///
/// Ask on with the last number as `after` until `newest` is reached.
#[utoipa::path(
    get, path = "/v1/cdr-files", tag = "accounting", operation_id = "list_cdr_files",
    params(
        ("after" = Option<u64>, Query, description = "Only files behind this number"),
        ("limit" = Option<u64>, Query, description = "Files at most, 1 to 1000; 100 when not given"),
    ),
    responses((status = 200, description = "A page", body = PageBody)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let query = call.query(&["after", "limit"])?;
    let after = query.get("after").map_or(Ok(0), |text| whole_number("after", text))?;
    let (limit, newest) = (query.limit("limit", PAGE.0, PAGE.1)?, newest(&api).await?);
    let (clock, mut files) = (&api.context.seams.clock, Vec::new());
    // Files without a recorded digest are rendered for it: a short page is better than none.
    let enough = clock.monotonic() + api.options.request_deadline / 2;
    for number in (after + 1..=newest).take(limit) {
        files.push(FileBody::of(&api, number).await?);
        if clock.monotonic() > enough {
            break;
        }
    }
    Ok(response::found(&PageBody { files, newest }))
}

/// Get a CDR file.
///
/// The same bytes at every node and at any time.
#[utoipa::path(
    get, path = "/v1/cdr-files/{number}", tag = "accounting", operation_id = "show_cdr_file",
    params(("number" = u64, Path, description = "The file's number", example = 1)),
    responses((
        status = 200, description = "The file", body = String, content_type = "text/plain",
        headers(("ETag" = String, description = "Its SHA-256 in hex, in quotes")),
    )),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let number = whole_number("number", call.param("number"))?;
    newest(&api).await?;
    let cdr_files::RenderedFile { file, bytes, digest } =
        cdr_files::rendered(&api.context, number).await.map_err(|error| Problem::from(error).of_path())?;
    let recorded = api.context.replica.read(|state| state.cdr_file(number)?.rendered);
    let sha256 = hex::encode(recorded.unwrap_or(digest).sha256);
    let headers = [
        (CONTENT_TYPE, "text/plain".to_owned()),
        (ETAG, format!("\"{sha256}\"")),
        (CONTENT_DISPOSITION, format!("attachment; filename=\"{}\"", file.name())),
    ];
    Ok((headers, bytes).into_response())
}

/// Give billing's receipt (回执) for a CDR file.
///
/// `H|MPSS-CDR-RECEIPT|1|province|file number|SHA-256|accepted|rejected`, a line `R|record number|code|text` for each rejected
/// record, and `T|rejected`; up to 16 MiB. Another receipt replaces the first until the day is certified.
#[utoipa::path(
    post, path = "/v1/cdr-files/{number}/receipt", tag = "accounting", operation_id = "send_cdr_receipt",
    params(
        ("number" = u64, Path, description = "The file's number", example = 1),
        ("Idempotency-Key" = Option<String>, Header, description = "Not needed: the same receipt again changes nothing"),
    ),
    request_body(content = String, content_type = "text/plain"),
    responses((status = 200, description = "Recorded", body = ReceiptBody)),
)]
async fn receipt(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let number = whole_number("number", call.param("number"))?;
    let request = request_of_file(&call, Rendered::of(&call.body).sha256)?;
    let recorded = cdr_files::receipt::record(&api.context, &request, Some(number), &call.body).await;
    let (reply, told) = recorded.map_err(|error| Problem::from(error).of_path())?;
    let body = ReceiptBody { number, accepted: told.accepted, rejected: told.rejected.len() as u64 };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// End the open CDR file now.
///
/// Without records since the last one, the file is empty.
#[utoipa::path(
    post, path = "/v1/cdr-files/close", tag = "accounting", operation_id = "close_cdr_file",
    responses((status = 200, description = "The file", body = FileBody)),
)]
async fn close(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let key = call.key()?;
    call.query(&[])?;
    call.no_body()?;
    let reply = api.propose(call.request(key, &()), Verb::CloseCdrFile(mpss_domain::command::CloseCdrFile)).await?;
    let Outcome::CdrFile(number) = reply.outcome else { return Err(EdgeCode::Internal.into()) };
    // The file is closed: what fails from here on must not say that nothing has happened.
    api.context.replica.read_at(reply.index, |_| ()).await.map_err(|_| EdgeCode::OutcomeUnknown)?;
    let file = FileBody::of(&api, number).await.map_err(|_| EdgeCode::OutcomeUnknown)?;
    Ok(response::changed(StatusCode::OK, &FileBody { receipt: None, ..file }, &reply))
}
