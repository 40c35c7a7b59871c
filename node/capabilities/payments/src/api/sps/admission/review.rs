//! Review of SP applications by a second user.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_domain::sps::admission::review::AdmissionDecision;
use mpss_domain::{Command, Outcome, SpApplicationId, command};
use mpss_http::validation::field;
use mpss_http::validation::json::Str;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{AdmissionStatus, Input, ReviewDecision};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::ApplicationStatusChange;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(decide, SpAdmit).forward_by_id::<SpApplicationId>()]
}

/// A review decision on an SP's application.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReviewSpApplication, example = json!({ "decision": "approve", "risk_grade": "b" }))]
pub(crate) struct ReviewApplicationRequest<'a> {
    /// Result of a review.
    decision: Input<ReviewDecision>,
    /// Risk grade; required when approving.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    risk_grade: Option<Input<values::RiskGrade>>,
    /// Reason; required when rejecting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, max_length = 200)]
    #[serde(borrow)]
    reason: Option<Str<'a>>,
}

/// Approve or reject an SP application.
#[utoipa::path(
    post, path = "/v1/sp-applications/{id}/review", tag = "catalogue", operation_id = "review_sp_application",
    params(("id" = values::SpApplicationId, Path, description = "The application", example = "L20260101120000000-44-00001")),
    request_body = ReviewApplicationRequest<'_>,
    responses((status = 200, description = "Admitted or rejected", body = ApplicationStatusChange)),
)]
pub(crate) async fn decide(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, application): (_, SpApplicationId) = (call.key()?, call.id()?);
    let input: ReviewApplicationRequest<'_> = call.json()?;
    let approve = field::parse("decision", &input.decision)? == ReviewDecision::Approve;
    let grade = field::optional("risk_grade", &input.risk_grade)?;
    let reason = input.reason.as_ref().map(|reason| text::text("reason", reason.as_str(), text::REASON_CHARS_MAX));
    let decision = match (approve, grade, reason.transpose()?) {
        (true, Some(grade), _) => AdmissionDecision::Admit(grade),
        (true, None, _) => return Err(Problem::field(ErrorCode::MissingField, "risk_grade", "required to approve")),
        (false, _, Some(reason)) => AdmissionDecision::Reject(reason),
        (false, _, None) => return Err(Problem::field(ErrorCode::MissingField, "reason", "required to reject")),
    };
    let command = Command::DecideAdmission(command::DecideAdmission { application, decision });
    let reply = api.propose(call.request(key, &input), command).await.map_err(Problem::for_path_resource)?;
    let (status, sp_id) = match reply.outcome {
        Outcome::Sp(sp) => (AdmissionStatus::Admitted, Some(sp.into())),
        Outcome::SpApplication(_) => (AdmissionStatus::Rejected, None),
        _ => return Err(unexpected(&reply)),
    };
    let body = ApplicationStatusChange { application_id: application.into(), status, sp_id, log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}
