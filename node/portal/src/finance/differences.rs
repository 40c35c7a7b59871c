//! The list of differences: filtered, decided several at once, and as a file out and in (accounting 4.3).

use std::collections::BTreeSet;

use axum::response::Response;
use mpss_channels::http::{ApiProblem, encoded};
use mpss_core::accounting::differences::{Filter, ways_of};
use mpss_domain::Money;
use mpss_domain::accounting::balancing::{Difference, DifferenceStatus, Side, Way};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::staff::Act;
use serde::Deserialize;
use serde_json::json;

use super::desk::{Desk, picked};
use super::names::Named;
use super::{difference, upload};
use crate::routes::{ADJUSTMENTS, DIFFERENCES};
use crate::sheet::{Cell, Field, Form, Table, Tone};
use crate::visit::{Shown, Visit};

/// The fields of the filter, as the API names them too.
const FILTER: [&str; 5] = ["run_id", "counterparty", "day", "class", "status"];

#[derive(Deserialize)]
struct Adjusted {
    adjustment_id: String,
}

/// What became of a file of decisions.
#[derive(Deserialize)]
struct Answered {
    taken: u64,
    refused: u64,
    passed_over: u64,
    lines: Vec<AnsweredLine>,
}

#[derive(Deserialize)]
struct AnsweredLine {
    line: u64,
    difference_id: Option<String>,
    adjustment_id: Option<String>,
    status: Option<String>,
    refused: Option<String>,
}

pub(super) async fn show(visit: Visit) -> Shown {
    Ok(page(&Desk::open(&visit, Act::AccountingRead).await?, None))
}

fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> Response {
    let (query, mut sheet) = (&desk.visit.query, desk.main_sheet(DIFFERENCES));
    upload::explain(desk, &mut sheet, why);
    sheet.form(filter_form(desk));
    let filter = Filter {
        run: query.get("run_id").parse().ok(),
        class: Class::named(query.get("class")),
        status: DifferenceStatus::named(query.get("status")),
        counterparty: query.get("counterparty").parse().ok(),
        day: query.get("day").parse().ok(),
    };
    let mut found = filter.select(&desk.state);
    found.retain(|row| query.said("status").is_some() || !row.status.is_over());
    let (count, sum) = (found.len(), Cell::money(found.iter().map(|row| row.fen.abs()).sum()).words());
    let (rows, paged) = sheet.part_of(found);

    let may_decide = desk.visit.may(Act::ReconAdjust);
    let (mut table, mut ways) = (Table::new(heads(desk)), BTreeSet::new());
    for row in rows {
        let [mut first, rest @ ..] = cells(desk, row);
        first = first.to(format!("{DIFFERENCES}/{}", row.id)).over(format!(
            "{} · {}",
            desk.party(&row.counterparty),
            row.day
        ));
        let possible = possible_ways(desk, row);
        if may_decide && !possible.is_empty() {
            first = first.picked_as(row.id);
            ways.extend(possible);
        }
        table.row([first].into_iter().chain(rest));
    }
    let asked = FILTER.iter().filter_map(|name| Some(format!("{name}={}", encoded(query.said(name)?))));
    let asked = asked.collect::<Vec<_>>().join("&");
    if count > 0 {
        sheet.hint(&desk.t(
            format!("共 {count} 笔，差额绝对值合计 {sum}。差额为对方减我方。"),
            format!("Results: {count}; absolute differences total {sum}. Difference = theirs − ours."),
        ));
    }
    if ways.is_empty() {
        sheet.table_or(table, desk.t("没有符合条件的差错。", "No matching differences."));
    } else {
        let ways = [("", "")].into_iter().chain(ways.into_iter().map(|way| (way.name(), way.called(desk.lang))));
        let sent = &desk.visit.form;
        let form = Form::post(format!("{DIFFERENCES}?{asked}"))
            .about(table)
            .field(Field::choice("way", desk.t("处理方式", "Resolution"), ways).filled(sent.get("way")).required())
            .field(Field::text("note", desk.t("说明", "Note")).filled(sent.get("note")).required());
        sheet.form(form.button(desk.t("处理所选差错", "Resolve selected")));
    }
    sheet.pages(paged);
    sheet.links(vec![
        Cell::text(desk.t("导出 CSV", "Export as CSV")).to(format!("{DIFFERENCES}.csv?{asked}")),
        Cell::text(desk.t("调账记录", "Adjustments")).to(ADJUSTMENTS),
    ]);

    if may_decide {
        sheet.heading(desk.t("批量处理", "Bulk resolution"));
        sheet.hint(desk.t(
            "导出 CSV，填写 way（处理方式）和 note（说明）两列后上传。way 留空的行不作处理。",
            "Export the list, fill in the columns “way” (resolution) and “note”, and upload it. Rows with an empty “way” are skipped.",
        ));
        let words: Vec<_> = Way::ALL.iter().map(|way| format!("{} = {}", way.name(), way.called(desk.lang))).collect();
        sheet.hint(&words.join(" · "));
        let file = Field::file(desk.t("已填写的 CSV 文件", "Completed CSV file"));
        sheet.form(Form::post(format!("{DIFFERENCES}/upload")).field(file).button(desk.t("上传", "Upload")));
    }
    sheet.shown(why)
}

