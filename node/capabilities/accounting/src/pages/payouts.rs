//! Payout files: batches of approved settlements for the bank (accounting 5.6).

use data_encoding::HEXLOWER;
use mpss_api::ApiProblem;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::cash::debits::UnappliedDebits;
use mpss_domain::accounting::settlement::{PayoutFile, PayoutFormat, Settlement, SettlementStatus};
use mpss_domain::staff::Permission;
use mpss_domain::{Money, State};
use mpss_http::percent::encoded;
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, ROWS, Table, Tone};
use mpss_pages::console::{Console, selected_ids};
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{AGREEMENTS, CASH, PENDING_APPROVALS};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;

use super::{agreements, settlements, statement};

pub(super) const PAYOUTS: &str = "/finance/settlements/payouts";

#[derive(Deserialize)]
struct PayoutFileResponse {
    payout_file_id: String,
}

/// Returns the settlements that need a payout instruction, including returned payouts.
pub(super) fn payable(state: &State) -> impl Iterator<Item = &Settlement> {
    let waits = |status| matches!(status, SettlementStatus::Approved | SettlementStatus::Returned);
    state.open_settlements().filter(move |row| waits(row.status) && row.payout.is_positive())
}

/// Returns the number of payouts that the bank has not confirmed.
pub(super) fn in_transit(state: &State) -> usize {
    state.open_settlements().filter(|row| row.status == SettlementStatus::Instructed).count()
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
        let known = agreements::current_account(state, &row.counterparty);
        known.filter(|_| !state.payout_account_failed(&row.counterparty) && !state.is_payout_blocked(row))
    };
    let mut rows: Vec<_> = payable(state).map(|row| (row, account(row))).collect();
    rows.sort_by_key(|(row, account)| (account.is_none(), row.due_on));
    let can_instruct = console.request.can(Permission::PayoutRelease)
        && state.check_payouts_released().is_ok()
        && rows.iter().any(|(_, account)| account.is_some());

    let mut table = headings(console, console.t("付款日", "Due date"));
    let debits = UnappliedDebits::of(state);
    for (row, account) in rows.into_iter().take(ROWS) {
        let (link, debit) = (statement::link(console, row), debits.candidate_for(row));
        let obstacle = if matches!(row.counterparty, Counterparty::Province(_)) && state.is_payout_blocked(row) {
            console.t("有未处理差错或超限欠款", "Held for differences or debt")
        } else {
            console.t("无可用账户", "No usable account")
        };
        let terms = format!("{AGREEMENTS}/{}", encoded(&row.counterparty.to_string()));
        table.row([
            if can_instruct && account.is_some() && debit.is_none() { link.selectable(row.id) } else { link },
            account.map_or_else(|| Cell::badge(obstacle, Tone::Bad).link(terms), Cell::text),
            Cell::day(row.due_on).highlighted(row.due_on < console.today()),
            Cell::yuan(row.payout),
            debit.map_or_else(
                || row.status.badge(console.lang),
                |entry| Cell::text(console.t("疑似已扣款", "Possibly debited")).link(format!("{CASH}/{entry}")),
            ),
        ]);
    }
    if can_instruct {
        let formats = [("pain.001", "ISO 20022 pain.001"), ("csv", "CSV")];
        let mut form = Form::post(PAYOUTS).with_table(table).field(Field::select(
            "format",
            console.t("文件格式", "File format"),
            formats,
        ));
        let additional = &state.accounting_policy().additional_custody_accounts;
        if !additional.is_empty() {
            let primary = ("custody".to_owned(), console.t("主账户", "Primary account").to_owned());
            let others = additional
                .iter()
                .map(|(name, account)| (format!("custody:{name}"), format!("{} ({name})", account.bank)));
            form = form.field(Field::select(
                "from",
                console.t("付款账户", "Paying account"),
                [primary].into_iter().chain(others),
            ));
        }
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
        let has_cancelled = console.state.has_cancelled_payout(file);
        table.row([
            made.caption(if has_cancelled { console.t("含已撤销的出款", "has cancelled payouts") } else { "" }),
            Cell::text(&file.by),
            Cell::count(file.payouts.len()),
            Cell::yuan(sum(&console.state, file)),
        ]);
    }
    table
}

pub(super) async fn instruct(request: PageRequest) -> PageResult {
    request.require_staff(Permission::PayoutRelease)?;
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let (format, from) = (request.form.get("format"), request.form.non_empty("from"));
    let made = async {
        console
            .change(
                &["payout-files"],
                json!({ "settlement_ids": selected_ids(&request)?, "format": format, "from": from }),
            )
            .await
    };
    Ok(match made.await {
        Ok(PayoutFileResponse { payout_file_id }) => request.redirect(&format!("{PAYOUTS}/{payout_file_id}")),
        Err(problem) if super::awaits_approval(&problem) => request.redirect(PENDING_APPROVALS),
        Err(problem) => settlements::build(&console).render(Some(&problem)),
    })
}

