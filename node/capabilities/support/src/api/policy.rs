//! The deadlines and limits of customer service.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_core::request_error::RequestError;
use mpss_domain::Command;
use mpss_domain::support::policy::{SecondLine, ServicePolicy};
use mpss_http::response;
use mpss_http::validation::field;
use mpss_values as values;
use mpss_values::{Input, Yuan};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(show, BooksRead), route!(set, PolicySet)]
}

/// The deadlines and limits of customer service.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ServicePolicy)]
struct ServicePolicyDocument {
    /// The policy version. Must be higher than the current one.
    #[schema(example = 1)]
    version: u64,
    /// The place of the second line: the national `platform`, or this `province`.
    second_line: Input<values::SecondLine>,
    /// Time from the opening of a work order to the deadline of the first reply, in ms.
    #[schema(minimum = 3_600_000, maximum = 259_200_000, example = 86_400_000)]
    first_reply_ms: u64,
    /// Time from the opening of a work order to the deadline of its resolution, in ms.
    #[schema(minimum = 259_200_000, maximum = 2_592_000_000_u64, example = 1_296_000_000)]
    resolution_ms: u64,
    /// Time in which the second line must pick up an escalated work order, in ms.
    #[schema(minimum = 600_000, maximum = 86_400_000, example = 7_200_000)]
    pick_up_ms: u64,
    /// Time after which a solved work order is closed, in ms.
    #[schema(minimum = 86_400_000, maximum = 2_592_000_000_u64, example = 604_800_000)]
    auto_close_ms: u64,
    /// Time for which a closed work order or dispute is kept, in ms.
    #[schema(minimum = 2_592_000_000_u64, maximum = 158_112_000_000_u64, example = 15_552_000_000_u64)]
    closed_retention_ms: u64,
    /// Number of failed identity checks in one business day that locks the checks.
    #[schema(minimum = 1, maximum = 10, example = 5)]
    identity_failures_max: u8,
    /// Validity of the code for a new payment password, in ms.
    #[schema(minimum = 300_000, maximum = 3_600_000, example = 1_800_000)]
    reset_code_ms: u64,
    /// Time after a change of SIM or owner in which a password is reset only in person, in ms.
    #[schema(minimum = 86_400_000, maximum = 2_592_000_000_u64, example = 259_200_000)]
    reset_after_line_change_ms: u64,
    /// Time after a password reset in which payments are restricted, in ms.
    #[schema(minimum = 3_600_000, maximum = 604_800_000, example = 86_400_000)]
    reset_restriction_ms: u64,
    /// Maximum sum of all debits during that time, in yuan.
    #[schema(
        value_type = String,
        example = "200.00",
        pattern = "^(0[.](0[1-9]|[1-9][0-9]?)|[1-9][0-9]{0,2}([.][0-9]{1,2})?|1000([.]0{1,2})?)$"
    )]
    reset_payment_max: Input<Yuan>,
    /// Number of working days in which the SP must answer a dispute.
    #[schema(minimum = 1, maximum = 10, example = 3)]
    dispute_answer_working_days: u8,
    /// Time in which the second line must decide a dispute, in ms.
    #[schema(minimum = 86_400_000, maximum = 2_592_000_000_u64, example = 864_000_000)]
    dispute_decision_ms: u64,
    /// Time after a decision in which either side may appeal, in ms.
    #[schema(minimum = 86_400_000, maximum = 2_592_000_000_u64, example = 604_800_000)]
    dispute_appeal_ms: u64,
    /// Disputed amount from which a decision needs a checker, in yuan.
    #[schema(
        value_type = String,
        example = "500.00",
        pattern = "^(0[.](0[1-9]|[1-9][0-9]?)|[1-9][0-9]{0,2}([.][0-9]{1,2})?|1000([.]0{1,2})?)$"
    )]
    dispute_checker_from: Input<Yuan>,
    /// Time within which staff call back, in ms. A call that is too late for the service hours waits for the next day's.
    #[schema(minimum = 600_000, maximum = 14_400_000, example = 7_200_000)]
    call_back_ms: u64,
    /// The hour in China at which staff begin to call back.
    #[schema(minimum = 0, maximum = 12, example = 8)]
    service_start_hour: u8,
    /// The hour in China at which staff stop calling back.
    #[schema(minimum = 16, maximum = 24, example = 20)]
    service_end_hour: u8,
    /// Maximum number of loss reports that one caller makes in a business day without an identity check.
    #[schema(minimum = 1, maximum = 20, example = 3)]
    loss_reports_per_caller_max: u8,
    /// Maximum number of loss reports that one agent takes in a business day.
    #[schema(minimum = 1, maximum = 250, example = 50)]
    loss_reports_per_agent_max: u8,
}

