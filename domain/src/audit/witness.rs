//! Checkpoints of the own audit log, and witnessing those of other provinces. A witness keeps the edge of the other's tree and
//! only ever appends to it, so it can cosign one history alone.

use serde::{Deserialize, Serialize};

use crate::audit::Checkpoint;
use crate::audit::tree::{Hash, Tree};
use crate::base::ids::ProvinceId;
use crate::base::refusal::Refusal;
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

pub(crate) fn record_checkpoint(state: &mut State, new: &Checkpoint) -> Outcome {
    let last = state.audit.checkpoint.as_ref();
    if last.is_none_or(|(_, last)| (last.size, last.keys.len()) < (new.size, new.keys.len())) {
        let number = last.map_or(0, |(number, _)| *number) + 1;
        state.audit.checkpoint = Some((number, new.clone()));
        state.entry.record(None, JournalBody::Checkpointed { number, checkpoint: Box::new(new.clone()) });
    }
    Outcome::Done
}

/// Follow another province's tree towards a head that it claims.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct WitnessTree {
    /// The province of the caller's certificate.
    pub province: ProvinceId,
    /// Size of the tree before `leaves`; they are ignored unless it is the size known here.
    pub after: u64,
    /// Hashes of the next lines.
    pub leaves: Vec<Hash>,
    /// Size and root of the head.
    pub head: (u64, Hash),
}

pub(crate) fn witness_tree(state: &mut State, ask: &WitnessTree) -> Result<Outcome, Refusal> {
    let mut tree = state.witnessed_tree(ask.province);
    if tree.size() == ask.after {
        ask.leaves.iter().for_each(|leaf| tree.push(*leaf));
    }
    if tree.size() >= ask.head.0 && (tree.size(), tree.root()) != ask.head {
        return Err(Refusal::AnotherHistory);
    }
    state.entry.digest.feed(&(ask.province, &tree));
    state.audit.witnessed.insert(ask.province, tree);
    Ok(Outcome::Done)
}

/// Forget the tree of a province that was restored from a backup. The act's own audit line keeps its last head.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct WitnessAnew {
    /// That province.
    pub province: ProvinceId,
}

pub(crate) fn witness_anew(state: &mut State, ask: &WitnessAnew) -> Outcome {
    state.audit.witnessed.remove(&ask.province);
    Outcome::Done
}

impl State {
    /// The newest checkpoint, with its number.
    #[must_use]
    pub fn audit_checkpoint(&self) -> Option<&(u64, Checkpoint)> {
        self.audit.checkpoint.as_ref()
    }

    /// The tree of another province as far as it was shown here.
    #[must_use]
    pub fn witnessed_tree(&self, province: ProvinceId) -> Tree {
        self.audit.witnessed.get(&province).cloned().unwrap_or_default()
    }
}
