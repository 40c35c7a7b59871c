//! Confirmation of receipt (确认收货).

use axum::response::Response;
use mpss_client::endpoints;
use mpss_pages::request::PageRequest;

use super::order::{self, render};

pub(super) async fn record(request: PageRequest) -> Response {
    let own = match order::own_order(&request).await {
        Ok(own) if own.authenticated => own,
        Ok(_) => return request.not_found(),
        Err(response) => return response,
    };
    let number = own.msisdn.to_string();
    let done = async {
        let key = request.idempotency_key(&number)?;
        request
            .api_of_buyer(own.msisdn)
            .call(endpoints::confirm_receipt(&own.order.order_id, &number).with_key(key))
            .await
    };
    match done.await {
        Ok(_) => request.redirect(&format!("/orders/{}", own.order.order_id)),
        Err(problem) => render(&request, own, Some(&problem)).await,
    }
}
