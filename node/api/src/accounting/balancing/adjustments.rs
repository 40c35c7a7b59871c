//! Adjustments (调账), their approval and their reversal (accounting 4.3).

use axum::extract::State;
use mpss_core::caller::CallerRequest;
use mpss_domain::accounting::balancing::{Adjustment, AdjustmentStatus, DECISIONS_MAX, Decision, Way};
use mpss_domain::command::{Adjust, ReverseAdjustment};
use mpss_domain::{AdjustmentId, Outcome, Refusal, Reply, Verb};
use mpss_http::validation::{field, text};
use mpss_http::{Problem, response};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::accounting::rows;
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;
use crate::errors::unexpected;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(make, ReconAdjust).unmasked(),
        route!(list, AccountingRead).unmasked(),
        route!(show, AccountingRead).forward_by_id::<AdjustmentId>().unmasked(),
        route!(reverse, ReconAdjust).forward_by_id::<AdjustmentId>().unmasked(),
    ]
}

/// A request to resolve differences, all with the same resolution.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Adjust)]
struct AdjustAsk {
    /// Ids of the differences.
    #[schema(min_items = 1, max_items = 500, example = json!(["D20260101120000000-44-00001"]))]
    difference_ids: Vec<String>,
    /// `their_word`, `give_back`, `into_wallet`, `claim`, `sp_bears`, `write_off` or `explain`.
    #[schema(example = "write_off")]
    way: String,
    /// Reason, kept for audit.
    #[schema(max_length = 200, example = "confirmed with the bank")]
    note: Option<String>,
    /// The SP to charge for a difference that names no SP.
    #[schema(example = "S20260101120000000-44-00001")]
    sp_id: Option<String>,
}

/// Status of an adjustment after a request.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct AdjustmentMoved {
    /// Id of the adjustment.
    #[schema(example = "J20260101120000000-44-00001")]
    pub(super) adjustment_id: String,
    /// `proposed` (pending approval), `posted`, `refused` or `reversed`.
    #[schema(example = "proposed")]
    pub(super) status: &'static str,
    /// Sum of the absolute amounts of its items, in fen.
    fen: i64,
    /// The approval request, if a checker is needed. It is decided at `POST /v1/acts/{id}/decision`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "M20260101120000000-44-00001")]
    act_id: Option<String>,
}

impl AdjustmentMoved {
    fn of(row: &Adjustment, status: AdjustmentStatus) -> Self {
        Self {
            adjustment_id: row.id.to_string(),
            status: status.name(),
            fen: row.fen().as_fen(),
            act_id: row.approval.map(|id| id.to_string()),
        }
    }

    /// Returns the status at creation, so that a repeated request gets the first response.
    pub(super) fn when_made(row: &Adjustment) -> Self {
        Self::of(row, if row.approval.is_some() { AdjustmentStatus::Proposed } else { AdjustmentStatus::Posted })
    }
}

/// An adjustment.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Adjustment)]
struct AdjustmentBody<'a> {
    #[serde(flatten)]
    moved: AdjustmentMoved,
    /// The differences that it resolves.
    decisions: Vec<AdjustmentDecision<'a>>,
    /// Staff user who made it; empty if the agreement resolved it automatically.
    by: &'a str,
    /// Staff user who approved or rejected it; empty if there is none.
    decided_by: &'a str,
    /// The adjustment that this one reverses.
    reverses: Option<String>,
    /// The newest adjustment that reverses this one, or proposes to.
    reversal: Option<String>,
    /// Time of its last change.
    #[schema(format = DateTime)]
    at: String,
}

/// The resolution of one difference.
#[derive(Debug, Serialize, ToSchema)]
struct AdjustmentDecision<'a> {
    /// Id of the difference.
    #[schema(example = "D20260101120000000-44-00001")]
    difference_id: String,
    /// The resolution.
    #[schema(example = "write_off")]
    way: &'static str,
    /// The reason; may be empty.
    note: &'a str,
    /// The suspense item at the time of the decision, in fen; positive for a credit.
    item_fen: i64,
}

impl<'a> AdjustmentBody<'a> {
    fn of(row: &'a Adjustment) -> Self {
        let decisions = row.decisions.iter().map(|(decision, item)| AdjustmentDecision {
            difference_id: decision.difference.to_string(),
            way: decision.way.name(),
            note: &decision.note,
            item_fen: item.as_fen(),
        });
        Self {
            moved: AdjustmentMoved::of(row, row.status),
            decisions: decisions.collect(),
            by: &row.by,
            decided_by: &row.decided_by,
            reverses: row.reverses.map(|id| id.to_string()),
            reversal: row.reversal.map(|id| id.to_string()),
            at: row.at.to_string(),
        }
    }
}

/// Validates an optional reason.
pub(super) fn note(note: Option<&str>) -> Result<String, Problem> {
    note.filter(|note| !note.is_empty())
        .map_or(Ok(String::new()), |note| text::text("note", note, text::REASON_CHARS_MAX))
}

