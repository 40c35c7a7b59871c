//! Changes the payment password (改密), which all accounts of a subscriber share.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_client::{ChangeAccountRequest, endpoints};
use mpss_pages::layout::{FormError, Layout, status_of};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::session::Identity;
use mpss_values::AccountStatus;

use super::accounts;

#[derive(Template)]
#[template(path = "portal/subscriber/password.html")]
struct Password {
    p: Layout,
    /// Names and labels of the new-password fields.
    fields: [(&'static str, &'static str); 2],
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    Ok(render(&request, StatusCode::OK, None))
}

fn render(request: &PageRequest, status: StatusCode, error: Option<FormError>) -> Response {
    let p = Layout { error, ..request.layout(request.t("修改支付密码", "Change payment password"), "/password") };
    let fields = [
        ("new_payment_password", request.t("新支付密码（6位数字）", "New payment password (6 digits)")),
        ("again", request.t("再次输入新支付密码", "Confirm new payment password")),
    ];
    request.render(status, &Password { p, fields })
}

pub(super) async fn change(mut request: PageRequest) -> PageResult {
    let msisdn = request.require_subscriber()?;
    let (old, new) = (request.form.get("payment_password"), request.form.get("new_payment_password"));
    if new != request.form.get("again") {
        let error = FormError::new(
            "again",
            request.t("两次输入的新密码不一致。", "The passwords don't match."),
            "passwords_differ",
        );
        return Ok(render(&request, StatusCode::UNPROCESSABLE_ENTITY, Some(error)));
    }
    let done = async {
        let accounts = accounts::accounts_of(&request, msisdn).await?;
        let any = accounts.iter().find(|account| account.status != AccountStatus::Closed);
        let account = any.map_or("", |account| &account.account_id);
        let key = request.idempotency_key(&msisdn.to_string())?;
        let (payment_password, new_payment_password) = (old.into(), Some(new.into()));
        let body = ChangeAccountRequest { payment_password, new_payment_password, ..Default::default() };
        request.api().call(endpoints::change_account(account, &body).with_key(key)).await?;
        // The change revoked all sessions, so this browser signs in again.
        request.api().sign_in(&msisdn.to_string(), new).await
    };
    match done.await {
        Ok((msisdn, version)) => {
            request.begin_session(Identity::Subscriber { msisdn: msisdn.number(), version });
            Ok(request.redirect("/accounts"))
        }
        Err(problem) => {
            let status = status_of(Some(&problem));
            Ok(render(&request, status, Some(FormError::of(&problem, request.lang))))
        }
    }
}
