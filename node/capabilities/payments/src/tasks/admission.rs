//! A merchant's application, its review, and the renewal of its documents.

use mpss_api::ApiProblem;
use mpss_client::endpoints;
use mpss_compliance::pages::merchants::grade_table;
use mpss_domain::base::credit_code::CreditCode;
use mpss_domain::sps::admission::AdmissionStatus;
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, LogTime, Refusal, State};
use mpss_http::ErrorCode;
use mpss_http::validation::field;
use mpss_http::validation::text::CODE_CHARS_MAX;
use mpss_pages::labelled::Selectable;
use mpss_pages::lang::Lang;
use mpss_pages::layout::FormError;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::{APPLICATIONS, MERCHANTS};
use mpss_pages::task::input::{Input, advanced, attachment, choice, day, fixed, group, switch, text, yuan};
use mpss_pages::task::{File, Options, Scope, Submission, Task};
use mpss_values::DocumentKind;
use serde_json::{Value, json};

use super::merchants::webhook_url;

/// The name of the business licence's inputs. Those of another document have the name of its kind.
const LICENCE: &str = "business_licence";
/// The name of the inputs of a renewal.
const RENEWED: &str = "document";

pub(super) fn tasks() -> Vec<Task> {
    vec![application_task(), approval_task(), rejection_task(), renewal_task()]
}

/// Returns the applications in a status for which `is_offered` holds, by the applicant's name.
fn application(is_offered: fn(&AdmissionStatus) -> bool) -> Input {
    let options = Options::new(move |scope| {
        let names = |state: &State| {
            let offered = state.sp_applications().filter(|row| is_offered(&row.status));
            Some(offered.map(|row| (row.id.to_string(), row.name.clone())).collect())
        };
        scope.request.read_local(Permission::ProductRead, names).unwrap_or_default()
    });
    let options = options.labelled_by(|scope, id| {
        let name = |state: &State| Some(state.sp_application(id.parse().ok()?)?.name.clone());
        scope.request.read_local(Permission::ProductRead, name)
    });
    choice("id", "商户", "Merchant", options)
}

fn number(document: &str) -> Input {
    text(format!("{document}.number"), "证件号码", "Number").chars_max(CODE_CHARS_MAX)
}

fn valid_until(document: &str) -> Input {
    day(format!("{document}.valid_until"), "有效期至", "Valid until")
        .hint("长期有效的，请填 2099-12-31。", "If it does not expire, enter 2099-12-31.")
        .check(check_not_expired)
}

fn scan(document: &str) -> Input {
    attachment(format!("{document}.scan"), "照片或扫描件", "Photo or scan")
        .accept(".jpg,.jpeg,.png,.webp,.pdf")
        .hint("必须上传。JPG、PNG 或 PDF 文件，不超过 5 MB。", "Required: a JPEG, PNG or PDF file of at most 5 MB.")
}

/// Returns the name of each kind of document, with its label in Chinese and in English.
fn kinds() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    let all = DocumentKind::options(Lang::Chinese).into_iter().zip(DocumentKind::options(Lang::English));
    all.map(|((name, zh), (_, en))| (name, zh, en))
}

fn application_task() -> Task {
    let others = kinds().filter(|(name, ..)| *name != LICENCE).map(|(name, zh, en)| {
        switch(name, format!("提供{zh}"), format!("Add: {en}"), [number(name), valid_until(name), scan(name)])
    });
    let licence = [
        text("name", "商户名称", "Name of the merchant")
            .hint("与营业执照一致，也是结算账户的户名。", "As on the licence. The bank account must have this name."),
        text("profile.credit_code", "统一社会信用代码", "Unified social credit code")
            .hint("营业执照上的 18 位代码。", "The 18 characters on the licence.")
            .checked_rule(
                ErrorCode::InvalidValue,
                |code| code.parse::<CreditCode>().is_ok(),
                "统一社会信用代码有误，请对照营业执照核对全部 18 位。",
                "This credit code is not valid. Compare its 18 characters with the licence.",
            ),
        valid_until(LICENCE),
        scan(LICENCE),
    ];
    let business = [
        text("profile.trade", "所属行业", "Trade").hint("如餐饮、票务、零售。", "Such as catering, tickets or retail."),
        yuan("profile.expected_monthly_sales", "预计月交易额", "Expected monthly sales"),
        text("profile.risk_assessment", "风险评估", "Risk assessment").hint(
            "写明已核实的情况和风险点，供审核员定级。商户看不到。",
            "What you have checked, and the risks, for the reviewer. The merchant does not see it.",
        ),
    ];
    let contact = [
        text("contact_name", "联系人姓名", "Name of the contact"),
        text("contact_phone", "联系电话", "Phone number").hint(
            "填写手机号码的，可收到争议等短信通知。",
            "A mobile number gets notices, such as of disputes, by SMS.",
        ),
        webhook_url(),
    ];
    let account = [
        text("settlement_bank", "开户银行", "Bank").hint("如中国工商银行广州分行。", "With its branch."),
        text("settlement_account", "银行账号", "Account number").checked_rule(
            ErrorCode::InvalidValue,
            |number| field::bank_account("settlement_account", number).is_ok(),
            "请输入 8 至 32 位数字的银行账号。",
            "Enter an account number of 8 to 32 digits.",
        ),
    ];
    Task::new("request_sp_admission", "新增商户：录入申请", "Add a merchant: the application")
        .button("新增商户", "Add a merchant")
        .intro(
            "提交后由审核员审核（不能是录入人本人），再按清单完成协议与费率、账号、商品和首笔交易。",
            "A reviewer other than you checks the application. A checklist then leads through the agreement, the fees, a user, a product and the first sale.",
        )
        .inputs([
            group("营业执照", "Business licence", licence),
            group("经营情况", "Business", business),
            group("联系方式", "Contact", contact),
            group("结算账户", "Settlement account", account),
            advanced("其他证照（选填）", "Other documents (optional)", others),
        ])
        .sends(|request, submission| Box::pin(send_application(request, submission)))
        .submit("提交审核", "Submit for review")
        .done("申请已提交，等待审核员审核。", "The application was submitted, and awaits a reviewer.")
        .then(|response| Some(format!("{APPLICATIONS}/{}", response["application_id"].as_str()?)))
}

