//! Endpoints that read automatic limits (自动限额).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::compliance::automatic_limits::{
    AccountDailyLimits, AutomaticLimitResponse, AutomaticLimitSummary, LimitAssessment, LimitGradeCount, LimitScore,
};
use mpss_client::support::Bilingual;
use mpss_core::request_error::RequestError;
use mpss_domain::compliance::automatic_limits::{Assessment, LimitGrade};
use mpss_domain::{Account, AccountStatus, State as ProvinceState};
use mpss_http::{ErrorCode, response};
use mpss_values as values;
use mpss_values::AutomaticLimitStatus;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, SubscriberRead).forward_by_msisdn().delegated(), route!(summarize, RiskCaseRead)]
}

/// Get a subscriber's automatic limit (自动限额).
///
/// Has the grade with its reason and, for each account, the tier's, the automatic and the own daily limit. The lowest of
/// them applies.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/automatic-limit", tag = "compliance", operation_id = "get_automatic_limit",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "The grade and the limits", body = AutomaticLimitResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let msisdn = call.msisdn()?;
    api.admit(call.source(), msisdn.number())?;
    let state = api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?;
    let subscriber = state.subscriber(msisdn).ok_or(ErrorCode::SubscriberNotFound)?;
    let limits_of = |account: Account| AccountDailyLimits {
        account_id: account.id.into(),
        kind: account.kind.into(),
        tier_limit: state.policy().limits(account.kind, subscriber.tier).daily.into(),
        automatic_limit: state.automatic_limit(msisdn, account.kind).map(Into::into),
        own_limit: account.daily_limit.into(),
        daily_limit: state.limits_of(&account).1.into(),
    };
    let accounts = subscriber.accounts.into_iter().flatten().filter_map(|id| state.account(id));
    let subject = state.risk_subject_of(msisdn);
    let with_score = call.caller.principal().is_some_and(|reader| state.may_see_risk_subject(reader, subject));
    Ok(response::found(&AutomaticLimitResponse {
        assessment: state.limit_assessment(msisdn).map(|assessment| describe(&assessment, with_score)),
        accounts: accounts.filter(|account| account.status != AccountStatus::Closed).map(limits_of).collect(),
    }))
}

fn describe(assessment: &Assessment, with_score: bool) -> LimitAssessment {
    let ((zh, en), facts) = (assessment.reason.phrases(), assessment.facts);
    LimitAssessment {
        assessed_on: assessment.day.into(),
        grade: assessment.grade.into(),
        percent: assessment.percent,
        reason: assessment.reason.into(),
        reason_text: Bilingual::new(zh, en),
        score: with_score.then_some(LimitScore {
            points: assessment.score,
            months: facts.months,
            purchases: facts.purchases,
            locked_days: facts.locked_days,
            confirmed_cases: facts.confirmed_cases,
        }),
    }
}

/// Get the distribution of automatic limits.
///
/// Has the number of subscribers in each grade, and the time of the next monthly grading.
#[utoipa::path(
    get, path = "/v1/automatic-limits", tag = "compliance", operation_id = "get_automatic_limit_summary",
    responses((status = 200, description = "The grades", body = AutomaticLimitSummary)),
)]
async fn summarize(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let state = api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?;
    let (policy, counts) = (&state.compliance_policy().automatic_limits, state.subscribers_by_limit_grade());
    let grades = LimitGrade::ALL.iter().map(|grade| LimitGradeCount {
        grade: grade.into(),
        percent: policy.grade_percent[*grade as usize],
        subscribers: counts[*grade as usize],
    });
    let status = match (policy.enabled, policy.count_only) {
        (false, _) => AutomaticLimitStatus::Off,
        (true, true) => AutomaticLimitStatus::Counting,
        (true, false) => AutomaticLimitStatus::On,
    };
    let is_grading = state.limit_scan().is_some_and(|scan| scan.from.is_some() || scan.due <= state.now());
    Ok(response::found(&AutomaticLimitSummary {
        status,
        grades: grades.collect(),
        is_grading,
        next_grading_at: state.limit_scan().filter(|_| !is_grading).map(|scan| scan.due.into()),
    }))
}
