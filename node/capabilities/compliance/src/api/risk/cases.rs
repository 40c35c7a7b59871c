//! Reads of risk cases, and of the results of each rule.

use axum::extract::State;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_client::compliance::risk::{
    RiskCaseListResponse, RiskCaseResponse, RiskEvidence, RiskRuleInfo, RiskRuleListResponse,
};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::CaseChange;
use mpss_domain::compliance::risk::hit::Transaction;
use mpss_domain::compliance::risk::{CaseStatus, Pattern, RiskCase, RiskSubject};
use mpss_domain::staff::Permission;
use mpss_domain::{LogTime, Refusal, SpId, State as ProvinceState, WorkOrderId};
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;

use super::{reader, subject_info, summary, view};

/// Maximum number of the subject's other cases that a case lists.
const OTHER_CASES_MAX: usize = 20;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(list, RiskCaseRead),
        route!(show, RiskCaseRead).record(Record::RiskCase).forward_by_id::<WorkOrderId>(),
        route!(rules, RiskCaseRead),
    ]
}

fn is_overdue(state: &ProvinceState, case: &RiskCase, now: LogTime) -> bool {
    state.work_order(case.id).is_some_and(|row| row.overdue(now).next().is_some())
}

/// Returns a case as a list shows it.
fn document(state: &ProvinceState, case: &RiskCase, now: LogTime) -> RiskCaseResponse {
    let work_order = state.work_order(case.id);
    RiskCaseResponse {
        case_id: case.id.into(),
        pattern: case.pattern.into(),
        status: case.status.into(),
        subject: subject_info(state, case.subject, &state.risk_numbers(case)),
        summary: summary(&case.finding),
        hits: case.hits,
        first_hit_at: case.first_hit_at.into(),
        last_hit_at: case.last_hit_at.into(),
        opened_at: case.id.issued_at().into(),
        due: work_order.map_or_else(|| case.id.issued_at(), |row| row.resolution_due).into(),
        is_overdue: is_overdue(state, case, now),
        assignee: work_order.and_then(|row| row.assignee).map(|name| name.to_string()),
        decided_at: case.decided_at.map(Into::into),
        receipt_number: case.receipt.clone(),
        ignored_until: state.ignored_until(case.subject, now).map(Into::into),
        evidence: Vec::new(),
        actions: Vec::new(),
        other_case_ids: Vec::new(),
    }
}

fn evidence(transaction: &Transaction) -> RiskEvidence {
    RiskEvidence {
        at: transaction.at.into(),
        kind: transaction.kind.into(),
        reference: transaction.id.map(|id| id.to_string()),
        amount: transaction.amount.into(),
        msisdn: transaction.msisdn.map(Into::into),
        other_msisdn: transaction.other.map(Into::into),
        sp_id: transaction.sp.map(Into::into),
    }
}

/// List risk cases (风险事件).
///
/// Open cases come oldest first, and all other selections newest first. A user never sees a case about their own number.
#[utoipa::path(
    get, path = "/v1/risk-cases", tag = "compliance", operation_id = "list_risk_cases",
    params(
        ("status" = Option<values::RiskCaseStatus>, Query, description = "Status of a risk case", example = "open"),
        ("pattern" = Option<values::RiskPattern>, Query, description = "Suspicious pattern", example = "structuring"),
        ("msisdn" = Option<values::PhoneNumber>, Query, description = "Only those about this number or its person", example = "18912345678"),
        ("sp" = Option<values::SpId>, Query, description = "Only those about this SP", example = "S20260101120000000-44-00001"),
        ("overdue" = Option<bool>, Query, description = "Only those that are open after their deadline"),
        ("cursor" = Option<values::WorkOrderId>, Query, description = "The next_cursor of the previous page", example = "K20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Maximum number of cases, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page of risk cases", body = RiskCaseListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["status", "pattern", "msisdn", "sp", "overdue", "cursor", "limit"])?;
    let status = query.value::<values::RiskCaseStatus>("status")?;
    let pattern = query.value::<values::RiskPattern>("pattern")?;
    let msisdn = query.get("msisdn").map(|text| field::msisdn("msisdn", text)).transpose()?;
    let sp = query.get("sp").map(|text| field::id::<SpId>("sp", text)).transpose()?;
    let after = query.get("cursor").map(|text| field::id::<WorkOrderId>("cursor", text)).transpose()?;
    let (wants_overdue, limit) = (query.flag("overdue")?, query.limit("limit", 50, 200)?);
    let (reader, state) = (reader(&call)?, view(&api).await?);
    let now = api.wall_time().max(state.now());
    let of_number = msisdn.map(|msisdn| [RiskSubject::Number(msisdn), state.risk_subject_of(msisdn)]);
    let matches = |case: &&RiskCase| {
        status.is_none_or(|status| case.status == status)
            && pattern.is_none_or(|pattern| case.pattern == pattern)
            && of_number.is_none_or(|subjects| subjects.contains(&case.subject))
            && sp.is_none_or(|sp| case.subject == RiskSubject::Sp(sp))
            && (!wants_overdue || is_overdue(&state, case, now))
    };
    let is_visible = |case: &&RiskCase| state.may_see_risk_subject(reader, case.subject);
    let id_of = |case: &&RiskCase| case.id.to_string();
    let is_oldest_first = status == Some(CaseStatus::Open) || wants_overdue;
    let indexed: Option<Vec<&RiskCase>> = match of_number.or(sp.map(|sp| [RiskSubject::Sp(sp); 2])) {
        Some(subjects) => Some(subjects.into_iter().flat_map(|subject| state.risk_cases_of(subject)).collect()),
        None => is_oldest_first.then(|| state.open_risk_cases().collect()),
    };
    let total;
    let (page, next_cursor) = if let Some(mut rows) = indexed {
        rows.retain(|case| is_visible(case) && matches(case));
        rows.sort_by_key(|case| case.id);
        rows.dedup_by_key(|case| case.id);
        total = Some(rows.len());
        if !is_oldest_first {
            rows.reverse();
        }
        rows.retain(|case| after.is_none_or(|after| if is_oldest_first { case.id > after } else { case.id < after }));
        cursor::take_page(rows.into_iter(), limit, id_of)
    } else {
        total = cursor::scan_count(state.risk_cases().filter(is_visible), matches);
        cursor::scan_page(state.risk_cases_before(after).filter(is_visible), limit, matches, id_of)
    };
    let cases = page.into_iter().map(|case| document(&state, case, now)).collect();
    let total = total.map(|count| count as u64);
    Ok(response::found(&RiskCaseListResponse { cases, total, next_cursor }))
}

