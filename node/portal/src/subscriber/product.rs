//! The checkout of a product. It fits one screen of a phone, and its button shows the amount that it pays.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{BillResponse, CatalogueProduct, CatalogueResponse, endpoints};
use mpss_domain::ProductId;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::pin_cards::reservation::CARDS_PER_ORDER_MAX;
use mpss_http::validation::field::QUANTITY_MAX;
use mpss_pages::form::Fields;
use mpss_pages::layout::{FormError, Layout, status_of};
use mpss_pages::request::PageRequest;
use mpss_values::{Application, BillStatus, Yuan};

use super::payment_methods::{Charge, PaymentMethods};
use super::{accounts, shop};

/// The fields whose input the form keeps after an error.
const KEPT: [&str; 3] = ["recipient_name", "recipient_phone", "recipient_address"];

#[derive(Template)]
#[template(path = "portal/subscriber/product.html")]
struct ProductPage {
    p: Layout,
    product: CatalogueProduct,
    /// The buyer's number, if the buyer is not signed in.
    guest: Option<String>,
    methods: PaymentMethods,
    bill_number: String,
    /// The bill that was looked up and is due.
    bill: Option<BillResponse>,
    quantity: u32,
    quantity_max: u32,
    total: Yuan,
    /// True if an SMS code can replace the password.
    offers_sms: bool,
    /// The submitted values of [`KEPT`].
    input: Fields,
}

impl ProductPage {
    /// Returns the URL of this page with one unit more or less, unless that quantity is not sold.
    fn step(&self, change: i32) -> Option<String> {
        let quantity =
            self.quantity.checked_add_signed(change).filter(|next| (1..=self.quantity_max).contains(next))?;
        let number = self.guest.as_ref().map(|number| format!("&number={number}")).unwrap_or_default();
        Some(format!("{}?quantity={quantity}{number}", self.p.here))
    }
}

/// Prompts a guest for a phone number, which determines the products on offer.
#[derive(Template)]
#[template(path = "portal/subscriber/number.html")]
struct NumberPage {
    p: Layout,
    number: String,
}

pub(super) async fn show(request: PageRequest) -> Response {
    render(&request, &shop::number(&request), None).await
}

/// Renders the checkout for `number`, with the input and the error of a submitted form.
pub(super) async fn render(request: &PageRequest, number: &str, problem: Option<&ApiProblem>) -> Response {
    let (product, home) = match Box::pin(find(request, number)).await {
        Ok(found) => found,
        // A failure to read the page must not hide that the payment may have been made.
        Err(page) => {
            return problem.filter(|problem| problem.status >= 500).map_or(page, |lost| request.error_page(lost));
        }
    };
    let path = format!("/products/{}", product.product_id);
    let (mut p, mut status) = request.layout_with_error(&product.title, &path, problem);
    let guest = request.subscriber().is_none().then(|| number.to_owned());
    if guest.is_some() && problem.is_some() {
        p.other_language = format!("{path}?number={number}&lang={}", request.lang.other().code());
    }
    let is_bill = product.application == Application::BillPayment;
    let bill_number = request.form.non_empty("bill_number").unwrap_or_else(|| request.query.get("bill")).to_owned();
    let bill = if is_bill && !bill_number.is_empty() {
        due(request, &bill_number, product.price).await.map(Some)
    } else {
        Ok(None)
    };
    let quantity_max = quantity_max(&product);
    let quantity = quantity(request, quantity_max);
    if let Some(error) = bill.as_ref().err().or(quantity.as_ref().err()) {
        // The input explains the error better than the API does, unless the outcome is unknown.
        if problem.is_none_or(|problem| problem.field.as_deref() == Some("quantity")) {
            p.error = Some(error.clone());
        }
        status = problem.map_or(StatusCode::UNPROCESSABLE_ENTITY, |_| status_of(problem));
    }
    let bill = bill.unwrap_or_default();
    let quantity = quantity.unwrap_or(1);
    let price = bill.as_ref().and_then(|bill| bill.amount).unwrap_or(product.price);
    let total = price.0.checked_mul(quantity).map_or(price, Yuan);
    let subscriber = match request.subscriber() {
        // If the accounts are unavailable, the purchase still reports their errors.
        Some(msisdn) => accounts::subscriber_of(request, msisdn).await.ok(),
        None => None,
    };
    let charge = if is_bill { Charge::Bill(total) } else { Charge::Purchase(total) };
    let page = ProductPage {
        p,
        guest,
        methods: PaymentMethods::of(request, subscriber.as_ref(), charge),
        bill_number,
        bill,
        quantity,
        quantity_max,
        total,
        offers_sms: offers_sms(request, &product, &home, total),
        input: KEPT.into_iter().map(|name| (name.to_owned(), request.form.get(name).to_owned())).collect(),
        product,
    };
    request.render(status, &page)
}

