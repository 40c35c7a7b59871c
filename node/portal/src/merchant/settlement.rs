//! A merchant's settlement (accounting 5.5): what it is paid next and when, each payout down to the order, its fees, and where
//! its own files differ from our books.

use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::RunStatus;
use mpss_domain::accounting::settlement::Settlement;
use mpss_domain::staff::Act;
use mpss_domain::{BusinessDay, OrderId, SpId, State};

use crate::finance::desk::Desk;
use crate::finance::upload::{self, Taken};
use crate::finance::{differences, run, standing, statement, terms};
use crate::routes::SETTLEMENT;
use crate::sheet::{Cell, Field, Form, Plot, ROWS, Sheet, Table};
use crate::visit::{Refused, Shown, Visit};

/// Days in the plot, and files in the list.
const DAYS: u32 = 14;

async fn open(visit: &Visit) -> Result<(Desk<'_>, SpId), Refused> {
    let (_, sp) = visit.must_be_of_sp()?;
    Ok((Desk::open(visit, Act::SpOwn).await?, sp))
}

pub(super) async fn show(visit: Visit) -> Shown {
    let (desk, sp) = open(&visit).await?;
    Ok(page(&desk, sp, None))
}

fn page(desk: &Desk<'_>, sp: SpId, why: Option<&ApiProblem>) -> Response {
    let (with, mut sheet) = (Counterparty::Sp(sp), desk.sheet(desk.t("结算", "Settlement"), SETTLEMENT));
    upload::explain(desk, &mut sheet, why);
    if desk.visit.query.said("repeated").is_some() {
        sheet.note(
            desk.t("该文件已上传过，未重复处理。", "This file was already uploaded and has not been processed again."),
        );
    }
    if desk.state.runs_of(&with).any(|run| desk.state.run_status(run) == RunStatus::Matching) {
        sheet.progress(
            desk.t("正在核对您的文件，本页会自动刷新。", "Matching your file. This page refreshes automatically.")
                .to_owned(),
            None,
        );
    }
    standing::show_figures(desk, &mut sheet, &with);
    standing::show_lists(desk, &mut sheet, &with);
    show_sales(desk.visit, &mut sheet, &desk.state, sp);
    terms::show_plans(desk, &mut sheet, sp);
    show_reconciliation(desk, &mut sheet, &with);
    sheet.shown(why)
}

/// Sales less refunds of each of the last [`DAYS`] days.
fn show_sales(visit: &Visit, sheet: &mut Sheet<'_>, state: &State, sp: SpId) {
    let first = BusinessDay(mpss_domain::LogTime(visit.portal.now_ms()).business_day().0.saturating_sub(DAYS - 1));
    let sums = (first.0..first.0 + DAYS).map(|day| Some(state.sales_on(BusinessDay(day), Some(sp)).sold));
    sheet.heading(visit.t("近14天销售额", "Sales, last 14 days"));
    let name = visit.t("销售额（已扣退款）", "Sales net of refunds");
    sheet.plot(Plot::by_day(visit.lang, first, &[(name, sums.collect())]));
}

fn show_reconciliation(desk: &Desk<'_>, sheet: &mut Sheet<'_>, with: &Counterparty) {
    let mut table = Table::new(differences::heads(desk));
    for row in desk.state.open_differences().filter(|row| row.counterparty == *with).take(ROWS) {
        let [what, rest @ ..] = differences::cells(desk, row);
        let sides = row.theirs.iter().chain(&row.ours).flat_map(|side| [&side.our_id, &side.their_id]);
        let id = sides.into_iter().find(|id| !id.is_empty()).map_or("", String::as_str);
        // A file may name anybody's order.
        let is_own = |id: &OrderId| {
            desk.state
                .order(*id)
                .map_or(desk.state.may_be_cold((*id).into()), |order| Counterparty::Sp(order.sp) == *with)
        };
        let what = row.order.filter(is_own).map(|id| format!("/sp/orders/{id}")).into_iter().fold(what, Cell::to);
        table.row([what.over(format!("{} · {id}", row.day))].into_iter().chain(rest));
    }
    sheet.section(desk.t("待核查差错", "Differences to review"), table);

    let mut files = Table::new([
        desk.t("账务日期", "Business date"),
        desk.t("笔数", "Records"),
        desk.t("金额", "Amount"),
        desk.t("结果", "Result"),
    ]);
    let runs: Vec<_> = desk.state.runs_of(with).collect();
    for run in runs.into_iter().rev().take(DAYS as usize) {
        let [lines, sum] = run.file().map(|file| [Cell::count(file.lines), Cell::money(file.sum)]).unwrap_or_default();
        files.row([Cell::day(run.day), lines, sum, run::status(desk, run)]);
    }
    sheet.heading(desk.t("对账", "Reconciliation"));
    sheet.hint(desk.t(
        "上传您自己的日交易文件，与平台记录逐笔核对。",
        "Upload your daily transaction file to match it against the platform's records.",
    ));
    let form = Form::post(format!("{SETTLEMENT}/upload")).field(upload::day_field(desk));
    sheet.form(form.field(Field::file(desk.t("文件", "File"))).button(desk.t("上传", "Upload")));
    if !files.is_empty() {
        sheet.table(files);
    }
}

pub(super) async fn take_file(mut visit: Visit) -> Shown {
    let file = visit.upload.take();
    let (desk, sp) = open(&visit).await?;
    let with = Counterparty::Sp(sp).to_string();
    Ok(match upload::pass_on(&desk, file, &["reconciliations", &with, "files"], &["day"]).await {
        Ok(Taken { repeated: true, .. }) => visit.goes_to(&format!("{SETTLEMENT}?repeated=true")),
        Ok(_) => visit.goes_to(SETTLEMENT),
        Err(why) => page(&desk, sp, Some(&why)),
    })
}

/// The settlement in the path, when it is the merchant's.
fn own<'a>(desk: &'a Desk<'_>, sp: SpId) -> Result<&'a Settlement, Refused> {
    desk.named(|state, id| state.settlement(id).filter(|row| row.counterparty == Counterparty::Sp(sp)))
}

pub(super) async fn show_one(visit: Visit) -> Shown {
    let (desk, sp) = open(&visit).await?;
    let row = own(&desk, sp)?;
    let mut sheet = statement::head(&desk, row);
    statement::show_lines(&desk, &mut sheet, row).await?;
    Ok(sheet.shown(None))
}

pub(super) async fn file(visit: Visit) -> Shown {
    let (desk, sp) = open(&visit).await?;
    statement::download(&desk, own(&desk, sp)?).await
}
