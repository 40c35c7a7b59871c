//! One product, and the form that buys it.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_channels::http::ApiProblem;

use crate::page::{Page, Trouble, status_of};
use crate::view::{Account, Bill, Goods, fen};
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "portal/subscriber/goods.html")]
struct Shown {
    p: Page,
    goods: Goods,
    number: String,
    /// The number has not signed in.
    guest: bool,
    accounts: Vec<Choice>,
    /// The bill that was looked up and is due.
    bill: Option<Bill>,
    /// Fields to fill in again after an error.
    filled: Filled,
}

/// Asks whose number it is, before goods are shown to somebody who came by a link.
#[derive(Template)]
#[template(path = "portal/subscriber/whose.html")]
struct Whose {
    p: Page,
    action: String,
    number: String,
}

/// An account that the buyer may choose. One that can not pay now is shown as what it is: whoever froze it must not find
/// another one charged in its place.
struct Choice {
    kind: String,
    balance: Option<String>,
    /// Its status, when it can not pay now.
    stopped: Option<String>,
    chosen: bool,
}

/// Submitted fields; no secret.
#[derive(Default)]
pub(super) struct Filled {
    quantity: String,
    bill_number: String,
    recipient_name: String,
    recipient_phone: String,
    recipient_address: String,
    account_kind: String,
    by_sms: bool,
    /// Taken with the form, so that a repetition stays one.
    request_id: String,
}

impl Filled {
    pub(super) fn of(visit: &Visit) -> Self {
        let field = |name: &str| visit.form.get(name).to_owned();
        Self {
            quantity: field("quantity"),
            bill_number: field("bill_number"),
            recipient_name: field("recipient_name"),
            recipient_phone: field("recipient_phone"),
            recipient_address: field("recipient_address"),
            account_kind: field("account_kind"),
            by_sms: visit.form.get("how") == "sms",
            request_id: String::new(),
        }
    }
}

pub(super) async fn show(visit: Visit) -> Response {
    let number = visit.number();
    page(&visit, &number, Filled::default(), None).await
}

/// The page of a product for `number`; with what was filled in and why it was not taken.
pub(super) async fn page(visit: &Visit, number: &str, filled: Filled, why: Option<&ApiProblem>) -> Response {
    let guest = visit.subscriber().is_none();
    let whose = |trouble: Option<Trouble>| {
        let action = format!("/goods/{}", visit.id());
        let status = if trouble.is_some() { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
        let p = Page { trouble, ..visit.page(visit.t("商品", "Shop"), &action) };
        visit.shows(status, &Whose { p, action, number: number.to_owned() })
    };
    if guest && number.is_empty() {
        return whose(None);
    }
    let found = match visit.catalogue(number, true).await {
        Ok(found) => found,
        Err(why) => {
            let trouble = Trouble::of(&why, visit.lang);
            return if guest && trouble.field == "msisdn" { whose(Some(trouble)) } else { visit.refused(&why) };
        }
    };
    let Some(goods) = found.products.into_iter().find(|goods| goods.product_id == visit.id()) else {
        return match found.hidden.iter().find(|hidden| hidden.product_id == visit.id()) {
            Some(hidden) => {
                let why = visit.t("该商品暂不支持在您当前所在地区购买。", hidden.reason.as_str());
                visit.message(StatusCode::NOT_FOUND, why, &hidden.because)
            }
            None => visit.nowhere(),
        };
    };
    let accounts = if let Some(msisdn) = visit.subscriber() {
        // Without them the purchase still says what is wrong with the account.
        let accounts = visit.accounts_of(msisdn).await.unwrap_or_default();
        let open = accounts.into_iter().filter(|account| account.status != "closed");
        let stopped = |status: String| (status != "active").then_some(status);
        open.map(|Account { kind, balance, status, .. }| (kind, balance, stopped(status))).collect::<Vec<_>>()
    } else {
        ["virtual", "communication", "bank"].map(|kind| (kind.to_owned(), None, None)).into()
    };
    let mut filled = filled;
    if filled.bill_number.is_empty() {
        visit.query.get("bill").clone_into(&mut filled.bill_number);
    }
    let bill = match filled.bill_number.as_str() {
        "" => None,
        number if goods.application == "bill_payment" => Some(due(visit, number, &goods.price).await),
        _ => None,
    };
    let usual = accounts.iter().any(|(kind, ..)| kind == "virtual").then_some("virtual");
    let usual = usual.or_else(|| accounts.first().map(|(kind, ..)| kind.as_str())).unwrap_or_default().to_owned();
    let wanted = if filled.account_kind.is_empty() { &usual } else { &filled.account_kind };
    let choice = |(kind, balance, stopped)| Choice { chosen: kind == *wanted, kind, balance, stopped };
    let accounts = accounts.into_iter().map(choice).collect();
    let mut p = visit.page(&goods.title, &format!("/goods/{}", goods.product_id));
    if guest {
        p.other_language = format!("/goods/{}?number={number}&lang={}", goods.product_id, visit.lang.other().word());
    }
    p.trouble = why.map(|why| Trouble::of(why, visit.lang));
    let (bill, status) = match bill {
        Some(Err(trouble)) => {
            p.trouble = p.trouble.or(Some(trouble));
            (None, StatusCode::UNPROCESSABLE_ENTITY)
        }
        Some(Ok(bill)) => (Some(bill), status_of(why)),
        None => (None, status_of(why)),
    };
    filled.request_id.clone_from(&p.request_id);
    if filled.quantity.is_empty() {
        "1".clone_into(&mut filled.quantity);
    }
    visit.shows(status, &Shown { p, goods, number: number.to_owned(), guest, accounts, bill, filled })
}

/// The bill with this number, as its SP has it now; or why it can not be paid. `price_max` is the most in yuan that one bill may be.
async fn due(visit: &Visit, number: &str, price_max: &str) -> Result<Bill, Trouble> {
    let found = visit.api().get::<Bill>(&["products", visit.id(), "bill"], &[("number", number)]).await;
    let bill = found.map_err(|why| Trouble { field: "bill".to_owned(), ..Trouble::of(&why, visit.lang) })?;
    let (text, code) = match bill.status.as_str() {
        "due" if fen(&bill.amount) <= fen(price_max) => return Ok(bill),
        "due" => (
            visit.t(
                "账单金额超过单笔缴费上限，请通过其他方式缴费。",
                "This bill exceeds the per-payment limit. Please use another payment method.",
            ),
            "amount_out_of_range",
        ),
        "paid" => (visit.t("该账单已缴清。", "This bill has already been paid."), "bill_paid"),
        "being_paid" => {
            (visit.t("该账单正在支付中。", "A payment for this bill is already in progress."), "bill_being_paid")
        }
        _ => (visit.t("未查到该账单，请核对账单号。", "Bill not found. Please check the number."), "bill_not_found"),
    };
    Err(Trouble::new("bill", text, code))
}
