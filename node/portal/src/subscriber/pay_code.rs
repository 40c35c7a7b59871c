//! One-time payment codes (付费码): shown as a picture and as digits, to machines that sell.

use askama::Template;
use mpss_channels::http::ApiProblem;
use serde_json::json;

use crate::page::Page;
use crate::view::PaymentCode;
use crate::visit::{Shown, Visit};

/// What a code pays at most when nothing else is said, in yuan.
const USUAL: &str = "100.00";

#[derive(Template)]
#[template(path = "portal/subscriber/pay_code.html")]
struct PayCode {
    p: Page,
    has_wallet: bool,
    amount: String,
    code: Option<PaymentCode>,
}

pub(super) async fn show(visit: Visit) -> Shown {
    visit.must_be_subscriber()?;
    page(&visit, None, None).await
}

async fn page(visit: &Visit, code: Option<PaymentCode>, why: Option<&ApiProblem>) -> Shown {
    let has_wallet = code.is_some() || visit.told(visit.wallet().await)?.is_some();
    let (p, status) = visit.page_with(visit.t("付款码", "Payment code"), "/pay-code", why);
    let amount = visit.form.said("amount").unwrap_or(USUAL).to_owned();
    Ok(visit.shows(status, &PayCode { p, has_wallet, amount, code }))
}

/// Shows a new code. The answer to the form is the page itself: a secret has no address.
pub(super) async fn issue(visit: Visit) -> Shown {
    let msisdn = visit.must_be_subscriber()?;
    let wallet = visit.told(visit.wallet().await)?.map(|account| account.account_id).unwrap_or_default();
    let done = async {
        let body =
            json!({ "payment_password": visit.form.get("payment_password"), "amount": visit.form.get("amount") });
        let key = visit.request_key(&msisdn.to_string())?;
        visit.api().post::<PaymentCode>(&["accounts", &wallet, "payment-codes"], &key, Some(&body)).await
    };
    match done.await {
        Ok(code) => page(&visit, Some(code), None).await,
        Err(why) => page(&visit, None, Some(&why)).await,
    }
}
