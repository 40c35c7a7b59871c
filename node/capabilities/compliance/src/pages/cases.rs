//! The list of risk cases.

use mpss_client::compliance::risk::{self, RiskCaseResponse, RiskSubjectInfo};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Tab, Table, Tone};
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::layout::china_time;
use mpss_pages::orders::in_language;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{MERCHANTS, RISK_CASES};
use mpss_pages::task::input;
use mpss_pages::work_orders::{Names, chosen_merchant};
use mpss_values::{RiskCaseStatus, RiskPattern};

const VIEWS: Names = Names(&[
    ("open", "待认定", "Open"),
    ("overdue", "已超时", "Overdue"),
    ("confirmed", "已确认", "Confirmed"),
    ("reported", "已报告", "Reported"),
    ("false_alarm", "误报", "False alarms"),
    ("all", "全部", "All"),
]);

pub(crate) fn pages() -> Vec<Page> {
    vec![Page::at(RISK_CASES).get(list)]
}

async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RiskCaseRead)?;
    let (lang, query) = (request.lang, &request.query);
    let (view, number) = (query.non_empty("view").unwrap_or("open"), query.number("msisdn"));
    let selection = match view {
        "overdue" => ("overdue", "true"),
        "all" => ("status", ""),
        status => ("status", status),
    };
    let mut filters = vec![selection, ("msisdn", number.as_str())];
    let sp = chosen_merchant(&request, query, "sp");
    filters.push(("sp", sp.as_ref().ok().and_then(Option::as_deref).unwrap_or_default()));
    filters.extend(["pattern", "cursor"].map(|name| (name, query.get(name))));
    filters.retain(|(_, value)| !value.is_empty());
    let found = request.api().call(risk::risk_cases(&filters)).await;
    let found = sp.and(found);

    let mut page = PageBuilder::named(&request, RISK_CASES);
    let total = found.as_ref().ok().and_then(|found| usize::try_from(found.total?).ok());
    let tabs = VIEWS.options(lang).into_iter().map(|(name, label)| Tab {
        label,
        count: total.filter(|_| name == view),
        link: request.link(RISK_CASES, &[("cursor", ""), ("view", name)]),
        is_current: name == view,
    });
    page.tabs(tabs.collect());
    let patterns = [("", lang.t("全部", "All"))].into_iter().chain(RiskPattern::options(lang));
    let form = Form::get(RISK_CASES)
        .hidden("view", [view])
        .field(Field::select("pattern", lang.t("监测规则", "Rule"), patterns).value(query.get("pattern")))
        .field(Field::input("msisdn", lang.t("手机号码", "Phone number"), "type=tel").value(query.get("msisdn")))
        .field(input::merchant("sp").blank("全部", "All").field(&request, query));
    page.form(form.button(lang.t("筛选", "Filter")));
    if let Ok(found) = &found {
        let placeholder = lang.t("没有符合条件的风险事件。", "No matching cases.");
        page.table_page(table(&request, &found.cases), placeholder, found.next_cursor.as_deref());
    }
    Ok(page.render(found.as_ref().err()))
}

pub(crate) fn table(request: &PageRequest, cases: &[RiskCaseResponse]) -> Table {
    let lang = request.lang;
    let rows = cases.iter().map(|case| {
        let seen = Cell::text(in_language(request, &case.summary)).link(format!("{RISK_CASES}/{}", case.case_id));
        [
            seen.caption(format!("{} · {}", case.pattern.label(lang), china_time(case.opened_at, 16))),
            subject(request, &case.subject),
            case.status.badge(lang).caption(case.assignee.as_deref().unwrap_or_default()),
            deadline(request, case),
        ]
    });
    Table::new(lang.t(["可疑情形", "对象", "状态", "认定时限"], ["What was seen", "Subject", "Status", "Decide by"]))
        .with_rows(rows)
}

/// Returns the deadline of an open case; empty for a decided one.
pub(crate) fn deadline(request: &PageRequest, case: &RiskCaseResponse) -> Cell {
    let due = china_time(case.due, 16);
    match case.status {
        RiskCaseStatus::Open if case.is_overdue => Cell::badge(request.t("已超时", "Overdue"), Tone::Bad).caption(due),
        RiskCaseStatus::Open => Cell::nowrap(due),
        _ => Cell::default(),
    }
}

/// Names a merchant, or a customer by number and customer code.
pub(crate) fn subject(request: &PageRequest, subject: &RiskSubjectInfo) -> Cell {
    if let Some(sp) = &subject.sp_id {
        return merchant(sp, subject.sp_name.as_deref());
    }
    let numbers = match subject.numbers.is_empty() {
        true => request.t("已无在用号码", "No current number").to_owned(),
        false => subject.numbers.join(request.t("、", ", ")),
    };
    Cell::text(numbers).caption(subject.customer_code.as_deref().unwrap_or_default())
}

/// Names a merchant. Only one of this province has a name and a page.
pub(crate) fn merchant(id: &str, name: Option<&str>) -> Cell {
    name.map_or_else(|| Cell::text(id), |name| Cell::text(name).link(format!("{MERCHANTS}/{id}")).caption(id))
}
