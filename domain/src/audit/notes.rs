//! Audit records for events that are not commands: reads, requests refused by a listener, and node events.

use serde::{Deserialize, Serialize};

use crate::audit::line::{Line, LineOutcome, append};
use crate::audit::{NODE_EVENT, UNKNOWN};
use crate::base::ids::Msisdn;
use crate::staff::{Act, Name, tokens};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that audits reads and requests refused by a listener.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct NoteActs {
    /// The events; each becomes one audit record.
    pub notes: Vec<Note>,
    /// Number of refusals beyond the listener's limit, which are summarized in one record.
    pub more: u64,
    /// Tokens that were used.
    pub used: Vec<Name>,
}

/// An audited read, refused request or node event.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Note {
    /// Stable name of the audit action.
    pub act: String,
    /// The caller, or [`UNKNOWN`].
    pub who: String,
    /// The operation, row id and client address.
    pub about: Vec<String>,
    /// The subscriber concerned.
    pub customer: Option<Msisdn>,
    /// The caller's reason; may be empty.
    pub reason: String,
    /// The refusal code; `None` for a read, and for an admitted request from a channel or a node.
    pub refused: Option<String>,
}

pub(crate) fn note_acts(state: &mut State, command: &NoteActs) -> Outcome {
    let mut more = command.more;
    for (index, Note { act, who, about, customer, reason, refused }) in command.notes.iter().cloned().enumerate() {
        // A read is submitted alone, so it is always recorded.
        if index > 0 && !state.entry.has_room() {
            more = more.saturating_add(1);
            continue;
        }
        let passed = if Act::named(&act).is_some_and(Act::is_recorded_look) {
            LineOutcome::Looked
        } else if act.starts_with(NODE_EVENT) {
            LineOutcome::Done
        } else {
            LineOutcome::Asked
        };
        let line = Line { act, who, about, customer, reason, ..Line::default() };
        append(state, line, refused.as_deref().map_or(passed, LineOutcome::Refused));
    }
    if more > 0 {
        let line = Line { act: "more".to_owned(), who: UNKNOWN.to_owned(), after: more.into(), ..Line::default() };
        append(state, line, LineOutcome::Refused("too_many_requests"));
    }
    command.used.iter().for_each(|token| tokens::note_use(state, *token));
    Outcome::Done
}
