//! The number plan and the ported numbers.

use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use mpss_domain::ProvinceId;
use mpss_domain::number_plan::Blocks;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::labels::{label, province_name};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::NUMBER_PLAN;
use mpss_routing::plan_file::{operator_name, render_plan};

use super::changes;

pub(super) const FILE: &str = "/number-plan/file";

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::BooksRead).await?;
    let lang = console.lang;
    let plan = console.state.plan();
    let mut page = PageBuilder::named(&request, NUMBER_PLAN);
    let operations: &[&str] = if request.portal.province().is_national() {
        &["install_number_plan", "check_number_plan"]
    } else if console.state.follows_platform() {
        &["upload_port_file"]
    } else {
        &["install_number_plan", "check_number_plan", "upload_port_file"]
    };
    page.task_buttons(operations, &[]);
    page.quiet_button(lang.t("下载号段表", "Download the plan"), FILE);
    if console.state.follows_platform() && !request.portal.province().is_national() {
        page.hint(lang.t("号段表由全国平台统一发布。", "The national platform publishes the number plan."));
    }
    page.figures(vec![
        (console.t("号段", "Ranges"), Cell::count(plan.ranges.len())),
        (console.t("携号转网号码", "Ported numbers"), Cell::count(console.state.ported_numbers())),
    ]);
    changes::add_last(&mut page, "number_plan", "number-plan").await;
    add_kept_blocks(&console, &mut page);
    add_port_files(&console, &mut page);
    page.form(Form::search(&request, NUMBER_PLAN, console.t("手机号码、号段或省份", "Number, prefix or province")));
    if let Some(found) = request.query.number("q").parse().ok().and_then(|number| console.state.number_info(number)) {
        page.facts(vec![
            (lang.t("该号码的归属省", "Home of this number"), Cell::text(province_name(lang, found.home))),
            (lang.t("当前运营商", "Current operator"), Cell::text(label(lang, operator_name(found.operator)))),
        ]);
    }
    // The seven-digit prefixes that begin with the digits of the query.
    let digits: String = request.query.get("q").chars().take(7).collect();
    let wanted = format!("{digits:0<7}").parse::<u32>().ok().zip(format!("{digits:9<7}").parse::<u32>().ok());
    let found = plan.ranges.iter().filter(|range| match wanted {
        Some((first, last)) => range.first <= last && first <= range.last,
        None => request.matches_search(&[range.province.name_zh(), range.province.name_en()]),
    });
    let table = Table::new([
        console.t("起始号段", "First prefix"),
        console.t("结束号段", "Last prefix"),
        console.t("归属省", "Home province"),
        console.t("运营商", "Operator"),
    ]);
    let table = page.listing(table, found.collect(), |range| {
        [
            Cell::text(range.first),
            Cell::text(range.last),
            Cell::text(province_name(lang, range.province)),
            Cell::text(label(lang, operator_name(range.operator))),
        ]
    });
    page.table_or(table, console.t("没有符合条件的号段。", "No matching ranges."));
    Ok(page.render(None))
}

/// Adds the blocks that the last plan has not moved, if there are any.
fn add_kept_blocks(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    const SHOWN_MAX: usize = 20;
    let lang = console.lang;
    let mut table =
        Table::new(lang.t(["归属省", "原因", "数量", "号段"], ["Home province", "Reason", "Count", "Blocks"]));
    for province in ProvinceId::ALL.into_iter().filter_map(ProvinceId::new) {
        let waiting = console.state.handover(province).map_or(&[][..], |handover| &handover.blocks);
        let lists = [
            (lang.t("仍有用户，保留原归属", "They have subscribers"), console.state.kept_blocks(province)),
            (lang.t("等待迁出", "The handover is in progress"), waiting),
        ];
        for (reason, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
            let shown = list
                .iter()
                .take(SHOWN_MAX)
                .map(ToString::to_string)
                .chain((list.len() > SHOWN_MAX).then(|| "…".to_owned()));
            let shown = shown.collect::<Vec<_>>().join(", ");
            table.row([
                Cell::text(province_name(lang, province)),
                Cell::text(reason),
                Cell::count(Blocks::count(list)),
                Cell::text(shown),
            ]);
        }
    }
    page.section(lang.t("未迁移的号段", "Blocks that have not moved"), table);
}

/// Adds the newest port files with their progress, if there are any.
fn add_port_files(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    let lang = console.lang;
    let rows = console.state.port_files().iter().rev().take(5).map(|file| {
        [
            Cell::time(file.imported_at),
            Cell::count(file.summary.ports),
            Cell::count(file.cursor),
            Cell::count(file.closed),
        ]
    });
    let table = Table::new(lang.t(
        ["复核时间", "本省号码", "已处理", "携出销户"],
        ["Approved", "Numbers", "Processed", "Subscribers who left"],
    ));
    page.section(lang.t("携号转网文件", "Port files"), table.with_rows(rows));
}

/// Returns the plan in the format in which it is uploaded.
pub(super) async fn download(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::BooksRead).await?;
    let file = ([(CONTENT_TYPE, "text/csv; charset=utf-8")], render_plan(console.state.plan()));
    Ok(request.attachment(file.into_response(), "number-plan.csv"))
}
