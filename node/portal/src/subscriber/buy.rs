//! Checkout: places an order through the API, at most once per form.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_http::validation::field;
use mpss_http::{EdgeCode, Problem};
use serde_json::{Map, Value, json};

use super::product::{CheckoutInput, render};
use crate::request::PageRequest;
use crate::session::Identity;
use crate::view::OrderResponse;

/// Fields copied to the order unchanged if they are not empty.
const COPIED_FIELDS: [&str; 6] =
    ["bill_number", "bill_amount", "recipient_name", "recipient_phone", "recipient_address", "account_kind"];

pub(super) async fn place(mut request: PageRequest) -> Response {
    // A signed-in subscriber's number overrides the form.
    let number = request.subscriber().map_or_else(|| request.form.number("msisdn"), |msisdn| msisdn.to_string());
    match create_order(&request, &number).await {
        Ok((msisdn, order)) => {
            if request.subscriber().is_none() {
                let authenticated =
                    request.form.get("how") != "sms" && request.form.non_empty("payment_password").is_some();
                request.begin_session(Identity::Buyer { msisdn, order: order.clone(), authenticated });
            }
            request.redirect(&format!("/orders/{order}"))
        }
        Err(problem) => render(&request, &number, CheckoutInput::of(&request), Some(&problem)).await,
    }
}

async fn create_order(request: &PageRequest, number: &str) -> Result<(u64, String), ApiProblem> {
    let msisdn = field::msisdn("msisdn", number)?;
    let quantity = request.form.non_empty("quantity").unwrap_or("1").parse::<u32>();
    let quantity = quantity.map_err(|_| Problem::field(EdgeCode::OutOfRange, "quantity", "a whole number"))?;
    let mut order = Map::new();
    order.insert("msisdn".to_owned(), msisdn.to_string().into());
    order.insert("product_id".to_owned(), request.id().into());
    order.insert("quantity".to_owned(), quantity.into());
    order.insert("channel".to_owned(), "web".into());
    // The national platform may accept the order, so the buyer's location is explicit.
    order.insert("location".to_owned(), request.portal.context.province.to_string().into());
    for name in COPIED_FIELDS {
        if let Some(value) = request.form.non_empty(name) {
            order.insert(name.to_owned(), value.into());
        }
    }
    if request.form.get("how") == "sms" {
        order.insert("confirm_by_sms".to_owned(), json!(true));
    } else if let Some(password) = request.form.non_empty("payment_password") {
        order.insert("payment_password".to_owned(), password.into());
    }
    let key = request.idempotency_key(&msisdn.to_string())?;
    let response: OrderResponse = request.api().post(&["orders"], &key, Some(&Value::Object(order))).await?;
    Ok((msisdn.number(), response.order_id))
}
