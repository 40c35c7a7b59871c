//! Construction and appending of audit records.

use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::audit::tree::{self, Tree};
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::staff::{Act, ActStatus};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

/// China's offset from UTC, in ms.
const CHINA_MS: u64 = 28_800_000;

/// An audit record without its outcome and sequence number.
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

/// Appends the audit record for a command's result, and returns the result.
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
        Ok(Outcome::FileTaken { run, .. }) => (line.about(run), LineOutcome::Done),
        Ok(Outcome::Adjustment(id)) => (line.about(id), LineOutcome::Done),
        Ok(Outcome::Settlement(id)) => (line.about(id), LineOutcome::Done),
        Ok(Outcome::PayoutFile(id)) => (line.about(id), LineOutcome::Done),
        Ok(_) => (line, LineOutcome::Done),
    };
    line.about.dedup();
    let approval = match result {
        Ok(Outcome::Award(id)) => state.award(id).and_then(|row| row.approval),
        Ok(Outcome::Adjustment(id)) => state.adjustment(id).and_then(|row| row.approval),
        Ok(Outcome::Settlement(id)) => state.settlement(id).and_then(|row| row.approval),
        _ => None,
    };
    match approval.filter(|id| state.asked_act(*id).is_some_and(|row| row.status == ActStatus::Waiting)) {
        Some(id) => append(state, line.about(id), LineOutcome::Asked),
        None => append(state, line, outcome),
    }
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
    let mut object = json!({
        "about": line.about, "act": line.act, "after": line.after,
        "at": state.now.plus_ms(CHINA_MS).to_string().replace('Z', "+08:00"),
        "before": line.before, "code": code, "log_index": state.index, "n": number, "outcome": outcome,
        "province": state.province.to_string(), "reason": Some(line.reason).filter(|reason| !reason.is_empty()),
        "second": line.second, "who": line.who, "work_order": null,
    });
    // Key order would otherwise depend on a Cargo feature.
    object.sort_all_objects();
    let line = object.to_string();
    state.audit.tree.push(tree::leaf(line.as_bytes()));
    state.entry.record(None, JournalBody::Audited { number, line });
}

impl State {
    /// Returns the Merkle tree of all audit records.
    #[must_use]
    pub fn audit_tree(&self) -> &Tree {
        &self.audit.tree
    }

    /// Returns a subscriber's identifier in audit records: the masked number, and a keyed digest for searching.
    #[must_use]
    pub fn audit_name_of(&self, msisdn: Msisdn) -> String {
        let Some(salt) = self.audit.salt else { return msisdn.masked() };
        let digest =
            Sha256::new().chain_update(salt.to_be_bytes()).chain_update(msisdn.number().to_be_bytes()).finalize();
        format!("{}#{}", msisdn.masked(), hex::encode(&digest[..8]))
    }
}
