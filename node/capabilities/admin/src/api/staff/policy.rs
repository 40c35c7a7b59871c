//! The maker-checker policy.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::request_error::RequestError;
use mpss_domain::Command;
use mpss_domain::staff::ApprovalPolicy;
use mpss_http::response;
use mpss_http::validation::field;
use mpss_values::{Input, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

/// The maker-checker thresholds. They can only be stricter than the defaults.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ApprovalPolicy)]
struct ApprovalPolicyDocument {
    /// The policy version. Must be higher than the current one.
    #[schema(example = 1)]
    version: u64,
    /// Once one user's refunds and reversals for one customer reach this amount in yuan within a day, the checker must
    /// have the role finance. At most 1000.00.
    #[schema(
        value_type = String,
        example = "500.00",
        pattern = "^(0[.](0[1-9]|[1-9][0-9]?)|[1-9][0-9]{0,2}([.][0-9]{1,2})?|1000([.]0{1,2})?)$"
    )]
    finance_from: Input<Yuan>,
    /// The time after which a pending approval request expires, in ms.
    #[schema(minimum = 600_000, maximum = 86_400_000, example = 3_600_000)]
    approval_ttl_ms: u64,
}

/// Get the maker-checker policy.
#[utoipa::path(
    get, path = "/v1/approval-policy", tag = "staff", operation_id = "get_approval_policy",
    responses((status = 200, description = "The active policy", body = ApprovalPolicyDocument)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let _ = (call.staff()?, call.query(&[])?);
    let ApprovalPolicy { version, finance_from, approval_ttl_ms } =
        api.context.replica.read_linearizable(mpss_domain::State::approval_policy).await.map_err(RequestError::from)?;
    Ok(response::found(&ApprovalPolicyDocument {
        version,
        finance_from: finance_from.to_string().into(),
        approval_ttl_ms,
    }))
}

/// Replace the maker-checker policy.
#[utoipa::path(put, path = "/v1/approval-policy", tag = "staff", operation_id = "set_approval_policy", request_body = ApprovalPolicyDocument, responses())]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let key = call.key()?;
    let body = call.json::<ApprovalPolicyDocument>()?;
    let amounts = mpss_domain::Money::fen(1)..=ApprovalPolicy::default().finance_from;
    let policy = ApprovalPolicy {
        version: field::within("version", body.version, 1..=field::NUMBER_MAX)?,
        finance_from: field::within("finance_from", field::parse("finance_from", &body.finance_from)?, amounts)?,
        approval_ttl_ms: field::within("approval_ttl_ms", body.approval_ttl_ms, ApprovalPolicy::TTL_RANGE_MS)?,
    };
    mpss_api::submit::submit(&api, call.request(key, &body), Command::SetApprovalPolicy(policy), None).await
}
