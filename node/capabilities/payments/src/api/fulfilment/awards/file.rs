//! Award files: many awards of one SP, each with its own result.

use std::time::Duration;

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use futures::StreamExt as _;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::{RequestError, accepted};
use mpss_domain::{Command, Outcome, Refusal, SpId, command};
use mpss_formats::amount::plain_yuan;
use mpss_http::validation::amount::amount;
use mpss_http::validation::csv_file::{self, CsvFile};
use mpss_http::validation::field;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::AccountKind;
use serde::Serialize;
use utoipa::ToSchema;

use super::key_of;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(send, AwardRequest).forward_by_id::<SpId>().unmasked().body_limit(MIB)]
}

/// The number of lines processed concurrently, so that they share log entries.
const CONCURRENT_LINES: usize = 256;
/// The maximum number of lines in a file.
const LINES_MAX: usize = 5_000;
/// The timeout for one line, after which it is reported as retryable.
const LINE_TIMEOUT: Duration = Duration::from_secs(5);

/// Columns of the header line, in any order.
const COLUMNS: [&str; 5] = ["reference", "order_id", "msisdn", "prize", "account_kind"];

/// The fields of one line, in the order of [`COLUMNS`].
type FileLine = [String; COLUMNS.len()];

/// Result of one line of an award file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AwardLine)]
pub(crate) struct AwardLineResult {
    /// The line in the file, counting from 1; the header is line 1.
    #[schema(example = 2)]
    line: u64,
    /// The SP's reference, if the line could be parsed.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
    /// The award, if it was accepted now or earlier.
    #[serde(skip_serializing_if = "Option::is_none")]
    award_id: Option<values::AwardId>,
    /// Status of the award.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<values::AwardStatus>,
    /// The error code, if the line was refused or invalid.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "already_awarded")]
    refused: Option<&'static str>,
    /// A human-readable explanation of the error.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
    /// True if the same line may succeed when retried.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    retryable: bool,
}

impl AwardLineResult {
    const fn new(line: u64, reference: Option<String>) -> Self {
        Self { line, reference, award_id: None, status: None, refused: None, detail: None, retryable: false }
    }
}

/// Result of an award file.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AwardFileResult)]
pub(crate) struct AwardFileResponse {
    /// Number of accepted lines.
    accepted: usize,
    /// Number of refused lines.
    refused: usize,
    /// One result per line, in file order.
    lines: Vec<AwardLineResult>,
}

/// Upload a batch file of awards.
///
/// The file is CSV with the header `reference,order_id,msisdn,prize,account_kind`, for one SP. Each line has its own
/// result. Uploading the same file again is safe.
#[utoipa::path(
    post, path = "/v1/sps/{id}/award-files", tag = "awards", operation_id = "send_award_file",
    params(
        ("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001"),
    ),
    request_body(content = String, content_type = "text/csv"),
    responses((status = 200, description = "A result for each line", body = AwardFileResponse)),
)]
pub(crate) async fn send(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    // Lines are deduplicated individually, so the key is only validated.
    call.key()?;
    let sp: SpId = call.id()?;
    call.query(&[])?;
    call.media_type("text/csv")?;
    let known =
        api.context.replica.read_linearizable(|state| state.sp(sp).is_some()).await.map_err(RequestError::from)?;
    if !known {
        return Err(Problem::refused(Refusal::SpNotFound).for_path_resource());
    }
    let content_type = call.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let empty_file = || {
        Problem::field(ErrorCode::InvalidText, "body", "the first line must name the columns")
            .in_chinese("文件的第一行应为列名")
    };
    let CsvFile { header, rows } =
        CsvFile::read(&csv_file::decode(content_type, &call.body)?, LINES_MAX).ok_or_else(empty_file)?;
    let positions =
        csv_file::column_indexes(&header, COLUMNS, |_| true)?.map(|position| position.expect("each is required"));
    if rows.len() > LINES_MAX {
        return Err(Problem::field(ErrorCode::InvalidText, "body", format!("at most {LINES_MAX} lines")));
    }
    let lines =
        rows.into_iter().map(|(at, row)| (at, row.map(|row| positions.map(|position| row[position].to_owned()))));
    // Each line is deduplicated by its reference.
    let request = CallerRequest::without_id(call.caller.clone());
    let done =
        futures::stream::iter(lines.into_iter().map(|(at, line)| import_line(&api, request.clone(), sp, at, line)))
            .buffered(CONCURRENT_LINES)
            .collect::<Vec<_>>()
            .await;
    let accepted = done.iter().filter(|line| line.award_id.is_some()).count();
    Ok(response::found(&AwardFileResponse { accepted, refused: done.len() - accepted, lines: done }))
}

async fn import_line(
    api: &ApiState,
    request: CallerRequest,
    sp: SpId,
    at: u64,
    line: Result<FileLine, Problem>,
) -> AwardLineResult {
    let line = match line {
        Ok(line) => line,
        Err(problem) => {
            let (refused, detail) = (Some(problem.code()), problem.detail_text().map(str::to_owned));
            return AwardLineResult { refused, detail, ..AwardLineResult::new(at, None) };
        }
    };
    let mut body = AwardLineResult::new(at, Some(line[0].clone()));
    let command = match parse_line(sp, &line) {
        Ok(command) => command,
        Err(problem) => {
            body.refused = Some(problem.code());
            body.detail = problem.field_name().map(str::to_owned);
            return body;
        }
    };
    let proposed = api.context.propose(&request, command);
    let reply = tokio::select! {
        biased;
        reply = proposed => reply.and_then(accepted),
        () = api.context.env.clock.sleep(LINE_TIMEOUT) => Err(RequestError::Unknown),
    };
    match reply {
        Ok(reply) => {
            let Outcome::Award(id) = reply.outcome else { return body };
            let read = |state: &mpss_domain::State| state.award(id).map(|award| award.status_as_of(reply.index));
            body.award_id = Some(id.into());
            body.status =
                api.context.replica.read_at_with_cold(reply.index, id, read).await.ok().flatten().map(Into::into);
        }
        Err(RequestError::Refused { refusal, .. }) => {
            body.refused = Some(refusal.code());
            body.retryable = refusal.retryable();
        }
        Err(error) => {
            body.refused = Some(Problem::from(error).code());
            body.retryable = true;
        }
    }
    body
}

fn parse_line(sp: SpId, [reference, order, msisdn, prize, kind]: &FileLine) -> Result<Command, Problem> {
    let reference = text::code("reference", reference)?;
    Ok(Command::RequestAward(command::RequestAward {
        sp,
        key: key_of(sp, &reference),
        reference,
        order: field::id("order_id", order)?,
        msisdn: field::lenient_msisdn("msisdn", msisdn)?,
        prize: amount("prize", &plain_yuan(prize))?,
        requested_kind: field::parse_as::<AccountKind>("account_kind", kind)?,
    }))
}
