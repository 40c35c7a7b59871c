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
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::lottery::awards::{Award, AwardStatus};
use mpss_domain::{AwardId, Command, Outcome, Refusal, SpId, command};
use mpss_http::validation::field;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::sp_digest::sp_digest;
use mpss_values as values;
use mpss_values::{AccountKind, ApprovalId, PhoneNumber, Timestamp, Yuan};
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
    award_id: values::AwardId,
    /// Status of an award.
    status: values::AwardStatus,
    /// The SP that awards the prize.
    sp_id: values::SpId,
    /// The SP's reference for the award.
    reference: String,
    /// The order of the bet.
    order_id: values::OrderId,
    /// The winner's number.
    msisdn: PhoneNumber,
    /// The winner's home province, which pays it out.
    home: values::ProvinceId,
    /// The prize before tax, in yuan.
    prize: Yuan,
    /// Tax withheld, in yuan.
    tax: Yuan,
    /// The requested kind of account.
    account_kind: AccountKind,
    /// Reason for returning the money to the pool, when the home province refused it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "unknown_number")]
    returned_because: Option<&'static str>,
    /// The approval request, if a checker is needed. It is decided at `POST /v1/approvals/{id}/decision`.
    #[serde(skip_serializing_if = "Option::is_none")]
    approval_id: Option<ApprovalId>,
    /// Time of the request.
    at: Timestamp,
    /// The log index at which this was read.
    log_index: u64,
}

impl AwardResponse {
    /// Returns `award` as it was after log entry `index`.
    pub(crate) fn as_of(award: &Award, index: u64) -> Self {
        let status = award.status_as_of(index);
        Self {
            award_id: award.id.into(),
            status: status.into(),
            sp_id: award.sp.into(),
            reference: award.reference.clone(),
            order_id: award.order.into(),
            msisdn: award.msisdn.into(),
            home: award.home.into(),
            prize: Yuan(award.prize),
            tax: Yuan(award.tax),
            account_kind: award.requested_kind.into(),
            returned_because: match status {
                AwardStatus::Returned(refusal) => Some(refusal.code()),
                _ => None,
            },
            approval_id: award.approval.map(Into::into),
            at: award.at.into(),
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
    let sp: SpId = field::parse("sp_id", &input.sp_id)?;
    let reference = text::code("reference", input.reference.as_str())?;
    let command = Command::RequestAward(command::RequestAward {
        sp,
        key: key_of(sp, &reference),
        reference,
        order: field::parse("order_id", &input.order_id)?,
        msisdn: field::parse("msisdn", &input.msisdn)?,
        prize: field::parse("prize", &input.prize)?,
        requested_kind: field::parse("account_kind", &input.account_kind)?,
    });
    api.check_province(sp.province())?;
    let reply = api.propose(call.request(key, &input), command).await?;
    let Outcome::Award(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let read = |state: &mpss_domain::State| state.award(id).map(|award| AwardResponse::as_of(award, reply.index));
    let body = api.context.replica.read_at_with_cold(reply.index, id, read).await;
    // The award is accepted. If this replica cannot read it in time, the caller must retry.
    let body = body.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?.ok_or_else(|| unexpected(&reply))?;
    Ok(response::created(&body, &reply, &format!("/v1/awards/{id}")))
}

/// Get an award.
#[utoipa::path(
    get, path = "/v1/awards/{id}", tag = "awards", operation_id = "get_award",
    params(("id" = values::AwardId, Path, description = "The award", example = "W20260101120000000-44-00001")),
    responses((status = 200, description = "The award", body = AwardResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: AwardId = call.id()?;
    let read = |state: &mpss_domain::State| state.award(id).map(|award| AwardResponse::as_of(award, state.index()));
    let body = api.context.replica.read_linearizable_with_cold(id, read).await.map_err(RequestError::from)?;
    Ok(response::found(&body.ok_or_else(|| Problem::refused(Refusal::AwardNotFound).for_path_resource())?))
}
