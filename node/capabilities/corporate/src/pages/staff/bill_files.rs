//! Billing's monthly files: their list, and the progress of one file.

use mpss_client::corporate::phone_bills::{self, PhoneBillFileResponse};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder, Table, Tone};
use mpss_pages::lang::Lang;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::BILL_FILES;
use mpss_values::PhoneBillFileStatus;

use super::bill_results::result_name;
use super::present;

/// Returns the number of the file in the path, for a user who may read it.
pub(super) fn require_number(request: &PageRequest) -> Result<u32, ErrorPage> {
    request.require_staff(Permission::PhoneBillRead)?;
    request.id().parse().map_err(|_| request.not_found().into())
}

pub(super) fn title(lang: Lang, number: u32) -> String {
    lang.t(format!("账单文件 {number}"), format!("Bill file {number}"))
}

fn status(lang: Lang, file: &PhoneBillFileResponse) -> Cell {
    match file.status {
        PhoneBillFileStatus::Queued => Cell::badge(lang.t("排队中", "Queued"), Tone::Plain),
        PhoneBillFileStatus::Done => Cell::badge(lang.t("已完成", "Done"), Tone::Good),
        PhoneBillFileStatus::Cancelled => Cell::badge(lang.t("已取消", "Cancelled"), Tone::Bad),
        _ => Cell::badge(lang.t("处理中", "In progress"), Tone::Warn),
    }
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    request.require_staff(Permission::PhoneBillRead)?;
    let lang = request.lang;
    let call = phone_bills::files(&present(&request.query, &["cursor"]));
    let found = request.or_error_page(request.api().call(call).await)?;
    let mut page = PageBuilder::named(&request, BILL_FILES);
    page.task_buttons(&["upload_phone_bill_file"], &[]);
    page.hint(lang.t(
        "请在每月 4 日前导入上月账单，以便 5 日托收。文件经复核通过后才会列入下表。",
        "Import last month's bills by the 4th, for the collection on the 5th. A file is listed once it is approved.",
    ));
    let headings = lang.t(
        ["文件", "导入时间", "账单数", "被拒绝的行", "费用合计", "代付金额", "状态"],
        ["File", "Imported", "Bills", "Rejected lines", "Total fees", "Covered", "Status"],
    );
    let rows = found.files.iter().map(|file| {
        let name = Cell::text(title(lang, file.number)).link(format!("{BILL_FILES}/{}", file.number));
        [
            name.caption(file.periods.join(", ")),
            Cell::time(file.imported_at).caption(&file.imported_by),
            Cell::count(file.bills),
            Cell::count(file.lines_rejected).highlighted(file.lines_rejected > 0),
            Cell::yuan(file.total),
            Cell::yuan(file.covered),
            status(lang, file),
        ]
    });
    page.table_or(Table::new(headings).with_rows(rows), lang.t("尚未导入账单文件。", "No bill files yet."));
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (lang, number) = (request.lang, require_number(&request)?);
    let file = request.or_error_page(request.api().call(phone_bills::file(number)).await)?;
    let here = format!("{BILL_FILES}/{number}");
    let mut page = PageBuilder::new(&request, &title(lang, number), &here);
    page.button(lang.t("逐行结果", "Results by line"), format!("{here}/results"));
    page.quiet_button(lang.t("← 返回", "← Back"), BILL_FILES);
    // The cancellation has its own page, because a reload would collapse a confirmation on this one.
    let cancellation = request.task_link("cancel_phone_bill_file", &here, &[("number", number.to_string().as_str())]);
    if let Some((_, link)) =
        cancellation.filter(|_| matches!(file.status, PhoneBillFileStatus::Queued | PhoneBillFileStatus::Deciding))
    {
        page.quiet_button(lang.t("取消未处理的账单", "Cancel the remaining bills"), link);
    }
    if !matches!(file.status, PhoneBillFileStatus::Done | PhoneBillFileStatus::Cancelled) {
        let (done, all) = (file.decided.saturating_sub(file.crediting), file.bills);
        let label = lang.t(
            format!("已处理 {done} 张账单，共 {all} 张。本页会自动刷新，离开本页不影响处理。"),
            format!("Bills processed: {done} of {all}. This page reloads itself, and the work goes on if you leave."),
        );
        page.progress(label, Some((done.into(), all.into())));
    }
    page.figures(vec![
        (lang.t("状态", "Status"), status(lang, &file)),
        (lang.t("账单数", "Bills"), Cell::count(file.bills)),
        (lang.t("费用合计", "Total fees"), Cell::yuan(file.total)),
        (lang.t("代付金额", "Covered"), Cell::yuan(file.covered)),
    ]);
    let counts = |heading: &'static str, counts: &[(&str, u32)]| {
        let rows = counts.iter().filter(|(_, count)| *count > 0).map(|&(result, count)| {
            [Cell::text(result_name(lang, result)).link(format!("{here}/results?result={result}")), Cell::count(count)]
        });
        Table::new([lang.t("结果", "Result"), heading]).with_rows(rows)
    };
    let lines = [("rejected", file.lines_rejected), ("held_back", file.lines_held_back)];
    page.section(
        lang.t("须更正后重新上传的行", "Lines to correct and upload again"),
        counts(lang.t("行数", "Lines"), &lines),
    );
    let bills = [
        ("pending", file.bills.saturating_sub(file.decided + file.cancelled)),
        ("crediting", file.crediting),
        ("credited", file.credited),
        ("credit_declined", file.failed),
        ("credit_in_doubt", file.in_doubt),
        ("nothing_to_credit", file.nothing_to_credit),
        ("not_covered", file.not_covered),
        ("already_decided", file.already_decided),
        ("expired", file.expired),
        ("cancelled", file.cancelled),
    ];
    page.section(lang.t("账单处理结果", "Results of the bills"), counts(lang.t("账单数", "Bills"), &bills));
    page.facts(vec![
        (lang.t("账单月份", "Bill periods"), Cell::text(file.periods.join(", "))),
        (lang.t("总行数", "Lines"), Cell::text(file.lines)),
        (lang.t("导入时间", "Imported"), Cell::time(file.imported_at)),
        (lang.t("上传人", "Uploaded by"), Cell::text(&file.imported_by)),
        ("SHA-256", Cell::text(&file.sha256)),
    ]);
    Ok(page.render(None))
}