/// Get a risk case with its evidence.
///
/// The work order with the same id has the history, and takes notes, attachments and an assignee.
#[utoipa::path(
    get, path = "/v1/risk-cases/{id}", tag = "compliance", operation_id = "get_risk_case",
    params(("id" = values::WorkOrderId, Path, description = "The risk case", example = "K20260101120000000-44-00001")),
    responses((status = 200, description = "The risk case", body = RiskCaseResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let reader = reader(&call)?;
    let id = call.id::<WorkOrderId>()?;
    call.query(&[])?;
    let state = view(&api).await?;
    let case = state.visible_risk_case(reader, id).ok_or_else(|| Problem::not_found(Refusal::RiskCaseNotFound))?;
    let changes = [
        ("false_alarm", CaseChange::FalseAlarm),
        ("confirm", CaseChange::Confirm),
        ("report", CaseChange::Report(String::new())),
        ("freeze", CaseChange::Freeze),
        ("unfreeze", CaseChange::Unfreeze),
        ("suspend", CaseChange::Suspend),
        ("ignore", CaseChange::Ignore(1)),
        ("stop_ignoring", CaseChange::Ignore(0)),
    ];
    let may_handle = reader.may_initiate(Permission::RiskCaseHandle);
    let possible =
        changes.iter().filter(|(_, change)| may_handle && state.check_risk_case_change(case, change).is_ok());
    let others: Vec<_> = state.risk_cases_of(case.subject).map(|other| other.id).filter(|other| *other != id).collect();
    Ok(response::found(&RiskCaseResponse {
        evidence: case.evidence.iter().map(evidence).collect(),
        actions: possible.map(|(name, _)| (*name).to_owned()).collect(),
        other_case_ids: others.iter().rev().take(OTHER_CASES_MAX).map(Into::into).collect(),
        ..document(&state, case, api.wall_time().max(state.now()))
    }))
}

/// List the rules that open risk cases, with their hits and false-alarm rates.
///
/// The thresholds are in the section `risk` of the policy.
#[utoipa::path(
    get, path = "/v1/risk-rules", tag = "compliance", operation_id = "list_risk_rules",
    responses((status = 200, description = "The rules", body = RiskRuleListResponse)),
)]
async fn rules(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let state = view(&api).await?;
    let policy = &state.compliance_policy().risk;
    let rules = Pattern::ALL.iter().map(|&pattern| {
        let counts = state.risk_rule_counts(pattern);
        let [open, false_alarms, confirmed, reported] = counts.cases;
        let is_searched = match pattern {
            Pattern::Structuring => policy.structuring.enabled,
            Pattern::PassThrough => policy.pass_through.enabled,
            Pattern::ManyToOne => policy.many_to_one.enabled,
            Pattern::MerchantRefunds => policy.merchant_refunds.enabled,
            Pattern::MerchantSpike => policy.merchant_spike.enabled,
            Pattern::FakeTrade => policy.fake_trade.enabled,
            Pattern::BlocklistAlert => false,
        };
        RiskRuleInfo {
            pattern: pattern.into(),
            is_enabled: policy.enabled && is_searched || pattern == Pattern::BlocklistAlert,
            hits: counts.hits,
            open,
            false_alarms,
            confirmed,
            reported,
            false_alarm_percent: counts.false_alarm_percent(),
        }
    });
    let checked_until = state.risk_checked_until().map(Into::into);
    Ok(response::found(&RiskRuleListResponse { rules: rules.collect(), checked_until }))
}
