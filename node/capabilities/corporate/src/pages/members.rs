//! A customer's members: the lists, and the form that adds or changes one.

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::corporate::members::{
    self, CorporateCoverage, CorporateCoveredItem, CorporateMemberRequest, CorporateMemberResponse, CorporateUse,
};
use mpss_domain::staff::Permission;
use mpss_domain::{LogTime, Month};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table};
use mpss_pages::form::Fields;
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::layout::yuan;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};

use super::company::{Company, read};
use super::labels;

const MEMBERS: &str = "/members";
const ENDED: &str = "/members/ended";
/// The path segment of the form for a new member.
const NEW: &str = "new";
/// The hidden field with the member's rule before the change.
const OLD_RULE: &str = "old_rule";

/// Each fee item with the field of its cap, and the Chinese and English label of that field.
const CAPS: [(&str, &str, &str, &str); 6] = [
    ("monthly", "cap_monthly", "月租费上限（元，选填）", "Cap on the monthly fee (yuan, optional)"),
    ("voice", "cap_voice", "语音通话费上限（元，选填）", "Cap on calls (yuan, optional)"),
    ("messages", "cap_messages", "短信费上限（元，选填）", "Cap on messages (yuan, optional)"),
    ("data", "cap_data", "流量费上限（元，选填）", "Cap on data (yuan, optional)"),
    ("roaming", "cap_roaming", "漫游费上限（元，选填）", "Cap on roaming (yuan, optional)"),
    ("value_added", "cap_value_added", "增值业务费上限（元，选填）", "Cap on value-added services (yuan, optional)"),
];

