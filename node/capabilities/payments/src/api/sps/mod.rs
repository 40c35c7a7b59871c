//! Endpoints for SPs (service providers): admit, get, suspend, resume and change the webhook URL.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_client::{AdmitSpRequest, SpPage, SpResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::sps::Sp;
use mpss_domain::sps::admission::RiskGrade;
use mpss_domain::{Command, Outcome, ProvinceId, Refusal, SpId, command};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::validation::text;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::SpStatus;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) mod admission;
pub(crate) mod keys;
pub(crate) mod platform_keys;
pub(crate) mod webhook_log;
pub(crate) mod webhook_target;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(admit, SpAdd).unmasked(),
        route!(list, ProductRead).unmasked(),
        route!(show, SpRead).forward_by_id::<SpId>().unmasked(),
        route!(suspend, SpSuspend).forward_by_id::<SpId>(),
        route!(resume, SpResume).forward_by_id::<SpId>(),
        route!(set_webhook, SpWebhook).forward_by_id::<SpId>(),
    ]
}

/// The maximum page size.
const PAGE_MAX: usize = 500;
/// The default page size.
const PAGE_DEFAULT: usize = 100;

fn sp_response(sp: &Sp, grade: Option<RiskGrade>, log_index: u64) -> SpResponse {
    SpResponse {
        sp_id: sp.id.into(),
        name: sp.name.clone(),
        webhook_url: sp.webhook_url.clone(),
        status: status(sp.suspended),
        risk_grade: grade.map(Into::into),
        province: sp.id.province().unwrap_or(ProvinceId::NATIONAL).into(),
        admitted_at: sp.admitted_at.into(),
        log_index,
    }
}

const fn status(suspended: bool) -> SpStatus {
    if suspended { SpStatus::Suspended } else { SpStatus::Active }
}

/// Admit an SP.
///
/// Admits the SP in this province once a second user approves. With the policy `merchants.profile_required`, an SP needs
/// an application instead.
#[utoipa::path(
    post, path = "/v1/sps", tag = "catalogue", operation_id = "admit_sp",
    request_body = AdmitSpRequest<'_>,
    responses((status = 201, description = "Admitted", body = SpResponse)),
)]
pub(crate) async fn admit(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: AdmitSpRequest<'_> = call.json()?;
    let name = text::text("name", input.name.as_str(), text::NAME_CHARS_MAX)?;
    let webhook_url = webhook_target::validate(&api.context.settings, input.webhook_url.as_str())?;
    let reply =
        api.propose(call.request(key, &input), Command::AdmitSp(command::AdmitSp { name, webhook_url })).await?;
    let Outcome::Sp(id) = reply.outcome else { return Err(unexpected(&reply)) };
    // The response depends only on the request and the id, so a replay is identical.
    let body = SpResponse {
        sp_id: id.into(),
        name: input.name.as_str().to_owned(),
        webhook_url: input.webhook_url.as_str().to_owned(),
        status: status(false),
        risk_grade: None,
        province: api.here().into(),
        admitted_at: id.issued_at().into(),
        log_index: reply.index,
    };
    Ok(response::created(&body, &reply, &format!("/v1/sps/{id}")))
}

/// List SPs.
///
/// Returns the SPs of this province.
#[utoipa::path(
    get, path = "/v1/sps", tag = "catalogue", operation_id = "list_sps",
    params(
        ("cursor" = Option<values::SpId>, Query, description = "`next_cursor` of the previous page", example = "S20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "SPs on the page, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "A page", body = SpPage)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let after: Option<SpId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    let view = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    let mut found = view.sps().filter(|sp| after.is_none_or(|after| sp.id > after));
    let sps: Vec<SpResponse> =
        found.by_ref().take(limit).map(|sp| sp_response(sp, view.grade_of(sp.id), view.index())).collect();
    let more = found.next().is_some();
    let next_cursor = sps.last().filter(|_| more).map(|sp| sp.sp_id.to_string());
    Ok(response::found(&SpPage { sps, next_cursor, log_index: view.index() }))
}

/// Get an SP.
#[utoipa::path(
    get, path = "/v1/sps/{id}", tag = "catalogue", operation_id = "get_sp",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The SP", body = SpResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: SpId = call.id()?;
    let found = api
        .context
        .replica
        .read_linearizable(|state| state.sp(id).cloned().map(|sp| (sp, state.grade_of(id), state.index())));
    let found = found.await.map_err(RequestError::from)?;
    let (sp, grade, index) = found.ok_or_else(|| Problem::refused(Refusal::SpNotFound).for_path_resource())?;
    Ok(response::found(&sp_response(&sp, grade, index)))
}

/// The result of suspending or resuming an SP.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpStatusChange)]
pub(crate) struct SpStatusChange {
    /// Id of the SP.
    sp_id: values::SpId,
    /// Status of an SP.
    status: SpStatus,
    /// Position in the province's log.
    log_index: u64,
}

/// Suspend an SP.
///
/// Sales of all its products stop immediately.
#[utoipa::path(
    post, path = "/v1/sps/{id}/suspend", tag = "catalogue", operation_id = "suspend_sp",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "Suspended", body = SpStatusChange)),
)]
pub(crate) async fn suspend(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    set_suspended(api, call, true).await
}

/// Resume a suspended SP.
#[utoipa::path(
    post, path = "/v1/sps/{id}/resume", tag = "catalogue", operation_id = "resume_sp",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "Resumed", body = SpStatusChange)),
)]
pub(crate) async fn resume(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    set_suspended(api, call, false).await
}

async fn set_suspended(api: ApiState, call: ApiRequest, suspended: bool) -> HandlerResult {
    let (key, sp): (_, SpId) = (call.key()?, call.id()?);
    call.no_body()?;
    let command = Command::SetSpSuspended(command::SetSpSuspended { sp, suspended });
    let reply = api.propose(call.request(key, &()), command).await.map_err(Problem::for_path_resource)?;
    let body = SpStatusChange { sp_id: sp.into(), status: status(suspended), log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// A request to change an SP's webhook URL.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetSpWebhook)]
struct WebhookRequest {
    /// The new URL.
    #[schema(format = "uri", example = "https://sp.example/webhooks")]
    webhook_url: String,
}

/// Change an SP's webhook URL.
///
/// Takes effect once a reviewer approves, also for the webhooks that are still queued.
#[utoipa::path(
    put, path = "/v1/sps/{id}/webhook", tag = "catalogue", operation_id = "set_sp_webhook",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    request_body = WebhookRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn set_webhook(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let sp: SpId = call.id()?;
    let input: WebhookRequest = call.json()?;
    let webhook_url = webhook_target::validate(&api.context.settings, input.webhook_url.as_str())?;
    let command = Command::SetWebhookUrl(command::SetWebhookUrl { sp, webhook_url });
    mpss_api::submit::submit(&api, call.request(key, &input), command, None).await
}
