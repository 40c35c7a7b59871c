//! Payouts (出款, accounting 5.6): instruction files for the bank, and results reported before its statement.

use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, ETAG};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::download;
use mpss_api::errors::unexpected;
use mpss_core::accounting::payout_files;
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::settlement::{PAYOUTS_MAX, PayoutFile, PayoutFormat, SettlementStatus};
use mpss_domain::command::{CancelPayouts, InstructPayouts, RecordPayout};
use mpss_domain::{Command, Outcome, PayoutFileId, Refusal, Reply, SettlementId, State as ProvinceState};
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{Day, Input, PayoutOutcome, RequestedPayoutFormat, Timestamp};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use utoipa::ToSchema;

use super::SettlementResponse;
use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(instruct, PayoutRelease | PayoutRepeat).unmasked(),
        route!(list, AccountingRead).unmasked(),
        route!(show, PayoutRelease).unmasked(),
        route!(signature, PayoutRelease).unmasked(),
        route!(cancel, PayoutRepeat),
        route!(record, PayoutRelease).forward_by_id::<SettlementId>().unmasked(),
    ]
}

/// Header with the id of the file in the response body.
const FILE_ID: HeaderName = HeaderName::from_static("mpss-payout-file-id");

/// Default and maximum page size, which are small because a file has up to [`PAYOUTS_MAX`] payouts.
const PAGE: (usize, usize) = (20, 100);

/// A request to pay settlements with one file.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = InstructPayouts)]
struct InstructPayoutsRequest {
    /// Approved settlements, or returned ones whose account has been changed. Those with nothing to pay are skipped.
    #[schema(min_items = 1, max_items = 1000)]
    settlement_ids: Vec<Input<values::SettlementId>>,
    /// `pain.001.001.09` (default), its alias `pain.001`, or `csv`.
    format: Option<Input<RequestedPayoutFormat>>,
    /// The paying account: `custody` (default) or `custody:NAME`.
    #[schema(pattern = "^custody(:[a-z0-9]{1,12})?$", example = "custody")]
    from: Option<String>,
}

/// A payout file, without its account numbers.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PayoutFile)]
struct PayoutFileResponse {
    /// Id of the file.
    payout_file_id: values::PayoutFileId,
    /// Format of a payout file.
    format: values::PayoutFormat,
    /// SHA-256 of the file, as recorded in the log; null if it has not been rendered yet.
    sha256: Option<String>,
    /// The paying account.
    from: values::Counterparty,
    /// Its payouts.
    payouts: Vec<PayoutLine>,
    /// Staff user who released it.
    by: String,
    /// Time of the release.
    at: Timestamp,
}

impl PayoutFileResponse {
    fn of(state: &ProvinceState, file: &PayoutFile) -> Self {
        let payouts = file.payouts.iter().filter_map(|reference| state.payout(*reference)).map(|payout| PayoutLine {
            settlement_id: payout.settlement.into(),
            payout_reference: format!("{:016}", payout.reference),
            amount_fen: payout.amount.as_fen(),
            pay_on: payout.execute_on.into(),
            cancelled: payout.is_cancelled,
        });
        Self {
            payout_file_id: file.id.into(),
            format: file.format.into(),
            sha256: file.sha256.map(hex::encode),
            from: (&file.custody).into(),
            payouts: payouts.collect(),
            by: file.by.clone(),
            at: file.at.into(),
        }
    }
}

/// One transfer in a payout file.
#[derive(Debug, Serialize, ToSchema)]
struct PayoutLine {
    /// The settlement that it pays.
    settlement_id: values::SettlementId,
    /// Reference of 16 digits, which the bank's statement repeats.
    #[schema(example = "4426112400000001")]
    payout_reference: String,
    /// Amount in fen.
    amount_fen: i64,
    /// The execution date requested from the bank.
    pay_on: Day,
    /// True if the payout was cancelled.
    cancelled: bool,
}

