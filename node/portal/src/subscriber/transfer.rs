//! Transfers to another phone (手机转账): whom and how much, then the question, then the password.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_channels::intake::field;
use mpss_core::amount::parse_amount;
use serde_json::json;

use super::came_out::Came;
use crate::page::{CameOut, Page, Trouble};
use crate::view::{Belonging, Transfer};
use crate::visit::{Shown, Visit};

#[derive(Template)]
#[template(path = "portal/subscriber/transfer.html")]
struct Asked {
    p: Page,
    /// As it was typed.
    number: String,
    amount: String,
    /// Whom it goes to, once number and amount are good: the page asks for the password then.
    payee: Option<Payee>,
}

struct Payee {
    msisdn: String,
    province: String,
}

pub(super) async fn show(visit: Visit) -> Shown {
    visit.must_be_subscriber()?;
    if visit.query.said("payee_msisdn").is_none() {
        let p = visit.page(visit.t("转账", "Transfer"), "/transfer");
        let asked = Asked { p, number: String::new(), amount: String::new(), payee: None };
        return Ok(visit.shows(StatusCode::OK, &asked));
    }
    let (number, amount) = (visit.query.number("payee_msisdn"), visit.query.get("amount").to_owned());
    Ok(question(&visit, number, amount, None).await)
}

/// Asks whether it is to be done; or says what is wrong with number or amount.
async fn question(visit: &Visit, number: String, amount: String, why: Option<&ApiProblem>) -> Response {
    let (mut p, mut status) = visit.page_with(visit.t("转账", "Transfer"), "/transfer", why);
    let payee = match payee(visit, &number, &amount).await {
        Ok(payee) => Some(payee),
        Err(trouble) => {
            status = StatusCode::UNPROCESSABLE_ENTITY;
            p.trouble = p.trouble.or(Some(trouble));
            None
        }
    };
    visit.shows(status, &Asked { p, number, amount, payee })
}

async fn payee(visit: &Visit, number: &str, amount: &str) -> Result<Payee, Trouble> {
    let of = |field: &str, why: ApiProblem| Trouble { field: field.to_owned(), ..Trouble::of(&why, visit.lang) };
    let msisdn = field::msisdn("payee_msisdn", number).map_err(|problem| of("payee_msisdn", problem.into()))?;
    if !parse_amount(amount).is_ok_and(|money| money.is_positive()) {
        return Err(Trouble::new(
            "amount",
            visit.t("请输入正确的金额，如 20.00。", "Enter an amount such as 20.00."),
            "invalid_amount",
        ));
    }
    let found = visit.api().get::<Belonging>(&["number-plan", &msisdn.to_string()], &[]).await;
    let belonging = found.map_err(|why| of("payee_msisdn", why))?;
    Ok(Payee { msisdn: msisdn.to_string(), province: visit.province_name(&belonging.home_province) })
}

pub(super) async fn make(visit: Visit) -> Shown {
    let payer = visit.must_be_subscriber()?.to_string();
    let (number, amount) = (visit.form.number("payee_msisdn"), visit.form.get("amount").to_owned());
    let done = async {
        let body = json!({
            "payer_msisdn": payer, "payee_msisdn": number, "amount": amount,
            "payment_password": visit.form.get("payment_password"),
        });
        visit.api().post::<Transfer>(&["transfers"], &visit.request_key(&payer)?, Some(&body)).await
    };
    match done.await {
        Ok(transfer) => Ok(visit.goes_to(&format!("/transfers/{}", transfer.transfer_id))),
        Err(why) => Ok(question(&visit, number, amount, Some(&why)).await),
    }
}

pub(super) async fn result(visit: Visit) -> Shown {
    let payer = visit.must_be_subscriber()?.to_string();
    let found = visit.api().get::<Transfer>(&["transfers", visit.id()], &[]).await;
    let transfer = match found {
        Ok(transfer) if transfer.payer_msisdn == payer => transfer,
        Err(why) if why.status != 404 && why.status != 400 => return Ok(visit.refused(&why)),
        _ => return Ok(visit.nowhere()),
    };
    let p = visit.page(visit.t("转账", "Transfer"), &format!("/transfers/{}", transfer.transfer_id));
    let result = match transfer.status.as_str() {
        "completed" => CameOut::good(visit.t("转账成功", "Transfer successful")),
        "returned" => {
            let why = transfer.returned_because.as_deref().map(|code| p.because(code));
            CameOut::returned(visit.t("转账未成功，款项已退回", "Transfer failed; money returned"), why)
        }
        _ => CameOut::open(visit.lang),
    };
    let facts = vec![
        (visit.t("收款人手机号码", "Recipient's phone number"), transfer.payee_msisdn),
        (visit.t("时间", "Time"), p.when(&transfer.at)),
        (visit.t("交易单号", "Transaction ID"), transfer.transfer_id),
    ];
    let came = Came {
        p,
        result,
        status: transfer.status,
        amount: Some(transfer.amount),
        facts,
        next: "/",
        next_name: visit.t("返回", "Back"),
        asks_code: false,
    };
    Ok(came.shown(&visit, StatusCode::OK))
}
