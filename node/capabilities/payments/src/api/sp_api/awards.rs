//! Awards that an SP enters for its own bets.

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_core::request_error::RequestError;
use mpss_domain::{AwardId, Command, Outcome, Refusal, SpId, command};
use mpss_http::validation::json::Str;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{AccountKind, Input, OrderId, PhoneNumber, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::own_key;
use crate::api::fulfilment::awards::{AwardResponse, key_of};

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(create, Credential::Sp), route!(show, Credential::Sp)]
}

/// A request to award a prize. The signature identifies the SP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SpCreateAward)]
pub(crate) struct SpAwardRequest<'a> {
    /// The SP's reference for the award.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "26330-000017")]
    reference: Str<'a>,
    /// The order of the bet.
    order_id: Input<OrderId>,
    /// The winner's number.
    msisdn: Input<PhoneNumber>,
    /// The prize before tax, in yuan.
    prize: Input<Yuan>,
    /// Kind of account to credit.
    account_kind: Input<AccountKind>,
}

impl SpAwardRequest<'_> {
    pub(super) fn validate(&self, sp: SpId) -> Result<command::RequestAward, Problem> {
        let reference = text::code("reference", self.reference.as_str())?;
        Ok(command::RequestAward {
            sp,
            key: key_of(sp, &reference),
            reference,
            order: field::parse("order_id", &self.order_id)?,
            msisdn: field::parse("msisdn", &self.msisdn)?,
            prize: field::parse("prize", &self.prize)?,
            requested_kind: field::parse("account_kind", &self.account_kind)?,
        })
    }
}

/// Award a prize for a bet with the SP (派奖).
///
/// Signed.
#[utoipa::path(
    post, path = "/v1/sp/awards", tag = "sp", operation_id = "sp_request_award",
    request_body = SpAwardRequest<'_>,
    responses((status = 201, description = "Accepted; the winner's home province pays it out", body = AwardResponse)),
)]
pub(crate) async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    let key = own_key(sp, &call)?;
    let input: SpAwardRequest<'_> = call.json()?;
    let reply = api.propose(call.request(key, &input), Command::RequestAward(input.validate(sp)?)).await?;
    let Outcome::Award(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let read = |state: &mpss_domain::State| state.award(id).map(|award| AwardResponse::as_of(award, reply.index));
    let body = api.context.replica.read_at_with_cold(reply.index, id, read).await;
    // The award is accepted. If this replica cannot read it in time, the caller must retry.
    let body = body.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?.ok_or_else(|| unexpected(&reply))?;
    Ok(response::created(&body, &reply, &format!("/v1/sp/awards/{id}")))
}

/// Get an award of the SP.
///
/// Signed.
#[utoipa::path(
    get, path = "/v1/sp/awards/{id}", tag = "sp", operation_id = "sp_get_award",
    params(("id" = values::AwardId, Path, description = "The award", example = "W20260101120000000-44-00001")),
    responses((status = 200, description = "The award", body = AwardResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let sp = call.sp()?;
    call.query(&[])?;
    let id: AwardId = call.id()?;
    let read = |state: &mpss_domain::State| {
        state.award(id).filter(|award| award.sp == sp).map(|award| AwardResponse::as_of(award, state.index()))
    };
    let body = api.context.replica.read_with_cold(&[id.into()], read).await.map_err(RequestError::from)?;
    Ok(response::found(&body.ok_or_else(|| Problem::refused(Refusal::AwardNotFound).for_path_resource())?))
}
