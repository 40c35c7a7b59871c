//! An agent's availability for transferred calls (语音转接).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::support::work_orders::{AvailabilityRequest, AvailabilityResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::command::SetAvailability;
use mpss_domain::{Command, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::AgentStatus;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, CallTake), route!(set, CallTake)]
}

/// Get the caller's availability for transferred calls.
#[utoipa::path(
    get, path = "/v1/agent-availability", tag = "support", operation_id = "get_agent_availability",
    responses((status = 200, description = "The availability", body = AvailabilityResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (name, _) = (call.staff()?.name, call.query(&[])?);
    let read = |state: &ProvinceState| (state.agent_line(name).cloned(), state.now());
    let (line, log_time) = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let now = api.wall_time().max(log_time);
    let present = line.as_ref().filter(|line| line.until > now);
    let status = present.map_or(AgentStatus::Away, |line| {
        if line.busy_until > now { AgentStatus::Busy } else { AgentStatus::Available }
    });
    Ok(response::found(&AvailabilityResponse {
        status,
        extension: line.as_ref().map(|line| line.extension.clone()),
        until: present.map(|line| line.until.into()),
        work_order_id: line.as_ref().and_then(|line| line.last_call).map(|(_, id)| id.into()),
    }))
}

/// Start or stop taking transferred calls.
///
/// The availability lasts four hours. A transferred call makes the agent busy for ten minutes, or until the next request
/// to this endpoint.
#[utoipa::path(
    put, path = "/v1/agent-availability", tag = "support", operation_id = "set_agent_availability",
    request_body = AvailabilityRequest,
    responses((status = 200, description = "Changed", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<AvailabilityRequest>()?);
    // A longer number could send the subscribers' calls to an outside line.
    let is_extension = |text: &str| (2..=8).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    if body.extension.as_deref().is_some_and(|text| !is_extension(text)) {
        return Err(Problem::field(ErrorCode::InvalidValue, "extension", "2 to 8 digits")
            .in_chinese("分机号应为 2 至 8 位数字"));
    }
    let request = call.request(key, &body);
    submit(&api, request, Command::SetAvailability(SetAvailability { extension: body.extension }), None).await
}
