//! Difference list: filtering, bulk resolution, CSV export and import (accounting 4.3).

use std::collections::BTreeSet;

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_api::cursor::{self, SCAN_ROWS_MAX};
use mpss_client::{AdjustmentSummary, DifferenceFileResult};
use mpss_core::accounting::differences::{Filter, resolutions_of};
use mpss_domain::Money;
use mpss_domain::accounting::balancing::{Difference, DifferenceStatus, Resolution, Side};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::staff::Permission;
use mpss_http::percent::encoded;
use mpss_pages::builder::{Cell, Field, Form, Table, Tone};
use mpss_pages::console::{Console, selected_ids};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{ADJUSTMENTS, DIFFERENCES};
use serde_json::{Value, json};

use super::{difference, upload};

/// Query parameters of the filter; the API uses the same names.
const FILTER: [&str; 5] = ["run_id", "counterparty", "day", "class", "status"];

pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(render(&Console::open(&request, Permission::AccountingRead).await?, None))
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> Response {
    let (query, mut page) = (&console.request.query, console.nav_page(DIFFERENCES));
    page.form(filter_form(console));
    let filter = Filter {
        run: query.get("run_id").parse().ok(),
        class: Class::from_name(query.get("class")),
        status: DifferenceStatus::from_name(query.get("status")),
        counterparty: query.get("counterparty").parse().ok(),
        day: query.get("day").parse().ok(),
        is_unresolved: query.non_empty("status").is_none(),
    };
    let rows = filter.candidates(&console.state, query.get("cursor").parse().ok());
    let (found, next_cursor) =
        cursor::scan_page(rows, SCAN_ROWS_MAX, |row| filter.matches(row), |row| row.id.to_string());
    page.warn_if_partial(next_cursor.as_deref());
    let count = found.len();
    let sum = Cell::yuan(found.iter().map(|row| row.fen.abs()).sum::<Money>()).plain_text();

    let may_decide = console.request.can(Permission::ReconAdjust);
    let mut resolutions = BTreeSet::new();
    let table = page.listing(Table::new(headings(console)), found, |row| {
        let [mut first, rest @ ..] = cells(console, row);
        first = first.link(format!("{DIFFERENCES}/{}", row.id)).caption(format!(
            "{} · {}",
            console.party(&row.counterparty),
            row.day
        ));
        let possible = possible_resolutions(console, row);
        if may_decide && !possible.is_empty() {
            first = first.selectable(row.id);
            resolutions.extend(possible);
        }
        [first].into_iter().chain(rest)
    });
    let filter_query = FILTER.iter().filter_map(|name| Some(format!("{name}={}", encoded(query.non_empty(name)?))));
    let filter_query = filter_query.collect::<Vec<_>>().join("&");
    let table = table.exported_at(format!("{DIFFERENCES}.csv?{filter_query}"));
    if count > 0 {
        page.hint(&console.t(
            format!("共 {count} 笔，差额绝对值合计 {sum}。差额为对方减我方。"),
            format!("Results: {count}; absolute differences total {sum}. Difference = theirs − ours."),
        ));
    }
    if resolutions.is_empty() {
        page.table_page(table, console.t("没有符合条件的差错。", "No matching differences."), next_cursor.as_deref());
    } else {
        let resolutions = [("", "")]
            .into_iter()
            .chain(resolutions.into_iter().map(|resolution| (resolution.name(), resolution.label(console.lang))));
        let submitted = &console.request.form;
        let form = Form::post(format!("{DIFFERENCES}?{filter_query}"))
            .with_table(table)
            .field(
                Field::select("resolution", console.t("处理方式", "Resolution"), resolutions)
                    .value(submitted.get("resolution"))
                    .required(),
            )
            .field(Field::text("note", console.t("说明", "Note")).value(submitted.get("note")).required());
        page.form(form.button(console.t("处理所选差错", "Resolve selected")));
        page.next_page(next_cursor.as_deref());
    }
    page.quiet_button(console.t("调账记录", "Adjustments"), ADJUSTMENTS);

    if may_decide {
        page.heading(console.t("批量处理", "Bulk resolution"));
        page.hint(console.t(
            "导出 CSV，在 resolution 列填写下列处理方式之一，在 note 列填写说明，再上传。未填处理方式的行不作处理。",
            "Export the list, fill in the columns “resolution” and “note”, and upload it. Rows with an empty resolution are skipped.",
        ));
        let label = |resolution: &Resolution| {
            let label = resolution.label(console.lang);
            console.t(label.to_owned(), format!("{} = {label}", resolution.name()))
        };
        page.hint(&Resolution::ALL.iter().map(label).collect::<Vec<_>>().join(" · "));
        let file = Field::file(console.t("已填写的 CSV 文件", "Completed CSV file"));
        page.form(Form::post(format!("{DIFFERENCES}/upload")).field(file).button(console.t("上传", "Upload")));
    }
    page.render(problem)
}

