//! One-time payment codes (付款码), shown as a barcode, a QR code and digits.
//!
//! In the password-free period after a sign-in, the page reloads itself, renews its code, and leads to the order once a
//! code is used. Outside that period, each code needs the password.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::compliance::tills::{self, TillWalletResponse};
use mpss_client::{PaymentCodeResponse, Request, endpoints};
use mpss_domain::fulfilment::payment_codes::VALIDITY_MS;
use mpss_pages::layout::{FormError, Layout, status_of};
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_values::AccountId;

use super::home;

const PATH: &str = "/pay-code";
/// Default maximum amount, in yuan.
const DEFAULT_AMOUNT: &str = "100.00";
/// The query parameter with the last order that a code had paid when the page was opened.
const SEEN: &str = "seen";
/// The value of [`SEEN`] if there was no such order.
const NO_ORDER: &str = "none";
/// The time for which reloads show the same code, in ms. The rest of its validity is left to the till.
const RENEWAL_MS: u64 = VALIDITY_MS * 3 / 4;

#[derive(Template)]
#[template(path = "portal/subscriber/pay_code.html")]
struct PayCode {
    p: Layout,
    /// The id of the wallet.
    account: Option<AccountId>,
    amount: String,
    code: Option<PaymentCodeResponse>,
    limits: TillWalletResponse,
    /// The length of the password-free period in words; `None` if the policy has no such period.
    period: Option<String>,
    /// True if the submitted form is the one for password-free codes.
    is_switch: bool,
}

impl PayCode {
    /// Returns the page without a code.
    async fn load(request: &PageRequest, number: &str) -> Result<Self, ErrorPage> {
        let account = request.or_error_page(home::wallet(request).await)?.map(|account| account.account_id);
        let limits = request.or_error_page(request.api().call(tills::till_wallet(number)).await)?;
        let period_ms = request.policies(|policies| policies.compliance().tills.password_free_ms);
        Ok(Self {
            p: request.layout(request.t("付款码", "Payment code"), PATH),
            account,
            amount: request.form.non_empty("amount").unwrap_or(DEFAULT_AMOUNT).to_owned(),
            code: None,
            limits,
            period: (period_ms > 0).then(|| request.lang.exact_duration(period_ms)),
            is_switch: request.path != PATH,
        })
    }

    /// Renders the page with a code, or with its forms and the error.
    fn respond(mut self, request: &PageRequest, issued: Result<PaymentCodeResponse, ApiProblem>) -> Response {
        let status = status_of(issued.as_ref().err());
        match issued {
            Ok(code) => self.code = Some(code),
            Err(problem) => self.p.error = Some(FormError::of(&problem, request.lang)),
        }
        request.render(status, &self)
    }
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    let mut page = PayCode::load(&request, &number).await?;
    let (last, seen) = (page.limits.last_order_id.as_deref().unwrap_or(NO_ORDER), request.query.non_empty(SEEN));
    if last != NO_ORDER && seen.is_some_and(|seen| seen != last) {
        return Ok(request.redirect(&format!("/orders/{last}")));
    }
    let until = page.limits.password_free_until.filter(|_| request.query.get("with") != "password");
    let Some((account, until)) = page.account.as_deref().zip(until) else {
        return Ok(request.render(StatusCode::OK, &page));
    };
    if seen.is_none() {
        return Ok(request.redirect(&format!("{PATH}?{SEEN}={last}")));
    }
    // A reload repeats the request, until the code is due for renewal or is used, or another period begins.
    // The API answers a repetition from the stored reply, without a command.
    let slot = request.portal.env().clock.wall_ms() / RENEWAL_MS;
    let key = request.portal.session_keys.idempotency_key(&number, &format!("code {account} {until} {last} {slot}"));
    let issued = request.api().call(tills::issue_password_free_code(account).with_key(key)).await;
    page.p.refresh = issued.is_ok();
    Ok(page.respond(&request, issued))
}

/// Issues a code with the password and renders it without a redirect, so that the secret has no URL.
pub(super) async fn issue(request: PageRequest) -> PageResult {
    let (form, number) = (&request.form, request.require_subscriber()?.to_string());
    let page = PayCode::load(&request, &number).await?;
    let issued = async {
        let account = page.account.as_deref().unwrap_or_default();
        let call = endpoints::issue_payment_code(account, form.get("amount"), form.get("payment_password"));
        request.api().call(call.with_key(request.idempotency_key(&number)?)).await
    };
    let issued = issued.await;
    Ok(page.respond(&request, issued))
}

/// Turns password-free codes on, and starts a period for them.
pub(super) async fn enable(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    switch(&request, &number, tills::enable_password_free(&number, request.form.get("payment_password"))).await
}

pub(super) async fn disable(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    switch(&request, &number, tills::disable_password_free(&number)).await
}

async fn switch(request: &PageRequest, number: &str, call: Request) -> PageResult {
    let done = async { request.api().call(call.with_key(request.idempotency_key(number)?)).await };
    match done.await {
        Ok(_) => Ok(request.redirect(PATH)),
        Err(problem) => Ok(PayCode::load(request, number).await?.respond(request, Err(problem))),
    }
}
