//! Lottery awards (派奖). Submodules handle prize pools, award files, unclaimed prizes and the policy.
//!
//! An award is identified by the SP and its reference, whether it is sent alone or in a file. A CSV file is not atomic:
//! each line has its own result, and an interrupted upload is repeated in full.

use axum::extract::State;
use mpss_core::amount::Yuan;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::lottery::awards::{Award, AwardStatus};
use mpss_domain::{AwardId, LogTime, Msisdn, OrderId, Outcome, ProvinceId, Refusal, SpId, Verb, command};
use mpss_http::validation::amount::amount;
use mpss_http::validation::field::{self, Shown};
use mpss_http::validation::json::Str;
use mpss_http::validation::text;
use mpss_http::{EdgeCode, Problem, response};
use mpss_secrets::sp_digest::sp_digest;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;
use crate::errors::unexpected;

pub(crate) mod file;
pub(crate) mod policy;
pub(crate) mod pool;
pub(crate) mod prizes;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(ask, AwardAsk).unmasked(), route!(show, AwardLook).forward_by_id::<AwardId>()]
}

/// A request to award a prize.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CreateAward)]
pub(crate) struct AwardAsk<'a> {
    /// The SP that awards the prize.
    #[serde(borrow)]
    #[schema(value_type = String, example = "S20260101120000000-44-00001")]
    sp_id: Str<'a>,
    /// The SP's reference for the award.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "26330-000017")]
    reference: Str<'a>,
    /// The order of the bet.
    #[serde(borrow)]
    #[schema(value_type = String, example = "O20260101120000000-44-00001")]
    order_id: Str<'a>,
    /// The winner's number.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    msisdn: Str<'a>,
    /// The prize before tax, in yuan.
    #[serde(borrow)]
    #[schema(value_type = String, example = "20.00")]
    prize: Str<'a>,
    /// Kind of account to credit: `virtual`, `communication` or `bank`.
    #[serde(borrow)]
    #[schema(value_type = String, example = "virtual")]
    account_kind: Str<'a>,
}

/// An award.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Award)]
pub(crate) struct AwardBody {
    /// The award's id, which names the province that serves the SP.
    #[schema(value_type = String, example = "W20260101120000000-44-00001")]
    award_id: Shown<AwardId>,
    /// `awaiting_approval`, `crediting`, `accepted`, `rejected` or `returned`.
    #[schema(example = "accepted")]
    status: &'static str,
    /// The SP that awards the prize.
    #[schema(value_type = String, example = "S20260101120000000-44-00001")]
    sp_id: Shown<SpId>,
    /// The SP's reference for the award.
    reference: String,
    /// The order of the bet.
    #[schema(value_type = String, example = "O20260101120000000-44-00001")]
    order_id: Shown<OrderId>,
    /// The winner's number.
    #[schema(value_type = String, example = "18912345678")]
    msisdn: Shown<Msisdn>,
    /// The winner's home province, which pays it out.
    #[schema(value_type = String, example = "51")]
    home: Shown<ProvinceId>,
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
    /// The approval request, if a checker is needed. It is decided at `POST /v1/acts/{id}/decision`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "M20260101120000000-44-00001")]
    act_id: Option<String>,
    /// Time of the request.
    #[schema(value_type = String, format = DateTime)]
    at: Shown<LogTime>,
    /// The log index at which this was read.
    log_index: u64,
}

impl AwardBody {
    /// Returns `award` as it was after log entry `index`.
    pub(crate) fn as_of(award: &Award, index: u64) -> Self {
        let status = award.status_as_of(index);
        Self {
            award_id: Shown(award.id),
            status: status.name(),
            sp_id: Shown(award.sp),
            reference: award.reference.clone(),
            order_id: Shown(award.order),
            msisdn: Shown(award.msisdn),
            home: Shown(award.home),
            prize: Yuan(award.prize),
            tax: Yuan(award.tax),
            account_kind: award.wanted.name(),
            returned_because: match status {
                AwardStatus::Returned(refusal) => Some(refusal.code()),
                _ => None,
            },
            act_id: award.approval.map(|id| id.to_string()),
            at: Shown(award.at),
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
/// The prize pool is debited. An award at or above the policy's threshold needs a second user's approval.
#[utoipa::path(
    post, path = "/v1/awards", tag = "awards", operation_id = "ask_award",
    request_body = AwardAsk<'_>,
    responses((status = 201, description = "Accepted; the winner's home province pays it out", body = AwardBody)),
)]
pub(crate) async fn ask(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let key = call.key()?;
    let ask: AwardAsk<'_> = call.json()?;
    let sp: SpId = field::id("sp_id", ask.sp_id.as_str())?;
    let reference = text::code("reference", ask.reference.as_str())?;
    let verb = Verb::AskAward(command::AskAward {
        sp,
        key: key_of(sp, &reference),
        reference,
        order: field::id("order_id", ask.order_id.as_str())?,
        msisdn: field::msisdn("msisdn", ask.msisdn.as_str())?,
        prize: amount("prize", ask.prize.as_str())?,
        wanted: field::account_kind("account_kind", ask.account_kind.as_str())?,
    });
    api.check_province(sp.province())?;
    let reply = api.propose(call.request(key, &ask), verb).await?;
    let Outcome::Award(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let look = |state: &mpss_domain::State| state.award(id).map(|award| AwardBody::as_of(award, reply.index));
    let body = api.context.replica.read_at(reply.index, look).await;
    // The award is accepted. If this replica cannot read it in time, the caller must retry.
    let body = body.map_err(|_| Problem::edge(EdgeCode::OutcomeUnknown))?.ok_or_else(|| unexpected(&reply))?;
    Ok(response::created(&body, &reply, &format!("/v1/awards/{id}")))
}

/// Get an award.
#[utoipa::path(
    get, path = "/v1/awards/{id}", tag = "awards", operation_id = "show_award",
    params(("id" = String, Path, description = "The award", example = "W20260101120000000-44-00001")),
    responses((status = 200, description = "The award", body = AwardBody)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let id: AwardId = call.id()?;
    let look = |state: &mpss_domain::State| state.award(id).map(|award| AwardBody::as_of(award, state.index()));
    let body = api.context.replica.read_linearizable(look).await.map_err(RequestError::from)?;
    Ok(response::found(&body.ok_or_else(|| Problem::refused(Refusal::AwardNotFound).of_path())?))
}
