//! The doors for counterparties' files (accounting 3.4). The finance desk's streams the body to disk; an SP's signature covers
//! the whole body, so that door reads it first and takes less.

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

/// The request that brings these bytes. They are their own key, so the caller need not name one.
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

/// What a file that was sent has come to.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationFileTaken)]
struct TakenBody {
    /// The run of its counterparty and day.
    #[schema(example = "X20261124020000000-44-00001")]
    run_id: String,
    /// Which version of that day's file it is, from 1 on.
    version: u32,
    /// True when these bytes had been taken before; the newest version stays in force.
    repeated: bool,
}

/// What would be read of a file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationFileChecked)]
struct CheckedBody {
    /// Number of its lines, without the total.
    lines: u64,
    /// Of its done lines.
    sums: SumsBody,
    /// The first hundred places that can not be read.
    unreadable: Vec<FaultBody>,
    /// The code with which it would be refused; null when it would be taken.
    #[schema(example = "file_incomplete")]
    refusal: Option<&'static str>,
}

/// Plain sums of a file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationFileSums)]
struct SumsBody {
    /// Amounts, in fen.
    amount_fen: u64,
    /// Fees, in fen.
    fee_fen: u64,
}

/// A place in a file that can not be read.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ReconciliationFileFault)]
struct FaultBody {
    /// The line; the header is 1, and 0 is the file as a whole.
    line: u64,
    /// The column's name; may be empty.
    column: String,
    /// What is wrong there.
    reason: String,
}

/// The answer of 200.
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

/// Send a counterparty's file of a day (对账文件).
///
/// The body is the file as it is, of any media type. It is taken whole or not at all: `file_incomplete` and `file_not_this_one`
/// name `line`, `column` and `reason`. Other bytes for the same day are its next version.
#[utoipa::path(
    post, path = "/v1/reconciliations/{counterparty}/files", tag = "accounting", operation_id = "send_reconciliation_file",
    params(
        ("counterparty" = String, Path, description = "Whose file it is, such as `bank` or `sp:ID`", example = "bank"),
        ("day" = String, Query, format = Date, description = "Its day", example = "2026-11-23"),
        ("layout" = Option<String>, Query, description = "Its layout; that of the agreement when not given, else the canonical one", example = "canonical"),
        ("check" = Option<bool>, Query, description = "Only say what would be read; nothing is kept"),
        ("Idempotency-Key" = Option<String>, Header, description = "Not needed: the same bytes again change nothing"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses(
        (status = 202, description = "Taken; it is being matched", body = TakenBody),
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
    // Before a byte is stored; the state machine would refuse it only afterwards.
    if call.staff()?.sp.is_some_and(|own| counterparty != Counterparty::Sp(own)) {
        return Err(Refusal::NotPermitted.into());
    }
    Box::pin(take(&api, &call, &query, Offer { counterparty, day, layout: None }, (body, announced))).await
}

/// Send the SP's own file of a day.
///
/// As `POST /v1/reconciliations/{counterparty}/files` does, up to 32 MiB. Signed.
#[utoipa::path(
    post, path = "/v1/sp/reconciliation-files/{day}", tag = "sp", operation_id = "sp_send_reconciliation_file",
    params(
        ("day" = String, Path, format = Date, description = "Its day", example = "2026-11-23"),
        ("layout" = Option<String>, Query, description = "Its layout; that of the agreement when not given, else the canonical one", example = "canonical"),
        ("check" = Option<bool>, Query, description = "Only say what would be read; nothing is kept"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses(
        (status = 202, description = "Taken; it is being matched", body = TakenBody),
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
    // Before a gigabyte has come in vain.
    if call.headers().contains_key(IDEMPOTENCY_KEY) {
        call.key()?;
    }
    if call
        .headers()
        .get_all(CONTENT_ENCODING)
        .iter()
        .any(|encoding| !encoding.as_bytes().eq_ignore_ascii_case(b"identity"))
    {
        return Err(Problem::field(EdgeCode::UnsupportedMediaType, "content-encoding", "a file is sent as it is"));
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

/// The body, with the length that was announced, as a paper that is not kept yet. It may take long, but must not stand still.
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
