//! Number plan endpoints: look up a number, and check and install a new plan.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::record::Record;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::NumberLookupResponse;
use mpss_client::number_plan::{KeptBlock, PlanCheck};
use mpss_core::nation::plan_check;
use mpss_core::request_error::RequestError;
use mpss_domain::number_plan::{Blocks, NumberPlan};
use mpss_domain::{Command, Refusal, command};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_routing::plan_file::parse_plan_bytes;
use mpss_values as values;
use serde::Serialize;
use utoipa::ToSchema;

pub(super) fn routes() -> Vec<Route> {
    vec![
        // Several times the national table.
        route!(install, PlanInstall).body_limit(4 * MIB),
        route!(look_up, CatalogueRead).record(Record::None),
        route!(check, PlanInstall).body_limit(4 * MIB),
    ]
}

/// Look up the home province of a number.
///
/// Only the home province knows whether the number is ported. Any other group returns the operator of its range.
#[utoipa::path(
    get, path = "/v1/number-plan/{msisdn}", tag = "number plan", operation_id = "look_up_number",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "Home province and operator", body = NumberLookupResponse)),
)]
pub(crate) async fn look_up(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let msisdn = call.msisdn()?;
    let read = |state: &mpss_domain::State| state.number_info(msisdn);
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
/// The national platform publishes the plan to all provinces; a province installs one only while it is on its own. A
/// block that has subscribers keeps its home, and the checker sees those blocks. The plan is CSV with the columns
/// `first_prefix,last_prefix,province,operator`. The error for an invalid file names the line.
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
    let plan = parse_plan(&call, epoch)?;
    let ranges = plan.ranges.len();
    let text = std::str::from_utf8(&call.body).expect("a parsed plan is UTF-8");
    let request = call.request(key, &text);
    let command =
        command::InstallNumberPlan { occupied: Box::pin(plan_check::occupied(&api.context, &plan)).await, plan };
    let reply = api.propose(request, Command::InstallNumberPlan(Box::new(command))).await?;
    Ok(response::changed(StatusCode::OK, &InstalledPlan { epoch, ranges, log_index: reply.index }, &reply))
}

fn parse_plan(call: &ApiRequest, epoch: u64) -> Result<NumberPlan, Problem> {
    call.media_type("text/csv")?;
    parse_plan_bytes(&call.body, epoch).map_err(|error| {
        Problem::field(ErrorCode::InvalidNumberPlan, format!("line {}", error.line), error.to_string())
            .in_chinese(error.in_chinese())
    })
}

/// Check a number plan for blocks with subscribers.
///
/// Asks each province that would lose a block, and changes nothing.
#[utoipa::path(
    post, path = "/v1/number-plan-checks", tag = "number plan", operation_id = "check_number_plan",
    request_body(content = String, content_type = "text/csv", description = "The plan, at most 4 MiB"),
    responses((status = 200, description = "The blocks that would keep their home", body = PlanCheck)),
)]
async fn check(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    call.query(&[])?;
    let plan = parse_plan(&call, 1)?;
    let active =
        api.context.replica.read_linearizable(|state| state.plan().clone()).await.map_err(RequestError::from)?;
    let occupied = Box::pin(plan_check::occupied(&api.context, &plan)).await;
    let kept = occupied.iter().flat_map(|(province, found)| {
        let blocks = found.iter().flatten();
        blocks.map(move |block| KeptBlock {
            prefix: block.prefix,
            province: province.into(),
            subscribers: block.subscribers.into(),
        })
    });
    Ok(response::found(&PlanCheck {
        epoch: active.epoch,
        changed_blocks: active.losses(&plan.ranges).values().map(|lost| Blocks::count(lost)).sum(),
        kept_blocks: kept.collect(),
        silent_provinces: occupied
            .iter()
            .filter(|(_, found)| found.is_none())
            .map(|(province, _)| province.into())
            .collect(),
    }))
}
