//! The number plan and the policies.

use mpss_client::Request;
use mpss_domain::ProvinceId;
use mpss_domain::number_plan::Blocks;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Form, PageBuilder, Tab, Table};
use mpss_pages::console::Console;
use mpss_pages::labels::{label, province_name};
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{NUMBER_PLAN, POLICIES, POLICY_FILE};
use mpss_pages::terms;
use mpss_routing::plan_file::operator_name;

use super::changes;

/// Each policy's path below `/v1/`, the operation that changes it, and its Chinese and English name.
const ALL_POLICIES: [(&str, &str, &str, &str); 6] = [
    ("policy", "set_policy", "账户", "Accounts"),
    ("bill-policy", "set_bill_policy", "缴费", "Bills"),
    ("award-policy", "set_award_policy", "派奖", "Prizes"),
    ("sp-admission-policy", "set_sp_admission_policy", "商户准入", "Merchant admission"),
    ("approval-policy", "set_approval_policy", "复核", "Approvals"),
    ("service-policy", "set_service_policy", "客户服务", "Customer service"),
];

pub(super) async fn number_plan(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::BooksRead).await?;
    let lang = console.lang;
    let plan = console.state.plan();
    let mut page = PageBuilder::named(&request, NUMBER_PLAN);
    let operations: &[&str] = if request.portal.province().is_national() {
        &["install_number_plan", "check_number_plan"]
    } else if console.state.follows_platform() {
        &["upload_port_file"]
    } else {
        &["install_number_plan", "upload_port_file"]
    };
    page.operation_buttons(operations, &[("epoch", &(plan.epoch + 1).to_string())]);
    page.figures(vec![
        (console.t("版本", "Version"), Cell::count(plan.epoch)),
        (console.t("号段", "Ranges"), Cell::count(plan.ranges.len())),
        (console.t("携号转网号码", "Ported numbers"), Cell::count(console.state.ported_numbers())),
    ]);
    changes::add_last(&mut page, "number_plan", "number-plan").await;
    add_kept_blocks(&console, &mut page);
    add_port_files(&console, &mut page);
    page.form(Form::search(&request, NUMBER_PLAN, console.t("号码前缀或省份", "Number prefix or province")));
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

pub(super) async fn policies(request: PageRequest) -> PageResult {
    request.require_staff(Permission::BooksRead)?;
    let chosen = ALL_POLICIES.into_iter().find(|(path, ..)| *path == request.query.get("policy"));
    let (path, change, ..) = chosen.unwrap_or(ALL_POLICIES[0]);
    let policy: serde_json::Value = request.or_error_page(request.api().call(Request::at("GET", &[path])).await)?;
    let mut page = PageBuilder::named(&request, POLICIES);
    page.operation_buttons(&[change], &[]);
    page.quiet_button(request.t("全部策略与版本", "All policies and versions"), POLICY_FILE);
    let tab = |(other, _, zh, en): (&str, _, _, _)| Tab {
        label: request.t(zh, en),
        count: None,
        link: format!("{POLICIES}?policy={other}"),
        is_current: other == path,
    };
    page.tabs(ALL_POLICIES.map(tab).into());
    changes::add_last(&mut page, "policy", path).await;
    page.table(terms::table(request.lang, &policy));
    Ok(page.render(None))
}