pub(super) async fn cancel(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::PayoutRepeat).await?;
    let requested = async {
        let ids = if request.form.get("scope") == "file" { None } else { Some(selected_ids(&request)?) };
        let body = json!({ "settlement_ids": ids, "reason": request.form.get("reason") });
        console.change(&["payout-files", request.id(), "cancellation"], body).await
    };
    match requested.await {
        Err(problem) if !super::awaits_approval(&problem) => render(&console, Some(&problem)),
        Ok(IgnoredAny) | Err(_) => Ok(request.redirect(PENDING_APPROVALS)),
    }
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    render(&Console::open(&request, Permission::AccountingRead).await?, None)
}

fn render(console: &Console<'_>, problem: Option<&ApiProblem>) -> PageResult {
    let (state, file) = (&console.state, console.lookup(|state, id| state.payout_file(id))?);
    let here = format!("{PAYOUTS}/{}", file.id);
    let mut page = console.page(console.t("出款文件", "Payout file"), &here);
    page.facts(vec![
        (console.t("金额", "Amount"), Cell::yuan(sum(state, file))),
        (console.t("付款账户", "Paying account"), Cell::text(console.party(&file.custody))),
        (console.t("文件格式", "File format"), Cell::text(file.format.name())),
        (console.t("出款人", "Released by"), Cell::text(&file.by)),
        (console.t("生成时间", "Created at"), Cell::time(file.at)),
        (console.t("编号", "ID"), Cell::text(file.id)),
        ("SHA-256", Cell::maybe(file.sha256.map(|digest| HEXLOWER.encode(&digest)))),
    ]);
    if state.has_cancelled_payout(file) {
        page.warning(console.t(
            "该文件含已撤销的出款，请勿再提交银行。",
            "This file has cancelled payouts. Do not submit it to the bank.",
        ));
    } else if state.is_payout_file_expired(file) {
        page.warning(console.t(
            "执行日已过。如已提交银行，请导入对账单；否则请撤销后重新出款。",
            "An execution date has passed. If the bank has this file, import its statement; otherwise cancel it and pay again.",
        ));
    } else if console.request.can(Permission::PayoutRelease) {
        page.note(console.t(
            "请将文件提交银行，且只提交一次。文件含完整账号。",
            "Submit this file to the bank exactly once. It contains full account numbers.",
        ));
        let mut links =
            vec![Cell::text(console.t("下载出款文件", "Download the payout file")).link(format!("{here}/file"))];
        if !console.request.portal.settings().accounting.sign_key.is_empty() {
            links.push(
                Cell::text(console.t("下载签名文件", "Download the signature")).link(format!("{here}/signature")),
            );
        }
        page.links(links);
    }

    let mut can_cancel = false;
    let mut table = headings(console, console.t("出款参考号", "Payout reference"));
    for payout in file.payouts.iter().filter_map(|reference| state.payout(*reference)) {
        let Some(row) = state.settlement(payout.settlement) else { continue };
        let status = match (payout.is_returned, payout.is_paid) {
            (true, _) => SettlementStatus::Returned,
            (_, true) => SettlementStatus::Paid,
            _ => SettlementStatus::Instructed,
        };
        let link = statement::link(console, row);
        let is_selectable = console.request.can(Permission::PayoutRepeat) && state.is_cancellable(payout);
        can_cancel |= is_selectable;
        table.row([
            if is_selectable { link.selectable(row.id) } else { link },
            Cell::maybe(agreements::account(state, &row.counterparty, payout.account)),
            Cell::text(format!("{:016}", payout.reference)),
            Cell::yuan(payout.amount).caption(format!("{} {}", console.t("执行日", "pay on"), payout.execute_on)),
            if payout.is_cancelled {
                Cell::badge(console.t("已撤销", "Cancelled"), Tone::Plain)
            } else {
                status.badge(console.lang)
            },
        ]);
    }
    if can_cancel {
        let scopes = [
            ("selected", console.t("所选出款", "Selected payouts")),
            ("file", console.t("整个文件", "The whole file")),
        ];
        let form = Form::post(format!("{here}/cancellation"))
            .with_table(table)
            .field(Field::select("scope", console.t("撤销范围", "Cancel"), scopes))
            .field(Field::text("reason", console.t("原因", "Reason")).required());
        page.form(form.button(console.t("申请撤销", "Request cancellation")));
        page.hint(console.t(
            "仅在银行确认不会执行后撤销，否则可能重复付款。",
            "Cancel only after the bank has confirmed that it will not pay. Otherwise a payee may be paid twice.",
        ));
    } else {
        page.table(table);
    }
    Ok(page.render(problem))
}

pub(super) async fn file(request: PageRequest) -> PageResult {
    request.require_staff(Permission::PayoutRelease)?;
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let file = console.lookup(|state, id| state.payout_file(id))?;
    let ending = if file.format == PayoutFormat::Csv { "csv" } else { "xml" };
    console.download(&["payout-files", request.id()], &[], &format!("payouts-{}.{ending}", file.id)).await
}

pub(super) async fn signature(request: PageRequest) -> PageResult {
    request.require_staff(Permission::PayoutRelease)?;
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let file = console.lookup(|state, id| state.payout_file(id))?;
    console.download(&["payout-files", request.id(), "signature"], &[], &format!("payouts-{}.sig", file.id)).await
}
