//! Payouts: approved settlements go into one instruction to the bank, whose file is fetched here (accounting 5.6).

use data_encoding::HEXLOWER;
use mpss_domain::accounting::settlement::{PayoutFile, PayoutFormat, Settlement, SettlementStatus};
use mpss_domain::staff::Act;
use mpss_domain::{Money, State};
use serde::Deserialize;
use serde_json::json;

use super::desk::{Desk, picked};
use super::names::Named;
use super::{settlements, statement, terms};
use crate::sheet::{Cell, Field, Form, ROWS, Sheet, Table, Tone};
use crate::visit::{Shown, Visit};

const PAYOUTS: &str = "/finance/settlements/payouts";

#[derive(Deserialize)]
struct Instructed {
    payout_file_id: String,
}

/// The settlements whose payout has to be instructed, for the first time or again.
pub(super) fn payable(state: &State) -> impl Iterator<Item = &Settlement> {
    let waits = |status| matches!(status, SettlementStatus::Approved | SettlementStatus::Returned);
    state.settlements().filter(move |row| waits(row.status) && row.payout.is_positive())
}

/// Number of payouts that the bank has not answered.
pub(super) fn under_way(state: &State) -> usize {
    state.settlements().filter(|row| row.status == SettlementStatus::Instructed).count()
}

fn heads(desk: &Desk<'_>, third: &'static str) -> Table {
    Table::new([
        desk.t("结算单", "Settlement"),
        desk.t("收款账户", "Payout account"),
        third,
        desk.t("金额", "Amount"),
        desk.t("状态", "Status"),
    ])
}

pub(super) fn show_payable(desk: &Desk<'_>, sheet: &mut Sheet<'_>) {
    let state = &desk.state;
    let account = |row: &Settlement| {
        let known = terms::account(desk, &row.counterparty, state.payout_account_version(&row.counterparty));
        known.filter(|_| !state.payout_account_failed(&row.counterparty))
    };
    let mut rows: Vec<_> = payable(state).map(|row| (row, account(row))).collect();
    rows.sort_by_key(|(row, account)| (account.is_none(), row.due_on));
    let can_instruct = desk.visit.may(Act::PayoutRelease) && rows.iter().any(|(_, account)| account.is_some());

    let mut table = heads(desk, desk.t("付款日", "Due date"));
    for (row, account) in rows.into_iter().take(ROWS) {
        let link = statement::link(desk, row);
        table.row([
            if can_instruct && account.is_some() { link.picked_as(row.id) } else { link },
            account.map_or_else(|| Cell::badge(desk.t("无可用账户", "No usable account"), Tone::Bad), Cell::text),
            Cell::day(row.due_on).marked(row.due_on < desk.today()),
            Cell::money(row.payout),
            row.status.badge(desk.lang),
        ]);
    }
    if can_instruct {
        let formats = [("pain.001", "ISO 20022 pain.001"), ("csv", "CSV")];
        let form =
            Form::post(PAYOUTS).about(table).field(Field::choice("format", desk.t("文件格式", "File format"), formats));
        sheet.heading(desk.t("待出款", "Pending payouts"));
        sheet.form(form.button(desk.t("为所选项生成出款文件", "Create payout file for selected")));
    } else {
        sheet.section(desk.t("待出款", "Pending payouts"), table);
    }
}

fn sum(state: &State, file: &PayoutFile) -> Money {
    file.payouts.iter().filter_map(|reference| state.payout(*reference)).map(|payout| payout.amount).sum()
}

pub(super) fn files<'a>(desk: &Desk<'_>, files: impl Iterator<Item = &'a PayoutFile>) -> Table {
    let mut table = Table::new([
        desk.t("生成时间", "Created at"),
        desk.t("出款人", "Released by"),
        desk.t("笔数", "Payouts"),
        desk.t("金额", "Amount"),
    ]);
    for file in files {
        let made = Cell::time(file.at).to(format!("{PAYOUTS}/{}", file.id));
        table.row([made, Cell::text(&file.by), Cell::count(file.payouts.len()), Cell::money(sum(&desk.state, file))]);
    }
    table
}

pub(super) async fn instruct(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::PayoutRelease).await?;
    let made = async {
        desk.change(&["payout-files"], json!({ "settlement_ids": picked(&visit)?, "format": visit.form.get("format") }))
            .await
    };
    Ok(match made.await {
        Ok(Instructed { payout_file_id }) => visit.goes_to(&format!("{PAYOUTS}/{payout_file_id}")),
        Err(why) => settlements::page(&desk, Some(&why)),
    })
}

pub(super) async fn show(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::AccountingRead).await?;
    let (state, file) = (&desk.state, desk.named(|state, id| state.payout_file(id))?);
    let here = format!("{PAYOUTS}/{}", file.id);
    let mut sheet = desk.sheet(desk.t("出款文件", "Payout file"), &here);
    sheet.facts(vec![
        (desk.t("金额", "Amount"), Cell::money(sum(state, file))),
        (desk.t("文件格式", "File format"), Cell::text(file.format.name())),
        (desk.t("出款人", "Released by"), Cell::text(&file.by)),
        (desk.t("生成时间", "Created at"), Cell::time(file.at)),
        (desk.t("编号", "ID"), Cell::text(file.id)),
        ("SHA-256", Cell::maybe(file.sha256.map(|digest| HEXLOWER.encode(&digest)))),
    ]);
    if visit.may(Act::PayoutRelease) {
        sheet.note(desk.t(
            "请将文件提交银行，且只提交一次。文件含完整账号。",
            "Submit this file to the bank exactly once. It contains full account numbers.",
        ));
        sheet.links(vec![Cell::text(desk.t("下载出款文件", "Download the payout file")).to(format!("{here}/file"))]);
    }

    let mut table = heads(&desk, desk.t("出款参考号", "Payout reference"));
    for payout in file.payouts.iter().filter_map(|reference| state.payout(*reference)) {
        let Some(row) = state.settlement(payout.settlement) else { continue };
        let status = match (payout.is_returned, payout.is_paid) {
            (true, _) => SettlementStatus::Returned,
            (_, true) => SettlementStatus::Paid,
            _ => SettlementStatus::Instructed,
        };
        table.row([
            statement::link(&desk, row),
            Cell::maybe(terms::account(&desk, &row.counterparty, payout.account)),
            Cell::text(format!("{:016}", payout.reference)),
            Cell::money(payout.amount),
            status.badge(desk.lang),
        ]);
    }
    sheet.table(table);
    Ok(sheet.shown(None))
}

pub(super) async fn file(visit: Visit) -> Shown {
    let desk = Desk::open(&visit, Act::PayoutRelease).await?;
    let file = desk.named(|state, id| state.payout_file(id))?;
    let ending = if file.format == PayoutFormat::Csv { "csv" } else { "xml" };
    desk.download(&["payout-files", visit.id()], &[], &format!("payouts-{}.{ending}", file.id)).await
}
