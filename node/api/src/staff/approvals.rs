//! Approval requests (maker-checker): list them, preview their effects, and approve or reject them.

use std::collections::BTreeMap;

use axum::extract::State;
use mpss_api_types::OrderApproval;
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::{RequestError, accepted};
use mpss_domain::staff::people::PersonChange;
use mpss_domain::staff::waiting::{DecideAct, PermitGroupChange};
use mpss_domain::staff::{ActStatus, Actor, Approval, AskedAct, Rights, Role};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{ActId, Effect, Msisdn, Outcome, Refusal, State as ProvinceState, Verb};
use mpss_http::approval::ActTaken;
use mpss_http::validation::text;
use mpss_http::{Problem, response};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::{act, names_of};
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;

/// The time within which an approved change of the Raft group must be made, in ms.
const PERMIT_MS: u64 = 3_600_000;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, ActLook).unmasked(), route!(show, ActLook).unmasked(), route!(decide, ActDecide)]
}

/// An operation that needs a second user's approval.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = ApprovalRequest)]
pub struct ActBody {
    /// The id of the approval request.
    pub act_id: String,
    /// The name of the permission that the operation requires.
    pub act: String,
    /// `waiting`, `done`, `rejected` or `lapsed`.
    #[schema(example = "waiting")]
    pub status: String,
    /// The ids of the records that the operation concerns.
    pub about: Vec<String>,
    /// The maker.
    pub who: String,
    /// The maker's reason; may be empty.
    pub reason: String,
    /// Roles that may approve it.
    pub approvers: Vec<String>,
    /// The user who approved or rejected the request.
    pub second: Option<String>,
    /// The time at which the request expires undecided. Requests for awards, adjustments and settlements do not expire.
    pub lapses_at: Option<String>,
    /// While pending: the values that the operation would change.
    pub changes: Vec<ActChange>,
    /// While pending: the postings that it would make in this province, except those that depend on another system's
    /// response.
    pub postings: Vec<ActPosting>,
    /// While pending: the SMS that it would send.
    pub texts: Vec<String>,
    /// The error code with which an approval by the caller would be refused now.
    pub refusal: Option<String>,
    /// Only for the checker of an invitation: the activation code that the invited user needs in addition to the
    /// maker's link.
    pub approver_code: Option<String>,
}

/// One value that an operation changes.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ActChange {
    /// The dotted path of the value. Amounts in a policy are in fen.
    pub field: String,
    /// The current value; may be empty.
    pub before: String,
    /// The new value; may be empty.
    pub after: String,
}

/// One posting that an operation would make.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ActPosting {
    /// The ledger account.
    pub account: String,
    /// In yuan: a debit is positive, a credit negative.
    pub amount: String,
}

pub(crate) fn order_approval((act, row): (ActId, Approval)) -> OrderApproval {
    OrderApproval {
        act_id: act.to_string(),
        who: row.maker.to_string(),
        second: row.second.to_string(),
        log_index: row.index,
    }
}

impl ActBody {
    /// The page size of the list of approval requests.
    pub const PAGE: usize = 50;

    fn of(state: &ProvinceState, row: &AskedAct, caller: &Rights) -> Self {
        let case = row.case(state);
        let (status, second) = match row.status {
            ActStatus::Waiting => ("waiting", None),
            ActStatus::Done(second, _) => ("done", Some(second)),
            ActStatus::Rejected(second, _) => ("rejected", Some(second)),
            ActStatus::Lapsed => ("lapsed", None),
        };
        let mut body = Self {
            act_id: row.id.to_string(),
            act: case.act.rule().name.to_owned(),
            status: status.to_owned(),
            about: case.about.into_iter().chain(case.customer.map(Msisdn::masked)).collect(),
            who: row.maker.to_string(),
            reason: row.reason.clone(),
            approvers: names_of(&row.approvers),
            second: second.map(|name| name.to_string()),
            lapses_at: row.lapses_at.map(|at| at.to_string()),
            ..Self::default()
        };
        let mut decision = state.check_decision(row, caller, true);
        if row.status == ActStatus::Waiting {
            body.changes = ActChange::between([&case.before, &case.after]);
            decision = decision.and(body.foresee(state, row));
        }
        Self { refusal: decision.err().map(|refusal| refusal.code().to_owned()), ..body }
    }

    fn foresee(&mut self, state: &ProvinceState, row: &AskedAct) -> Result<(), Refusal> {
        let preview = state.preview(row)?;
        for record in preview.journal {
            let JournalBody::Posted { postings, .. } = record.body else { continue };
            for (account, amount) in postings {
                self.postings.push(ActPosting { account: account.to_string(), amount: amount.to_string() });
            }
        }
        for effect in preview.effects {
            if let Effect::Sms { language, text, .. } = effect {
                self.texts.push(text.render(language));
            }
        }
        Ok(())
    }
}

