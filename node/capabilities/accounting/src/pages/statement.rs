//! Settlement statement (结算单) with totals and transactions, shared by finance and the merchant (accounting
//! 5.5).

use axum::body::{Body, Bytes};
use futures::StreamExt as _;
use mpss_api::ApiProblem;
use mpss_core::accounting::statements::{Statement, StatementRow};
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::ClearingKind;
use mpss_domain::accounting::settlement::{Settlement, SettlementKind, SettlementStatus};
use mpss_domain::staff::Permission;
use mpss_domain::{Money, OrderId};
use mpss_pages::builder::{Cell, Form, PageBuilder, ROWS, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{BALANCES, ORDERS, SETTLEMENT, SETTLEMENTS};
use serde::de::IgnoredAny;
use serde_json::json;

/// Returns the parent paths of the settlement and order pages for the signed-in user.
fn parent_paths(console: &Console<'_>) -> (&'static str, &'static str) {
    if console.request.own_sp().is_some() { (SETTLEMENT, "/sp/orders") } else { (SETTLEMENTS, ORDERS) }
}

fn period(console: &Console<'_>, row: &Settlement) -> String {
    match row.kind {
        SettlementKind::Reserve => format!("{} {}", console.t("准备金返还", "Reserve released"), row.upto_day),
        SettlementKind::ReceiptReturn => format!("{} {}", console.t("误入款退回", "Return to sender"), row.upto_day),
        SettlementKind::Claim => format!("{} {}", console.t("余额认领", "Claimed balance"), row.upto_day),
        SettlementKind::Sweep => format!("{} {}", console.t("手续费结转", "Fee sweep"), row.upto_day),
        SettlementKind::Period | SettlementKind::Positions if row.from_day == row.upto_day => row.upto_day.to_string(),
        SettlementKind::Period | SettlementKind::Positions => format!("{} – {}", row.from_day, row.upto_day),
    }
}

/// Returns a link to a settlement. For finance staff it also names the counterparty.
pub(super) fn link(console: &Console<'_>, row: &Settlement) -> Cell {
    let cell = match console.request.own_sp() {
        Some(_) => Cell::text(period(console, row)),
        None => Cell::text(console.party(&row.counterparty)).caption(period(console, row)),
    };
    cell.link(format!("{}/{}", parent_paths(console).0, row.id))
}

/// Returns the table that [`cells`] fills.
pub(super) fn empty_table(console: &Console<'_>) -> Table {
    Table::new([
        console.t("结算单", "Settlement"),
        console.t("交易净额", "Gross less refunds"),
        console.t("手续费", "Fees"),
        console.t("结算金额", "Amount"),
        console.t("付款日", "Due date"),
        console.t("状态", "Status"),
    ])
}

pub(super) fn cells(console: &Console<'_>, row: &Settlement) -> [Cell; 6] {
    let direction = if row.expected.is_positive() { console.t("应收", "receivable") } else { "" };
    [
        link(console, row),
        Cell::yuan_if_any(row.sums.sales - row.sums.returns),
        Cell::yuan_if_any(row.sums.fees),
        Cell::yuan(row.payout + row.expected).caption(direction),
        Cell::day(row.due_on),
        row.status.badge(console.lang),
    ]
}

pub(super) fn table<'a>(console: &Console<'_>, rows: impl IntoIterator<Item = &'a Settlement>) -> Table {
    empty_table(console).with_rows(rows.into_iter().map(|row| cells(console, row)))
}

/// Starts a settlement's page with its summary. [`add_lines`] adds the transactions.
pub fn head<'a>(console: &Console<'a>, row: &Settlement) -> PageBuilder<'a> {
    let title = format!(
        "{} · {} · {}",
        console.t("结算单", "Statement"),
        console.party(&row.counterparty),
        period(console, row)
    );
    let mut page = console.page(&title, &format!("{}/{}", parent_paths(console).0, row.id));
    let is_staff = console.request.own_sp().is_none();
    let staff = |cell| if is_staff { cell } else { Cell::default() };
    let account = row.payout_reference.and_then(|reference| console.state.payout(reference));
    let account = account.map_or(console.state.payout_account_version(&row.counterparty), |payout| payout.account);
    page.facts(vec![
        (console.t("状态", "Status"), row.status.badge(console.lang)),
        (console.t("结算对象", "Counterparty"), staff(console.party_at(BALANCES, &row.counterparty))),
        (console.t("付款日", "Due date"), Cell::day(row.due_on)),
        (
            console.t("未收金额", "Outstanding"),
            console.state.movement_of(row.id).map(|movement| Cell::yuan(movement.outstanding())).unwrap_or_default(),
        ),
        (console.t("到账日", "Paid on"), Cell::maybe(row.paid_on)),
        (
            console.t("收款账户", "Payout account"),
            Cell::maybe(
                super::agreements::account(&console.state, &row.counterparty, account)
                    .filter(|_| row.payout.is_positive()),
            ),
        ),
        (
            console.t("出款参考号", "Payout reference"),
            Cell::maybe(row.payout_reference.map(|reference| format!("{reference:016}"))),
        ),
        (console.t("经办人", "Maker"), staff(Cell::text(&row.by))),
        (console.t("复核人", "Checker"), staff(Cell::text(&row.decided_by))),
        (console.t("结算单号", "Settlement ID"), Cell::text(row.id)),
    ]);
    page.figures(sum(console, row));
    page
}

