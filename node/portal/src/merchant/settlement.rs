//! A merchant's settlement page: next payout, statements, fees and reconciliation (accounting 5.5).

use axum::response::Response;
use mpss_accounting::pages::{agreements, balance, differences, monthly_statement, run, statement, upload};
use mpss_api::ApiProblem;
use mpss_client::FileImportResponse;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::RunStatus;
use mpss_domain::accounting::settlement::Settlement;
use mpss_domain::staff::Permission;
use mpss_domain::statistics::totals::SALES_DAYS;
use mpss_domain::{BusinessDay, OrderId, SpId, State};
use mpss_pages::builder::{Cell, Chart, Field, Form, PageBuilder, ROWS, Table};
use mpss_pages::console::Console;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::SETTLEMENT;

/// Number of reconciliation runs that are listed.
const RUNS: usize = 14;

async fn open(request: &PageRequest) -> Result<(Console<'_>, SpId), ErrorPage> {
    let (_, sp) = request.require_merchant()?;
    Ok((Console::open(request, Permission::SpOwn).await?, sp))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let (console, sp) = open(&request).await?;
    Ok(render(&console, sp, None))
}

fn render(console: &Console<'_>, sp: SpId, problem: Option<&ApiProblem>) -> Response {
    let (counterparty, mut page) = (Counterparty::Sp(sp), console.page(console.t("结算", "Settlement"), SETTLEMENT));
    if console.request.query.non_empty("repeated").is_some() {
        page.note(
            console
                .t("该文件已上传过，未重复处理。", "This file was already uploaded and has not been processed again."),
        );
    }
    if console.state.runs_of(&counterparty).any(|run| console.state.run_status(run) == RunStatus::Matching) {
        page.progress(
            console
                .t("正在核对您的文件，本页会自动刷新。", "Matching your file. This page refreshes automatically.")
                .to_owned(),
            None,
        );
    }
    balance::add_figures(console, &mut page, &counterparty);
    balance::add_lists(console, &mut page, &counterparty);
    monthly_statement::add_form(console, &mut page, format!("{SETTLEMENT}/month"));
    add_sales(console.request, &mut page, &console.state, sp);
    agreements::add_fee_plans(console, &mut page, sp);
    add_reconciliation(console, &mut page, &counterparty);
    page.render(problem)
}

/// Adds a chart of net sales for the last [`SALES_DAYS`] days.
fn add_sales(request: &PageRequest, page: &mut PageBuilder<'_>, state: &State, sp: SpId) {
    let first =
        BusinessDay(mpss_domain::LogTime(request.portal.now_ms()).business_day().0.saturating_sub(SALES_DAYS - 1));
    let sums = (first.0..first.0 + SALES_DAYS).map(|day| Some(state.sold_on(sp, BusinessDay(day))));
    page.heading(request.t("近14天销售额", "Sales, last 14 days"));
    let name = request.t("销售额（已扣退款）", "Sales net of refunds");
    page.chart(Chart::by_day(request.lang, first, &[(name, sums.collect())]));
}

fn add_reconciliation(console: &Console<'_>, page: &mut PageBuilder<'_>, counterparty: &Counterparty) {
    let mut table = Table::new(differences::headings(console));
    for row in console.state.open_differences().filter(|row| row.counterparty == *counterparty).take(ROWS) {
        let [difference_cell, rest @ ..] = differences::cells(console, row);
        let sides = row.theirs.iter().chain(&row.ours).flat_map(|side| [&side.our_id, &side.their_id]);
        let id = sides.into_iter().find(|id| !id.is_empty()).map_or("", String::as_str);
        // An uploaded file may name another merchant's order.
        let is_own = |id: &OrderId| {
            console
                .state
                .order(*id)
                .map_or(console.state.may_be_cold((*id).into()), |order| Counterparty::Sp(order.sp) == *counterparty)
        };
        let difference_cell =
            row.order.filter(is_own).map(|id| format!("/sp/orders/{id}")).into_iter().fold(difference_cell, Cell::link);
        table.row([difference_cell.caption(format!("{} · {id}", row.day))].into_iter().chain(rest));
    }
    page.section(console.t("待核查差错", "Differences to review"), table);

    let mut files = Table::new([
        console.t("账务日期", "Business date"),
        console.t("笔数", "Records"),
        console.t("金额", "Amount"),
        console.t("结果", "Result"),
    ]);
    let runs: Vec<_> = console.state.runs_of(counterparty).collect();
    for run in runs.into_iter().rev().take(RUNS) {
        let [lines, sum] = run.file().map(|file| [Cell::count(file.lines), Cell::yuan(file.sum)]).unwrap_or_default();
        files.row([Cell::day(run.day), lines, sum, run::status(console, run)]);
    }
    page.heading(console.t("对账", "Reconciliation"));
    page.hint(console.t(
        "上传您自己的日交易文件，与平台记录逐笔核对。",
        "Upload your daily transaction file to match it against the platform's records.",
    ));
    let form = Form::post(format!("{SETTLEMENT}/upload")).field(upload::day_field(console));
    page.form(form.field(Field::file(console.t("文件", "File"))).button(console.t("上传", "Upload")));
    if !files.is_empty() {
        page.table(files);
    }
}

pub(super) async fn upload_file(mut request: PageRequest) -> PageResult {
    let file = request.upload.take();
    let (console, sp) = open(&request).await?;
    let counterparty = Counterparty::Sp(sp).to_string();
    Ok(match upload::forward(&console, file, &["reconciliations", &counterparty, "files"], &["day"]).await {
        Ok(FileImportResponse { repeated: true, .. }) => request.redirect(&format!("{SETTLEMENT}?repeated=true")),
        Ok(_) => request.redirect(SETTLEMENT),
        Err(problem) => render(&console, sp, Some(&problem)),
    })
}

/// Returns the settlement in the path, or a 404 page if it belongs to another counterparty.
fn own<'a>(console: &'a Console<'_>, sp: SpId) -> Result<&'a Settlement, ErrorPage> {
    console.lookup(|state, id| state.settlement(id).filter(|row| row.counterparty == Counterparty::Sp(sp)))
}

pub(super) async fn show_one(request: PageRequest) -> PageResult {
    let (console, sp) = open(&request).await?;
    let row = own(&console, sp)?;
    let mut page = statement::head(&console, row);
    Box::pin(statement::add_lines(&console, &mut page, row)).await?;
    Ok(page.render(None))
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    let (console, sp) = open(&request).await?;
    statement::download(&console, own(&console, sp)?).await
}

pub(super) async fn monthly_file(request: PageRequest) -> PageResult {
    let (console, sp) = open(&request).await?;
    monthly_statement::download(&console, &Counterparty::Sp(sp)).await
}
