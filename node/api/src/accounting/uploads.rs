//! Upload of counterparties' files (accounting 3.4). The staff endpoint streams the body to disk. An SP's signature
//! covers the whole body, so the SP endpoint buffers it and has a lower size limit.

use axum::body::Body;
use axum::extract::{FromRequest, Request, State};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use http_body_util::BodyExt;
use mpss_cluster::papers::{Finished, PaperError};
use mpss_core::accounting::take::{Awaited, Offer, TakeError, not_stored};
use mpss_core::caller::CallerRequest;
use mpss_domain::accounting::Counterparty;
use mpss_domain::{BusinessDay, Outcome, Refusal};
use mpss_formats::{Checked, Fault};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::validation::request_id::IDEMPOTENCY_KEY;
use mpss_http::{EdgeCode, Problem, response};
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::credential::Credential;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(send_own, Credential::Sp), route!(send, ReconUpload).unmasked()]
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
    text.parse().map_err(|_| Problem::field(EdgeCode::InvalidTime, "day", "a day is written as 2026-11-23"))
}

/// Result of importing a file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationFileTaken)]
struct TakenBody {
    /// The run of its counterparty and day.
    #[schema(example = "X20261124020000000-44-00001")]
    run_id: String,
    /// Version of that day's file, counting from 1.
    version: u32,
    /// True if the same bytes were imported before. The newest version remains current.
    repeated: bool,
}

/// Result of checking a file without importing it.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationFileChecked)]
struct CheckedBody {
    /// Number of its lines, without the total.
    lines: u64,
    /// Sums of its completed lines.
    sums: SumsBody,
    /// The first 100 parse errors.
    unreadable: Vec<FaultBody>,
    /// Error code with which the import would be refused; null if it would succeed.
    #[schema(example = "file_incomplete")]
    refusal: Option<&'static str>,
}

/// Unsigned sums of a file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationFileSums)]
struct SumsBody {
    /// Amounts, in fen.
    amount_fen: u64,
    /// Fees, in fen.
    fee_fen: u64,
}

/// A parse error in a file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationFileFault)]
struct FaultBody {
    /// The line; the header is 1, and 0 is the file as a whole.
    line: u64,
    /// The column's name; may be empty.
    column: String,
    /// Description of the error.
    reason: String,
}

/// The body of a 200 response.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
#[schema(as = ReconciliationFileSeen)]
enum SeenBody {
    Repeated(TakenBody),
    Checked(CheckedBody),
}

impl From<Checked> for CheckedBody {
    fn from(Checked { summary, mut unreadable, faults, refusal }: Checked) -> Self {
        let mut code = None;
        if let Some(TakeError::At(refusal, fault)) = refusal.map(TakeError::from) {
            code = Some(refusal.code());
            if faults < 100 && !unreadable.contains(&fault) {
                unreadable.push(fault);
            }
        }
        let place = |Fault { line, column, reason }| FaultBody { line, column, reason };
        Self {
            lines: summary.lines,
            sums: SumsBody { amount_fen: summary.sum_fen, fee_fen: summary.fee_fen },
            unreadable: unreadable.into_iter().map(place).collect(),
            refusal: code,
        }
    }
}

