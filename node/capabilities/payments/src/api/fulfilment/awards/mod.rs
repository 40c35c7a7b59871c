//! Lottery awards (派奖). Submodules handle prize pools, award files, unclaimed prizes and the policy.
//!
//! An award is identified by the SP and its reference, whether it is sent alone or in a file. A CSV file is not atomic:
//! each line has its own result, and an interrupted upload is repeated in full.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_client::CreateAwardRequest;
use mpss_core::amount::Yuan;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::lottery::awards::{Award, AwardStatus};
use mpss_domain::{AwardId, Command, LogTime, Msisdn, OrderId, Outcome, ProvinceId, Refusal, SpId, command};
use mpss_http::validation::amount::amount;
use mpss_http::validation::field::{self, AsString};
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::sp_digest::sp_digest;
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) mod file;
pub(crate) mod policy;
pub(crate) mod pool;
pub(crate) mod prizes;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(create, AwardRequest).unmasked(), route!(show, AwardRead).forward_by_id::<AwardId>()]
}

/// An award.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Award)]
pub(crate) struct AwardResponse {
    /// The award's id, which names the province that serves the SP.
    #[schema(value_type = String, example = "W20260101120000000-44-00001")]
    award_id: AsString<AwardId>,
    /// `awaiting_approval`, `crediting`, `accepted`, `rejected` or `returned`.
    #[schema(example = "accepted")]
    status: &'static str,
    /// The SP that awards the prize.
    #[schema(value_type = String, example = "S20260101120000000-44-00001")]
    sp_id: AsString<SpId>,
    /// The SP's reference for the award.
    reference: String,
    /// The order of the bet.
    #[schema(value_type = String, example = "O20260101120000000-44-00001")]
    order_id: AsString<OrderId>,
    /// The winner's number.
    #[schema(value_type = String, example = "18912345678")]
    msisdn: AsString<Msisdn>,
    /// The winner's home province, which pays it out.
    #[schema(value_type = String, example = "51")]
    home: AsString<ProvinceId>,
    /// The prize before tax, in yuan.
    #[schema(value_type = String, example = "20000.00")]
    prize: Yuan,
    /// Tax withheld, in yuan.
    #[schema(value_type = String, example = "4000.00")]
    tax: Yuan,
    /// The requested kind of account.
    #[schema(example = "virtual")]
    account_kind: &'static str,
    /// Reason for returning the money to the pool, when the home province refused it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "unknown_number")]
    returned_because: Option<&'static str>,
    /// The approval request, if a checker is needed. It is decided at `POST /v1/approvals/{id}/decision`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "M20260101120000000-44-00001")]
    approval_id: Option<String>,
    /// Time of the request.
    #[schema(value_type = String, format = DateTime)]
    at: AsString<LogTime>,
    /// The log index at which this was read.
    log_index: u64,
}

impl AwardResponse {
    /// Returns `award` as it was after log entry `index`.
    pub(crate) fn as_of(award: &Award, index: u64) -> Self {
        let status = award.status_as_of(index);
        Self {
            award_id: AsString(award.id),
            status: status.name(),
            sp_id: AsString(award.sp),
            reference: award.reference.clone(),
            order_id: AsString(award.order),
            msisdn: AsString(award.msisdn),
            home: AsString(award.home),
            prize: Yuan(award.prize),
            tax: Yuan(award.tax),
            account_kind: award.requested_kind.name(),
            returned_because: match status {
                AwardStatus::Returned(refusal) => Some(refusal.code()),
                _ => None,
            },
            approval_id: award.approval.map(|id| id.to_string()),
            at: AsString(award.at),
            log_index: index,
        }
    }
}

/// Returns the idempotency key of an award, derived from the SP and its reference.
pub(crate) fn key_of(sp: SpId, reference: &str) -> u128 {
    sp_digest("mpss-award", sp, reference)
}

/// Award a prize for a bet (派奖).
///
/// The prize pool is debited. Approval is needed once the user's awards within a day reach the policy's threshold.
#[utoipa::path(
    post, path = "/v1/awards", tag = "awards", operation_id = "request_award",
    request_body = CreateAwardRequest<'_>,
    responses((status = 201, description = "Accepted; the winner's home province pays it out", body = AwardResponse)),
)]
pub(crate) async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: CreateAwardRequest<'_> = call.json()?;
    let sp: SpId = field::id("sp_id", input.sp_id.as_str())?;
    let reference = text::code("reference", input.reference.as_str())?;
    let command = Command::RequestAward(command::RequestAward {
        sp,
        key: key_of(sp, &reference),
        reference,
        order: field::id("order_id", input.order_id.as_str())?,
        msisdn: field::msisdn("msisdn", input.msisdn.as_str())?,
        prize: amount("prize", input.prize.as_str())?,
        requested_kind: field::account_kind("account_kind", input.account_kind.as_str())?,
    });
    api.check_province(sp.province())?;
    let reply = api.propose(call.request(key, &input), command).await?;
    let Outcome::Award(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let read = |state: &mpss_domain::State| state.award(id).map(|award| AwardResponse::as_of(award, reply.index));
    let body = api.context.replica.read_at(reply.index, read).await;
    // The award is accepted. If this replica cannot read it in time, the caller must retry.
    let body = body.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?.ok_or_else(|| unexpected(&reply))?;
    Ok(response::created(&body, &reply, &format!("/v1/awards/{id}")))
}

/// Get an award.
#[utoipa::path(
    get, path = "/v1/awards/{id}", tag = "awards", operation_id = "get_award",
    params(("id" = String, Path, description = "The award", example = "W20260101120000000-44-00001")),
    responses((status = 200, description = "The award", body = AwardResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: AwardId = call.id()?;
    let read = |state: &mpss_domain::State| state.award(id).map(|award| AwardResponse::as_of(award, state.index()));
    let body = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&body.ok_or_else(|| Problem::refused(Refusal::AwardNotFound).for_path_resource())?))
}
