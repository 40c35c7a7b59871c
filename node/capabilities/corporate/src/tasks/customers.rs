//! The admission of a corporate customer, and the changes of its profile.

use mpss_api::admission::document_response;
use mpss_domain::State;
use mpss_domain::base::notation::plain_id;
use mpss_domain::staff::Permission;
use mpss_pages::builder::Cell;
use mpss_pages::form::Fields;
use mpss_pages::routes::CORPORATE;
use mpss_pages::task::input::{Input, choice, day, group, phone, secret, text};
use mpss_pages::task::{Options, Scope, Task};
use mpss_values::{CorporateKind, DocumentKind};
use serde_json::{Value, json};

use super::{of_customer, read_customer};

/// The last day that is recorded for a licence that never expires.
const NO_EXPIRY: &str = "2099-12-31";

pub(super) fn tasks() -> Vec<Task> {
    vec![
        admit(),
        replace_mandate(),
        replace_contact(),
        renew_document(),
        of_customer("suspend_corporate_customer", "暂停代付", "Suspend")
            .warning(
                "立即停止代付，并短信通知全部成员。托收照常进行，恢复须经复核。",
                "Coverage stops at once, and all members are told by SMS. Collections continue. Resuming needs approval.",
            )
            .submit("确认暂停", "Suspend")
            .done("已暂停该客户的代付。", "The customer was suspended."),
        of_customer("resume_corporate_customer", "恢复代付", "Resume").intro(
            "财务复核通过后恢复。暂停期间已出账的话费仍由成员自付。",
            "Coverage resumes once finance approves. Bills that arrived meanwhile stay with the members.",
        ),
        of_customer("close_corporate_customer", "注销客户", "Close the customer").warning(
            "须先注销全部付费账户，并提醒客户下载对账单。复核通过后，托收协议和管理员的账号随即终止，且不能恢复。",
            "Close all payer accounts first, and have the company download its statements. On approval the mandate and the administrators' access end, and this cannot be undone.",
        ),
    ]
}

fn contact(zh: &str, en: &str) -> Input {
    phone("contact_msisdn", zh, en)
        .hint("用于接收开户、扣款和欠费的短信通知。", "It gets an SMS about the mandate and about each debit.")
}

fn archived_file(name: &str) -> Input {
    text(name, "文件名", "File name").hint(
        "扫描件归档时的文件名，供复核人查阅，无需上传。",
        "The name of the scan in your archive, where the checker finds it. It is not uploaded.",
    )
}

/// Returns the banks that the node has besides the first.
fn other_banks(scope: &Scope<'_>) -> Vec<(String, String)> {
    scope.request.portal.settings().named_banks().map(|(name, _)| (name.to_string(), name.to_string())).collect()
}

/// Returns the inputs of a mandate, whose fields begin with `prefix`.
fn mandate(prefix: &str) -> [Input; 4] {
    let digits = ("银行账号应为 8 至 28 位数字。", "An account number has 8 to 28 digits.");
    [
        text(format!("{prefix}bank"), "开户行", "Bank"),
        secret(format!("{prefix}account_number"), "银行账号", "Account number")
            .hint(
                "户名须与单位名称一致。账号不回显，表单有误时须重新输入。",
                "The holder must have the registered name. After an error, enter the number again.",
            )
            .rule(digits.0, digits.1),
        text(format!("{prefix}reference"), "协议号", "Mandate number").rule(
            "协议号只能包含英文字母、数字和连字符（-），最多 32 位。",
            "A mandate number has up to 32 letters, digits and hyphens.",
        ),
        choice(format!("{prefix}bank_name"), "银行通道", "Bank connection", Options::new(other_banks))
            .blank("默认", "Default")
            .shown_if(|scope| !other_banks(scope).is_empty()),
    ]
}

