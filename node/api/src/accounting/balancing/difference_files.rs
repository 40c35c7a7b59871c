//! Bulk resolution of differences from a CSV file (accounting 4.3). Each line has its own result. The valid lines form
//! one adjustment, so that the checker approves one list with one total.

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use mpss_domain::accounting::balancing::{DECISIONS_MAX, Decision, Resolution};
use mpss_domain::command::Adjust;
use mpss_domain::{Command, Refusal, State as ProvinceState};
use mpss_http::validation::csv_file::{self, CsvFile};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use serde::Serialize;
use sha2::{Digest, Sha256};
use utoipa::ToSchema;

use super::adjustments::{self, AdjustmentSummary};
use crate::access::{Route, route};
use crate::accounting::rows;
use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(send, ReconAdjust).unmasked()]
}

/// Maximum number of lines in a file.
const LINES_MAX: usize = 20_000;

/// Result of a file of resolutions.
#[derive(Debug, Default, Serialize, ToSchema)]
struct DifferenceFileResult {
    /// Number of lines that are in an adjustment.
    accepted: usize,
    /// Number of refused lines.
    refused: usize,
    /// Number of lines without a resolution. They have no result.
    skipped: usize,
    /// One adjustment for every 500 lines with a resolution, unless all of them were refused.
    adjustments: Vec<AdjustmentSummary>,
    /// Result of each line with a resolution, in file order.
    lines: Vec<DifferenceLine>,
}

/// Result of one line.
#[derive(Debug, Default, Serialize, ToSchema)]
struct DifferenceLine {
    /// Line number; the header is line 1.
    #[schema(example = 2)]
    line: u64,
    /// Id of the difference, if the line could be parsed.
    #[serde(skip_serializing_if = "Option::is_none")]
    difference_id: Option<String>,
    /// Id of the adjustment that contains the line.
    #[serde(skip_serializing_if = "Option::is_none")]
    adjustment_id: Option<String>,
    /// `posted`, `proposed` (pending approval) or `refused`.
    #[schema(example = "posted")]
    status: &'static str,
    /// Error code, if the line was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "resolution_not_allowed")]
    refused: Option<&'static str>,
    /// The invalid column and the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
}

/// A line number and the decision on that line.
type Line = (u64, Result<Decision, Problem>);

/// Returns the lines with a resolution, and the number of other lines. Unknown columns are ignored, because the file is
/// usually an edited export of the differences.
fn read(content_type: &str, bytes: &[u8]) -> Result<(Vec<Line>, usize), Problem> {
    let nothing = || Problem::field(ErrorCode::InvalidText, "body", "the first line must name the columns");
    let CsvFile { header, rows } =
        CsvFile::read(&csv_file::decode(content_type, bytes)?, LINES_MAX).ok_or_else(nothing)?;
    if rows.len() > LINES_MAX {
        return Err(Problem::field(ErrorCode::InvalidText, "body", format!("at most {LINES_MAX} lines")));
    }
    let names = ["difference_id", "resolution", "note", "sp_id"];
    let columns = names.map(|name| header.iter().position(|column| column == name));
    if let Some(missing) = columns[..2].iter().position(Option::is_none) {
        return Err(Problem::field(ErrorCode::MissingField, names[missing], "this column is required"));
    }
    let all = rows.len();
    let parse = |row: csv::StringRecord| {
        let [id, resolution, note, sp] = columns
            .map(|position| position.map_or("", |position| row[position].strip_prefix('\'').unwrap_or(&row[position])));
        if resolution.is_empty() {
            return Ok(None);
        }
        Ok(Some(Decision {
            difference: field::id("difference_id", id)?,
            resolution: rows::by_name("resolution", resolution, Resolution::ALL, Resolution::name)?,
            note: adjustments::note(Some(note))?,
            sp: (!sp.is_empty()).then(|| field::id("sp_id", sp)).transpose()?,
        }))
    };
    let lines: Vec<_> = rows.into_iter().filter_map(|(at, row)| Some((at, row.and_then(parse).transpose()?))).collect();
    let skipped = all - lines.len();
    Ok((lines, skipped))
}

