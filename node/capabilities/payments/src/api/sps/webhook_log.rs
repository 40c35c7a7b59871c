//! An SP's webhook log. Only the leader sends webhooks, so other nodes forward these requests to it.

use std::time::Duration;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::leader::remote_leader;
use mpss_client::{PendingWebhook, WebhookAttemptInfo, WebhookLogResponse, WebhookRetryResponse};
use mpss_core::caller::CallerIdentity;
use mpss_core::outbox::webhook_log::{ATTEMPTS_MAX, AttemptResult, WebhookAttempt};
use mpss_core::request_error::RequestError;
use mpss_domain::audit::events::AuditEvent;
use mpss_domain::{Effect, EffectId, EffectRow, OrderId, Refusal, SpId, State as ProvinceState};
use mpss_gateways::sp::WebhookKind;
use mpss_http::{Problem, response};
use mpss_values as values;
use mpss_values::WebhookEvent;

/// The audit action of a manual retry, which has no permission of its own.
const RETRY_ACTION: &str = "sp.webhook_retry";
/// Maximum number of outbox rows that one request reads. The outbox has no index by SP.
const SCAN_ROWS_MAX: usize = 100_000;

pub(crate) fn routes() -> Vec<Route> {
    // Only replicas have `AlarmShare`. It admits the node that has checked the caller and forwards the request.
    vec![
        route!(show, SpRead | AlarmShare).forward_by_id::<SpId>(),
        route!(retry, SpSuspend | OwnOrder | AlarmShare).forward_by_id::<SpId>(),
    ]
}

/// Returns the SP in the path, and the current state.
async fn known_sp(api: &ApiState, call: &ApiRequest) -> Result<(SpId, Box<ProvinceState>), Problem> {
    let sp: SpId = call.id()?;
    let found = api.context.replica.read_linearizable(|state| state.sp(sp).map(|_| Box::new(state.clone()))).await;
    let state = found.map_err(RequestError::from)?;
    Ok((sp, state.ok_or_else(|| Problem::refused(Refusal::SpNotFound).for_path_resource())?))
}

/// Returns the leader's response, or `None` if this node is the leader.
async fn ask_leader(api: &ApiState, call: &ApiRequest) -> Option<HandlerResult> {
    let status = api.context.replica.watch().borrow().clone();
    let leader = remote_leader(&status)?;
    Some(api.leader.forward(call, leader).await)
}

fn event_of(kind: WebhookKind) -> WebhookEvent {
    if kind == WebhookKind::Deliver { WebhookEvent::Deliver } else { WebhookEvent::Cancel }
}

/// Returns the order and the type of `row`, if it is a webhook of `sp`.
fn as_webhook(row: &EffectRow, sp: SpId) -> Option<(&EffectRow, OrderId, WebhookKind)> {
    match row.effect {
        Effect::DeliveryWebhook { sp: to, order } if to == sp => Some((row, order, WebhookKind::Deliver)),
        Effect::CancelWebhook { sp: to, order } if to == sp => Some((row, order, WebhookKind::Cancel)),
        _ => None,
    }
}

