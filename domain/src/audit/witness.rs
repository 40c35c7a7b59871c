//! Checkpoints of this province's audit log, and witnessing of other provinces' logs. A witness stores the right edge
//! of the other tree and only appends to it, so it cannot cosign two diverging logs.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::audit::Checkpoint;
use crate::audit::tree::{Hash, Tree};
use crate::base::ids::ProvinceId;
use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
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

/// Command that extends the witnessed tree of another province towards a claimed tree head.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct WitnessTree {
    /// The province of the caller's certificate.
    pub province: ProvinceId,
    /// Size of the tree before `leaves`. The leaves are ignored unless this equals the stored size.
    pub after: u64,
    /// Right edge of the tree of size `after`, from a province that has lost records; otherwise empty.
    pub edge: Vec<Hash>,
    /// Hashes of the next audit records.
    pub leaves: Vec<Hash>,
    /// Size and root of the claimed tree head.
    pub head: (u64, Hash),
}

pub(crate) fn witness_tree(state: &mut State, command: &WitnessTree) -> Result<Outcome, Refusal> {
    let mut tree = state.witnessed_tree(command.province);
    // A witness that has seen nothing accepts any log, so it may as well start from an edge.
    if tree.size() == 0 {
        tree = Tree::resume(command.after, command.edge.clone()).unwrap_or_default();
    }
    if tree.size() == command.after {
        command.leaves.iter().for_each(|leaf| tree.push(*leaf));
    }
    if tree.size() >= command.head.0 && (tree.size(), tree.root()) != command.head {
        return Err(Refusal::AuditLogDiverged);
    }
    state.entry.digest.feed(&(command.province, &tree));
    state.audit.witnessed.insert(command.province, tree);
    Ok(Outcome::Done)
}

/// Command that resets the witnessed tree of a province restored from a backup. Its audit record keeps the last tree
/// head.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ResetWitness {
    /// The restored province.
    pub province: ProvinceId,
}

impl StaffCommand for ResetWitness {
    fn case(&self, state: &State) -> Case {
        let tree = state.witnessed_tree(self.province);
        Case::new(Permission::ResetWitness, self.province)
            .before(json!({ "lines": tree.size(), "root": hex::encode(tree.root()) }))
            // A diverged tree still grows by each chunk of leaves that ends before the claimed head.
            .depends_only_on(state.audit.resets.get(&self.province))
    }
}

pub(crate) fn reset_witness(state: &mut State, command: &ResetWitness) -> Outcome {
    state.audit.witnessed.remove(&command.province);
    *state.audit.resets.get_or_insert_with(command.province, || 0) += 1;
    Outcome::Done
}

impl State {
    /// Returns the latest checkpoint and its number.
    #[must_use]
    pub fn audit_checkpoint(&self) -> Option<&(u64, Checkpoint)> {
        self.audit.checkpoint.as_ref()
    }

    /// Returns another province's tree, as far as this province has witnessed it.
    #[must_use]
    pub fn witnessed_tree(&self, province: ProvinceId) -> Tree {
        self.audit.witnessed.get(&province).cloned().unwrap_or_default()
    }
}
