//! The list of corporate customers, and their search by name or credit code.

use mpss_api::ApiProblem;
use mpss_client::corporate::customers::{self, CorporateCustomerListResponse, CorporateCustomerResponse};
use mpss_domain::CorporateId;
use mpss_domain::base::credit_code::CreditCode;
use mpss_domain::base::notation::plain_id;
use mpss_domain::corporate::customers::CustomerStatus;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::CORPORATE;

use super::super::labels;
use super::{customer_cell, present};

/// Reads a page of the customers that have the credit code `text`, or whose name contains it.
async fn find(
    request: &PageRequest,
    text: &str,
    filters: &[(&str, &str)],
) -> Result<CorporateCustomerListResponse, ApiProblem> {
    let code = plain_id(text);
    let mut call = customers::customers(filters);
    if code.parse::<CreditCode>().is_ok() {
        call = call.query(&[("credit_code", code.as_str())]);
    } else if !text.is_empty() {
        call = call.query(&[("name", text)]);
    }
    request.api().call(call).await
}

fn table(lang: Lang, rows: &[CorporateCustomerResponse]) -> Table {
    let headings = lang.t(
        ["集团客户", "单位类型", "统一社会信用代码", "开户行", "开户时间", "状态"],
        ["Customer", "Kind", "Unified social credit code", "Bank", "Admitted", "Status"],
    );
    Table::new(headings).with_rows(rows.iter().map(|row| {
        [
            customer_cell(&row.corporate_id, &row.name).caption(&row.corporate_id),
            Cell::text(row.kind.label(lang)),
            Cell::nowrap(&row.credit_code),
            Cell::text(&row.mandate.bank).caption(format!("****{}", row.mandate.last_four)),
            Cell::time(row.created_at),
            row.status.badge(lang),
        ]
    }))
}

/// Returns the first customers that match a text of the console's search; none if the user may not read customers.
pub async fn matching(request: &PageRequest, text: &str) -> Result<Table, ApiProblem> {
    if !request.can(Permission::CorporateRead) {
        return Ok(Table::default());
    }
    Ok(table(request.lang, &find(request, text, &[]).await?.customers))
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    let (lang, text) = (request.lang, request.query.get("q"));
    if let Some(own) = request.principal.as_ref().and_then(|user| user.corporate) {
        return Ok(request.redirect(&format!("{CORPORATE}/{own}")));
    }
    request.require_staff(Permission::CorporateRead)?;
    if let Ok(id) = plain_id(text).parse::<CorporateId>() {
        return Ok(request.redirect(&format!("{CORPORATE}/{id}")));
    }
    let filters = present(&request.query, &["status", "cursor"]);
    let found = request.or_error_page(find(&request, text, &filters).await)?;

    let mut page = PageBuilder::named(&request, CORPORATE);
    page.task_buttons(&["admit_corporate_customer"], &[]);
    let statuses = CustomerStatus::ALL.iter().map(|status| (status.name(), labels::name(lang, status.name())));
    let statuses = [("", lang.t("全部", "All"))].into_iter().chain(statuses);
    let wanted = lang.t("名称、编号或信用代码", "Name, ID or credit code");
    let form = Form::get(CORPORATE)
        .field(Field::input("q", wanted, "type=search maxlength=64").value(text))
        .field(Field::select("status", lang.t("状态", "Status"), statuses).value(request.query.get("status")));
    page.form(form.button(lang.t("查询", "Search")));
    page.table_or(table(lang, &found.customers), lang.t("没有符合条件的集团客户。", "No matching customers."));
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}