fn admit() -> Task {
    let company = [
        text("name", "单位名称", "Registered name"),
        choice("kind", "单位类型", "Kind", Options::of::<CorporateKind>()).initial(json!(CorporateKind::Enterprise)),
        // The limit allows for spaces between the groups of characters.
        text("credit_code", "统一社会信用代码", "Unified social credit code").chars_max(32).rule(
            "统一社会信用代码有误，请对照营业执照核对全部 18 位。",
            "This credit code is not valid. Compare its 18 characters with the licence.",
        ),
        contact("联系人手机号", "Contact's mobile number"),
    ];
    let licence = [
        text("licence.number", "证照编号", "Document number").blank("同统一社会信用代码", "The credit code"),
        day("licence.valid_until", "有效期至", "Valid until").blank("长期有效", "No expiry"),
        archived_file("licence.file"),
    ];
    Task::new("admit_corporate_customer", "集团客户开户", "Admit a customer")
        .intro(
            "财务复核通过后，系统请银行确认托收协议，确认后即可开立付费账户。机关和事业单位以登记证书代替营业执照。",
            "After finance approves, the bank is asked to confirm the mandate, and payer accounts can then be opened. A government body or an institution gives its registration certificate as the licence.",
        )
        .inputs([
            group("单位", "Company", company),
            group("营业执照", "Business licence", licence.map(Input::local)),
            group("托收协议", "Direct-debit mandate", mandate("mandate.")),
        ])
        .finish(|body, _| {
            let code = plain_id(body["credit_code"].as_str().unwrap_or_default());
            let licence = &body["licence"];
            let document = json!({
                "kind": DocumentKind::BusinessLicence,
                "number": licence["number"].as_str().unwrap_or(&code),
                "file": licence["file"],
                "valid_until": licence["valid_until"].as_str().unwrap_or(NO_EXPIRY),
            });
            body["documents"] = json!([document]);
            body["credit_code"] = code.into();
            Ok(())
        })
        .then(|response| Some(format!("{CORPORATE}/{}", response["corporate_id"].as_str()?)))
}

/// A mandate is a new contract, and the current account number is secret. The link proposes the bank.
fn replace_mandate() -> Task {
    of_customer("replace_corporate_mandate", "变更托收银行账户", "Replace the bank account")
        .intro(
            "银行确认新协议之前，原协议继续有效。变更后 7 天内不退回预存款。",
            "The old mandate stays until the bank confirms the new one. No prepaid money is returned for the next 7 days.",
        )
        .preface(|page, scope| {
            let current = read_customer(scope, Permission::CorporateRead, |_, customer| {
                let mandate = customer.current_mandate();
                let account = format!("{} ****{}", mandate.account.bank, mandate.account.last_four);
                Some(Cell::text(account).caption(&mandate.reference))
            });
            page.facts(vec![(scope.lang.t("现行托收协议", "Current mandate"), current.unwrap_or_default())]);
        })
        .replaces(|scope| {
            read_customer(scope, Permission::CorporateRead, |_, customer| {
                // The bank may not have confirmed the newest mandate yet.
                let all = customer.mandates().map(|mandate| (&mandate.reference, &mandate.account.number));
                Some(json!(all.collect::<Vec<_>>()).to_string())
            })
        })
        .inputs(mandate(""))
}

/// The current number is masked, so the form shows it beside an empty field.
fn replace_contact() -> Task {
    of_customer("replace_corporate_contact", "变更联系人", "Replace the contact")
        .intro("原联系人将收到短信通知。", "The previous contact is told by SMS.")
        .preface(|page, scope| {
            let current =
                read_customer(scope, Permission::CorporateRead, |_, customer| Some(customer.contact.masked()));
            page.facts(vec![(scope.lang.t("现联系人手机号", "Current contact"), Cell::maybe(current))]);
        })
        .replaces(|scope| {
            read_customer(scope, Permission::CorporateRead, |_, customer| Some(customer.contact.to_string()))
        })
        .inputs([contact("新联系人手机号", "New contact's mobile number")])
}

fn renew_document() -> Task {
    let kinds = Options::of::<DocumentKind>();
    of_customer("renew_corporate_document", "添加或更新证照", "Add or renew a document")
        .subject(choice("document.kind", "证照", "Document", kinds))
        .edits_state(Permission::CorporateRead, current_document)
        .inputs([
            text("document.number", "证照编号", "Document number"),
            day("document.valid_until", "有效期至", "Valid until")
                .hint(format!("长期有效的，填 {NO_EXPIRY}。"), format!("If it never expires, enter {NO_EXPIRY}.")),
            archived_file("document.file"),
        ])
        // The digest is that of the previous file.
        .omit(["document.sha256"])
}

fn current_document(state: &State, link: &Fields) -> Option<Value> {
    let customer = state.corporate_customer(link.get("id").parse().ok()?)?;
    let document = customer.documents.iter().find(|document| document.kind.name() == link.get("document.kind"))?;
    Some(json!({ "document": document_response(document) }))
}
