//! Describes accounting requests to their checker, with names instead of ids and amounts in yuan.

use std::collections::BTreeSet;

use mpss_client::approvals::{ApprovalChange, ApprovalResponse};
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::cash::StatementEntry;
use mpss_domain::accounting::cash::manual::ApplyCash;
use mpss_domain::accounting::reconciliation::ImportedFile;
use mpss_domain::accounting::settlement::Settlement;
use mpss_domain::command::{CancelDraw, CancelPayouts, ImportFile, InstructPayouts, ReleasePayouts, ReturnReceipt};
use mpss_domain::compliance::blocklist::Flow;
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, Command, LogTime, Money, SpId};
use mpss_pages::approval::Description;
use mpss_pages::builder::{Cell, Table};
use mpss_pages::console::Console;
use mpss_pages::routes::{ADJUSTMENTS, AGREEMENTS, CASH};
use mpss_values::Yuan;

use super::{adjustment, agreements, cash, days, payouts, statement};

/// Returns the time from which a request can no longer be approved because its fees would already apply.
pub fn deadline(console: &Console<'_>, approval: &ApprovalResponse) -> Option<LogTime> {
    let command = console.state.approval_request(approval.approval_id.value())?.command()?;
    if let Command::SetFeePlan(plan) = command { Some(plan.valid_from.start()) } else { None }
}

/// Returns `None` for a request that is not about accounting, or whose subject no longer exists.
pub fn describe(console: &Console<'_>, approval: &ApprovalResponse) -> Option<Description> {
    let state = &console.state;
    let Some(command) = state.approval_request(approval.approval_id.value())?.command() else {
        return pending_row(console, approval);
    };
    let about = |subject: Cell| Description { subject, ..Description::default() };
    // Two merchants may have similar names.
    let named = |party: &Counterparty| {
        let id = if let Counterparty::Sp(sp) = party { sp.to_string() } else { String::new() };
        about(console.party_at(AGREEMENTS, party).caption(id))
    };
    let titled = |zh: &'static str, en: &'static str| about(Cell::text(console.t(zh, en)));
    // The first day of the current terms is no term that changes.
    let dated = |party: &Counterparty, day: BusinessDay, next_change: &dyn Fn(BusinessDay) -> Option<BusinessDay>| {
        let remark =
            if day < console.today() { console.t("追溯适用于以往日期", "Also for past days") } else { "" };
        let mut facts = vec![(console.t("生效日期", "Valid from"), Cell::day(day).caption(remark))];
        let cancelled = std::iter::successors(next_change(day.max(console.today())), |from| next_change(*from));
        let days = cancelled.map(|from| from.to_string()).collect::<Vec<_>>().join(console.t("、", ", "));
        if !days.is_empty() {
            let text = console.t(format!("已排定自 {days} 起的变更"), format!("The changes scheduled from {days}"));
            facts.push((console.t("同时取消", "Also cancels"), Cell::text(text)));
        }
        Description { facts, covered: &["valid_from", "cancelled_days"], ..named(party) }
    };
    Some(match command {
        Command::SetAgreement(agreement) => {
            let party = &agreement.counterparty;
            let next_change = |day| agreements::next_agreement_change(state, party, day);
            let mut description = dated(party, agreement.valid_from, &next_change);
            if !party.is_custody() {
                let payment =
                    agreements::next_payment(console, &agreement.settle, agreement.valid_from.max(console.today()));
                description.facts.push((console.t("生效后的结算安排", "Settlement from then"), payment));
            }
            description
        }
        Command::SetFeePlan(plan) => {
            dated(&Counterparty::Sp(plan.sp), plan.valid_from, &|day| agreements::next_fee_change(state, plan.sp, day))
        }
        Command::SetPayoutAccount(account) => named(&account.counterparty),
        Command::SetAccountingPolicy(_) => titled("账务策略", "Accounting policy"),
        Command::SetChart(_) => titled("会计科目表", "Chart of accounts"),
        // The postings of the request are the lines.
        Command::PostJournalEntry(_) => {
            Description { covered: &["lines"], ..titled("手工凭证", "Manual journal entry") }
        }
        Command::ReverseJournalEntry(reversal) => {
            let original = Cell::text(&state.journal_entry(reversal.entry)?.memo).caption(reversal.entry);
            let facts = vec![(console.t("原凭证", "Reverses"), original)];
            Description { facts, covered: &[""], ..titled("冲销手工凭证", "Reversal of a manual journal entry") }
        }
        Command::SweepFees(sweep) => {
            let facts = vec![
                (console.t("金额", "Amount"), Cell::yuan(sweep.amount)),
                (console.t("自有资金账户", "Company account"), payout_account(console, &Counterparty::OwnFunds)),
            ];
            Description { facts, covered: &["account", "amount"], ..titled("手续费结转", "Fee sweep") }
        }
        Command::ApplyCash(command) => cash_application(console, &command)?,
        Command::ReturnReceipt(command) => receipt_return(console, approval, &command)?,
        Command::CancelDraw(command) => draw_cancellation(console, &command)?,
        Command::CancelPayouts(command) => cancellation(console, &command),
        Command::InstructPayouts(command) => instruction(console, &command),
        Command::ImportFile(command) => replacement(console, approval, &command),
        Command::ReleasePayouts(command) => release(console, &command),
        _ => return None,
    })
}

