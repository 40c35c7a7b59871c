//! CDR files and their receipts (accounting 1.5, 1.6).

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, ETAG};
use axum::response::IntoResponse;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::accounting::cdr_files;
use mpss_core::accounting::cdr_files::receipt::RECEIPT_BYTES_MAX;
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::cdrs::{Receipt, RenderedDigest};
use mpss_domain::{Command, Outcome};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::Day;
use serde::Serialize;
use utoipa::ToSchema;

use super::uploads::request_of_file;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, CdrRead),
        route!(show, CdrRead).record(Record::CdrFile).unmasked(),
        route!(receipt, CdrReceipt).record(Record::CdrFile).body_limit(RECEIPT_BYTES_MAX),
        route!(close, CdrClose),
    ]
}

/// Default and maximum page size.
const PAGE: (usize, usize) = (100, 1_000);

/// A page of CDR files.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CdrFilePage)]
struct CdrFilePage {
    /// Files in order of their numbers, without gaps other than `lost_files`.
    files: Vec<CdrFileResponse>,
    /// Number of the newest file; 0 before the first.
    newest: u64,
    /// Numbers of files that are left out because of lost journal records; absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    lost_files: Option<Vec<u64>>,
}

/// A closed CDR file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CdrFile)]
struct CdrFileResponse {
    /// Sequence number, counting from 1 without gaps.
    number: u64,
    /// File name.
    #[schema(example = "CDR-44-20261123-0000000057.txt")]
    name: String,
    /// The day of all its records.
    day: Day,
    /// Number of its first record; of the next record when it is empty.
    first: u64,
    /// Number of its last record; one less than the first when it is empty.
    last: u64,
    /// Number of its records.
    records: u64,
    /// Number of those records that are lost; absent if the file is complete.
    #[serde(skip_serializing_if = "Option::is_none")]
    lost_records: Option<u64>,
    /// Reason for closing, as in its header: 0 day cut, 1 size, 2 age, 3 record count, 4 manual, 5 layout change.
    reason: u8,
    /// SHA-256 of all its bytes, in hex.
    sha256: String,
    /// Its length in bytes.
    bytes: u64,
    /// The billing system's receipt; null until it arrives, and after 400 days.
    receipt: Option<ReceiptResponse>,
}

/// The billing system's receipt for a file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CdrReceipt)]
struct ReceiptResponse {
    /// The file's number.
    number: u64,
    /// Number of records accepted.
    accepted: u64,
    /// Number of records rejected; each is a difference of class billing_rejected.
    rejected: u64,
}

impl ReceiptResponse {
    const fn of(number: u64, receipt: &Receipt) -> Self {
        Self { number, accepted: receipt.accepted, rejected: receipt.rejected.len() as u64 }
    }
}

impl CdrFileResponse {
    async fn of(api: &ApiState, number: u64) -> Result<Self, RequestError> {
        let context = &api.context;
        let receipt =
            context.replica.read(|state| Some(ReceiptResponse::of(number, state.cdr_file(number)?.receipt.as_ref()?)));
        let file = cdr_files::header(context, number).await?;
        let (RenderedDigest { sha256, bytes }, lost) = cdr_files::current_digest(context, file).await?;
        Ok(Self {
            number,
            name: cdr_files::name(&file, lost),
            day: file.day.into(),
            first: file.first,
            last: file.last(),
            records: file.records,
            lost_records: (lost > 0).then_some(lost),
            reason: file.reason as u8,
            sha256: hex::encode(sha256),
            bytes,
            receipt,
        })
    }
}

fn whole_number(name: &'static str, text: &str) -> Result<u64, Problem> {
    let number = text.parse().ok().filter(|number| *number <= field::NUMBER_MAX);
    number.ok_or_else(|| Problem::field(ErrorCode::OutOfRange, name, "a whole number"))
}

/// Returns the number of the newest file, by a linearizable read.
async fn newest(api: &ApiState) -> Result<u64, RequestError> {
    Ok(api.context.replica.read_linearizable(mpss_domain::State::last_cdr_file).await?)
}

