//! Pages for agreements, fee plans and payout accounts (accounting 4.1 and 5.1).

use std::collections::BTreeSet;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::fees::{FeePlan, FeeRule, RefundFee};
use mpss_domain::accounting::terms::{Agreement, Period, SettleTerms};
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, Money, SpId, State};
use mpss_pages::builder::{Cell, Form, PageBuilder, ROWS, Table};
use mpss_pages::console::Console;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{AGREEMENTS, POLICIES};
use mpss_pages::terms::{add_comparison, per_cent, quantity, quantity_label};
use mpss_values::Application;
use serde_json::Value;

/// The topics of the policy that belong to accounting.
const POLICY_TOPICS: [(&str, &str, &str); 5] = [
    ("standard-fees", "标准费率", "Standard fees"),
    ("calendar", "节假日与调休", "Bank calendar"),
    ("tax", "增值税与发票", "VAT and invoices"),
    ("custody", "备付金账户", "Custody accounts"),
    ("exposure", "欠款上限与省际清算", "Exposure and netting"),
];

/// Returns the label of a field that no task declares, falling back to its API name.
pub fn name(console: &Console<'_>, field: &str) -> Cell {
    Cell::text(quantity_label(console.lang, field))
}

/// Formats a field's value as an amount, a percentage, a duration, a size, or yes or no.
pub fn value(console: &Console<'_>, field: &str, value: &str) -> Cell {
    let word = value.parse().ok().map(|yes: bool| if yes { console.t("是", "Yes") } else { console.t("否", "No") });
    match value.parse() {
        Ok(fen) if field.ends_with("_fen") => Cell::fen(fen),
        Ok(ppm) if field.ends_with("ppm") => Cell::text(per_cent(ppm)),
        _ => Cell::text(quantity(console.lang, field, value).as_deref().or(word).unwrap_or(value)),
    }
}

