//! Backtests: the cases that other thresholds would have opened.

use mpss_api::ApiProblem;
use mpss_client::compliance::risk::{self, RiskBacktestRequest, RiskBacktestResponse};
use mpss_core::amount::parse_amount;
use mpss_domain::policy::{PolicyKey, PolicyType};
use mpss_domain::staff::Permission;
use mpss_domain::{BusinessDay, LogTime, State};
use mpss_http::{ErrorCode, Problem};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder, Table, Tone};
use mpss_pages::labelled::{Labelled, Selectable};
use mpss_pages::lang::Lang;
use mpss_pages::orders::in_language;
use mpss_pages::page::Page;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_pages::routes::{BACKTESTS, RISK_CASES};
use mpss_values::{BacktestStatus, RiskPattern};

use crate::pages::rules::{self, MINUTE_MS, THRESHOLDS};
use crate::pages::{cases, forms};

/// The length of the period that the form suggests, in days.
const DAYS: u32 = 30;

pub(crate) fn pages() -> Vec<Page> {
    vec![Page::at(BACKTESTS).get(list).post(start), Page::at("/compliance/backtests/{id}").get(show)]
}

/// Returns the keys of the active policy, with the thresholds of the backtest `number` if that is kept.
fn keys_of(request: &PageRequest, number: Option<u32>) -> Vec<PolicyKey> {
    let mut policies = request.policies(|policies| policies.all());
    let tested =
        |state: &State| Some(state.backtests().find(|row| Some(row.number) == number)?.thresholds.policy.clone());
    if let Some(risk) = request.read_local(Permission::BooksRead, tested) {
        policies.compliance.risk = risk;
    }
    policies.keys()
}

async fn list(request: PageRequest) -> PageResult {
    render_list(&request, None).await
}

async fn start(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RiskBacktest)?;
    match send(&request).await {
        Ok(number) => Ok(request.redirect(&format!("{BACKTESTS}/{number}"))),
        Err(problem) => render_list(&request, Some(&problem)).await,
    }
}

/// Starts a backtest with the submitted thresholds that differ from the active ones, and returns its number.
async fn send(request: &PageRequest) -> Result<u32, ApiProblem> {
    let form = &request.form;
    let active = keys_of(request, None);
    let mut policy_file = String::new();
    for (key, ..) in THRESHOLDS {
        let Some(text) = form.non_empty(key).filter(|text| *text != rules::value(key, &active)) else { continue };
        let value = match key.ends_with(".amount") {
            true => parse_amount(text).ok().map(|amount| format!("\"{amount}\"")),
            false => {
                let unit = if key.ends_with("_ms") { MINUTE_MS } else { 1 };
                text.parse::<u32>().ok().map(|number| (i64::from(number) * unit).to_string())
            }
        };
        let value = value.ok_or_else(|| {
            let problem =
                Problem::field(ErrorCode::InvalidValue, key, "a threshold is a number").in_chinese("请输入数字");
            out_of_range(key, &active, problem.into())
        })?;
        policy_file += &format!("{key} = {value}\n");
    }
    let body = RiskBacktestRequest { policy_file, from: form.get("from").into(), to: form.get("to").into() };
    let started = request.api().call(risk::start_backtest(&body).with_key(forms::key(request)?)).await;
    started.map(|receipt| receipt.number).map_err(|problem| {
        // The message of an invalid file names the key, which is also the name of its field.
        let key = THRESHOLDS.into_iter().map(|(key, ..)| key).find(|key| problem.detail.contains(key));
        match key {
            Some(key) => out_of_range(key, &active, problem),
            None => problem,
        }
    })
}

/// Restates the refusal of the threshold `key` with what is allowed, in the unit of its field.
fn out_of_range(key: &str, keys: &[PolicyKey], problem: ApiProblem) -> ApiProblem {
    let unit = if key.ends_with("_ms") { MINUTE_MS } else { 1 };
    let [min, max] = match keys.iter().find(|row| row.key == key).map(|row| &row.expected) {
        Some(PolicyType::Integer(min, max)) => [(min + unit - 1) / unit, max / unit].map(|bound| bound.to_string()),
        Some(PolicyType::Amount(min, max)) => [min, max].map(ToString::to_string),
        _ => return problem,
    };
    let (zh, en) = match key {
        "risk.merchant_spike.history_days" => ("，且不大于日均统计天数", ", and at most the days in the average"),
        "risk.fake_trade.buyers" => ("，且小于最少同额订单数", ", and less than the minimum of equal orders"),
        _ => ("", ""),
    };
    ApiProblem {
        detail: format!("Enter a number from {min} to {max}{en}."),
        detail_zh: format!("请填写 {min} 至 {max} 之间的数{zh}。"),
        field: Some(key.to_owned()),
        ..problem
    }
}

fn status(lang: Lang, backtest: &RiskBacktestResponse) -> Cell {
    match backtest.status {
        BacktestStatus::Done => Cell::badge(lang.t("已完成", "Done"), Tone::Good),
        BacktestStatus::Running => {
            Cell::badge(&format!("{} {}%", lang.t("进行中", "Running"), backtest.percent), Tone::Warn)
        }
        BacktestStatus::Failed => Cell::badge(lang.t("因程序错误失败", "Failed because of a bug"), Tone::Bad),
        _ => Cell::badge(lang.t("已被新的回测中止", "Stopped by a later backtest"), Tone::Plain),
    }
}

