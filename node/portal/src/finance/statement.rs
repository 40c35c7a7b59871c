//! A settlement's statement (结算单, accounting 5.5): its sum, and every line of it down to the order. Finance and the merchant
//! see the same.

use mpss_channels::http::ApiProblem;
use mpss_core::accounting::statements::{Statement, StatementRow};
use mpss_domain::Money;
use mpss_domain::OrderId;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::lines::LineKind;
use mpss_domain::accounting::settlement::{Settlement, SettlementKind, SettlementStatus};
use mpss_domain::staff::Act;
use serde_json::json;

use super::approvals;
use super::desk::Desk;
use super::names::Named;
use crate::routes::{ORDERS, SETTLEMENT, SETTLEMENTS, STANDING};
use crate::sheet::{Cell, Form, ROWS, Sheet, Table};
use crate::view::Anything;
use crate::visit::{Refused, Shown, Visit};

/// Below which whoever asks finds settlements, and orders.
fn folders(desk: &Desk<'_>) -> (&'static str, &'static str) {
    if desk.visit.own_sp().is_some() { (SETTLEMENT, "/sp/orders") } else { (SETTLEMENTS, ORDERS) }
}

fn period(desk: &Desk<'_>, row: &Settlement) -> String {
    match row.kind {
        SettlementKind::Reserve => format!("{} {}", desk.t("准备金返还", "Reserve released"), row.upto_day),
        SettlementKind::Period if row.from_day == row.upto_day => row.upto_day.to_string(),
        SettlementKind::Period => format!("{} – {}", row.from_day, row.upto_day),
    }
}

/// A settlement's period, as a link to its statement; finance is told whose it is.
pub(super) fn link(desk: &Desk<'_>, row: &Settlement) -> Cell {
    let cell = match desk.visit.own_sp() {
        Some(_) => Cell::text(period(desk, row)),
        None => Cell::text(desk.party(&row.counterparty)).over(period(desk, row)),
    };
    cell.to(format!("{}/{}", folders(desk).0, row.id))
}

pub(super) fn table<'a>(desk: &Desk<'_>, rows: impl IntoIterator<Item = &'a Settlement>) -> Table {
    let mut table = Table::new([
        desk.t("结算单", "Settlement"),
        desk.t("交易净额", "Net amount"),
        desk.t("手续费", "Fees"),
        desk.t("结算金额", "Amount"),
        desk.t("付款日", "Due date"),
        desk.t("状态", "Status"),
    ]);
    for row in rows {
        let direction = if row.expected.is_positive() { desk.t("应收", "receivable") } else { "" };
        table.row([
            link(desk, row),
            Cell::money(row.sums.sales - row.sums.back),
            Cell::money(row.sums.fees),
            Cell::money(row.payout + row.expected).over(direction),
            Cell::day(row.due_on),
            row.status.badge(desk.lang),
        ]);
    }
    table
}

/// The page of a settlement as far as its lines, which [`show_lines`] adds.
pub(crate) fn head<'a>(desk: &Desk<'a>, row: &Settlement) -> Sheet<'a> {
    let title =
        format!("{} · {} · {}", desk.t("结算单", "Statement"), desk.party(&row.counterparty), period(desk, row));
    let mut sheet = desk.sheet(&title, &format!("{}/{}", folders(desk).0, row.id));
    let is_staff = desk.visit.own_sp().is_none();
    let staff = |cell| if is_staff { cell } else { Cell::default() };
    let account = row.payout_reference.and_then(|reference| desk.state.payout(reference));
    let account = account.map_or(desk.state.payout_account_version(&row.counterparty), |payout| payout.account);
    sheet.facts(vec![
        (desk.t("状态", "Status"), row.status.badge(desk.lang)),
        (desk.t("结算对象", "Counterparty"), staff(desk.party_at(STANDING, &row.counterparty))),
        (desk.t("付款日", "Due date"), Cell::day(row.due_on)),
        (desk.t("到账日", "Paid on"), Cell::maybe(row.paid_on)),
        (
            desk.t("收款账户", "Payout account"),
            Cell::maybe(super::terms::account(desk, &row.counterparty, account).filter(|_| row.payout.is_positive())),
        ),
        (
            desk.t("出款参考号", "Payout reference"),
            Cell::maybe(row.payout_reference.map(|reference| format!("{reference:016}"))),
        ),
        (desk.t("经办人", "Maker"), staff(Cell::text(&row.by))),
        (desk.t("复核人", "Checker"), staff(Cell::text(&row.decided_by))),
        (desk.t("结算单号", "Settlement ID"), Cell::text(row.id)),
    ]);
    sheet.figures(sum(desk, row));
    sheet
}

