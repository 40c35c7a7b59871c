//! Adjustments: what each decides, who made and who checked it; approving one, and undoing one (accounting 4.3).

use std::collections::BTreeSet;

use mpss_channels::http::ApiProblem;
use mpss_domain::accounting::balancing::{Adjustment, AdjustmentStatus};
use mpss_domain::staff::Act;
use serde::Deserialize;
use serde_json::json;

use super::approvals;
use super::desk::Desk;
use super::names::Named;
use crate::routes::{ADJUSTMENTS, DIFFERENCES};
use crate::sheet::{Cell, Field, Form, Table};
use crate::visit::{Shown, Visit};

#[derive(Deserialize)]
struct Reversal {
    adjustment_id: String,
}

/// What an adjustment does, in a few words.
fn title(desk: &Desk<'_>, row: &Adjustment) -> String {
    let ways: BTreeSet<_> = row.decisions.iter().map(|(decision, _)| decision.way).collect();
    let ways = ways.into_iter().map(|way| way.called(desk.lang)).collect::<Vec<_>>().join(desk.t("、", ", "));
    if row.reverses.is_some() { desk.t(format!("冲销：{ways}"), format!("Reversal of: {ways}")) } else { ways }
}

fn maker(desk: &Desk<'_>, row: &Adjustment) -> Cell {
    Cell::text(if row.by.is_empty() { desk.t("按协议自动处理", "Automatic, by agreement") } else { &row.by })
}

pub(super) fn table<'a>(desk: &Desk<'_>, rows: impl IntoIterator<Item = &'a Adjustment>) -> Table {
    let mut table = Table::new([
        desk.t("调账", "Adjustment"),
        desk.t("笔数", "Items"),
        desk.t("金额", "Amount"),
        desk.t("经办人", "Maker"),
        desk.t("时间", "Time"),
        desk.t("状态", "Status"),
    ]);
    for row in rows {
        let note = row.decisions.first().map_or("", |(decision, _)| &decision.note);
        table.row([
            Cell::text(title(desk, row)).to(format!("{ADJUSTMENTS}/{}", row.id)).over(note),
            Cell::count(row.decisions.len()),
            Cell::money(row.fen()),
            maker(desk, row),
            Cell::time(row.at),
            row.status.badge(desk.lang).over(&row.decided_by),
        ]);
    }
    table
}

pub(super) async fn list(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    let mut sheet = desk.sheet(desk.t("调账记录", "Adjustments"), ADJUSTMENTS);
    let mut all: Vec<_> = desk.state.adjustments().collect();
    all.reverse();
    let (rows, paged) = sheet.part_of(all);
    sheet.table_or(table(&desk, rows), desk.t("暂无调账。", "No adjustments yet."));
    sheet.pages(paged);
    Ok(sheet.shown(None))
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&Desk::open(&visit, Act::AccountingRead).await?, None)
}

fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> Shown {
    let (lang, row) = (desk.lang, desk.named(|state, id| state.adjustment(id))?);
    let here = format!("{ADJUSTMENTS}/{}", row.id);
    let mut sheet = desk.sheet(&format!("{} · {}", desk.t("调账", "Adjustment"), title(desk, row)), &here);
    let other = |id: Option<_>| id.map(|id| Cell::text(id).to(format!("{ADJUSTMENTS}/{id}"))).unwrap_or_default();
    sheet.facts(vec![
        (desk.t("状态", "Status"), row.status.badge(lang)),
        (desk.t("金额", "Amount"), Cell::money(row.fen())),
        (desk.t("经办人", "Maker"), maker(desk, row)),
        (desk.t("复核人", "Checker"), Cell::text(&row.decided_by)),
        (desk.t("时间", "Time"), Cell::time(row.at)),
        (desk.t("原调账单", "Reverses"), other(row.reverses)),
        (desk.t("冲销单", "Reversed by"), other(row.reversal)),
        (desk.t("调账编号", "Adjustment ID"), Cell::text(row.id)),
    ]);

    let mut decisions = Table::new([
        desk.t("差错", "Difference"),
        desk.t("处理方式", "Resolution"),
        desk.t("转出挂账", "Released from suspense"),
    ]);
    for (decision, item) in &row.decisions {
        let known = desk.state.difference(decision.difference);
        let what = known.map_or_else(
            || Cell::text(decision.difference),
            |known| {
                let about = format!("{} · {}", desk.party(&known.counterparty), known.day);
                Cell::text(known.class.called(lang)).to(format!("{DIFFERENCES}/{}", known.id)).over(about)
            },
        );
        let sp = decision.sp.map_or_else(String::new, |sp| format!(" · {}", desk.sp_name(sp)));
        let way = Cell::text(format!("{}{sp}", decision.way.called(lang))).over(&decision.note);
        decisions.row([what, way, super::suspense::with_side(desk, *item)]);
    }
    sheet.table(decisions);

    let waits = |id| desk.state.adjustment(id).is_some_and(|other| other.status == AdjustmentStatus::Proposed);
    if waits(row.id) && desk.visit.may(Act::ReconApprove) {
        approvals::offer(desk, &mut sheet, Form::post(here), &row.by);
    } else if (row.status, row.reverses) == (AdjustmentStatus::Posted, None)
        && !row.reversal.is_some_and(waits)
        && desk.visit.may(Act::ReconAdjust)
    {
        let means = desk.t(
            "复核通过后作反向分录，差错恢复为待处理。已出款的调账不能冲销。",
            "After approval, a reversing entry is posted and the differences are reopened. Adjustments that have been paid out can't be reversed.",
        );
        let form =
            Form::post(format!("{here}/reversal")).field(Field::text("note", desk.t("原因", "Reason")).required());
        sheet.form(form.asking(desk.t("申请冲销", "Request reversal"), means));
    }
    Ok(sheet.shown(why))
}

pub(super) async fn decide(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::ReconApprove).await?;
    match desk.decide("adjustments", visit.id()).await {
        Ok(()) => Ok(visit.goes_to(&format!("{ADJUSTMENTS}/{}", visit.id()))),
        Err(why) => page(&desk, Some(&why)),
    }
}

pub(super) async fn reverse(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::ReconAdjust).await?;
    match desk.change(&["adjustments", visit.id(), "reversal"], json!({ "note": visit.form.get("note") })).await {
        Ok(Reversal { adjustment_id }) => Ok(visit.goes_to(&format!("{ADJUSTMENTS}/{adjustment_id}"))),
        Err(why) => page(&desk, Some(&why)),
    }
}
