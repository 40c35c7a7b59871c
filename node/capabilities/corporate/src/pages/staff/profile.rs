//! A customer's master data, with the changes that staff can request.

use mpss_client::corporate::customers::{CorporateCustomerResponse, CorporateMandateResponse};
use mpss_client::corporate::payers::PayerResponse;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::payer_link;
use mpss_values::{CorporateStatus, PayerStatus, Yuan};

use super::super::company::Company;
use super::super::labels;

pub(super) async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::CorporateRead)?;
    let (company, lang) = (Company::open(&request, Permission::CorporateRead).await?, request.lang);
    let customer = &company.customer;
    let mut page = company.page(lang.t("客户资料", "Profile"), "/profile");
    let is_open = matches!(customer.status, CorporateStatus::Active | CorporateStatus::Suspended);
    let id = [("id", customer.corporate_id.as_str())];
    if customer.status == CorporateStatus::Active {
        page.task_buttons(&["open_payer_account"], &id);
    }
    if is_open {
        add_changes(&mut page, customer);
    }
    page.facts(vec![
        (lang.t("单位名称", "Registered name"), Cell::text(&customer.name).caption(&customer.corporate_id)),
        (lang.t("状态", "Status"), customer.status.badge(lang)),
        (lang.t("单位类型", "Kind"), Cell::text(customer.kind.label(lang))),
        (lang.t("统一社会信用代码", "Unified social credit code"), Cell::text(&customer.credit_code)),
        (lang.t("联系人手机号", "Contact's mobile number"), Cell::text(&customer.contact_msisdn)),
        (lang.t("开户时间", "Admitted"), Cell::time(customer.created_at)),
    ]);
    add_payers(&mut page, &company.payers);
    add_mandates(&mut page, customer);
    add_documents(&mut page, customer, is_open);
    add_administrators(&mut page, &customer.corporate_id, is_open);
    Ok(page.render(None))
}

/// Adds a button for each change of a customer that is active or suspended.
fn add_changes(page: &mut PageBuilder<'_>, customer: &CorporateCustomerResponse) {
    let id = ("id", customer.corporate_id.as_str());
    let mandate = &customer.mandate;
    let bank = [id, ("bank", mandate.bank.as_str()), ("bank_name", mandate.bank_name.as_deref().unwrap_or_default())];
    let is_suspended = customer.status == CorporateStatus::Suspended;
    let tasks: [(&str, &[_]); 4] = [
        ("replace_corporate_mandate", &bank),
        ("replace_corporate_contact", &[id]),
        (if is_suspended { "resume_corporate_customer" } else { "suspend_corporate_customer" }, &[id]),
        ("close_corporate_customer", &[id]),
    ];
    for (task, values) in tasks {
        if let Some((label, link)) = page.request.task_link(task, &page.layout.here, values) {
            page.quiet_button(label, link);
        }
    }
}

fn add_payers(page: &mut PageBuilder<'_>, payers: &[PayerResponse]) {
    let (request, lang) = (page.request, page.layout.lang);
    let mut table = Table::new(lang.t(
        ["付费账户", "每月代付限额", "信用额度", "应付金额", "状态", "限额与名称", "操作"],
        ["Payer account", "Monthly limit", "Credit line", "Amount due", "Status", "Terms", "Actions"],
    ));
    for payer in payers {
        let ids = [("id", payer.corporate_id.as_str()), ("payer", payer.payer_id.as_str())];
        let back = page.layout.here.as_str();
        let is_closed = payer.status == PayerStatus::Closed;
        let edit = request.task_link("change_payer_account", back, &ids).filter(|_| !is_closed);
        // Closing again repeats a return of prepaid money that the bank has declined.
        let close = request.task_link("close_payer_account", back, &ids);
        let close = close.filter(|_| !is_closed || payer.prepaid != Yuan::ZERO);
        table.row([
            Cell::text(&payer.name).link(payer_link(&payer.corporate_id, &payer.payer_id)).caption(&payer.payer_id),
            Cell::yuan(payer.monthly_limit),
            Cell::yuan(payer.credit_line),
            Cell::yuan(payer.amount_due),
            payer.status.badge(lang),
            edit.map(|(_, link)| Cell::text(lang.t("修改", "Edit")).link(link)).unwrap_or_default(),
            close.map(|(_, link)| Cell::text(lang.t("注销", "Close")).link(link)).unwrap_or_default(),
        ]);
    }
    page.heading(lang.t("付费账户", "Payer accounts"));
    page.table_or(table, lang.t("尚未开立付费账户。", "No payer accounts yet."));
}

