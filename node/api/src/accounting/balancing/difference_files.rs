//! Many differences decided by one file (accounting 4.3): each line has a result of its own, and the good ones become one
//! adjustment, so that the checker gets one list with one sum.

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use mpss_domain::accounting::balancing::{DECISIONS_MAX, Decision, Way};
use mpss_domain::command::Adjust;
use mpss_domain::{Refusal, State as ProvinceState, Verb};
use mpss_http::validation::csv_file::{self, CsvFile};
use mpss_http::validation::field;
use mpss_http::{EdgeCode, Problem, response};
use serde::Serialize;
use sha2::{Digest, Sha256};
use utoipa::ToSchema;

use super::adjustments::{self, AdjustmentMoved};
use crate::access::{Route, route};
use crate::accounting::rows;
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(send, ReconAdjust).unmasked()]
}

/// Lines of one file at most.
const LINES_MAX: usize = 20_000;

/// Result of a file of decisions.
#[derive(Debug, Default, Serialize, ToSchema)]
struct DifferenceFileResult {
    /// Lines that are in an adjustment.
    taken: usize,
    /// Lines that were refused.
    refused: usize,
    /// Lines without a way; they have no result.
    passed_over: usize,
    /// One for every 500 lines that have a way, unless all of them were refused.
    adjustments: Vec<AdjustmentMoved>,
    /// Each line that has a way, in the order of the file.
    lines: Vec<DifferenceLine>,
}

/// Result of one line.
#[derive(Debug, Default, Serialize, ToSchema)]
struct DifferenceLine {
    /// The line in the file; the header is line 1.
    #[schema(example = 2)]
    line: u64,
    /// The difference, when the line could be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    difference_id: Option<String>,
    /// The adjustment that has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    adjustment_id: Option<String>,
    /// `posted`, `proposed` while it waits for a second person, or `refused`.
    #[schema(example = "posted")]
    status: &'static str,
    /// The code of its refusal.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "way_not_possible")]
    refused: Option<&'static str>,
    /// The column to blame and what is wrong with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
}

/// A line's number, and what it decides.
type Line = (u64, Result<Decision, Problem>);

/// The lines that have a way, and the number of the others. Columns that say nothing here are passed over: the file is
/// usually the list of differences, filled in.
fn read(content_type: &str, bytes: &[u8]) -> Result<(Vec<Line>, usize), Problem> {
    let nothing = || Problem::field(EdgeCode::InvalidText, "body", "the first line names the columns");
    let CsvFile { header, rows } =
        CsvFile::read(&csv_file::decode(content_type, bytes)?, LINES_MAX).ok_or_else(nothing)?;
    if rows.len() > LINES_MAX {
        return Err(Problem::field(EdgeCode::InvalidText, "body", format!("at most {LINES_MAX} lines")));
    }
    let names = ["difference_id", "way", "note", "sp_id"];
    let places = names.map(|name| header.iter().position(|column| column == name));
    if let Some(missing) = places[..2].iter().position(Option::is_none) {
        return Err(Problem::field(EdgeCode::MissingField, names[missing], "this column is required"));
    }
    let all = rows.len();
    let understood = |row: csv::StringRecord| {
        let [id, way, note, sp] =
            places.map(|place| place.map_or("", |place| row[place].strip_prefix('\'').unwrap_or(&row[place])));
        if way.is_empty() {
            return Ok(None);
        }
        Ok(Some(Decision {
            difference: field::id("difference_id", id)?,
            way: rows::word("way", way, Way::ALL, Way::name)?,
            note: adjustments::note(Some(note))?,
            sp: (!sp.is_empty()).then(|| field::id("sp_id", sp)).transpose()?,
        }))
    };
    let lines: Vec<_> =
        rows.into_iter().filter_map(|(at, row)| Some((at, row.and_then(understood).transpose()?))).collect();
    let passed_over = all - lines.len();
    Ok((lines, passed_over))
}

