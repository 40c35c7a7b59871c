//! The account policy: limits and time windows that operators can change.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_core::request_error::RequestError;
use mpss_domain::Command;
use mpss_domain::accounts::Limits;
use mpss_domain::accounts::policy::Policy;
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;
use mpss_http::validation::json::Str;
use mpss_http::{ErrorCode, Problem, response};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{ApiRequest, HandlerResult};
use crate::api_state::ApiState;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

/// The maximum of a time window: ten years, in ms.
pub(crate) const SPAN_MS_MAX: u64 = 10 * 366 * 86_400_000;

/// The account policy of a province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Policy)]
pub(crate) struct PolicyDocument<'a> {
    /// The policy version. Must increase with each change.
    version: u32,
    /// Limits by account kind.
    #[serde(borrow)]
    limits: LimitsByKind<'a>,
    /// Number of wrong passwords in one day that locks the password.
    #[schema(minimum = 1, maximum = 100)]
    password_failures_max: u8,
    /// Time after a payment during which it can be reversed, in ms, 1 to 316224000000.
    reversal_window_ms: u64,
    /// Time for which the response to an idempotency key is replayed, in ms, 1 to 316224000000.
    duplicate_window_ms: u64,
    /// Retention of final records, in ms, 1 to 316224000000.
    retention_ms: u64,
    /// Time after which a payment without a response is retried in the background, in ms, 1 to 316224000000.
    payment_takeover_ms: u64,
    /// Time after which a payment with an unknown outcome is reversed, in ms, 1 to 316224000000.
    payment_timeout_ms: u64,
}

/// Limits by account kind.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LimitsByKind)]
pub(crate) struct LimitsByKind<'a> {
    /// Limits of communication accounts.
    #[serde(borrow)]
    communication: LimitsByTier<'a>,
    /// Limits of virtual accounts.
    #[serde(borrow, rename = "virtual")]
    stored_value: LimitsByTier<'a>,
    /// Limits of bank accounts.
    #[serde(borrow)]
    bank: LimitsByTier<'a>,
}

/// Limits by real-name tier.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LimitsByTier)]
pub(crate) struct LimitsByTier<'a> {
    /// Limits if only the phone number is known.
    #[serde(borrow)]
    anonymous: LimitsDocument<'a>,
    /// Limits if the operator knows the real name.
    #[serde(borrow)]
    basic: LimitsDocument<'a>,
    /// Limits after an identity check in person.
    #[serde(borrow)]
    full: LimitsDocument<'a>,
}

/// The limits of one account kind and tier, in yuan.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Limits)]
pub(crate) struct LimitsDocument<'a> {
    /// The maximum and default limit per payment.
    #[serde(borrow)]
    #[schema(value_type = String, example = "1000.00")]
    per_payment: Str<'a>,
    /// The maximum and default limit per day.
    #[serde(borrow)]
    #[schema(value_type = String, example = "5000.00")]
    daily: Str<'a>,
    /// The maximum balance. Applies to virtual accounts.
    #[serde(borrow)]
    #[schema(value_type = String, example = "10000.00")]
    balance: Str<'a>,
}

impl LimitsDocument<'_> {
    fn show(limits: &Limits) -> LimitsDocument<'static> {
        LimitsDocument {
            per_payment: Str::from_display(&limits.per_payment),
            daily: Str::from_display(&limits.daily),
            balance: Str::from_display(&limits.balance),
        }
    }

    fn validate(&self) -> Result<Limits, Problem> {
        let limits = Limits {
            per_payment: amount("limits.*.*.per_payment", self.per_payment.as_str())?,
            daily: amount("limits.*.*.daily", self.daily.as_str())?,
            balance: amount("limits.*.*.balance", self.balance.as_str())?,
        };
        if limits.per_payment > limits.daily {
            let detail = "the limit per payment must not exceed the daily limit";
            return Err(Problem::field(ErrorCode::InvalidPolicy, "limits.*.*.per_payment", detail));
        }
        Ok(limits)
    }
}

impl<'a> LimitsByTier<'a> {
    fn show(limits: &[Limits; 3]) -> LimitsByTier<'static> {
        let [anonymous, basic, full] = limits;
        LimitsByTier {
            anonymous: LimitsDocument::show(anonymous),
            basic: LimitsDocument::show(basic),
            full: LimitsDocument::show(full),
        }
    }

    fn validate(&self) -> Result<[Limits; 3], Problem> {
        Ok([self.anonymous.validate()?, self.basic.validate()?, self.full.validate()?])
    }
}

impl PolicyDocument<'_> {
    fn show(policy: &Policy) -> PolicyDocument<'static> {
        let [communication, stored_value, bank] = &policy.limits;
        PolicyDocument {
            version: policy.version,
            limits: LimitsByKind {
                communication: LimitsByTier::show(communication),
                stored_value: LimitsByTier::show(stored_value),
                bank: LimitsByTier::show(bank),
            },
            password_failures_max: policy.password_failures_max,
            reversal_window_ms: policy.reversal_window_ms,
            duplicate_window_ms: policy.duplicate_window_ms,
            retention_ms: policy.retention_ms,
            payment_takeover_ms: policy.payment_takeover_ms,
            payment_timeout_ms: policy.payment_timeout_ms,
        }
    }

    fn validate(&self) -> Result<Policy, Problem> {
        let span = |field: &'static str, ms: u64| field::within(field, ms, 1..=SPAN_MS_MAX);
        Ok(Policy {
            version: field::within("version", self.version, 1..=u32::MAX)?,
            limits: [
                self.limits.communication.validate()?,
                self.limits.stored_value.validate()?,
                self.limits.bank.validate()?,
            ],
            password_failures_max: field::within("password_failures_max", self.password_failures_max, 1..=100)?,
            reversal_window_ms: span("reversal_window_ms", self.reversal_window_ms)?,
            duplicate_window_ms: span("duplicate_window_ms", self.duplicate_window_ms)?,
            retention_ms: span("retention_ms", self.retention_ms)?,
            payment_takeover_ms: span("payment_takeover_ms", self.payment_takeover_ms)?,
            payment_timeout_ms: span("payment_timeout_ms", self.payment_timeout_ms)?,
        })
    }
}

/// Get the account policy.
///
/// Returns the active limits and time windows of this province.
#[utoipa::path(
    get, path = "/v1/policy", tag = "operation", operation_id = "get_policy",
    responses((status = 200, description = "The policy", body = PolicyDocument<'_>)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let policy =
        api.context.replica.read_linearizable(|state| state.policy().clone()).await.map_err(RequestError::from)?;
    Ok(response::found(&PolicyDocument::show(&policy)))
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
    request_body = PolicyDocument<'_>,
    responses((status = 200, description = "The new version is active", body = PolicySet)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: PolicyDocument<'_> = call.json()?;
    let policy = input.validate()?;
    let version = policy.version;
    let reply = api.propose(call.request(key, &input), Command::SetPolicy(Box::new(policy))).await?;
    Ok(response::changed(StatusCode::OK, &PolicySet { version, log_index: reply.index }, &reply))
}
