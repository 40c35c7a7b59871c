//! Payments at printed signs (收款码). A sign's QR code opens the portal's payment page, which calls these endpoints.

use axum::extract::State;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::{of_sale, unexpected};
use mpss_api::forward::{self, ForwardedPurchase};
use mpss_client::compliance::tills::{SignPaymentRequest, SignResponse, TillSaleResponse};
use mpss_core::home::authorization::{AgreedPayment, PaymentSubject};
use mpss_core::request_error::RequestError;
use mpss_core::serving::{Location, OrderKind, PlaceOrder};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::base::ids::TerminalId;
use mpss_domain::compliance::tills::Terminal;
use mpss_domain::{AccountSelector, Channel, Refusal, State as ProvinceState};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;

use super::sales::{order_of, sale_response};

pub(super) fn routes() -> Vec<Route> {
    vec![
        // A sign is public, although its id is that of a merchant's terminal.
        route!(show, CatalogueRead).record(Record::None).forward_by_id::<TerminalId>(),
        route!(pay, AccountUse).record(Record::None),
    ]
}

/// Returns a sign, even a blocked one. A till is not public, so it is reported as missing.
async fn find_sign(api: &ApiState, id: TerminalId) -> Result<Terminal, Problem> {
    let read = |state: &ProvinceState| state.terminal(id).filter(|row| row.terms.kind.is_sign()).cloned();
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    found.ok_or_else(|| Problem::not_found(Refusal::TerminalNotFound))
}

/// Get a printed sign, for its payment page.
///
/// A blocked sign gets `terminal_blocked`.
#[utoipa::path(
    get, path = "/v1/signs/{id}", tag = "catalogue", operation_id = "get_sign",
    params(
        ("id" = values::TerminalId, Path, description = "The sign", example = "Y20260101120000000-44-00001"),
        ("home" = Option<values::ProvinceId>, Query, description = "The buyer's home province, which selects the product; default: the sign's province", example = "51"),
    ),
    responses((status = 200, description = "The sign", body = SignResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let home = call.query(&["home"])?.get("home").map(|code| field::province("home", code)).transpose()?;
    let sign = find_sign(&api, call.id()?).await?;
    if sign.blocked_at.is_some() {
        return Err(Refusal::TerminalBlocked.into());
    }
    let product = sign.product_for(api.remote_province(home).is_some());
    let body = api.context.replica.read(|state| {
        let terms = state.product(product)?.terms();
        Some(SignResponse {
            terminal_id: sign.id.into(),
            name: sign.terms.name.clone(),
            sp_name: state.sp(sign.terms.sp)?.name.clone(),
            title: terms.title.clone(),
            price: terms.price.into(),
            fixed_price: !terms.has_open_amount,
        })
    });
    Ok(response::found(&body.ok_or(Refusal::ProductNotFound)?))
}

/// Pay at a printed sign.
///
/// The buyer's home province limits the daily total at all signs. The response may be sent before the payment is final:
/// only its `status` says whether it is paid.
#[utoipa::path(
    post, path = "/v1/signs/{id}/payments", tag = "orders", operation_id = "pay_at_sign",
    params(("id" = values::TerminalId, Path, description = "The sign", example = "Y20260101120000000-44-00001")),
    request_body = SignPaymentRequest<'_>,
    responses((status = 201, description = "Accepted", body = TillSaleResponse)),
)]
async fn pay(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, TerminalId) = (call.key()?, call.id()?);
    let input: SignPaymentRequest<'_> = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let amount = field::parse("amount", &input.amount)?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    let kind = field::optional("account_kind", &input.account_kind)?;
    let account = kind.map_or(AccountSelector::Default, AccountSelector::Kind);
    api.admit(call.source(), msisdn.number())?;
    if let Some(seller) = api.remote_province(id.province()) {
        let agreed = Some(AgreedPayment { account, amount, subject: PaymentSubject::Purchase });
        let purchase = ForwardedPurchase { msisdn, proof: Some(password.into()), agreed };
        return forward::into_response(Box::pin(api.send_purchase(&call, seller, purchase)).await?);
    }
    let is_visitor = api.remote_home(msisdn)?.is_some();
    let params = PlaceOrder {
        msisdn,
        product: find_sign(&api, id).await?.product_for(is_visitor),
        quantity: 1,
        amount: Some(amount),
        reference: None,
        account,
        password: Some(call.proof_or(password.into())),
        channel: Channel::Wap,
        location: Location::unclaimed(api.here()),
        kind: OrderKind::Sign(id),
    };
    let product = params.product;
    let placed = api.serving.place_order(call.request(key, &input), params).await;
    let reply = placed.map_err(|error| of_sale(&api, product, error))?;
    let order = order_of(&api, &reply).await?.ok_or_else(|| unexpected(&reply))?;
    let body = sale_response(id, None, Some(&order), reply.index);
    Ok(response::created(&body, &reply, &format!("/v1/orders/{}", order.id)))
}
