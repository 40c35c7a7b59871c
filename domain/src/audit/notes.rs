//! Lines of what is no command: looks, refusals at a door, events of nodes.

use serde::{Deserialize, Serialize};

use crate::audit::line::{Line, LineOutcome, append};
use crate::audit::{NODE_EVENT, UNKNOWN};
use crate::base::ids::Msisdn;
use crate::staff::{Act, Name, tokens};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Record looks and refusals at a door, which change nothing else.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct NoteActs {
    /// One line each.
    pub notes: Vec<Note>,
    /// Refusals beyond the door's bound; one line counts them.
    pub more: u64,
    /// Tokens that were used.
    pub used: Vec<Name>,
}

/// A look, or a refusal at a door.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Note {
    /// Stable name of the act.
    pub act: String,
    /// The caller, or [`UNKNOWN`].
    pub who: String,
    /// Operation, row, address.
    pub about: Vec<String>,
    /// The subscriber concerned.
    pub customer: Option<Msisdn>,
    /// The caller's reason; may be empty.
    pub reason: String,
    /// Code of the refusal; `None` for a look, and for a request of a channel or a node that is let through.
    pub refused: Option<String>,
}

pub(crate) fn note_acts(state: &mut State, ask: &NoteActs) -> Outcome {
    let mut more = ask.more;
    for (place, Note { act, who, about, customer, reason, refused }) in ask.notes.iter().cloned().enumerate() {
        // A look comes alone, so it always has its line.
        if place > 0 && !state.entry.has_room() {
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
    ask.used.iter().for_each(|token| tokens::note_use(state, *token));
    Outcome::Done
}
