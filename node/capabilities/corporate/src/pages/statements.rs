//! The statements (对账单) of a customer's payer accounts. They hold covered sums by fee item, and no purchases.

use mpss_client::corporate::statements::{self, PayerStatementResponse, PayerStatementSummary};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, Table};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{PayerStatus, Yuan};

use super::company::{Company, payer_path, read};
use super::labels;

const PATH: &str = "/statements";

pub(super) async fn list(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::CorporateRead).await?;
    let (lang, mut page) = (company.lang, company.page(company.t("对账单", "Statements"), PATH));
    let default = company.payers.iter().min_by_key(|payer| payer.status == PayerStatus::Closed);
    let Some(payer) = company.find_payer(request.query.get("payer_id")).or(default) else {
        page.empty_state(company.no_payer_text());
        return Ok(page.render(None));
    };
    let rows = read(&request, statements::statements(company.id(), &payer.payer_id)).await?.statements;
    let payers = company.payers.iter().map(|payer| (&payer.payer_id, &payer.name));
    let choice = Field::select("payer_id", lang.t("付费账户", "Payer account"), payers).value(&payer.payer_id);
    page.form(Form::get(company.path(PATH)).field(choice.view_option()).button(lang.t("查看", "Show")));
    let table = Table::new(lang.t(
        ["账期", "账单数", "代付合计", "优惠抵扣", "预存款抵扣", "应付金额", "状态"],
        ["Cycle", "Bills", "Covered", "From bonuses", "From prepaid money", "Amount due", "Status"],
    ));
    let table = page.listing(table, rows, |row| {
        [
            Cell::nowrap(&row.cycle).link(company.path(&payer_path(&payer.payer_id, &format!("{PATH}/{}", row.cycle)))),
            Cell::count(row.bills),
            Cell::yuan(row.covered),
            Cell::yuan(row.from_bonus),
            Cell::yuan(row.from_prepaid),
            Cell::yuan(row.amount_due),
            row.status.badge(lang),
        ]
    });
    page.table_or(table, lang.t("暂无对账单。", "No statements yet."));
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberRead).await?;
    let (lang, payer) = (company.lang, company.payer()?);
    let call =
        statements::statement(company.id(), &payer.payer_id, company.segment(3), request.query.non_empty("cursor"));
    let found = read(&request, call).await?;
    let totals @ PayerStatementSummary { cycle, from_day, upto_day, .. } = &found.statement;

    let (name, here) = (&payer.name, payer_path(&payer.payer_id, &format!("{PATH}/{cycle}")));
    let mut page = company.page(&lang.t(format!("{name} {cycle} 对账单"), format!("{name}: statement {cycle}")), &here);
    page.button(lang.t("下载 CSV", "Download CSV"), company.path(&format!("{here}/file")));
    page.quiet_button(
        lang.t("全部对账单", "All statements"),
        company.path(&format!("{PATH}?payer_id={}", payer.payer_id)),
    );
    page.figures(vec![
        (lang.t("代付合计", "Covered"), Cell::yuan(totals.covered)),
        (lang.t("账单数", "Bills"), Cell::count(totals.bills)),
        (lang.t("应付金额", "Amount due"), Cell::yuan(totals.amount_due)),
        (lang.t("状态", "Status"), totals.status.badge(lang)),
    ]);
    page.hint(&lang.t(
        format!("本账期包含 {from_day} 至 {upto_day} 入账的话费，应付金额于账期结束次日托收。"),
        format!(
            "This cycle has the bills that are credited from {from_day} to {upto_day}. Its amount due is \
                 collected on the next day."
        ),
    ));
    page.columns(|page| {
        page.panel(lang.t("按费项", "By item"), None, |page| page.table(by_item(lang, totals)));
        page.panel(lang.t("按资金来源", "By source of funds"), None, |page| page.table(by_source(lang, totals)));
    });
    page.heading(lang.t("按成员", "By member"));
    if found.incomplete {
        page.warning(lang.t(
            "本页部分明细已无法读取，合计金额不受影响。",
            "Some lines of this page are lost. The totals include them.",
        ));
    }
    page.table_or(by_member(lang, &found), lang.t("本账期暂无代付。", "Nothing is covered in this cycle."));
    page.next_page(found.next_cursor.as_deref());
    Ok(page.render(None))
}

fn by_item(lang: Lang, totals: &PayerStatementSummary) -> Table {
    let whole = totals.covered.fen().into();
    let rows = labels::items(lang, &totals.items)
        .map(|(item, amount)| [Cell::text(item), Cell::yuan(amount).share(amount.fen().into(), whole)]);
    let mut table = Table::new(lang.t(["费项", "金额"], ["Item", "Amount"])).with_rows(rows);
    table.total([Cell::text(lang.t("代付合计", "Covered")), Cell::yuan(totals.covered)]);
    table
}

/// Returns the rows that lead from the covered sum to the amount due.
fn by_source(lang: Lang, totals: &PayerStatementSummary) -> Table {
    let rows = [
        (lang.t("代付合计", "Covered"), &totals.covered, 1),
        (lang.t("优惠抵扣", "From bonuses"), &totals.from_bonus, -1),
        (lang.t("预存款抵扣", "From prepaid money"), &totals.from_prepaid, -1),
        (lang.t("调账", "Adjustments"), &totals.adjustments, 1),
    ];
    let rows = rows.map(|(name, amount, sign)| [Cell::text(name), Cell::fen(sign * i128::from(amount.fen()))]);
    let mut table = Table::new(lang.t(["项目", "金额"], ["Entry", "Amount"])).with_rows(rows);
    table.total([Cell::text(lang.t("应付金额", "Amount due")), Cell::yuan(totals.amount_due)]);
    table
}

/// Returns one row for each bill, with a column for each fee item that the statement covers.
fn by_member(lang: Lang, found: &PayerStatementResponse) -> Table {
    let totals = labels::items(lang, &found.statement.items);
    let columns: Vec<_> = (0..totals.len()).filter(|index| totals[*index].1 != Yuan::ZERO).collect();
    let mut headings = lang.t(vec!["号码", "话费月份"], vec!["Number", "Month"]);
    headings.extend(columns.iter().map(|index| totals[*index].0));
    headings.extend(lang.t(["代付合计", "应付金额"], ["Covered", "Amount due"]));
    Table::new(headings).with_rows(found.lines.iter().map(|line| {
        let (items, mut cells) =
            (labels::items(lang, &line.items), vec![Cell::nowrap(&line.number), Cell::nowrap(&line.period)]);
        cells.extend(columns.iter().map(|index| Cell::yuan_if_any(items[*index].1)));
        cells.extend([Cell::yuan(line.covered), Cell::yuan(line.amount_due)]);
        cells
    }))
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    let company = Company::open(&request, Permission::MemberRead).await?;
    let (payer, cycle) = (&company.payer()?.payer_id, company.segment(3));
    let file = request.api().download(statements::statement_file(company.id(), payer, cycle)).await;
    Ok(request.attachment(request.or_error_page(file)?, &format!("statement-{payer}-{cycle}.csv")))
}
