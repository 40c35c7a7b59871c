//! A customer's master data, with the changes that staff can request.

use mpss_client::corporate::customers::{CorporateCustomerResponse, CorporateMandateResponse};
use mpss_client::corporate::payers::PayerResponse;
use mpss_domain::staff::{Permission, Role};
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_pages::layout::china_time;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{OPERATIONS, payer_link};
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
        page.operation_buttons(&["open_payer_account"], &id);
    }
    if is_open {
        page.operation_buttons(&["replace_corporate_mandate", "replace_corporate_contact"], &id);
    }
    page.facts(vec![
        (lang.t("单位名称", "Registered name"), Cell::text(&customer.name).caption(&customer.corporate_id)),
        (lang.t("状态", "Status"), customer.status.badge(lang)),
        (lang.t("单位类型", "Kind"), Cell::text(customer.kind.label(lang))),
        (lang.t("统一社会信用代码", "Unified social credit code"), Cell::text(&customer.credit_code)),
        (lang.t("联系人手机号", "Contact's mobile number"), Cell::text(&customer.contact_msisdn)),
        (lang.t("开户时间", "Admitted"), Cell::time(customer.created_at)),
    ]);
    if is_open {
        add_status_forms(&mut page, customer);
    }
    add_payers(&mut page, &company.payers);
    add_mandates(&mut page, customer);
    add_documents(&mut page, customer, is_open);
    add_administrators(&mut page, &customer.corporate_id, is_open);
    Ok(page.render(None))
}

fn add_status_forms(page: &mut PageBuilder<'_>, customer: &CorporateCustomerResponse) {
    let request = page.request;
    let lang = page.layout.lang;
    let back = page.layout.here.clone();
    let action = |operation: &str| request.row_action(operation, &back, &[("id", customer.corporate_id.as_str())]);
    let switch = if customer.status == CorporateStatus::Suspended {
        action("resume_corporate_customer").map(|form| form.quiet(lang.t("恢复", "Resume")))
    } else {
        let consequence = lang.t(
            "立即停止代付，并短信通知全部成员。托收照常进行，恢复须经复核。",
            "Coverage stops at once, and all members are told by SMS. Collections continue. Resuming needs approval.",
        );
        action("suspend_corporate_customer").map(|form| form.confirm(lang.t("暂停", "Suspend"), consequence))
    };
    let consequence = lang.t(
        "须先注销全部付费账户。复核通过后，托收协议随即终止，且不能恢复。",
        "All payer accounts must be closed first. On approval the mandate ends, and this cannot be undone.",
    );
    let close = action("close_corporate_customer")
        .map(|form| form.confirm(lang.t("注销客户", "Close the customer"), consequence));
    page.button_row(|page| {
        for form in switch.into_iter().chain(close) {
            page.form(form);
        }
    });
}

fn add_payers(page: &mut PageBuilder<'_>, payers: &[PayerResponse]) {
    let (request, lang) = (page.request, page.layout.lang);
    let mut table = Table::new(lang.t(
        ["付费账户", "每月代付限额", "信用额度", "应付金额", "状态", "限额与名称", "操作"],
        ["Payer account", "Monthly limit", "Credit line", "Amount due", "Status", "Terms", "Actions"],
    ));
    let consequence = lang.t(
        "须先结清费用并移除全部成员。复核通过后，预存款退回银行账户，预存优惠作废。",
        "Nothing may be due, and no members may remain. On approval, prepaid money is returned and bonuses end.",
    );
    for payer in payers {
        let ids = [("id", payer.corporate_id.as_str()), ("payer", payer.payer_id.as_str())];
        let back = page.layout.here.as_str();
        let is_closed = payer.status == PayerStatus::Closed;
        let edit = request.operation_link("change_payer_account", back, &ids).filter(|_| !is_closed);
        // Closing again repeats a return of prepaid money that the bank has declined.
        let close =
            request.row_action("close_payer_account", back, &ids).filter(|_| !is_closed || payer.prepaid != Yuan::ZERO);
        let close = close.map(|form| form.confirm(lang.t("注销", "Close"), consequence));
        table.row([
            Cell::text(&payer.name).link(payer_link(&payer.corporate_id, &payer.payer_id)).caption(&payer.payer_id),
            Cell::yuan(payer.monthly_limit),
            Cell::yuan(payer.credit_line),
            Cell::yuan(payer.amount_due),
            payer.status.badge(lang),
            edit.map(|(_, link)| Cell::text(lang.t("修改", "Edit")).link(link)).unwrap_or_default(),
            page.actions(close.as_slice()),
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
        let values = [("id", customer.corporate_id.as_str()), ("document.kind", kind), ("document.number", number)];
        let renewal =
            request.operation_link("renew_corporate_document", &page.layout.here, &values).filter(|_| is_open);
        let has_expired = until < today.as_str();
        table.row([
            Cell::text(label(lang, kind)).caption(&document.file),
            Cell::text(number),
            Cell::nowrap(until).highlighted(has_expired).caption(if has_expired { label(lang, "expired") } else { "" }),
            renewal.map(|(title, link)| Cell::text(title).link(link)).unwrap_or_default(),
        ]);
    }
    page.section(lang.t("证照", "Documents"), table);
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
    let role = Role::Corporate.name();
    match request.operation_link("add_user", &page.layout.here, &[("roles", role), ("corporate_id", id)]) {
        Some((_, link)) => page.links(vec![Cell::text(lang.t("邀请管理员", "Invite an administrator")).link(link)]),
        None => {
            page.hint(lang.t(
                "管理员由安全管理员邀请。请将以下地址（前面加上本站地址）转交安全管理员：",
                "A security officer invites administrators. Give them this path, after this site's address:",
            ));
            page.codes(vec![format!("{OPERATIONS}/add_user?roles={role}&corporate_id={id}")]);
        }
    }
}
