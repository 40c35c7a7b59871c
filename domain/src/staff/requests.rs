//! Storage, expiry and policy of approval requests. Decisions are in `approval.rs`.

use serde::{Deserialize, Serialize};

use crate::audit::record::{self, AuditOutcome, AuditRecord};
use crate::base::ids::{ApprovalId, IssuedId, Msisdn, OrderId};
use crate::base::refusal::Refusal;
use crate::base::time::DAY_MS;
use crate::cold::{Pin, pins};
use crate::sms::notify::notify_number;
use crate::sms::templates::SmsContent;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{
    Approval, ApprovalPolicy, ApprovalRequest, ApprovalStatus, ApprovalSubject, Name, Permission, Role,
};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Time for which a request is kept after its expiry time, or after its decision if it does not expire, in ms.
const RETENTION_MS: u64 = 6 * DAY_MS;

/// Command to approve or reject an approval request. The maker may reject it too, which withdraws it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideApproval {
    /// The pending request.
    pub approval: ApprovalId,
    /// `true` to approve, `false` to reject.
    pub approved: bool,
    /// The checker's reason; may be empty.
    pub reason: String,
}

/// Command that authorizes a change of the Raft group. The leader makes the change after this command has run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PermitGroupChange {
    /// `true` for a membership change, `false` for a leadership transfer.
    pub of_members: bool,
    /// A description of the change, for the checker.
    pub change: String,
}

impl StaffCommand for PermitGroupChange {
    fn case(&self, _: &State) -> Case {
        Case::new(if self.of_members { Permission::GroupChange } else { Permission::LeaderTransfer }, "group")
            .after(&self.change)
    }
}

pub(crate) const fn permit(_: &mut State, _: &PermitGroupChange) -> Outcome {
    Outcome::Done
}

pub(crate) fn set_approval_policy(state: &mut State, new: &ApprovalPolicy) -> Result<Outcome, Refusal> {
    let is_strict = new.finance_from <= ApprovalPolicy::default().finance_from
        && ApprovalPolicy::TTL_RANGE_MS.contains(&new.approval_ttl_ms);
    if new.version <= state.approval_policy().version || !is_strict {
        return Err(Refusal::PolicyNotNewer);
    }
    state.entry.digest.feed(new);
    state.staff.policy = *new;
    Ok(Outcome::Done)
}

/// Opens an approval request on behalf of the actor of the current command, for the approvers in the permission table.
pub(crate) fn open(state: &mut State, pending: ApprovalSubject, case: &Case) -> ApprovalId {
    open_for(state, pending, case, case.permission.rule().checkers)
}

/// Like [`open`], with the node as the maker.
pub(crate) fn open_as_node(state: &mut State, pending: ApprovalSubject, case: &Case) -> ApprovalId {
    let caller = (state.entry.actor.take(), state.entry.staff.take());
    let id = open(state, pending, case);
    (state.entry.actor, state.entry.staff) = caller;
    id
}

/// Removes a request whose subject no longer needs a decision.
pub(crate) fn remove(state: &mut State, id: ApprovalId) {
    state.staff.requests.remove(&id);
}

pub(super) fn open_for(state: &mut State, pending: ApprovalSubject, case: &Case, approvers: &[Role]) -> ApprovalId {
    let (id, at) = (state.ids.issue(state.now, state.province), state.now);
    let expires_at =
        matches!(pending, ApprovalSubject::Command(_)).then(|| at.plus_ms(state.approval_policy().approval_ttl_ms));
    let (by, reason) = state.entry.staff.clone().unzip();
    let row = ApprovalRequest {
        id,
        maker: state.entry.actor_name().parse().expect("an actor has a valid name"),
        reason: case.reason.clone().or(reason).unwrap_or_default(),
        work_order: state.entry.work_order,
        expires_at,
        approvers: approvers.to_vec(),
        status: ApprovalStatus::Pending,
        by,
        at,
        pending,
        permission: case.permission.rule().name.to_owned(),
        customer: case.customer,
        returned: case.returned,
        replaces: case.replaced_digest(),
        result: None,
    };
    state.entry.digest.feed(&row);
    // The request is described from its award or order for as long as it is kept.
    pins::pin(state, &row.pending, Pin::Approval(id));
    state.staff.requests.insert(id, row);
    if let Some(due) = expires_at {
        state.timers.insert(Timer::new(due, TimerKind::ApprovalExpiry(id)), ());
    }
    id
}

