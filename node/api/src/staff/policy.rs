//! The maker-checker policy.

use axum::extract::State;
use mpss_core::request_error::RequestError;
use mpss_domain::Verb;
use mpss_domain::staff::ActPolicy;
use mpss_http::response;
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

/// The maker-checker thresholds. They can only be stricter than the defaults.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ApprovalPolicy)]
struct ActPolicyWire {
    /// The policy version. Must be higher than the current one.
    #[schema(example = 1)]
    version: u64,
    /// Once one user's refunds and reversals for one customer reach this amount in yuan within a day, the checker must
    /// have the role finance. At most 1000.00.
    #[schema(example = "500.00")]
    finance_from: String,
    /// The time after which a pending approval request expires, in ms.
    #[schema(minimum = 600_000, maximum = 86_400_000, example = 3_600_000)]
    asked_lapses: u64,
}

/// Get the maker-checker policy.
#[utoipa::path(
    get, path = "/v1/act-policy", tag = "staff", operation_id = "show_act_policy",
    responses((status = 200, description = "The active policy", body = ActPolicyWire)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let _ = (call.staff()?, call.query(&[])?);
    let ActPolicy { version, finance_from, asked_lapses_ms } =
        api.context.replica.read_linearizable(mpss_domain::State::act_policy).await.map_err(RequestError::from)?;
    Ok(response::found(&ActPolicyWire {
        version,
        finance_from: finance_from.to_string(),
        asked_lapses: asked_lapses_ms,
    }))
}

/// Replace the maker-checker policy.
#[utoipa::path(put, path = "/v1/act-policy", tag = "staff", operation_id = "set_act_policy", request_body = ActPolicyWire, responses())]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (_, key, body) = (call.staff()?, call.key()?, call.json::<ActPolicyWire>()?);
    let amounts = mpss_domain::Money::fen(1)..=ActPolicy::default().finance_from;
    let policy = ActPolicy {
        version: field::within("version", body.version, 1..=field::NUMBER_MAX)?,
        finance_from: field::within("finance_from", amount("finance_from", &body.finance_from)?, amounts)?,
        asked_lapses_ms: field::within("asked_lapses", body.asked_lapses, ActPolicy::LAPSES_MS)?,
    };
    super::act(&api, call.request(key, &body), Verb::SetActPolicy(policy), None).await
}
