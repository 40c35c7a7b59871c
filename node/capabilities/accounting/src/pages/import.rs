//! Imports or validates an uploaded reconciliation file (accounting 3.4).

use axum::http::StatusCode;
use mpss_client::{FileCheckResponse, FileImportResponse, FileParseError};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Table};
use mpss_pages::console::Console;
use mpss_pages::notice;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{OVERVIEW, RUNS};

use super::upload::{form, forward, sender};
use super::{diagnostics, overview};

pub(super) async fn upload(mut request: PageRequest) -> PageResult {
    let upload = request.upload.take();
    let console = Console::open(&request, Permission::AccountingRead).await?;
    if !request.can(Permission::ReconUpload) {
        return Err(request.not_found().into());
    }
    let counterparty = match sender().read(&request, &request.form) {
        Ok(counterparty) => counterparty,
        Err(error) => return Ok(overview::build(&console).render_with(StatusCode::BAD_REQUEST, Some(error))),
    };
    let path = ["reconciliations", counterparty.as_str().unwrap_or_default(), "files"];
    let fields = ["day", "layout", "check"];
    let result = if request.form.non_empty("check").is_some() {
        forward(&console, upload, &path, &fields).await.map(|checked| render_validation(&console, checked))
    } else {
        forward(&console, upload, &path, &fields).await.map(|FileImportResponse { run_id, repeated, .. }| {
            request.redirect(&format!("{RUNS}/{run_id}{}", if repeated { "?repeated=true" } else { "" }))
        })
    };
    Ok(result.unwrap_or_else(|problem| {
        if super::awaits_approval(&problem) {
            request.redirect(&notice::link(OVERVIEW, "awaits_approval"))
        } else {
            overview::build(&console).render(Some(&problem))
        }
    }))
}

fn render_validation(
    console: &Console<'_>,
    FileCheckResponse { lines, unreadable, refusal, .. }: FileCheckResponse,
) -> axum::response::Response {
    let mut page = console.page(console.t("文件校验结果", "Validation result"), OVERVIEW);
    page.note(&console.t(
        format!("共读取 {lines} 笔。仅作校验，文件未导入。"),
        format!("Records read: {lines}. The file was validated but not imported."),
    ));
    if let Some(code) = refusal {
        page.warning(&page.layout.error_message(&code));
    }
    let mut errors = Table::new([console.t("行", "Line"), console.t("列", "Column"), console.t("原因", "Reason")]);
    for FileParseError { line, column, reason } in unreadable {
        let as_code = || Cell::with_code(format!("`{}`", reason.replace('`', "'")));
        let reason = diagnostics::file_fault(console.lang, &reason).map_or_else(as_code, Cell::text);
        let line = if line == 0 { console.t("整个文件", "Whole file").to_owned() } else { line.to_string() };
        errors.row([Cell::text(line), Cell::text(column), reason]);
    }
    page.table_or(errors, console.t("所有记录格式正确。", "All records are well-formed."));
    page.form(form(console));
    page.render(None)
}
