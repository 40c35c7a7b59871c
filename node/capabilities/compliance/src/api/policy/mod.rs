//! The policy as one file: its endpoints, its format, and its distribution to the provinces.

use axum::extract::State;
use mpss_api::access::{MIB, Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::compliance::policy::{
    PolicyFileActivation, PolicyFileCancellation, PolicyFileChange, PolicyFileCheck, PolicyFileRequest,
    PolicyFileResponse, PolicyFileScheduled,
};
use mpss_core::request_error::RequestError;
use mpss_domain::policy::{
    ApplyPolicy, CancelPolicyChange, Policies, PolicyKey, PolicySetting, ScheduledPolicy, is_accounting_key,
    is_publishable_key,
};
use mpss_domain::staff::Permission;
use mpss_domain::{Command, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};

use self::file::PolicyFile;

pub mod file;

pub(crate) fn routes() -> Vec<Route> {
    // A bank account's number may have the format of a phone number.
    vec![
        route!(show, BooksRead).unmasked(),
        route!(check, BooksRead).unmasked().body_limit(MIB / 4),
        route!(apply, PolicySet).body_limit(MIB / 4),
        route!(publish, PolicyPublish).body_limit(MIB / 4),
        route!(cancel, PolicySet | PolicyPublish).body_limit(MIB / 4),
    ]
}

/// Reads a file of a request against `active`.
///
/// # Errors
/// `invalid_policy`, whose detail has one line `line:column: message` for each problem.
pub fn read_or_problem(text: &str, active: &Policies) -> Result<PolicyFile, Problem> {
    file::read(text, active).map_err(|problems| {
        let lines: Vec<String> = problems.iter().map(ToString::to_string).collect();
        let chinese: Vec<_> = problems.iter().map(|problem| problem.message_zh.as_str()).collect();
        Problem::field(ErrorCode::InvalidPolicy, "file", lines.join("\n")).in_chinese(chinese.join("；"))
    })
}

/// Returns a consistent, current view of the state.
async fn current(api: &ApiState) -> Result<ProvinceState, Problem> {
    Ok(api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?)
}

/// Returns the keys of `policies` that the caller may read.
fn readable_keys(call: &ApiRequest, policies: &Policies) -> Vec<PolicyKey> {
    let sees_all = call.caller.principal().is_some_and(|principal| principal.may_initiate(Permission::AccountingRead));
    policies.keys().into_iter().filter(|row| sees_all || !is_accounting_key(&row.key)).collect()
}

/// Returns the settings that differ from their key in `active`.
fn changes(active: &[PolicyKey], settings: &[PolicySetting]) -> Vec<PolicyFileChange> {
    let changed = settings.iter().filter_map(|new| {
        let old = active.iter().find(|row| row.key == new.key && row.value != new.value)?;
        Some(PolicyFileChange { key: new.key.clone(), before: old.value.to_string(), after: new.value.to_string() })
    });
    changed.collect()
}

/// Get the policy file.
///
/// Returns all versioned policies of this province as commented TOML, with the history of versions and the scheduled
/// changes.
#[utoipa::path(
    get, path = "/v1/policy-file", tag = "operation", operation_id = "get_policy_file",
    responses((status = 200, description = "The active policy", body = PolicyFileResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let state = current(&api).await?;
    let version = state.policy_version();
    let rows = state.policy_rows();
    let keys = readable_keys(&call, &state.policies());
    let file = format!(
        "# The policy of province {}. Edit it, and run `mpss admin policy diff` and `mpss admin policy apply`. Omitted keys keep their\n\
         # values. A line such as `active_from = 2027-01-01T00:00:00+08:00` before the first table schedules the change.\n\n\
         # The file is refused if it would undo a later change. Remove this key to apply the file regardless.\n\
         version = {version}\n{}",
        api.here(),
        file::write(&keys),
    );
    let history = rows.history.iter().rev().map(|row| PolicyFileActivation {
        version: row.version,
        active_from: row.at.into(),
        national: row.is_national,
    });
    let describe = |row: &ScheduledPolicy| PolicyFileScheduled {
        number: row.number,
        active_from: row.active_from.into(),
        national: row.publication.is_some(),
        declinable: row.is_declinable,
        changes: changes(&keys, &row.settings),
    };

    Ok(response::found(&PolicyFileResponse {
        version,
        file,
        history: history.collect(),
        scheduled: rows.scheduled.iter().map(describe).collect(),
        dropped: rows.dropped.as_ref().map(describe),
    }))
}

/// Check a policy file.
///
/// Returns every error with its line and column, or else the differences from the active policy. Changes nothing.
#[utoipa::path(
    post, path = "/v1/policy-file/checks", tag = "operation", operation_id = "check_policy_file",
    request_body = PolicyFileRequest,
    responses((status = 200, description = "The errors or the differences", body = PolicyFileCheck)),
)]
async fn check(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (_, body) = (call.key()?, call.json::<PolicyFileRequest>()?);
    field::optional("active_from", &body.active_from)?;
    let state = current(&api).await?;
    let (version, active) = (state.policy_version(), state.policies());
    let result = match file::read(&body.file, &active) {
        Ok(mut file) => {
            let differences = active.differences(&file.policies);
            file.settings.retain(|new| differences.iter().any(|change| change.key == new.key));
            PolicyFileCheck {
                version,
                outdated: file.version.is_some_and(|edited| state.policy_rows().is_outdated(edited, &file.settings)),
                errors: Vec::new(),
                changes: changes(&readable_keys(&call, &active), &file.settings),
            }
        }
        Err(errors) => PolicyFileCheck { version, outdated: false, errors, changes: Vec::new() },
    };
    Ok(response::found(&result))
}