fn filter_form(desk: &Desk<'_>) -> Form {
    let (lang, query, all) = (desk.lang, &desk.visit.query, desk.t("全部", "All"));
    let parties: BTreeSet<_> = desk.state.differences_after(None).map(|row| &row.counterparty).collect();
    let parties = parties.into_iter().map(|party| (party.to_string(), desk.party(party)));
    let classes = Class::ALL.iter().filter(|class| !matches!(class, Class::Matched | Class::Waiting));
    let statuses = DifferenceStatus::ALL.iter().map(|status| (status.name(), status.called(lang)));
    let choices = [
        Field::choice(
            "counterparty",
            desk.t("对账方", "Counterparty"),
            [(String::new(), all.to_owned())].into_iter().chain(parties),
        ),
        Field::day("day", desk.t("账务日期", "Business date")),
        Field::choice(
            "class",
            desk.t("类型", "Type"),
            [("", all)].into_iter().chain(classes.map(|class| (class.name(), class.called(lang)))),
        ),
        Field::choice(
            "status",
            desk.t("状态", "Status"),
            [("", desk.t("未平账", "Unresolved")), ("all", all)].into_iter().chain(statuses),
        ),
    ];
    let form = Form::get(DIFFERENCES).hidden("run_id", query.said("run_id"));
    let filled = choices.into_iter().zip(&FILTER[1..]).map(|(field, name)| field.filled(query.get(name)));
    filled.fold(form, Form::field).button(desk.t("查询", "Search"))
}

/// The ways in which a difference can be decided now.
pub(super) fn possible_ways(desk: &Desk<'_>, row: &Difference) -> Vec<Way> {
    let is_open = matches!(row.status, DifferenceStatus::Open | DifferenceStatus::ToLookAt);
    if is_open { ways_of(&desk.state, row) } else { Vec::new() }
}

/// The heads of a table of [`cells`].
pub(crate) fn heads(desk: &Desk<'_>) -> [&'static str; 5] {
    let (ours, theirs) = if desk.visit.own_sp().is_some() {
        (desk.t("平台记录", "Platform record"), desk.t("商户记录", "Your record"))
    } else {
        (desk.t("我方", "Ours"), desk.t("对方", "Theirs"))
    };
    [desk.t("差错类型", "Type"), ours, theirs, desk.t("差额", "Difference"), desk.t("状态", "Status")]
}