fn title(lang: Lang, number: u32) -> String {
    format!("{} {number}", lang.t("回测", "Backtest"))
}

fn period(backtest: &RiskBacktestResponse) -> Cell {
    Cell::text(format!("{} – {}", backtest.from, backtest.to))
}

async fn render_list(request: &PageRequest, problem: Option<&ApiProblem>) -> PageResult {
    request.require_staff(Permission::RiskCaseRead)?;
    let (lang, found) = (request.lang, request.or_error_page(request.api().call(risk::backtests()).await)?);
    let mut page = PageBuilder::named(request, BACKTESTS);
    page.hint(lang.t(
        "回测用其他阈值重新监测历史交易，不生成风险事件，也不改变策略。系统保留最近八次回测。",
        "A backtest checks past transactions with other thresholds. It opens no case and changes no policy. The latest eight are kept.",
    ));
    let rows = found.backtests.iter().map(|row| {
        [
            Cell::text(title(lang, row.number)).link(format!("{BACKTESTS}/{}", row.number)),
            period(row),
            status(lang, row),
        ]
    });
    let table = Table::new(lang.t(["回测", "期间", "状态"], ["Backtest", "Period", "Status"])).with_rows(rows);
    page.table_or(table, lang.t("尚未进行过回测。", "No backtests yet."));
    if request.can(Permission::RiskBacktest) {
        let model = found.backtests.iter().find(|row| row.number.to_string() == request.query.get("like"));
        page.heading(lang.t("新的回测", "New backtest"));
        page.form(form(request, model));
    }
    Ok(page.render(problem))
}

/// Returns the form of a new backtest. It starts with the values of `model`, or else with the active thresholds.
fn form(request: &PageRequest, model: Option<&RiskBacktestResponse>) -> Form {
    let (lang, today) = (request.lang, LogTime(request.portal.now_ms()).business_day());
    let entered = |name: &str, default: String| request.form.non_empty(name).map_or(default, str::to_owned);
    let (from, to) = match model {
        Some(model) => (model.from.to_string(), model.to.to_string()),
        None => (BusinessDay(today.0.saturating_sub(DAYS - 1)).to_string(), today.to_string()),
    };
    let mut form = Form::post(BACKTESTS)
        .field(Field::day("from", lang.t("开始日期", "From")).value(entered("from", from)).required())
        .field(Field::day("to", lang.t("结束日期", "To")).value(entered("to", to)).required());
    let keys = keys_of(request, model.map(|model| model.number));
    for (pattern, name) in RiskPattern::options(lang) {
        let mut group = Some(name);
        for (key, label, value) in rules::thresholds(lang, pattern, &keys) {
            let field = Field::input(key, label, "class=sum inputmode=decimal autocomplete=off");
            form = form.field(field.value(entered(key, value)).starts_group(group.take().unwrap_or_default()));
        }
    }
    form.button(lang.t("开始回测", "Start backtest"))
}

async fn show(request: PageRequest) -> PageResult {
    request.require_staff(Permission::RiskCaseRead)?;
    let (lang, number) = (request.lang, request.id().parse::<u32>().map_err(|_| request.not_found())?);
    let found = request.or_error_page(request.api().call(risk::backtest(number)).await)?;
    let mut page = PageBuilder::new(&request, &title(lang, number), &format!("{BACKTESTS}/{number}"));
    if request.can(Permission::RiskBacktest) {
        page.button(lang.t("调整阈值再试", "Adjust and run again"), format!("{BACKTESTS}?like={number}"));
    }
    page.facts(vec![(lang.t("状态", "Status"), status(lang, &found)), (lang.t("期间", "Period"), period(&found))]);
    if found.status == BacktestStatus::Running {
        let label = lang.t("正在读取历史交易…", "Reading past transactions…");
        page.progress(label.to_owned(), Some((found.percent.into(), 100)));
    }
    let keys = keys_of(&request, Some(number));
    let rows = found.rules.iter().map(|rule| {
        [
            Cell::text(rule.pattern.label(lang)).caption(rules::describe(lang, rule.pattern.name(), &keys)),
            Cell::count(rule.hits),
            Cell::count(rule.cases).highlighted(rule.cases != rule.actual_cases),
            Cell::count(rule.actual_cases),
        ]
    });
    let headings = lang.t(
        ["规则与阈值", "命中次数", "回测事件数", "实际事件数"],
        ["Rule and thresholds", "Hits", "Cases in the backtest", "Actual cases"],
    );
    page.section(lang.t("结果", "Result"), Table::new(headings).with_rows(rows));
    let rows = found.cases.iter().map(|case| {
        let actual = match case.case_id.as_ref().zip(case.case_status.as_ref()) {
            Some((id, status)) => status.badge(lang).link(format!("{RISK_CASES}/{id}")),
            None => Cell::text(lang.t("未生成", "None")),
        };
        [
            Cell::text(in_language(&request, &case.summary)).caption(case.pattern.label(lang)),
            cases::subject(&request, &case.subject),
            Cell::time(case.at),
            actual,
        ]
    });
    let headings =
        lang.t(["可疑情形", "对象", "时间", "实际事件"], ["What was seen", "Subject", "Time", "Actual case"]);
    let heading = lang.t("回测事件（每条规则最多 50 个）", "Cases of the backtest (up to 50 for each rule)");
    page.section(heading, Table::new(headings).with_rows(rows));
    Ok(page.render(None))
}
