//! The account policy: limits and time windows that operators can change.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{LimitsByKind, LimitsByTier, LimitsDocument, PolicyDocument};
use mpss_core::request_error::RequestError;
use mpss_domain::Command;
use mpss_domain::accounts::Limits;
use mpss_domain::accounts::policy::Policy;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::Input;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

/// The maximum of a time window: ten years, in ms.
pub(crate) const SPAN_MS_MAX: u64 = Policy::SPAN_MS_MAX;

fn show_limits(limits: &Limits) -> LimitsDocument {
    LimitsDocument {
        per_payment: Input::of(limits.per_payment),
        daily: Input::of(limits.daily),
        balance: Input::of(limits.balance),
    }
}

fn validate_limits(input: &LimitsDocument) -> Result<Limits, Problem> {
    let limits = Limits {
        per_payment: field::parse("limits.*.*.per_payment", &input.per_payment)?,
        daily: field::parse("limits.*.*.daily", &input.daily)?,
        balance: field::parse("limits.*.*.balance", &input.balance)?,
    };
    if limits.per_payment > limits.daily {
        let detail = "the limit per payment must not exceed the daily limit";
        return Err(Problem::field(ErrorCode::InvalidPolicy, "limits.*.*.per_payment", detail));
    }
    Ok(limits)
}

fn show_tiers(limits: &[Limits; 3]) -> LimitsByTier {
    let [anonymous, basic, full] = limits;
    LimitsByTier { anonymous: show_limits(anonymous), basic: show_limits(basic), full: show_limits(full) }
}

fn validate_tiers(input: &LimitsByTier) -> Result<[Limits; 3], Problem> {
    Ok([validate_limits(&input.anonymous)?, validate_limits(&input.basic)?, validate_limits(&input.full)?])
}

fn show_policy(policy: &Policy) -> PolicyDocument {
    let [communication, stored_value, bank] = &policy.limits;
    PolicyDocument {
        version: policy.version,
        limits: LimitsByKind {
            communication: show_tiers(communication),
            stored_value: show_tiers(stored_value),
            bank: show_tiers(bank),
        },
        password_failures_max: policy.password_failures_max,
        reversal_window_ms: policy.reversal_window_ms,
        duplicate_window_ms: policy.duplicate_window_ms,
        retention_ms: policy.retention_ms,
        payment_takeover_ms: policy.payment_takeover_ms,
        payment_timeout_ms: policy.payment_timeout_ms,
        closing_refund_max: Input::of(policy.closing_refund_max),
    }
}

fn validate_policy(input: &PolicyDocument) -> Result<Policy, Problem> {
    let span = |field: &'static str, ms: u64| field::within(field, ms, 1..=SPAN_MS_MAX);
    Ok(Policy {
        version: field::within("version", input.version, 1..=u32::MAX)?,
        limits: [
            validate_tiers(&input.limits.communication)?,
            validate_tiers(&input.limits.stored_value)?,
            validate_tiers(&input.limits.bank)?,
        ],
        password_failures_max: field::within("password_failures_max", input.password_failures_max, 1..=100)?,
        reversal_window_ms: span("reversal_window_ms", input.reversal_window_ms)?,
        duplicate_window_ms: span("duplicate_window_ms", input.duplicate_window_ms)?,
        retention_ms: span("retention_ms", input.retention_ms)?,
        payment_takeover_ms: span("payment_takeover_ms", input.payment_takeover_ms)?,
        payment_timeout_ms: span("payment_timeout_ms", input.payment_timeout_ms)?,
        closing_refund_max: field::parse("closing_refund_max", &input.closing_refund_max)?,
    })
}

/// Get the account policy.
///
/// Returns the active limits and time windows of this province.
#[utoipa::path(
    get, path = "/v1/policy", tag = "operation", operation_id = "get_policy",
    responses((status = 200, description = "The policy", body = PolicyDocument)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let policy =
        api.context.replica.read_linearizable(|state| state.policy().clone()).await.map_err(RequestError::from)?;
    Ok(response::found(&show_policy(&policy)))
}

/// The result of replacing the account policy.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PolicySet)]
pub(crate) struct PolicySet {
    /// The active policy version.
    version: u32,
    /// Position in the province's log.
    log_index: u64,
}

/// Replace the account policy.
///
/// Applies to this province. Send the complete policy, with a version higher than the active one.
#[utoipa::path(
    put, path = "/v1/policy", tag = "operation", operation_id = "set_policy",
    request_body = PolicyDocument,
    responses((status = 200, description = "The new version is active", body = PolicySet)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: PolicyDocument = call.json()?;
    let policy = validate_policy(&input)?;
    let version = policy.version;
    let reply = api.propose(call.request(key, &input), Command::SetPolicy(Box::new(policy))).await?;
    Ok(response::changed(StatusCode::OK, &PolicySet { version, log_index: reply.index }, &reply))
}
