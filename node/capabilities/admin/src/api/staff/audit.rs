//! Endpoints of the audit log and its checkpoints.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::change_index::{Changes, line_of};
use mpss_api::cursor;
use mpss_client::{AuditChanges, AuditCheckpoint, AuditPage};
use mpss_core::accounting::journal;
use mpss_core::request_error::RequestError;
use mpss_core::streams;
use mpss_domain::audit::{CHECKPOINTS, RECORDS};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::ResetWitness;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{Command, PaymentId, Refusal};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::message_signature::between_provinces::{CoveredComponents, debit_leaf};
use mpss_values as values;
use serde::Serialize;
use utoipa::ToSchema;

/// The number of records read for one page.
const PAGE: usize = 1_000;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(lines, AuditRead),
        route!(changes, AuditRead).unmasked(),
        route!(checkpoints, AuditExport),
        route!(restart_witnessing, ResetWitness),
        route!(signature, AuditRead),
    ]
}

fn after(query: &Query) -> Result<u64, Problem> {
    let after = query.get("after").map_or(Ok(0), str::parse);
    field::within(
        "after",
        after.map_err(|_| Problem::field(ErrorCode::OutOfRange, "after", "an integer"))?,
        0..=field::NUMBER_MAX,
    )
}

/// Read the audit log.
///
/// The read is itself audited.
#[utoipa::path(
    get, path = "/v1/audit", tag = "staff", operation_id = "read_audit",
    params(
        ("after" = Option<u64>, Query, description = "Return records after this number"),
        ("msisdn" = Option<values::PhoneNumber>, Query, description = "Only records about this subscriber", example = "18912345678"),
    ),
    responses((status = 200, description = "The matching records among the next thousand", body = AuditPage)),
)]
async fn lines(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let query = call.query(&["after", "msisdn"])?;
    let (after, msisdn) = (after(&query)?, query.get("msisdn").map(|text| field::msisdn("msisdn", text)).transpose()?);
    let read =
        |state: &mpss_domain::State| (state.audit_tree().size(), msisdn.map(|msisdn| state.audit_name_of(msisdn)));
    let (newest, wanted) = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let streams::StreamPage { records, upto, lost } = streams::read(&api.context, RECORDS, after, PAGE, newest).await?;
    let lines =
        records.into_iter().filter_map(line_of).filter(|line| wanted.as_ref().is_none_or(|name| line.contains(name)));
    Ok(response::found(&AuditPage { lines: lines.collect(), upto, newest: newest.max(upto), incomplete: lost > 0 }))
}

/// Read the changes of an object from the audit log.
///
/// Each node indexes the log when it is first asked. The read is itself audited.
#[utoipa::path(
    get, path = "/v1/audit-changes", tag = "staff", operation_id = "read_audit_changes",
    params(
        ("kind" = values::AuditObjectKind, Query, description = "Kind of object whose changes the audit log lists", example = "user"),
        ("object" = Option<String>, Query, description = "An id or a name; by default, all objects of the kind", example = "mei"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Rows on the page, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "The changes", body = AuditChanges)),
)]
async fn changes(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let query = call.query(&["kind", "object", "cursor", "limit"])?;
    let kind = field::parse_as::<values::AuditObjectKind>("kind", query.required("kind")?)?;
    let newest = api.context.replica.read_linearizable(|state| state.audit_tree().size()).await;
    let newest = newest.map_err(RequestError::from)?;
    api.changes.update(&api.context, newest).await?;
    let Changes { latest, numbers, upto, has_lost_records } = api.changes.changes(kind, query.get("object"));
    let (latest, next_cursor) = cursor::sorted_page(&query, latest.into_iter(), |change| change.object.clone())?;
    let (mut found, mut incomplete) = (Vec::new(), has_lost_records);
    for number in numbers {
        let page = streams::read(&api.context, RECORDS, number - 1, 1, number).await?;
        incomplete |= page.lost > 0;
        found.extend(page.records.into_iter().filter_map(line_of));
    }
    Ok(response::found(&AuditChanges { latest, next_cursor, lines: found, upto, newest: newest.max(upto), incomplete }))
}