/// The sum of accounting 5.3, each part signed as it counts towards the last.
fn sum(desk: &Desk<'_>, row: &Settlement) -> Vec<(&'static str, Cell)> {
    // By what we owe them; a channel's sum is turned round, so that what it has collected is positive.
    let collects = !row.counterparty.is_seller();
    let turned = |amount: Money| if collects { -amount } else { amount };
    let fees = if matches!(row.counterparty, Counterparty::Sp(_)) { -row.sums.fees } else { turned(row.sums.fees) };
    let reserve = if row.reserve.is_negative() {
        desk.t("准备金转出", "Reserve released")
    } else {
        desk.t("计提准备金", "Reserve withheld")
    };
    let carried = if row.carried.is_negative() {
        desk.t("欠款结转下期", "Debt carried forward")
    } else {
        desk.t("不足起付额，结转下期", "Below minimum payout, carried forward")
    };
    let parts = [
        (desk.t("交易额", "Gross"), row.sums.sales),
        (desk.t("退款与冲正", "Refunds and reversals"), -row.sums.back),
        (desk.t("手续费", "Fees"), fees),
        (desk.t("上期结转与调账", "Brought forward and adjustments"), turned(row.carried_in)),
        (reserve, -row.reserve),
        (carried, turned(-row.carried)),
    ];
    let last = if row.expected.is_positive() {
        desk.t("＝ 应收金额", "= Receivable")
    } else {
        desk.t("＝ 出款金额", "= Payout")
    };
    let parts = parts
        .into_iter()
        .filter(|(_, amount)| *amount != Money::ZERO)
        .map(|(name, amount)| (name, Cell::money(amount)));
    parts.chain([(last, Cell::money(row.payout + row.expected).marked(true))]).collect()
}

/// The part of its lines that the address asks for, read from the journal, and the link to all of them as a file.
pub(crate) async fn show_lines(desk: &Desk<'_>, sheet: &mut Sheet<'_>, row: &Settlement) -> Result<(), Refused> {
    let (statement, (settlements, orders)) = (Statement::of_settlement(&desk.state, row), folders(desk));
    // Rows of no size stand for the lines, which may be millions.
    let (_, paged) = sheet.part_of(vec![(); usize::try_from(statement.lines()).unwrap_or(usize::MAX)]);
    let rows = statement.rows(&desk.visit.portal.context, ((paged.page - 1) * ROWS) as u64, ROWS).await;

    let mut table = Table::new([
        desk.t("交易", "Transaction"),
        desk.t("时间", "Time"),
        desk.t("金额", "Amount"),
        desk.t("手续费", "Fee"),
        desk.t("净额", "Net"),
    ]);
    for StatementRow { line, at, order, title, earlier, net, .. } in desk.visit.told(rows.map_err(ApiProblem::from))? {
        let kind = line.kind.called(desk.lang);
        let what = Cell::text(if title.is_empty() { kind.to_owned() } else { format!("{kind} · {title}") });
        // A share may be of somebody else's order.
        let is_share = matches!(line.kind, LineKind::ShareIn | LineKind::ShareOut);
        let is_there = |id: &OrderId| match desk.state.order(*id) {
            Some(order) => desk.visit.own_sp().is_none_or(|own| own == order.sp),
            None => desk.state.may_be_cold((*id).into()) && (!is_share || desk.visit.own_sp().is_none()),
        };
        let link = order.filter(|id| is_there(id) && desk.visit.may(Act::OrderLook)).map(|id| format!("{orders}/{id}"));
        let id = order.map(|id| id.to_string()).or(line.ours.map(|id| id.to_string())).unwrap_or(line.theirs);
        let earlier = earlier.and_then(|id| desk.state.settlement(id));
        let earlier =
            earlier.map(|row| format!("{} {}", desk.t("原结算周期", "originally settled in"), period(desk, row)));
        table.row([
            link.into_iter().fold(what, Cell::to).over(id),
            Cell::time(at).over(earlier.unwrap_or_default()),
            Cell::money(line.kind.signed(line.amount)),
            Cell::money_if_any(-line.kind.signed(line.fee)),
            net.map_or_else(
                || Cell::count("—").over(desk.t("奖池，不计入结算", "prize pool, not paid out")),
                Cell::money,
            ),
        ]);
    }
    sheet.section(desk.t("交易明细", "Transactions"), table);
    sheet.pages(paged);
    sheet.links(vec![
        Cell::text(desk.t("下载结算单（CSV）", "Download the statement (CSV)"))
            .to(format!("{settlements}/{}/file", row.id)),
    ]);
    Ok(())
}