/// A difference in one row, with its two sides beside each other.
pub(crate) fn cells(desk: &Desk<'_>, row: &Difference) -> [Cell; 5] {
    let side = |side: Option<&Side>| match side {
        None => Cell::count("—"),
        Some(side) if row.class == Class::BillingRejected => Cell::count("").over(&side.note),
        Some(side) => {
            let below = match row.class {
                Class::FeeDiffers => format!("{} {}", desk.t("手续费", "fee"), Cell::money(side.fee).words()),
                Class::StatusDiffers => difference::side_status(desk, side),
                Class::WrongDay => Cell::maybe(side.day).words(),
                _ => String::new(),
            };
            Cell::money(side.amount).over(below).marked(row.class == Class::AmountDiffers)
        }
    };
    let claim = row.claim_due.filter(|_| !row.status.is_over());
    let claim = claim.map(|due| desk.t(format!("追讨中，期限 {due}"), format!("claimed, due {due}")));
    [
        Cell::text(row.class.called(desk.lang)),
        side(row.ours.as_deref()),
        side(row.theirs.as_deref()),
        if row.fen == Money::ZERO { Cell::count("—") } else { Cell::money(row.fen) },
        row.status.badge(desk.lang).over(claim.unwrap_or_default()),
    ]
}

/// Has the differences `ids` decided as the form says, and leads to the adjustment.
pub(super) async fn adjust(desk: &Desk<'_>, ids: &[&str]) -> Result<Response, ApiProblem> {
    let form = &desk.visit.form;
    let mut body = json!({ "difference_ids": ids, "way": form.get("way"), "note": form.get("note") });
    if let Some(sp) = form.said("sp_id").filter(|_| form.get("way") == Way::SpBears.name()) {
        body["sp_id"] = sp.into();
    }
    let Adjusted { adjustment_id } = desk.change(&["adjustments"], body).await?;
    Ok(desk.visit.goes_to(&format!("{ADJUSTMENTS}/{adjustment_id}")))
}

pub(super) async fn decide(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::ReconAdjust).await?;
    let done = async { adjust(&desk, &picked(&visit)?).await };
    Ok(done.await.unwrap_or_else(|why| page(&desk, Some(&why))))
}

pub(super) async fn file(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    let mut asked: Vec<_> = FILTER.iter().filter_map(|name| Some((*name, visit.query.said(name)?))).collect();
    asked.retain(|pair| *pair != ("status", "all"));
    asked.push(("format", "csv"));
    desk.download(&["differences"], &asked, "differences.csv").await
}

pub(super) async fn take_file(mut visit: Visit) -> Shown {
    let file = visit.upload.take();
    let desk = Desk::open(&visit, Act::ReconAdjust).await?;
    let Answered { taken, refused, passed_over, lines } =
        match upload::pass_on(&desk, file, &["difference-files"], &[]).await {
            Ok(answered) => answered,
            Err(why) => return Ok(page(&desk, Some(&why))),
        };

    let mut sheet = desk.sheet(desk.t("批量处理结果", "Bulk resolution result"), DIFFERENCES);
    sheet.figures(vec![
        (desk.t("已受理", "Accepted"), Cell::count(taken)),
        (desk.t("未受理", "Rejected"), Cell::count(refused)),
        (desk.t("已跳过", "Skipped"), Cell::count(passed_over)),
    ]);
    let mut table = Table::new([desk.t("行", "Line"), desk.t("差错编号", "Difference ID"), desk.t("结果", "Result")]);
    for line in lines {
        let status = line.status.as_deref().and_then(mpss_domain::accounting::balancing::AdjustmentStatus::named);
        let result = match (line.refused, line.adjustment_id.zip(status)) {
            (Some(code), _) => Cell::badge(desk.t("未受理", "Rejected"), Tone::Bad).over(sheet.page.because(&code)),
            (None, Some((id, status))) => status.badge(desk.lang).to(format!("{ADJUSTMENTS}/{id}")),
            (None, None) => continue,
        };
        table.row([Cell::text(line.line), Cell::maybe(line.difference_id), result]);
    }
    sheet.section(desk.t("逐行结果", "Results by row"), table);
    Ok(sheet.shown(None))
}
