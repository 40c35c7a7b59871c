//! Sign-in of subscribers with number and payment password; and sign-out.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_channels::intake::EdgeCode;

use crate::page::{Page, Trouble};
use crate::session::Who;
use crate::visit::{Area, Visit};

#[derive(Template)]
#[template(path = "portal/subscriber/sign_in.html")]
struct Shown {
    p: Page,
    msisdn: String,
}

pub(super) async fn show(visit: Visit) -> Response {
    if visit.subscriber().is_some() {
        return visit.goes_to("/");
    }
    page(&visit, StatusCode::OK, None)
}

fn page(visit: &Visit, status: StatusCode, why: Option<Trouble>) -> Response {
    let mut p = visit.page(visit.t("登录", "Sign in"), "/sign-in");
    p.trouble = why;
    visit.shows(status, &Shown { p, msisdn: visit.form.get("msisdn").to_owned() })
}

pub(super) async fn judge(mut visit: Visit) -> Response {
    match proved(&visit).await {
        Ok((msisdn, password)) => {
            visit.begin_session(Who::Subscriber { msisdn, password });
            visit.goes_to("/")
        }
        Err(why) => {
            let status = match why.code.as_str() {
                "password_locked" | "too_many_requests" => StatusCode::TOO_MANY_REQUESTS,
                // Nobody has judged the password: callers may try again.
                _ if why.status >= 500 => StatusCode::from_u16(why.status).unwrap_or(StatusCode::SERVICE_UNAVAILABLE),
                _ => StatusCode::UNPROCESSABLE_ENTITY,
            };
            page(&visit, status, Some(trouble(&visit, &why)))
        }
    }
}

/// The number that is proved, and the version of its password.
async fn proved(visit: &Visit) -> Result<(u64, u32), ApiProblem> {
    let (portal, form) = (&visit.portal, &visit.form);
    // Payment passwords are counted by number in the log; this is about one who tries many numbers.
    if !portal.from.begin(&visit.address, portal.context.seams.clock.monotonic()) {
        return Err(EdgeCode::TooManyRequests.into());
    }
    let done = portal.api.sign_in(&form.number("msisdn"), form.get("payment_password")).await;
    // Only a wrong password, or one for nobody, is an attempt at guessing.
    let guessed =
        |why: &ApiProblem| matches!(why.code.as_str(), "wrong_password" | "account_not_found" | "password_locked");
    if !done.as_ref().is_err_and(guessed) {
        portal.from.forgive(&visit.address);
    }
    done.map(|(msisdn, password)| (msisdn.number(), password))
}

fn trouble(visit: &Visit, why: &ApiProblem) -> Trouble {
    let blame = |field: &str, text: &str, code: &str| Trouble {
        field: field.to_owned(),
        text: text.to_owned(),
        code: code.to_owned(),
    };
    match why.code.as_str() {
        // Who is a subscriber is nobody's business.
        "wrong_password" | "account_not_found" => blame("payment_password", visit.t("手机号码或支付密码错误。", "Incorrect phone number or payment password."), "wrong_password"),
        "not_home" => blame("msisdn", visit.t("该号码为外省号码，无需登录即可购买商品。账户和交易明细请到归属省门户查询。", "This number is registered in another province. You can buy here without signing in; to see your accounts and transactions, use your home province's site."), "not_home"),
        "too_many_requests" => blame("", visit.t("尝试次数过多，请稍后再试。", "Too many attempts. Please try again later."), "too_many_requests"),
        _ => Trouble::of(why, visit.lang),
    }
}

pub(crate) async fn end(mut visit: Visit) -> Response {
    let back = if visit.area == Area::People { "/people/sign-in" } else { "/" };
    visit.end_session();
    visit.goes_to(back)
}
