//! The award policy: tax, approval threshold and fallback accounts.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::AwardPolicyDocument;
use mpss_core::request_error::RequestError;
use mpss_domain::fulfilment::lottery::awards::AwardPolicy;
use mpss_domain::{AccountKind, Command, Money};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::Input;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

/// Get the award policy.
///
/// Returns the active policy of this province.
#[utoipa::path(
    get, path = "/v1/award-policy", tag = "awards", operation_id = "get_award_policy",
    responses((status = 200, description = "The policy", body = AwardPolicyDocument)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let read = |state: &mpss_domain::State| state.award_policy().clone();
    let policy = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&AwardPolicyDocument {
        version: policy.version,
        tax_free_up_to: Input::of(policy.tax_free_up_to),
        tax_ppm: policy.tax_ppm,
        approval_from: Input::of(policy.approval_from),
        fallback: policy.fallback.iter().map(Input::of).collect(),
    }))
}

/// The result of replacing the award policy.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AwardPolicySet)]
pub(crate) struct AwardPolicySet {
    /// The active policy version.
    version: u64,
    /// Position in the province's log.
    log_index: u64,
}

/// Replace the award policy.
///
/// Applies to this province. Send the complete policy, with a version higher than the active one.
#[utoipa::path(
    put, path = "/v1/award-policy", tag = "awards", operation_id = "set_award_policy",
    request_body = AwardPolicyDocument,
    responses((status = 200, description = "The new version is active", body = AwardPolicySet)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: AwardPolicyDocument = call.json()?;
    let mut fallback = Vec::<AccountKind>::new();
    for kind in &input.fallback {
        let kind = field::parse("fallback", kind)?;
        if fallback.contains(&kind) {
            return Err(Problem::field(ErrorCode::InvalidPolicy, "fallback", "an account kind appears twice"));
        }
        fallback.push(kind);
    }
    let approval_from: Money = field::parse("approval_from", &input.approval_from)?;
    if !approval_from.is_positive() {
        return Err(Problem::field(ErrorCode::InvalidPolicy, "approval_from", "must be greater than zero"));
    }
    let policy = AwardPolicy {
        version: field::within("version", input.version, 1..=field::NUMBER_MAX)?,
        tax_free_up_to: field::parse("tax_free_up_to", &input.tax_free_up_to)?,
        tax_ppm: field::within("tax_ppm", input.tax_ppm, 0..=500_000)?,
        approval_from,
        fallback,
    };
    let version = policy.version;
    let reply = api.propose(call.request(key, &input), Command::SetAwardPolicy(Box::new(policy))).await?;
    Ok(response::changed(StatusCode::OK, &AwardPolicySet { version, log_index: reply.index }, &reply))
}