/// Starts the page of the list at `here`.
fn list_page<'a>(company: &Company<'a>, here: &str) -> PageBuilder<'a> {
    let mut page = company.page(company.t("成员", "Members"), here);
    if company.request.can(Permission::MemberSet) {
        page.button(company.t("添加成员", "Add member"), company.path("/members/new"));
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
    let (lang, query) = (company.lang, &request.query);
    let (number, payer) = (query.number("msisdn"), query.get("payer_id"));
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
    let placeholder = if filters.is_empty() {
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

/// Reads the member that the path names. Returns `None` on the page for a new one.
async fn member_in_path(company: &Company<'_>) -> Result<Option<CorporateMemberResponse>, ErrorPage> {
    match company.segment(1) {
        NEW if company.request.can(Permission::MemberSet) => Ok(None),
        number => Ok(Some(read(company.request, members::member(company.id(), number)).await?)),
    }
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberRead).await?;
    let member = member_in_path(&company).await?;
    Ok(render(&company, member.as_ref(), None))
}

/// Renders the page of `member`, or of a new one.
fn render(company: &Company<'_>, member: Option<&CorporateMemberResponse>, problem: Option<&ApiProblem>) -> Response {
    let request = company.request;
    let lang = company.lang;
    let here = format!("{MEMBERS}/{}", company.segment(1));
    let title = member.map_or(lang.t("添加成员", "Add member"), |member| member.msisdn.as_str());
    let (mut page, current) = (company.page(title, &here), member.map(|member| &member.coverage));
    if let Some(coverage) = current {
        page.facts(vec![
            (lang.t("付费账户", "Payer account"), company.payer_cell(&coverage.payer_id)),
            (lang.t("代付规则", "Rule"), Cell::text(labels::rule(lang, coverage))),
            (lang.t("生效月份", "Since"), Cell::text(&coverage.since)),
            (lang.t("状态", "Status"), labels::coverage_status(lang, coverage)),
        ]);
        page.section(lang.t("近三个月的代付", "Covered in the last three months"), use_table(lang, &coverage.used));
        if request.can(Permission::MemberRemove) {
            let consequence = if coverage.awaits_consent {
                lang.t("撤回后，该邀请即告失效。", "The invitation can then no longer be accepted.")
            } else {
                lang.t(
                    "自本月起的话费由成员自付，上月话费仍按原规则代付。成员将收到短信通知。",
                    "The member pays from this month's bill on, and is told by SMS. Last month's bill is still \
                     covered.",
                )
            };
            let removal = Form::post(company.path(&format!("{here}/removal")));
            page.form(removal.confirm(lang.t("移除成员", "Remove member"), consequence));
        }
    }
    if company.usable_payers().is_empty() {
        page.empty_state(company.no_payer_text());
    } else if request.can(Permission::MemberSet) {
        if current.is_some() {
            page.heading(lang.t("修改代付规则", "Change the rule"));
        }
        page.hint(lang.t(
            "自本月话费起生效，成员将收到短信通知；新成员须在 30 天内回复确认。彩票、购卡和充值等消费一律不代付。",
            "The rule applies from this month's bill, and the member is told by SMS. A new member must agree \
             within 30 days. Lottery, cards and top-ups are never covered.",
        ));
        page.form(form(company, &here, current));
    }
    company.render(page, problem)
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

/// Returns the field with which staff choose the first month of a coverage.
pub(super) fn since_field(company: &Company<'_>) -> Field {
    let (request, lang) = (company.request, company.lang);
    let previous = Month::at(LogTime(request.portal.now_ms())).minus(1).to_string();
    let months = [("", lang.t("本月", "This month")), (previous.as_str(), lang.t("上月", "Last month"))];
    Field::select("since", lang.t("生效月份", "Since"), months).value(request.form.get("since"))
}

/// Returns the field with which staff say how new members consent.
pub(super) fn consent_field(company: &Company<'_>) -> Field {
    let lang = company.lang;
    let ways = [("", lang.t("短信确认", "By SMS")), ("signed", lang.t("机主已签署同意书", "The owner has signed"))];
    Field::select("consent", lang.t("成员确认方式", "Member's consent"), ways)
        .value(company.request.form.get("consent"))
}

/// Returns the values with which the form shows a coverage.
fn fields_of(coverage: &CorporateCoverage) -> Fields {
    let mut fields = vec![("payer_id", coverage.payer_id.as_str()), ("rule", coverage.rule.name())];
    let amount = coverage.amount.map(|amount| amount.to_string());
    fields.extend(amount.as_deref().map(|amount| ("amount", amount)));
    for (item, cap_field, ..) in CAPS {
        if let Some(covered) = coverage.items.iter().find(|covered| covered.item.as_str() == item) {
            fields.extend([("items", item), (cap_field, covered.cap.as_deref().unwrap_or_default())]);
        }
    }
    fields.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Returns the member's form. Submitted values take precedence over the `current` ones.
fn form(company: &Company<'_>, here: &str, current: Option<&CorporateCoverage>) -> Form {
    let (lang, submitted) = (company.lang, &company.request.form);
    let stored = current.filter(|_| submitted.non_empty("payer_id").is_none()).map(fields_of);
    let values = stored.as_ref().unwrap_or(submitted);
    let rule = |value, zh, en| (value, labels::name(lang, value), lang.t(zh, en));
    let rules = vec![
        rule("full", "单位支付全部话费。", "The company pays the whole bill."),
        rule(
            "fixed",
            "单位每月最多支付一个固定金额，超出部分由成员自付。",
            "The company pays up to one amount a month, and the member pays the rest.",
        ),
        rule(
            "by_item",
            "单位只支付勾选的费项，每项可另设每月上限。",
            "The company pays only the ticked items, each up to its monthly cap if it has one.",
        ),
    ];
    let items = CAPS.iter().map(|&(item, ..)| (item, labels::name(lang, item))).collect();
    let amount = |name, label| Field::input(name, label, "inputmode=decimal autocomplete=off").value(values.get(name));

    let mut form = Form::post(company.path(here)).hidden(OLD_RULE, current.map(|coverage| &coverage.rule));
    if current.is_none() {
        let number = Field::input("msisdn", lang.t("手机号码", "Mobile number"), "type=tel maxlength=20");
        form = form.field(number.value(values.get("msisdn")).required());
    }
    form = form.field(company.payer_field(values.get("payer_id")));
    if company.is_opened_by_staff() {
        form = form.field(since_field(company)).field(consent_field(company));
    }
    form = form
        .field(Field::radio("rule", lang.t("代付规则", "Rule"), rules).value(values.get("rule")))
        .field(amount("amount", lang.t("定额：每月金额（元）", "For a fixed amount: yuan a month")))
        .field(
            Field::checkboxes("items", lang.t("按费项：代付的费项", "By item: the items that the company pays"), items)
                .value(values.all("items").join(",")),
        );
    let form = CAPS.into_iter().fold(form, |form, (_, name, zh, en)| form.field(amount(name, lang.t(zh, en))));
    form.vertical().button(lang.t("保存", "Save"))
}

/// Builds the API request from the submitted form.
///
/// The values of a rule that the user has left are dropped, because the form had filled them in. The API rejects other
/// values that do not belong to the rule, so that a wrong choice of rule does not cover a whole bill unnoticed.
fn terms(form: &Fields) -> CorporateMemberRequest {
    let (rule, ticked) = (form.get("rule"), form.all("items"));
    let is_kept = |owner: &str| rule == owner || form.get(OLD_RULE) != owner;
    let text = |name: &str| form.non_empty(name).map(str::to_owned);
    let is_stray = |cap: &str| rule != "by_item" && form.non_empty(cap).is_some();
    let items =
        CAPS.into_iter().filter(|(item, cap, ..)| is_kept("by_item") && (ticked.contains(item) || is_stray(cap)));
    CorporateMemberRequest {
        payer_id: form.get("payer_id").into(),
        rule: rule.into(),
        amount: text("amount").filter(|_| is_kept("fixed")).map(Into::into),
        items: items
            .map(|(item, cap, ..)| CorporateCoveredItem { item: item.into(), cap: text(cap).map(Into::into) })
            .collect(),
        since: text("since").map(Into::into),
        consent: text("consent").map(Into::into),
    }
}

pub(super) async fn save(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberSet).await?;
    let number = if company.segment(1) == NEW { request.form.number("msisdn") } else { company.segment(1).to_owned() };
    let call = members::set_member(company.id(), &number, &terms(&request.form));
    // A new member would be on the last page of the whole list. A change by staff still awaits its checker.
    let list = if company.is_opened_by_staff() { MEMBERS.to_owned() } else { format!("{MEMBERS}?msisdn={number}") };
    finish(&company, company.submit(call).await, &list, "member_set").await
}

pub(super) async fn remove(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberRemove).await?;
    let call = members::remove_member(company.id(), company.segment(1));
    finish(&company, company.submit(call).await, MEMBERS, "member_removed").await
}

/// Returns to `list` with the notice `done`, or shows the member's page with the error.
async fn finish(company: &Company<'_>, result: Result<(), ApiProblem>, list: &str, done: &str) -> PageResult {
    let problem = match company.after(result, &company.path(list), done) {
        Ok(redirect) => return Ok(redirect),
        Err(problem) => problem,
    };
    let member = member_in_path(company).await?;
    Ok(render(company, member.as_ref(), Some(&problem)))
}
