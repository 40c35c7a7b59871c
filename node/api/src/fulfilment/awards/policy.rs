//! The award policy: tax, approval threshold and fallback accounts.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_core::request_error::RequestError;
use mpss_domain::fulfilment::lottery::awards::AwardPolicy;
use mpss_domain::{AccountKind, Money, Verb};
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;
use mpss_http::validation::json::Str;
use mpss_http::{EdgeCode, Problem, response};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

/// The award policy of a province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AwardPolicy)]
pub(crate) struct AwardPolicyWire<'a> {
    /// The policy version. Must increase with each change; the built-in default is 0.
    version: u64,
    /// The largest tax-free prize, in yuan. A larger prize is taxed in full.
    #[serde(borrow)]
    #[schema(value_type = String, example = "10000.00")]
    tax_free_up_to: Str<'a>,
    /// The tax rate in parts per million, at most 50 %.
    #[schema(maximum = 500_000, example = 200_000)]
    tax_ppm: u32,
    /// The smallest prize that needs a second user's approval, in yuan.
    #[serde(borrow)]
    #[schema(value_type = String, example = "10000.00")]
    approval_from: Str<'a>,
    /// The account kinds to try, in order, if the winner has no account of the requested kind.
    #[serde(borrow)]
    #[schema(value_type = Vec<String>, max_items = 3, example = json!(["virtual", "communication", "bank"]))]
    fallback: Vec<Str<'a>>,
}

/// Get the award policy.
///
/// Returns the active policy of this province.
#[utoipa::path(
    get, path = "/v1/award-policy", tag = "awards", operation_id = "show_award_policy",
    responses((status = 200, description = "The policy", body = AwardPolicyWire<'_>)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let look = |state: &mpss_domain::State| state.award_policy().clone();
    let policy = api.context.replica.read_linearizable(look).await.map_err(RequestError::from)?;
    Ok(response::found(&AwardPolicyWire {
        version: policy.version,
        tax_free_up_to: Str::shown(&policy.tax_free_up_to),
        tax_ppm: policy.tax_ppm,
        approval_from: Str::shown(&policy.approval_from),
        fallback: policy.fallback.iter().map(|kind| Str::shown(&kind.name())).collect(),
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
    request_body = AwardPolicyWire<'_>,
    responses((status = 200, description = "The new version is active", body = AwardPolicySet)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let key = call.key()?;
    let wire: AwardPolicyWire<'_> = call.json()?;
    let mut fallback = Vec::<AccountKind>::new();
    for kind in &wire.fallback {
        let kind = field::account_kind("fallback", kind.as_str())?;
        if fallback.contains(&kind) {
            return Err(Problem::field(EdgeCode::InvalidPolicy, "fallback", "an account kind appears twice"));
        }
        fallback.push(kind);
    }
    let approval_from: Money = amount("approval_from", wire.approval_from.as_str())?;
    if !approval_from.is_positive() {
        return Err(Problem::field(EdgeCode::InvalidPolicy, "approval_from", "must be greater than zero"));
    }
    let policy = AwardPolicy {
        version: field::within("version", wire.version, 1..=field::NUMBER_MAX)?,
        tax_free_up_to: amount("tax_free_up_to", wire.tax_free_up_to.as_str())?,
        tax_ppm: field::within("tax_ppm", wire.tax_ppm, 0..=500_000)?,
        approval_from,
        fallback,
    };
    let version = policy.version;
    let reply = api.propose(call.request(key, &wire), Verb::SetAwardPolicy(Box::new(policy))).await?;
    Ok(response::changed(StatusCode::OK, &AwardPolicySet { version, log_index: reply.index }, &reply))
}