impl ActChange {
    /// Returns the leaves in which two JSON values differ.
    #[must_use]
    pub fn between(sides: [&Value; 2]) -> Vec<Self> {
        let mut leaves = BTreeMap::<String, [String; 2]>::new();
        for (side, whole) in sides.into_iter().enumerate() {
            let mut open = vec![(String::new(), whole)];
            while let Some((path, value)) = open.pop() {
                match value {
                    Value::Null => {}
                    Value::Object(fields) => {
                        open.extend(fields.iter().map(|(name, value)| (format!("{path}.{name}"), value)))
                    }
                    Value::Array(all) if all.iter().all(Value::is_string) => {
                        leaves.entry(path).or_default()[side] =
                            all.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(", ");
                    }
                    Value::Array(all) => {
                        open.extend(all.iter().enumerate().map(|(place, value)| (format!("{path}.{place}"), value)))
                    }
                    _ => {
                        leaves.entry(path).or_default()[side] =
                            value.as_str().map_or_else(|| value.to_string(), str::to_owned)
                    }
                }
            }
        }
        let changed = leaves.into_iter().filter(|(_, [before, after])| before != after);
        changed
            .map(|(path, [before, after])| ActChange { field: path.trim_start_matches('.').to_owned(), before, after })
            .collect()
    }
}

fn may_see(caller: &Rights, row: &AskedAct) -> bool {
    row.maker == caller.name || caller.has_any(&row.approvers) || caller.has_any(&[Role::Auditor])
}

/// List the pending approval requests that the caller made or may approve.
#[utoipa::path(
    get, path = "/v1/acts", tag = "staff", operation_id = "list_acts",
    params(("after" = Option<String>, Query, description = "The last approval request of the previous page", example = "M20260101120000000-44-00001")),
    responses((status = 200, description = "The oldest 50 pending requests", body = Vec<ActBody>)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let caller = call.staff()?;
    let after =
        call.query(&["after"])?.get("after").map(|id| mpss_http::validation::field::id("after", id)).transpose()?;
    let state = api.context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?;
    let rows = state
        .asked_acts()
        .filter(|row| Some(row.id) > after && row.status == ActStatus::Waiting && may_see(caller, row));
    Ok(response::found(&rows.take(ActBody::PAGE).map(|row| ActBody::of(&state, row, caller)).collect::<Vec<_>>()))
}

/// Get an approval request with a preview of its effects.
#[utoipa::path(
    get, path = "/v1/acts/{id}", tag = "staff", operation_id = "show_act",
    params(("id" = String, Path, description = "The approval request", example = "M20260101120000000-44-00001")),
    responses((status = 200, description = "The approval request, which is retained for a week", body = ActBody)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (caller, id, _) = (call.staff()?, call.id()?, call.query(&[])?);
    let state = api.context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?;
    let row = state.asked_act(id).filter(|row| may_see(caller, row));
    let row = row.ok_or_else(|| Problem::refused(Refusal::ActNotFound).of_path())?;
    let mut body = ActBody::of(&state, row, caller);
    if let (Some(Verb::ChangePerson(ask)), ActStatus::Done(second, _)) = (&row.verb(), row.status)
        && let PersonChange::Add(_, invitation) | PersonChange::Invite(invitation) = &ask.change
        && caller.actor == Actor::Person(second)
    {
        body.approver_code = Some(api.staff.approver_code(invitation));
    }
    Ok(response::found(&body))
}

/// The checker's decision.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ActDecision {
    /// True approves and executes the request. False rejects it, or withdraws the caller's own.
    approved: bool,
    /// The reason for a rejection.
    #[schema(max_length = 200, example = "wrong order")]
    reason: Option<String>,
}

/// Approve or reject an approval request.
#[utoipa::path(
    post, path = "/v1/acts/{id}/decision", tag = "staff", operation_id = "decide_act", request_body = ActDecision,
    params(("id" = String, Path, description = "The approval request", example = "M20260101120000000-44-00001")),
    responses((status = 200, description = "Decided", body = ActTaken)),
)]
async fn decide(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, ask) = (call.key()?, call.json::<ActDecision>()?);
    let reason = ask.reason.as_ref().map(|reason| text::text("reason", reason, text::REASON_CHARS_MAX)).transpose()?;
    let decision = DecideAct { act: call.id()?, approved: ask.approved, reason: reason.unwrap_or_default() };
    act(&api, call.request(key, &ask), Verb::DecideAct(Box::new(decision)), None).await
}

/// Checks that staff may make this change of the Raft group now. A membership change is allowed when its request is
/// repeated after approval, and only until a later change is approved.
pub(crate) async fn permit_group_change(
    api: &ApiState,
    call: &ApiRequest,
    ask: PermitGroupChange,
) -> Result<(), Problem> {
    let id = Some(call.request_id(call.key()?, &ask.change)).filter(|_| ask.of_members);
    let reply =
        api.context.propose(&CallerRequest { caller: call.caller.clone(), id }, Verb::PermitGroupChange(ask)).await?;
    if let Outcome::ActWaits(id) = reply.outcome {
        let state = api.context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?;
        let is_later = |row: &AskedAct, at| matches!((&row.verb(), row.status), (Some(Verb::PermitGroupChange(_)), ActStatus::Done(_, then)) if then > at);
        let is_good = |at| state.now().ms_since(at) < PERMIT_MS && !state.asked_acts().any(|row| is_later(row, at));
        match state.asked_act(id).map(|row| row.status) {
            Some(ActStatus::Waiting) => {}
            Some(ActStatus::Done(_, at)) if is_good(at) => return Ok(()),
            Some(ActStatus::Rejected(..)) => return Err(Refusal::ActDecided.into()),
            _ => return Err(Refusal::ActLapsed.into()),
        }
    }
    Ok(accepted(reply).map(drop)?)
}
