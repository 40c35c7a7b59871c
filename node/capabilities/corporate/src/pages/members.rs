//! A customer's members: the lists, and the page of one.

use mpss_client::corporate::members::{self, CorporateCoverage, CorporateUse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::yuan;
use mpss_pages::request::{PageRequest, PageResult};

use super::company::{Company, read};
use super::labels;

const MEMBERS: &str = "/members";
const ENDED: &str = "/members/ended";

/// Returns the label and the URL of the form for a new member, if the user may add one and a payer account is open.
pub(super) fn addition(company: &Company<'_>) -> Option<(&'static str, String)> {
    let payers = company.usable_payers();
    let mut values = vec![("id", company.id())];
    match payers[..] {
        [] => return None,
        [(only, _)] => values.push(("payer_id", only)),
        _ => {}
    }
    company.request.task_link("add_member", &company.path(MEMBERS), &values)
}

/// Leads to the form for a new member. This path needs no ids, so the start page and the guides can name it.
pub(super) async fn new(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberSet).await?;
    Ok(request.redirect(&addition(&company).map_or_else(|| company.path(""), |(_, link)| link)))
}

/// Starts the page of the list at `here`.
fn list_page<'a>(company: &Company<'a>, here: &str) -> PageBuilder<'a> {
    let mut page = company.page(company.t("成员", "Members"), here);
    if let Some((label, link)) = addition(company) {
        page.button(label, link);
        page.button(company.t("批量导入", "Upload members"), company.path("/member-file"));
    }
    let tab = |path: &str, label| Tab { label, count: None, link: company.path(path), is_current: path == here };
    page.tabs(vec![
        tab(MEMBERS, company.t("当前成员", "Current members")),
        tab(ENDED, company.t("已终止的代付", "Ended coverage")),
    ]);
    page
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberRead).await?;
    let lang = company.lang;
    let query = &request.query;
    let number = query.number("msisdn");
    let payer = query.get("payer_id");
    let mut filters = vec![("msisdn", number.as_str()), ("payer_id", payer), ("cursor", query.get("cursor"))];
    filters.retain(|(_, value)| !value.is_empty());
    let found = request.api().call(members::members(company.id(), &filters)).await;

    let mut page = list_page(&company, MEMBERS);
    let payers = [("", lang.t("全部", "All"))].into_iter().chain(company.usable_payers());
    let search = Form::get(company.path(MEMBERS))
        .field(Field::input("msisdn", lang.t("手机号码", "Mobile number"), "type=tel maxlength=20").value(&number))
        .field(Field::select("payer_id", lang.t("付费账户", "Payer account"), payers).value(payer));
    page.form(search.button(lang.t("搜索", "Search")));
    let found = match found {
        Ok(found) => found,
        Err(problem) => return Ok(company.render(page, Some(&problem))),
    };
    let is_masked = company.is_opened_by_staff() && number.is_empty();
    if is_masked {
        page.hint(lang.t("输入完整号码搜索，即可打开该成员。", "To open a member, search for the full number."));
    }
    let headings = lang.t(
        ["手机号码", "付费账户", "代付规则", "生效月份", "最近一次代付", "状态"],
        ["Mobile number", "Payer account", "Rule", "Since", "Latest covered bill", "Status"],
    );
    let table = Table::new(headings).with_rows(found.members.iter().map(|member| {
        let coverage = &member.coverage;
        let full = if number.is_empty() { member.msisdn.as_str() } else { &number };
        [
            Cell::nowrap(&member.msisdn).link_if((!is_masked).then(|| company.path(&format!("{MEMBERS}/{full}")))),
            company.payer_cell(&coverage.payer_id),
            Cell::text(labels::rule(lang, coverage)),
            Cell::nowrap(&coverage.since),
            latest_use(coverage),
            labels::coverage_status(lang, coverage),
        ]
    }));
    let placeholder = if company.usable_payers().is_empty() {
        company.no_payer_text()
    } else if filters.is_empty() {
        lang.t("暂无成员。可逐个添加，也可批量导入。", "No members yet. Add them one by one, or upload a file.")
    } else {
        lang.t("没有符合条件的成员。", "No matching members.")
    };
    page.table_or(table, placeholder);
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}

/// Returns the covered part of the latest bill, with its month.
pub(super) fn latest_use(coverage: &CorporateCoverage) -> Cell {
    coverage.used.first().map(|bill| Cell::yuan(bill.amount).caption(&bill.period)).unwrap_or_default()
}

pub(super) async fn list_ended(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberRead).await?;
    let (lang, cursor) = (company.lang, request.query.non_empty("cursor"));
    let found = read(&request, members::ended_coverages(company.id(), &[]).optional_query("cursor", cursor)).await?;
    let mut page = list_page(&company, ENDED);
    let headings = lang.t(["号码", "付费账户", "原因", "终止时间"], ["Number", "Payer account", "Reason", "Ended at"]);
    let table = Table::new(headings).with_rows(found.ended.iter().map(|row| {
        [
            Cell::nowrap(&row.number),
            company.payer_cell(&row.payer_id),
            Cell::text(row.reason.label(lang)),
            Cell::time(row.ended_at),
        ]
    }));
    page.table_or(table, lang.t("最近90天没有终止的代付。", "No coverage has ended in the last 90 days."));
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberRead).await?;
    let lang = company.lang;
    let number = company.segment(1);
    let member = read(&request, members::member(company.id(), number)).await?;
    let coverage = &member.coverage;
    let mut page = company.page(member.msisdn.as_str(), &format!("{MEMBERS}/{number}"));
    let ids = [("id", company.id()), ("msisdn", number)];
    page.task_buttons(&["set_member"], &ids);
    page.facts(vec![
        (lang.t("付费账户", "Payer account"), company.payer_cell(&coverage.payer_id)),
        (lang.t("代付规则", "Rule"), Cell::text(labels::rule(lang, coverage))),
        (lang.t("现行规则生效月份", "Rule active since"), Cell::text(&coverage.since)),
        (lang.t("状态", "Status"), labels::coverage_status(lang, coverage)),
    ]);
    page.section(lang.t("近三个月的代付", "Covered in the last three months"), use_table(lang, &coverage.used));
    if let Some(removal) = request.row_action("remove_member", &company.path(MEMBERS), &ids) {
        let consequence = if coverage.awaits_consent {
            lang.t("撤回后，该邀请即告失效。", "The invitation can then no longer be accepted.")
        } else {
            lang.t(
                "自本月起的话费由成员自付，上月话费仍按原规则代付。成员将收到短信通知。",
                "The member pays from this month's bill on, and is told by SMS. Last month's bill is still covered.",
            )
        };
        page.form(removal.confirm(lang.t("移除成员", "Remove member"), consequence));
    }
    Ok(page.render(None))
}

fn use_table(lang: Lang, bills: &[CorporateUse]) -> Table {
    let headings = lang.t(["话费月份", "代付金额", "其中", "状态"], ["Month", "Covered", "By item", "Status"]);
    Table::new(headings).with_rows(bills.iter().map(|bill| {
        let items = bill.items.iter().map(|used| format!("{} {}", used.item.label(lang), yuan(used.amount)));
        [
            Cell::nowrap(&bill.period),
            Cell::yuan(bill.amount),
            Cell::text(items.collect::<Vec<_>>().join(lang.t("、", ", "))),
            labels::status(lang, bill.status.name()),
        ]
    }))
}
