//! CDR files: their numbers, billing's receipts and rejected records, and what billing has not answered (accounting 1.5, 1.6).

use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_domain::accounting::cdrs::CdrFileRow;
use mpss_domain::staff::Act;

use super::desk::Desk;
use super::names::Named;
use crate::routes::{CDR_FILES, DIFFERENCES};
use crate::sheet::{Cell, Form, Table, Tone};
use crate::view::Anything;
use crate::visit::{Shown, Visit};

pub(super) async fn show(visit: Visit) -> Shown {
    Ok(page(&Desk::open(&visit, Act::CdrRead).await?, None))
}

fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> Response {
    let (state, mut sheet) = (&desk.state, desk.main_sheet(CDR_FILES));
    let mut files: Vec<_> = state.cdr_files_after(0).collect();
    files.reverse();
    let open = state.last_cdr() - files.first().map_or(0, |row| row.file.last());
    let unanswered = files.iter().filter(|row| row.receipt.is_none()).count();
    let rejected: usize =
        files.iter().filter_map(|row| row.receipt.as_ref()).map(|receipt| receipt.rejected.len()).sum();
    let mut figures = vec![
        (desk.t("话单文件", "Files"), Cell::count(files.len()).to(CDR_FILES)),
        (desk.t("未收到回执", "Awaiting receipt"), Cell::count(unanswered).to(format!("{CDR_FILES}?receipt=none"))),
        (
            desk.t("被拒话单", "Rejected records"),
            Cell::count(rejected).to(format!("{DIFFERENCES}?class=billing_rejected&status=all")),
        ),
        (desk.t("未出文件话单", "Records in the open file"), Cell::count(open)),
    ];
    if !desk.visit.portal.context.settings.accounting.cdr_push_url.is_empty() {
        figures.push((
            desk.t("尚未推送的文件", "Not yet pushed"),
            Cell::count(state.last_cdr_file() - state.last_cdr_file_pushed()),
        ));
    }
    sheet.figures(figures);

    files.retain(|row| desk.visit.query.said("receipt").is_none() || row.receipt.is_none());
    let (files, paged) = sheet.part_of(files);
    let mut table = Table::new([
        desk.t("文件", "File"),
        desk.t("话单序号", "CDR numbers"),
        desk.t("条数", "Records"),
        desk.t("截断时间", "Closed"),
        desk.t("回执", "Receipt"),
    ]);
    for row in files {
        let file = &row.file;
        table.row([
            Cell::text(file.name()).to(format!("{CDR_FILES}/{}", file.number)),
            Cell::maybe((file.records > 0).then(|| format!("{} – {}", file.first, file.last()))),
            Cell::count(file.records),
            Cell::time(row.closed_at).over(file.reason.called(desk.lang)),
            receipt(desk, row),
        ]);
    }
    sheet.table_or(table, desk.t("暂无话单文件。", "No CDR files."));
    sheet.pages(paged);
    if open > 0 && desk.visit.may(Act::CdrClose) {
        let means =
            desk.t("当前文件立即截断并交付计费系统。", "Closes the current file now and delivers it to billing.");
        sheet.form(Form::post(CDR_FILES).asking(desk.t("截断当前文件", "Close current file"), means));
    }
    sheet.shown(why)
}

fn receipt(desk: &Desk<'_>, row: &CdrFileRow) -> Cell {
    let due = row.closed_at.plus_ms(desk.visit.portal.context.settings.accounting.receipt_due_ms);
    match row.receipt.as_ref().map(|receipt| receipt.rejected.len()) {
        None if due <= desk.now() => Cell::badge(desk.t("回执逾期", "Overdue"), Tone::Bad),
        None => Cell::badge(desk.t("待回执", "Pending"), Tone::Plain),
        Some(0) => Cell::badge(desk.t("全部接收", "All accepted"), Tone::Good),
        Some(count) => Cell::badge(&desk.t(format!("{count} 条被拒"), format!("{count} rejected")), Tone::Warn)
            .to(format!("{DIFFERENCES}?class=billing_rejected&status=all&day={}", row.file.day)),
    }
}

pub(super) async fn close(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::CdrClose).await?;
    let closed = desk.change(&["cdr-files", "close"], serde_json::json!({})).await;
    Ok(closed.map_or_else(|why| page(&desk, Some(&why)), |Anything {}| visit.goes_to(CDR_FILES)))
}

pub(super) async fn file(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::CdrRead).await?;
    let row = desk.named(|state, number| state.cdr_file(number))?;
    desk.download(&["cdr-files", visit.id()], &[], &row.file.name()).await
}
