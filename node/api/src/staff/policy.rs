//! The thresholds of the second person.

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

/// The thresholds of the second person; they can only be stricter than at first.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ActPolicy)]
struct ActPolicyWire {
    /// Higher than that in force.
    #[schema(example = 1)]
    version: u64,
    /// Finance approves once one person has asked to return so many yuan to one customer within a day; 1000.00 at most.
    #[schema(example = "500.00")]
    finance_from: String,
    /// Time that an act waits, in ms.
    #[schema(minimum = 600_000, maximum = 86_400_000, example = 3_600_000)]
    asked_lapses: u64,
}

/// Get the thresholds of the second person.
#[utoipa::path(
    get, path = "/v1/act-policy", tag = "staff", operation_id = "show_act_policy",
    responses((status = 200, description = "Those in force", body = ActPolicyWire)),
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

/// Replace the thresholds of the second person.
#[utoipa::path(put, path = "/v1/act-policy", tag = "staff", operation_id = "set_act_policy", request_body = ActPolicyWire, responses())]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (_, key, ask) = (call.staff()?, call.key()?, call.json::<ActPolicyWire>()?);
    let amounts = mpss_domain::Money::fen(1)..=ActPolicy::default().finance_from;
    let policy = ActPolicy {
        version: field::within("version", ask.version, 1..=field::NUMBER_MAX)?,
        finance_from: field::within("finance_from", amount("finance_from", &ask.finance_from)?, amounts)?,
        asked_lapses_ms: field::within("asked_lapses", ask.asked_lapses, ActPolicy::LAPSES_MS)?,
    };
    super::act(&api, call.request(key, &ask), Verb::SetActPolicy(policy), None).await
}