/// Read the checkpoints of the audit log.
#[utoipa::path(
    get, path = "/v1/audit-checkpoints", tag = "staff", operation_id = "read_audit_checkpoints",
    params(("after" = Option<u64>, Query, description = "Return checkpoints after this number")),
    responses((status = 200, description = "Up to a thousand checkpoints", body = Vec<AuditCheckpoint>)),
)]
async fn checkpoints(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let after = after(&call.query(&["after"])?)?;
    let newest =
        api.context.replica.read_linearizable(|state| state.audit_checkpoint().map_or(0, |(number, _)| *number));
    let records =
        streams::read(&api.context, CHECKPOINTS, after, PAGE, newest.await.map_err(RequestError::from)?).await?.records;
    let all = records.into_iter().filter_map(|record| match record.body {
        JournalBody::Checkpointed { number, checkpoint } => Some(AuditCheckpoint {
            number,
            at: record.at.into(),
            note: checkpoint.note,
            keys: checkpoint.keys,
            edge: checkpoint.edge.iter().map(hex::encode).collect(),
        }),
        _ => None,
    });
    Ok(response::found(&all.collect::<Vec<_>>()))
}

/// Restart witnessing another province's audit log.
///
/// Use this after that province was restored from a backup or lost audit records. Its next checkpoint is accepted even
/// if it conflicts with those witnessed before.
#[utoipa::path(
    post, path = "/v1/witnessed/{id}/restart", tag = "staff", operation_id = "reset_witness",
    params(("id" = values::ProvinceId, Path, description = "The province", example = "51")), responses(),
)]
async fn restart_witnessing(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let key = call.key()?;
    call.no_body()?;
    let command = ResetWitness { province: field::province("id", call.param("id"))? };
    mpss_api::submit::submit(&api, call.request(key, &command), Command::ResetWitness(command), None).await
}

/// Evidence that another province requested a debit. A third party needs only the national root certificate to verify
/// it.
#[derive(Serialize, ToSchema)]
struct DebitEvidence {
    /// The debit as a leaf of its batch's Merkle tree (RFC 6962): the endpoint, the SHA-256 of the request, the
    /// payment, the order, the payer and the amount in fen.
    leaf: String,
    /// The siblings from the leaf to the root: each is `left:` or `right:`, followed by a hash in hex.
    path: Vec<String>,
    /// The signature base (RFC 9421). Its `mpss-root` line contains the root of the tree, in hex.
    signature_base: String,
    /// The Ed25519 signature, in hex.
    signature: String,
    /// The certificates of the signing key and of the province's CA, as base64-encoded DER.
    certificates: Vec<String>,
}

/// Get the serving province's signature of a debit from the payer's home province.
#[utoipa::path(
    get, path = "/v1/payments/{id}/signature", tag = "staff", operation_id = "get_payment_signature",
    params(("id" = values::PaymentId, Path, description = "The payment", example = "P20260101120000000-51-00001")),
    responses((status = 200, description = "The signature, which is retained as long as the journal", body = DebitEvidence)),
)]
async fn signature(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let id: PaymentId = call.id()?;
    call.query(&[])?;
    let record = journal::read(&api.context, move |journal| journal::record(journal, id.bits(), 1)).await?;
    let (Some(JournalBody::DebitSigned(debit)), Some(serving)) = (record, id.province()) else {
        return Err(Problem::refused(Refusal::PaymentNotFound)
            .for_path_resource()
            .with_detail("this province has no signature of the payment"));
    };
    let signature = &debit.signature;
    let certificates = |state: &mpss_domain::State| {
        Some(state.signer(serving, signature.key)?.split(',').map(str::to_owned).collect())
    };
    let side = |is_left: bool| if is_left { "left" } else { "right" };
    Ok(response::found(&DebitEvidence {
        leaf: debit_leaf(&debit),
        path: signature.path.iter().map(|step| format!("{}:{}", side(step.is_left), hex::encode(step.hash))).collect(),
        signature_base: CoveredComponents::of_stored(&debit, api.here()).base(signature.created_s, signature.key),
        signature: hex::encode(&signature.bytes),
        certificates: api.context.replica.read(certificates).unwrap_or_default(),
    }))
}
