//! Adjustments (调账), their approval and their reversal (accounting 4.3).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::errors::unexpected;
use mpss_client::AdjustmentSummary;
use mpss_core::caller::CallerRequest;
use mpss_domain::accounting::balancing::{Adjustment, AdjustmentStatus, DECISIONS_MAX, Decision};
use mpss_domain::command::{Adjust, ReverseAdjustment};
use mpss_domain::{AdjustmentId, Command, Outcome, Refusal, Reply};
use mpss_http::validation::{field, text};
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::{DifferenceId, Input, PhoneNumber, SpId, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::rows;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(create, ReconAdjust).unmasked(),
        route!(list, AccountingRead).unmasked(),
        route!(show, AccountingRead).forward_by_id::<AdjustmentId>().unmasked(),
        route!(reverse, ReconAdjust).forward_by_id::<AdjustmentId>().unmasked(),
    ]
}

/// A request to resolve differences, all with the same resolution.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Adjust)]
struct AdjustRequest {
    /// Ids of the differences.
    #[schema(min_items = 1, max_items = 500)]
    difference_ids: Vec<Input<DifferenceId>>,
    /// Resolution of a difference.
    resolution: Input<values::Resolution>,
    /// Reason, kept for audit.
    #[schema(max_length = 200, example = "confirmed with the bank")]
    note: Option<String>,
    /// The SP to charge for a difference that names no SP.
    sp_id: Option<Input<SpId>>,
    /// The subscriber whose wallet `charge_wallet` debits for a withdrawal that a restore has lost.
    msisdn: Option<Input<PhoneNumber>>,
}

fn summary(row: &Adjustment, status: AdjustmentStatus) -> AdjustmentSummary {
    AdjustmentSummary {
        adjustment_id: row.id.into(),
        status: status.into(),
        fen: row.fen().as_fen(),
        approval_id: row.approval.map(Into::into),
    }
}

/// Returns the status at creation, so that a repeated request gets the first response.
pub(super) fn summary_at_creation(row: &Adjustment) -> AdjustmentSummary {
    summary(row, if row.approval.is_some() { AdjustmentStatus::Proposed } else { AdjustmentStatus::Posted })
}

/// An adjustment.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Adjustment)]
struct AdjustmentResponse<'a> {
    #[serde(flatten)]
    summary: AdjustmentSummary,
    /// The differences that it resolves.
    decisions: Vec<AdjustmentDecision<'a>>,
    /// Staff user who made it; empty if the agreement resolved it automatically.
    by: &'a str,
    /// Staff user who approved or rejected it; empty if there is none.
    decided_by: &'a str,
    /// The adjustment that this one reverses.
    reverses: Option<values::AdjustmentId>,
    /// The newest adjustment that reverses this one, or proposes to.
    reversal: Option<values::AdjustmentId>,
    /// Time of its last change.
    at: Timestamp,
}

/// The resolution of one difference.
#[derive(Debug, Serialize, ToSchema)]
struct AdjustmentDecision<'a> {
    /// Id of the difference.
    difference_id: DifferenceId,
    /// The resolution.
    resolution: values::Resolution,
    /// The reason; may be empty.
    note: &'a str,
    /// The suspense item at the time of the decision, in fen; positive for a credit.
    item_fen: i64,
}

impl<'a> AdjustmentResponse<'a> {
    fn of(row: &'a Adjustment) -> Self {
        let decisions = row.decisions.iter().map(|(decision, item)| AdjustmentDecision {
            difference_id: decision.difference.into(),
            resolution: decision.resolution.into(),
            note: &decision.note,
            item_fen: item.as_fen(),
        });
        Self {
            summary: summary(row, row.status),
            decisions: decisions.collect(),
            by: &row.by,
            decided_by: &row.decided_by,
            reverses: row.reverses.map(Into::into),
            reversal: row.reversal.map(Into::into),
            at: row.at.into(),
        }
    }
}

/// Validates an optional reason.
pub(super) fn note(note: Option<&str>) -> Result<String, Problem> {
    note.filter(|note| !note.is_empty())
        .map_or(Ok(String::new()), |note| text::text("note", note, text::REASON_CHARS_MAX))
}

