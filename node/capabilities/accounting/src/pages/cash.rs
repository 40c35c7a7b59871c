//! Cash application: the entries of custody statements, and their allocation by staff (accounting 5.7).

use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_api::cursor::{self, SCAN_ROWS_MAX};
use mpss_domain::Money;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::cash::{Allocation, CashTarget, OpenItem, StatementEntry};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::form::Fields;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::{CASH, PENDING_APPROVALS, RUNS, SETTLEMENTS};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

/// Maximum number of open items, and of counterparties, that the form offers.
const OFFERED_MAX: usize = 100;

pub(super) async fn list(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let state = &console.state;
    let mut page = console.nav_page(CASH);
    let wanted = request.query.get("q");
    page.form(Form::search(&request, CASH, console.t("摘要或参考号", "Text or reference")));
    let is_wanted = |row: &&StatementEntry| {
        let texts = [&row.line.note, &row.line.our_id, &row.line.their_id];
        row.amount != Money::ZERO && texts.iter().any(|text| text.contains(wanted))
    };
    let rows = state.statement_entries_before(request.query.get("cursor").parse().ok());
    let (mut entries, next_cursor) = cursor::scan_page(rows, SCAN_ROWS_MAX, is_wanted, |row| row.id.to_string());
    page.warn_if_partial(next_cursor.as_deref());
    entries.sort_by_cached_key(|row| state.unapplied(row.id) == Money::ZERO);
    let table = Table::new([
        console.t("记账日", "Booked on"),
        console.t("账户", "Account"),
        console.t("摘要", "Text"),
        console.t("金额", "Amount"),
        console.t("未认款", "Unapplied"),
    ]);
    let total = [
        Cell::text(console.t("合计", "Total")),
        Cell::default(),
        Cell::default(),
        Cell::yuan(entries.iter().map(|row| row.amount).sum::<Money>()),
        Cell::yuan(entries.iter().map(|row| state.unapplied(row.id)).sum::<Money>()),
    ];
    let mut table = page.listing(table, entries, |row| {
        [
            Cell::day(row.day).link(format!("{CASH}/{}", row.id)),
            Cell::nowrap(console.party(&row.custody)),
            Cell::text(&row.line.note).caption(&row.line.our_id),
            Cell::yuan(row.amount),
            Cell::yuan_if_any(state.unapplied(row.id)),
        ]
    });
    table.total(total);
    page.table_page(table, console.t("暂无银行流水。", "No statement entries."), next_cursor.as_deref());
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&Console::open(&request, Permission::AccountingRead).await?, None)
}

pub(super) async fn apply(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::CashApply).await?;
    match console.change(&["statement-entries", request.id(), "allocations"], request_body(&request.form)).await {
        Err(problem) if !super::awaits_approval(&problem) => render(&console, Some(&problem)),
        Ok(IgnoredAny) | Err(_) => Ok(request.redirect(PENDING_APPROVALS)),
    }
}

/// Converts the submitted form to the API's request. The selected items are cleared in full.
fn request_body(form: &Fields) -> Value {
    let fen = |text: &str| text.parse::<i64>().unwrap_or(0);
    let selected = form.all("id").into_iter().filter_map(|item| item.rsplit_once('/'));
    let mut parts: Vec<_> = selected.map(|(target, amount)| (target, fen(amount))).collect();
    let rest = parts.iter().fold(fen(form.get("unapplied")), |rest, (_, amount)| rest.saturating_sub(*amount));
    parts.extend(form.non_empty("rest").filter(|_| rest != 0).map(|target| (target, rest)));
    let allocations: Vec<_> =
        parts.iter().map(|(target, amount)| json!({ "target": target, "amount_fen": amount })).collect();
    let (undo, version) = (form.non_empty("undo").is_some(), form.get("version").parse::<u32>().ok());
    json!({ "allocations": allocations, "undo": undo, "version": version, "note": form.get("note") })
}

