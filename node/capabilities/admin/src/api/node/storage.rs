//! The data on a node's disks: status, scrubs, and acceptance of lost journal records.

use std::collections::BTreeSet;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::{
    AcceptLossesRequest, AcceptedLossInfo, BackupInfo, BackupResponse, DiskInfo, JournalInfo, LossInfo, OffsetRange,
    ScrubInfo, ScrubResponse, StorageAlarm, StorageResponse,
};
use mpss_cluster::journal::{JournalLoss, JournalRange};
use mpss_cluster::scrub::{DataKind, ScrubStatus};
use mpss_core::alarms;
use mpss_core::context::{Context, backup_dir};
use mpss_domain::cold::{LossAcceptance, LostRange};
use mpss_domain::command::AcceptJournalLoss;
use mpss_domain::{Command, LogTime};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};

use super::replicas::{forward_to_node, queried_node};

pub(crate) fn routes() -> Vec<Route> {
    // An offset or a directory can look like a phone number. `LeaderTransfer` has the same roles as `ScrubStart`, and
    // also admits a command that runs with a node's certificate.
    vec![
        route!(show, GroupRead).unmasked(),
        route!(start_scrub, ScrubStart | LeaderTransfer),
        route!(start_backup, ScrubStart | LeaderTransfer).unmasked(),
        route!(accept, LossAccept).unmasked(),
    ]
}

/// Returns the condition of this node's data. Needs neither a leader nor a read from disk.
pub(super) fn report(context: &Context) -> StorageResponse {
    let replica = &context.replica;
    let (health, space) = (replica.journal_store().health(), replica.disk_space());
    let scrub = replica.scrub().status().borrow().clone();
    let alarms = alarms::of_storage(context).into_iter();
    StorageResponse {
        node: context.number,
        alarms: alarms.map(|alarm| StorageAlarm { code: alarm.code.name().to_owned(), about: alarm.about }).collect(),
        journal: JournalInfo {
            bytes: health.bytes,
            missing_bytes: health.missing_bytes,
            percent: (health.bytes.saturating_sub(health.missing_bytes) * 100).checked_div(health.bytes).unwrap_or(100),
            losses: health.losses.into_iter().map(loss_info).collect(),
        },
        accepted_losses: replica.read(|state| state.loss_acceptances().map(acceptance_info).collect()),
        scrub: scrub.into_iter().map(scrub_info).collect(),
        disk: DiskInfo { free_bytes: space.free_bytes, reserve_bytes: space.reserve_bytes, low: space.is_low },
        backup: replica.backup_status().map(|backup| BackupInfo {
            age_seconds: backup.age.map(|age| age.as_secs()),
            lag_entries: backup.lag_entries,
            errors: backup.errors,
            served_entry: backup.served_entry,
        }),
        health: alarms::current_health(context),
    }
}

fn lost_range(range: &JournalRange) -> LostRange {
    let [after, before] = [range.previous, range.next].map(|record| record.map(|(_, at)| at));
    LostRange { start: range.offsets.start, end: range.offsets.end, after, before }
}

fn loss_info(loss: JournalLoss) -> LossInfo {
    let LostRange { start, end, after, before } = lost_range(&loss.range);
    LossInfo {
        range: OffsetRange { start, end },
        after: after.map(Into::into),
        before: before.map(Into::into),
        unanswered: loss.unanswered,
        accepted: loss.is_accepted,
        since: LogTime(loss.since_ms).into(),
    }
}

fn acceptance_info(acceptance: &LossAcceptance) -> AcceptedLossInfo {
    let LostRange { start, end, after, before } = acceptance.range;
    AcceptedLossInfo {
        range: OffsetRange { start, end },
        after: after.map(Into::into),
        before: before.map(Into::into),
        accepted_at: acceptance.at.into(),
        maker: acceptance.maker.clone(),
        reason: acceptance.reason.clone(),
    }
}

fn scrub_info((kind, status): (DataKind, ScrubStatus)) -> ScrubInfo {
    ScrubInfo {
        data: kind.name().to_owned(),
        passes: status.passes,
        served_request: status.served_request,
        finished_at: status.finished_ms.map(|ms| LogTime(ms).into()),
        bytes: status.bytes,
        repaired: status.repaired,
        unrepaired: status.unrepaired,
    }
}