/// Returns the label, the current value and the proposed value of a change of terms.
pub fn changed_term(console: &Console<'_>, approval: &ApprovalResponse, change: &ApprovalChange) -> [Cell; 3] {
    let ApprovalChange { field, before, after } = change;
    let chart = |account: &str, label: &str| Cell::text(format!("{} · {label}", days::account(console, account)));
    let name = match field.rsplit_once('.').filter(|_| approval.about == ["chart-of-accounts"]) {
        Some((account, "code")) => chart(account, console.t("科目编码", "Code")),
        Some((account, "name")) => chart(account, console.t("科目名称", "Name")),
        Some((account, "class")) => chart(account, console.t("科目类别", "Class")),
        _ => agreements::name(console, field),
    };
    [name, agreements::value(console, field, before), agreements::value(console, field, after)]
}

/// Returns the new value of a change in an audit record, with names for its ledger accounts, allocations and
/// counterparties; `None` if the field has none.
pub fn recorded_value(console: &Console<'_>, action: &str, change: &ApprovalChange) -> Option<String> {
    let party = |word: &str| Some(console.party(&word.parse().ok()?));
    let each = |position: usize, name: &dyn Fn(&str) -> Option<String>| {
        let items: Vec<_> = change.after.split(", ").map(|item| with_name(item, position, name)).collect();
        items.join(console.t("、", ", "))
    };
    Some(match (Permission::from_name(action)?, change.field.as_str()) {
        (Permission::CashApply, "allocations" | "undone") => {
            each(0, &|word| Some(cash::label(console, &word.parse().ok()?)))
        }
        (Permission::CashApply, "statement_entry") => with_name(&change.after, 0, &party),
        (Permission::JournalPost, "lines") => each(0, &|word| Some(days::account(console, word))),
        (Permission::PayoutResume, "lost_payouts") => each(1, &party),
        _ => return None,
    })
}

/// Replaces the word at `position` of `text` with its name, if it has one.
fn with_name(text: &str, position: usize, name: &dyn Fn(&str) -> Option<String>) -> String {
    let named = |(index, word): (usize, &str)| {
        (index == position).then(|| name(word)).flatten().unwrap_or_else(|| word.to_owned())
    };
    text.split(' ').enumerate().map(named).collect::<Vec<_>>().join(" ")
}