/// Get an SP's webhook log.
///
/// Returns a page of the pending webhooks, and the last 100 answered and 100 failed attempts. The leader keeps
/// attempts in memory: it lacks those of other leaders, and those from before its last start.
#[utoipa::path(
    get, path = "/v1/sps/{id}/webhook-log", tag = "catalogue", operation_id = "get_webhook_log",
    params(
        ("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001"),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 100, description = "Maximum number of pending webhooks, 1 to 100; default 100"),
    ),
    responses((status = 200, description = "Pending webhooks and recent attempts", body = WebhookLogResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["cursor", "limit"])?;
    let from = EffectId(cursor::number_cursor(&query)?.unwrap_or(0));
    let limit = query.limit("limit", ATTEMPTS_MAX, ATTEMPTS_MAX)?;
    let (sp, state) = known_sp(&api, &call).await?;
    if let Some(response) = ask_leader(&api, &call).await {
        return response;
    }
    let (oldest, pending_count, pending_incomplete, next_cursor) = {
        let mut rows = state.effects_from(from);
        let mut webhooks = rows.by_ref().take(SCAN_ROWS_MAX).filter_map(|row| as_webhook(row, sp)).peekable();
        let oldest: Vec<_> = webhooks.by_ref().take(limit).collect();
        let unlisted = webhooks.peek().map(|(row, ..)| row.id);
        let count = (oldest.len() + webhooks.count()) as u64;
        let unread = rows.next().map(|row| row.id);
        (oldest, count, unread.is_some(), unlisted.or(unread).map(|id| id.0.to_string()))
    };
    let log = &api.context.webhooks;
    let ids: Vec<EffectId> = oldest.iter().map(|(row, ..)| row.id).collect();
    let schedule = log.schedule(sp, ids).await;

    let (now, wall_time) = (api.context.env.clock.monotonic(), api.wall_time());
    let if_future = |at: Duration| {
        let wait_ms = u64::try_from(at.saturating_sub(now).as_millis()).ok()?;
        (wait_ms > 0).then(|| wall_time.plus_ms(wait_ms).into())
    };
    let webhook_id = |id: EffectId| format!("{}-{}", api.here(), id.0);
    let describe = |attempt: WebhookAttempt| WebhookAttemptInfo {
        webhook_id: webhook_id(attempt.webhook),
        event: event_of(attempt.kind),
        order_id: attempt.order.into(),
        attempt: attempt.number,
        at: attempt.at.into(),
        result: attempt.result.into(),
        http_status: if let AttemptResult::HttpError(status) = attempt.result { Some(status) } else { None },
    };
    let pending = oldest.into_iter().map(|(row, order, kind)| PendingWebhook {
        webhook_id: webhook_id(row.id),
        event: event_of(kind),
        order_id: order.into(),
        created_at: row.at.into(),
        last_failure: log.last_failure(sp, row.id).map(describe),
        next_attempt_at: schedule.get(&row.id).copied().and_then(if_future),
    });
    Ok(response::found(&WebhookLogResponse {
        pending: pending.collect(),
        pending_count,
        pending_incomplete,
        next_cursor,
        attempts: log.attempts(sp).into_iter().map(describe).collect(),
        retry_allowed_at: if_future(log.retry_from(sp)),
    }))
}

/// Retry an SP's failed webhooks now.
///
/// Ends their backoff, at most once in 10 seconds. If the next request fails, the backoff resumes. A pause that the
/// SP's server has requested with Retry-After still applies.
#[utoipa::path(
    post, path = "/v1/sps/{id}/webhook-retries", tag = "catalogue", operation_id = "retry_webhooks",
    params(("id" = values::SpId, Path, description = "The SP", example = "S20260101120000000-44-00001")),
    responses((status = 200, description = "Whether the backoff has ended", body = WebhookRetryResponse)),
)]
async fn retry(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    call.no_body()?;
    call.query(&[])?;
    let (sp, _) = known_sp(&api, &call).await?;
    if let CallerIdentity::Staff(principal, reason) = &call.caller.identity {
        if !api.context.webhooks.admit_retry(sp, api.context.env.clock.monotonic()) {
            return Ok(response::found(&WebhookRetryResponse { started: false }));
        }
        let event = AuditEvent {
            action: RETRY_ACTION.to_owned(),
            actor: principal.to_string(),
            about: vec![sp.to_string()],
            reason: reason.clone(),
            ..AuditEvent::default()
        };
        api.staff.audit_before(event).await.map_err(Problem::from_read_error)?;
    }
    if let Some(response) = ask_leader(&api, &call).await {
        return response;
    }
    let started = api.context.webhooks.retry(sp, api.context.env.clock.monotonic());
    Ok(response::found(&WebhookRetryResponse { started }))
}