/// List CDR files (话单文件).
///
/// Repeat the request with the last number as `after` until `newest` is reached.
#[utoipa::path(
    get, path = "/v1/cdr-files", tag = "accounting", operation_id = "list_cdr_files",
    params(
        ("after" = Option<u64>, Query, description = "Only files with a higher number"),
        ("limit" = Option<u64>, Query, minimum = 1, maximum = 1000, description = "Page size, 1 to 1000; default 100"),
    ),
    responses((status = 200, description = "A page", body = CdrFilePage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["after", "limit"])?;
    let after = query.get("after").map_or(Ok(0), |text| whole_number("after", text))?;
    let (limit, newest) = (query.limit("limit", PAGE.0, PAGE.1)?, newest(&api).await?);
    let (clock, mut files) = (&api.context.env.clock, Vec::new());
    // A file without a recorded digest has to be rendered. Return a short page rather than time out.
    let enough = clock.monotonic() + api.options.request_timeout / 2;
    let mut lost_files: Option<Vec<u64>> = None;
    let skipped = api.context.replica.read(|state| state.skipped_cdr_files().clone());
    for ordinal in skipped.ordinal(after) + 1..=skipped.ordinal(newest) {
        let number = skipped.number(ordinal);
        match CdrFileResponse::of(&api, number).await {
            Err(RequestError::RecordLost) if api.context.replica.read(|state| state.cdr_file(number).is_none()) => {
                lost_files.get_or_insert_default().push(number);
            }
            // A collector must not pass a file that it will get once the loss is accepted.
            Err(RequestError::RecordLost) if !files.is_empty() => break,
            file => files.push(file?),
        }
        if files.len() == limit || clock.monotonic() > enough {
            break;
        }
    }
    Ok(response::found(&CdrFilePage { files, newest, lost_files }))
}

/// Get a CDR file.
///
/// Every node always returns the same bytes, unless records of the file are lost.
#[utoipa::path(
    get, path = "/v1/cdr-files/{number}", tag = "accounting", operation_id = "get_cdr_file",
    params(("number" = u64, Path, description = "The file's number", example = 1)),
    responses((
        status = 200, description = "The file", body = String, content_type = "text/plain",
        headers(("ETag" = String, description = "Its SHA-256 in hex, in quotes")),
    )),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let number = whole_number("number", call.param("number"))?;
    newest(&api).await?;
    let cdr_files::RenderedFile { file, bytes, digest, lost } =
        cdr_files::rendered(&api.context, number).await.map_err(|error| Problem::from(error).for_path_resource())?;
    let recorded = api
        .context
        .replica
        .read(|state| state.cdr_file(number)?.rendered.filter(|_| state.accepted_losses().next().is_none()));
    let sha256 = hex::encode(recorded.unwrap_or(digest).sha256);
    let headers = [
        (CONTENT_TYPE, "text/plain".to_owned()),
        (ETAG, format!("\"{sha256}\"")),
        (CONTENT_DISPOSITION, format!("attachment; filename=\"{}\"", cdr_files::name(&file, lost))),
    ];
    Ok((headers, bytes).into_response())
}

/// Send the billing system's receipt (回执) for a CDR file.
///
/// `H|MPSS-CDR-RECEIPT|1|province|file number|SHA-256|accepted|rejected`, a line `R|record number|code|text` for each
/// rejected record, and `T|rejected`; at most 16 MiB. A later receipt replaces an earlier one until the day is
/// certified.
#[utoipa::path(
    post, path = "/v1/cdr-files/{number}/receipt", tag = "accounting", operation_id = "send_cdr_receipt",
    params(
        ("number" = u64, Path, description = "The file's number", example = 1),
        ("Idempotency-Key" = Option<String>, Header, description = "Not needed: the same receipt again changes nothing"),
    ),
    request_body(content = String, content_type = "text/plain"),
    responses((status = 200, description = "Recorded", body = ReceiptResponse)),
)]
async fn receipt(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let number = whole_number("number", call.param("number"))?;
    let request = request_of_file(&call, RenderedDigest::of(&call.body).sha256)?;
    let recorded = cdr_files::receipt::record(&api.context, &request, Some(number), &call.body).await;
    let (reply, response) = recorded.map_err(|error| Problem::from(error).for_path_resource())?;
    let body = ReceiptResponse { number, accepted: response.accepted, rejected: response.rejected.len() as u64 };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// Close the open CDR file now.
///
/// The file is empty if there has been no record since the previous one.
#[utoipa::path(
    post, path = "/v1/cdr-files/close", tag = "accounting", operation_id = "close_cdr_file",
    responses((status = 200, description = "The file", body = CdrFileResponse)),
)]
async fn close(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    call.query(&[])?;
    call.no_body()?;
    let reply = api.propose(call.request(key, &()), Command::CloseCdrFile(mpss_domain::command::CloseCdrFile)).await?;
    let Outcome::CdrFile(number) = reply.outcome else { return Err(ErrorCode::Internal.into()) };
    // The file is closed, so a later failure must be reported as an unknown outcome.
    api.context.replica.read_at(reply.index, |_| ()).await.map_err(|_| ErrorCode::OutcomeUnknown)?;
    let file = CdrFileResponse::of(&api, number).await.map_err(|_| ErrorCode::OutcomeUnknown)?;
    Ok(response::changed(StatusCode::OK, &CdrFileResponse { receipt: None, ..file }, &reply))
}
