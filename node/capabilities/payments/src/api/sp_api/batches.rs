//! Batches of charges and awards.

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::{of_sale, unexpected};
use mpss_client::SpChargeRequest;
use mpss_core::caller::CallerRequest;
use mpss_core::serving::ChargeRequest;
use mpss_domain::{Command, Msisdn, Outcome, command};
use mpss_http::{ErrorCode, Problem};

use super::awards::SpAwardRequest;
use super::charges;
use crate::api::batch::{self, AcceptedRequest, BatchKind, BatchResponse, Line, LineOutcome};
use crate::api::orders::order_accepted;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(charge, Credential::Sp).confirmed_in_log().body_limit(MIB),
        route!(award, Credential::Sp).body_limit(MIB),
    ]
}

batch::define_schema!(SpChargeBatch of SpChargeBatchRequest with SpChargeRequest);
batch::define_schema!(SpAwardBatch of SpAwardBatchRequest with SpAwardRequest<'a>);

/// Request payments from up to 1 000 subscribers.
///
/// Each entry is processed like `POST /v1/sp/charges` with its `request_id` as idempotency key, and counts as one
/// request against the SP's rate limit. A refused entry does not affect the others. Signed.
#[utoipa::path(
    post, path = "/v1/sp/charge-batches", tag = "sp", operation_id = "sp_request_charges",
    request_body = SpChargeBatch<'_>,
    responses((status = 200, description = "A result for each request", body = BatchResponse<'_>)),
)]
async fn charge(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    batch::handle::<Charges>(&api, &call).await
}

/// Award up to 1 000 prizes.
///
/// Each entry is processed like `POST /v1/sp/awards` with its `request_id` as idempotency key, and counts as one
/// request against the SP's rate limit. A refused entry does not affect the others. Signed.
#[utoipa::path(
    post, path = "/v1/sp/award-batches", tag = "sp", operation_id = "sp_request_awards",
    request_body = SpAwardBatch<'_>,
    responses((status = 200, description = "A result for each request", body = BatchResponse<'_>)),
)]
async fn award(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    batch::handle::<Awards>(&api, &call).await
}

struct Charges;

impl BatchKind for Charges {
    const PATH: &'static str = "/v1/sp/charges";
    type Input = (CallerRequest, ChargeRequest);

    fn read(api: &ApiState, line: &Line<'_>) -> Result<(Msisdn, Self::Input), Problem> {
        let input: SpChargeRequest = line.json()?;
        let charge = charges::validate(&input, line.sp()?)?;
        api.admit(line.source(), charge.msisdn.number())?;
        Ok((charge.msisdn, (line.request(&input), charge)))
    }

    async fn execute(api: &ApiState, (request, charge): Self::Input) -> Result<LineOutcome, Problem> {
        let product = charge.product;
        let reply = api.serving.request_charge(request, charge).await.map_err(|error| of_sale(api, product, error))?;
        Ok(LineOutcome::accepted(order_accepted(api, &reply).await?, &reply))
    }
}

struct Awards;

impl BatchKind for Awards {
    const PATH: &'static str = "/v1/sp/awards";
    type Input = (CallerRequest, command::RequestAward);

    fn read(_: &ApiState, line: &Line<'_>) -> Result<(Msisdn, Self::Input), Problem> {
        let input: SpAwardRequest<'_> = line.json()?;
        let award = input.validate(line.sp()?)?;
        Ok((award.msisdn, (line.request(&input), award)))
    }

    async fn execute(api: &ApiState, (request, award): Self::Input) -> Result<LineOutcome, Problem> {
        let order_id = award.order.into();
        let reply = api.propose(request, Command::RequestAward(award)).await?;
        let Outcome::Award(id) = reply.outcome else { return Err(unexpected(&reply)) };
        let read = |state: &mpss_domain::State| {
            Some(batch::AcceptedStatus::Award(state.award(id)?.status_as_of(reply.index).into()))
        };
        let status = api
            .context
            .replica
            .read_at_with_cold(reply.index, id, read)
            .await
            .map_err(|_| ErrorCode::OutcomeUnknown)?;
        let status = status.ok_or_else(|| unexpected(&reply))?;
        Ok(LineOutcome::accepted(
            AcceptedRequest { order_id, award_id: Some(id.into()), status, log_index: reply.index },
            &reply,
        ))
    }
}
