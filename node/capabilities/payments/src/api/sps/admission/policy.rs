//! Price limits of SPs by risk grade.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::request_error::RequestError;
use mpss_domain::Command;
use mpss_domain::sps::admission::AdmissionPolicy;
use mpss_http::response;
use mpss_http::validation::field;
use mpss_values::{Input, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

/// The SP admission policy of a province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpAdmissionPolicy)]
pub(crate) struct AdmissionPolicyDocument {
    /// The policy version. Must increase with each change; the built-in default is 0.
    version: u64,
    /// The maximum price for SPs of grade `a`, in yuan. Unlimited if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    price_max_a: Option<Input<Yuan>>,
    /// The maximum price for grade `b`, in yuan. Must not exceed that of the better grade.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    price_max_b: Option<Input<Yuan>>,
    /// The maximum price for grade `c`, in yuan. Must not exceed that of the better grades.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    price_max_c: Option<Input<Yuan>>,
}

/// Get the price limits of SPs by risk grade.
///
/// Returns the active policy of this province.
#[utoipa::path(
    get, path = "/v1/sp-admission-policy", tag = "catalogue", operation_id = "get_sp_admission_policy",
    responses((status = 200, description = "The policy", body = AdmissionPolicyDocument)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let read = |state: &mpss_domain::State| state.admission_policy().clone();
    let policy = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let [a, b, c] = policy.price_max.map(|max| max.map(Input::of));
    let version = policy.version;
    Ok(response::found(&AdmissionPolicyDocument { version, price_max_a: a, price_max_b: b, price_max_c: c }))
}

/// The result of replacing the SP admission policy.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpAdmissionPolicySet)]
pub(crate) struct AdmissionPolicySet {
    /// The active policy version.
    version: u64,
    /// Position in the province's log.
    log_index: u64,
}

/// Replace the price limits of SPs by risk grade.
///
/// Applies to this province. Send the complete policy. Products that are on sale remain on sale.
#[utoipa::path(
    put, path = "/v1/sp-admission-policy", tag = "catalogue", operation_id = "set_sp_admission_policy",
    request_body = AdmissionPolicyDocument,
    responses((status = 200, description = "The new version is active", body = AdmissionPolicySet)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: AdmissionPolicyDocument = call.json()?;
    let policy = AdmissionPolicy {
        version: field::within("version", input.version, 1..=field::NUMBER_MAX)?,
        price_max: [
            field::optional("price_max_a", &input.price_max_a)?,
            field::optional("price_max_b", &input.price_max_b)?,
            field::optional("price_max_c", &input.price_max_c)?,
        ],
    };
    let version = policy.version;
    let reply = api.propose(call.request(key, &input), Command::SetAdmissionPolicy(Box::new(policy))).await?;
    Ok(response::changed(StatusCode::OK, &AdmissionPolicySet { version, log_index: reply.index }, &reply))
}