/// Returns the components of the settlement amount (accounting 5.3), signed so that they add up to the last
/// one.
fn sum(console: &Console<'_>, row: &Settlement) -> Vec<(&'static str, Cell)> {
    // Amounts are stored as payables. A channel's are negated so that collections are positive.
    let collects = !row.counterparty.is_seller();
    let with_sign = |amount: Money| if collects { -amount } else { amount };
    let fees = if matches!(row.counterparty, Counterparty::Sp(_)) { -row.sums.fees } else { with_sign(row.sums.fees) };
    let reserve = if row.reserve.is_negative() {
        console.t("准备金转出", "Reserve released")
    } else {
        console.t("计提准备金", "Reserve withheld")
    };
    let carried = if row.counterparty.is_channel() {
        console.t("跨日切等结转下期", "Carried forward, including cut-off differences")
    } else if row.carried.is_negative() {
        console.t("欠款结转下期", "Debt carried forward")
    } else {
        console.t("不足起付额，结转下期", "Below minimum payout, carried forward")
    };
    let returns = if row.counterparty.is_corporate() {
        console.t("预存款及优惠抵扣", "Paid from prepayments and bonuses")
    } else {
        console.t("退款与冲正", "Refunds and reversals")
    };
    let parts = [
        (console.t("交易额", "Gross"), row.sums.sales),
        (returns, -row.sums.returns),
        (console.t("手续费", "Fees"), fees),
        (console.t("上期结转与调账", "Brought forward and adjustments"), with_sign(row.carried_in)),
        (reserve, -row.reserve),
        (carried, with_sign(-row.carried)),
    ];
    let last = if row.expected.is_positive() {
        console.t("＝ 应收金额", "= Receivable")
    } else {
        console.t("＝ 出款金额", "= Payout")
    };
    let parts =
        parts.into_iter().filter(|(_, amount)| *amount != Money::ZERO).map(|(name, amount)| (name, Cell::yuan(amount)));
    parts.chain([(last, Cell::yuan(row.payout + row.expected).highlighted(true))]).collect()
}

/// Adds the first chargebacks and adjustments of the amount brought forward, if there are any.
async fn add_memos(console: &Console<'_>, page: &mut PageBuilder<'_>, row: &Settlement) -> Result<(), ErrorPage> {
    let mut numbers = row.memos.0..=row.memos.1;
    if numbers.is_empty() {
        return Ok(());
    }
    let memos = console.state.next_memos(&row.counterparty, &mut numbers).await;
    let mut table = Table::new([
        console.t("项目", "Item"),
        console.t("时间", "Time"),
        console.t("案件号或参考号", "Case or reference"),
        console.t("净额", "Net"),
    ]);
    for (at, memo) in console.request.or_error_page(memos.map_err(ApiProblem::from))? {
        let (zh, en) = memo.kind.labels();
        let id = memo.order.map_or_else(|| memo.about.to_string(), |order| order.to_string());
        table.row([
            Cell::text(console.t(zh, en)).caption(id),
            Cell::time(at),
            Cell::text(memo.reference),
            Cell::yuan(memo.owed),
        ]);
    }
    if !numbers.is_empty() {
        table.row(
            [console.t("其余明细请下载结算单查看", "Download the statement for the rest"), "", "", ""].map(Cell::text),
        );
    }
    page.section(console.t("退单与调账明细", "Chargebacks and adjustments"), table);
    Ok(())
}

