//! General ledger pages: the trial balance of a period, the voucher export and the chart of accounts
//! (accounting 7.4).

use mpss_api::ApiProblem;
use mpss_core::accounting::ledger::balances::{self, PeriodLine};
use mpss_core::accounting::ledger::period::Period;
use mpss_core::accounting::ledger::vouchers;
use mpss_domain::LedgerAccount;
use mpss_domain::staff::Permission;
use mpss_http::ErrorCode;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{LEDGER, REPORTS};

use super::days;
use super::journal_entries::ENTRIES;

pub(super) const VOUCHERS: &str = "/finance/ledger/vouchers";
pub(super) const CHART: &str = "/finance/ledger/chart";

async fn read(console: &Console<'_>, period: &str) -> Result<(Period, Vec<PeriodLine>), ApiProblem> {
    let period = period.parse::<Period>().map_err(|_| ErrorCode::InvalidTime)?.elapsed(&console.state)?;
    Ok((period, console.state.balances_of(period).await?))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let today = console.today().to_string();
    let text = request.query.non_empty("period").unwrap_or(&today[..7]);
    let figures = read(&console, text).await;
    let mut page = console.nav_page(LEDGER);
    page.task_buttons(&["post_journal_entry"], &[]);
    page.links(vec![
        Cell::text(console.t("手工凭证", "Manual journal entries")).link(ENTRIES),
        Cell::text(console.t("会计科目表", "Chart of accounts")).link(CHART),
    ]);
    let label = console.t("会计期间", "Period");
    page.form(Form::get(LEDGER).field(Field::text("period", label).value(text)).button(console.t("查询", "Show")));
    page.hint(console.t(
        "可按年、月或日查询，如 2026、2026-11、2026-11-23。",
        "Enter a year, a month or a day: 2026, 2026-11 or 2026-11-23.",
    ));
    let (period, lines) = match figures {
        Ok(figures) => figures,
        Err(problem) => return Ok(page.render(Some(&problem))),
    };
    if period.to == console.today() {
        page.note(console.t("本期尚未结束，数字仍会变化。", "This period has not ended, so its figures may change."));
    }
    add_vat(&console, &mut page, period, &lines);
    add_trial_balance(&console, &mut page, lines);
    let file = format!("{REPORTS}/file?report=account-balances&from={}&to={}", period.from, period.to);
    page.links(vec![Cell::text(console.t("下载科目余额表", "Download the trial balance")).link(file)]);
    add_export(&console, &mut page, period);
    Ok(page.render(None))
}

/// Adds the fees earned in the period, and the VAT that they include.
fn add_vat(console: &Console<'_>, page: &mut PageBuilder<'_>, period: Period, lines: &[PeriodLine]) {
    let entries = console.state.entry_amounts(LedgerAccount::FeeIncome, period.from, period.to);
    let transferred: i128 = entries.map(|amount| i128::from(amount.as_fen())).sum();
    let income = lines.iter().find(|line| line.account == "fee_income");
    let gross = income.map_or(0, |line| line.credit - line.debit) + transferred;
    let ppm = i128::from(console.state.accounting_policy().vat_ppm);
    let divisor = 1_000_000 + ppm;
    let vat = gross.signum() * ((gross.abs() * ppm + divisor / 2) / divisor);
    page.figures(vec![
        (console.t("本期含税手续费", "Fees earned, including VAT"), Cell::fen(gross)),
        (console.t("销项税额（按现行税率）", "Output VAT at the current rate"), Cell::fen(vat)),
    ]);
}

fn add_trial_balance(console: &Console<'_>, page: &mut PageBuilder<'_>, lines: Vec<PeriodLine>) {
    let (lines, total) = balances::tabulate(&console.state, lines);
    let table = Table::new([
        console.t("科目", "Account"),
        console.t("期初借方", "Opening debit"),
        console.t("期初贷方", "Opening credit"),
        console.t("本期借方", "Debits"),
        console.t("本期贷方", "Credits"),
        console.t("期末借方", "Closing debit"),
        console.t("期末贷方", "Closing credit"),
    ]);
    let mut table = page.listing(table, lines, |line| {
        let name =
            Cell::text(days::account(console, &line.account)).caption(console.state.chart_account(&line.account).code);
        let cells = line.columns().map(|fen| if fen == 0 { Cell::count("") } else { Cell::fen(fen) });
        [name].into_iter().chain(cells)
    });
    table.total([Cell::text(console.t("全部科目合计", "All accounts"))].into_iter().chain(total.map(Cell::fen)));
    page.heading(console.t("科目余额表", "Trial balance"));
    page.table_or(table, console.t("本期无余额及发生额。", "This period has no balances and no postings."));
}

fn add_export(console: &Console<'_>, page: &mut PageBuilder<'_>, period: Period) {
    let levels = [("summary", console.t("按科目汇总", "Summary")), ("detail", console.t("逐笔明细", "Detail"))];
    let layouts = vouchers::layouts(&console.state).into_keys().map(|name| {
        let label = match name.as_str() {
            "standard" => console.t("CSV，英文表头", "CSV with English headings"),
            "chinese" => console.t("CSV，中文表头", "CSV with Chinese headings"),
            "chinese_gbk" => console.t("CSV，中文表头（GBK 编码）", "CSV with Chinese headings (GBK)"),
            "beancount" => "Beancount",
            own => own,
        };
        (name.clone(), label.to_owned())
    });
    let form = Form::get(VOUCHERS)
        .field(Field::day("from", console.t("开始日期", "Start date")).value(period.from).required())
        .field(Field::day("to", console.t("结束日期", "End date")).value(period.to).required())
        .field(Field::select("level", console.t("内容", "Contents"), levels))
        .field(
            Field::select("layout", console.t("文件格式", "Layout"), layouts).value(console.t("chinese", "standard")),
        )
        .field(Field::checkbox("opening", console.t("含期初余额", "Include opening balances")));
    page.heading(console.t("导出记账凭证", "Export vouchers"));
    page.form(form.button(console.t("下载", "Download")));
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let fields = ["from", "to", "level", "layout", "opening"];
    let query: Vec<_> = fields.into_iter().filter_map(|field| Some((field, request.query.non_empty(field)?))).collect();
    let extension =
        vouchers::layout(&console.state, request.query.get("layout")).map_or("csv", |layout| layout.file_type().1);
    let name = format!("vouchers-{}-{}.{extension}", request.query.get("from"), request.query.get("to"));
    console.download(&["vouchers"], &query, &name).await
}

pub(super) async fn chart(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let mut page = console.page(console.t("会计科目表", "Chart of accounts"), CHART);
    let table = Table::new(console.t(["平台科目", "科目编码", "科目名称"], ["Ledger account", "Code", "Name"]));
    if request.task("set_chart_of_accounts").is_some() {
        page.hint(console.t("点击平台科目，可修改其编码和名称。", "Select an account to edit its code and name."));
    }
    let table = page.listing(table, console.state.chart(), |row| {
        let link = request.task_link("set_chart_of_accounts", CHART, &[("account", &row.account)]);
        let account = Cell::text(days::account(&console, &row.account)).link_if(link.map(|(_, link)| link));
        [account, Cell::text(row.code), Cell::text(row.name)]
    });
    page.table(table);
    Ok(page.render(None))
}