/// Proposes `command` and returns the resulting adjustment.
pub(super) async fn propose_adjustment(
    api: &ApiState,
    request: CallerRequest,
    command: Command,
) -> Result<(Adjustment, Reply), Problem> {
    let reply = api.propose(request, command).await?;
    let Outcome::Adjustment(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let row = rows::after(api, &reply).await?.adjustment(id).cloned().ok_or_else(|| unexpected(&reply))?;
    Ok((row, reply))
}

fn created_response((row, reply): (Adjustment, Reply)) -> axum::response::Response {
    response::created(&summary_at_creation(&row), &reply, &format!("/v1/adjustments/{}", row.id))
}

/// Resolve differences.
///
/// Resolves all or none. Approval is needed once the user's daily total reaches the agreement's `approval_from_fen`, and always for
/// `credit_wallet`, `charge_sp`, `charge_wallet` and `charge_payer`.
#[utoipa::path(
    post, path = "/v1/adjustments", tag = "accounting", operation_id = "create_adjustment", request_body = AdjustRequest,
    responses((status = 201, description = "Posted, or proposed", body = AdjustmentSummary)),
)]
async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, request) = (call.key()?, call.json::<AdjustRequest>()?);
    field::within("difference_ids", request.difference_ids.len(), 1..=DECISIONS_MAX)?;
    let resolution = field::parse("resolution", &request.resolution)?;
    let note = note(request.note.as_deref())?;
    let sp = field::optional("sp_id", &request.sp_id)?;
    let msisdn = field::optional("msisdn", &request.msisdn)?;
    let decision = |id| {
        Ok(Decision {
            difference: field::parse::<DifferenceId>("difference_ids", id)?,
            resolution,
            note: note.clone(),
            sp,
            msisdn,
        })
    };
    let decisions = request.difference_ids.iter().map(decision).collect::<Result<_, Problem>>()?;
    let command = Command::Adjust(Adjust { decisions });
    propose_adjustment(&api, call.request(key, &request), command).await.map(created_response)
}

/// A page of adjustments.
#[derive(Debug, Serialize, ToSchema)]
struct AdjustmentPage<'a> {
    /// Adjustments, oldest first.
    adjustments: Vec<AdjustmentResponse<'a>>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// List adjustments.
#[utoipa::path(
    get, path = "/v1/adjustments", tag = "accounting", operation_id = "list_adjustments",
    params(
        ("status" = Option<values::AdjustmentStatus>, Query, description = "Filter by status", example = "proposed"),
        ("cursor" = Option<values::AdjustmentId>, Query, description = "`next_cursor` of the previous page", example = "J20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 5000, description = "Page size, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "A page", body = AdjustmentPage<'_>)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["status", "cursor", "limit"])?;
    let status = query.value::<values::AdjustmentStatus>("status")?;
    let state = rows::newest(&api).await?;
    let wanted = state.adjustments().filter(|row| status.is_none_or(|status| row.status == status));
    let (page, next_cursor) = cursor::page(&query, wanted, |row| row.id)?;
    Ok(response::found(&AdjustmentPage {
        adjustments: page.into_iter().map(AdjustmentResponse::of).collect(),
        next_cursor,
    }))
}

/// Get an adjustment.
#[utoipa::path(
    get, path = "/v1/adjustments/{id}", tag = "accounting", operation_id = "get_adjustment",
    params(("id" = values::AdjustmentId, Path, description = "The adjustment", example = "J20260101120000000-44-00001")),
    responses((status = 200, description = "The adjustment, with its maker and checker", body = AdjustmentResponse<'_>)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (id, _): (AdjustmentId, _) = (call.id()?, call.query(&[])?);
    let state = rows::newest(&api).await?;
    let row = state.adjustment(id).ok_or_else(|| Problem::not_found(Refusal::AdjustmentNotFound))?;
    Ok(response::found(&AdjustmentResponse::of(row)))
}

/// A request to reverse an adjustment.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReverseAdjustment)]
struct ReverseAdjustmentRequest {
    /// Reason, kept for audit.
    #[schema(max_length = 200, example = "the bank has found it")]
    note: Option<String>,
}

/// Request the reversal of an adjustment.
///
/// Creates a new adjustment that posts the opposite entries once it is approved.
#[utoipa::path(
    post, path = "/v1/adjustments/{id}/reversal", tag = "accounting", operation_id = "reverse_adjustment",
    params(("id" = values::AdjustmentId, Path, description = "The adjustment", example = "J20260101120000000-44-00001")),
    request_body = ReverseAdjustmentRequest, responses((status = 201, description = "The new adjustment", body = AdjustmentSummary)),
)]
async fn reverse(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let adjustment: AdjustmentId = call.id()?;
    let request: ReverseAdjustmentRequest = call.json()?;
    let note = note(request.note.as_deref())?;
    let command = Command::ReverseAdjustment(ReverseAdjustment { adjustment, note });
    propose_adjustment(&api, call.request(key, &request), command)
        .await
        .map(created_response)
        .map_err(Problem::for_path_resource)
}
