//! Checkout: places an order through the API, at most once per form.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{PlaceOrderRequest, Str, endpoints};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_pages::request::PageRequest;
use mpss_pages::session::Identity;

use super::product::render;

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
        Err(problem) => render(&request, &number, Some(&problem)).await,
    }
}

async fn create_order(request: &PageRequest, number: &str) -> Result<(u64, String), ApiProblem> {
    let msisdn = field::msisdn("msisdn", number)?;
    let quantity = request.form.non_empty("quantity").unwrap_or("1").parse::<u32>();
    let quantity = quantity.map_err(|_| Problem::field(ErrorCode::OutOfRange, "quantity", "a whole number"))?;
    let (number, confirm_by_sms) = (msisdn.to_string(), request.form.get("how") == "sms");
    let optional = |name| request.form.non_empty(name).map(Str::from);
    let order = PlaceOrderRequest {
        msisdn: number.as_str().into(),
        product_id: request.id().into(),
        quantity,
        price: request.form.non_empty("price").map(Into::into),
        account_id: None,
        account_kind: request.form.non_empty("account_kind").map(Into::into),
        payment_password: request.form.non_empty("payment_password").filter(|_| !confirm_by_sms).map(Into::into),
        confirm_by_sms,
        channel: "web".into(),
        location: None,
        bill_number: request.form.non_empty("bill_number").map(Into::into),
        bill_amount: request.form.non_empty("bill_amount").map(Into::into),
        recipient_name: optional("recipient_name"),
        recipient_phone: optional("recipient_phone"),
        recipient_address: optional("recipient_address"),
    };
    let response =
        request.api().call(endpoints::place_order(&order).with_key(request.idempotency_key(&number)?)).await?;
    Ok((msisdn.number(), response.order_id.to_string()))
}
