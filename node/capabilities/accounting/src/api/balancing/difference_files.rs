//! Bulk resolution of differences from a CSV file (accounting 4.3). Each line has its own result. The valid lines form
//! one adjustment, so that the checker approves one list with one total.

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{AdjustmentSummary, DifferenceFileResult, DifferenceLine};
use mpss_domain::accounting::balancing::Resolution;
use mpss_domain::accounting::balancing::{DECISIONS_MAX, Decision};
use mpss_domain::base::notation::unguarded;
use mpss_domain::command::Adjust;
use mpss_domain::{Command, Refusal, State as ProvinceState};
use mpss_http::validation::csv_file::{self, CsvFile};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_values as values;
use mpss_values::AdjustmentStatus;
use sha2::{Digest, Sha256};

use super::adjustments;
use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        // More than the maximum number of lines can need.
        route!(send, ReconAdjust).unmasked().body_limit(8 * MIB),
    ]
}

/// Maximum number of lines in a file.
const LINES_MAX: usize = 20_000;

/// A line number and the decision on that line.
type Line = (u64, Result<Decision, Problem>);

/// Returns the lines with a resolution, and the number of other lines. Unknown columns are ignored, because the file is
/// usually an edited export of the differences.
fn read(content_type: &str, bytes: &[u8]) -> Result<(Vec<Line>, usize), Problem> {
    let nothing = || {
        Problem::field(ErrorCode::InvalidText, "body", "the first line must name the columns")
            .in_chinese("文件的第一行应为列名")
    };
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
        let [id, resolution, note, sp] =
            columns.map(|position| position.map_or("", |position| unguarded(&row[position])));
        if resolution.is_empty() {
            return Ok(None);
        }
        let labelled = Resolution::ALL.iter().find(|known| known.label(Lang::Chinese) == resolution);
        let resolution = labelled.map_or(resolution, |known| known.name());
        Ok(Some(Decision {
            difference: field::id("difference_id", id)?,
            resolution: field::parse_as::<values::Resolution>("resolution", resolution)?,
            note: adjustments::note(Some(note))?,
            sp: (!sp.is_empty()).then(|| field::id("sp_id", sp)).transpose()?,
            msisdn: None,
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
/// CSV with the columns `difference_id` and `resolution`, and optionally `note` and `sp_id`. A resolution may be
/// given by its Chinese label. Other columns and lines without a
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
        let summary = created.as_ref().ok().map(adjustments::summary_at_creation);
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
            result.lines.push(DifferenceLine { line: *line, difference_id, ..line_result(accepted) });
        }
        result.adjustments.extend(summary);
    }
    result.refused = result.lines.iter().filter(|line| line.refused.is_some()).count();
    result.accepted = result.lines.len() - result.refused;
    Ok(last.map_or_else(|| response::found(&result), |reply| response::changed(StatusCode::OK, &result, &reply)))
}

fn line_result(accepted: Result<&AdjustmentSummary, Problem>) -> DifferenceLine {
    match accepted {
        Ok(summary) => DifferenceLine {
            adjustment_id: Some(summary.adjustment_id.clone()),
            status: summary.status,
            line: 0,
            difference_id: None,
            refused: None,
            detail: None,
        },
        Err(problem) => {
            let detail =
                problem.field_name().zip(problem.detail_text()).map(|(name, reason)| format!("{name}: {reason}"));
            let refused = Some(problem.code().to_owned());
            DifferenceLine {
                status: AdjustmentStatus::Refused,
                refused,
                detail,
                line: 0,
                difference_id: None,
                adjustment_id: None,
            }
        }
    }
}