/// Get the condition of a node's stored data.
#[utoipa::path(
    get, path = "/v1/storage", tag = "operation", operation_id = "get_storage",
    params(("node" = Option<u64>, Query, description = "A replica of the group; by default the responding node", example = 1)),
    responses((status = 200, description = "Journal, losses, scrub and disk space", body = StorageResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    match queried_node(&call)?.filter(|node| *node != api.context.number) {
        Some(node) => forward_to_node(&api, &call, node).await,
        None => Ok(response::found(&report(&api.context))),
    }
}

/// Start a scrub of a node.
///
/// Checks and repairs all its data at the configured rate, after any pass that is running. `GET /v1/storage` shows the
/// progress. The request is not stored: repeating it starts another pass.
#[utoipa::path(
    post, path = "/v1/storage/scrubs", tag = "operation", operation_id = "start_scrub",
    params(("node" = Option<u64>, Query, description = "A replica of the group; by default the responding node", example = 1)),
    responses((status = 200, description = "The scrub is requested", body = ScrubResponse)),
)]
async fn start_scrub(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    call.no_body()?;
    if let Some(node) = queried_node(&call)?.filter(|node| *node != api.context.number) {
        return forward_to_node(&api, &call, node).await;
    }
    // An audit record would need a write, which a group with disk trouble may refuse.
    tracing::info!(caller = %call.caller, "a scrub was requested");
    Ok(response::found(&ScrubResponse { request: api.context.replica.scrub().request() }))
}

/// Start a backup of a node.
///
/// Takes a snapshot and copies it to the node's continuous backup. `GET /v1/storage` shows when the copy is durable.
/// Needs no leader. The request is not stored: repeating it includes later entries.
#[utoipa::path(
    post, path = "/v1/storage/backups", tag = "operation", operation_id = "start_backup",
    params(("node" = Option<u64>, Query, description = "A replica of the group; by default the responding node", example = 1)),
    responses((status = 200, description = "The backup is requested", body = BackupResponse)),
)]
async fn start_backup(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.key()?;
    call.no_body()?;
    if let Some(node) = queried_node(&call)?.filter(|node| *node != api.context.number) {
        return forward_to_node(&api, &call, node).await;
    }
    let (context, replica) = (&api.context, &api.context.replica);
    // A follower first catches up with the acknowledged changes. Without a quorum, it saves what it has.
    if replica.contact().has_leader {
        let _ = replica.read_linearizable(|_| ()).await;
    }
    let entry = replica.request_backup().ok_or_else(|| {
        let detail = format!("node {} has no backup: set backup.dir, or use a node that has one", context.number);
        Problem::detailed(ErrorCode::BackupNotConfigured, detail)
    })?;
    tracing::info!(caller = %call.caller, entry, "a backup was requested");
    Ok(response::found(&BackupResponse { dir: backup_dir(&context.settings, replica).display().to_string(), entry }))
}

/// Accept the loss of journal records.
///
/// After the approval, charging records and the day-end close continue without them. Each range must be a loss that
/// the responding node reports as confirmed.
#[utoipa::path(
    post, path = "/v1/storage/accepted-losses", tag = "operation", operation_id = "accept_losses",
    request_body = AcceptLossesRequest,
    responses((status = 200, description = "A repeated request that has been approved", body = OperationResult)),
)]
async fn accept(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, input) = (call.key()?, call.json::<AcceptLossesRequest>()?);
    field::within("ranges", input.ranges.len(), 1..=AcceptLossesRequest::RANGES_MAX)?;
    let reason = text::text("reason", &input.reason, text::REASON_CHARS_MAX)?;
    let (request, replica) = (call.request(key, &input), &api.context.replica);
    let checked = confirmed(&input.ranges, &replica.journal_store().health().losses);
    let ranges = checked.as_ref().cloned().unwrap_or_default();
    let command = Command::AcceptJournalLoss(AcceptJournalLoss { ranges, reason });
    if let Err(problem) = checked
        && !super::is_repeated(&api.context, &request, &command).await?
    {
        return Err(problem);
    }
    submit(&api, request, command, None).await
}

/// Returns the distinct `ranges` with their times, if each is one of the confirmed `losses`.
fn confirmed(ranges: &[OffsetRange], losses: &[JournalLoss]) -> Result<Vec<LostRange>, Problem> {
    let check = |range: &OffsetRange| {
        let detail = match losses.iter().find(|loss| loss.range.offsets == (range.start..range.end)) {
            Some(loss) if loss.unanswered.is_empty() => return Ok(lost_range(&loss.range)),
            Some(loss) => format!(
                "replicas {:?} may still have offsets {range}: start them, or remove them from the group",
                loss.unanswered
            ),
            None => format!("this node reports no loss of offsets {range}: use the ranges of its GET /v1/storage"),
        };
        Err(Problem::field(ErrorCode::LossNotConfirmed, "ranges", detail))
    };
    ranges.iter().collect::<BTreeSet<_>>().into_iter().map(check).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_with_unanswered_replicas_is_refused_with_their_numbers() {
        let range = JournalRange { offsets: 10..20, previous: None, next: None };
        let loss = JournalLoss { range, unanswered: vec![2, 3], is_accepted: false, since_ms: 0 };
        let problem = confirmed(&[OffsetRange { start: 10, end: 20 }], &[loss]).expect_err("not confirmed");
        assert!(problem.detail_text().is_some_and(|detail| detail.starts_with("replicas [2, 3] may still have")));
    }
}