/// Describes the adjustment or settlement that awaits this approval.
fn pending_row(console: &Console<'_>, approval: &ApprovalResponse) -> Option<Description> {
    let id = approval.about.first()?;
    match Permission::from_name(&approval.permission)? {
        Permission::RefundAdvance => held_refund(console, approval),
        Permission::ReconAdjust => {
            let row = console.state.adjustment(id.parse().ok()?)?;
            let subject = Cell::text(adjustment::title(console, row)).caption(approval.about.join(" · "));
            Some(Description {
                subject: subject.link(format!("{ADJUSTMENTS}/{id}")),
                facts: vec![
                    (console.t("金额", "Amount"), Cell::yuan(row.fen())),
                    (console.t("差错笔数", "Differences"), Cell::count(row.decisions.len())),
                    (console.t("原调账单", "Reverses"), Cell::maybe(row.reverses)),
                ],
                tables: Vec::new(),
                covered: &["amount", "differences", "resolutions", "reverses"],
            })
        }
        Permission::SettlementCreate => {
            let row = console.state.settlement(id.parse().ok()?)?;
            Some(Description {
                subject: statement::link(console, row),
                facts: vec![
                    (console.t("应付", "We pay"), Cell::yuan(row.payout)),
                    (console.t("应收", "We receive"), Cell::yuan_if_any(row.expected)),
                    (console.t("手续费", "Fees"), Cell::yuan(row.sums.fees)),
                ],
                tables: Vec::new(),
                covered: &["expected", "fees", "from_day", "payout", "upto_day"],
            })
        }
        _ => None,
    }
}

/// Describes a held refund.
fn held_refund(console: &Console<'_>, approval: &ApprovalResponse) -> Option<Description> {
    let [order, sp, ..] = approval.about.as_slice() else { return None };
    let amount: Yuan = approval.changes.iter().find(|change| change.field == "amount")?.after.parse().ok()?;
    let author = console.t("商户填写，未经核实", "The merchant; not verified");
    let facts = vec![
        (console.t("事由来源", "Source of the reason"), Cell::text(author)),
        (console.t("退款金额", "Refund"), Cell::yuan(amount)),
    ];
    merchant_return(console, sp.parse().ok()?, order, facts)
}

/// Describes the cancellation of a draw, which refunds the stakes regardless of the merchant's funds.
fn draw_cancellation(console: &Console<'_>, command: &CancelDraw) -> Option<Description> {
    let terms = console.state.product(command.product)?.terms();
    let draw = console.state.draw_record(command.product, command.draw)?;
    let status = if console.state.now() < draw.closes_at {
        console.t("投注中", "Open for bets")
    } else {
        console.t("已截止", "Closed")
    };
    let facts = vec![
        (console.t("期号", "Draw"), Cell::text(command.draw).caption(status)),
        (console.t("最多退还投注额", "Stakes to refund, at most"), Cell::yuan(draw.stakes)),
    ];
    merchant_return(console, terms.sp, &terms.title, facts)
}

