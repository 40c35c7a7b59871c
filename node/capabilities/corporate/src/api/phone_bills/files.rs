//! Upload, list, progress and cancellation of phone bill files.

use axum::extract::{Request, State};
use axum::http::StatusCode;
use mpss_api::access::{LARGE_FILE_TIMEOUT, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::upload;
use mpss_client::corporate::phone_bills::{PhoneBillFilePage, PhoneBillFileResponse};
use mpss_cluster::blobs::StagedBlob;
use mpss_core::accounting::import::not_stored;
use mpss_core::caller::CallerRequest;
use mpss_core::context::Context;
use mpss_core::request_error::{RequestError, accepted};
use mpss_domain::alarms::AlarmCode;
use mpss_domain::command::{CancelBillFile, ImportBillFile};
use mpss_domain::corporate::bills::{BillFile, BillStatus};
use mpss_domain::{Command, LogTime, Month, Outcome, Refusal, Reply};
use mpss_formats::Fault;
use mpss_formats::phone_bills::BYTES_MAX;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::{ChinaTimestamp, PhoneBillFileStatus};

use super::contents;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(send, PhoneBillImport).timeout(LARGE_FILE_TIMEOUT),
        route!(list, PhoneBillRead).unaudited(),
        route!(show, PhoneBillRead).unaudited(),
        route!(cancel, PhoneBillCancel),
    ]
}

fn describe(state: &mpss_domain::State, file: &BillFile) -> PhoneBillFileResponse {
    let summary = &file.summary;
    let status = match file.remaining() {
        0 if !file.is_done() => PhoneBillFileStatus::Crediting,
        0 if file.cancelled > 0 => PhoneBillFileStatus::Cancelled,
        0 => PhoneBillFileStatus::Done,
        _ if state.next_bill_file().is_some_and(|next| next.number == file.number) => PhoneBillFileStatus::Deciding,
        _ => PhoneBillFileStatus::Queued,
    };
    PhoneBillFileResponse {
        number: file.number,
        sha256: hex::encode(summary.sha256),
        status,
        periods: summary.periods.iter().map(Into::into).collect(),
        imported_at: ChinaTimestamp(file.imported_at),
        imported_by: file.imported_by.clone(),
        lines: summary.lines,
        lines_rejected: summary.rejected,
        lines_held_back: summary.held_back,
        bills: summary.bills,
        total: summary.total.into(),
        decided: file.cursor,
        already_decided: file.already_decided,
        expired: file.expired,
        cancelled: file.cancelled,
        not_covered: file.count(BillStatus::NotCovered),
        nothing_to_credit: file.count(BillStatus::NothingToCredit),
        crediting: file.count(BillStatus::Crediting) + file.waiting,
        credited: file.count(BillStatus::Credited),
        failed: file.count(BillStatus::CreditDeclined),
        in_doubt: file.count(BillStatus::CreditInDoubt),
        covered: file.covered.into(),
    }
}

/// Returns the state by a linearizable read.
pub(super) async fn newest(api: &ApiState) -> Result<Box<mpss_domain::State>, Problem> {
    Ok(api.context.replica.read_linearizable(|state| Box::new(state.clone())).await.map_err(RequestError::from)?)
}

/// Parses the number of a file or a line, within the range of the schema's `int32`.
pub(super) fn number(field: &'static str, text: &str) -> Result<u32, Problem> {
    let number = text.parse::<i32>().ok().and_then(|number| u32::try_from(number).ok());
    number.ok_or_else(|| Problem::field(ErrorCode::InvalidId, field, "a whole number, such as 1"))
}

/// Returns the file that the path names.
pub(super) fn file_in<'a>(state: &'a mpss_domain::State, call: &ApiRequest) -> Result<&'a BillFile, Problem> {
    let file = state.bill_file(number("number", call.param("number"))?);
    file.ok_or_else(|| Problem::not_found(Refusal::PhoneBillFileNotFound))
}