/// Returns the product in the path and the buyer's home province, or the page to show instead.
async fn find(request: &PageRequest, number: &str) -> Result<(CatalogueProduct, mpss_values::ProvinceId), Response> {
    let Ok(id) = request.id().parse::<ProductId>() else { return Err(request.not_found()) };
    let is_guest = request.subscriber().is_none();
    let number_page = |error: Option<FormError>| {
        let status = if error.is_some() { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
        let p = Layout { error, ..request.layout(request.t("商城", "Shop"), &format!("/products/{id}")) };
        request.render(status, &NumberPage { p, number: number.to_owned() })
    };
    if is_guest && number.is_empty() {
        return Err(number_page(None));
    }
    let here = request.portal.province();
    let is_remote = id.province().is_some_and(|province| province != here && !province.is_national());
    // Only another province's product depends on the location, so only its page waits for the network.
    let lookup = endpoints::catalogue(number)
        .query(&[("explain", "true"), ("product_id", request.id())])
        .optional_query("location", (!is_remote).then(|| here.to_string()).as_deref());
    let found = request.api().call(lookup).await.map_err(|problem| match FormError::of(&problem, request.lang) {
        error if is_guest && error.field == "msisdn" => number_page(Some(error)),
        _ => request.error_page(&problem),
    });
    let CatalogueResponse { mut products, hidden, home_province, complete, .. } = found?;
    if let Some(product) = products.pop() {
        return Ok((product, home_province));
    }
    if is_remote && !is_guest && !complete {
        let text = request
            .t("暂时无法获取该省的商品，请稍后再试。", "That province is not responding. Please try again later.");
        return Err(request.message(StatusCode::SERVICE_UNAVAILABLE, text, "unavailable"));
    }
    let hidden = hidden.unwrap_or_default().pop();
    let cause = hidden.as_ref().map_or(if is_remote { "not_visiting" } else { "" }, |hidden| &hidden.cause);
    let text = match cause {
        "" => return Err(request.not_found()),
        "visitors_only" => {
            request.t("该商品仅向外省漫游用户销售。", "This product is sold only to visitors from other provinces.")
        }
        "not_home_subscriber" => {
            request.t("该商品仅向本省用户销售。", "This product is sold only to this province's subscribers.")
        }
        "not_visiting" => request.t(
            "该商品已下架，或您当前不在销售该商品的省份。",
            "This product is no longer on sale, or you are not in the province that sells it.",
        ),
        _ => request.t("该商品暂不可购买。", "This product is not available at the moment."),
    };
    Err(request.message(StatusCode::NOT_FOUND, text, cause))
}

fn quantity_max(product: &CatalogueProduct) -> u32 {
    match product.application {
        Application::BillPayment => 1,
        _ if product.open_amount || product.price == Yuan::ZERO => 1,
        Application::CardSale => CARDS_PER_ORDER_MAX,
        _ => QUANTITY_MAX,
    }
}

/// Returns the quantity of the submitted form or of the URL.
fn quantity(request: &PageRequest, max: u32) -> Result<u32, FormError> {
    let text = request.form.non_empty("quantity").or_else(|| request.query.non_empty("quantity")).unwrap_or("1");
    text.parse().ok().filter(|quantity| (1..=max).contains(quantity)).ok_or_else(|| {
        let text = request.t(format!("数量须为1至{max}的整数。"), format!("Enter a quantity from 1 to {max}."));
        FormError::new("quantity", &text, "out_of_range")
    })
}

/// Returns `false` if an order that is confirmed only by SMS would be refused. A visitor's would disclose the location.
fn offers_sms(request: &PageRequest, product: &CatalogueProduct, home: &mpss_values::ProvinceId, total: Yuan) -> bool {
    let needs_password = request.policies(|policies| policies.compliance().step_up.needs_two_factors(total.0, total.0));
    !needs_password
        && !matches!(product.application, Application::BillPayment | Application::Shopping)
        && (product.province == *home || product.province.value().is_national())
}

/// Fetches the bill `number` from the merchant. Fails unless it is due and at most `price_max` yuan.
async fn due(request: &PageRequest, number: &str, price_max: Yuan) -> Result<BillResponse, FormError> {
    let found = request.api().call(endpoints::bill(request.id(), number)).await;
    let of_bill = |problem| FormError::of(&ApiProblem { field: Some("bill".to_owned()), ..problem }, request.lang);
    let bill = found.map_err(of_bill)?;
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