pub(super) fn label(console: &Console<'_>, target: &CashTarget) -> String {
    match target {
        CashTarget::Settlement(id) => format!("{} {id}", console.t("结算单", "Settlement")),
        CashTarget::Payout(reference) => format!("{} {reference:016}", console.t("出款", "Payout")),
        CashTarget::Fees(id) => format!("{} {id}", console.t("另扣手续费", "Separately debited fees")),
        CashTarget::Movement(number) => format!("{} {number}", console.t("奖池资金", "Prize pool movement")),
        CashTarget::Entry(id) => format!("{} {id}", console.t("银行流水", "Statement entry")),
        CashTarget::OnAccount(party) if party.is_sender() => console.party(party),
        CashTarget::OnAccount(party) => {
            format!("{} · {}", console.t("结转下期", "Next settlement"), console.party(party))
        }
        CashTarget::BankCharges => console.t("银行手续费", "Bank charges").to_owned(),
        CashTarget::InterestIncome => console.t("利息收入", "Interest income").to_owned(),
        CashTarget::OwnFunds => console.t("自有资金", "Own funds").to_owned(),
        CashTarget::WrittenOff => console.t("核销", "Write-off").to_owned(),
        CashTarget::Migration => console.t("迁移待收款", "Migration").to_owned(),
    }
}

