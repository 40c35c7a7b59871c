//! The steps of account recovery that agents of the home province take.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::support::recovery::{CheckIdentityRequest, ReportLossRequest};
use mpss_domain::command::{LiftLossReport, ReportLoss, ResetPassword, UnlockPassword};
use mpss_domain::{Command, Refusal};
use mpss_http::Problem;
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_values as values;

use super::answers;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(report_loss, LossReport).forward_by_msisdn(),
        route!(check_identity, IdentityCheck).forward_by_msisdn(),
        route!(lift_loss_report, LossLift).forward_by_msisdn(),
        route!(reset_password, PasswordReset).forward_by_msisdn(),
        route!(unlock_password, PasswordUnlock).forward_by_msisdn(),
    ]
}

/// Report a lost phone (挂失).
///
/// Freezes all accounts of the number at once, ends its sessions and codes, and sends it an SMS. It needs no identity check, up to three
/// reports a day from one caller.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/loss-report", tag = "support", operation_id = "report_loss",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number of the lost phone", example = "18912345678")),
    request_body = ReportLossRequest,
    responses((status = 200, description = "Reported", body = OperationResult)),
)]
async fn report_loss(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let msisdn = call.msisdn()?;
    let input = call.json::<ReportLossRequest>()?;
    let caller = field::optional("caller_number", &input.caller_number)?;
    submit(&api, call.request(key, &input), Command::ReportLoss(ReportLoss { msisdn, caller }), None).await
}

/// Check the identity of a caller or a visitor (身份核验).
///
/// Give at least two answers; all must be right. At an outlet, the document shown counts as one. A check is valid for two hours, for the
/// agent who made it. A refusal does not name the wrong answer, and five failures lock the checks until midnight.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/identity-checks", tag = "support", operation_id = "check_identity",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    request_body = CheckIdentityRequest<'_>,
    responses((status = 200, description = "Passed", body = OperationResult)),
)]
async fn check_identity(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, msisdn) = (call.key()?, call.msisdn()?);
    let input: CheckIdentityRequest<'_> = call.json()?;
    let check = Box::pin(answers::compare(&api, msisdn, &input)).await?;
    if !check.has_enough_answers() {
        let detail = "give at least two answers; this attempt was not counted".to_owned();
        return Err(Problem::refused(Refusal::IdentityNotProved)
            .with_detail(detail)
            .in_chinese("请至少填写两个问题的回答，本次不计入失败次数"));
    }
    submit(&api, call.request(key, &input), Command::CheckIdentity(Box::new(check)), None).await
}

/// Lift a loss report (解除挂失).
///
/// Needs the agent's identity check, which must include the ID document of a verified subscriber. Freezes by the bank or the subscriber remain.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/loss-report-lift", tag = "support", operation_id = "lift_loss_report",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "Lifted", body = OperationResult)),
)]
async fn lift_loss_report(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, msisdn) = (call.key()?, call.msisdn()?);
    call.no_body()?;
    submit(&api, call.request(key, &()), Command::LiftLossReport(LiftLossReport { msisdn }), None).await
}

/// Reset a payment password (重置支付密码).
///
/// Needs the agent's identity check, which must include the ID document of a verified subscriber. The check must be in person if the
/// subscriber is not verified, and within 72 hours of a change of SIM or owner. The approval sends a code to the number, with which the
/// subscriber sets a new password within 30 minutes. Staff see neither.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/password-reset", tag = "support", operation_id = "reset_password",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "The code was sent", body = OperationResult)),
)]
async fn reset_password(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, msisdn) = (call.key()?, call.msisdn()?);
    call.no_body()?;
    let command = Command::ResetPassword(ResetPassword { msisdn, code: api.home.reset_code() });
    submit(&api, call.request(key, &()), command, None).await
}

/// Unlock a payment password (解锁支付密码).
///
/// Has the conditions of a reset and the same restriction of payments afterwards, and works once a day.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/password-unlock", tag = "support", operation_id = "unlock_password",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "Unlocked", body = OperationResult)),
)]
async fn unlock_password(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, msisdn) = (call.key()?, call.msisdn()?);
    call.no_body()?;
    submit(&api, call.request(key, &()), Command::UnlockPassword(UnlockPassword { msisdn }), None).await
}
