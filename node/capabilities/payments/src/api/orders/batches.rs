//! Batches of purchases.

use axum::extract::State;
use mpss_api::access::guesses::Secret;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::forward::ForwardedPurchase;
use mpss_client::PlaceOrderRequest;
use mpss_core::caller::CallerRequest;
use mpss_core::serving::PlaceOrder;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Msisdn, ProvinceId, Refusal};
use mpss_http::problem::REPLAYED;
use mpss_http::{ErrorCode, Problem};
use mpss_routing::PeerReply;
use mpss_values as values;
use mpss_values::OrderId;
use serde::Deserialize;

use super::content::PurchaseContent;
use super::successes::PurchaseAttempt;
use super::{needs_verified_payer, validate_order};
use crate::api::batch::{self, AcceptedRequest, AcceptedStatus, BatchKind, BatchResponse, Line, LineOutcome};
use crate::api::orders::order_accepted;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(place, AccountUse).confirmed_in_log().body_limit(MIB)]
}

batch::define_schema!(OrderBatch of OrderBatchRequest with PlaceOrderRequest<'a>);

/// Place up to 1 000 orders.
///
/// Each entry is processed like `POST /v1/orders` with its `request_id` as idempotency key, and counts as one request
/// against the caller's rate limit. A refused entry does not affect the others.
#[utoipa::path(
    post, path = "/v1/order-batches", tag = "orders", operation_id = "place_orders",
    request_body = OrderBatch<'_>,
    responses((status = 200, description = "A result for each request", body = BatchResponse<'_>)),
)]
async fn place(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    // Nodes forward single lines, never a batch.
    if call.is_forwarded() {
        return Err(ErrorCode::UnknownRoute.into());
    }
    batch::handle::<Orders>(&api, &call).await
}

struct Orders;

#[expect(clippy::large_enum_variant, reason = "nearly every line is the large one")]
enum Order {
    Local(CallerRequest, PlaceOrder),
    /// A purchase of another province's product.
    Remote(Box<ApiRequest>, ProvinceId, ForwardedPurchase),
}

impl BatchKind for Orders {
    const PATH: &'static str = "/v1/orders";
    const SECRET: Option<Secret> = Some(Secret::Password);
    type Input = (Order, PurchaseAttempt);

    fn read(api: &ApiState, line: &Line<'_>) -> Result<(Msisdn, Self::Input), Problem> {
        let input: PlaceOrderRequest<'_> = line.json()?;
        let order = validate_order(&input, api.here())?;
        api.admit(line.source(), order.msisdn.number())?;
        if needs_verified_payer(&order) {
            if !api.has_verified_number(line.batch, order.msisdn) {
                return Err(Refusal::PasswordNeeded.into());
            }
            api.check_number(line.batch, order.msisdn)?;
        }
        if input.confirm_by_sms {
            api.guesses.admit_unverified(line.source())?;
        }
        let attempt = PurchaseAttempt::new(api, line.source(), &order);
        let buyer = order.msisdn;
        let order = match api.remote_province(order.product.province()) {
            Some(province) => {
                Order::Remote(Box::new(line.to_single_request()), province, super::to_forward(&input, order)?)
            }
            None => Order::Local(line.request(&PurchaseContent(&input)), order),
        };
        Ok((buyer, (order, attempt)))
    }

    async fn execute(api: &ApiState, (input, attempt): Self::Input) -> Result<LineOutcome, Problem> {
        match input {
            Order::Local(request, order) => {
                let reply = api.serving.place_order(request, order).await?;
                let accepted = order_accepted(api, &reply).await?;
                attempt.count_accepted(api, &accepted.status);
                Ok(LineOutcome::accepted(accepted, &reply))
            }
            Order::Remote(call, province, purchase) => {
                let reply = Box::pin(api.send_purchase(&call, province, purchase)).await?;
                attempt.count_reply(api, &reply);
                let invalid_response =
                    || Problem::detailed(ErrorCode::OutcomeUnknown, "the other province's response is invalid");
                remote_outcome(&reply).ok_or_else(invalid_response)
            }
        }
    }
}

fn remote_outcome(reply: &PeerReply) -> Option<LineOutcome> {
    #[derive(Deserialize)]
    struct RemoteOrder {
        order_id: OrderId,
        status: values::OrderStatus,
        log_index: u64,
    }
    if reply.status != 201 {
        return serde_json::from_slice(&reply.body).ok().map(LineOutcome::RefusedRemotely);
    }
    let RemoteOrder { order_id, status, log_index } = serde_json::from_slice(&reply.body).ok()?;
    let accepted = AcceptedRequest { order_id, award_id: None, status: AcceptedStatus::Order(status), log_index };
    Some(LineOutcome::Accepted(accepted, reply.headers.iter().any(|(name, _)| name == REPLAYED.as_str())))
}
