//! The rules that open risk cases, with their thresholds, hits and false-alarm rates.

use mpss_client::compliance::risk::{self, RiskRuleInfo};
use mpss_domain::policy::{PolicyKey, PolicyValue};
use mpss_domain::staff::Permission;
use mpss_pages::builder::{Cell, Chart, PageBuilder, Series, Table, Tone, Unit};
use mpss_pages::labelled::Labelled;
use mpss_pages::lang::Lang;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{BACKTESTS, POLICIES, RISK_CASES, RISK_RULES};
use mpss_values::RiskCaseStatus;

/// Pages show durations in minutes; the policy has them in ms.
pub(crate) const MINUTE_MS: i64 = 60_000;

/// The key of each threshold, and its Chinese and English name.
pub(crate) const THRESHOLDS: [(&str, &str, &str); 20] = [
    ("risk.structuring.debits", "最少笔数", "Minimum debits"),
    ("risk.structuring.window_ms", "时间窗口（分钟）", "Window (min)"),
    ("risk.structuring.percent", "单笔占限额（%）", "Share of the limit (%)"),
    ("risk.pass_through.amount", "最低转入金额（元）", "Minimum received (yuan)"),
    ("risk.pass_through.payers", "最少付款人数", "Minimum payers"),
    ("risk.pass_through.window_ms", "时间窗口（分钟）", "Window (min)"),
    ("risk.pass_through.out_percent", "转出比例（%）", "Share that leaves (%)"),
    ("risk.pass_through.out_ms", "转出时限（分钟）", "Leaves within (min)"),
    ("risk.many_to_one.payers", "最少付款人数", "Minimum payers"),
    ("risk.many_to_one.window_ms", "时间窗口（分钟）", "Window (min)"),
    ("risk.merchant_refunds.refunds", "最少退款笔数", "Minimum refunds"),
    ("risk.merchant_refunds.days", "统计天数", "Days"),
    ("risk.merchant_refunds.percent", "退款占订单（%）", "Share of the orders (%)"),
    ("risk.merchant_spike.amount", "最低日销售额（元）", "Minimum sales of a day (yuan)"),
    ("risk.merchant_spike.factor", "日均的倍数", "Multiple of the average"),
    ("risk.merchant_spike.average_days", "日均统计天数", "Days in the average"),
    ("risk.merchant_spike.history_days", "最少入网天数", "Minimum days since admission"),
    ("risk.fake_trade.orders", "最少同额订单数", "Minimum equal orders"),
    ("risk.fake_trade.buyers", "最多买家数", "Maximum buyers"),
    ("risk.fake_trade.window_ms", "时间窗口（分钟）", "Window (min)"),
];

pub(crate) fn pages() -> Vec<Page> {
    vec![Page::at(RISK_RULES).get(show)]
}

/// Returns the key, the name and the value in `keys` of each threshold of a pattern.
pub(crate) fn thresholds(lang: Lang, pattern: &str, keys: &[PolicyKey]) -> Vec<(&'static str, &'static str, String)> {
    let own = THRESHOLDS.into_iter().filter(|(key, ..)| key.split('.').nth(1) == Some(pattern));
    own.map(|(key, zh, en)| (key, lang.t(zh, en), value(key, keys))).collect()
}

/// Returns the value of a threshold as pages show it.
pub(crate) fn value(key: &str, keys: &[PolicyKey]) -> String {
    match keys.iter().find(|row| row.key == key).map(|row| &row.value) {
        Some(PolicyValue::Number(ms)) if key.ends_with("_ms") => (ms / MINUTE_MS).to_string(),
        other => other.map(PolicyValue::plain).unwrap_or_default(),
    }
}

/// Returns the thresholds of a pattern in one line.
pub(crate) fn describe(lang: Lang, pattern: &str, keys: &[PolicyKey]) -> String {
    let parts = thresholds(lang, pattern, keys).into_iter().map(|(_, name, value)| format!("{name} {value}"));
    parts.collect::<Vec<_>>().join(" · ")
}

