//! Bank card binding (绑卡): the bank verifies the card, then the subscriber enters its SMS code.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::{Request, endpoints};
use mpss_pages::layout::{Layout, ResultBanner};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::BindingRequestStatus;
use serde::de::IgnoredAny;
use serde_json::json;

use super::result::{CodeForm, ResultPage};

/// Banks by the 8-digit card network institution code of their head office.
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
struct BindPage {
    p: Layout,
    banks: Vec<(&'static str, &'static str)>,
    bank: String,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_subscriber()?;
    Ok(render(&request, None))
}

fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> Response {
    let (p, status) = request.layout_with_error(request.t("绑定银行卡", "Link a bank card"), "/bind", problem);
    let banks = BANKS.iter().map(|(code, zh, en)| (*code, request.t(*zh, *en))).collect();
    request.render(status, &BindPage { p, banks, bank: request.form.get("bank").to_owned() })
}

pub(super) async fn submit(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    let card = request.form.get("card_number");
    let done = async {
        let call = endpoints::bind_card(&number, request.form.get("bank"), card);
        request.api().call(call.with_key(request.idempotency_key(&number)?)).await
    };
    match done.await {
        Ok(binding) => Ok(request.redirect(&format!("/bindings/{}", binding.binding_request_id))),
        Err(problem) => Ok(render(&request, Some(&problem))),
    }
}

pub(super) async fn result(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.into();
    let found = request.api().call(endpoints::binding_request(request.id())).await;
    let binding = match found {
        Ok(binding) if binding.msisdn == number => binding,
        Err(problem) if problem.status != 404 && problem.status != 400 => return Ok(request.error_page(&problem)),
        _ => return Ok(request.not_found()),
    };
    let p = request
        .layout(request.t("绑定银行卡", "Link a bank card"), &format!("/bindings/{}", binding.binding_request_id));
    let result = match binding.status {
        BindingRequestStatus::Bound => {
            ResultBanner { icon: "message", explanation: None, ..ResultBanner::pending(request.lang) }
                .titled(request.t("银行已确认", "Confirmed by your bank"))
        }
        BindingRequestStatus::Refused | BindingRequestStatus::Expired => ResultBanner::failure(
            request.t("绑定未成功", "Card not linked"),
            binding.refused_because.map(|code| p.label(code).to_owned()),
        ),
        _ => ResultBanner::pending(request.lang).titled(request.t("等待银行确认", "Waiting for your bank")),
    };
    let bank = BANKS.iter().find(|(code, ..)| *code == binding.bank);
    let bank = bank.map_or(binding.bank.as_str(), |(_, zh, en)| request.t(*zh, *en)).to_owned();
    let facts = vec![
        (request.t("银行", "Bank"), bank),
        (request.t("卡号", "Card number"), format!("**** {}", binding.card_last_four)),
    ];
    let form = (binding.status == BindingRequestStatus::Bound).then_some(CodeForm::Binding);
    let (next, next_name) = ("/accounts", request.t("返回", "Back"));
    let page = ResultPage { p, result, status: binding.status.to_string(), amount: None, facts, next, next_name, form };
    Ok(page.or_retry("/bind").respond(&request, StatusCode::OK))
}

pub(super) async fn confirm(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    let form = &request.form;
    let done = async {
        let password = form.get("payment_password");
        let body = json!({ "msisdn": number, "code": form.get("code"), "payment_password": password });
        request
            .api()
            .call(
                Request::<IgnoredAny>::at("POST", &["bindings", "confirm"])
                    .with_key(request.idempotency_key(&number)?)
                    .json(body),
            )
            .await
    };
    match done.await {
        Ok(_) => Ok(request.redirect("/accounts")),
        Err(problem) => {
            let (p, status) =
                request.layout_with_error(request.t("绑定银行卡", "Link a bank card"), "/accounts", Some(&problem));
            let result = ResultBanner { icon: "message", explanation: None, ..ResultBanner::pending(request.lang) }
                .titled(request.t("银行已确认", "Confirmed by your bank"));
            let (next, next_name) = ("/accounts", request.t("返回", "Back"));
            let status_name = "bound".to_owned();
            let page = ResultPage {
                p,
                result,
                status: status_name,
                amount: None,
                facts: Vec::new(),
                next,
                next_name,
                form: Some(CodeForm::Binding),
            };
            Ok(page.respond(&request, status))
        }
    }
}
