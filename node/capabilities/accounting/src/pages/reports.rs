//! CSV report downloads (accounting 7.1).

use mpss_core::accounting::reports::{self, Report};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Field, Form};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::REPORTS;

use super::days;

/// The only report that takes an account.
const JOURNAL: &str = "journal";

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let mut page = console.nav_page(REPORTS);
    page.hint(console.t(
        "CSV 格式，金额单位为分（科目余额表为元）。账龄和余额调节表以结束日期为准。",
        "Reports are CSV files with amounts in fen (account balances: yuan). Ageing and bank reconciliation are as of the end date.",
    ));
    let all = reports::REPORTS.iter().map(|report| (report.name, console.t(report.zh, report.en), "")).collect();
    let books = console.state.books_at(console.today()).unwrap_or_default();
    let accounts = books.iter().map(|line| (&line.name, days::account(&console, &line.name)));
    let form = Form::get(format!("{REPORTS}/file"))
        .field(Field::radio("report", console.t("报表", "Report"), all).value(reports::REPORTS[0].name))
        .field(Field::day("from", request.t("开始日期", "Start date")).value(console.days_ago(7)).required())
        .field(Field::day("to", request.t("结束日期", "End date")).value(console.today()).required())
        .field(Field::select("account", console.t("科目（仅明细账）", "Account (journal only)"), accounts));
    page.form(form.button(console.t("下载", "Download")));
    Ok(page.render(None))
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let name = Report::named(request.query.get("report")).ok_or_else(|| request.not_found())?.name;
    let fields = ["from", "to"].into_iter().chain((name == JOURNAL).then_some("account"));
    let query: Vec<_> = fields.filter_map(|field| Some((field, request.query.non_empty(field)?))).collect();
    console
        .download(
            &["reports", name],
            &query,
            &format!("{name}-{}-{}.csv", request.query.get("from"), request.query.get("to")),
        )
        .await
}
