//! Confirmation of receipt (确认收货).

use axum::response::Response;
use serde_json::json;

use super::order::render;
use crate::request::PageRequest;
use crate::view::IgnoredBody;

pub(super) async fn record(request: PageRequest) -> Response {
    let own = match request.own_order().await {
        Ok(own) if own.authenticated => own,
        Ok(_) => return request.not_found(),
        Err(response) => return response,
    };
    let number = own.msisdn.to_string();
    let done = async {
        let key = request.idempotency_key(&number)?;
        let body = json!({ "msisdn": number });
        request
            .api_of_buyer(own.msisdn)
            .post::<IgnoredBody>(&["orders", &own.order.order_id, "receipt"], &key, Some(&body))
            .await
    };
    match done.await {
        Ok(IgnoredBody {}) => request.redirect(&format!("/orders/{}", own.order.order_id)),
        Err(problem) => render(&request, own, Some(&problem)).await,
    }
}
