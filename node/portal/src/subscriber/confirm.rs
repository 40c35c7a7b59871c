//! Purchase confirmation by SMS code.

use axum::response::Response;
use mpss_client::endpoints;
use mpss_pages::request::PageRequest;
use mpss_pages::session::Identity;

use super::order::{self, render};

pub(super) async fn decide(mut request: PageRequest) -> Response {
    let own = match order::own_order(&request).await {
        Ok(own) => own,
        Err(response) => return response,
    };
    let number = own.msisdn.to_string();
    let decision = if request.form.get("decision") == "refuse" { "refuse" } else { "agree" };
    let order = own.order.order_id.to_string();
    let call = endpoints::confirm_order(&number, &order, request.form.get("code"), decision);
    let done = match request.idempotency_key(&number) {
        Ok(key) => request.api().call(call.with_key(key)).await,
        Err(problem) => Err(problem),
    };
    match done {
        Ok(confirmed) => {
            if !own.authenticated && confirmed.order_id.as_deref() == Some(&order) {
                // The code proves possession of the phone.
                request.begin_session(Identity::Buyer {
                    msisdn: own.msisdn.number(),
                    order: order.clone(),
                    authenticated: true,
                });
            }
            request.redirect(&format!("/orders/{order}"))
        }
        Err(problem) => render(&request, own, Some(&problem)).await,
    }
}
