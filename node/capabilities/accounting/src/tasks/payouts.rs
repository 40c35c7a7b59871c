//! The forms that name where money is paid: a payout account, the fee sweep, and the return of a stray receipt
//! (accounting 5.6, 5.7, 5.9).

use mpss_domain::State;
use mpss_domain::accounting::Counterparty;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::task::input::{self, Input};
use mpss_pages::task::{Scope, Task};

use super::read;
use crate::pages::agreements::current_account;
use crate::pickers::counterparties;

pub(super) fn account() -> Task {
    let payees = counterparties(|party| party.settlement_account().is_some());
    let holder = input::text("name", "户名", "Account holder").optional().hint(
        "不填则沿用现户名；首次设置时，商户和代理点默认为其名称。",
        "If empty, the holder stays. That of a merchant's or an agent's first account is its name.",
    );
    Task::new("set_payout_account", "修改收款账户", "Edit payout account")
        .subject(input::choice("counterparty", "收款方", "Payee", payees))
        // The current number is never shown.
        .replaces(|scope| {
            let payee = scope.link.get("counterparty").parse().ok()?;
            read(scope, |state| Some(state.payout_account_version(&payee).to_string()))
        })
        .preface(|page, scope| {
            let payee = scope.link.get("counterparty").parse().ok();
            let account = payee.and_then(|payee| read(scope, |state| current_account(state, &payee)));
            let account = account.unwrap_or_else(|| scope.lang.t("未设置", "Not set").to_owned());
            page.facts(vec![(scope.lang.t("现收款账户", "Current account"), Cell::text(account))]);
        })
        .intro(
            "请凭收款方的书面通知填写。复核通过后，此后生成的出款文件都付至新账户。",
            "Enter the account from the payee's written notice. After approval, new payout files pay into it.",
        )
        .inputs([holder])
        .inputs(bank_and_number())
}

fn bank_and_number() -> [Input; 2] {
    [
        input::text("bank", "开户行", "Bank").hint("银行名称或 12 位联行号。", "Its name, 12-digit CNAPS code or BIC."),
        input::secret("number", "账号", "Account number").rule("账号应为 8 至 32 位数字。", "Enter 8 to 32 digits."),
    ]
}

pub(super) fn sweep() -> Task {
    Task::new("sweep_fees", "申请结转手续费", "Request a fee sweep")
        .preface(|page, scope| {
            let lang = scope.lang;
            let facts = read(scope, |state| {
                let account = current_account(state, &Counterparty::OwnFunds);
                Some(vec![
                    (lang.t("可结转金额", "Available"), Cell::yuan(state.sweep_limits().available())),
                    (lang.t("自有资金账户", "Company account"), Cell::maybe(account)),
                ])
            });
            page.facts(facts.unwrap_or_default());
        })
        .intro(
            "复核通过后，该款项列入“结算”页的待出款。",
            "After approval, the amount is a pending payout under Settlements.",
        )
        .inputs([input::yuan("amount_fen", "结转金额", "Amount")])
}

pub(super) fn receipt_return() -> Task {
    Task::new("return_receipt", "误入款退回", "Return to sender")
        .intro(
            "非本公司款项应原路退回，请按银行回单填写汇款账户。经他人复核后，未认款金额转入待出款。",
            "If the money is not ours, enter the account that it came from, as shown on the bank's credit advice. Once another user approves, the unapplied amount is ready for a payout file.",
        )
        .preface(show_receipt)
        .inputs([input::hidden("id"), input::hidden("amount_fen"), input::text("name", "户名", "Account holder")])
        .inputs(bank_and_number())
        .inputs([input::text("note", "退回原因", "Reason")])
}

fn show_receipt(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    let lang = scope.lang;
    let facts = |state: &State| {
        let entry = state.statement_entry(scope.link.get("id").parse().ok()?)?;
        Some(vec![
            (lang.t("记账日", "Booked on"), Cell::day(entry.day)),
            (lang.t("摘要", "Text"), Cell::text(&entry.line.note)),
            (lang.t("退回金额", "Amount to return"), Cell::yuan(state.unapplied(entry.id))),
        ])
    };
    page.facts(read(scope, facts).unwrap_or_default());
}
