//! The form that admits a corporate customer.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::SpDocument;
use mpss_client::corporate::customers::{self, CorporateAdmissionRequest, CorporateMandateRequest};
use mpss_domain::base::notation::plain_id;
use mpss_domain::corporate::customers::CustomerKind;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Field, Form, PageBuilder};
use mpss_pages::lang::Lang;
use mpss_pages::layout::status_of;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::CORPORATE;

use super::super::labels;
use super::{purpose_field, request_approval};

pub(super) const PATH: &str = "/corporate/new";

pub(super) fn title(lang: Lang) -> &'static str {
    lang.t("集团客户开户", "Admit a customer")
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::CorporateAdmit)?;
    Ok(render(&request, None))
}

pub(super) async fn submit(request: PageRequest) -> PageResult {
    request.require_staff(Permission::CorporateAdmit)?;
    let form = &request.form;
    let call = customers::admit(&CorporateAdmissionRequest {
        name: form.get("name").to_owned(),
        kind: form.get("kind").into(),
        credit_code: plain_id(form.get("credit_code")),
        contact_msisdn: form.number("contact_msisdn").into(),
        documents: vec![SpDocument {
            kind: "business_licence".into(),
            number: form.get("licence_number").into(),
            file: form.get("licence_file").into(),
            sha256: None,
            valid_until: form.get("licence_valid_until").into(),
        }],
        mandate: CorporateMandateRequest {
            bank: form.get("bank").to_owned(),
            account_number: form.get("account_number").into(),
            reference: form.get("reference").to_owned(),
            bank_name: form.non_empty("bank_name").map(str::to_owned),
        },
    });
    Ok(match request_approval(&request, call.cast(), None, (CORPORATE, "corporate_id")).await {
        Ok(next) => request.redirect(&next),
        Err(problem) => render(&request, Some(&ApiProblem { field: form_field(&problem), ..problem })),
    })
}

/// Returns the field of the form that an error concerns.
fn form_field(problem: &ApiProblem) -> Option<String> {
    let field = problem.field.as_deref()?;
    Some(field.trim_start_matches("mandate.").replace("documents.", "licence_"))
}

fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> Response {
    let (lang, given) = (request.lang, &request.form);
    let mut page = PageBuilder::new(request, title(lang), PATH);
    page.quiet_button(lang.t("← 返回", "← Back"), CORPORATE);
    page.hint(lang.t(
        "财务复核通过后，系统请银行确认托收协议，确认后即可开立付费账户。银行账户的户名须与单位名称一致。\
         机关和事业单位以登记证书代替营业执照；证照长期有效的，有效期填 2099-12-31。",
        "After finance staff approve, the bank is asked to confirm the mandate, and payer accounts can then be opened. \
         The bank account must be held under the registered name. A government body or an institution gives its \
         registration certificate as the licence. For a licence that never expires, enter 2099-12-31.",
    ));
    let text = |name: &'static str, zh: &'static str, en: &'static str| {
        Field::input(name, lang.t(zh, en), "autocomplete=off").value(given.get(name)).required()
    };
    let kinds = CustomerKind::ALL.iter().map(|kind| (kind.name(), labels::name(lang, kind.name())));
    let kind = given.non_empty("kind").unwrap_or(CustomerKind::Enterprise.name());
    let expiry = Field::day("licence_valid_until", lang.t("营业执照有效期至", "Licence valid until"));
    // The account number is never sent back to the browser.
    let label = if problem.is_some() {
        lang.t("银行账号（请重新输入）", "Account number (enter it again)")
    } else {
        lang.t("银行账号", "Account number")
    };
    let number = Field::input("account_number", label, "inputmode=numeric autocomplete=off");
    let mut form = Form::post(PATH)
        .vertical()
        .field(text("name", "单位名称", "Registered name"))
        .field(Field::select("kind", lang.t("单位类型", "Kind"), kinds).value(kind))
        .field(text("credit_code", "统一社会信用代码", "Unified social credit code"))
        .field(text("contact_msisdn", "联系人手机号", "Contact's mobile number"))
        .field(text("licence_number", "营业执照编号", "Business licence number"))
        .field(text("licence_file", "营业执照存档文件名", "File name of the archived licence"))
        .field(expiry.value(given.get("licence_valid_until")).required())
        .field(text("bank", "开户行", "Bank"))
        .field(number.required())
        .field(text("reference", "托收协议号", "Mandate number"));
    let others: Vec<_> = request.portal.settings().named_banks().map(|(name, _)| name.to_string()).collect();
    if !others.is_empty() {
        let named = others.iter().map(|name| (name.as_str(), name.as_str()));
        let banks = [("", lang.t("默认", "Default"))].into_iter().chain(named);
        form = form.field(
            Field::select("bank_name", lang.t("银行通道", "Bank connection"), banks).value(given.get("bank_name")),
        );
    }
    page.form(form.field(purpose_field(lang, given)).button(lang.t("提交复核", "Request approval")));
    page.render_with(status_of(problem), problem.map(|problem| labels::form_error(lang, problem)))
}
