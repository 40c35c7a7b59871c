//! The account policy: limits and time windows that operators can change.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_core::request_error::RequestError;
use mpss_domain::Verb;
use mpss_domain::accounts::Ceilings;
use mpss_domain::accounts::policy::Policy;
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

/// The maximum of a time window: ten years, in ms.
pub(crate) const SPAN_MS_MAX: u64 = 10 * 366 * 86_400_000;

/// The account policy of a province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Policy)]
pub(crate) struct PolicyWire<'a> {
    /// The policy version. Must increase with each change.
    version: u32,
    /// Limits by account kind.
    #[serde(borrow)]
    ceilings: CeilingsByKind<'a>,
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
    payment_bound_ms: u64,
}

/// Limits by account kind.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LimitsByKind)]
pub(crate) struct CeilingsByKind<'a> {
    /// Limits of communication accounts.
    #[serde(borrow)]
    communication: CeilingsByTier<'a>,
    /// Limits of virtual accounts.
    #[serde(borrow, rename = "virtual")]
    stored_value: CeilingsByTier<'a>,
    /// Limits of bank accounts.
    #[serde(borrow)]
    bank: CeilingsByTier<'a>,
}

/// Limits by real-name tier.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LimitsByTier)]
pub(crate) struct CeilingsByTier<'a> {
    /// Limits if only the phone number is known.
    #[serde(borrow)]
    anonymous: CeilingsWire<'a>,
    /// Limits if the operator knows the real name.
    #[serde(borrow)]
    basic: CeilingsWire<'a>,
    /// Limits after an identity check in person.
    #[serde(borrow)]
    full: CeilingsWire<'a>,
}

/// The limits of one account kind and tier, in yuan.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Limits)]
pub(crate) struct CeilingsWire<'a> {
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

impl CeilingsWire<'_> {
    fn show(ceilings: &Ceilings) -> CeilingsWire<'static> {
        CeilingsWire {
            per_payment: Str::shown(&ceilings.per_payment),
            daily: Str::shown(&ceilings.daily),
            balance: Str::shown(&ceilings.balance),
        }
    }

    fn understand(&self) -> Result<Ceilings, Problem> {
        let ceilings = Ceilings {
            per_payment: amount("ceilings.*.*.per_payment", self.per_payment.as_str())?,
            daily: amount("ceilings.*.*.daily", self.daily.as_str())?,
            balance: amount("ceilings.*.*.balance", self.balance.as_str())?,
        };
        if ceilings.per_payment > ceilings.daily {
            let what = "the limit per payment must not exceed the daily limit";
            return Err(Problem::field(EdgeCode::InvalidPolicy, "ceilings.*.*.per_payment", what));
        }
        Ok(ceilings)
    }
}

impl<'a> CeilingsByTier<'a> {
    fn show(ceilings: &[Ceilings; 3]) -> CeilingsByTier<'static> {
        let [anonymous, basic, full] = ceilings;
        CeilingsByTier {
            anonymous: CeilingsWire::show(anonymous),
            basic: CeilingsWire::show(basic),
            full: CeilingsWire::show(full),
        }
    }

    fn understand(&self) -> Result<[Ceilings; 3], Problem> {
        Ok([self.anonymous.understand()?, self.basic.understand()?, self.full.understand()?])
    }
}

impl PolicyWire<'_> {
    fn show(policy: &Policy) -> PolicyWire<'static> {
        let [communication, stored_value, bank] = &policy.ceilings;
        PolicyWire {
            version: policy.version,
            ceilings: CeilingsByKind {
                communication: CeilingsByTier::show(communication),
                stored_value: CeilingsByTier::show(stored_value),
                bank: CeilingsByTier::show(bank),
            },
            password_failures_max: policy.password_failures_max,
            reversal_window_ms: policy.reversal_window_ms,
            duplicate_window_ms: policy.duplicate_window_ms,
            retention_ms: policy.retention_ms,
            payment_takeover_ms: policy.payment_takeover_ms,
            payment_bound_ms: policy.payment_bound_ms,
        }
    }

    fn understand(&self) -> Result<Policy, Problem> {
        let span = |field: &'static str, ms: u64| field::within(field, ms, 1..=SPAN_MS_MAX);
        Ok(Policy {
            version: field::within("version", self.version, 1..=u32::MAX)?,
            ceilings: [
                self.ceilings.communication.understand()?,
                self.ceilings.stored_value.understand()?,
                self.ceilings.bank.understand()?,
            ],
            password_failures_max: field::within("password_failures_max", self.password_failures_max, 1..=100)?,
            reversal_window_ms: span("reversal_window_ms", self.reversal_window_ms)?,
            duplicate_window_ms: span("duplicate_window_ms", self.duplicate_window_ms)?,
            retention_ms: span("retention_ms", self.retention_ms)?,
            payment_takeover_ms: span("payment_takeover_ms", self.payment_takeover_ms)?,
            payment_bound_ms: span("payment_bound_ms", self.payment_bound_ms)?,
        })
    }
}

/// Get the account policy.
///
/// Returns the active limits and time windows of this province.
#[utoipa::path(
    get, path = "/v1/policy", tag = "operation", operation_id = "show_policy",
    responses((status = 200, description = "The policy", body = PolicyWire<'_>)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let policy =
        api.context.replica.read_linearizable(|state| state.policy().clone()).await.map_err(RequestError::from)?;
    Ok(response::found(&PolicyWire::show(&policy)))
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
    request_body = PolicyWire<'_>,
    responses((status = 200, description = "The new version is active", body = PolicySet)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let key = call.key()?;
    let wire: PolicyWire<'_> = call.json()?;
    let policy = wire.understand()?;
    let version = policy.version;
    let reply = api.propose(call.request(key, &wire), Verb::SetPolicy(Box::new(policy))).await?;
    Ok(response::changed(StatusCode::OK, &PolicySet { version, log_index: reply.index }, &reply))
}
