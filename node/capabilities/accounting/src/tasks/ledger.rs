//! The forms of the general ledger: manual journal entries and the chart of accounts (accounting 7.4).

use mpss_domain::accounting::general_ledger::chart::is_valid_code;
use mpss_domain::accounting::general_ledger::entries::LINES_MAX;
use mpss_domain::staff::Permission;
use mpss_domain::{LedgerAccount, Refusal, State};
use mpss_pages::builder::Cell;
use mpss_pages::form::Fields;
use mpss_pages::layout::FormError;
use mpss_pages::task::{Options, Scope, Task, input};
use serde_json::{Value, json};

use super::{invalid, read};
use crate::pages::days::account_label;

pub(super) fn entry() -> Task {
    let own = accounts(|_| LedgerAccount::OWN.iter().map(ToString::to_string).collect());
    let line = [
        input::choice("account", "科目", "Account", own),
        input::yuan("debit_fen", "借方金额", "Debit").blank("", ""),
        input::yuan("credit_fen", "贷方金额", "Credit").blank("", ""),
    ];
    let lines = input::rows("lines", "分录", "Line", line).at_least(2).hint(
        "每条分录只填借方或贷方，借贷合计须相等。",
        "Each line has a debit or a credit. Their totals must be equal.",
    );
    Task::new("post_journal_entry", "录入手工凭证", "New journal entry")
        .intro(
            "凭证于复核通过当日入账。客户资金、往来及备付金科目不得手工记账。",
            "An entry is posted on the day of its approval. Client, counterparty and custody accounts take no manual entries.",
        )
        .inputs([input::text("memo", "摘要", "Memo"), lines])
        .finish(check_lines)
}

fn check_lines(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    let lang = scope.lang;
    let sides = |line: &Value| ["debit_fen", "credit_fen"].map(|side| i128::from(line[side].as_i64().unwrap_or(0)));
    let lines: Vec<_> = body["lines"].as_array().into_iter().flatten().map(sides).collect();
    if lines.len() > LINES_MAX {
        return Err(invalid(
            "lines",
            &lang.t(format!("最多 {LINES_MAX} 条分录。"), format!("Enter at most {LINES_MAX} lines.")),
        ));
    }
    if let Some((_, number)) = lines.iter().zip(1_usize..).find(|([debit, credit], _)| (*debit == 0) == (*credit == 0))
    {
        let text = lang.t(
            format!("第 {number} 条分录须填写借方金额或贷方金额，且只填一项。"),
            format!("Line {number} needs either a debit or a credit."),
        );
        return Err(invalid("lines", &text));
    }
    let totals = [0, 1].map(|side| lines.iter().map(|line| line[side]).sum::<i128>());
    if totals[0] != totals[1] {
        let [debits, credits] = totals.map(|fen| Cell::fen(fen).plain_text());
        let text = lang.t(
            format!("借贷不平：借方合计 {debits}，贷方合计 {credits}。"),
            format!("The debits are {debits}, but the credits are {credits}."),
        );
        return Err(FormError::new("lines", &text, Refusal::JournalEntryUnbalanced.code()));
    }
    Ok(())
}

pub(super) fn reversal() -> Task {
    let entries = Options::new(|scope| {
        let entries = read(scope, |state| {
            let open = state.journal_entries().filter(|row| row.reverses.is_none() && row.reversal.is_none());
            Some(open.map(|row| (row.id.to_string(), format!("{} · {}", row.at.business_day(), row.memo))).collect())
        });
        entries.unwrap_or_default()
    });
    Task::new("reverse_journal_entry", "冲销手工凭证", "Reverse a journal entry")
        .button("申请冲销", "Request reversal")
        .subject(input::choice("id", "原凭证", "Entry", entries))
        .intro("复核通过后作反向分录。", "After approval, a reversing entry is posted.")
        .inputs([input::text("memo", "冲销原因", "Reason")])
}

pub(super) fn chart_row() -> Task {
    let all = accounts(|state| state.chart().into_iter().map(|row| row.account).collect());
    let code = input::text("ledger_code", "科目编码", "Code").local();
    Task::new("set_chart_of_accounts", "修改科目编码与名称", "Edit an account's code and name")
        .subject(input::choice("account", "平台科目", "Ledger account", all).local())
        .intro(
            "请填写公司财务系统中的编码和名称。此后导出的凭证都使用新的值，以往期间的也不例外。",
            "Enter those of the company's books. All later exports use them, also of past periods.",
        )
        .edits_state(Permission::AccountingRead, current_row)
        .inputs([code, input::text("ledger_name", "科目名称", "Name").chars_max(64).local()])
        .finish(write_row)
}

fn current_row(state: &State, link: &Fields) -> Option<Value> {
    let account = link.get("account");
    let row = state.is_ledger_account(account).then(|| state.chart_account(account))?;
    Some(json!({ "ledger_code": row.code, "ledger_name": row.name }))
}

fn write_row(body: &mut Value, scope: &Scope<'_>) -> Result<(), FormError> {
    if !body["ledger_code"].as_str().is_some_and(is_valid_code) {
        let text = scope.lang.t(
            "请用 1 至 32 位数字、大写字母、“.”或“-”，以数字或字母开头。",
            "Use 1 to 32 digits, capitals, “.” or “-”, beginning with a digit or a capital.",
        );
        return Err(invalid("ledger_code", text));
    }
    *body = json!({ "accounts": [{ "account": body["account"], "code": body["ledger_code"], "name": body["ledger_name"] }] });
    Ok(())
}

/// Returns the ledger accounts with these `names`.
fn accounts(names: fn(&State) -> Vec<String>) -> Options {
    let list = Options::new(move |scope| {
        let labelled = read(scope, |state| {
            let option = |name: String| (name.clone(), account_label(state, scope.request, &name));
            Some(names(state).into_iter().map(option).collect())
        });
        labelled.unwrap_or_default()
    });
    list.labelled_by(|scope, name| read(scope, |state| Some(account_label(state, scope.request, name))))
}
