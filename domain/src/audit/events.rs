//! Audit records for events that are not commands: reads, requests refused by a listener, and node events.

use serde::{Deserialize, Serialize};

use crate::audit::record::{AuditOutcome, AuditRecord, append};
use crate::audit::{NODE_EVENT, UNKNOWN};
use crate::base::ids::{Msisdn, WorkOrderId};
use crate::staff::{Name, Permission, tokens};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that audits reads and requests refused by a listener.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RecordAuditEvents {
    /// The events; each becomes one audit record.
    pub events: Vec<AuditEvent>,
    /// Number of refusals beyond the listener's limit, which are summarized in one record.
    pub more: u64,
    /// Tokens that were used.
    pub used: Vec<Name>,
}

/// An audited read, refused request or node event.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct AuditEvent {
    /// Stable name of the audit action.
    pub action: String,
    /// The caller, or [`UNKNOWN`].
    pub actor: String,
    /// The operation, row id and client address.
    pub about: Vec<String>,
    /// The subscriber concerned.
    pub customer: Option<Msisdn>,
    /// The caller's reason; may be empty.
    pub reason: String,
    /// The refusal code; `None` for a read, and for an admitted request from a channel or a node.
    pub refused: Option<String>,
    /// The work order that the caller named.
    pub work_order: Option<WorkOrderId>,
}

pub(crate) fn record_audit_events(state: &mut State, command: &RecordAuditEvents) -> Outcome {
    let mut more = command.more;
    for (index, AuditEvent { action, actor, about, customer, reason, refused, work_order }) in
        command.events.iter().cloned().enumerate()
    {
        // A read is submitted alone, so it is always recorded.
        if index > 0 && !state.entry.has_capacity() {
            more = more.saturating_add(1);
            continue;
        }
        let passed = if Permission::from_name(&action).is_some_and(Permission::is_audited_read) {
            AuditOutcome::Read
        } else if action.starts_with(NODE_EVENT) {
            AuditOutcome::Done
        } else {
            AuditOutcome::Requested
        };
        let record = AuditRecord { action, actor, about, customer, reason, work_order, ..AuditRecord::default() };
        append(state, record, refused.as_deref().map_or(passed, AuditOutcome::Refused));
    }
    if more > 0 {
        let record = AuditRecord {
            action: "more".to_owned(),
            actor: UNKNOWN.to_owned(),
            after: more.into(),
            ..AuditRecord::default()
        };
        append(state, record, AuditOutcome::Refused("too_many_requests"));
    }
    command.used.iter().for_each(|token| tokens::note_use(state, *token));
    Outcome::Done
}
