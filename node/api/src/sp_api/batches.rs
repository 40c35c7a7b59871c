//! Batches of charges and awards.

use axum::extract::State;
use mpss_core::caller::CallerRequest;
use mpss_core::serving::AskCharge;
use mpss_domain::{Msisdn, Outcome, Verb, command};
use mpss_http::validation::field::Shown;
use mpss_http::{EdgeCode, Problem};

use super::awards::SpAwardAsk;
use super::charges::ChargeAsk;
use crate::access::credential::Credential;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;
use crate::batch::{self, BatchBody, Decided, Kind, Line, Taken};
use crate::errors::unexpected;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(charge, Credential::Sp), route!(award, Credential::Sp)]
}

batch::described!(SpChargeBatch of SpChargeBatchRequest with ChargeAsk);
batch::described!(SpAwardBatch of SpAwardBatchRequest with SpAwardAsk);

/// Request payments from up to 1 000 subscribers.
///
/// Each entry is processed like `POST /v1/sp/charges` with its `request_id` as idempotency key, and counts as one
/// request against the SP's rate limit. A refused entry does not affect the others. Signed.
#[utoipa::path(
    post, path = "/v1/sp/charge-batches", tag = "sp", operation_id = "sp_ask_charges",
    request_body = SpChargeBatch<'_>,
    responses((status = 200, description = "A result for each request", body = BatchBody<'_>)),
)]
async fn charge(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    batch::answer::<Charges>(&api, &call).await
}

/// Award up to 1 000 prizes.
///
/// Each entry is processed like `POST /v1/sp/awards` with its `request_id` as idempotency key, and counts as one
/// request against the SP's rate limit. A refused entry does not affect the others. Signed.
#[utoipa::path(
    post, path = "/v1/sp/award-batches", tag = "sp", operation_id = "sp_ask_awards",
    request_body = SpAwardBatch<'_>,
    responses((status = 200, description = "A result for each request", body = BatchBody<'_>)),
)]
async fn award(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    batch::answer::<Awards>(&api, &call).await
}

struct Charges;

impl Kind for Charges {
    const PATH: &'static str = "/v1/sp/charges";
    type Ask = (CallerRequest, AskCharge);

    fn read(api: &ApiState, line: &Line<'_>) -> Result<(Msisdn, Self::Ask), Problem> {
        let ask: ChargeAsk<'_> = line.json()?;
        let charge = ask.understood(line.sp()?, api.here())?;
        api.admit(charge.msisdn.number())?;
        Ok((charge.msisdn, (line.request(&ask), charge)))
    }

    async fn decide(api: &ApiState, (request, charge): Self::Ask) -> Result<Decided, Problem> {
        let reply = api.serving.ask_charge(request, charge).await?;
        Ok(Decided::taken(api.order_taken(&reply).await?, &reply))
    }
}

struct Awards;

impl Kind for Awards {
    const PATH: &'static str = "/v1/sp/awards";
    type Ask = (CallerRequest, command::AskAward);

    fn read(_: &ApiState, line: &Line<'_>) -> Result<(Msisdn, Self::Ask), Problem> {
        let ask: SpAwardAsk<'_> = line.json()?;
        let award = ask.understood(line.sp()?)?;
        Ok((award.msisdn, (line.request(&ask), award)))
    }

    async fn decide(api: &ApiState, (request, award): Self::Ask) -> Result<Decided, Problem> {
        let order_id = Shown(award.order);
        let reply = api.propose(request, Verb::AskAward(award)).await?;
        let Outcome::Award(id) = reply.outcome else { return Err(unexpected(&reply)) };
        let look = |state: &mpss_domain::State| Some(state.award(id)?.status_as_of(reply.index).name());
        let status = api.context.replica.read_at(reply.index, look).await.map_err(|_| EdgeCode::OutcomeUnknown)?;
        let status = status.ok_or_else(|| unexpected(&reply))?;
        Ok(Decided::taken(Taken { order_id, award_id: Some(Shown(id)), status, log_index: reply.index }, &reply))
    }
}