/// Returns a table of allocations, with the counterparty of each settlement or payout.
pub(super) fn allocations(console: &Console<'_>, all: &[Allocation]) -> Table {
    let mut table = Table::new([console.t("认款对象", "Applied to"), console.t("金额", "Amount")]);
    for (target, amount) in all {
        let name = Cell::text(label(console, target));
        let settlement = match target {
            CashTarget::Settlement(id) | CashTarget::Fees(id) => Some(*id),
            CashTarget::Payout(reference) => console.state.payout(*reference).map(|payout| payout.settlement),
            CashTarget::OnAccount(party) if party.is_sender() => {
                console.state.settlements_of(party).last().map(|row| row.id)
            }
            _ => None,
        };
        let name = match (settlement.and_then(|id| console.state.settlement(id)), target) {
            (Some(row), _) => name.link(format!("{SETTLEMENTS}/{}", row.id)).caption(console.party(&row.counterparty)),
            (None, CashTarget::Entry(id)) => name.link(format!("{CASH}/{id}")),
            (None, _) => name,
        };
        table.row([name, Cell::yuan(*amount)]);
    }
    table
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> Result<Response, ErrorPage> {
    let entry = console.lookup(|state, id| state.statement_entry(id))?;
    let here = format!("{CASH}/{}", entry.id);
    let mut page = console.page(console.t("银行流水", "Statement entry"), &here);
    page.figures(vec![
        (console.t("金额", "Amount"), Cell::yuan(entry.amount)),
        (console.t("未认款", "Unapplied"), Cell::yuan(console.state.unapplied(entry.id))),
    ]);
    page.facts(vec![
        (console.t("账户", "Account"), Cell::text(console.party(&entry.custody))),
        (console.t("记账日", "Booked on"), Cell::day(entry.day).link(format!("{RUNS}/{}", entry.run))),
        (console.t("摘要", "Text"), Cell::text(&entry.line.note)),
        (console.t("我方流水号", "Our reference"), Cell::text(&entry.line.our_id)),
        (console.t("对方流水号", "Their reference"), Cell::text(&entry.line.their_id)),
        (console.t("认款人", "Applied by"), Cell::maybe(entry.applied_by.as_ref())),
    ]);
    page.section(console.t("认款记录", "Allocations"), allocations(console, &entry.allocations));
    if entry.amount == Money::ZERO {
        page.note(console.t("更正后的对账单已无此笔流水。", "The corrected statement no longer has this entry."));
    } else if console.request.can(Permission::CashApply) {
        add_forms(console, &mut page, entry, &here);
        if console.state.is_returnable(entry) {
            let fen = console.state.unapplied(entry.id).as_fen().to_string();
            page.task_buttons(&["return_receipt"], &[("id", &entry.id.to_string()), ("amount_fen", &fen)]);
        }
    }
    Ok(page.render(problem))
}

/// Returns the items that match the search, those nearest to the entry's unapplied amount first.
fn offered(console: &Console<'_>, entry: &StatementEntry, wanted: &str) -> Vec<OpenItem> {
    let state = &console.state;
    let others = state.suspense_items().filter(|row| row.id != entry.id && state.statement_entry(row.id).is_some());
    let others = others.map(|row| OpenItem {
        target: CashTarget::Entry(row.id),
        counterparty: row.counterparty.clone(),
        amount: -row.item,
        since: row.day,
    });
    let mut items: Vec<_> = state.open_items().chain(others).collect();
    items.retain(|item| console.party(&item.counterparty).contains(wanted) || item.target.to_string().contains(wanted));
    // A paid or cancelled payout is not open, but the bank may still return or debit it.
    let quoted = [wanted, entry.line.our_id.as_str()].into_iter().find_map(|text| state.payout(text.parse().ok()?));
    if let Some(payout) = quoted
        && let Some(row) = state.settlement(payout.settlement)
    {
        let target = CashTarget::Payout(payout.reference);
        let amount = if entry.amount.is_positive() { payout.amount } else { -payout.amount };
        items.retain(|item| item.target != target);
        items.push(OpenItem { target, counterparty: row.counterparty.clone(), amount, since: payout.day });
    }
    let rest = state.unapplied(entry.id);
    items.sort_by_key(|item| (item.amount - rest).abs());
    items.truncate(OFFERED_MAX);
    items
}

fn add_forms(console: &Console<'_>, page: &mut PageBuilder<'_>, entry: &StatementEntry, here: &str) {
    let wanted = console.request.query.get("q");
    let form = || Form::post(here).hidden("version", [entry.version]);
    let note = || Field::text("note", console.t("说明", "Note")).required();
    if !entry.allocations.is_empty() {
        page.form(form().hidden("undo", ["yes"]).field(note()).button(console.t("申请撤销认款", "Request to undo")));
    }
    page.heading(console.t("认款", "Apply"));
    page.hint(console.t(
        "勾选全额结清的项目，再选择差额（部分付款、多付或少付）的去向。须由他人复核。",
        "Select the items that are cleared in full, then choose where a part payment, excess or shortfall goes. Another user must approve.",
    ));
    page.form(Form::search(
        console.request,
        here,
        console.t("对方名称或出款参考号", "Counterparty or payout reference"),
    ));
    let items = offered(console, entry, wanted);
    let mut table = Table::new([
        console.t("未达项", "Open item"),
        console.t("对方", "Counterparty"),
        console.t("日期", "Date"),
        console.t("金额", "Amount"),
    ]);
    for item in &items {
        table.row([
            Cell::text(label(console, &item.target)).selectable(format!("{}/{}", item.target, item.amount.as_fen())),
            Cell::text(console.party(&item.counterparty)),
            Cell::day(item.since),
            Cell::yuan(item.amount),
        ]);
    }
    let parties = console.state.parties().map(|party| party.counterparty.clone()).filter(|party| {
        (party.is_settled() || matches!(party, Counterparty::Province(_))) && console.party(party).contains(wanted)
    });
    let targets = CashTarget::ACCOUNTS
        .into_iter()
        .chain(items.into_iter().map(|item| item.target))
        .chain(parties.take(OFFERED_MAX).map(CashTarget::OnAccount));
    let keep = (String::new(), console.t("继续挂账", "Keep in suspense").to_owned());
    let options = [keep].into_iter().chain(targets.map(|target| (target.to_string(), label(console, &target))));
    page.form(
        form()
            .with_table(table)
            .hidden("unapplied", [console.state.unapplied(entry.id).as_fen()])
            .field(Field::select("rest", console.t("差额去向", "Remainder"), options))
            .field(note())
            .button(console.t("提交", "Submit")),
    );
}
