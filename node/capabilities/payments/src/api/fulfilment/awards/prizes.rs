//! Unclaimed prizes, which wait for their winner to open an account.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_core::amount::Yuan;
use mpss_core::request_error::RequestError;
use mpss_domain::fulfilment::lottery::awards::{Prize, PrizeWaitReason};
use mpss_domain::{AwardId, LogTime, OrderId};
use mpss_http::response;
use mpss_http::validation::field::AsString;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(waiting, SubscriberRead).forward_by_msisdn().delegated()]
}

/// The maximum number of prizes in a response.
const PRIZES_MAX: usize = 100;

/// A prize in the winner's home province.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Prize)]
pub(crate) struct PrizeInfo {
    /// The award.
    #[schema(value_type = String, example = "W20260101120000000-44-00001")]
    award_id: AsString<AwardId>,
    /// The order of the bet.
    #[schema(value_type = String, example = "O20260101120000000-44-00001")]
    order_id: AsString<OrderId>,
    /// Prize after tax, in yuan.
    #[schema(value_type = String, example = "20.00")]
    amount: Yuan,
    /// The requested kind of account.
    #[schema(example = "virtual")]
    account_kind: &'static str,
    /// `waiting` or `paying`.
    #[schema(example = "waiting")]
    status: &'static str,
    /// The reason for waiting: `account` (one must be opened or unfrozen) or `balance_limit` (the balance limit would
    /// be exceeded).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "account")]
    waits_for: Option<&'static str>,
    /// When the prize arrived in the home province.
    #[schema(value_type = String, format = DateTime)]
    at: AsString<LogTime>,
}

impl PrizeInfo {
    fn new(state: &mpss_domain::State, prize: &Prize) -> Self {
        Self {
            award_id: AsString(prize.id),
            order_id: AsString(prize.order),
            amount: Yuan(prize.amount),
            account_kind: prize.requested_kind.name(),
            status: prize.status.name(),
            waits_for: state.prize_wait_reason(prize.id).map(PrizeWaitReason::name),
            at: AsString(prize.at),
        }
    }
}

/// Prizes waiting for a winner to open an account.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PrizesWaiting)]
pub(crate) struct UnclaimedPrizesResponse {
    /// At most 100 prizes, oldest first.
    prizes: Vec<PrizeInfo>,
    /// The home province's log index at which this was read.
    log_index: u64,
}

/// List a subscriber's unclaimed prizes.
///
/// A prize waits if the subscriber has no account, the account is frozen, or its balance would exceed the limit.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/prizes", tag = "awards", operation_id = "get_prizes",
    params(("msisdn" = String, Path, description = "The subscriber", example = "18912345678")),
    responses((status = 200, description = "Unclaimed prizes", body = UnclaimedPrizesResponse)),
)]
pub(crate) async fn waiting(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let msisdn = call.msisdn()?;
    let read = |state: &mpss_domain::State| UnclaimedPrizesResponse {
        prizes: state.prizes_waiting(msisdn).take(PRIZES_MAX).map(|prize| PrizeInfo::new(state, prize)).collect(),
        log_index: state.index(),
    };
    let body = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&body))
}