fn check_not_expired(valid_until: &Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let today = LogTime(scope.request.portal.now_ms()).business_day();
    let last_day = valid_until.as_str().and_then(|day| day.parse::<BusinessDay>().ok());
    if last_day.is_none_or(|day| day >= today) {
        return Ok(());
    }
    let text = scope.lang.t(
        "该证照已过期。有效期不能早于今天，请核对日期或向商户索取新证照。",
        "This document has expired. Check the date, or ask the merchant for a new one.",
    );
    Err(FormError::new("", text, Refusal::DocumentExpired.code()))
}

/// Uploads the scan among `files` of the inputs called `name`, and names it in their `document`.
async fn attach(request: &PageRequest, files: &[File], name: &str, document: &mut Value) -> Result<(), ApiProblem> {
    let input = format!("{name}.scan");
    let upload = async {
        let file = files.iter().find(|file| file.input == input).ok_or(ErrorCode::MissingField)?;
        let call = endpoints::upload_scan(&file.name, file.content.clone());
        request.api().call(call.with_key(request.idempotency_key(&input)?)).await
    };
    let stored = upload.await.map_err(|problem| ApiProblem { field: Some(input.clone()), ..problem })?;
    document["file"] = stored.file.into();
    document["sha256"] = stored.sha256.into();
    Ok(())
}

async fn send_application(request: &PageRequest, mut submission: Submission) -> Result<Value, ApiProblem> {
    let body = &mut submission.body;
    // The code is the number of the licence.
    body[LICENCE]["number"] = body["profile"]["credit_code"].clone();
    let mut documents = Vec::new();
    for (kind, ..) in kinds().collect::<Vec<_>>() {
        let mut document = body[kind].take();
        if document["number"].is_string() {
            document["kind"] = kind.into();
            attach(request, &submission.files, kind, &mut document).await?;
            documents.push(document);
        }
    }
    body["documents"] = documents.into();
    submission.send(request).await.map_err(|problem| {
        let is_duplicate = problem.code == Refusal::SpCreditCodeUsed.code();
        if is_duplicate { ApiProblem { field: Some("profile.credit_code".to_owned()), ..problem } } else { problem }
    })
}

fn review(id: &str, zh: &str, en: &str, decision: &str) -> Task {
    Task::new("review_sp_application", zh, en)
        .named(id)
        .subject(application(|status| *status == AdmissionStatus::InReview))
        .inputs([fixed("decision", json!(decision))])
        .submit(zh, en)
}

fn approval_task() -> Task {
    let grades = [
        ("a", "A 级（低风险）", "A (low risk)"),
        ("b", "B 级（一般）", "B (normal)"),
        ("c", "C 级（高风险）", "C (high risk)"),
    ];
    review("approve_sp_application", "审核通过", "Approve", "approve")
        .intro(
            "风险等级决定商户的限额，以及建议的结算条款：",
            "The risk grade sets the merchant's limits, and proposes its terms:",
        )
        .preface(|page, scope| {
            let grades = scope.request.read_local(Permission::SpRead, |state| Some(grade_table(scope.lang, state)));
            grades.into_iter().for_each(|table| page.table(table));
        })
        .inputs([choice("risk_grade", "风险等级", "Risk grade", Options::fixed(grades))])
        .done(
            "审核已通过，商户已建立。请按入驻清单完成其余步骤。",
            "The merchant is admitted. The checklist has the remaining steps.",
        )
        .then(|response| Some(format!("{MERCHANTS}/{}", response["sp_id"].as_str()?)))
}

fn rejection_task() -> Task {
    review("reject_sp_application", "驳回申请", "Reject the application", "reject")
        .warning(
            "驳回后不能恢复，补齐材料后须重新录入申请。",
            "This is final. The merchant then needs a new application.",
        )
        .inputs([text("reason", "驳回原因", "Reason")])
        .done("申请已驳回。", "The application was rejected.")
}

fn renewal_task() -> Task {
    let licence = DocumentKind::BusinessLicence;
    Task::new("renew_sp_document", "更新证照", "Renew a document")
        .subject(application(|status| matches!(status, AdmissionStatus::Admitted { .. })))
        .intro(
            "复核通过后，新证照取代同类的旧证照。因证照过期而停用的商户随即恢复。",
            "On approval, the document replaces the one of its kind. A merchant that was suspended for its licence resumes.",
        )
        .inputs([
            choice("document.kind", "证照类型", "Kind", Options::of::<DocumentKind>())
                .initial(json!(licence.name()))
                .recorded_as("kind"),
            number(RENEWED).recorded_as("document_number"),
            valid_until(RENEWED).recorded_as("valid_until"),
            scan(RENEWED),
        ])
        .sends(|request, mut submission| {
            Box::pin(async move {
                attach(request, &submission.files, RENEWED, &mut submission.body[RENEWED]).await?;
                submission.send(request).await
            })
        })
}
