//! The bill policy: limits of bill payments with and without the payment password.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::request_error::RequestError;
use mpss_domain::accounts::Tier;
use mpss_domain::fulfilment::bills::{BillLimits, BillPolicy};
use mpss_domain::{AccountKind, Command};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{Input, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::accounts::policy::SPAN_MS_MAX;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

const KINDS: [AccountKind; 3] = [AccountKind::Communication, AccountKind::StoredValue, AccountKind::Bank];

/// The bill policy of a province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BillPolicy)]
pub(crate) struct BillPolicyDocument {
    /// The policy version. Must increase with each change; the built-in default is 0.
    version: u64,
    /// The limits, one entry per account kind and real-name tier. The account's own limits do not apply to bills, whose
    /// daily total is counted separately.
    #[schema(min_items = 9, max_items = 9, example = json!(show_policy(&BillPolicy::default()).limits))]
    limits: Vec<BillLimitsDocument>,
    /// The largest bill that can be paid without the payment password, in yuan. With 0.00 the password is always
    /// required.
    without_password_per_payment: Input<Yuan>,
    /// A subscriber's daily limit for bills paid without the payment password, in yuan.
    without_password_daily: Input<Yuan>,
    /// Time after a payment with the password during which bills of the same customer need none, in ms.
    #[schema(example = 34_560_000_000_u64)]
    known_for_ms: u64,
}

/// Limits of bill payments for one kind of account and one real-name tier.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BillLimits)]
pub(crate) struct BillLimitsDocument {
    /// Kind of account.
    account_kind: Input<values::AccountKind>,
    /// Tier of a subscriber, which follows from the proof of identity.
    tier: Input<values::Tier>,
    /// The limit per bill, in yuan.
    per_payment: Input<Yuan>,
    /// The limit per day, in yuan.
    daily: Input<Yuan>,
}

fn show_policy(policy: &BillPolicy) -> BillPolicyDocument {
    let limits = KINDS.into_iter().flat_map(|kind| Tier::ALL.map(|tier| (kind, tier, policy.limits(kind, tier))));
    BillPolicyDocument {
        version: policy.version,
        limits: limits
            .map(|(kind, tier, limits)| BillLimitsDocument {
                account_kind: Input::of(kind),
                tier: Input::of(tier),
                per_payment: Input::of(limits.per_payment),
                daily: Input::of(limits.daily),
            })
            .collect(),
        without_password_per_payment: Input::of(policy.without_password.per_payment),
        without_password_daily: Input::of(policy.without_password.daily),
        known_for_ms: policy.known_for_ms,
    }
}

fn validate(input: &BillPolicyDocument) -> Result<BillPolicy, Problem> {
    let mut limits = [[None; 3]; 3];
    for line in &input.limits {
        let kind = field::parse("limits.*.account_kind", &line.account_kind)?;
        let tier = field::parse("limits.*.tier", &line.tier)?;
        let of = BillLimits {
            per_payment: field::parse("limits.*.per_payment", &line.per_payment)?,
            daily: field::parse("limits.*.daily", &line.daily)?,
        };
        if limits[kind as usize][tier as usize].replace(of).is_some() {
            return Err(Problem::field(ErrorCode::InvalidPolicy, "limits", "an account kind and tier appear twice"));
        }
    }
    let missing =
        || Problem::field(ErrorCode::InvalidPolicy, "limits", "provide one entry for each account kind and tier");
    let mut whole = BillPolicy::default().limits;
    for (to, from) in whole.iter_mut().flatten().zip(limits.iter().flatten()) {
        *to = from.ok_or_else(missing)?;
    }
    let policy = BillPolicy {
        version: field::within("version", input.version, 1..=field::NUMBER_MAX)?,
        limits: whole,
        without_password: BillLimits {
            per_payment: field::parse("without_password_per_payment", &input.without_password_per_payment)?,
            daily: field::parse("without_password_daily", &input.without_password_daily)?,
        },
        known_for_ms: field::within("known_for_ms", input.known_for_ms, 1..=SPAN_MS_MAX)?,
    };
    if policy.is_consistent() {
        return Ok(policy);
    }
    let detail = "each limit must be positive, within the maximum amount of a request, and not above the daily limit";
    Err(Problem::field(ErrorCode::InvalidPolicy, "limits", detail))
}

/// Get the limits of bill payments.
///
/// Returns the active policy of this province.
#[utoipa::path(
    get, path = "/v1/bill-policy", tag = "operation", operation_id = "get_bill_policy",
    responses((status = 200, description = "The policy", body = BillPolicyDocument)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let read = |state: &mpss_domain::State| state.bill_policy().clone();
    let policy = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&show_policy(&policy)))
}

/// The result of replacing the bill policy.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = BillPolicySet)]
pub(crate) struct BillPolicySet {
    /// The active policy version.
    version: u64,
    /// Position in the province's log.
    log_index: u64,
}

/// Replace the limits of bill payments.
///
/// Applies to this province. Send the complete policy, with a version higher than the active one.
#[utoipa::path(
    put, path = "/v1/bill-policy", tag = "operation", operation_id = "set_bill_policy",
    request_body = BillPolicyDocument,
    responses((status = 200, description = "The new version is active", body = BillPolicySet)),
)]
pub(crate) async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: BillPolicyDocument = call.json()?;
    let policy = validate(&input)?;
    let version = policy.version;
    let reply = api.propose(call.request(key, &input), Command::SetBillPolicy(Box::new(policy))).await?;
    Ok(response::changed(StatusCode::OK, &BillPolicySet { version, log_index: reply.index }, &reply))
}
