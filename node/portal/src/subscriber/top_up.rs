//! Topping the virtual account up (充值): from the subscriber's own bank card, or by a recharge card.

use askama::Template;
use axum::http::StatusCode;
use mpss_channels::http::ApiProblem;
use serde_json::json;

use super::came_out::Came;
use crate::page::{CameOut, Page};
use crate::view::TopUp;
use crate::visit::{Shown, Visit};

/// An amount to begin with, in yuan.
const USUAL: &str = "100.00";

#[derive(Template)]
#[template(path = "portal/subscriber/top_up.html")]
struct Asked {
    p: Page,
    has_wallet: bool,
    has_card: bool,
    amount: String,
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&visit, None).await
}

async fn page(visit: &Visit, why: Option<&ApiProblem>) -> Shown {
    let msisdn = visit.must_be_subscriber()?;
    let accounts = visit.told(visit.accounts_of(msisdn).await)?;
    let has = |kind: &str| accounts.iter().any(|account| account.kind == kind && account.status != "closed");
    let (p, status) = visit.page_with(visit.t("充值", "Top up"), "/top-up", why);
    let amount = visit.form.said("amount").unwrap_or(USUAL).to_owned();
    Ok(visit.shows(status, &Asked { p, has_wallet: has("virtual"), has_card: has("bank"), amount }))
}

pub(super) async fn make(visit: Visit) -> Shown {
    let msisdn = visit.must_be_subscriber()?;
    let wallet = visit.told(visit.wallet().await)?.map(|account| account.account_id).unwrap_or_default();
    let form = &visit.form;
    let body = if form.get("method") == "recharge_card" {
        json!({ "method": "recharge_card", "card_pin": form.get("card_pin") })
    } else {
        let (amount, password) = (form.get("amount"), form.get("payment_password"));
        json!({ "method": "bank_card", "amount": amount, "payment_password": password })
    };
    let done = async {
        let key = visit.request_key(&msisdn.to_string())?;
        visit.api().post::<TopUp>(&["accounts", &wallet, "top-ups"], &key, Some(&body)).await
    };
    match done.await {
        Ok(top_up) => Ok(visit.goes_to(&format!("/top-ups/{}", top_up.top_up_id))),
        Err(why) => page(&visit, Some(&why)).await,
    }
}

pub(super) async fn result(visit: Visit) -> Shown {
    let number = visit.must_be_subscriber()?.to_string();
    let found = visit.api().get::<TopUp>(&["top-ups", visit.id()], &[]).await;
    let top_up = match found {
        Ok(top_up) if top_up.msisdn == number => top_up,
        Err(why) if why.status != 404 && why.status != 400 => return Ok(visit.refused(&why)),
        _ => return Ok(visit.nowhere()),
    };
    let p = visit.page(visit.t("充值", "Top up"), &format!("/top-ups/{}", top_up.top_up_id));
    let result = match top_up.status.as_str() {
        "credited" => CameOut::good(visit.t("充值成功", "Top-up successful")),
        "refused" => CameOut::bad(
            visit.t("充值未成功", "Top-up failed"),
            top_up.refused_because.as_deref().map(|code| p.because(code)),
        ),
        _ => CameOut::open(visit.lang),
    };
    let facts = vec![
        (visit.t("充值方式", "Method"), p.named(&top_up.method).to_owned()),
        (visit.t("时间", "Time"), p.when(&top_up.at)),
        (visit.t("交易单号", "Transaction ID"), top_up.top_up_id),
    ];
    let came = Came {
        p,
        result,
        status: top_up.status,
        amount: top_up.amount,
        facts,
        next: "/",
        next_name: visit.t("返回", "Back"),
        asks_code: false,
    };
    Ok(came.shown(&visit, StatusCode::OK))
}
