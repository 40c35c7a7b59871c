//! Our clearing entries with a counterparty for one day, as a file in the canonical layout (accounting 3.2).

use std::io;

use axum::body::Body;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::accounting::journal::EntryReader;
use mpss_core::request_error::RequestError;
use mpss_domain::LogTime;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::{ClearingEntry, ClearingKind};
use mpss_formats::{CanonicalWriter, Line};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_values as values;

use super::uploads::day_of;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, AccountingRead).unmasked()]
}

fn write(file: &mut CanonicalWriter, at: LogTime, line: &ClearingEntry) {
    let id = line.ours.map(|id| id.to_string()).unwrap_or_default();
    let theirs = line.their_id();
    let (our_id, their_id) = match line.counterparty {
        // The bank knows a payout by its reference alone.
        Counterparty::Custody if line.kind == ClearingKind::Payout && !line.theirs.is_empty() => (&*line.theirs, ""),
        Counterparty::Province(_) if line.theirs.is_empty() => (&*id, &*id),
        _ => (&*id, &*theirs),
    };
    file.line(&Line {
        kind: line.kind.name(),
        our_id,
        their_id,
        time: Some(at),
        amount_fen: line.amount.as_fen().unsigned_abs(),
        fee_fen: line.fee.as_fen().unsigned_abs(),
        day: line.day,
        ..Line::default()
    });
}

/// Get our clearing entries with a counterparty for one day.
///
/// The file has the canonical layout. For the open day it has the entries so far. A truncated response lacks the total
/// line.
#[utoipa::path(
    get, path = "/v1/reconciliations/{counterparty}/lines", tag = "accounting", operation_id = "get_our_entries",
    params(
        ("counterparty" = values::Counterparty, Path, description = "The counterparty, such as `bank` or `sp:ID`", example = "bank"),
        ("day" = values::Day, Query, description = "The day", example = "2026-11-23"),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "text/csv")),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let party: Counterparty = field::id("counterparty", call.param("counterparty"))?;
    let day = day_of(call.query(&["day"])?.required("day")?)?;
    let now =
        api.context.replica.read_linearizable(|state| state.check_counterparty(&party).map(|()| state.now())).await;
    let now = now.map_err(RequestError::from)?.map_err(|refusal| Problem::refused(refusal).for_path_resource())?;
    // This keeps the bytes of a past day the same on every request.
    let created_at = now.min(day.next().start());
    let lines = EntryReader::of_days(&api.context, &party, day..=day).await?;
    // The layout cannot mark a loss, and the counterparty would take a missing line for an unpaid transaction.
    let lost = lines.count_lost().await?;
    if lost > 0 {
        let detail = format!(
            "up to {lost} entries of this day are lost, and this layout cannot state that; import the counterparty's \
             file, or use GET /v1/reports/journal"
        );
        return Err(Problem::detailed(ErrorCode::RecordLost, detail));
    }
    let file = CanonicalWriter::default();
    let parts = futures::stream::try_unfold(Some((lines, file, party)), move |rest| async move {
        let Some((mut lines, mut file, party)) = rest else { return io::Result::Ok(None) };
        let Some(part) = lines.next_part().await.map_err(io::Error::other)? else {
            if lines.lost > 0 {
                return Err(io::Error::other(RequestError::RecordLost));
            }
            return Ok(Some((file.finish(&party.to_string(), day, created_at), None)));
        };
        part.iter().for_each(|(at, line)| write(&mut file, *at, line));
        Ok(Some((file.take(), Some((lines, file, party)))))
    });
    Ok(([(CONTENT_TYPE, "text/csv; charset=utf-8")], Body::from_stream(parts)).into_response())
}
