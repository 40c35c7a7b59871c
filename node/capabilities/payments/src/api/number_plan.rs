//! Number plan endpoints: look up a number, install a new plan and record a ported number.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::record::Record;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{NumberLookupResponse, PortNumberRequest};
use mpss_core::request_error::RequestError;
use mpss_domain::{Command, Refusal, command};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_routing::plan_file::parse_plan_bytes;
use mpss_values as values;
use mpss_values::{PhoneNumber, Timestamp};
use serde::Serialize;
use utoipa::ToSchema;

pub(super) fn routes() -> Vec<Route> {
    vec![
        // Several times the national table.
        route!(install, PlanInstall).body_limit(4 * MIB),
        route!(look_up, CatalogueRead).record(Record::None),
        route!(port, NumberPort).unmasked(),
    ]
}

/// Look up the home province of a number.
#[utoipa::path(
    get, path = "/v1/number-plan/{msisdn}", tag = "number plan", operation_id = "look_up_number",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "Home province and operator", body = NumberLookupResponse)),
)]
pub(crate) async fn look_up(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let msisdn = call.msisdn()?;
    let wall = api.wall_time();
    let read = |state: &mpss_domain::State| state.plan().lookup(msisdn, state.now().max(wall));
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let number_info = found.ok_or_else(|| Problem::refused(Refusal::UnknownNumber).for_path_resource())?;
    Ok(response::found(&NumberLookupResponse {
        msisdn: msisdn.into(),
        home_province: number_info.home.into(),
        operator: number_info.operator.into(),
        epoch: number_info.epoch,
    }))
}

/// The result of installing a number plan.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = InstalledPlan)]
pub(crate) struct InstalledPlan {
    /// The plan's epoch.
    epoch: u64,
    /// Number of ranges, after merging adjacent ones.
    ranges: usize,
    /// Position in the province's log.
    log_index: u64,
}

/// Replace the number plan.
///
/// Applies to this province. The plan is CSV with the columns `first_prefix,last_prefix,province,operator`. The error
/// for an invalid file names the line.
#[utoipa::path(
    put, path = "/v1/number-plan", tag = "number plan", operation_id = "install_number_plan",
    params(("epoch" = u64, Query, minimum = 1, maximum = 9223372036854775807_u64, description = "The plan's epoch, 1 to 9223372036854775807; higher than the active one", example = 2)),
    request_body(content = String, content_type = "text/csv", description = "The plan, at most 4 MiB"),
    responses((status = 200, description = "The new version is active", body = InstalledPlan)),
)]
pub(crate) async fn install(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let query = call.query(&["epoch"])?;
    let epoch: u64 = (query.required("epoch")?.parse().ok())
        .filter(|epoch| (1..=field::NUMBER_MAX).contains(epoch))
        .ok_or_else(|| Problem::field(ErrorCode::OutOfRange, "epoch", "an integer of at least 1"))?;
    call.media_type("text/csv")?;
    let plan = parse_plan_bytes(&call.body, epoch).map_err(|error| {
        Problem::field(ErrorCode::InvalidNumberPlan, format!("line {}", error.line), error.to_string())
    })?;
    let ranges = plan.ranges.len();
    let text = std::str::from_utf8(&call.body).expect("a parsed plan is UTF-8");
    let request = call.request(key, &text);
    let reply = api.propose(request, Command::InstallNumberPlan(Box::new(plan))).await?;
    Ok(response::changed(StatusCode::OK, &InstalledPlan { epoch, ranges, log_index: reply.index }, &reply))
}

/// A number that was ported to another operator.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PortedNumber)]
pub(crate) struct PortedNumber {
    /// The phone number.
    msisdn: PhoneNumber,
    /// The new operator.
    operator: values::Operator,
    /// Effective time; absent if effective immediately.
    #[serde(skip_serializing_if = "Option::is_none")]
    from: Option<Timestamp>,
    /// Position in the province's log.
    log_index: u64,
}

/// Record a ported number (携号转网).
///
/// Applies to this province. The number's home province does not change.
#[utoipa::path(
    post, path = "/v1/number-plan/portability", tag = "number plan", operation_id = "port_number",
    request_body = PortNumberRequest,
    responses((status = 201, description = "Recorded", body = PortedNumber)),
)]
pub(crate) async fn port(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: PortNumberRequest = call.json()?;
    let msisdn = field::parse("msisdn", &input.msisdn)?;
    let operator = field::parse("operator", &input.operator)?;
    let from = field::optional("from", &input.from)?;
    let command = Command::PortNumber(command::PortNumber { msisdn, operator, from: from.unwrap_or_default() });
    let reply = api.propose(call.request(key, &input), command).await?;
    let body = PortedNumber {
        msisdn: msisdn.into(),
        operator: operator.into(),
        from: from.map(Into::into),
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}