/// Get the customer-service policy.
#[utoipa::path(
    get, path = "/v1/service-policy", tag = "support", operation_id = "get_service_policy",
    responses((status = 200, description = "The active policy", body = ServicePolicyDocument)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let _ = (call.staff()?, call.query(&[])?);
    let policy =
        api.context.replica.read_linearizable(|state| *state.service_policy()).await.map_err(RequestError::from)?;
    Ok(response::found(&ServicePolicyDocument {
        version: policy.version,
        second_line: match policy.second_line {
            SecondLine::Platform => values::SecondLine::Platform.into(),
            SecondLine::Province => values::SecondLine::Province.into(),
        },
        first_reply_ms: policy.first_reply_ms,
        resolution_ms: policy.resolution_ms,
        pick_up_ms: policy.pick_up_ms,
        auto_close_ms: policy.auto_close_ms,
        closed_retention_ms: policy.closed_retention_ms,
        identity_failures_max: policy.identity_failures_max,
        reset_code_ms: policy.reset_code_ms,
        reset_after_line_change_ms: policy.reset_after_line_change_ms,
        reset_restriction_ms: policy.reset_restriction_ms,
        reset_payment_max: policy.reset_payment_max.to_string().into(),
        dispute_answer_working_days: policy.dispute_answer_working_days,
        dispute_decision_ms: policy.dispute_decision_ms,
        dispute_appeal_ms: policy.dispute_appeal_ms,
        dispute_checker_from: policy.dispute_checker_from.to_string().into(),
        call_back_ms: policy.call_back_ms,
        service_start_hour: policy.service_start_hour,
        service_end_hour: policy.service_end_hour,
        loss_reports_per_caller_max: policy.loss_reports_per_caller_max,
        loss_reports_per_agent_max: policy.loss_reports_per_agent_max,
    }))
}

/// Replace the customer-service policy.
#[utoipa::path(put, path = "/v1/service-policy", tag = "support", operation_id = "set_service_policy", request_body = ServicePolicyDocument, responses())]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.staff()?;
    let key = call.key()?;
    let body = call.json::<ServicePolicyDocument>()?;
    let policy = ServicePolicy {
        version: field::within("version", body.version, 1..=field::NUMBER_MAX)?,
        second_line: match field::parse("second_line", &body.second_line)? {
            values::SecondLine::Platform => SecondLine::Platform,
            values::SecondLine::Province => SecondLine::Province,
        },
        first_reply_ms: field::within("first_reply_ms", body.first_reply_ms, ServicePolicy::FIRST_REPLY_MS)?,
        resolution_ms: field::within("resolution_ms", body.resolution_ms, ServicePolicy::RESOLUTION_MS)?,
        pick_up_ms: field::within("pick_up_ms", body.pick_up_ms, ServicePolicy::PICK_UP_MS)?,
        auto_close_ms: field::within("auto_close_ms", body.auto_close_ms, ServicePolicy::AUTO_CLOSE_MS)?,
        closed_retention_ms: field::within(
            "closed_retention_ms",
            body.closed_retention_ms,
            ServicePolicy::CLOSED_RETENTION_MS,
        )?,
        identity_failures_max: field::within(
            "identity_failures_max",
            body.identity_failures_max,
            ServicePolicy::IDENTITY_FAILURES_MAX,
        )?,
        reset_code_ms: field::within("reset_code_ms", body.reset_code_ms, ServicePolicy::RESET_CODE_MS)?,
        reset_after_line_change_ms: field::within(
            "reset_after_line_change_ms",
            body.reset_after_line_change_ms,
            ServicePolicy::RESET_AFTER_LINE_CHANGE_MS,
        )?,
        reset_restriction_ms: field::within(
            "reset_restriction_ms",
            body.reset_restriction_ms,
            ServicePolicy::RESET_RESTRICTION_MS,
        )?,
        reset_payment_max: field::within(
            "reset_payment_max",
            field::parse("reset_payment_max", &body.reset_payment_max)?,
            ServicePolicy::RESET_PAYMENT_MAX,
        )?,
        dispute_answer_working_days: field::within(
            "dispute_answer_working_days",
            body.dispute_answer_working_days,
            ServicePolicy::DISPUTE_ANSWER_WORKING_DAYS,
        )?,
        dispute_decision_ms: field::within(
            "dispute_decision_ms",
            body.dispute_decision_ms,
            ServicePolicy::DISPUTE_DECISION_MS,
        )?,
        dispute_appeal_ms: field::within(
            "dispute_appeal_ms",
            body.dispute_appeal_ms,
            ServicePolicy::DISPUTE_APPEAL_MS,
        )?,
        dispute_checker_from: field::within(
            "dispute_checker_from",
            field::parse("dispute_checker_from", &body.dispute_checker_from)?,
            ServicePolicy::DISPUTE_CHECKER_FROM,
        )?,
        call_back_ms: field::within("call_back_ms", body.call_back_ms, ServicePolicy::CALL_BACK_MS)?,
        service_start_hour: field::within(
            "service_start_hour",
            body.service_start_hour,
            ServicePolicy::SERVICE_START_HOUR,
        )?,
        service_end_hour: field::within("service_end_hour", body.service_end_hour, ServicePolicy::SERVICE_END_HOUR)?,
        loss_reports_per_caller_max: field::within(
            "loss_reports_per_caller_max",
            body.loss_reports_per_caller_max,
            ServicePolicy::LOSS_REPORTS_PER_CALLER_MAX,
        )?,
        loss_reports_per_agent_max: field::within(
            "loss_reports_per_agent_max",
            body.loss_reports_per_agent_max,
            ServicePolicy::LOSS_REPORTS_PER_AGENT_MAX,
        )?,
    };
    submit(&api, call.request(key, &body), Command::SetServicePolicy(Box::new(policy)), None).await
}