/// Upload billing's monthly file (话费账单文件).
///
/// The body is CSV with the columns `msisdn,period,item,fen,expiring_credit_fen`, in UTF-8, of at most 1 000 000 lines.
/// `msisdn` may be the number of a corporate product. `period` is one of the last three months. The lines of one number
/// and period form a bill, with one line for each item. Its expiring credit is never summed: repeat it on every line, or
/// leave it empty or 0 on the others.
///
/// An invalid line is rejected and the other lines of its bill are held back, so that a corrected file can decide that
/// bill. A line without a readable number makes the whole file invalid.
///
/// Bills are decided after a checker has approved the file. A bill that an earlier file had is split again, and the
/// difference of the company's part is posted. The same contents again return the imported file and replace any lost
/// copy of it. The contents of a cancelled file are imported as a new file.
#[utoipa::path(
    post, path = "/v1/phone-bill-files", tag = "corporate", operation_id = "upload_phone_bill_file",
    request_body(content = String, content_type = "text/csv"),
    responses((status = 200, description = "The imported file", body = PhoneBillFileResponse)),
)]
async fn send(State(api): State<ApiState>, request: Request) -> HandlerResult {
    let (call, body) = Box::pin(upload::split(&api, request)).await?;
    call.query(&[])?;
    call.media_type("text/csv")?;
    let key = call.key()?;
    let blob = Box::pin(upload::store_blob(&api, &call.caller, body, BYTES_MAX)).await?;
    let sha256 = blob.id();
    let mut state = newest(&api).await?;
    let mut reply = Reply { outcome: Outcome::Done, index: state.index(), replayed: true };
    if state.bill_file_with_digest(sha256).is_none() {
        let month = Month::at(state.now().max(LogTime(api.context.env.clock.wall_ms())));
        reply = Box::pin(import(&api.context, &call.request(key, &sha256), blob, month)).await?;
        state = newest(&api).await.map_err(|_| ErrorCode::OutcomeUnknown)?;
    } else {
        // A file whose copies are all lost would block every later file.
        Box::pin(keep(&api.context, blob)).await?;
    }
    // A repeated request may find its file cancelled.
    let file = state.bill_files().filter(|file| file.summary.sha256 == sha256).max_by_key(|file| file.number);
    let file = file.ok_or(ErrorCode::Internal)?;
    Ok(response::changed(StatusCode::OK, &describe(&state, file), &reply))
}

/// Validates a new file, stores it on a quorum of replicas, and proposes its import.
async fn import(context: &Context, request: &CallerRequest, blob: StagedBlob, month: Month) -> Result<Reply, Problem> {
    let sha256 = blob.id();
    let summary = {
        let file = contents::parse(context, blob.reader(), sha256, month).await?;
        if file.bills.is_empty() {
            let rejected = file.lines.iter().find_map(|line| Some((line.line, line.fault?)));
            let (line, column, reason) =
                rejected.map_or((0, "", "the file has no lines"), |(line, fault)| (line, fault.field, fault.detail));
            let position = Fault { line: line.into(), column: column.to_owned(), reason: reason.to_owned() };
            return Err(Problem::refused(Refusal::PhoneBillFileInvalid).with_position(position));
        }
        file.summary
    };
    keep(context, blob).await?;
    let command = Command::ImportBillFile(Box::new(ImportBillFile { summary }));
    Ok(accepted(context.propose(request, command).await?)?)
}

/// Stores a file on a quorum of replicas.
async fn keep(context: &Context, blob: StagedBlob) -> Result<(), Problem> {
    let sha256 = blob.id();
    blob.keep().await.map_err(|error| not_stored(context, &error))?;
    context.alarms.report_part(AlarmCode::DiskFailed, "new blobs", None);
    context.replica.blobs().replicate(sha256).await.map_err(|error| not_stored(context, &error))?;
    Ok(())
}

/// List phone bill files.
#[utoipa::path(
    get, path = "/v1/phone-bill-files", tag = "corporate", operation_id = "list_phone_bill_files",
    params(
        ("cursor" = Option<u32>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Page size, 1 to 500; default 50"),
    ),
    responses((status = 200, description = "A page", body = PhoneBillFilePage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let before = query.get("cursor").map_or(Ok(u32::MAX), |text| number("cursor", text))?;
    let limit = query.limit("limit", 50, 500)?;
    let state = newest(&api).await?;
    let older: Vec<_> = state.bill_files().filter(|file| file.number < before).collect();
    let files: Vec<_> = older.iter().rev().take(limit).map(|file| describe(&state, file)).collect();
    let next_cursor = files.last().filter(|_| older.len() > limit).map(|last| last.number.to_string());
    Ok(response::found(&PhoneBillFilePage { files, next_cursor }))
}

/// Get the progress of a phone bill file.
#[utoipa::path(
    get, path = "/v1/phone-bill-files/{number}", tag = "corporate", operation_id = "get_phone_bill_file",
    params(("number" = u32, Path, description = "The number of the file", example = 1)),
    responses((status = 200, description = "The file", body = PhoneBillFileResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let state = newest(&api).await?;
    Ok(response::found(&describe(&state, file_in(&state, &call)?)))
}

/// Cancel the undecided bills of a phone bill file.
///
/// Bills that are already decided are still credited. The next file starts, and the same contents can be imported
/// again. A file without undecided bills does not change.
#[utoipa::path(
    post, path = "/v1/phone-bill-files/{number}/cancellation", tag = "corporate", operation_id = "cancel_phone_bill_file",
    params(("number" = u32, Path, description = "The number of the file", example = 1)),
    responses((status = 200, description = "The file", body = PhoneBillFileResponse)),
)]
async fn cancel(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, file) = (call.key()?, number("number", call.param("number"))?);
    call.no_body()?;
    let request = call.request(key, &());
    let reply = api.context.propose(&request, Command::CancelBillFile(CancelBillFile { file })).await?;
    let reply = accepted(reply).map_err(|error| Problem::from(error).for_path_resource())?;
    let state = newest(&api).await.map_err(|_| ErrorCode::OutcomeUnknown)?;
    Ok(response::changed(StatusCode::OK, &describe(&state, file_in(&state, &call)?), &reply))
}