fn mandate_row(lang: Lang, mandate: &CorporateMandateResponse) -> [Cell; 4] {
    [
        Cell::text(&mandate.reference),
        Cell::text(&mandate.bank).caption(mandate.bank_name.as_deref().unwrap_or_default()),
        Cell::text(format!("****{}", mandate.last_four)),
        mandate.status.badge(lang),
    ]
}

fn add_mandates(page: &mut PageBuilder<'_>, customer: &CorporateCustomerResponse) {
    let lang = page.layout.lang;
    let headings = lang.t(["协议号", "开户行", "银行账号", "状态"], ["Mandate number", "Bank", "Account", "Status"]);
    let mandates = [&customer.mandate].into_iter().chain(&customer.changing_mandate);
    page.heading(lang.t("托收协议", "Mandate"));
    page.table(Table::new(headings).with_rows(mandates.map(|mandate| mandate_row(lang, mandate))));
    if customer.changing_mandate.is_some() {
        page.note(lang.t(
            "托收协议正在变更，银行答复前暂不扣款。",
            "The mandate is being replaced. Debits wait for the bank's answer.",
        ));
    }
    if customer.mandate_refusal.is_some() {
        let reason = labels::failure(lang, customer.mandate_refusal.as_ref());
        page.warning(&lang.t(
            format!("最近一份托收协议未获银行确认：{reason}"),
            format!("The bank did not confirm the latest mandate: {reason}"),
        ));
    }
    if let Some(until) = customer.returns_held_until.map(|until| china_time(until, 16)) {
        page.note(&lang.t(
            format!("银行账户近期有变更，{until} 之前不退回预存款。"),
            format!("The bank account was replaced recently, so no prepaid money is returned until {until}."),
        ));
    }
}

fn add_documents(page: &mut PageBuilder<'_>, customer: &CorporateCustomerResponse, is_open: bool) {
    let (request, lang) = (page.request, page.layout.lang);
    let today = request.policies(|policies| policies.open_day()).to_string();
    let mut table =
        Table::new(lang.t(["证照", "证照编号", "有效期至", "操作"], ["Document", "Number", "Valid until", "Actions"]));
    for document in &customer.documents {
        let kind = document.kind.as_str();
        let number = document.number.as_str();
        let until = document.valid_until.as_str();
        let values = [("id", customer.corporate_id.as_str()), ("document.kind", kind)];
        let renewal = request.task_link("renew_corporate_document", &page.layout.here, &values).filter(|_| is_open);
        let has_expired = until < today.as_str();
        table.row([
            Cell::text(label(lang, kind)).caption(&document.file),
            Cell::text(number),
            Cell::nowrap(until).highlighted(has_expired).caption(if has_expired { label(lang, "expired") } else { "" }),
            renewal.map(|(_, link)| Cell::text(lang.t("更新", "Renew")).link(link)).unwrap_or_default(),
        ]);
    }
    page.section(lang.t("证照", "Documents"), table);
    let id = [("id", customer.corporate_id.as_str())];
    let addition = request.task_link("renew_corporate_document", &page.layout.here, &id).filter(|_| is_open);
    page.links(Vec::from_iter(addition.map(|(_, link)| Cell::text(lang.t("添加证照", "Add a document")).link(link))));
}

fn add_administrators(page: &mut PageBuilder<'_>, id: &str, is_open: bool) {
    let (request, lang) = (page.request, page.layout.lang);
    // The API's list of users is for security officers, so only names and statuses are read here.
    let rows: Option<Vec<_>> = request.read_local(Permission::CorporateRead, |state| {
        let own = state.staff_users().filter(|(_, user)| user.grant.corporate.is_some_and(|own| own.to_string() == id));
        let rows = own.map(|(name, user)| {
            let status = match (state.is_user_suspended(user), &user.factors, &user.grant.company_account) {
                (true, ..) => "suspended",
                (false, None, None) => "invited",
                _ => "active",
            };
            [Cell::text(name), Cell::status(lang, status)]
        });
        Some(rows.collect())
    });
    let rows = rows.unwrap_or_default();
    page.heading(lang.t("集团管理员", "Administrators"));
    let table = Table::new(lang.t(["用户名", "状态"], ["User", "Status"])).with_rows(rows);
    page.table_or(table, lang.t("尚无管理员。", "No administrators yet."));
    if !is_open {
        return;
    }
    if let Some((_, link)) = request.task_link("add_company_user", &page.layout.here, &[("corporate_id", id)]) {
        return page.links(vec![Cell::text(lang.t("邀请管理员", "Invite an administrator")).link(link)]);
    }
    page.hint(lang.t(
        "如需增加管理员，请安全管理员在“人员”页点击“新增集团管理员”，并选择本单位。",
        "For another administrator, ask a security officer to choose “Add a company's administrator” under Users.",
    ));
}
