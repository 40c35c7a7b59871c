//! Binding a bank card (绑卡): the bank is asked, and the code of its text opens the account.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_channels::http::ApiProblem;
use serde_json::json;

use super::came_out::Came;
use crate::page::{CameOut, Page};
use crate::view::{Anything, BindingRequest};
use crate::visit::{Shown, Visit};

/// Banks by the institution code of their head office (GB/T 8-digit code of the card network).
const BANKS: [(&str, &str, &str); 6] = [
    ("01020000", "中国工商银行", "ICBC"),
    ("01030000", "中国农业银行", "Agricultural Bank of China"),
    ("01040000", "中国银行", "Bank of China"),
    ("01050000", "中国建设银行", "China Construction Bank"),
    ("03010000", "交通银行", "Bank of Communications"),
    ("03080000", "招商银行", "China Merchants Bank"),
];

#[derive(Template)]
#[template(path = "portal/subscriber/bind.html")]
struct Asked {
    p: Page,
    banks: Vec<(&'static str, &'static str)>,
    bank: String,
}

pub(super) async fn show(visit: Visit) -> Shown {
    visit.must_be_subscriber()?;
    Ok(page(&visit, None))
}

fn page(visit: &Visit, why: Option<&ApiProblem>) -> Response {
    let (p, status) = visit.page_with(visit.t("绑定银行卡", "Link a bank card"), "/bind", why);
    let banks = BANKS.iter().map(|(code, zh, en)| (*code, visit.t(*zh, *en))).collect();
    visit.shows(status, &Asked { p, banks, bank: visit.form.get("bank").to_owned() })
}

pub(super) async fn ask(visit: Visit) -> Shown {
    let number = visit.must_be_subscriber()?.to_string();
    let card = visit.form.get("card_number");
    let done = async {
        let body = json!({ "msisdn": number, "bank": visit.form.get("bank"), "card_number": card });
        visit.api().post::<BindingRequest>(&["bindings"], &visit.request_key(&number)?, Some(&body)).await
    };
    match done.await {
        Ok(asked) => Ok(visit.goes_to(&format!("/bindings/{}", asked.wish_id))),
        Err(why) => Ok(page(&visit, Some(&why))),
    }
}

pub(super) async fn result(visit: Visit) -> Shown {
    let number = visit.must_be_subscriber()?.to_string();
    let found = visit.api().get::<BindingRequest>(&["bindings", visit.id()], &[]).await;
    let asked = match found {
        Ok(asked) if asked.msisdn == number => asked,
        Err(why) if why.status != 404 && why.status != 400 => return Ok(visit.refused(&why)),
        _ => return Ok(visit.nowhere()),
    };
    let p = visit.page(visit.t("绑定银行卡", "Link a bank card"), &format!("/bindings/{}", asked.wish_id));
    let result = match asked.status.as_str() {
        "bound" => CameOut { mark: "ask", why: None, ..CameOut::open(visit.lang) }
            .titled(visit.t("银行已确认", "Confirmed by your bank")),
        "refused" | "lapsed" => CameOut::bad(
            visit.t("绑定未成功", "Card not linked"),
            asked.refused_because.as_deref().map(|why| p.named(why).to_owned()),
        ),
        _ => CameOut::open(visit.lang).titled(visit.t("等待银行确认", "Waiting for your bank")),
    };
    let bank = BANKS.iter().find(|(code, ..)| *code == asked.bank);
    let bank = bank.map_or(asked.bank.as_str(), |(_, zh, en)| visit.t(*zh, *en)).to_owned();
    let facts = vec![
        (visit.t("银行", "Bank"), bank),
        (visit.t("卡号", "Card number"), format!("**** {}", asked.card_last_four)),
    ];
    let asks_code = asked.status == "bound";
    let (next, next_name) = ("/accounts", visit.t("返回", "Back"));
    let came = Came { p, result, status: asked.status, amount: None, facts, next, next_name, asks_code };
    Ok(came.shown(&visit, StatusCode::OK))
}

pub(super) async fn confirm(visit: Visit) -> Shown {
    let number = visit.must_be_subscriber()?.to_string();
    let form = &visit.form;
    let done = async {
        let password = form.get("payment_password");
        let body = json!({ "msisdn": number, "code": form.get("code"), "payment_password": password });
        visit.api().post::<Anything>(&["bindings", "confirm"], &visit.request_key(&number)?, Some(&body)).await
    };
    match done.await {
        Ok(Anything {}) => Ok(visit.goes_to("/accounts")),
        Err(why) => {
            let (p, status) = visit.page_with(visit.t("绑定银行卡", "Link a bank card"), "/accounts", Some(&why));
            let result = CameOut { mark: "ask", why: None, ..CameOut::open(visit.lang) }
                .titled(visit.t("银行已确认", "Confirmed by your bank"));
            let (next, next_name) = ("/accounts", visit.t("返回", "Back"));
            let status_name = "bound".to_owned();
            let came = Came {
                p,
                result,
                status: status_name,
                amount: None,
                facts: Vec::new(),
                next,
                next_name,
                asks_code: true,
            };
            Ok(came.shown(&visit, status))
        }
    }
}