fn filter_form(console: &Console<'_>) -> Form {
    let lang = console.lang;
    let query = &console.request.query;
    let all = console.t("全部", "All");
    let state = &console.state;
    let rows = state.open_differences().take(SCAN_ROWS_MAX).chain(state.differences_after(None).take(SCAN_ROWS_MAX));
    let selected = query.get("counterparty").parse().ok();
    let parties: BTreeSet<_> = rows.map(|row| &row.counterparty).chain(selected.as_ref()).collect();
    let parties = parties.into_iter().map(|party| (party.to_string(), console.party(party)));
    let classes = Class::ALL.iter().filter(|class| !matches!(class, Class::Matched | Class::Waiting));
    let statuses = DifferenceStatus::ALL.iter().map(|status| (status.name(), status.label(lang)));
    let choices = [
        Field::select(
            "counterparty",
            console.t("对账方", "Counterparty"),
            [(String::new(), all.to_owned())].into_iter().chain(parties),
        ),
        Field::day("day", console.t("账务日期", "Business date")),
        Field::select(
            "class",
            console.t("类型", "Type"),
            [("", all)].into_iter().chain(classes.map(|class| (class.name(), class.label(lang)))),
        ),
        Field::select(
            "status",
            console.t("状态", "Status"),
            [("", console.t("未平账", "Unresolved")), ("all", all)].into_iter().chain(statuses),
        ),
    ];
    let form = Form::get(DIFFERENCES).hidden("run_id", query.non_empty("run_id"));
    let filled = choices.into_iter().zip(&FILTER[1..]).map(|(field, name)| field.value(query.get(name)));
    filled.fold(form, Form::field).button(console.t("查询", "Search"))
}

/// Returns the resolutions that currently apply to a difference.
pub(super) fn possible_resolutions(console: &Console<'_>, row: &Difference) -> Vec<Resolution> {
    let is_open = matches!(row.status, DifferenceStatus::Open | DifferenceStatus::NeedsReview);
    if is_open { resolutions_of(&console.state, row) } else { Vec::new() }
}

/// Returns the column headings for [`cells`].
pub fn headings(console: &Console<'_>) -> [&'static str; 5] {
    let (ours, theirs) = if console.request.own_sp().is_some() {
        (console.t("平台记录", "Platform record"), console.t("商户记录", "Your record"))
    } else {
        (console.t("我方", "Ours"), console.t("对方", "Theirs"))
    };
    [console.t("差错类型", "Type"), ours, theirs, console.t("差额", "Difference"), console.t("状态", "Status")]
}

