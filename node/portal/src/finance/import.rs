//! Imports or validates an uploaded reconciliation file (`docs/ACCOUNTING.md` §3.4).

use mpss_domain::staff::Act;
use serde::Deserialize;

use super::desk::Desk;
use super::today;
use super::upload::{Taken, form, pass_on};
use crate::routes::{RUNS, TODAY};
use crate::sheet::{Cell, Table};
use crate::visit::{Shown, Visit};

/// What would be read of a file.
#[derive(Deserialize)]
struct Checked {
    lines: u64,
    unreadable: Vec<Fault>,
    refusal: Option<String>,
}

#[derive(Deserialize)]
struct Fault {
    line: u64,
    column: String,
    reason: String,
}

pub(super) async fn take(mut visit: Visit) -> Shown {
    let upload = visit.upload.take();
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    if !visit.may(Act::ReconUpload) {
        return Err(visit.nowhere().into());
    }
    let (path, fields) = (["reconciliations", visit.form.get("counterparty"), "files"], ["day", "layout", "check"]);
    let answer = if visit.form.said("check").is_some() {
        pass_on(&desk, upload, &path, &fields).await.map(|checked| show_checked(&desk, checked))
    } else {
        pass_on(&desk, upload, &path, &fields).await.map(|Taken { run_id, repeated }| {
            visit.goes_to(&format!("{RUNS}/{run_id}{}", if repeated { "?repeated=true" } else { "" }))
        })
    };
    Ok(answer.unwrap_or_else(|why| today::page(&desk, Some(&why))))
}

fn show_checked(desk: &Desk<'_>, Checked { lines, unreadable, refusal }: Checked) -> axum::response::Response {
    let mut sheet = desk.sheet(desk.t("文件校验结果", "Validation result"), TODAY);
    sheet.note(&desk.t(
        format!("共读取 {lines} 笔。仅作校验，文件未导入。"),
        format!("Records read: {lines}. The file was validated but not imported."),
    ));
    if let Some(code) = refusal {
        sheet.warning(&sheet.page.because(&code));
    }
    let mut faults = Table::new([desk.t("行", "Line"), desk.t("列", "Column"), desk.t("原因", "Reason")]);
    for Fault { line, column, reason } in unreadable {
        faults.row([Cell::text(line), Cell::text(column), Cell::text(reason)]);
    }
    sheet.table_or(faults, desk.t("所有记录格式正确。", "All records are well-formed."));
    sheet.form(form(desk));
    sheet.shown(None)
}