/// Returns the file, or its description if the caller accepts only JSON. `created` is the reply if this request created
/// it.
async fn file_response(
    api: &ApiState,
    call: &ApiRequest,
    state: &ProvinceState,
    id: PayoutFileId,
    created: Option<&Reply>,
) -> HandlerResult {
    let file = state.payout_file(id).ok_or_else(|| Problem::not_found(Refusal::SettlementNotFound))?;
    // A repeated request gets this refusal too, instead of an unknown outcome.
    state.check_payouts_released().map_err(RequestError::refused)?;
    let is_description = download::accepts_only(call, "application/json");
    if !is_description && state.has_cancelled_payout(file) {
        return Err(RequestError::refused(Refusal::PayoutCancelled).into());
    }
    if !is_description && created.is_none() && state.is_payout_file_expired(file) {
        return Err(RequestError::refused(Refusal::PayoutFileExpired).into());
    }
    let bytes = payout_files::render(&api.context, state, id).await.map_err(|error| match created {
        // A 503 would mean that the request had no effect.
        Some(_) => Problem::detailed(
            ErrorCode::OutcomeUnknown,
            format!("{id} is instructed, but could not be rendered: {error}"),
        ),
        None => Problem::from(error).for_path_resource(),
    })?;
    let sha256 = hex::encode(Sha256::digest(&bytes));
    let body = PayoutFileResponse { sha256: Some(sha256.clone()), ..PayoutFileResponse::of(state, file) };
    let mut response = match created {
        Some(reply) => response::created(&body, reply, &format!("/v1/payout-files/{id}")),
        None => response::found(&body),
    };
    let header = |text: String| HeaderValue::try_from(text).expect("ids and digests are ASCII");
    response.headers_mut().insert(FILE_ID, header(id.to_string()));
    if is_description {
        return Ok(response);
    }
    response.headers_mut().insert(ETAG, header(format!("\"{sha256}\"")));
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    let (media_type, ending) = match file.format {
        PayoutFormat::Pain001 => ("application/xml", "xml"),
        PayoutFormat::Csv => (download::CSV, "csv"),
    };
    Ok(download::as_file(response, media_type, &format!("{id}.{ending}"), bytes.into()))
}

/// Instruct payouts.
///
/// Returns the file for the bank, with its id in `Location` and `Mpss-Payout-File-Id`, or its description if only JSON
/// is accepted. The settlements then count as sent. A file with a returned payout needs approval.
#[utoipa::path(
    post, path = "/v1/payout-files", tag = "accounting", operation_id = "instruct_payouts", request_body = InstructPayoutsRequest,
    responses((status = 201, description = "Instructed", content((PayoutFileResponse = "application/json"), (String = "application/xml"), (String = "text/csv")))),
)]
async fn instruct(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, request) = (call.key()?, call.json::<InstructPayoutsRequest>()?);
    field::within("settlement_ids", request.settlement_ids.len(), 1..=PAYOUTS_MAX)?;
    let from: Counterparty = field::id("from", request.from.as_deref().unwrap_or("custody"))?;
    if !from.is_custody() {
        return Err(Problem::field(ErrorCode::InvalidId, "from", "expected custody or custody:NAME"));
    }
    let command = Command::InstructPayouts(InstructPayouts {
        settlements: request
            .settlement_ids
            .iter()
            .map(|id| field::parse("settlement_ids", id))
            .collect::<Result<_, _>>()?,
        format: match field::optional("format", &request.format)? {
            None | Some(RequestedPayoutFormat::Pain001 | RequestedPayoutFormat::Pain001V9) => PayoutFormat::Pain001,
            Some(RequestedPayoutFormat::Csv) => PayoutFormat::Csv,
        },
        from,
    });
    // A node that cannot write the file must not mark anything as sent.
    api.card_cipher()?;
    let reply = api.propose(call.request(key, &request), command).await?;
    let Outcome::PayoutFile(id) = reply.outcome else { return Err(unexpected(&reply)) };
    file_response(&api, &call, &rows::after(&api, &reply).await?, id, Some(&reply)).await
}

