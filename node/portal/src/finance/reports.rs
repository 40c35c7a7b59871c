//! Reports, as CSV files (accounting 7.1).

use mpss_core::accounting::reports::{self, DAYS_MAX, Report};
use mpss_domain::staff::Act;

use super::days;
use super::desk::Desk;
use crate::routes::REPORTS;
use crate::sheet::{Field, Form};
use crate::visit::{Shown, Visit};

/// The one report that is about an account.
const JOURNAL: &str = "journal";

pub(super) async fn show(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    let mut sheet = desk.main_sheet(REPORTS);
    sheet.hint(&desk.t(
        format!("CSV 格式，金额单位为分，每次最多 {DAYS_MAX} 天。"),
        format!("Reports are CSV files with amounts in fen, and cover up to {DAYS_MAX} days."),
    ));
    let all = reports::REPORTS.iter().map(|report| (report.name, desk.t(report.zh, report.en), "")).collect();
    let books = desk.state.books_at(desk.today()).unwrap_or_default();
    let accounts = books.iter().map(|line| (&line.name, days::account(&desk, &line.name)));
    let form = Form::get(format!("{REPORTS}/file"))
        .field(Field::ways("report", desk.t("报表", "Report"), all))
        .field(Field::day("from", visit.t("开始日期", "Start date")).filled(desk.days_ago(7)).required())
        .field(Field::day("to", visit.t("结束日期", "End date")).filled(desk.today()).required())
        .field(Field::choice("account", desk.t("科目（仅明细账）", "Account (journal only)"), accounts));
    sheet.form(form.button(desk.t("下载", "Download")));
    Ok(sheet.shown(None))
}

pub(super) async fn file(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    let name = Report::named(visit.query.get("report")).ok_or_else(|| visit.nowhere())?.name;
    let fields = ["from", "to"].into_iter().chain((name == JOURNAL).then_some("account"));
    let asked: Vec<_> = fields.filter_map(|field| Some((field, visit.query.said(field)?))).collect();
    desk.download(
        &["reports", name],
        &asked,
        &format!("{name}-{}-{}.csv", visit.query.get("from"), visit.query.get("to")),
    )
    .await
}
