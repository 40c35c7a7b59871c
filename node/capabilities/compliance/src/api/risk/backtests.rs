//! Endpoints for backtests (回测).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_client::compliance::risk::{
    RiskBacktestCase, RiskBacktestListResponse, RiskBacktestReceipt, RiskBacktestRequest, RiskBacktestResponse,
    RiskBacktestRule,
};
use mpss_domain::command::StartBacktest;
use mpss_domain::compliance::risk::{Backtest, BacktestStatus, Pattern, RiskCase, RiskSubject};
use mpss_domain::{Command, Outcome};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};

use super::{reader, subject_info, summary, view};
use crate::api::INT32_MAX;
use crate::api::policy::read_or_problem;

/// Maximum length of a backtest's period.
const DAYS_MAX: u32 = 366;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(start, RiskBacktest), route!(list, RiskCaseRead), route!(show, RiskCaseRead)]
}

/// Returns a backtest without its result.
fn document(row: &Backtest) -> RiskBacktestResponse {
    RiskBacktestResponse {
        number: row.number,
        from: row.from.into(),
        to: row.to.into(),
        status: row.status.into(),
        percent: row.percent,
        rules: Vec::new(),
        cases: Vec::new(),
    }
}

/// Start a backtest of the suspicious patterns (回测).
///
/// The leader runs the patterns over the journal with the thresholds of the file, even if `risk.enabled` is false. No
/// case is opened and no policy changes. A backtest that is still running is stopped.
#[utoipa::path(
    post, path = "/v1/risk-backtests", tag = "compliance", operation_id = "start_risk_backtest",
    request_body = RiskBacktestRequest,
    responses((status = 201, description = "Started", body = RiskBacktestReceipt)),
)]
async fn start(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<RiskBacktestRequest>()?);
    let from = field::parse("from", &body.from)?;
    let to = field::parse("to", &body.to)?;
    if to < from || to.0 - from.0 >= DAYS_MAX {
        return Err(Problem::field(ErrorCode::InvalidTime, "to", "not before from, and at most 365 days after it")
            .in_chinese("截止日期不能早于起始日期，且相隔不超过 365 天"));
    }
    let state = view(&api).await?;
    let thresholds = read_or_problem(&body.policy_file, &state.policies())
        .map_err(|problem| problem.with_field("policy_file"))?
        .policies
        .compliance
        .risk_thresholds();
    let command = Command::StartBacktest(Box::new(StartBacktest { thresholds, from, to }));
    let reply = api.propose(call.request(key, &body), command).await?;
    let Outcome::Backtest(number) = reply.outcome else { return Err(unexpected(&reply)) };
    Ok(response::created(&RiskBacktestReceipt { number }, &reply, &format!("/v1/risk-backtests/{number}")))
}

/// List the latest backtests.
#[utoipa::path(
    get, path = "/v1/risk-backtests", tag = "compliance", operation_id = "list_risk_backtests",
    responses((status = 200, description = "The backtests", body = RiskBacktestListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let state = view(&api).await?;
    let mut backtests: Vec<_> = state.backtests().map(document).collect();
    backtests.reverse();
    Ok(response::found(&RiskBacktestListResponse { backtests }))
}

/// Get the progress or the result of a backtest.
///
/// The result counts one case for each pattern and subject, as if no case had been decided or ignored in the period.
#[utoipa::path(
    get, path = "/v1/risk-backtests/{number}", tag = "compliance", operation_id = "get_risk_backtest",
    params(("number" = u32, Path, minimum = 1, maximum = 2147483647_u64, description = "The backtest's number, 1 to 2147483647", example = 1)),
    responses((status = 200, description = "The backtest", body = RiskBacktestResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (reader, _) = (reader(&call)?, call.query(&[])?);
    let number = call.param("number").parse::<u32>().ok().filter(|number| (1..=INT32_MAX).contains(number));
    let number = number.ok_or_else(|| {
        Problem::field(ErrorCode::OutOfRange, "number", format!("a whole number from 1 to {INT32_MAX}"))
    })?;
    let state = view(&api).await?;
    let row = state.backtests().find(|row| row.number == number).ok_or(ErrorCode::BacktestNotFound)?;
    if row.status != BacktestStatus::Done {
        return Ok(response::found(&document(row)));
    }
    let is_of_period = |case: &&RiskCase| (row.from..=row.to).contains(&case.first_hit_at.business_day());
    let rules = Pattern::SEARCHED.into_iter().zip(row.result.counts).map(|(pattern, (hits, cases))| {
        let actual = state.risk_cases().filter(is_of_period).filter(|case| case.pattern == pattern).count();
        RiskBacktestRule { pattern: pattern.into(), hits, cases, actual_cases: actual as u64 }
    });
    let cases = row.result.cases.iter().filter(|hit| state.may_see_risk_subject(reader, hit.subject)).map(|hit| {
        let pattern = hit.finding.pattern();
        let actual = state.risk_cases_of(hit.subject).filter(is_of_period).find(|case| case.pattern == pattern);
        let numbers = match hit.subject {
            RiskSubject::Number(msisdn) => vec![msisdn],
            RiskSubject::Person(person) => state.numbers_of(person),
            RiskSubject::Sp(_) => Vec::new(),
        };
        RiskBacktestCase {
            at: hit.at.into(),
            pattern: pattern.into(),
            subject: subject_info(&state, hit.subject, &numbers),
            summary: summary(&hit.finding),
            case_id: actual.map(|case| case.id.into()),
            case_status: actual.map(|case| case.status.into()),
        }
    });
    Ok(response::found(&RiskBacktestResponse { rules: rules.collect(), cases: cases.collect(), ..document(row) }))
}