pub(crate) async fn download(desk: &Desk<'_>, row: &Settlement) -> Shown {
    desk.download(&["settlements", &row.id.to_string(), "statement"], &[], &format!("statement-{}.csv", row.id)).await
}

pub(super) async fn show(visit: Visit) -> Shown {
    page(&Desk::open(&visit, Act::AccountingRead).await?, None).await
}

async fn page(desk: &Desk<'_>, why: Option<&ApiProblem>) -> Shown {
    let row = desk.named(|state, id| state.settlement(id))?;
    let (mut sheet, here) = (head(desk, row), format!("{SETTLEMENTS}/{}", row.id));
    if row.status == SettlementStatus::Drawn && desk.visit.may(Act::SettlementApprove) {
        approvals::offer(desk, &mut sheet, Form::post(&here), &row.by);
    }
    show_lines(desk, &mut sheet, row).await?;

    if desk.visit.may(Act::PayoutRelease) && row.payout.is_positive() {
        let form = |result| Form::post(format!("{here}/payout")).hidden("result", [result]);
        if row.status == SettlementStatus::Instructed {
            let means = desk.t(
                "仅在银行已确认、对账单尚未送达时使用。",
                "Use only if the bank has confirmed the payout and its statement has not arrived yet.",
            );
            sheet.form(form("paid").asking(desk.t("登记已到账", "Record as paid"), means));
        }
        if matches!(row.status, SettlementStatus::Instructed | SettlementStatus::Paid) {
            let means = desk.t(
                "款项转回应付；更换收款账户后才能再次出款。",
                "The amount becomes payable again and is held until the payout account is changed.",
            );
            sheet.form(form("returned").asking(desk.t("登记退票", "Record as returned"), means));
        }
    }
    Ok(sheet.shown(why))
}

/// The statement again, after a change or with its refusal.
async fn after(desk: &Desk<'_>, changed: Result<(), ApiProblem>) -> Shown {
    match changed {
        Ok(()) => Ok(desk.visit.goes_to(&format!("{SETTLEMENTS}/{}", desk.visit.id()))),
        Err(why) => page(desk, Some(&why)).await,
    }
}

pub(super) async fn decide(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::SettlementApprove).await?;
    after(&desk, desk.decide("settlements", visit.id()).await).await
}

pub(super) async fn record_payout(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::PayoutRelease).await?;
    let told = desk.change(&["settlements", visit.id(), "payout"], json!({ "result": visit.form.get("result") })).await;
    after(&desk, told.map(|Anything {}| ())).await
}

pub(super) async fn file(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    download(&desk, desk.named(|state, id| state.settlement(id))?).await
}
