//! Subscriber sign-in with phone number and payment password, and sign-out.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::endpoints;
use mpss_pages::layout::{FormError, Layout};
use mpss_pages::request::{PageRequest, PageResult, next_query};
use mpss_pages::session::Identity;

use super::agreement;
use super::shop::HomeProvince;

#[derive(Template)]
#[template(path = "portal/subscriber/sign_in.html")]
struct SignInPage {
    p: Layout,
    msisdn: String,
    /// The page that follows the sign-in.
    next: String,
    /// The home of a number that cannot sign in here.
    home: Option<HomeProvince>,
}

impl SignInPage {
    /// Returns the entered number, for a URL.
    fn number(&self) -> String {
        mpss_http::percent::encoded(&self.msisdn)
    }
}

pub(super) async fn show(request: PageRequest) -> Response {
    if request.subscriber().is_some() {
        return request.redirect(request.next_page().unwrap_or("/"));
    }
    form(&request, request.next_page(), StatusCode::OK, None)
}

/// Renders the sign-in form, which leads to `next`.
pub(crate) fn form(
    request: &PageRequest,
    next: Option<&str>,
    status: StatusCode,
    error: Option<FormError>,
) -> Response {
    request.render(status, &page(request, next, error))
}

fn page(request: &PageRequest, next: Option<&str>, error: Option<FormError>) -> SignInPage {
    let mut p = request.layout(request.t("登录", "Sign in"), "/sign-in");
    p.error = error;
    let next = next.unwrap_or("/").to_owned();
    p.other_language = format!("/sign-in?lang={}&{}", request.lang.other().code(), next_query(&next));
    // Another page's form may have the number of a payee.
    let msisdn = if request.path == "/sign-in" { request.form.get("msisdn") } else { "" }.to_owned();
    SignInPage { p, msisdn, next, home: None }
}

pub(super) async fn submit(mut request: PageRequest) -> Response {
    let result = request.api().sign_in(&request.form.number("msisdn"), request.form.get("payment_password")).await;
    match result {
        Ok((msisdn, version)) => {
            request.begin_session(Identity::Subscriber { msisdn: msisdn.number(), version });
            request.redirect(&agreement::before(&request, request.next_page().unwrap_or("/")))
        }
        Err(problem) => {
            let status = match problem.code.as_str() {
                "password_locked" | "too_many_requests" => StatusCode::TOO_MANY_REQUESTS,
                // The password was not verified, so the client may retry.
                _ if problem.status >= 500 => {
                    StatusCode::from_u16(problem.status).unwrap_or(StatusCode::SERVICE_UNAVAILABLE)
                }
                _ => StatusCode::UNPROCESSABLE_ENTITY,
            };
            let mut page = page(&request, request.next_page(), Some(sign_in_error(&request, &problem)));
            if problem.code == "not_home"
                && let Ok(lookup) = request.api().call(endpoints::number_lookup(&request.form.number("msisdn"))).await
            {
                page.home = HomeProvince::of(&request, lookup.home_province.value()).await;
            }
            request.render(status, &page)
        }
    }
}

fn sign_in_error(request: &PageRequest, problem: &ApiProblem) -> FormError {
    let error = |field: &str, text: &str, code: &str| FormError {
        field: field.to_owned(),
        text: text.to_owned(),
        code: code.to_owned(),
    };
    match problem.code.as_str() {
        // A number that is not registered gets the same refusal.
        "wrong_password" => error(
            "payment_password",
            request.t("手机号码或支付密码错误。", "Incorrect phone number or payment password."),
            "wrong_password",
        ),
        "not_home" => error(
            "msisdn",
            request.t(
                "该号码为外省号码，请到归属省的钱包登录。",
                "This number is registered in another province. Please sign in there.",
            ),
            "not_home",
        ),
        "too_many_requests" => error(
            "",
            request.t("尝试次数过多，请稍后再试。", "Too many attempts. Please try again later."),
            "too_many_requests",
        ),
        _ => FormError::of(problem, request.lang),
    }
}

pub(crate) async fn sign_out(mut request: PageRequest) -> PageResult {
    for msisdn in request.session_holders() {
        let revoked = request.api_of_buyer(msisdn).sign_out(msisdn).await;
        request.or_error_page(revoked)?;
    }
    request.end_session();
    Ok(request.redirect("/"))
}
