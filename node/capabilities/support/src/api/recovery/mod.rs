//! Endpoints for loss reports, identity checks, password resets and unlocks.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::support::recovery::{IdentityCheckInfo, LossReportInfo, RecoveryResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::LogTime;
use mpss_http::{ErrorCode, response};
use mpss_values as values;

mod answers;
mod by_staff;
mod self_service;

pub(crate) fn routes() -> Vec<Route> {
    let status = route!(show, SubscriberRead).forward_by_msisdn().delegated();
    [status].into_iter().chain(by_staff::routes()).chain(self_service::routes()).collect()
}

/// Get the state of a subscriber's account recovery.
///
/// Has the loss report, the locks, and the conditions for a password reset.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/recovery", tag = "support", operation_id = "get_recovery",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "The current state", body = RecoveryResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (msisdn, wall) = (call.msisdn()?, api.wall_time());
    api.admit(call.source(), msisdn.number())?;
    let read = |state: &mpss_domain::State| (state.recovery_status(msisdn, state.now().max(wall)), state.index());
    let (status, log_index) = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let status = status.ok_or(ErrorCode::SubscriberNotFound)?;
    let time = |at: Option<LogTime>| at.map(Into::into);
    let is_staff = call.caller.principal().is_some();
    Ok(response::found(&RecoveryResponse {
        loss_report: status.loss.filter(|_| is_staff).map(|report| LossReportInfo {
            at: report.at.into(),
            agent: report.by.to_string(),
            caller_number: report.caller.map(Into::into),
            sim_replaced: report.is_sim_replaced,
            work_order_id: report.work_order.into(),
        }),
        password_locked_until: time(status.password_locked_until),
        restricted_until: time(status.restricted_until),
        in_person_until: time(status.in_person_until),
        id_document_recorded: status.has_id_document,
        id_document_valid_from: time(status.id_document_valid_from),
        identity_failures: status.identity_failures,
        identity_checks_locked: status.identity_checks_locked,
        identity_check: status.proof.filter(|_| is_staff).map(|proof| IdentityCheckInfo {
            agent: proof.by.to_string(),
            valid_until: proof.until.into(),
            questions: proof.questions.iter().map(Into::into).collect(),
            outlet: proof.outlet,
        }),
        code_valid_until: time(status.code_valid_until),
        log_index,
    }))
}
