//! Pages for agreements, fee plans, payout accounts and the accounting policy (accounting 4.1 and
//! 5.1).

use mpss_client::approvals::ApprovalChange;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::Resolution;
use mpss_domain::accounting::fees::{FeePlan, FeeRule, RefundFee};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::accounting::terms::{Authority, Period};
use mpss_domain::staff::Permission;
use mpss_domain::{Money, SpId};
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::console::Console;
use mpss_pages::field_labels;
use mpss_pages::labelled::Labelled;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::AGREEMENTS;
use mpss_pages::terms::{add_comparison, per_cent, quantity, quantity_label};
use mpss_values::Application;
use serde_json::Value;

/// Returns the label of a field, falling back to its API name.
pub fn name(console: &Console<'_>, field: &str) -> Cell {
    if let Some(class) = field.strip_prefix("auto.").and_then(Class::from_name) {
        return Cell::text(format!("{}{}", console.t("自动处理：", "Automatic: "), class.label(console.lang)));
    }
    Cell::text(quantity_label(console.lang, field))
}

/// Formats a field's value as an amount, a percentage, a duration, a size or a label.
pub fn value(console: &Console<'_>, field: &str, value: &str) -> Cell {
    let word = match (field, value) {
        (_, "true") => Some(console.t("是", "Yes")),
        (_, "false") => Some(console.t("否", "No")),
        ("settle.period", "daily") => Some(console.t("按日", "Daily")),
        ("settle.period", "weekly") => Some(console.t("按周", "Weekly")),
        ("settle.period", "monthly") => Some(console.t("按月", "Monthly")),
        _ if field.ends_with("sp_id") => {
            value.parse().ok().and_then(|sp| console.state.sp(sp)).map(|sp| sp.name.as_str())
        }
        ("authority", _) => Authority::from_name(value).map(|authority| authority.label(console.lang)),
        _ if field.ends_with("refund_fee") => RefundFee::from_name(value).map(|fee| refund_fee(console, fee)),
        _ if field.starts_with("auto.") => {
            Resolution::from_name(value).map(|resolution| resolution.label(console.lang))
        }
        _ => None,
    };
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

/// Formats one version of the payout account of `counterparty`, with the number masked.
pub(super) fn account(console: &Console<'_>, counterparty: &Counterparty, version: u32) -> Option<String> {
    let (holder, account) = console.state.payout_account(counterparty, version)?;
    Some(format!("{holder} · {} ****{}", account.bank, account.last_four))
}

/// Returns a table of the non-empty fields of `terms`.
fn fields(console: &Console<'_>, terms: &Value) -> Table {
    let mut all = ApprovalChange::between([&Value::Null, terms]);
    all.retain(|change| change.field != "counterparty");
    all.sort_by_key(|change| field_labels::position(&change.field));
    let mut table = Table::new([console.t("条款", "Term"), console.t("内容", "Value")]).side_by_side();
    all.iter()
        .for_each(|change| table.row([name(console, &change.field), value(console, &change.field, &change.after)]));
    table
}

pub(super) async fn list(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let mut page = console.nav_page(AGREEMENTS);
    page.operation_buttons(&["set_agreement", "set_accounting_policy", "set_layout"], &[]);
    page.hint(console.t(
        "点击签约方可查看其协议、费率和收款账户。变更经他人复核后生效。",
        "Open a counterparty for its agreement, fees and payout account. A change takes effect once another user approves it.",
    ));
    let sps = console.state.sps().map(|sp| Counterparty::Sp(sp.id));
    let agreed = console.state.agreements().map(|terms| terms.counterparty.clone());
    let table = Table::new([
        console.t("签约方", "Counterparty"),
        console.t("生效日期", "Valid from"),
        console.t("对账基准", "System of record"),
        console.t("结算周期", "Settlement period"),
        console.t("复核起点金额", "Approval threshold"),
    ]);
    let table = page.listing(
        table,
        agreed.filter(|counterparty| !matches!(counterparty, Counterparty::Sp(_))).chain(sps).collect(),
        |counterparty| {
            let terms = console
                .state
                .agreement_on(&counterparty, console.today())
                .or(console.state.agreement_versions(&counterparty).last());
            let none = || {
                [Cell::text(console.t("未签协议", "No agreement")), Cell::default(), Cell::default(), Cell::default()]
            };
            let cells = terms.map_or_else(none, |terms| {
                let days = terms.settle.delay_days;
                let period = match terms.settle.period {
                    Period::Daily => console.t(format!("按日，T+{days}"), format!("Daily, T+{days}")),
                    Period::Weekly(_) => console.t(format!("按周，T+{days}"), format!("Weekly, T+{days}")),
                    Period::Monthly(_) => console.t(format!("按月，T+{days}"), format!("Monthly, T+{days}")),
                };
                let class = if terms.counterparty == counterparty {
                    ""
                } else {
                    console.t("通用协议", "default agreement")
                };
                [
                    Cell::day(terms.valid_from).caption(class),
                    Cell::text(terms.authority.label(console.lang)),
                    Cell::text(period),
                    Cell::yuan(terms.approval_from),
                ]
            });
            [console.party_at(AGREEMENTS, &counterparty)].into_iter().chain(cells)
        },
    );
    page.table_or(table, console.t("暂无协议。", "No agreements yet."));
    // Full account numbers appear only in the payout file.
    let mut policy = console.state.accounting_policy().to_json();
    policy["custody_account"] = Value::Null;
    policy["additional_custody_accounts"] = Value::Null;
    page.section(console.t("账务策略", "Accounting policy"), fields(&console, &policy));
    Ok(page.render(None))
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let console = Console::open(&request, Permission::AccountingRead).await?;
    let (state, today) = (&console.state, console.today());
    let counterparty = console.lookup(|state, counterparty: Counterparty| {
        state.check_counterparty(&counterparty).is_ok().then_some(counterparty)
    })?;
    let here = format!("{AGREEMENTS}/{}", mpss_http::percent::encoded(request.id()));
    let mut page =
        console.page(&format!("{} · {}", console.t("协议", "Agreements"), console.party(&counterparty)), &here);
    page.operation_buttons(&["set_agreement"], &[("counterparty", request.id())]);
    match &counterparty {
        Counterparty::Sp(sp) => {
            page.operation_buttons(&["set_fee_plan", "set_sp_payout_account"], &[("id", &sp.to_string())])
        }
        _ => page.operation_buttons(&["set_payout_account"], &[("counterparty", request.id())]),
    }
    if let Some(account) = account(&console, &counterparty, state.payout_account_version(&counterparty)) {
        page.facts(vec![(console.t("收款账户", "Payout account"), Cell::text(account))]);
    }
    if let Counterparty::Sp(sp) = counterparty {
        add_fee_plans(&console, &mut page, sp);
        let plans: Vec<(u64, Value)> = (1_u64..).zip(state.fee_plans(sp).iter().map(FeePlan::to_json)).collect();
        add_comparison(&mut page, &plans, &[]);
    }
    page.heading(console.t("现行协议", "Current agreement"));
    let now = state.agreement_on(&counterparty, today).map(|terms| fields(&console, &terms.to_json()));
    page.table_or(now.unwrap_or_default(), console.t("未签协议。", "No agreement."));
    for terms in state.agreement_versions(&counterparty).iter().filter(|terms| terms.valid_from > today) {
        let from = terms.valid_from;
        page.section(
            &console.t(format!("自 {from} 起的协议"), format!("Agreement from {from}")),
            fields(&console, &terms.to_json()),
        );
    }
    Ok(page.render(None))
}

/// Adds a merchant's current and future fee plans.
pub fn add_fee_plans(console: &Console<'_>, page: &mut PageBuilder<'_>, sp: SpId) {
    page.heading(console.t("现行费率", "Current fees"));
    let standard = console.state.standard_fee_plan(sp);
    match console.state.fee_plan_on(sp, console.today()).or(standard.as_ref()) {
        Some(plan) => add_fee_plan(console, page, plan),
        None => page.empty_state(console.t("不收取手续费。", "No fees are charged.")),
    }
    let future_start_days =
        console.state.fee_plans(sp).iter().map(|plan| plan.valid_from).filter(|from| *from > console.today());
    // Of two plans with the same start date, the later one applies.
    for from in future_start_days.collect::<std::collections::BTreeSet<_>>() {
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
        console.t("退款手续费", "Fee on refunds"),
    ]);
    for rule in &plan.rules {
        let product = rule
            .product
            .map(|id| console.state.product(id).map_or(id.to_string(), |product| product.terms().title.clone()));
        let application =
            rule.application.map(|application| Application::from(application).label(console.lang).to_owned());
        table.row([
            Cell::text(product.or(application).unwrap_or_else(|| console.t("全部商品", "All products").to_owned())),
            Cell::text(rate(console, rule)),
            Cell::yuan_if_any(rule.fixed),
            Cell::yuan_if_any(rule.min),
            rule.max.map(Cell::yuan).unwrap_or_default(),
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