/// Returns the valid decisions in `lines`, at most one for each difference.
fn valid_decisions(state: &ProvinceState, lines: &[Line]) -> Vec<Decision> {
    let mut observed = BTreeSet::new();
    let decisions = lines.iter().filter_map(|(_, decision)| decision.as_ref().ok());
    decisions
        .filter(|decision| state.check_resolution(decision).is_ok() && observed.insert(decision.difference))
        .cloned()
        .collect()
}

/// Resolve differences from a file.
///
/// CSV with the columns `difference_id` and `resolution`, and optionally `note` and `sp_id`. Other columns and lines without a
/// resolution are skipped. At most 20 000 lines and 8 MiB. After a 503 or 504, send it again with the same idempotency
/// key.
#[utoipa::path(
    post, path = "/v1/difference-files", tag = "accounting", operation_id = "send_difference_file",
    request_body(content = String, content_type = "text/csv"),
    responses((status = 200, description = "A result for each line", body = DifferenceFileResult)),
)]
async fn send(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, _) = (call.key()?, call.query(&[])?);
    call.media_type("text/csv")?;
    let content_type = call.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let (content_type, bytes) = (content_type.to_owned(), call.body.clone());
    let reading = move || (read(&content_type, &bytes), hex::encode(Sha256::digest(&bytes)));
    let (lines, sha256) = api.context.on_thread("difference file", reading).await?;
    let (lines, skipped) = lines?;
    let (mut result, mut last) = (DifferenceFileResult { skipped, ..DifferenceFileResult::default() }, None);
    for (part, lines) in (0..).zip(lines.chunks(DECISIONS_MAX)) {
        let state = rows::newest(&api).await?;
        // Propose even an empty list: an earlier attempt may have made these decisions, and then its reply is replayed.
        let decisions = valid_decisions(&state, lines);
        let command = Command::Adjust(Adjust { decisions });
        let created =
            match adjustments::propose_adjustment(&api, call.request(key.of_line(part), &sha256), command).await {
                Ok((row, reply)) => {
                    last = Some(reply);
                    Ok(row)
                }
                Err(problem) if problem.status() == 422 && problem.code() != Refusal::DuplicateRequest.code() => {
                    Err(problem)
                }
                Err(problem) => return Err(problem),
            };
        let summary = created.as_ref().ok().map(AdjustmentSummary::at_creation);
        let decided = created.iter().flat_map(|row| &row.decisions);
        let mut decided: BTreeMap<_, _> = decided.map(|(decision, _)| (decision.difference, decision)).collect();
        for (line, decision) in lines {
            let difference_id = decision.as_ref().ok().map(|decision| decision.difference.to_string());
            let accepted = decision.clone().and_then(|decision| match &summary {
                Some(summary) if decided.get(&decision.difference) == Some(&&decision) => {
                    decided.remove(&decision.difference);
                    Ok(summary)
                }
                _ => {
                    state.check_resolution(&decision)?;
                    Err(created.as_ref().err().cloned().unwrap_or_else(|| Refusal::DifferenceInvalidStatus.into()))
                }
            });
            result.lines.push(DifferenceLine { line: *line, difference_id, ..DifferenceLine::of(accepted) });
        }
        result.adjustments.extend(summary);
    }
    result.refused = result.lines.iter().filter(|line| line.refused.is_some()).count();
    result.accepted = result.lines.len() - result.refused;
    Ok(last.map_or_else(|| response::found(&result), |reply| response::changed(StatusCode::OK, &result, &reply)))
}

impl DifferenceLine {
    fn of(accepted: Result<&AdjustmentSummary, Problem>) -> Self {
        match accepted {
            Ok(summary) => {
                Self { adjustment_id: Some(summary.adjustment_id.clone()), status: summary.status, ..Self::default() }
            }
            Err(problem) => {
                let detail =
                    problem.field_name().zip(problem.detail_text()).map(|(name, what)| format!("{name}: {what}"));
                Self { status: "refused", refused: Some(problem.code()), detail, ..Self::default() }
            }
        }
    }
}