/// A page of payout files.
#[derive(Debug, Serialize, ToSchema)]
struct PayoutFilePage {
    /// Payout files, oldest first.
    payout_files: Vec<PayoutFileResponse>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// List payout files.
///
/// Returns their descriptions, also while payouts are held.
#[utoipa::path(
    get, path = "/v1/payout-files", tag = "accounting", operation_id = "list_payout_files",
    params(
        ("cursor" = Option<values::PayoutFileId>, Query, description = "`next_cursor` of the previous page", example = "I20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 100, description = "Page size, 1 to 100; default 20"),
    ),
    responses((status = 200, description = "A page", body = PayoutFilePage)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let state = rows::newest(&api).await?;
    let (page, next_cursor) = cursor::sized_page(&query, PAGE, state.payout_files(), |file| file.id)?;
    let payout_files = page.into_iter().map(|file| PayoutFileResponse::of(&state, file)).collect();
    Ok(response::found(&PayoutFilePage { payout_files, next_cursor }))
}

/// Get a payout file.
///
/// Every node returns the same bytes, or a description if only JSON is accepted. Once a payout is cancelled, only the
/// description is available. The same applies after an execution date, until a payout has a result.
#[utoipa::path(
    get, path = "/v1/payout-files/{id}", tag = "accounting", operation_id = "get_payout_file",
    params(("id" = values::PayoutFileId, Path, description = "The payout file", example = "I20260101120000000-44-00001")),
    responses((status = 200, description = "The file", content((PayoutFileResponse = "application/json"), (String = "application/xml"), (String = "text/csv")))),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    // Never forwarded: account numbers must not travel between provinces.
    let (id, _) = (call.id()?, call.query(&[])?);
    file_response(&api, &call, &rows::newest(&api).await?, id, None).await
}

/// Get a payout file's signature.
///
/// Returns 64 bytes: the Ed25519 signature of `MPSS payout file v1`, a line feed and the file. The bank verifies it with
/// the key that `GET /v1/keys` lists as `certifies`. It is available as long as the file is.
#[utoipa::path(
    get, path = "/v1/payout-files/{id}/signature", tag = "accounting", operation_id = "get_payout_file_signature",
    params(("id" = values::PayoutFileId, Path, description = "The payout file", example = "I20260101120000000-44-00001")),
    responses((status = 200, description = "The signature", body = String, content_type = "application/octet-stream")),
)]
async fn signature(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let id: PayoutFileId = call.id()?;
    call.query(&[])?;
    let state = rows::newest(&api).await?;
    let file = state.payout_file(id).ok_or_else(|| Problem::not_found(Refusal::SettlementNotFound))?;
    if state.has_cancelled_payout(file) {
        return Err(RequestError::refused(Refusal::PayoutCancelled).into());
    }
    if state.is_payout_file_expired(file) {
        return Err(RequestError::refused(Refusal::PayoutFileExpired).into());
    }
    let bytes = payout_files::sign(&api.context, &state, id).await?.to_vec();
    Ok(download::as_file(Response::default(), "application/octet-stream", &format!("{id}.sig"), bytes.into()))
}

/// A request to cancel payouts of one file.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CancelPayouts)]
struct CancelPayoutsRequest {
    /// The settlements whose payouts are cancelled. By default, the whole file.
    #[schema(min_items = 1, max_items = 1000)]
    settlement_ids: Option<Vec<Input<values::SettlementId>>>,
    /// The reason, such as the bank's rejection message.
    #[schema(min_length = 1, max_length = 200, example = "rejected by the bank: wrong debtor account")]
    reason: String,
}

/// Cancel payouts.
///
/// For payouts that the bank has rejected or never received. After approval, their settlements are `approved` again and
/// can be instructed in a new file. The bank is not notified.
#[utoipa::path(
    post, path = "/v1/payout-files/{id}/cancellation", tag = "accounting", operation_id = "cancel_payouts",
    params(("id" = values::PayoutFileId, Path, description = "The payout file", example = "I20260101120000000-44-00001")),
    request_body = CancelPayoutsRequest, responses(),
)]
async fn cancel(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let key = call.key()?;
    let file = call.id()?;
    let request = call.json::<CancelPayoutsRequest>()?;
    field::within("settlement_ids", request.settlement_ids.as_ref().map_or(1, Vec::len), 1..=PAYOUTS_MAX)?;
    let command = CancelPayouts {
        file,
        settlements: request
            .settlement_ids
            .iter()
            .flatten()
            .map(|id| field::parse("settlement_ids", id))
            .collect::<Result<_, _>>()?,
        reason: text::text("reason", &request.reason, text::REASON_CHARS_MAX)?,
    };
    mpss_api::submit::submit(&api, call.request(key, &request), Command::CancelPayouts(Box::new(command)), None).await
}

/// The bank's result of a payout.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RecordPayout)]
struct PayoutResultRequest {
    /// Result of a payout according to the bank.
    result: Input<PayoutOutcome>,
}

/// Record the bank's result of a payout.
///
/// For a result that is known before the custody statement, whose import records it automatically.
#[utoipa::path(
    post, path = "/v1/settlements/{id}/payout", tag = "accounting", operation_id = "record_payout",
    params(("id" = values::SettlementId, Path, description = "The settlement", example = "N20260101120000000-44-00001")),
    request_body = PayoutResultRequest, responses((status = 200, description = "Recorded", body = SettlementResponse)),
)]
async fn record(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let settlement: SettlementId = call.id()?;
    let request: PayoutResultRequest = call.json()?;
    let status = match field::parse("result", &request.result)? {
        PayoutOutcome::Paid => SettlementStatus::Paid,
        PayoutOutcome::Returned => SettlementStatus::Returned,
    };
    let command = Command::RecordPayout(RecordPayout { settlement, paid: status == SettlementStatus::Paid });
    let (body, reply) = super::propose_settlement(&api, &call, call.request(key, &request), command)
        .await
        .map_err(Problem::for_path_resource)?;
    Ok(response::changed(StatusCode::OK, &SettlementResponse { status: status.into(), ..body }, &reply))
}
