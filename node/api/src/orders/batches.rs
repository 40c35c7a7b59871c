//! Batches of purchases.

use axum::extract::State;
use mpss_api_types::PlaceOrderRequest;
use mpss_core::caller::CallerRequest;
use mpss_core::serving::PlaceOrder;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Msisdn, OrderStatus, ProvinceId};
use mpss_http::problem::REPLAYED;
use mpss_http::validation::field::Shown;
use mpss_http::{EdgeCode, Problem};
use mpss_routing::PeerReply;
use serde::Deserialize;

use super::validate_order;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;
use crate::batch::{self, BatchBody, Decided, Kind, Line, Taken};

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(place, AccountUse)]
}

batch::described!(OrderBatch of OrderBatchRequest with PlaceOrderRequest);

/// Place up to 1 000 orders.
///
/// Each entry is processed like `POST /v1/orders` with its `request_id` as idempotency key, and counts as one request
/// against the caller's rate limit. A refused entry does not affect the others.
#[utoipa::path(
    post, path = "/v1/order-batches", tag = "orders", operation_id = "place_orders",
    request_body = OrderBatch<'_>,
    responses((status = 200, description = "A result for each request", body = BatchBody<'_>)),
)]
async fn place(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    // Nodes forward single lines, never a batch.
    if call.is_forwarded() {
        return Err(EdgeCode::UnknownRoute.into());
    }
    batch::answer::<Orders>(&api, &call).await
}

struct Orders;

#[expect(clippy::large_enum_variant, reason = "nearly every line is the large one")]
enum Order {
    Here(CallerRequest, PlaceOrder),
    /// A purchase of another province's product.
    Elsewhere(Box<ApiRequest>, ProvinceId),
}

impl Kind for Orders {
    const PATH: &'static str = "/v1/orders";
    type Ask = Order;

    fn read(api: &ApiState, line: &Line<'_>) -> Result<(Msisdn, Order), Problem> {
        let ask: PlaceOrderRequest<'_> = line.json()?;
        let order = validate_order(&ask, api.here())?;
        api.admit(order.msisdn.number())?;
        Ok(match api.elsewhere(order.product.province()) {
            Some(province) => (order.msisdn, Order::Elsewhere(Box::new(line.alone()), province)),
            None => (order.msisdn, Order::Here(line.request(&ask), order)),
        })
    }

    async fn decide(api: &ApiState, ask: Order) -> Result<Decided, Problem> {
        match ask {
            Order::Here(request, order) => {
                let reply = api.serving.place_order(request, order).await?;
                Ok(Decided::taken(api.order_taken(&reply).await?, &reply))
            }
            Order::Elsewhere(call, province) => {
                let reply = Box::pin(api.reply_of(&call, province, None)).await?;
                let unclear =
                    || Problem::detailed(EdgeCode::OutcomeUnknown, "the other province's response is invalid");
                decided_there(&reply).ok_or_else(unclear)
            }
        }
    }
}

fn decided_there(reply: &PeerReply) -> Option<Decided> {
    #[derive(Deserialize)]
    struct Told {
        order_id: String,
        status: String,
        log_index: u64,
    }
    if reply.status != 201 {
        return serde_json::from_slice(&reply.body).ok().map(Decided::RefusedElsewhere);
    }
    let Told { order_id, status, log_index } = serde_json::from_slice(&reply.body).ok()?;
    let status = OrderStatus::ALL.map(OrderStatus::name).into_iter().find(|known| *known == status)?;
    let taken = Taken { order_id: Shown(order_id.parse().ok()?), award_id: None, status, log_index };
    Some(Decided::Taken(taken, reply.headers.iter().any(|(name, _)| name == REPLAYED.as_str())))
}