/// Proposes `verb` and returns the resulting adjustment.
pub(super) async fn adjusted(
    api: &ApiState,
    request: CallerRequest,
    verb: Verb,
) -> Result<(Adjustment, Reply), Problem> {
    let reply = api.propose(request, verb).await?;
    let Outcome::Adjustment(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let row = rows::after(api, &reply).await?.adjustment(id).cloned().ok_or_else(|| unexpected(&reply))?;
    Ok((row, reply))
}

fn made((row, reply): (Adjustment, Reply)) -> axum::response::Response {
    response::created(&AdjustmentMoved::when_made(&row), &reply, &format!("/v1/adjustments/{}", row.id))
}

/// Resolve differences.
///
/// Resolves all or none. Approval is needed at or above the agreement's `approval_from_fen`, and always for
/// `into_wallet` and `sp_bears`.
#[utoipa::path(
    post, path = "/v1/adjustments", tag = "accounting", operation_id = "make_adjustment", request_body = AdjustAsk,
    responses((status = 201, description = "Posted, or proposed", body = AdjustmentMoved)),
)]
async fn make(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, ask) = (call.key()?, call.json::<AdjustAsk>()?);
    field::within("difference_ids", ask.difference_ids.len(), 1..=DECISIONS_MAX)?;
    let (way, note) = (rows::word("way", &ask.way, Way::ALL, Way::name)?, note(ask.note.as_deref())?);
    let sp = ask.sp_id.as_deref().map(|id| field::id("sp_id", id)).transpose()?;
    let decision =
        |id: &String| Ok(Decision { difference: field::id("difference_ids", id)?, way, note: note.clone(), sp });
    let decisions = ask.difference_ids.iter().map(decision).collect::<Result<_, Problem>>()?;
    let verb = Verb::Adjust(Adjust { decisions });
    adjusted(&api, call.request(key, &ask), verb).await.map(made)
}

/// A page of adjustments.
#[derive(Debug, Serialize, ToSchema)]
struct AdjustmentPage<'a> {
    /// Adjustments, oldest first.
    adjustments: Vec<AdjustmentBody<'a>>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_cursor: Option<String>,
}

/// List adjustments.
#[utoipa::path(
    get, path = "/v1/adjustments", tag = "accounting", operation_id = "list_adjustments",
    params(
        ("status" = Option<String>, Query, description = "Filter by status: `proposed`, `posted`, `refused` or `reversed`", example = "proposed"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page", example = "J20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, description = "Page size, 1 to 5000; default 1000"),
    ),
    responses((status = 200, description = "A page", body = AdjustmentPage<'_>)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let query = call.query(&["status", "cursor", "limit"])?;
    let status = rows::chosen(&query, "status", |name, word| {
        rows::word(name, word, AdjustmentStatus::ALL, AdjustmentStatus::name)
    })?;
    let state = rows::newest(&api).await?;
    let wanted = state.adjustments().filter(|row| status.is_none_or(|status| row.status == status));
    let (page, next_cursor) = rows::page(&query, wanted, |row| row.id)?;
    Ok(response::found(&AdjustmentPage {
        adjustments: page.into_iter().map(AdjustmentBody::of).collect(),
        next_cursor,
    }))
}

/// Get an adjustment.
#[utoipa::path(
    get, path = "/v1/adjustments/{id}", tag = "accounting", operation_id = "show_adjustment",
    params(("id" = String, Path, description = "The adjustment", example = "J20260101120000000-44-00001")),
    responses((status = 200, description = "The adjustment, with its maker and checker", body = AdjustmentBody<'_>)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (id, _): (AdjustmentId, _) = (call.id()?, call.query(&[])?);
    let state = rows::newest(&api).await?;
    let row = state.adjustment(id).ok_or_else(|| Problem::not_found(Refusal::AdjustmentNotFound))?;
    Ok(response::found(&AdjustmentBody::of(row)))
}

/// A request to reverse an adjustment.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReverseAdjustment)]
struct ReversalAsk {
    /// Reason, kept for audit.
    #[schema(max_length = 200, example = "the bank has found it")]
    note: Option<String>,
}

/// Request the reversal of an adjustment.
///
/// Creates a new adjustment that posts the opposite entries once it is approved.
#[utoipa::path(
    post, path = "/v1/adjustments/{id}/reversal", tag = "accounting", operation_id = "reverse_adjustment",
    params(("id" = String, Path, description = "The adjustment", example = "J20260101120000000-44-00001")),
    request_body = ReversalAsk, responses((status = 201, description = "The new adjustment", body = AdjustmentMoved)),
)]
async fn reverse(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, adjustment, ask): (_, AdjustmentId, ReversalAsk) = (call.key()?, call.id()?, call.json()?);
    let note = note(ask.note.as_deref())?;
    let verb = Verb::ReverseAdjustment(ReverseAdjustment { adjustment, note });
    adjusted(&api, call.request(key, &ask), verb).await.map(made).map_err(Problem::of_path)
}
