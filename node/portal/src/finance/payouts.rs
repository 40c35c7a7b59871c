//! Payout files: batches of approved settlements for the bank (`docs/ACCOUNTING.md` §5.6).

use data_encoding::HEXLOWER;
use mpss_domain::accounting::settlement::{PayoutFile, PayoutFormat, Settlement, SettlementStatus};
use mpss_domain::staff::Permission;
use mpss_domain::{Money, State};
use serde::Deserialize;
use serde_json::json;

use super::console::{Console, selected_ids};
use super::labels::Labelled;
use super::{agreements, settlements, statement};
use crate::builder::{Cell, Field, Form, PageBuilder, ROWS, Table, Tone};
use crate::request::{PageRequest, PageResult};

const PAYOUTS: &str = "/finance/settlements/payouts";

#[derive(Deserialize)]
struct PayoutFileResponse {
    payout_file_id: String,
}

/// Returns the settlements that need a payout instruction, including returned payouts.
pub(super) fn payable(state: &State) -> impl Iterator<Item = &Settlement> {
    let waits = |status| matches!(status, SettlementStatus::Approved | SettlementStatus::Returned);
    state.settlements().filter(move |row| waits(row.status) && row.payout.is_positive())
}

/// Returns the number of payouts that the bank has not confirmed.
pub(super) fn in_transit(state: &State) -> usize {
    state.settlements().filter(|row| row.status == SettlementStatus::Instructed).count()
}

fn headings(console: &Console<'_>, third: &'static str) -> Table {
    Table::new([
        console.t("结算单", "Settlement"),
        console.t("收款账户", "Payout account"),
        third,
        console.t("金额", "Amount"),
        console.t("状态", "Status"),
    ])
}

pub(super) fn add_payable(console: &Console<'_>, page: &mut PageBuilder<'_>) {
    let state = &console.state;
    let account = |row: &Settlement| {
        let known = agreements::account(console, &row.counterparty, state.payout_account_version(&row.counterparty));
        known.filter(|_| !state.payout_account_failed(&row.counterparty))
    };
    let mut rows: Vec<_> = payable(state).map(|row| (row, account(row))).collect();
    rows.sort_by_key(|(row, account)| (account.is_none(), row.due_on));
    let can_instruct = console.request.can(Permission::PayoutRelease)
        && state.check_payouts_released().is_ok()
        && rows.iter().any(|(_, account)| account.is_some());

    let mut table = headings(console, console.t("付款日", "Due date"));
    for (row, account) in rows.into_iter().take(ROWS) {
        let link = statement::link(console, row);
        table.row([
            if can_instruct && account.is_some() { link.selectable(row.id) } else { link },
            account.map_or_else(|| Cell::badge(console.t("无可用账户", "No usable account"), Tone::Bad), Cell::text),
            Cell::day(row.due_on).highlighted(row.due_on < console.today()),
            Cell::money(row.payout),
            row.status.badge(console.lang),
        ]);
    }
    if can_instruct {
        let formats = [("pain.001", "ISO 20022 pain.001"), ("csv", "CSV")];
        let form = Form::post(PAYOUTS).with_table(table).field(Field::select(
            "format",
            console.t("文件格式", "File format"),
            formats,
        ));
        page.heading(console.t("待出款", "Pending payouts"));
        page.form(form.button(console.t("为所选项生成出款文件", "Create payout file for selected")));
    } else {
        page.section(console.t("待出款", "Pending payouts"), table);
    }
}

fn sum(state: &State, file: &PayoutFile) -> Money {
    file.payouts.iter().filter_map(|reference| state.payout(*reference)).map(|payout| payout.amount).sum()
}

pub(super) fn files<'a>(console: &Console<'_>, files: impl Iterator<Item = &'a PayoutFile>) -> Table {
    let mut table = Table::new([
        console.t("生成时间", "Created at"),
        console.t("出款人", "Released by"),
        console.t("笔数", "Payouts"),
        console.t("金额", "Amount"),
    ]);
    for file in files {
        let made = Cell::time(file.at).link(format!("{PAYOUTS}/{}", file.id));
        table.row([
            made,
            Cell::text(&file.by),
            Cell::count(file.payouts.len()),
            Cell::money(sum(&console.state, file)),
        ]);
    }
    table
}

pub(super) async fn instruct(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::PayoutRelease).await?;
    let made = async {
        console
            .change(
                &["payout-files"],
                json!({ "settlement_ids": selected_ids(&request)?, "format": request.form.get("format") }),
            )
            .await
    };
    Ok(match made.await {
        Ok(PayoutFileResponse { payout_file_id }) => request.redirect(&format!("{PAYOUTS}/{payout_file_id}")),
        Err(problem) => settlements::render(&console, Some(&problem)),
    })
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let (state, file) = (&console.state, console.lookup(|state, id| state.payout_file(id))?);
    let here = format!("{PAYOUTS}/{}", file.id);
    let mut page = console.page(console.t("出款文件", "Payout file"), &here);
    page.facts(vec![
        (console.t("金额", "Amount"), Cell::money(sum(state, file))),
        (console.t("文件格式", "File format"), Cell::text(file.format.name())),
        (console.t("出款人", "Released by"), Cell::text(&file.by)),
        (console.t("生成时间", "Created at"), Cell::time(file.at)),
        (console.t("编号", "ID"), Cell::text(file.id)),
        ("SHA-256", Cell::maybe(file.sha256.map(|digest| HEXLOWER.encode(&digest)))),
    ]);
    if request.can(Permission::PayoutRelease) {
        page.note(console.t(
            "请将文件提交银行，且只提交一次。文件含完整账号。",
            "Submit this file to the bank exactly once. It contains full account numbers.",
        ));
        page.links(vec![
            Cell::text(console.t("下载出款文件", "Download the payout file")).link(format!("{here}/file")),
        ]);
    }

    let mut table = headings(&console, console.t("出款参考号", "Payout reference"));
    for payout in file.payouts.iter().filter_map(|reference| state.payout(*reference)) {
        let Some(row) = state.settlement(payout.settlement) else { continue };
        let status = match (payout.is_returned, payout.is_paid) {
            (true, _) => SettlementStatus::Returned,
            (_, true) => SettlementStatus::Paid,
            _ => SettlementStatus::Instructed,
        };
        table.row([
            statement::link(&console, row),
            Cell::maybe(agreements::account(&console, &row.counterparty, payout.account)),
            Cell::text(format!("{:016}", payout.reference)),
            Cell::money(payout.amount),
            status.badge(console.lang),
        ]);
    }
    page.table(table);
    Ok(page.render(None))
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::PayoutRelease).await?;
    let file = console.lookup(|state, id| state.payout_file(id))?;
    let ending = if file.format == PayoutFormat::Csv { "csv" } else { "xml" };
    console.download(&["payout-files", request.id()], &[], &format!("payouts-{}.{ending}", file.id)).await
}