/// Returns the table row of a difference, with both sides.
pub fn cells(console: &Console<'_>, row: &Difference) -> [Cell; 5] {
    let side = |side: Option<&Side>| match side {
        None => Cell::count("—"),
        Some(side) if row.class == Class::BillingRejected => Cell::count("").caption(&side.note),
        Some(side) => {
            let below = match row.class {
                Class::FeeDiffers => format!("{} {}", console.t("手续费", "fee"), Cell::yuan(side.fee).plain_text()),
                Class::StatusDiffers => difference::side_status(console, side),
                Class::WrongDay => Cell::maybe(side.day).plain_text(),
                _ => String::new(),
            };
            Cell::yuan(side.amount).caption(below).highlighted(row.class == Class::AmountDiffers)
        }
    };
    let claim = row.claim_due.filter(|_| !row.status.is_final());
    let claim = claim.map(|due| console.t(format!("追讨中，期限 {due}"), format!("claimed, due {due}")));
    let mut sides = [side(row.ours.as_deref()), side(row.theirs.as_deref())];
    // The two sides of a chargeback are different transactions, usually of the same amount.
    if row.class == Class::Chargeback && row.ours.is_some() {
        let [ours, theirs] = sides;
        sides = [ours.caption(console.t("原交易", "original debit")), theirs.caption(row.class.label(console.lang))];
    }
    let [ours, theirs] = sides;
    [
        Cell::text(row.class.label(console.lang)),
        ours,
        theirs,
        if row.fen == Money::ZERO { Cell::count("—") } else { Cell::yuan(row.fen) },
        row.status.badge(console.lang).caption(claim.unwrap_or_default()),
    ]
}

/// Resolves the differences `ids` as the form specifies and redirects to the adjustment. `party` is the field
/// and the value that name the merchant or the subscriber to charge.
pub(super) async fn adjust(
    console: &Console<'_>,
    ids: &[&str],
    party: Option<(&str, Value)>,
) -> Result<Response, ApiProblem> {
    let form = &console.request.form;
    let mut body = json!({ "difference_ids": ids, "resolution": form.get("resolution"), "note": form.get("note") });
    if let Some((field, value)) = party.filter(|(_, value)| !value.is_null()) {
        body[field] = value;
    }
    let AdjustmentSummary { adjustment_id, .. } = console.change(&["adjustments"], body).await?;
    Ok(console.request.redirect(&format!("{ADJUSTMENTS}/{adjustment_id}")))
}

pub(super) async fn decide(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::ReconAdjust).await?;
    let done = async { adjust(&console, &selected_ids(&request)?, None).await };
    Ok(done.await.unwrap_or_else(|problem| render(&console, Some(&problem))))
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let mut filter_query: Vec<_> =
        FILTER.iter().filter_map(|name| Some((*name, request.query.non_empty(name)?))).collect();
    filter_query.retain(|pair| *pair != ("status", "all"));
    filter_query.push(("format", "csv"));
    console.download(&["differences"], &filter_query, "differences.csv").await
}

pub(super) async fn upload_file(mut request: PageRequest) -> PageResult {
    let file = request.upload.take();
    let console = Console::open(&request, Permission::ReconAdjust).await?;
    let DifferenceFileResult { accepted, refused, skipped, lines, .. } =
        match upload::forward(&console, file, &["difference-files"], &[]).await {
            Ok(response) => response,
            Err(problem) => return Ok(render(&console, Some(&problem))),
        };

    let mut page = console.page(console.t("批量处理结果", "Bulk resolution result"), DIFFERENCES);
    page.figures(vec![
        (console.t("已受理", "Accepted"), Cell::count(accepted)),
        (console.t("未受理", "Rejected"), Cell::count(refused)),
        (console.t("已跳过", "Skipped"), Cell::count(skipped)),
    ]);
    let mut table =
        Table::new([console.t("行", "Line"), console.t("差错编号", "Difference ID"), console.t("结果", "Result")]);
    for line in lines {
        let status = mpss_domain::accounting::balancing::AdjustmentStatus::from_name(line.status.name());
        let result = match (line.refused, line.adjustment_id.zip(status)) {
            (Some(code), _) => {
                Cell::badge(console.t("未受理", "Rejected"), Tone::Bad).caption(page.layout.error_message(&code))
            }
            (None, Some((id, status))) => status.badge(console.lang).link(format!("{ADJUSTMENTS}/{id}")),
            (None, None) => continue,
        };
        table.row([Cell::text(line.line), Cell::maybe(line.difference_id), result]);
    }
    page.section(console.t("逐行结果", "Results by row"), table);
    Ok(page.render(None))
}
