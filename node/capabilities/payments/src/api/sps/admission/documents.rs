//! Documents of SPs: their scans, renewal and upcoming expiry.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::admission::{document_response, pending_renewals, validate_document};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::{attachments, cursor};
use mpss_client::{ScanResponse, SpDocument};
use mpss_core::request_error::RequestError;
use mpss_domain::sps::admission::Document;
use mpss_domain::{BusinessDay, Command, Refusal, SpApplicationId, command};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::DocumentKind;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(renew, SpDocument).forward_by_id::<SpApplicationId>().unmasked(),
        route!(due, ApplicationRead).unmasked(),
        route!(upload_scan, SpEnter).attachment().unmasked(),
        route!(download_scan, ApplicationRead).forward_by_id::<SpApplicationId>().unmasked(),
    ]
}

/// Default look-ahead, in days.
const DAYS_DEFAULT: usize = 30;
/// Largest look-ahead for documents that expire, in days.
const DAYS_MAX: usize = 3_650;

/// Validates a document of a request. If it names a scan, that must have been uploaded.
pub(super) async fn with_scan(api: &ApiState, input: &SpDocument) -> Result<Document, Problem> {
    let mut document = validate_document(input)?;
    if let Some(blob) = document.sha256 {
        document.file = Box::pin(attachments::keep_scan(api, blob, &document.file)).await?;
    }
    Ok(document)
}

/// Upload the scan of an SP's document.
///
/// The body is a PNG, JPEG, GIF, WebP or PDF file of at most 5 MiB. Name it in an application or a renewal within 20
/// minutes, or it is deleted.
#[utoipa::path(
    post, path = "/v1/sp-documents/scans", tag = "catalogue", operation_id = "upload_sp_document_scan",
    params(("name" = String, Query, description = "The file name", example = "licence-2026.pdf")),
    request_body(content = String, content_type = "application/octet-stream"),
    responses((status = 200, description = "Stored", body = ScanResponse)),
)]
pub(crate) async fn upload_scan(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    // The digest identifies the file, so a repeated upload has the same result under any key.
    call.key()?;
    call.query(&["name"])?;
    let scan = attachments::store_scan(&api, &call).await?;
    Ok(response::found(&ScanResponse { file: scan.name, sha256: hex::encode(scan.blob) }))
}

/// Download the scan of an SP's document.
///
/// The document belongs to the application, or to a renewal that awaits approval.
#[utoipa::path(
    get, path = "/v1/sp-applications/{id}/scans/{sha256}", tag = "catalogue", operation_id = "get_sp_document_scan",
    params(
        ("id" = values::SpApplicationId, Path, description = "The application", example = "L20260101120000000-44-00001"),
        ("sha256" = String, Path, pattern = "^[0-9a-fA-F]{64}$", description = "The `sha256` of the document",
            example = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"),
    ),
    responses((status = 200, description = "The file", body = String, content_type = "application/octet-stream")),
)]
pub(crate) async fn download_scan(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: SpApplicationId = call.id()?;
    let blob = field::sha256("sha256", call.param("sha256"))?;
    let name = |state: &mpss_domain::State| {
        let renewed = pending_renewals(state, id).into_iter().map(|(_, document)| document);
        let mut documents = state.sp_application(id)?.all_documents().cloned().chain(renewed);
        Some(documents.find(|document| document.sha256 == Some(blob))?.file)
    };
    let name = api.context.replica.read_linearizable(name).await.map_err(RequestError::from)?;
    let missing =
        || Problem::refused(Refusal::SpApplicationNotFound).for_path_resource().with_detail("there is no such file");
    attachments::serve(&api, blob, &name.ok_or_else(missing)?).await
}

/// A new document of an SP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RenewSpDocument)]
pub(crate) struct RenewDocumentRequest {
    /// The document.
    document: SpDocument,
}

/// The result of renewing a document.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpDocumentRenewed)]
pub(crate) struct RenewDocumentResponse {
    /// Id of the application.
    application_id: values::SpApplicationId,
    /// Kind of the document that was renewed.
    kind: DocumentKind,
    /// Position in the province's log.
    log_index: u64,
}

/// Add or replace a document of an SP.
///
/// The document replaces any existing one of the same kind.
#[utoipa::path(
    post, path = "/v1/sp-applications/{id}/documents", tag = "catalogue", operation_id = "renew_sp_document",
    params(("id" = values::SpApplicationId, Path, description = "The application", example = "L20260101120000000-44-00001")),
    request_body = RenewDocumentRequest,
    responses((status = 200, description = "The document is stored", body = RenewDocumentResponse)),
)]
pub(crate) async fn renew(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, application): (_, SpApplicationId) = (call.key()?, call.id()?);
    let input: RenewDocumentRequest = call.json()?;
    let document = Box::new(with_scan(&api, &input.document).await?);
    let kind = document.kind.into();
    let command = Command::RenewDocument(command::RenewDocument { application, document });
    let reply = api.propose(call.request(key, &input), command).await.map_err(Problem::for_path_resource)?;
    let body = RenewDocumentResponse { application_id: application.into(), kind, log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// A document that has expired or expires soon.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = DueSpDocument)]
pub(crate) struct DueDocument {
    /// The SP.
    sp_id: values::SpId,
    /// The SP's name.
    name: String,
    /// The SP's application.
    application_id: values::SpApplicationId,
    /// The document.
    document: SpDocument,
    /// True if the document has expired.
    expired: bool,
}

/// Documents that expire soon.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = DueSpDocuments)]
pub(crate) struct DueList {
    /// The documents, earliest expiry first.
    documents: Vec<DueDocument>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
    /// The log index at which this was read.
    log_index: u64,
}

/// List SP documents that expire soon.
///
/// Covers this province, and includes documents that have already expired.
#[utoipa::path(
    get, path = "/v1/sp-documents", tag = "catalogue", operation_id = "list_due_sp_documents",
    params(
        ("due_within_days" = Option<u32>, Query, minimum = 1, maximum = 3650, description = "Days ahead, 1 to 3650; default 30"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Rows on the page, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "Documents that expire soon", body = DueList)),
)]
pub(crate) async fn due(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["due_within_days", "cursor", "limit"])?;
    let days = query.limit("due_within_days", DAYS_DEFAULT, DAYS_MAX)?;
    let today = api.wall_time().business_day();
    let upto = BusinessDay(today.0 + u32::try_from(days).unwrap_or(u32::MAX - today.0));
    let state = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    let (page, next_cursor) = cursor::sorted_page(&query, state.documents_due(upto), |due| {
        format!("{}.{}.{}", due.document.valid_until, due.sp, due.document.kind as u8)
    })?;
    let documents = page.into_iter().map(|due| DueDocument {
        sp_id: due.sp.into(),
        name: due.application.name.clone(),
        application_id: due.application.id.into(),
        document: document_response(due.document),
        expired: due.document.valid_until < today,
    });
    Ok(response::found(&DueList { documents: documents.collect(), next_cursor, log_index: state.index() }))
}
