//! Decisions on risk cases, and measures against their subjects.

use axum::extract::State;
use mpss_api::access::masking::mask_text;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::compliance::risk::{RiskDecisionRequest, RiskIgnoreRequest, RiskMeasureRequest, RiskReportRequest};
use mpss_domain::command::{CaseChange, ChangeRiskCase};
use mpss_domain::{Command, Refusal, WorkOrderId};
use mpss_http::Problem;
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_values as values;
use mpss_values::RiskVerdict;

use super::{reader, view};

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(decide, RiskCaseHandle).record(Record::RiskCase).forward_by_id::<WorkOrderId>(),
        route!(report, RiskCaseReport).record(Record::RiskCase).forward_by_id::<WorkOrderId>(),
        route!(freeze, RiskCaseHandle).record(Record::RiskCase).forward_by_id::<WorkOrderId>(),
        route!(unfreeze, RiskCaseRelax).record(Record::RiskCase).forward_by_id::<WorkOrderId>(),
        route!(suspend, RiskCaseHandle).record(Record::RiskCase).forward_by_id::<WorkOrderId>(),
        route!(ignore, RiskCaseRelax).record(Record::RiskCase).forward_by_id::<WorkOrderId>(),
    ]
}

/// Proposes a change of the case in the path.
async fn apply(api: &ApiState, call: &ApiRequest, change: CaseChange, reason: &str) -> HandlerResult {
    let key = call.key()?;
    let case = call.id::<WorkOrderId>()?;
    let reader = reader(call)?;
    let command = ChangeRiskCase { case, change, text: mask_text(&text::text("reason", reason, 200)?) };
    // The state machine would refuse the case's subject with a conflict of interest, which reveals the case.
    if view(api).await?.visible_risk_case(reader, case).is_none() {
        return Err(Problem::not_found(Refusal::RiskCaseNotFound));
    }
    submit(api, call.request(key, &command), Command::ChangeRiskCase(Box::new(command)), None).await
}

/// Decide a risk case as a false alarm or as confirmed.
///
/// A confirmed case lowers a subscriber's automatic limit or a merchant's grade, and can still be reported.
#[utoipa::path(
    post, path = "/v1/risk-cases/{id}/decision", tag = "compliance", operation_id = "decide_risk_case",
    params(("id" = values::WorkOrderId, Path, description = "The risk case", example = "K20260101120000000-44-00001")),
    request_body = RiskDecisionRequest,
    responses((status = 200, description = "Done", body = OperationResult)),
)]
async fn decide(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<RiskDecisionRequest>()?;
    let is_confirmed = field::parse("status", &body.status)? == RiskVerdict::Confirmed;
    let change = if is_confirmed { CaseChange::Confirm } else { CaseChange::FalseAlarm };
    Box::pin(apply(&api, &call, change, &body.reason)).await
}

/// Record that a risk case was reported to the regulator (可疑交易报告).
///
/// An open case also counts as confirmed. The report itself is filed in the regulator's system, which issues the receipt.
#[utoipa::path(
    post, path = "/v1/risk-cases/{id}/report", tag = "compliance", operation_id = "report_risk_case",
    params(("id" = values::WorkOrderId, Path, description = "The risk case", example = "K20260101120000000-44-00001")),
    request_body = RiskReportRequest,
    responses((status = 200, description = "Done", body = OperationResult)),
)]
async fn report(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<RiskReportRequest>()?;
    let change = CaseChange::Report(text::text("receipt_number", &body.receipt_number, 64)?);
    Box::pin(apply(&api, &call, change, &body.reason)).await
}

/// Freeze all accounts of a risk case's subject.
///
/// Adds a blocklist entry that covers the customer's former, present and future accounts. No SMS is sent.
#[utoipa::path(
    post, path = "/v1/risk-cases/{id}/freeze", tag = "compliance", operation_id = "freeze_risk_subject",
    params(("id" = values::WorkOrderId, Path, description = "The risk case", example = "K20260101120000000-44-00001")),
    request_body = RiskMeasureRequest,
    responses((status = 200, description = "Done", body = OperationResult)),
)]
async fn freeze(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<RiskMeasureRequest>()?;
    Box::pin(apply(&api, &call, CaseChange::Freeze, &body.reason)).await
}

/// Lift the freeze of a risk case's subject.
///
/// An earlier freeze by the bank, and a loss report, remain.
#[utoipa::path(
    post, path = "/v1/risk-cases/{id}/unfreeze", tag = "compliance", operation_id = "unfreeze_risk_subject",
    params(("id" = values::WorkOrderId, Path, description = "The risk case", example = "K20260101120000000-44-00001")),
    request_body = RiskMeasureRequest,
    responses((status = 200, description = "Done", body = OperationResult)),
)]
async fn unfreeze(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<RiskMeasureRequest>()?;
    Box::pin(apply(&api, &call, CaseChange::Unfreeze, &body.reason)).await
}

/// Suspend the SP that a risk case is about.
///
/// The SP must belong to this province. It is resumed like any other suspended SP.
#[utoipa::path(
    post, path = "/v1/risk-cases/{id}/suspend", tag = "compliance", operation_id = "suspend_risk_subject",
    params(("id" = values::WorkOrderId, Path, description = "The risk case", example = "K20260101120000000-44-00001")),
    request_body = RiskMeasureRequest,
    responses((status = 200, description = "Done", body = OperationResult)),
)]
async fn suspend(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<RiskMeasureRequest>()?;
    Box::pin(apply(&api, &call, CaseChange::Suspend, &body.reason)).await
}

/// Ignore the subject of a risk case for some days.
///
/// Its hits are still counted, but open no case of any pattern. The case itself still needs a decision.
#[utoipa::path(
    post, path = "/v1/risk-cases/{id}/ignore", tag = "compliance", operation_id = "ignore_risk_subject",
    params(("id" = values::WorkOrderId, Path, description = "The risk case", example = "K20260101120000000-44-00001")),
    request_body = RiskIgnoreRequest,
    responses((status = 200, description = "Done", body = OperationResult)),
)]
async fn ignore(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let body = call.json::<RiskIgnoreRequest>()?;
    let change = CaseChange::Ignore(field::within("days", body.days, 0..=90)?);
    Box::pin(apply(&api, &call, change, &body.reason)).await
}