/// Describes a return of a merchant's money: `facts`, then the merchant's current status and funds.
fn merchant_return(
    console: &Console<'_>,
    sp: SpId,
    caption: &str,
    mut facts: Vec<(&'static str, Cell)>,
) -> Option<Description> {
    let state = &console.state;
    // A merchant sees its own requests, and must not learn that it is listed.
    let is_staff = console.request.principal.as_ref().is_some_and(|user| !user.is_external());
    let status = if is_staff && (state.is_suspended_for_risk(sp) || state.sp_block(sp, Flow::Debit).is_some()) {
        let warning = console.t("已被列入黑名单或因风险暂停", "Blocklisted, or suspended for risk");
        let advice = console.t("批准前请先征询合规人员意见", "Consult a compliance officer before you approve");
        Cell::text(warning).highlighted(true).caption(advice)
    } else if state.sp(sp)?.suspended {
        Cell::text(console.t("已暂停", "Suspended")).highlighted(true)
    } else {
        Cell::text(console.t("正常", "Active"))
    };
    let debt = state.exposure(&Counterparty::Sp(sp));
    let balance = if debt.is_positive() {
        console.t("商户欠款", "Merchant's debt")
    } else {
        console.t("商户可用资金", "Merchant's funds")
    };
    facts.extend([
        (console.t("商户状态", "Merchant's status"), status),
        (balance, Cell::yuan(debt.abs())),
        (console.t("敞口限额", "Exposure limit"), Cell::yuan(state.exposure_limit(&Counterparty::Sp(sp))?)),
    ]);
    Some(Description {
        subject: Cell::text(console.sp_name(sp)).caption(caption),
        facts,
        tables: Vec::new(),
        covered: &["amount", "compliance_hold", "draw_id", "exposure", "exposure_limit", "stakes", "suspended"],
    })
}

/// Compares a custody statement with the one that it replaces.
fn replacement(console: &Console<'_>, approval: &ApprovalResponse, command: &ImportFile) -> Description {
    let row = |name: &str, file: &ImportedFile| {
        let (opening, closing) = file.balances.unwrap_or_default();
        [Cell::text(name), Cell::text(file.lines), Cell::yuan(opening), Cell::yuan(closing)]
    };
    let mut table = Table::new([
        console.t("版本", "Version"),
        console.t("笔数", "Entries"),
        console.t("期初余额", "Opening balance"),
        console.t("期末余额", "Closing balance"),
    ]);
    if let Some(current) = console.state.run_of(&command.counterparty, command.day).and_then(|run| run.file()) {
        table.row(row(console.t("现有", "Current"), current));
    }
    table.row(row(console.t("拟导入", "Proposed"), &command.file));
    let digest = approval.changes.iter().find(|change| change.field == "sha256").map(|change| &change.after);
    let advice = console.t("请与从银行取得的文件核对", "Compare it with a file that you have obtained from the bank");
    Description {
        subject: Cell::text(format!("{} · {}", console.party(&command.counterparty), command.day)),
        facts: vec![("SHA-256", Cell::maybe(digest).caption(advice))],
        tables: vec![(console.t("存管对账单", "Custody statement"), table)],
        covered: &["day", "sha256"],
    }
}

fn statement_entry(console: &Console<'_>, entry: &StatementEntry) -> Description {
    let subject = Cell::text(format!("{} · {}", console.party(&entry.custody), entry.day));
    Description {
        subject: subject.link(format!("{CASH}/{}", entry.id)),
        facts: vec![(console.t("银行流水", "Statement entry"), Cell::yuan(entry.amount).caption(&entry.line.note))],
        ..Description::default()
    }
}

fn receipt_return(console: &Console<'_>, approval: &ApprovalResponse, command: &ReturnReceipt) -> Option<Description> {
    let mut description = statement_entry(console, console.state.statement_entry(command.entry)?);
    let payee = &command.account;
    // The command has the full number only in encrypted form.
    let decrypted = approval.changes.iter().find(|change| change.field == "number");
    let number = decrypted.map_or_else(|| format!("****{}", payee.account.last_four), |change| change.after.clone());
    let advice = console.t("请与银行回单核对汇款账户", "Compare the account with the bank's credit advice");
    description.facts.extend([
        (console.t("误入款退回", "Return to sender"), Cell::yuan(command.amount)),
        (console.t("户名", "Account holder"), Cell::text(&payee.holder)),
        (console.t("开户行", "Bank"), Cell::text(&payee.account.bank)),
        (console.t("账号", "Account number"), Cell::text(number).caption(advice)),
    ]);
    Some(Description { covered: &["amount", "number", "return_to", "statement_entry"], ..description })
}

fn cash_application(console: &Console<'_>, command: &ApplyCash) -> Option<Description> {
    let entry = console.state.statement_entry(command.entry)?;
    let undone = if command.undo { cash::allocations(console, &entry.allocations) } else { Table::default() };
    Some(Description {
        tables: vec![
            (console.t("拟撤销的认款", "Allocations to undo"), undone),
            (console.t("拟新增的认款", "New allocations"), cash::allocations(console, &command.allocations)),
        ],
        covered: &["allocations", "statement_entry", "undone"],
        ..statement_entry(console, entry)
    })
}

fn payout_account(console: &Console<'_>, payee: &Counterparty) -> Cell {
    Cell::maybe(agreements::current_account(&console.state, payee))
}

/// Returns a table of payouts with their total. Each row has the payee, a value under `heading`, and the amount.
fn payout_table(console: &Console<'_>, heading: &str, rows: impl Iterator<Item = (Cell, Cell, Money)>) -> Table {
    let mut table = Table::new([console.t("收款方", "Payee"), heading, console.t("金额", "Amount")]);
    let mut total = 0_i128;
    for (payee, value, amount) in rows {
        table.row([payee, value, Cell::yuan(amount)]);
        total += i128::from(amount.as_fen());
    }
    table.total([Cell::text(console.t("合计", "Total")), Cell::default(), Cell::fen(total)]);
    table
}

fn cancellation(console: &Console<'_>, command: &CancelPayouts) -> Description {
    let rows = command.selected(&console.state).into_iter().map(|payout| {
        let payee = console.state.settlement(payout.settlement).map(|row| statement::link(console, row));
        (payee.unwrap_or_default(), Cell::text(format!("{:016}", payout.reference)), payout.amount)
    });
    let table = payout_table(console, console.t("出款参考号", "Payout reference"), rows);
    let file = Cell::text(console.t("出款文件", "Payout file")).caption(command.file);
    Description {
        subject: file.link(format!("{}/{}", payouts::PAYOUTS, command.file)),
        facts: Vec::new(),
        tables: vec![(
            console.t("拟撤销的出款（撤销后可重新出款）", "Payouts to cancel, which can then be paid again"),
            table,
        )],
        covered: &["amount", "cancelled", "settlements"],
    }
}

fn instruction(console: &Console<'_>, command: &InstructPayouts) -> Description {
    let ids: BTreeSet<_> = command.settlements.iter().copied().collect();
    let line =
        |row: &Settlement| (statement::link(console, row), payout_account(console, &row.counterparty), row.payout);
    let table = |is_repeated: bool| {
        let rows = ids.iter().filter_map(|id| console.state.settlement(*id));
        let rows = rows.filter(|row| row.payout_reference.is_some() == is_repeated);
        payout_table(console, console.t("收款账户", "Payout account"), rows.map(line))
    };
    Description {
        subject: Cell::text(console.t("生成出款文件", "New payout file")),
        facts: vec![(console.t("付款账户", "Paying account"), Cell::text(console.party(&command.from)))],
        tables: vec![
            (console.t("退票后重新出款", "Returned payouts to pay again"), table(true)),
            (console.t("其他出款", "Other payouts"), table(false)),
        ],
        covered: &["from", "repeated", "settlements"],
    }
}

fn release(console: &Console<'_>, command: &ReleasePayouts) -> Description {
    let rows = command.lost_payouts.iter().map(|lost| {
        let payee = console.party_at(AGREEMENTS, &lost.payee);
        (payee, Cell::text(format!("{:016}", lost.reference)), lost.amount)
    });
    let table = payout_table(console, console.t("出款参考号", "Payout reference"), rows);
    let waived: Vec<_> = command.days_without_statement.iter().map(ToString::to_string).collect();
    Description {
        subject: Cell::text(console.t("暂停的出款", "Held payouts")),
        facts: vec![(console.t("无对账单的日期", "Days without a statement"), Cell::text(waived.join(", ")))],
        tables: vec![(console.t("拟从应付款中扣除的丢失出款", "Lost payouts to deduct"), table)],
        covered: &["days_without_statement", "lost_payouts"],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_line_gets_a_name_only_at_its_position() {
        let name = |word: &str| (word == "custody").then(|| "Custody bank".to_owned());
        assert_eq!(with_name("custody 5.00 custody", 0, &name), "Custody bank 5.00 custody");
        assert_eq!(with_name("other 5.00", 0, &name), "other 5.00");
    }
}
