//! Adjustment pages: list, details, approval and reversal (accounting 4.3).

use std::collections::BTreeSet;

use mpss_api::ApiProblem;
use mpss_client::AdjustmentSummary;
use mpss_domain::Msisdn;
use mpss_domain::accounting::balancing::{Adjustment, AdjustmentStatus, Resolution};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{ADJUSTMENTS, DIFFERENCES};
use serde_json::json;

/// Summarizes the resolutions in an adjustment.
pub(super) fn title(console: &Console<'_>, row: &Adjustment) -> String {
    let resolutions: BTreeSet<_> = row.decisions.iter().map(|(decision, _)| decision.resolution).collect();
    let resolutions = resolutions
        .into_iter()
        .map(|resolution| resolution.label(console.lang))
        .collect::<Vec<_>>()
        .join(console.t("、", ", "));
    if row.reverses.is_some() {
        console.t(format!("冲销：{resolutions}"), format!("Reversal of: {resolutions}"))
    } else {
        resolutions
    }
}

fn maker(console: &Console<'_>, row: &Adjustment) -> Cell {
    Cell::text(if row.by.is_empty() { console.t("按协议自动处理", "Automatic, by agreement") } else { &row.by })
}

/// Returns the note of a decision. That of an automatic one is stored in English.
fn note(console: &Console<'_>, row: &Adjustment, note: &str) -> String {
    match note.strip_prefix("agreement version ").filter(|_| row.by.is_empty()) {
        Some(version) => console.t(format!("依据第 {version} 版协议"), note.to_owned()),
        None => note.to_owned(),
    }
}

/// Returns the table that [`cells`] fills.
pub(super) fn empty_table(console: &Console<'_>) -> Table {
    Table::new([
        console.t("调账", "Adjustment"),
        console.t("笔数", "Items"),
        console.t("金额", "Amount"),
        console.t("经办人", "Maker"),
        console.t("时间", "Time"),
        console.t("状态", "Status"),
    ])
}

pub(super) fn cells(console: &Console<'_>, row: &Adjustment) -> [Cell; 6] {
    let note = row.decisions.first().map_or_else(String::new, |(decision, _)| note(console, row, &decision.note));
    [
        Cell::text(title(console, row)).link(format!("{ADJUSTMENTS}/{}", row.id)).caption(note),
        Cell::count(row.decisions.len()),
        Cell::yuan(row.fen()),
        maker(console, row),
        Cell::time(row.at),
        row.status.badge(console.lang).caption(&row.decided_by),
    ]
}

pub(super) fn table<'a>(console: &Console<'_>, rows: impl IntoIterator<Item = &'a Adjustment>) -> Table {
    empty_table(console).with_rows(rows.into_iter().map(|row| cells(console, row)))
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let mut page = console.page(console.t("调账记录", "Adjustments"), ADJUSTMENTS);
    let mut all: Vec<_> = console.state.adjustments().collect();
    all.reverse();
    let table = page.listing(empty_table(&console), all, |row| cells(&console, row));
    page.table_or(table, console.t("暂无调账。", "No adjustments yet."));
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&Console::open(&request, Permission::AccountingRead).await?, None)
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> PageResult {
    let (lang, row) = (console.lang, console.lookup(|state, id| state.adjustment(id))?);
    let here = format!("{ADJUSTMENTS}/{}", row.id);
    let mut page = console.page(&format!("{} · {}", console.t("调账", "Adjustment"), title(console, row)), &here);
    let other = |id: Option<_>| id.map(|id| Cell::text(id).link(format!("{ADJUSTMENTS}/{id}"))).unwrap_or_default();
    page.facts(vec![
        (console.t("状态", "Status"), row.status.badge(lang)),
        (console.t("金额", "Amount"), Cell::yuan(row.fen())),
        (console.t("经办人", "Maker"), maker(console, row)),
        (console.t("复核人", "Checker"), Cell::text(&row.decided_by)),
        (console.t("时间", "Time"), Cell::time(row.at)),
        (console.t("原调账单", "Reverses"), other(row.reverses)),
        (console.t("冲销单", "Reversed by"), other(row.reversal)),
        (console.t("调账编号", "Adjustment ID"), Cell::text(row.id)),
    ]);

    let mut decisions = Table::new([
        console.t("差错", "Difference"),
        console.t("处理方式", "Resolution"),
        console.t("转出挂账", "Released from suspense"),
    ]);
    for (decision, item) in &row.decisions {
        let known = console.state.difference(decision.difference);
        let difference_cell = known.map_or_else(
            || Cell::text(decision.difference),
            |known| {
                let about = format!("{} · {}", console.party(&known.counterparty), known.day);
                Cell::text(known.class.label(lang)).link(format!("{DIFFERENCES}/{}", known.id)).caption(about)
            },
        );
        let party = match decision.resolution {
            Resolution::ChargeWallet => console.state.subscriber_of(decision).map(Msisdn::masked),
            _ => decision.sp.map(|sp| console.sp_name(sp)),
        };
        let party = party.map_or_else(String::new, |name| format!(" · {name}"));
        let resolution = Cell::text(format!("{}{party}", decision.resolution.label(lang))).caption(note(
            console,
            row,
            &decision.note,
        ));
        decisions.row([difference_cell, resolution, super::suspense::with_side(console, *item)]);
    }
    page.table(decisions);

    let waits = |id| console.state.adjustment(id).is_some_and(|other| other.status == AdjustmentStatus::Proposed);
    console.add_approval_link(&mut page, row.approval);
    if (row.status, row.reverses) == (AdjustmentStatus::Posted, None)
        && !row.reversal.is_some_and(waits)
        && console.request.can(Permission::ReconAdjust)
    {
        let consequence = console.t(
            "复核通过后作反向分录，差错恢复为待处理。已出款的调账不能冲销。",
            "After approval, a reversing entry is posted and the differences are reopened. Adjustments that have been paid out can't be reversed.",
        );
        let form =
            Form::post(format!("{here}/reversal")).field(Field::text("note", console.t("原因", "Reason")).required());
        page.form(form.confirm(console.t("申请冲销", "Request reversal"), consequence));
    }
    Ok(page.render(problem))
}

pub(super) async fn reverse(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::ReconAdjust).await?;
    match console.change(&["adjustments", request.id(), "reversal"], json!({ "note": request.form.get("note") })).await
    {
        Ok(AdjustmentSummary { adjustment_id, .. }) => Ok(request.redirect(&format!("{ADJUSTMENTS}/{adjustment_id}"))),
        Err(problem) => render(&console, Some(&problem)),
    }
}
