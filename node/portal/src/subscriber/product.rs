//! Product page with its checkout form.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{BillResponse, CatalogueProduct, endpoints};
use mpss_pages::layout::{FormError, Layout, status_of};
use mpss_pages::request::PageRequest;
use mpss_values::{Application, BillStatus, Yuan};

use super::accounts::{self, AccountOption};
use super::home;

#[derive(Template)]
#[template(path = "portal/subscriber/product.html")]
struct ProductPage {
    p: Layout,
    product: CatalogueProduct,
    number: String,
    /// True if the buyer is not signed in.
    guest: bool,
    accounts: Vec<AccountOption>,
    /// The bill that was looked up and is due.
    bill: Option<BillResponse>,
    /// Input to restore after an error.
    input: CheckoutInput,
}

/// Prompts a guest for a phone number, which determines the products on offer.
#[derive(Template)]
#[template(path = "portal/subscriber/number.html")]
struct NumberPage {
    p: Layout,
    action: String,
    number: String,
}

/// Submitted checkout fields, without secrets.
#[derive(Default)]
pub(super) struct CheckoutInput {
    quantity: String,
    bill_number: String,
    recipient_name: String,
    recipient_phone: String,
    recipient_address: String,
    account_kind: String,
    by_sms: bool,
    /// Request id of the form, which makes resubmission idempotent.
    request_id: String,
}

impl CheckoutInput {
    pub(super) fn of(request: &PageRequest) -> Self {
        let field = |name: &str| request.form.get(name).to_owned();
        Self {
            quantity: field("quantity"),
            bill_number: field("bill_number"),
            recipient_name: field("recipient_name"),
            recipient_phone: field("recipient_phone"),
            recipient_address: field("recipient_address"),
            account_kind: field("account_kind"),
            by_sms: request.form.get("how") == "sms",
            request_id: String::new(),
        }
    }
}

pub(super) async fn show(request: PageRequest) -> Response {
    let number = home::number(&request);
    render(&request, &number, CheckoutInput::default(), None).await
}

/// Renders a product for `number`, with the previous input and error.
pub(super) async fn render(
    request: &PageRequest,
    number: &str,
    input: CheckoutInput,
    problem: Option<&ApiProblem>,
) -> Response {
    let guest = request.subscriber().is_none();
    let number_page = |error: Option<FormError>| {
        let action = format!("/products/{}", request.id());
        let status = if error.is_some() { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
        let p = Layout { error, ..request.layout(request.t("商品", "Shop"), &action) };
        request.render(status, &NumberPage { p, action, number: number.to_owned() })
    };
    if guest && number.is_empty() {
        return number_page(None);
    }
    let lookup = endpoints::catalogue(number).query(&[("explain", "true"), ("product_id", request.id())]);
    let found = match request.api().call(lookup).await {
        Ok(found) => found,
        Err(problem) => {
            let error = FormError::of(&problem, request.lang);
            return if guest && error.field == "msisdn" {
                number_page(Some(error))
            } else if error.field == "product_id" {
                request.not_found()
            } else {
                request.error_page(&problem)
            };
        }
    };
    let Some(product) = found.products.into_iter().find(|product| product.product_id.as_str() == request.id()) else {
        return match found.hidden.iter().flatten().find(|hidden| hidden.product.product_id.as_str() == request.id()) {
            Some(hidden) => {
                let text = request.t("该商品暂不支持在您当前所在地区购买。", hidden.reason.as_str());
                request.message(StatusCode::NOT_FOUND, text, &hidden.cause)
            }
            None => request.not_found(),
        };
    };
    let accounts = if let Some(msisdn) = request.subscriber() {
        // If the accounts are unavailable, checkout still reports account errors.
        let found = accounts::subscriber_of(request, msisdn).await;
        found.map(|found| AccountOption::of_subscriber(&found, &input.account_kind)).unwrap_or_default()
    } else {
        AccountOption::of_guest(&input.account_kind)
    };
    let mut input = input;
    if input.bill_number.is_empty() {
        request.query.get("bill").clone_into(&mut input.bill_number);
    }
    let bill = match input.bill_number.as_str() {
        "" => None,
        number if product.application == Application::BillPayment => Some(due(request, number, product.price).await),
        _ => None,
    };
    let mut p = request.layout(&product.title, &format!("/products/{}", product.product_id));
    if guest {
        p.other_language =
            format!("/products/{}?number={number}&lang={}", product.product_id, request.lang.other().code());
    }
    p.error = problem.map(|problem| FormError::of(problem, request.lang));
    let (bill, status) = match bill {
        Some(Err(error)) => {
            p.error = p.error.or(Some(error));
            (None, StatusCode::UNPROCESSABLE_ENTITY)
        }
        Some(Ok(bill)) => (Some(bill), status_of(problem)),
        None => (None, status_of(problem)),
    };
    p.keep_request_id(&request.form, problem);
    input.request_id.clone_from(&p.request_id);
    if input.quantity.is_empty() {
        "1".clone_into(&mut input.quantity);
    }
    request.render(status, &ProductPage { p, product, number: number.to_owned(), guest, accounts, bill, input })
}

/// Fetches the bill `number` from the merchant. Fails unless it is due and at most `price_max` yuan.
async fn due(request: &PageRequest, number: &str, price_max: Yuan) -> Result<BillResponse, FormError> {
    let found = request.api().call(endpoints::bill(request.id(), number)).await;
    let bill =
        found.map_err(|problem| FormError { field: "bill".to_owned(), ..FormError::of(&problem, request.lang) })?;
    let (text, code) = match bill.status {
        BillStatus::Due if bill.amount <= Some(price_max) => return Ok(bill),
        BillStatus::Due => (
            request.t(
                "账单金额超过单笔缴费上限，请通过其他方式缴费。",
                "This bill exceeds the per-payment limit. Please use another payment method.",
            ),
            "amount_out_of_range",
        ),
        BillStatus::Paid => (request.t("该账单已缴清。", "This bill has already been paid."), "bill_paid"),
        BillStatus::BeingPaid => {
            (request.t("该账单正在支付中。", "A payment for this bill is already in progress."), "bill_being_paid")
        }
        _ => (request.t("未查到该账单，请核对账单号。", "Bill not found. Please check the number."), "bill_not_found"),
    };
    Err(FormError::new("bill", text, code))
}
