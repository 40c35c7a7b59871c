//! The payment page that a merchant's printed sign (收款码) opens.
//!
//! A visitor from another province cannot sign in here, so the page also takes a phone number with the password.

use askama::Template;
use mpss_api::ApiProblem;
use mpss_client::compliance::tills::{self, SignPaymentRequest, SignResponse};
use mpss_client::endpoints;
use mpss_http::ErrorCode;
use mpss_http::validation::field;
use mpss_pages::layout::Layout;
use mpss_pages::request::{PageRequest, PageResult, next_query};
use mpss_pages::session::Identity;

use super::accounts;
use super::payment_methods::{Charge, PaymentMethods};

#[derive(Template)]
#[template(path = "portal/subscriber/printed_sign.html")]
struct SignPage {
    p: Layout,
    sign: SignResponse,
    /// The URL of the sign-in that returns here; `None` for a subscriber who is signed in.
    sign_in: Option<String>,
    /// The number that a guest has entered.
    number: String,
    amount: String,
    /// True if the payment has exceeded a limit that depends on the real-name tier.
    is_above_tier_limit: bool,
    methods: PaymentMethods,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&request, None).await
}

async fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    let (number, mut call) = (request.form.number("msisdn"), tills::sign(request.id()));
    // A visitor buys another product, which may have another price.
    if !number.is_empty()
        && let Ok(lookup) = request.api().call(endpoints::number_lookup(&number)).await
    {
        call = call.query(&[("home", lookup.home_province.as_str())]);
    }
    let sign = match request.api().call(call).await {
        Ok(sign) => sign,
        Err(problem) if problem.status == 400 => return Ok(request.not_found()),
        Err(problem) => return Err(request.error_page(&problem).into()),
    };
    let subscriber = match request.subscriber() {
        Some(msisdn) => Some(request.or_error_page(accounts::subscriber_of(request, msisdn).await)?),
        None => None,
    };
    let charge = if sign.fixed_price { Charge::Purchase(sign.price) } else { Charge::Unknown };
    let methods = PaymentMethods::of(request, subscriber.as_ref(), charge);
    let path = format!("/pay/{}", sign.terminal_id);
    let (mut p, status) = request.layout_with_error(request.t("向商户付款", "Pay a merchant"), &path, problem);
    let code = problem.map_or("", |problem| problem.code.as_str());
    let is_above_tier_limit = matches!(code, "per_payment_limit_exceeded" | "daily_limit_exceeded");
    // Other forms have a fixed price, and show a limit under the account.
    let concerns_amount = is_above_tier_limit
        || matches!(code, "automatic_limit_exceeded" | "sign_limit_exceeded" | "amount_above_price");
    if concerns_amount && let Some(error) = p.error.as_mut() {
        "amount".clone_into(&mut error.field);
    }
    let sign_in = request.subscriber().is_none().then(|| format!("/sign-in?{}", next_query(&path)));
    let amount = request.form.get("amount").to_owned();
    Ok(request.render(status, &SignPage { p, sign, sign_in, number, amount, is_above_tier_limit, methods }))
}

pub(super) async fn pay(mut request: PageRequest) -> PageResult {
    match place_order(&request).await {
        Ok((msisdn, order)) => {
            let path = format!("/orders/{order}");
            if request.subscriber().is_none() {
                request.begin_session(Identity::Buyer { msisdn, order, authenticated: true });
            }
            Ok(request.redirect(&path))
        }
        // A failure to read the page must not hide that the payment may have been made.
        Err(problem) => render(&request, Some(&problem)).await.map_err(|_| request.error_page(&problem).into()),
    }
}

/// Returns the buyer's number and the id of the order.
async fn place_order(request: &PageRequest) -> Result<(u64, String), ApiProblem> {
    let form = &request.form;
    let msisdn = match request.subscriber() {
        Some(msisdn) => msisdn,
        None => field::msisdn("msisdn", &form.number("msisdn"))?,
    };
    let number = msisdn.to_string();
    let payment = SignPaymentRequest {
        msisdn: number.as_str().into(),
        amount: form.get("amount").into(),
        payment_password: form.get("payment_password").into(),
        account_kind: form.non_empty("account_kind").map(Into::into),
    };
    let call = tills::pay_at_sign(request.id(), &payment).with_key(request.idempotency_key(&number)?);
    let sale = request.api().call(call).await?;
    Ok((msisdn.number(), sale.order_id.ok_or(ErrorCode::OutcomeUnknown)?.to_string()))
}
