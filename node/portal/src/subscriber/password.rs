//! A new payment password, which is one for all accounts of the subscriber (改密).

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::json;

use crate::page::{Page, Trouble, status_of};
use crate::session::Who;
use crate::view::Anything;
use crate::visit::{Shown, Visit};

#[derive(Template)]
#[template(path = "portal/subscriber/password.html")]
struct Password {
    p: Page,
    /// Names and labels of the fields for the new one.
    fields: [(&'static str, &'static str); 2],
}

pub(super) async fn show(visit: Visit) -> Shown {
    visit.must_be_subscriber()?;
    Ok(page(&visit, StatusCode::OK, None))
}

fn page(visit: &Visit, status: StatusCode, trouble: Option<Trouble>) -> Response {
    let p = Page { trouble, ..visit.page(visit.t("修改支付密码", "Change payment password"), "/password") };
    let fields = [
        ("new_payment_password", visit.t("新支付密码（6位数字）", "New payment password (6 digits)")),
        ("again", visit.t("再次输入新支付密码", "Confirm new payment password")),
    ];
    visit.shows(status, &Password { p, fields })
}

pub(super) async fn change(mut visit: Visit) -> Shown {
    let msisdn = visit.must_be_subscriber()?;
    let (old, new) = (visit.form.get("payment_password"), visit.form.get("new_payment_password"));
    if new != visit.form.get("again") {
        let trouble = Trouble::new(
            "again",
            visit.t("两次输入的新密码不一致。", "The passwords don't match."),
            "passwords_differ",
        );
        return Ok(page(&visit, StatusCode::UNPROCESSABLE_ENTITY, Some(trouble)));
    }
    let done = async {
        let accounts = visit.accounts_of(msisdn).await?;
        let any = accounts.iter().find(|account| account.status != "closed");
        let account = any.map_or("", |account| &account.account_id);
        let key = visit.request_key(&msisdn.to_string())?;
        let body = json!({ "payment_password": old, "new_payment_password": new });
        visit.api().patch::<Anything>(&["accounts", account], &key, &body).await?;
        // It has ended all sessions of the subscriber, and this one is to go on.
        visit.api().sign_in(&msisdn.to_string(), new).await
    };
    match done.await {
        Ok((msisdn, password)) => {
            visit.begin_session(Who::Subscriber { msisdn: msisdn.number(), password });
            Ok(visit.goes_to("/accounts"))
        }
        Err(why) => {
            let status = status_of(Some(&why));
            Ok(page(&visit, status, Some(Trouble::of(&why, visit.lang))))
        }
    }
}