pub(crate) fn add_disabled_note(page: &mut PageBuilder<'_>) {
    page.note(page.layout.lang.t(
        "可疑交易监测尚未启用。可先回测，再请运维人员在“策略”中启用。",
        "Transaction monitoring is off. Run a backtest first, and then have an operator turn it on under Policies.",
    ));
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RiskCaseRead)?;
    let (lang, found) = (request.lang, request.or_error_page(request.api().call(risk::risk_rules()).await)?);
    let policies = request.policies(|policies| policies.all());
    let mut page = PageBuilder::named(&request, RISK_RULES);
    if request.can(Permission::RiskBacktest) {
        page.button(lang.t("试用其他阈值", "Try other thresholds"), BACKTESTS);
    }
    page.quiet_button(lang.t("查看策略", "See the policy"), format!("{POLICIES}/subscriber-rules"));
    if !policies.compliance.risk.enabled {
        add_disabled_note(&mut page);
    }
    page.heading(lang.t("各规则的风险事件", "Cases by rule"));
    page.chart(chart(lang, &found.rules));
    let keys = policies.keys();
    let rows = found.rules.iter().map(|rule| {
        let cases = |view: &str| format!("{RISK_CASES}?pattern={}&view={view}", rule.pattern);
        let rate = |percent: u64| Cell::count(format!("{percent}%")).share(percent.into(), 100);
        [
            Cell::text(rule.pattern.label(lang)).link(cases("all")).caption(describe(lang, rule.pattern.name(), &keys)),
            match rule.is_enabled {
                true => Cell::badge(lang.t("已启用", "On"), Tone::Good),
                false => Cell::badge(lang.t("未启用", "Off"), Tone::Plain),
            },
            Cell::count(rule.hits),
            Cell::count(rule.open).link(cases("open")),
            Cell::count(rule.confirmed + rule.reported),
            Cell::count(rule.false_alarms),
            rule.false_alarm_percent.map_or_else(|| Cell::count("—"), rate),
        ]
    });
    let headings = lang.t(
        ["规则", "状态", "命中次数", "待认定", "已确认或报告", "误报", "误报率"],
        ["Rule", "Status", "Hits", "Open", "Confirmed or reported", "False alarms", "False-alarm rate"],
    );
    page.table(Table::new(headings).with_rows(rows));
    page.hint(lang.t(
        "误报率是误报在已认定事件中的占比。同一对象在认定前再次命中，不另生成事件。",
        "The rate is the share of false alarms among the decided cases. Further hits before a decision open no new case.",
    ));
    if let Some(at) = &found.checked_until {
        page.facts(vec![(lang.t("交易已监测至", "Transactions checked until"), Cell::time(at))]);
    }
    Ok(page.render(None))
}

fn chart(lang: Lang, rules: &[RiskRuleInfo]) -> Chart {
    let series = |status: RiskCaseStatus, count: fn(&RiskRuleInfo) -> u64| -> Series {
        (status.label(lang).to_owned(), rules.iter().map(|rule| Some(count(rule).into())).collect())
    };
    let bars = [
        series(RiskCaseStatus::Reported, |rule| rule.reported),
        series(RiskCaseStatus::Confirmed, |rule| rule.confirmed),
        series(RiskCaseStatus::FalseAlarm, |rule| rule.false_alarms),
        series(RiskCaseStatus::Open, |rule| rule.open),
    ];
    let labels: Vec<String> = rules.iter().map(|rule| rule.pattern.label(lang).to_owned()).collect();
    Chart::new(lang, Unit::Count, (lang.t("规则", "Rule"), &labels), &bars, None)
}

#[cfg(test)]
mod tests {
    use mpss_domain::policy::Policies;

    use super::*;

    #[test]
    fn thresholds_are_all_figures_of_the_patterns() {
        let keys = Policies::default().keys();
        let is_threshold = |key: &&str| key.starts_with("risk.") && key.split('.').count() == 3;
        let figures = keys.iter().map(|row| row.key.as_str()).filter(is_threshold);
        let figures: Vec<_> = figures.filter(|key| !key.ends_with(".enabled")).collect();
        assert_eq!(figures, THRESHOLDS.map(|(key, ..)| key));
    }
}
