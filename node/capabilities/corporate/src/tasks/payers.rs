//! Payer accounts and their collections. A prepayment has a page of its own, which first shows its bonus.

use mpss_domain::corporate::payers::PayerStatus;
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::task::input::{Input, choice, month, text, yuan};
use mpss_pages::task::{Options, Scope, Task};

use super::{of_customer, read_customer};

pub(super) fn tasks() -> Vec<Task> {
    vec![
        of_customer("open_payer_account", "开立付费账户", "Open a payer account")
            .intro(
                "一个付费账户为一批成员（如一个部门）付费，单独出对账单、单独托收。超出限额或信用额度的话费由成员自付，请留有余量。",
                "A payer account pays for a set of members, such as a department, and has its own statement and collection. A bill beyond either limit is left to its member, so allow for growth.",
            )
            .inputs(terms()),
        of_payer("change_payer_account", "修改限额与名称", "Change the limits or the name")
            .intro(
                "限额低于已用金额的，此后不再代付，已代付的不受影响。",
                "A limit below what is already used stops further coverage, and recalls nothing.",
            )
            .edits()
            .inputs(terms()),
        of_payer("close_payer_account", "注销付费账户", "Close the payer account").preface(add_funds).warning(
            "须先结清费用并移除全部成员。复核通过后，预存款退回银行账户，预存优惠作废。",
            "Nothing may be due, and no members may remain. On approval, prepaid money is returned and bonuses end.",
        ),
        of_payer("retry_collection", "重新托收", "Collect again")
            .subject(month("cycle", "账期", "Cycle"))
            .submit("重新托收", "Collect again")
            .done("已重新发起托收，结果见托收记录。", "The debit was sent to the bank. See Collections for its result."),
    ]
}

/// Returns the choice among the payer accounts of the link's customer that are not closed.
pub(super) fn payer(name: &str) -> Input {
    let list = |scope: &Scope<'_>| {
        let open = read_customer(scope, Permission::CorporateRead, |state, customer| {
            let open = state.payers_of(customer.id).filter(|payer| payer.status != PayerStatus::Closed);
            Some(open.map(|payer| (payer.id.to_string(), payer.name.clone())).collect())
        });
        open.unwrap_or_default()
    };
    let name_of = |scope: &Scope<'_>, id: &str| {
        read_customer(scope, Permission::CorporateRead, |state, customer| {
            Some(state.payer_of(customer.id, id.parse().ok()?).ok()?.name.clone())
        })
    };
    choice(name, "付费账户", "Payer account", Options::new(list).labelled_by(name_of))
}

fn of_payer(operation: &'static str, zh: &str, en: &str) -> Task {
    of_customer(operation, zh, en).subject(payer("payer"))
}

fn terms() -> [Input; 3] {
    [
        text("name", "付费账户名称", "Name of the payer account")
            .hint("如“研发部”，将出现在发给客户的短信中。", "Such as that of a department. SMS messages quote it."),
        yuan("monthly_limit", "每月代付限额", "Monthly limit").hint(
            "全部成员一个月的话费最多代付多少。",
            "The most that is covered of one month's bills of all members.",
        ),
        yuan("credit_line", "信用额度", "Credit line")
            .hint("最多可欠多少。只用预存款的，填 0。", "The most that it may owe. Enter 0 if it is only prepaid."),
    ]
}

/// Adds what stands in the way of a closure, and the money that it returns or cancels.
fn add_funds(page: &mut PageBuilder<'_>, scope: &Scope<'_>) {
    let lang = scope.lang;
    let facts = read_customer(scope, Permission::CorporateRead, |state, customer| {
        let payer = state.payer_of(customer.id, scope.link.get("payer").parse().ok()?).ok()?;
        let funds = state.available_funds(payer);
        Some(vec![
            (lang.t("成员及产品", "Members and products"), Cell::text(state.covered_count(payer.id))),
            (lang.t("应付金额", "Amount due"), Cell::yuan(state.payer_debt(payer.id))),
            (lang.t("预存款", "Prepaid money"), Cell::yuan(funds.prepaid)),
            (lang.t("预存优惠", "Bonuses"), Cell::yuan(funds.bonus)),
        ])
    });
    page.facts(facts.unwrap_or_default());
}