/// Adds the requested page of transactions, read from the journal, and the CSV download link.
pub async fn add_lines(console: &Console<'_>, page: &mut PageBuilder<'_>, row: &Settlement) -> Result<(), ErrorPage> {
    add_memos(console, page, row).await?;
    let (statement, (settlements, orders)) = (Statement::of_settlement(&console.state, row), parent_paths(console));
    // Zero-sized items stand in for the transactions, of which there may be millions.
    let (expected, paged) = page.paginate(vec![(); usize::try_from(statement.entries()).unwrap_or(usize::MAX)]);
    let rows = console.state.statement_rows(&statement, ((paged.page - 1) * ROWS) as u64, ROWS).await;

    let mut table = Table::new([
        console.t("交易", "Transaction"),
        console.t("时间", "Time"),
        console.t("金额", "Amount"),
        console.t("手续费", "Fee"),
        console.t("净额", "Net"),
    ]);
    if rows.as_ref().is_ok_and(|rows| rows.len() < expected.len()) {
        let notice = console.t("本页部分交易记录已丢失", "Some transactions of this page are lost");
        table.row([notice, "", "", "", ""].map(Cell::text));
    }
    for StatementRow { entry, at, order, title, earlier, net, .. } in
        console.request.or_error_page(rows.map_err(ApiProblem::from))?
    {
        let kind = entry.kind.label(console.lang);
        let description = Cell::text(if title.is_empty() { kind.to_owned() } else { format!("{kind} · {title}") });
        // A revenue share may come from another merchant's order.
        let is_share = matches!(entry.kind, ClearingKind::ShareIn | ClearingKind::ShareOut);
        let order_exists = |id: &OrderId| match console.state.order(*id) {
            Some(order) => console.request.own_sp().is_none_or(|own| own == order.sp),
            None => console.state.may_be_cold((*id).into()) && (!is_share || console.request.own_sp().is_none()),
        };
        let link = order
            .filter(|id| order_exists(id) && console.request.can(Permission::OrderRead))
            .map(|id| format!("{orders}/{id}"));
        let named =
            |id: OrderId| if entry.theirs.is_empty() { id.to_string() } else { format!("{id} · {}", entry.theirs) };
        let id = order.map(named).or(entry.ours.map(|id| id.to_string())).unwrap_or(entry.theirs);
        let earlier = earlier.and_then(|id| console.state.settlement(id));
        let earlier =
            earlier.map(|row| format!("{} {}", console.t("原结算周期", "originally settled in"), period(console, row)));
        // As in the summary, what a channel has collected is positive.
        let net = net.map(|net| if row.counterparty.is_seller() { net } else { -net });
        table.row([
            link.into_iter().fold(description, Cell::link).caption(id),
            Cell::time(at).caption(earlier.unwrap_or_default()),
            Cell::yuan(entry.kind.signed(entry.amount)),
            Cell::yuan_if_any(-entry.kind.signed(entry.fee)),
            net.map_or_else(
                || Cell::count("—").caption(console.t("奖池，不计入结算", "prize pool, not paid out")),
                Cell::yuan,
            ),
        ]);
    }
    page.section(console.t("交易明细", "Transactions"), table);
    page.pagination(paged);
    page.links(vec![
        Cell::text(console.t("下载结算单（CSV）", "Download the statement (CSV)"))
            .link(format!("{settlements}/{}/file", row.id)),
    ]);
    Ok(())
}

/// Responds with the statement file of a settlement.
pub async fn download(console: &Console<'_>, row: &Settlement) -> PageResult {
    let file = console
        .download(&["settlements", &row.id.to_string(), "statement"], &[], &format!("statement-{}.csv", row.id))
        .await?;
    // Without a byte order mark, Excel on Chinese Windows reads product titles as GBK.
    let mark = futures::stream::iter([Ok(Bytes::from_static("\u{feff}".as_bytes()))]);
    Ok(file.map(|body| Body::from_stream(mark.chain(body.into_data_stream()))))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    Box::pin(render(&Console::open(&request, Permission::AccountingRead).await?, None)).await
}

async fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> PageResult {
    let row = console.lookup(|state, id| state.settlement(id))?;
    let (mut page, here) = (head(console, row), format!("{SETTLEMENTS}/{}", row.id));
    console.add_approval_link(&mut page, row.approval);
    Box::pin(add_lines(console, &mut page, row)).await?;

    if console.request.can(Permission::PayoutRelease) && row.payout.is_positive() {
        let form = |result| Form::post(format!("{here}/payout")).hidden("result", [result]);
        if row.status == SettlementStatus::Instructed {
            let consequence = console.t(
                "仅在银行已确认、对账单尚未送达时使用。",
                "Use only if the bank has confirmed the payout and its statement has not arrived yet.",
            );
            page.form(form("paid").confirm(console.t("登记已到账", "Record as paid"), consequence));
        }
        if matches!(row.status, SettlementStatus::Instructed | SettlementStatus::Paid) {
            let consequence = console.t(
                "款项转回应付；更换收款账户后才能再次出款。",
                "The amount becomes payable again and is held until the payout account is changed.",
            );
            page.form(form("returned").confirm(console.t("登记退票", "Record as returned"), consequence));
        }
    }
    Ok(page.render(problem))
}

pub(super) async fn record_payout(request: PageRequest) -> PageResult {
    request.require_staff(Permission::PayoutRelease)?;
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let result =
        console.change(&["settlements", request.id(), "payout"], json!({ "result": request.form.get("result") })).await;
    match result {
        Ok(IgnoredAny) => Ok(request.redirect(&format!("{SETTLEMENTS}/{}", request.id()))),
        Err(problem) => Box::pin(render(&console, Some(&problem))).await,
    }
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    download(&console, console.lookup(|state, id| state.settlement(id))?).await
}
