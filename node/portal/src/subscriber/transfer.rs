//! Transfers to another phone number (手机转账): input, confirmation with the password and possibly an SMS code, and
//! result.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::compliance::step_up;
use mpss_client::endpoints;
use mpss_core::amount::parse_amount;
use mpss_http::validation::field;
use mpss_pages::layout::{FormError, Layout, ResultBanner};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::TransferStatus;

use super::result::{CodeForm, ResultPage};

#[derive(Template)]
#[template(path = "portal/subscriber/transfer.html")]
struct TransferPage {
    p: Layout,
    /// The recipient's number as entered.
    number: String,
    amount: String,
    /// The recipient, once number and amount are valid. The page then prompts for the password.
    payee: Option<Payee>,
}

struct Payee {
    msisdn: String,
    province: String,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    if request.query.non_empty("payee_msisdn").is_none() {
        let p = request.layout(request.t("转账", "Transfer"), "/transfer");
        let page = TransferPage { p, number: String::new(), amount: String::new(), payee: None };
        return Ok(request.render(StatusCode::OK, &page));
    }
    let (number, amount) = (request.query.number("payee_msisdn"), request.query.get("amount").to_owned());
    Ok(render_confirmation(&request, number, amount, None).await)
}

/// Renders the confirmation step, or the input step with an error.
async fn render_confirmation(
    request: &PageRequest,
    number: String,
    amount: String,
    problem: Option<&ApiProblem>,
) -> Response {
    let (mut p, mut status) = request.layout_with_error(request.t("转账", "Transfer"), "/transfer", problem);
    let payee = match payee(request, &number, &amount).await {
        Ok(payee) => Some(payee),
        Err(error) => {
            status = StatusCode::UNPROCESSABLE_ENTITY;
            p.error = p.error.or(Some(error));
            None
        }
    };
    request.render(status, &TransferPage { p, number, amount, payee })
}

async fn payee(request: &PageRequest, number: &str, amount: &str) -> Result<Payee, FormError> {
    let of = |field: &str, problem: ApiProblem| FormError {
        field: field.to_owned(),
        ..FormError::of(&problem, request.lang)
    };
    let msisdn = field::msisdn("payee_msisdn", number).map_err(|problem| of("payee_msisdn", problem.into()))?;
    if !parse_amount(amount).is_ok_and(|money| money.is_positive()) {
        return Err(FormError::new(
            "amount",
            request.t("请输入正确的金额，如 20.00。", "Enter an amount such as 20.00."),
            "invalid_amount",
        ));
    }
    let found = request.api().call(endpoints::number_lookup(&msisdn.to_string())).await;
    let lookup = found.map_err(|problem| of("payee_msisdn", problem))?;
    Ok(Payee { msisdn: msisdn.to_string(), province: request.province_name(&lookup.home_province) })
}

pub(super) async fn make(request: PageRequest) -> PageResult {
    let payer = request.require_subscriber()?.to_string();
    let (number, amount) = (request.form.number("payee_msisdn"), request.form.get("amount").to_owned());
    let done = async {
        let call = endpoints::make_transfer(&payer, &number, &amount, request.form.get("payment_password"));
        request.api().call(call.with_key(request.idempotency_key(&payer)?)).await
    };
    match done.await {
        Ok(transfer) => Ok(request.redirect(&format!("/transfers/{}", transfer.transfer_id))),
        Err(problem) => Ok(render_confirmation(&request, number, amount, Some(&problem)).await),
    }
}

/// Confirms or cancels a transfer that awaits its SMS code.
pub(super) async fn confirm(request: PageRequest) -> PageResult {
    let (form, payer) = (&request.form, request.require_subscriber()?.to_string());
    let decision = if form.get("decision") == "refuse" { "refuse" } else { "agree" };
    let done = async {
        let call = step_up::confirm_transfer(&payer, request.id(), form.get("code"), decision);
        request.api().call(call.with_key(request.idempotency_key(&payer)?)).await
    };
    match done.await {
        Ok(_) => Ok(request.redirect(&format!("/transfers/{}", request.id()))),
        Err(problem) => render_result(&request, Some(&problem)).await,
    }
}

pub(super) async fn result(request: PageRequest) -> PageResult {
    render_result(&request, None).await
}

async fn render_result(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_subscriber()?;
    let found = request.api().call(endpoints::transfer(request.id())).await;
    let transfer = match found {
        Ok(transfer) => transfer,
        Err(problem) if problem.status != 404 && problem.status != 400 => return Ok(request.error_page(&problem)),
        _ => return Ok(request.not_found()),
    };
    let path = format!("/transfers/{}", transfer.transfer_id);
    let (p, status) = request.layout_with_error(request.t("转账", "Transfer"), &path, problem);
    let result = match transfer.status {
        TransferStatus::Completed => ResultBanner::success(request.t("转账成功", "Transfer successful")),
        TransferStatus::Returned => {
            let reason = transfer.returned_because.as_deref().map(|code| p.error_message(code));
            ResultBanner::returned(request.t("转账未成功，款项未转出", "Transfer failed; you keep the money"), reason)
        }
        TransferStatus::AwaitingConfirmation => {
            ResultBanner { icon: "message", explanation: None, ..ResultBanner::pending(p.lang) }
                .titled(request.t("等待您确认", "Waiting for your confirmation"))
        }
        _ => ResultBanner::pending(request.lang),
    };
    let facts = vec![
        (request.t("收款人手机号码", "Recipient's phone number"), transfer.payee_msisdn.to_string()),
        (request.t("时间", "Time"), p.datetime(transfer.at)),
        (request.t("交易单号", "Transaction ID"), transfer.transfer_id.to_string()),
    ];
    let page = ResultPage {
        p,
        result,
        status: transfer.status.to_string(),
        amount: Some(transfer.amount),
        facts,
        next: "/",
        next_name: request.t("返回", "Back"),
        form: (transfer.status == TransferStatus::AwaitingConfirmation).then_some(CodeForm::Transfer),
    };
    Ok(page.or_retry("/transfer").respond(request, status))
}

impl TransferPage {
    /// Returns the amount for the confirmation, which is shown only if it is valid.
    fn valid_amount(&self) -> mpss_domain::Money {
        mpss_core::amount::parse_amount(&self.amount).unwrap_or_default()
    }
}