/// Upload a counterparty's file of a day (对账文件).
///
/// The body is the unmodified file, of any media type. It is imported completely or not at all: `file_incomplete` and
/// `file_not_this_one` name `line`, `column` and `reason`. A different file for the same day becomes its next version.
#[utoipa::path(
    post, path = "/v1/reconciliations/{counterparty}/files", tag = "accounting", operation_id = "send_reconciliation_file",
    params(
        ("counterparty" = String, Path, description = "The counterparty, such as `bank` or `sp:ID`", example = "bank"),
        ("day" = String, Query, format = Date, description = "Day of the file", example = "2026-11-23"),
        ("layout" = Option<String>, Query, description = "Layout of the file; defaults to the agreement's, or else the canonical layout", example = "canonical"),
        ("check" = Option<bool>, Query, description = "Only validate the file; nothing is stored"),
        ("Idempotency-Key" = Option<String>, Header, description = "Not needed: the same bytes again change nothing"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses(
        (status = 202, description = "Imported; matching has started", body = TakenBody),
        (status = 200, description = "The same bytes again, or the result of a check", body = SeenBody),
    ),
)]
async fn send(State(api): State<ApiState>, request: Request) -> Answer {
    let (mut parts, body) = request.into_parts();
    let announced = parts.headers.remove(CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
    let call = ApiRequest::from_request(Request::from_parts(parts, Body::empty()), &api).await?;
    let query = call.query(&["day", "layout", "check"])?;
    let counterparty = field::id("counterparty", call.param("counterparty"))?;
    let day = day_of(query.required("day")?)?;
    // Checked before anything is stored; the state machine would refuse only after the upload.
    if call.staff()?.sp.is_some_and(|own| counterparty != Counterparty::Sp(own)) {
        return Err(Refusal::NotPermitted.into());
    }
    Box::pin(take(&api, &call, &query, Offer { counterparty, day, layout: None }, (body, announced))).await
}

/// Upload the SP's own file of a day.
///
/// Signed. Like `POST /v1/reconciliations/{counterparty}/files`, for at most 32 MiB.
#[utoipa::path(
    post, path = "/v1/sp/reconciliation-files/{day}", tag = "sp", operation_id = "sp_send_reconciliation_file",
    params(
        ("day" = String, Path, format = Date, description = "Day of the file", example = "2026-11-23"),
        ("layout" = Option<String>, Query, description = "Layout of the file; defaults to the agreement's, or else the canonical layout", example = "canonical"),
        ("check" = Option<bool>, Query, description = "Only validate the file; nothing is stored"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses(
        (status = 202, description = "Imported; matching has started", body = TakenBody),
        (status = 200, description = "The same bytes again, or the result of a check", body = SeenBody),
    ),
)]
async fn send_own(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let counterparty = Counterparty::Sp(call.sp()?);
    let query = call.query(&["layout", "check"])?;
    let offer = Offer { counterparty, day: day_of(call.param("day"))?, layout: None };
    Box::pin(take(&api, &call, &query, offer, (call.body.clone().into(), None))).await
}

async fn take(api: &ApiState, call: &ApiRequest, query: &Query, offer: Offer, body: (Body, Option<u64>)) -> Answer {
    let layout = query.get("layout").map(|name| field::id("layout", name)).transpose()?;
    let is_check = query.flag("check")?;
    // Validate the key before receiving what may be a gigabyte.
    if call.headers().contains_key(IDEMPOTENCY_KEY) {
        call.key()?;
    }
    if call
        .headers()
        .get_all(CONTENT_ENCODING)
        .iter()
        .any(|encoding| !encoding.as_bytes().eq_ignore_ascii_case(b"identity"))
    {
        return Err(Problem::field(EdgeCode::UnsupportedMediaType, "content-encoding", "send the file uncompressed"));
    }
    let awaited =
        Awaited::of(&api.context, Offer { layout, ..offer }).await.map_err(|error| match Problem::from(error) {
            problem if problem.code() == Refusal::SpNotFound.code() => problem.of_path(),
            problem => problem,
        })?;
    let paper = stored(api, body).await?;
    if is_check {
        return Ok(response::found(&SeenBody::Checked(awaited.check(&api.context, paper).await?.into())));
    }
    let reply = awaited.take(&api.context, &request_of_file(call, paper.id())?, paper).await?;
    let Outcome::FileTaken { run, version, repeated } = reply.outcome else { return Err(EdgeCode::Internal.into()) };
    let body = TakenBody { run_id: run.to_string(), version, repeated };
    Ok(if repeated {
        response::changed(StatusCode::OK, &SeenBody::Repeated(body), &reply)
    } else {
        response::accepted(&body, &reply, &format!("/v1/reconciliations/{run}"))
    })
}

/// Streams the body into an uncommitted blob. The timeout applies to each frame, not to the whole upload.
async fn stored(api: &ApiState, (mut body, announced): (Body, Option<u64>)) -> Result<Finished, Problem> {
    let (context, bytes_max) = (&api.context, api.context.settings.accounting.file_bytes_max);
    let failed = |error: PaperError| Problem::from(not_stored(context, &error));
    if announced.is_some_and(|bytes| bytes > bytes_max) {
        return Err(failed(PaperError::TooLarge { bytes_max }));
    }
    let mut draft = context.replica.papers().begin(bytes_max).await.map_err(failed)?;
    loop {
        let frame = tokio::select! {
            biased;
            frame = body.frame() => frame,
            () = context.seams.clock.sleep(api.options.body_deadline) => return Err(EdgeCode::BodyIncomplete.into()),
        };
        let Some(frame) = frame else { return draft.finish().await.map_err(failed) };
        if let Ok(data) = frame.map_err(|_| EdgeCode::BodyIncomplete)?.into_data() {
            draft.write(&data).await.map_err(failed)?;
        }
    }
}