/// Records the maker and the checker of a change to an order. `refunded` is the buyer if money was returned, who then
/// gets their staff numbers by SMS, unless the line has ended.
pub(crate) fn record_approval(
    state: &mut State,
    (order, id): (OrderId, ApprovalId),
    approval: Approval,
    refunded: Option<Msisdn>,
) {
    state.staff.approvals.insert((order, id), approval);
    if let Some(buyer) = refunded.and_then(|buyer| state.current_number(buyer, order)) {
        let numbers = [approval.maker, approval.checker].map(|name| state.staff_number(name));
        notify_number(state, buyer, SmsContent::Approved(order, numbers));
    }
}

/// Schedules the removal of a request that was just decided, unless its expiry timer will do that.
pub(super) fn schedule_removal(state: &mut State, row: &ApprovalRequest) {
    if row.expires_at.is_none() {
        state.timers.insert(Timer::new(state.now.plus_ms(RETENTION_MS), TimerKind::ApprovalExpiry(row.id)), ());
    }
}

fn record_expiry(state: &mut State, row: &ApprovalRequest) {
    let action = row.permission.clone();
    let actor = row.maker.to_string();
    let reason = row.reason.clone();
    let (customer, work_order) = (row.customer, row.work_order);
    record::append(
        state,
        AuditRecord { action, actor, reason, customer, work_order, ..AuditRecord::default() }.about(row.id),
        AuditOutcome::Expired,
    );
}

/// Expires the stored commands of a user whose credentials are revoked, since an attacker may have submitted them.
pub(super) fn expire_all_of(state: &mut State, maker: Name) {
    let own = state
        .approval_requests()
        .filter(|row| row.maker == maker && row.status == ApprovalStatus::Pending && row.expires_at.is_some());
    for row in own.cloned().collect::<Vec<_>>() {
        // If the entry is full, the audit record of the revocation must suffice.
        if state.entry.has_capacity() {
            record_expiry(state, &row);
        }
        state.staff.requests.insert(row.id, ApprovalRequest { status: ApprovalStatus::Expired, ..row });
    }
}

/// Handles a request's timer, which fires at its expiry time and again at its removal.
pub(crate) fn on_approval_timer(state: &mut State, timer: Timer, id: ApprovalId) {
    state.timers.remove(&timer);
    let Some(mut row) = state.staff.requests.remove(&id) else { return };
    if row.status == ApprovalStatus::Pending {
        record_expiry(state, &row);
        row.status = ApprovalStatus::Expired;
    }
    if Some(timer.due) == row.expires_at {
        state.timers.insert(Timer::new(timer.due.plus_ms(RETENTION_MS), timer.kind), ());
        state.staff.requests.insert(id, row);
    }
}

pub(crate) fn check_approval_requests(state: &State) -> Result<(), String> {
    state.approval_requests().try_for_each(|row| {
        let has_timer = |due| state.timers.get(&Timer::new(due, TimerKind::ApprovalExpiry(row.id))).is_some();
        match (row.status, row.expires_at) {
            (ApprovalStatus::Approved(checker, _), _) if checker == row.maker => {
                Err(format!("{} was approved by its maker", row.id))
            }
            (ApprovalStatus::Pending, None) => Ok(()),
            (_, Some(at)) if has_timer(at) || has_timer(at.plus_ms(RETENTION_MS)) => Ok(()),
            (
                ApprovalStatus::Approved(_, at) | ApprovalStatus::Rejected(_, at) | ApprovalStatus::Failed(_, at, _),
                None,
            ) if has_timer(at.plus_ms(RETENTION_MS)) => Ok(()),
            _ => Err(format!("{} would never be removed", row.id)),
        }
    })
}

impl State {
    /// Returns an approval request that is pending or was within about the last week.
    #[must_use]
    pub fn approval_request(&self, id: ApprovalId) -> Option<&ApprovalRequest> {
        self.staff.requests.get(&id)
    }

    /// Returns all approval requests, oldest first.
    pub fn approval_requests(&self) -> impl Iterator<Item = &ApprovalRequest> {
        self.staff.requests.iter().map(|(_, row)| row)
    }

    /// Returns the active maker-checker settings.
    #[must_use]
    pub fn approval_policy(&self) -> ApprovalPolicy {
        self.staff.policy
    }

    /// Returns the approved requests that changed an order.
    pub fn approvals_of(&self, order: OrderId) -> impl Iterator<Item = (ApprovalId, Approval)> {
        let rows = self.staff.approvals.iter_from((order, ApprovalId::from_bits(0)));
        rows.take_while(move |((of, _), _)| *of == order).map(|((_, id), row)| (*id, *row))
    }
}

impl StaffCommand for ApprovalPolicy {
    fn case(&self, state: &State) -> Case {
        Case::new(Permission::PolicySet, "approval-policy").before(state.approval_policy()).after(self)
    }
}