/// The decisions of `lines` that can be made, each difference once.
fn possible(state: &ProvinceState, lines: &[Line]) -> Vec<Decision> {
    let mut seen = BTreeSet::new();
    let decisions = lines.iter().filter_map(|(_, decision)| decision.as_ref().ok());
    decisions
        .filter(|decision| state.check_adjusting(decision).is_ok() && seen.insert(decision.difference))
        .cloned()
        .collect()
}

/// Decide differences by a file.
///
/// CSV with the columns `difference_id` and `way`, and `note` and `sp_id` if wanted; others are passed over, as are lines
/// without a way. Up to 20 000 lines and 8 MiB. After a 503 or 504 send it again with the same key.
#[utoipa::path(
    post, path = "/v1/difference-files", tag = "accounting", operation_id = "send_difference_file",
    request_body(content = String, content_type = "text/csv"),
    responses((status = 200, description = "A result for each line", body = DifferenceFileResult)),
)]
async fn send(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, _) = (call.key()?, call.query(&[])?);
    call.media_type("text/csv")?;
    let content_type = call.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let (content_type, bytes) = (content_type.to_owned(), call.body.clone());
    let reading = move || (read(&content_type, &bytes), hex::encode(Sha256::digest(&bytes)));
    let (lines, sha256) = api.context.on_thread("difference file", reading).await?;
    let (lines, passed_over) = lines?;
    let (mut result, mut last) = (DifferenceFileResult { passed_over, ..DifferenceFileResult::default() }, None);
    for (part, lines) in (0..).zip(lines.chunks(DECISIONS_MAX)) {
        let state = rows::newest(&api).await?;
        // Also when none is possible: they may have been made by this very request, and then the log says so.
        let decisions = possible(&state, lines);
        let verb = Verb::Adjust(Adjust { decisions });
        let made = match adjustments::adjusted(&api, call.request(key.of_line(part), &sha256), verb).await {
            Ok((row, reply)) => {
                last = Some(reply);
                Ok(row)
            }
            Err(problem) if problem.status() == 422 && problem.code() != Refusal::DuplicateRequest.code() => {
                Err(problem)
            }
            Err(problem) => return Err(problem),
        };
        let moved = made.as_ref().ok().map(AdjustmentMoved::when_made);
        let decided = made.iter().flat_map(|row| &row.decisions);
        let mut decided: BTreeMap<_, _> = decided.map(|(decision, _)| (decision.difference, decision)).collect();
        for (line, decision) in lines {
            let difference_id = decision.as_ref().ok().map(|decision| decision.difference.to_string());
            let taken = decision.clone().and_then(|decision| match &moved {
                Some(moved) if decided.get(&decision.difference) == Some(&&decision) => {
                    decided.remove(&decision.difference);
                    Ok(moved)
                }
                _ => {
                    state.check_adjusting(&decision)?;
                    Err(made.as_ref().err().cloned().unwrap_or_else(|| Refusal::DifferenceOver.into()))
                }
            });
            result.lines.push(DifferenceLine { line: *line, difference_id, ..DifferenceLine::of(taken) });
        }
        result.adjustments.extend(moved);
    }
    result.refused = result.lines.iter().filter(|line| line.refused.is_some()).count();
    result.taken = result.lines.len() - result.refused;
    Ok(last.map_or_else(|| response::found(&result), |reply| response::changed(StatusCode::OK, &result, &reply)))
}

impl DifferenceLine {
    fn of(taken: Result<&AdjustmentMoved, Problem>) -> Self {
        match taken {
            Ok(moved) => {
                Self { adjustment_id: Some(moved.adjustment_id.clone()), status: moved.status, ..Self::default() }
            }
            Err(problem) => {
                let detail =
                    problem.field_name().zip(problem.detail_text()).map(|(name, what)| format!("{name}: {what}"));
                Self { status: "refused", refused: Some(problem.code()), detail, ..Self::default() }
            }
        }
    }
}
