//! Confirmation that goods have arrived (确认收货).

use axum::response::Response;
use serde_json::json;

use super::order::page;
use crate::view::Anything;
use crate::visit::Visit;

pub(super) async fn record(visit: Visit) -> Response {
    let own = match visit.own_order().await {
        Ok(own) if own.proved => own,
        Ok(_) => return visit.nowhere(),
        Err(response) => return response,
    };
    let number = own.msisdn.to_string();
    let done = async {
        let key = visit.request_key(&number)?;
        let body = json!({ "msisdn": number });
        visit
            .api_of_buyer(own.msisdn)
            .post::<Anything>(&["orders", &own.order.order_id, "receipt"], &key, Some(&body))
            .await
    };
    match done.await {
        Ok(Anything {}) => visit.goes_to(&format!("/orders/{}", own.order.order_id)),
        Err(why) => page(&visit, own, Some(&why)).await,
    }
}
