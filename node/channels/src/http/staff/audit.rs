//! Reading the audit log, and its checkpoints.

use axum::extract::State;
use mpss_core::request_error::RequestError;
use mpss_core::streams;
use mpss_domain::audit::{CHECKPOINTS, LINES};
use mpss_domain::state::journal::JournalBody;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::http::answer;
use crate::http::api_request::{Answer, ApiRequest};
use crate::http::api_state::ApiState;
use crate::http::query::Query;
use crate::intake::{EdgeCode, Problem, field};

/// Records read for one page.
const PAGE: usize = 1_000;

pub(super) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(lines)).routes(routes!(checkpoints))
}

/// A page of the audit log.
#[derive(Serialize, ToSchema)]
struct AuditPage {
    /// Each is one JSON object, as the text that is hashed.
    lines: Vec<String>,
    /// Number of the last line read; the next page comes after it.
    upto: u64,
    /// Number of the newest line.
    newest: u64,
}

fn after(query: &Query) -> Result<u64, Problem> {
    let after = query.get("after").map_or(Ok(0), str::parse);
    field::within(
        "after",
        after.map_err(|_| Problem::field(EdgeCode::OutOfRange, "after", "a whole number"))?,
        0..=field::NUMBER_MAX,
    )
}

/// Read the audit log.
///
/// Reading it adds a line.
#[utoipa::path(
    get, path = "/v1/audit", tag = "staff", operation_id = "read_audit",
    params(
        ("after" = Option<u64>, Query, description = "Number of the last line known"),
        ("msisdn" = Option<String>, Query, description = "Only lines about this subscriber", example = "18912345678"),
    ),
    responses((status = 200, description = "Of the next thousand lines", body = AuditPage)),
)]
async fn lines(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (_, query) = (call.staff()?, call.query(&["after", "msisdn"])?);
    let (after, msisdn) = (after(&query)?, query.get("msisdn").map(|text| field::msisdn("msisdn", text)).transpose()?);
    let look =
        |state: &mpss_domain::State| (state.audit_tree().size(), msisdn.map(|msisdn| state.audit_name_of(msisdn)));
    let (newest, wanted) = api.context.replica.read_linearizable(look).await.map_err(RequestError::from)?;
    let records = streams::read(&api.context, LINES, after, PAGE, newest).await?;
    let upto = after + records.len() as u64;
    let lines = records.into_iter().filter_map(|record| match record.body {
        JournalBody::Audited { line, .. } if wanted.as_ref().is_none_or(|name| line.contains(name)) => Some(line),
        _ => None,
    });
    Ok(answer::found(&AuditPage { lines: lines.collect(), upto, newest: newest.max(upto) }))
}

/// A signed head of the audit log.
#[derive(Serialize, ToSchema)]
struct AuditCheckpoint {
    /// Its number, from 1 on.
    number: u64,
    /// The time at which it was recorded.
    at: String,
    /// A signed note (c2sp.org/tlog-checkpoint), with the cosignatures of witnesses.
    note: String,
    /// Verifier keys of its signatures.
    keys: Vec<String>,
}

/// Read the checkpoints of the audit log.
#[utoipa::path(
    get, path = "/v1/audit-checkpoints", tag = "staff", operation_id = "read_audit_checkpoints",
    params(("after" = Option<u64>, Query, description = "Number of the last checkpoint known")),
    responses((status = 200, description = "The next thousand", body = Vec<AuditCheckpoint>)),
)]
async fn checkpoints(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (_, after) = (call.staff()?, after(&call.query(&["after"])?)?);
    let newest =
        api.context.replica.read_linearizable(|state| state.audit_checkpoint().map_or(0, |(number, _)| *number));
    let records =
        streams::read(&api.context, CHECKPOINTS, after, PAGE, newest.await.map_err(RequestError::from)?).await?;
    let all = records.into_iter().filter_map(|record| match record.body {
        JournalBody::Checkpointed { number, checkpoint } => {
            Some(AuditCheckpoint { number, at: record.at.to_string(), note: checkpoint.note, keys: checkpoint.keys })
        }
        _ => None,
    });
    Ok(answer::found(&all.collect::<Vec<_>>()))
}
