//! The supervision of merchants: their standing, periodic reviews and risk grades.

pub mod profile;
pub mod words;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::compliance::merchants::{
    REVIEW_DAYS_AHEAD, SpGradeRequest, SpLicence, SpReviewRequest, SpReviewTask, SpReviewTaskListResponse, SpRiskTerms,
    SpStandingResponse, SpSupervisionEntry, SpSupervisionResponse,
};
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::Counterparty;
use mpss_domain::command::{ReviewSp, SetSpGrade};
use mpss_domain::compliance::merchants::{SupervisionEntry, SupervisionEvent};
use mpss_domain::compliance::risk::RiskSubject;
use mpss_domain::sps::Sp;
use mpss_domain::{BusinessDay, Command, Refusal, SpId, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::SpStatus;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(standing, SpRead).forward_by_id::<SpId>().unmasked(),
        route!(supervision, ApplicationRead).forward_by_id::<SpId>(),
        route!(due_reviews, ApplicationRead).unmasked(),
        route!(record_review, SpReview).forward_by_id::<SpId>(),
        route!(set_grade, SpGrade).forward_by_id::<SpId>(),
    ]
}

const PAGE_DEFAULT: usize = 100;
const PAGE_MAX: usize = 500;
/// The default and the maximum look-ahead for reviews, in days.
const DAYS_DEFAULT: usize = REVIEW_DAYS_AHEAD as usize;
const DAYS_MAX: usize = 3_650;

async fn view(api: &ApiState) -> Result<ProvinceState, Problem> {
    Ok(api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?)
}

fn find(state: &ProvinceState, id: SpId) -> Result<&Sp, Problem> {
    state.sp(id).ok_or_else(|| Problem::refused(Refusal::SpNotFound).for_path_resource())
}

fn standing_response(state: &ProvinceState, sp: &Sp, today: BusinessDay) -> SpStandingResponse {
    let (grade, daily_limit) = (state.grade_of(sp.id), state.sp_daily_limit(sp.id));
    SpStandingResponse {
        sp_id: sp.id.into(),
        status: if sp.suspended { SpStatus::Suspended } else { SpStatus::Active },
        suspended_for_licence: state.is_suspended_for_licence(sp.id),
        risk_grade: grade.map(Into::into),
        price_max: grade.and_then(|grade| state.admission_policy().price_max(grade)).map(Into::into),
        daily_limit: daily_limit.map(Into::into),
        sales_today: daily_limit.map(|_| state.sp_sales_on(sp.id, today).into()),
        licence: state.licence_of(sp.id).map(|licence| SpLicence {
            kind: licence.kind.into(),
            valid_until: licence.valid_until.into(),
            expired: licence.valid_until < today,
            suspension_on: licence.suspension_on.map(Into::into),
        }),
        log_index: state.index(),
    }
}

/// Describes an entry of the history. A risk case is revealed only `with_cases`.
fn entry_response(entry: &SupervisionEntry, with_cases: bool) -> SpSupervisionEntry {
    let is_hidden = matches!(entry.event, SupervisionEvent::CaseConfirmed) && !with_cases;
    let (by, note) = entry.note.clone().unzip();
    SpSupervisionEntry {
        at: entry.at.into(),
        event: if is_hidden { values::SupervisionEvent::RiskControl } else { entry.event.into() },
        risk_grade: entry.grade.map(Into::into),
        by,
        note,
        work_order_id: entry.case.filter(|_| with_cases).map(Into::into),
    }
}

/// Get the limits and the licence of an SP.
///
/// Includes today's sales, and the day on which an expired licence suspends the SP.
#[utoipa::path(
    get, path = "/v1/sps/{id}/standing", tag = "catalogue", operation_id = "get_sp_standing",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The SP's standing", body = SpStandingResponse)),
)]
async fn standing(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: SpId = call.id()?;
    let state = view(&api).await?;
    Ok(response::found(&standing_response(&state, find(&state, id)?, api.wall_time().business_day())))
}

