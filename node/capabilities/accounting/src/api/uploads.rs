//! Upload of counterparties' files (accounting 3.4). The staff endpoint streams the body to disk. An SP's signature
//! covers the whole body, so the SP endpoint buffers it and has a lower size limit.

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use mpss_api::access::credential::Credential;
use mpss_api::access::{LARGE_FILE_TIMEOUT, MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::upload;
use mpss_client::{FileCheckResponse, FileImportResponse, FileParseError, FileSums};
use mpss_core::accounting::import::{FileMetadata, ImportError, PendingImport};
use mpss_core::caller::CallerRequest;
use mpss_domain::accounting::Counterparty;
use mpss_domain::{BusinessDay, Outcome, Refusal};
use mpss_formats::{CheckReport, Fault};
use mpss_http::approval::OperationResult;
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::validation::request_id::IDEMPOTENCY_KEY;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use serde::Serialize;
use utoipa::ToSchema;

pub(super) fn routes() -> Vec<Route> {
    vec![
        // About 300 000 lines.
        route!(send_own, Credential::Sp).body_limit(32 * MIB).timeout(LARGE_FILE_TIMEOUT),
        route!(send, ReconUpload).unmasked().timeout(LARGE_FILE_TIMEOUT),
    ]
}

/// Returns the request for an upload. The content is idempotent by itself, so the idempotency key is optional.
pub(super) fn request_of_file(call: &ApiRequest, sha256: [u8; 32]) -> Result<CallerRequest, Problem> {
    if !call.headers().contains_key(IDEMPOTENCY_KEY) {
        return Ok(CallerRequest::without_id(call.caller.clone()));
    }
    let key = call.key()?;
    Ok(call.request(call.sp().map_or(key, |sp| key.of_sp(sp)), &sha256))
}

pub(super) fn day_of(text: &str) -> Result<BusinessDay, Problem> {
    text.parse().map_err(|_| {
        Problem::field(ErrorCode::InvalidTime, "day", "a day is written as 2026-11-23")
            .in_chinese("请输入日期，如 2026-11-23")
    })
}

/// The import, with `run_id`, or the result of a check, with `lines`.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
#[schema(as = ReconciliationFileResult)]
enum UploadResponse {
    Repeated(FileImportResponse),
    Checked(#[schema(inline)] FileCheckResponse),
}

/// The import, with `run_id`, or the request for its approval, with `approval_id`.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
#[schema(as = ReconciliationFileAccepted)]
enum AcceptedResponse {
    Imported(FileImportResponse),
    #[expect(dead_code, reason = "documents the response that `Problem` writes for a pending approval")]
    Waiting(OperationResult),
}

fn check_response(CheckReport { summary, mut unreadable, faults, refusal }: CheckReport) -> FileCheckResponse {
    let mut code = None;
    if let Some(ImportError::At(refusal, fault)) = refusal.map(ImportError::from) {
        code = Some(refusal.code().to_owned());
        if faults < 100 && !unreadable.contains(&fault) {
            unreadable.push(fault);
        }
    }
    let position = |Fault { line, column, reason }| FileParseError { line, column, reason };
    FileCheckResponse {
        lines: summary.lines,
        sums: FileSums { amount_fen: summary.sum_fen, fee_fen: summary.fee_fen },
        unreadable: unreadable.into_iter().map(position).collect(),
        refusal: code,
    }
}

/// Upload a counterparty's file of a day (对账文件).
///
/// The body is the unmodified file, of any media type. It is imported completely or not at all: `file_incomplete` and
/// `file_mismatch` name `line`, `column` and `reason`. A different file for the same day becomes its next version.
/// A custody statement that replaces a final one, or precedes the earliest, needs a checker.
#[utoipa::path(
    post, path = "/v1/reconciliations/{counterparty}/files", tag = "accounting", operation_id = "send_reconciliation_file",
    params(
        ("counterparty" = values::Counterparty, Path, description = "The counterparty, such as `bank` or `sp:ID`", example = "bank"),
        ("day" = values::Day, Query, description = "Day of the file", example = "2026-11-23"),
        ("layout" = Option<String>, Query, description = "Layout of the file; defaults to the agreement's, or else the canonical layout", example = "canonical"),
        ("check" = Option<bool>, Query, description = "Only validate the file; nothing is stored"),
        ("Idempotency-Key" = Option<String>, Header, description = "Not needed: the same bytes again change nothing"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses(
        (status = 202, description = "Imported, and matching has started; or pending approval", body = AcceptedResponse),
        (status = 200, description = "The same bytes again, or the result of a check", body = UploadResponse),
    ),
)]
async fn send(State(api): State<ApiState>, request: Request) -> HandlerResult {
    let (call, body) = upload::split(&api, request).await?;
    let query = call.query(&["day", "layout", "check"])?;
    let counterparty = field::id("counterparty", call.param("counterparty"))?;
    let day = day_of(query.required("day")?)?;
    // Checked before anything is stored; the state machine would refuse only after the upload.
    if call.staff()?.sp.is_some_and(|own| counterparty != Counterparty::Sp(own)) {
        return Err(Refusal::NotPermitted.into());
    }
    Box::pin(import(&api, &call, &query, FileMetadata { counterparty, day, layout: None }, body)).await
}

/// Upload the SP's own file of a day.
///
/// Signed. Like `POST /v1/reconciliations/{counterparty}/files`, for at most 32 MiB.
#[utoipa::path(
    post, path = "/v1/sp/reconciliation-files/{day}", tag = "sp", operation_id = "sp_send_reconciliation_file",
    params(
        ("day" = values::Day, Path, description = "Day of the file", example = "2026-11-23"),
        ("layout" = Option<String>, Query, description = "Layout of the file; defaults to the agreement's, or else the canonical layout", example = "canonical"),
        ("check" = Option<bool>, Query, description = "Only validate the file; nothing is stored"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses(
        (status = 202, description = "Imported; matching has started", body = FileImportResponse),
        (status = 200, description = "The same bytes again, or the result of a check", body = UploadResponse),
    ),
)]
async fn send_own(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let counterparty = Counterparty::Sp(call.sp()?);
    let query = call.query(&["layout", "check"])?;
    let offer = FileMetadata { counterparty, day: day_of(call.param("day"))?, layout: None };
    Box::pin(import(&api, &call, &query, offer, (call.body.clone().into(), Some(call.body.len() as u64)))).await
}

async fn import(
    api: &ApiState,
    call: &ApiRequest,
    query: &Query,
    offer: FileMetadata,
    body: (Body, Option<u64>),
) -> HandlerResult {
    let layout = query.get("layout").map(|name| field::id("layout", name)).transpose()?;
    let is_check = query.flag("check")?;
    // Validate the key before receiving what may be a gigabyte.
    if call.headers().contains_key(IDEMPOTENCY_KEY) {
        call.key()?;
    }
    upload::check_uncompressed(call)?;
    let pending_import =
        PendingImport::of(&api.context, FileMetadata { layout, ..offer }).await.map_err(
            |error| match Problem::from(error) {
                problem if problem.code() == Refusal::SpNotFound.code() => problem.for_path_resource(),
                problem => problem,
            },
        )?;
    let blob = upload::store_blob(api, &call.caller, body, api.context.settings.accounting.file_bytes_max).await?;
    if is_check {
        let report = pending_import.check(&api.context, blob).await?;
        return Ok(response::found(&UploadResponse::Checked(check_response(report))));
    }
    let reply = pending_import.import(&api.context, &request_of_file(call, blob.id())?, blob).await?;
    let Outcome::FileImported { run, version, repeated } = reply.outcome else {
        return Err(ErrorCode::Internal.into());
    };
    let body = FileImportResponse { run_id: run.into(), version, repeated };
    Ok(if repeated {
        response::changed(StatusCode::OK, &UploadResponse::Repeated(body), &reply)
    } else {
        response::accepted(&AcceptedResponse::Imported(body), &reply, &format!("/v1/reconciliations/{run}"))
    })
}
