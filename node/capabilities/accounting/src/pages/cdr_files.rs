//! CDR file list with billing receipts and rejected records (accounting 1.5 and 1.6).

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_domain::accounting::cdrs::CdrFileRow;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, Table, Tone};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{CDR_FILES, DIFFERENCES};
use serde::de::IgnoredAny;

pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(render(&Console::open(&request, Permission::CdrRead).await?, None))
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> Response {
    let (state, mut page) = (&console.state, console.nav_page(CDR_FILES));
    let mut files: Vec<_> = state.cdr_files_after(0).collect();
    files.reverse();
    let open = state.skipped_cdrs().count(files.first().map_or(0, |row| row.file.last()) + 1..=state.last_cdr());
    let without_receipt = files.iter().filter(|row| row.receipt.is_none()).count();
    let rejected: usize =
        files.iter().filter_map(|row| row.receipt.as_ref()).map(|receipt| receipt.rejected.len()).sum();
    let mut figures = vec![
        (console.t("话单文件", "Files"), Cell::count(files.len()).link(CDR_FILES)),
        (
            console.t("未收到回执", "Awaiting receipt"),
            Cell::count(without_receipt).link(format!("{CDR_FILES}?receipt=none")),
        ),
        (
            console.t("被拒话单", "Rejected records"),
            Cell::count(rejected).link(format!("{DIFFERENCES}?class=billing_rejected&status=all")),
        ),
        (console.t("未出文件话单", "Records in the open file"), Cell::count(open)),
    ];
    if !console.request.portal.settings().accounting.cdr_push_url.is_empty() {
        figures.push((
            console.t("尚未推送的文件", "Not yet pushed"),
            Cell::count(state.skipped_cdr_files().count(state.last_cdr_file_pushed() + 1..=state.last_cdr_file())),
        ));
    }
    page.figures(figures);

    files.retain(|row| console.request.query.non_empty("receipt").is_none() || row.receipt.is_none());
    let table = Table::new([
        console.t("文件", "File"),
        console.t("话单序号", "CDR numbers"),
        console.t("条数", "Records"),
        console.t("截断时间", "Closed"),
        console.t("回执", "Receipt"),
    ]);
    let table = page.listing(table, files, |row| {
        let file = &row.file;
        [
            Cell::text(file.name()).link(format!("{CDR_FILES}/{}", file.number)),
            Cell::maybe((file.records > 0).then(|| format!("{} – {}", file.first, file.last()))),
            Cell::count(file.records),
            Cell::time(row.closed_at).caption(file.reason.label(console.lang)),
            receipt(console, row),
        ]
    });
    page.table_or(table, console.t("暂无话单文件。", "No CDR files."));
    if open > 0 && console.request.can(Permission::CdrClose) {
        let consequence =
            console.t("当前文件立即截断并交付计费系统。", "Closes the current file now and delivers it to billing.");
        page.form(Form::post(CDR_FILES).confirm(console.t("截断当前文件", "Close current file"), consequence));
    }
    page.render(problem)
}

fn receipt(console: &Console<'_>, row: &CdrFileRow) -> Cell {
    let due = row.closed_at.plus_ms(console.request.portal.settings().accounting.receipt_due_ms);
    match row.receipt.as_ref().map(|receipt| receipt.rejected.len()) {
        None if due <= console.now() => Cell::badge(console.t("回执逾期", "Overdue"), Tone::Bad),
        None => Cell::badge(console.t("待回执", "Pending"), Tone::Plain),
        Some(0) => Cell::badge(console.t("全部接收", "All accepted"), Tone::Good),
        Some(count) => Cell::badge(&console.t(format!("{count} 条被拒"), format!("{count} rejected")), Tone::Warn)
            .link(format!("{DIFFERENCES}?class=billing_rejected&status=all&day={}", row.file.day)),
    }
}

pub(super) async fn close(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::CdrClose).await?;
    let closed = console.change(&["cdr-files", "close"], serde_json::json!({})).await;
    Ok(closed.map_or_else(|problem| render(&console, Some(&problem)), |IgnoredAny| request.redirect(CDR_FILES)))
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    request.require_staff(Permission::CdrRead)?;
    // The API audits the download.
    let console = Console::open(&request, Permission::SpRead).await?;
    let row = console.lookup(|state, number| state.cdr_file(number))?;
    console.download(&["cdr-files", request.id()], &[], &row.file.name()).await
}