/// Get the supervision of an SP.
///
/// Returns its reviews and changes of grade, and the reserve and payout delay that its grade proposes.
#[utoipa::path(
    get, path = "/v1/sps/{id}/supervision", tag = "catalogue", operation_id = "get_sp_supervision",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The SP's supervision", body = SpSupervisionResponse)),
)]
async fn supervision(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: SpId = call.id()?;
    let state = view(&api).await?;
    let today = api.wall_time().business_day();
    let proposed = &state.compliance_policy().merchants.proposed_terms;
    let agreed = state.terms_on(&Counterparty::Sp(id), today).settle;
    let with_cases =
        call.caller.principal().is_some_and(|reader| state.may_see_risk_subject(reader, RiskSubject::Sp(id)));
    Ok(response::found(&SpSupervisionResponse {
        standing: standing_response(&state, find(&state, id)?, today),
        application_id: state.application_of(id).map(|row| row.id.into()),
        reviewed_on: state.sp_reviewed_on(id).map(Into::into),
        review_due_on: state.sp_review_due(id).map(Into::into),
        proposed_terms: state.grade_of(id).map(|grade| SpRiskTerms {
            reserve_ppm: proposed.reserve_ppm[grade as usize],
            reserve_days: proposed.reserve_days[grade as usize],
            delay_days: proposed.delay_days[grade as usize],
        }),
        agreed_terms: SpRiskTerms {
            reserve_ppm: agreed.reserve_ppm,
            reserve_days: agreed.reserve_days,
            delay_days: agreed.delay_days,
        },
        history: state.supervision_history(id).iter().rev().map(|entry| entry_response(entry, with_cases)).collect(),
    }))
}

/// List the periodic reviews of SPs that are due.
///
/// Covers this province, and includes overdue reviews. The list is empty unless the policy `merchants.reviews.enabled`
/// is set.
#[utoipa::path(
    get, path = "/v1/sp-reviews", tag = "catalogue", operation_id = "list_due_sp_reviews",
    params(
        ("due_within_days" = Option<u32>, Query, minimum = 1, maximum = 3650, description = "Days ahead, 1 to 3650; default 14"),
        ("cursor" = Option<values::SpId>, Query, description = "`next_cursor` of the previous page", example = "S20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Reviews on the page, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "A page", body = SpReviewTaskListResponse)),
)]
async fn due_reviews(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["due_within_days", "cursor", "limit"])?;
    let days = query.limit("due_within_days", DAYS_DEFAULT, DAYS_MAX)?;
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let after: Option<SpId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    let state = view(&api).await?;
    let today = api.wall_time().business_day();
    let is_due = |due: &BusinessDay| due.0 as usize <= today.0 as usize + days;
    let due: Vec<_> = state.sps().filter_map(|sp| Some((sp, state.sp_review_due(sp.id).filter(is_due)?))).collect();
    let rest = &due[due.partition_point(|(sp, _)| Some(sp.id) <= after)..];
    let reviews = rest.iter().take(limit).map(|(sp, due)| SpReviewTask {
        sp_id: sp.id.into(),
        name: sp.name.clone(),
        risk_grade: state.grade_of(sp.id).map(Into::into),
        due_on: due.into(),
        overdue: *due < today,
    });
    let reviews: Vec<_> = reviews.collect();
    let next_cursor = reviews.last().filter(|_| rest.len() > limit).map(|last| last.sp_id.to_string());
    Ok(response::found(&SpReviewTaskListResponse { reviews, total: due.len(), next_cursor, log_index: state.index() }))
}

/// Record a periodic review of an SP.
///
/// The grade stays as it is, and the next review is counted from today. To change the grade, set it instead.
#[utoipa::path(
    post, path = "/v1/sps/{id}/reviews", tag = "catalogue", operation_id = "record_sp_review",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    request_body = SpReviewRequest,
    responses((status = 200, description = "Recorded", body = OperationResult)),
)]
async fn record_review(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let sp: SpId = call.id()?;
    let input: SpReviewRequest = call.json()?;
    let finding = text::text("finding", &input.finding, profile::ASSESSMENT_CHARS_MAX)?;
    submit(&api, call.request(key, &input), Command::ReviewSp(Box::new(ReviewSp { sp, finding })), None).await
}

/// Change an SP's risk grade.
///
/// Takes effect once another user approves, and counts as the SP's periodic review. The SP is told the grade, but not
/// the reason. Its agreement does not change.
#[utoipa::path(
    put, path = "/v1/sps/{id}/grade", tag = "catalogue", operation_id = "set_sp_grade",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    request_body = SpGradeRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set_grade(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let sp: SpId = call.id()?;
    let input: SpGradeRequest = call.json()?;
    let grade = field::parse("risk_grade", &input.risk_grade)?;
    let reason = text::text("reason", &input.reason, text::REASON_CHARS_MAX)?;
    submit(&api, call.request(key, &input), Command::SetSpGrade(Box::new(SetSpGrade { sp, grade, reason })), None).await
}
