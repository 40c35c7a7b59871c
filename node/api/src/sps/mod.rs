//! Endpoints for SPs (service providers): admit, get, suspend and resume.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api_types::AdmitSpRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::sps::Sp;
use mpss_domain::sps::admission::RiskGrade;
use mpss_domain::{LogTime, Outcome, ProvinceId, Refusal, SpId, Verb, command};
use mpss_http::validation::field::{self, Shown};
use mpss_http::validation::text;
use mpss_http::{Problem, response};
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;
use crate::errors::unexpected;

pub(crate) mod admission;
pub(crate) mod keys;
pub(crate) mod platform_keys;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(admit, SpAdd).unmasked(),
        route!(list, GoodsLook).unmasked(),
        route!(show, SpLook).forward_by_id::<SpId>().unmasked(),
        route!(suspend, SpSuspend).forward_by_id::<SpId>(),
        route!(resume, SpResume).forward_by_id::<SpId>(),
    ]
}

/// The maximum page size.
const PAGE_MAX: usize = 500;
/// The default page size.
const PAGE_USUAL: usize = 100;

/// An SP.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Sp)]
pub(crate) struct SpBody<'a> {
    /// The SP's id, which names the province that admitted it.
    #[schema(value_type = String, example = "S20260101120000000-44-00001")]
    sp_id: Shown<SpId>,
    /// The SP's name.
    name: &'a str,
    /// The URL that delivery webhooks are posted to.
    notice_url: &'a str,
    /// `active` or `suspended`.
    #[schema(example = "active")]
    status: &'static str,
    /// The risk grade, if the SP was admitted by application: `a`, `b` or `c`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "b")]
    risk_grade: Option<&'static str>,
    /// The province that admitted it.
    #[schema(value_type = String, example = "44")]
    province: Shown<ProvinceId>,
    /// When the SP was admitted.
    #[schema(value_type = String, format = DateTime)]
    admitted_at: Shown<LogTime>,
    /// The log index at which this was read.
    log_index: u64,
}

impl<'a> SpBody<'a> {
    fn new(sp: &'a Sp, grade: Option<RiskGrade>, log_index: u64) -> Self {
        Self {
            sp_id: Shown(sp.id),
            name: &sp.name,
            notice_url: &sp.notice_url,
            status: status(sp.suspended),
            risk_grade: grade.map(RiskGrade::name),
            province: Shown(sp.id.province().unwrap_or(ProvinceId::NATIONAL)),
            admitted_at: Shown(sp.admitted_at),
            log_index,
        }
    }
}

const fn status(suspended: bool) -> &'static str {
    if suspended { "suspended" } else { "active" }
}

/// Admit an SP.
///
/// Applies to this province.
#[utoipa::path(
    post, path = "/v1/sps", tag = "catalogue", operation_id = "admit_sp",
    request_body = AdmitSpRequest<'_>,
    responses((status = 201, description = "Admitted", body = SpBody<'_>)),
)]
pub(crate) async fn admit(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let key = call.key()?;
    let ask: AdmitSpRequest<'_> = call.json()?;
    let name = text::text("name", ask.name.as_str(), text::NAME_CHARS_MAX)?;
    let notice_url = text::url("notice_url", ask.notice_url.as_str())?;
    let reply = api.propose(call.request(key, &ask), Verb::AdmitSp(command::AdmitSp { name, notice_url })).await?;
    let Outcome::Sp(id) = reply.outcome else { return Err(unexpected(&reply)) };
    // The response depends only on the request and the id, so a replay is identical.
    let body = SpBody {
        sp_id: Shown(id),
        name: ask.name.as_str(),
        notice_url: ask.notice_url.as_str(),
        status: status(false),
        risk_grade: None,
        province: Shown(api.here()),
        admitted_at: Shown(id.issued_at()),
        log_index: reply.index,
    };
    Ok(response::created(&body, &reply, &format!("/v1/sps/{id}")))
}

/// A page of SPs.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpPage)]
pub(crate) struct SpPage<'a> {
    /// The SPs, ordered by id.
    sps: Vec<SpBody<'a>>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    next_cursor: Option<Shown<SpId>>,
    /// The log index at which this was read.
    log_index: u64,
}

/// List SPs.
///
/// Returns the SPs of this province.
#[utoipa::path(
    get, path = "/v1/sps", tag = "catalogue", operation_id = "list_sps",
    params(
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page", example = "S20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, description = "SPs on the page, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "A page", body = SpPage<'_>)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let query = call.query(&["cursor", "limit"])?;
    let limit = query.limit("limit", PAGE_USUAL, PAGE_MAX)?;
    let after: Option<SpId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    let view = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    let mut found = view.sps().filter(|sp| after.is_none_or(|after| sp.id > after));
    let sps: Vec<SpBody<'_>> =
        found.by_ref().take(limit).map(|sp| SpBody::new(sp, view.grade_of(sp.id), view.index())).collect();
    let more = found.next().is_some();
    let next_cursor = sps.last().filter(|_| more).map(|sp| sp.sp_id);
    Ok(response::found(&SpPage { sps, next_cursor, log_index: view.index() }))
}

/// Get an SP.
#[utoipa::path(
    get, path = "/v1/sps/{id}", tag = "catalogue", operation_id = "show_sp",
    params(("id" = String, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "The SP", body = SpBody<'_>)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let id: SpId = call.id()?;
    let found = api
        .context
        .replica
        .read_linearizable(|state| state.sp(id).cloned().map(|sp| (sp, state.grade_of(id), state.index())));
    let found = found.await.map_err(RequestError::from)?;
    let (sp, grade, index) = found.ok_or_else(|| Problem::refused(Refusal::SpNotFound).of_path())?;
    Ok(response::found(&SpBody::new(&sp, grade, index)))
}

/// The result of suspending or resuming an SP.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpStatusChange)]
pub(crate) struct SpMoved {
    /// Id of the SP.
    #[schema(value_type = String, example = "S20260101120000000-44-00001")]
    sp_id: Shown<SpId>,
    /// `active` or `suspended`.
    #[schema(example = "suspended")]
    status: &'static str,
    /// Position in the province's log.
    log_index: u64,
}

/// Suspend an SP.
///
/// Sales of all its products stop immediately.
#[utoipa::path(
    post, path = "/v1/sps/{id}/suspend", tag = "catalogue", operation_id = "suspend_sp",
    params(("id" = String, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "Suspended", body = SpMoved)),
)]
pub(crate) async fn suspend(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    set_suspended(api, call, true).await
}

/// Resume a suspended SP.
#[utoipa::path(
    post, path = "/v1/sps/{id}/resume", tag = "catalogue", operation_id = "resume_sp",
    params(("id" = String, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "Resumed", body = SpMoved)),
)]
pub(crate) async fn resume(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    set_suspended(api, call, false).await
}

async fn set_suspended(api: ApiState, call: ApiRequest, suspended: bool) -> Answer {
    let (key, sp): (_, SpId) = (call.key()?, call.id()?);
    call.no_body()?;
    let verb = Verb::SetSpSuspended(command::SetSpSuspended { sp, suspended });
    let reply = api.propose(call.request(key, &()), verb).await.map_err(Problem::of_path)?;
    let body = SpMoved { sp_id: Shown(sp), status: status(suspended), log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}