/// Apply a policy file.
///
/// Changes the keys of this province that differ in the file, at the approval or from `active_from`. A change in the
/// table `accounting` needs the permission `agreement.set` too.
#[utoipa::path(
    post, path = "/v1/policy-file/changes", tag = "operation", operation_id = "apply_policy_file",
    request_body = PolicyFileRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn apply(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    Box::pin(propose(&api, &call, false)).await
}

/// Publish a policy file to all provinces.
///
/// At the national platform only. The platform and every province take all keys of the file, except those that each
/// province decides itself: `accounting`, `approvals`, the thresholds for a checker, the second line, password guessing
/// and recovery, and retention periods. A province that is unreachable takes them when it is reached. A publication that
/// changes a value waits in each province for its `nation.notice_hours`.
#[utoipa::path(
    post, path = "/v1/policy-file/publications", tag = "operation", operation_id = "publish_policy_file",
    request_body = PolicyFileRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn publish(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    Box::pin(propose(&api, &call, true)).await
}

async fn propose(api: &ApiState, call: &ApiRequest, publish: bool) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<PolicyFileRequest>()?);
    let requested = field::optional("active_from", &body.active_from)?;
    let command = command_of(&current(api).await?, &body.file, requested, publish)?;
    submit(api, call.request(key, &body), Command::ApplyPolicy(Box::new(command)), None).await
}

/// Returns the command for a file. The state machine refuses an outdated or unchanged file, so that a repeated request
/// gets its first response.
fn command_of(
    state: &ProvinceState,
    text: &str,
    active_from: Option<mpss_domain::LogTime>,
    publish: bool,
) -> Result<ApplyPolicy, Problem> {
    let active = state.policies();
    let file = read_or_problem(text, &active)?;
    let (active_from, differences) = (active_from.or(file.active_from), active.differences(&file.policies));
    let mut settings = file.settings;
    if publish {
        settings.retain(|setting| is_publishable_key(&setting.key));
    } else {
        // A value that is active now is still a change if it follows a scheduled one.
        let earlier = state.policy_rows().scheduled.iter().filter(|row| Some(row.active_from) <= active_from);
        let pending: Vec<&String> = earlier.flat_map(|row| &row.settings).map(|setting| &setting.key).collect();
        settings.retain(|new| pending.contains(&&new.key) || differences.iter().any(|change| change.key == new.key));
    }
    Ok(ApplyPolicy { settings, based_on: file.version, active_from, publish })
}

/// Cancel a scheduled change of the policy.
///
/// Needs the permission and the approval that the change itself needed. At the national platform, it also withdraws a
/// publication from the provinces. In a province, it declines a publication.
#[utoipa::path(
    post, path = "/v1/policy-file/cancellations", tag = "operation", operation_id = "cancel_policy_change",
    request_body = PolicyFileCancellation,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn cancel(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, body) = (call.key()?, call.json::<PolicyFileCancellation>()?);
    let number = field::within("number", body.number, 1..=crate::api::INT32_MAX)?;
    let command = Command::CancelPolicyChange(CancelPolicyChange { number: number.into() });
    submit(&api, call.request(key, &body), command, None).await
}