fn refund_fee(console: &Console<'_>, fee: RefundFee) -> &'static str {
    if fee == RefundFee::Returned {
        console.t("按比例退还", "Returned pro rata")
    } else {
        console.t("不退还", "Not returned")
    }
}

/// Formats one version of the payout account of `payee`, with the number masked.
pub(super) fn account(state: &State, payee: &Counterparty, version: u32) -> Option<String> {
    let (holder, account) = state.payout_account(payee, version)?;
    Some(format!("{holder} · {} ****{}", account.bank, account.last_four))
}

/// Formats the account that `payee` is paid into now, with the number masked.
pub(crate) fn current_account(state: &State, payee: &Counterparty) -> Option<String> {
    account(state, payee, state.payout_account_version(payee))
}

/// Returns `true` if an agreement with `party` has any effect.
pub(crate) const fn has_agreement(party: &Counterparty) -> bool {
    !party.is_one_off() && !party.is_corporate() && !matches!(party, Counterparty::OwnFunds)
}

/// Returns the first day after `day` on which the fees of a merchant change.
pub(crate) fn next_fee_change(state: &State, sp: SpId, day: BusinessDay) -> Option<BusinessDay> {
    let terms = |on| FeePlan { valid_from: day, ..state.fee_plan_draft(sp, on) }.to_terms_json();
    let starts = state.fee_plans(sp).iter().map(|plan| plan.valid_from);
    starts.filter(|start| *start > day && terms(*start) != terms(day)).min()
}

/// Returns the first day after `day` on which the terms of `party` change, including those that it inherits.
pub(crate) fn next_agreement_change(state: &State, party: &Counterparty, day: BusinessDay) -> Option<BusinessDay> {
    let terms =
        |on| state.agreement_on(party, on).map(|_| Agreement { valid_from: day, ..state.agreement_draft(party, on) });
    let class = party.class().map_or(&[][..], |class| state.agreement_versions(&class));
    let starts = state.agreement_versions(party).iter().chain(class).map(|terms| terms.valid_from);
    starts.filter(|start| *start > day && terms(*start) != terms(day)).min()
}

/// Returns the settlement period of `terms`, above the end and the due date of the one that contains `day`.
pub(super) fn next_payment(console: &Console<'_>, terms: &SettleTerms, day: BusinessDay) -> Cell {
    let end = terms.period.end_of(day);
    let due = console.state.accounting_policy().pay_day(terms, day);
    let weekday = weekday(console, due.weekday());
    Cell::text(period(console, terms)).caption(console.t(
        format!("下一期 {end} 截止，{due}（周{weekday}）付款"),
        format!("The next period ends on {end}, and is paid on {weekday} {due}"),
    ))
}

fn weekday(console: &Console<'_>, number: u8) -> &'static str {
    let names =
        console.t(["一", "二", "三", "四", "五", "六", "日"], ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"]);
    names[usize::from(number.clamp(1, 7)) - 1]
}

/// Says that a value is `new` from `day`.
fn scheduled(console: &Console<'_>, day: BusinessDay, new: &str) -> String {
    console.t(format!("{day} 起：{new}"), format!("From {day}: {new}"))
}

/// Returns the settlement period and the payment terms in a few words.
fn period(console: &Console<'_>, terms: &SettleTerms) -> String {
    let days = terms.delay_days;
    match terms.period {
        Period::Daily => console.t(format!("按日，T+{days}"), format!("Daily, T+{days}")),
        Period::Weekly(day) => {
            let day = weekday(console, day);
            console.t(format!("按周（周{day}截止），T+{days}"), format!("Weekly to {day}, T+{days}"))
        }
        Period::Monthly(day) => {
            console.t(format!("按月（{day} 日截止），T+{days}"), format!("Monthly to day {day}, T+{days}"))
        }
    }
}

/// Returns today's general fee of a merchant, or the agreed fee of a channel.
fn main_rate(console: &Console<'_>, party: &Counterparty, terms: Option<&Agreement>) -> Cell {
    let Counterparty::Sp(sp) = party else {
        return Cell::maybe(terms.and_then(|terms| Some(per_cent(terms.channel_fees.as_ref()?.tariff.ppm.into()))));
    };
    let summary = |day| {
        let plan = console.state.fee_plan_draft(*sp, day);
        let (general, others): (Vec<_>, Vec<_>) =
            plan.rules.iter().partition(|rule| rule.product.is_none() && rule.application.is_none());
        let rate = match general.first() {
            Some(rule) if !rule.tiers.is_empty() => console.t("阶梯费率", "Tiered").to_owned(),
            rule => per_cent(rule.map_or(0, |rule| rule.ppm.into())),
        };
        (rate, !others.is_empty())
    };
    let (rate, has_others) = summary(console.today());
    let next = next_fee_change(&console.state, *sp, console.today()).map(|day| {
        let (new, _) = summary(day);
        scheduled(console, day, if new == rate { console.t("其他收费项目变更", "other fees change") } else { &new })
    });
    let others = has_others.then(|| console.t("另有单独费率", "with separate fees").to_owned());
    Cell::text(rate).caption(others.into_iter().chain(next).collect::<Vec<_>>().join(" · "))
}

/// Returns the settlement period of `terms`, above their next change.
fn listed_period(console: &Console<'_>, party: &Counterparty, terms: &Agreement) -> Cell {
    let current = period(console, &terms.settle);
    let next = next_agreement_change(&console.state, party, console.today()).map(|day| {
        let new = period(console, &console.state.terms_on(party, day).settle);
        scheduled(console, day, if new == current { console.t("其他条款变更", "other terms change") } else { &new })
    });
    Cell::text(if party.is_custody() { "" } else { &current }).caption(next.unwrap_or_default())
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let state = &console.state;
    let mut page = console.nav_page(AGREEMENTS);
    if let Some((_, link)) = request.task_link("set_agreement", AGREEMENTS, &[]) {
        page.button(console.t("签订或修改协议", "Make or edit an agreement"), link);
    }
    page.hint(console.t(
        "点击签约方，可查看和修改其协议、费率和收款账户。变更经他人复核后生效。",
        "Open a counterparty for its agreement, fees and payout account. A change takes effect once another user approves it.",
    ));
    // Without these two, nothing is settled or paid.
    let mut parties = BTreeSet::from([Counterparty::EverySp, Counterparty::Custody]);
    parties.extend(state.agreements().map(|terms| terms.counterparty.clone()));
    parties.extend(state.parties().map(|party| party.counterparty.clone()).filter(Counterparty::is_channel));
    parties.retain(|party| !matches!(party, Counterparty::Sp(_)));
    let mut parties: Vec<_> = parties.into_iter().chain(state.sps().map(|sp| Counterparty::Sp(sp.id))).collect();
    if parties.len() > ROWS || request.query.non_empty("q").is_some() {
        page.form(Form::search(&request, AGREEMENTS, console.t("名称或编号", "Name or ID")));
        parties.retain(|party| request.matches_search(&[&console.party(party), &party.to_string()]));
    }
    let table = Table::new(console.t(
        ["签约方", "协议生效日期", "费率", "结算周期", "复核起点金额"],
        ["Counterparty", "Valid from", "Rate", "Settlement period", "Approval threshold"],
    ));
    let table = page.listing(table, parties, |party| {
        let terms = state.agreement_on(&party, console.today()).or(state.agreement_versions(&party).last());
        let since = terms.map_or_else(
            || Cell::text(console.t("未签协议", "No agreement")),
            |terms| {
                let origin =
                    if terms.counterparty == party { "" } else { console.t("通用协议", "default agreement") };
                Cell::day(terms.valid_from).caption(origin)
            },
        );
        [
            console.party_at(AGREEMENTS, &party),
            since,
            main_rate(&console, &party, terms),
            terms.map(|terms| listed_period(&console, &party, terms)).unwrap_or_default(),
            terms.map(|terms| Cell::yuan(terms.approval_from)).unwrap_or_default(),
        ]
    });
    page.table_or(table, console.t("没有符合条件的签约方。", "No matching counterparties."));
    page.heading(console.t("账务策略", "Accounting policy"));
    let topics = POLICY_TOPICS.map(|(id, zh, en)| Cell::text(console.t(zh, en)).link(format!("{POLICIES}/{id}")));
    page.links(topics.into());
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let state = &console.state;
    let party =
        console.lookup(|state, party: Counterparty| state.check_counterparty(&party).is_ok().then_some(party))?;
    let here = format!("{AGREEMENTS}/{}", mpss_http::percent::encoded(request.id()));
    let mut page = console.page(&format!("{} · {}", console.t("协议", "Agreement"), console.party(&party)), &here);
    let subject = [("counterparty", request.id())];
    if has_agreement(&party) {
        page.task_buttons(&["set_agreement"], &subject);
    }
    if let Counterparty::Sp(sp) = party {
        page.task_buttons(&["set_fee_plan"], &[("id", &sp.to_string())]);
    }
    if party.settlement_account().is_some() {
        page.task_buttons(&["set_payout_account"], &subject);
        let account = current_account(state, &party).unwrap_or_else(|| console.t("未设置", "Not set").to_owned());
        page.facts(vec![(console.t("收款账户", "Payout account"), Cell::text(account))]);
    }
    if let Counterparty::Sp(sp) = party {
        add_fee_plans(&console, &mut page, sp);
    }
    if has_agreement(&party) {
        add_agreements(&console, &mut page, &party);
    }
    if let Counterparty::Sp(sp) = party {
        let plans: Vec<(u64, Value)> = (1_u64..).zip(state.fee_plans(sp).iter().map(FeePlan::to_terms_json)).collect();
        add_comparison(&mut page, &plans, Some("set_fee_plan"));
    }
    Ok(page.render(None))
}

/// Adds today's terms, and what changes in each later agreement.
fn add_agreements(console: &Console<'_>, page: &mut PageBuilder<'_>, party: &Counterparty) {
    let Console { request, state, .. } = console;
    let current = state.agreement_on(party, console.today());
    let mut earlier = current.map(Agreement::to_json).unwrap_or_default();
    page.heading(console.t("现行协议", "Current agreement"));
    match current {
        Some(terms) => {
            let class = (terms.counterparty != *party).then(|| console.party_at(AGREEMENTS, &terms.counterparty));
            let payment = party.is_settled().then(|| next_payment(console, &terms.settle, console.today()));
            page.facts(vec![
                (console.t("沿用通用协议", "Inherited from"), class.unwrap_or_default()),
                (console.t("生效日期", "Valid from"), Cell::day(terms.valid_from)),
                (console.t("结算安排", "Settlement"), payment.unwrap_or_default()),
            ]);
        }
        None => page.empty_state(console.t("未签协议。", "No agreement.")),
    }
    for (heading, table) in request.task_groups("set_agreement", &earlier) {
        page.section(heading, table);
    }
    let next = |day: &BusinessDay| next_agreement_change(state, party, *day);
    for from in std::iter::successors(next(&console.today()), next) {
        let later = state.terms_on(party, from).to_json();
        let headings = console.t(["此前", "此后"], ["Before", "After"]);
        let table = request.task_changes("set_agreement", [&for_display(&earlier), &for_display(&later)], headings);
        page.section(&console.t(format!("自 {from} 起的变更"), format!("Changes from {from}")), table);
        earlier = later;
    }
}

/// Removes the counterparty and the first day, which the headings name.
fn for_display(terms: &Value) -> Value {
    let mut terms = terms.clone();
    if let Some(fields) = terms.as_object_mut() {
        fields.remove("counterparty");
        fields.remove("valid_from");
    }
    terms
}

/// Adds a merchant's current and future fee plans.
pub fn add_fee_plans(console: &Console<'_>, page: &mut PageBuilder<'_>, sp: SpId) {
    page.heading(console.t("现行费率", "Current fees"));
    let standard = console.state.standard_fee_plan(sp);
    match console.state.fee_plan_on(sp, console.today()).or(standard.as_ref()) {
        Some(plan) => add_fee_plan(console, page, plan),
        None => page.empty_state(console.t("不收取手续费。", "No fees are charged.")),
    }
    let next = |day: &BusinessDay| next_fee_change(&console.state, sp, *day);
    for from in std::iter::successors(next(&console.today()), next) {
        page.heading(&console.t(format!("自 {from} 起的费率"), format!("Fees from {from}")));
        console.state.fee_plan_on(sp, from).into_iter().for_each(|plan| add_fee_plan(console, page, plan));
    }
}

fn add_fee_plan(console: &Console<'_>, page: &mut PageBuilder<'_>, plan: &FeePlan) {
    let mut table = Table::new([
        console.t("适用范围", "Applies to"),
        console.t("费率", "Rate"),
        console.t("每笔固定费用", "Fixed fee per order"),
        console.t("每笔最低", "Minimum fee"),
        console.t("每笔封顶", "Maximum fee"),
        console.t("退款时的手续费", "Fee on refunds"),
    ]);
    let amount = |fen: Option<Money>, none| fen.map_or_else(|| Cell::count(none), Cell::yuan);
    let unless_zero = |fen: Money| amount(Some(fen).filter(|fen| fen.is_positive()), console.t("无", "None"));
    for rule in &plan.rules {
        let product = rule
            .product
            .map(|id| console.state.product(id).map_or(id.to_string(), |product| product.terms().title.clone()));
        let application =
            rule.application.map(|application| Application::from(application).label(console.lang).to_owned());
        table.row([
            Cell::text(product.or(application).unwrap_or_else(|| console.t("全部商品", "All products").to_owned())),
            Cell::text(rate(console, rule)),
            unless_zero(rule.fixed),
            unless_zero(rule.min),
            amount(rule.max, console.t("不封顶", "None")),
            Cell::text(refund_fee(console, rule.refund_fee.unwrap_or(plan.refund_fee))),
        ]);
    }
    page.table_or(table, console.t("不收取手续费。", "No fees are charged."));
    if !plan.shares.is_empty() {
        let shares =
            plan.shares.iter().map(|(sp, ppm)| format!("{} {}", console.sp_name(*sp), per_cent((*ppm).into())));
        let shares = shares.collect::<Vec<_>>().join(" · ");
        page.hint(&console.t(format!("扣除手续费后分成：{shares}"), format!("Revenue shares after fees: {shares}")));
    }
}

fn rate(console: &Console<'_>, rule: &FeeRule) -> String {
    let tier = |upto: Option<Money>, rate: String| match upto.map(|upto| Cell::yuan(upto).plain_text()) {
        Some(upto) => console.t(format!("当月 {upto} 以内 {rate}"), format!("{rate} up to {upto} a month")),
        None => console.t(format!("超出部分 {rate}"), format!("{rate} beyond")),
    };
    let tiers: Vec<_> = rule.tiers.iter().map(|one| tier(one.upto, per_cent(one.ppm.into()))).collect();
    if tiers.is_empty() { per_cent(rule.ppm.into()) } else { tiers.join(console.t("；", "; ")) }
}
