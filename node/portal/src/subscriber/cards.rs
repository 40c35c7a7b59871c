//! Reveals the card PINs of an order, after which it cannot be reversed or refunded.

use axum::response::Response;
use mpss_pages::request::PageRequest;

use super::order::{self, render, reveal as reveal_cards};

pub(super) async fn reveal(request: PageRequest) -> Response {
    let own = match order::own_order(&request).await {
        Ok(own) if own.authenticated => own,
        Ok(_) => return request.not_found(),
        Err(response) => return response,
    };
    match reveal_cards(&request, &own.order.order_id, own.msisdn).await {
        Ok(_) => request.redirect(&format!("/orders/{}", own.order.order_id)),
        Err(problem) => render(&request, own, Some(&problem)).await,
    }
}
