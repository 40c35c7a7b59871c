//! The audit log (审计日志): one line of canonical JSON for each act, written in the log entry of the act itself. Lines go to
//! the journal; the state keeps the Merkle tree over them.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::base::ids::{Msisdn, ProvinceId};
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::staff::{Act, Name, tokens};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

pub mod tree;
pub mod witness;

use tree::Tree;

/// The journal's stream of lines; no SP has these bits.
pub const LINES: u64 = u64::MAX - 1;
/// The journal's stream of checkpoints.
pub const CHECKPOINTS: u64 = u64::MAX - 2;
/// `who` of a caller that has proved nothing; no person can have this name.
pub const UNKNOWN: &str = "?";
/// China's offset from UTC, in ms.
const CHINA_MS: u64 = 28_800_000;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct AuditRows {
    tree: Tree,
    /// Key of subscribers' digests; never exported.
    pub(crate) salt: Option<u128>,
    /// The newest checkpoint, with its number.
    checkpoint: Option<(u64, witness::Checkpoint)>,
    /// Trees of the provinces that this one is a witness of.
    witnessed: Table<ProvinceId, Tree, 32>,
}

/// A line, but for its outcome and its place.
#[derive(Default)]
pub(crate) struct Line {
    pub(crate) act: String,
    pub(crate) who: String,
    pub(crate) second: Option<String>,
    pub(crate) about: Vec<String>,
    pub(crate) customer: Option<Msisdn>,
    pub(crate) before: Value,
    pub(crate) after: Value,
    pub(crate) reason: String,
}

impl Line {
    pub(crate) fn new(act: Act, who: impl ToString) -> Self {
        Self { act: act.rule().name.to_owned(), who: who.to_string(), ..Self::default() }
    }

    pub(crate) fn about(mut self, row: impl ToString) -> Self {
        self.about.push(row.to_string());
        self
    }
}

pub(crate) enum LineOutcome<'a> {
    Asked,
    Done,
    Refused(&'a str),
    Lapsed,
    Looked,
}

/// Appends the line of a command's result, and hands the result back.
pub(crate) fn record(state: &mut State, line: Line, result: Result<Outcome, Refusal>) -> Result<Outcome, Refusal> {
    let (mut line, outcome) = match result {
        Err(refusal) | Ok(Outcome::Refused(refusal)) => {
            append(state, line, LineOutcome::Refused(refusal.code()));
            return Err(refusal);
        }
        Ok(Outcome::ActWaits(id)) => (line.about(id), LineOutcome::Asked),
        Ok(Outcome::Sp(id)) => (line.about(id), LineOutcome::Done),
        Ok(Outcome::Product(id)) => (line.about(id), LineOutcome::Done),
        Ok(Outcome::Award(id)) => (line.about(id), LineOutcome::Done),
        Ok(Outcome::SpApplication(id)) => (line.about(id), LineOutcome::Done),
        Ok(_) => (line, LineOutcome::Done),
    };
    line.about.dedup();
    append(state, line, outcome);
    result
}

pub(crate) fn append(state: &mut State, mut line: Line, outcome: LineOutcome<'_>) {
    let (outcome, code) = match outcome {
        LineOutcome::Asked => ("asked", None),
        LineOutcome::Done => ("done", None),
        LineOutcome::Refused(code) => ("refused", Some(code)),
        LineOutcome::Lapsed => ("lapsed", None),
        LineOutcome::Looked => ("looked", None),
    };
    line.about.extend(line.customer.map(|customer| state.audit_name_of(customer)));
    let number = state.audit_tree().size() + 1;
    let mut whole = json!({
        "about": line.about, "act": line.act, "after": line.after,
        "at": state.now.plus_ms(CHINA_MS).to_string().replace('Z', "+08:00"),
        "before": line.before, "code": code, "log_index": state.index, "n": number, "outcome": outcome,
        "province": state.province.to_string(), "reason": Some(line.reason).filter(|reason| !reason.is_empty()),
        "second": line.second, "who": line.who, "work_order": null,
    });
    // The order of keys would follow a Cargo feature otherwise.
    whole.sort_all_objects();
    let line = whole.to_string();
    state.access.audit.tree.push(tree::leaf(line.as_bytes()));
    state.entry.record(None, JournalBody::Audited { number, line });
}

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
        let passed =
            if Act::named(&act).is_some_and(Act::is_recorded_look) { LineOutcome::Looked } else { LineOutcome::Asked };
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

impl State {
    /// The tree over all lines.
    #[must_use]
    pub const fn audit_tree(&self) -> &Tree {
        &self.access.audit.tree
    }

    /// A subscriber as lines name them: the masked number, and a keyed digest to search by.
    #[must_use]
    pub fn audit_name_of(&self, msisdn: Msisdn) -> String {
        let Some(salt) = self.access.audit.salt else { return msisdn.masked() };
        let digest =
            Sha256::new().chain_update(salt.to_be_bytes()).chain_update(msisdn.number().to_be_bytes()).finalize();
        format!("{}#{}", msisdn.masked(), hex::encode(&digest[..8]))
    }
}
