//! Detection of replica divergence.

use serde::{Deserialize, Serialize};

use crate::state::State;
use crate::state::outcome::{Divergence, Outcome};

/// The leader's running digest at an earlier log entry. A replica with a different digest there has diverged.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CompareDigest {
    /// Index of the entry.
    pub index: u64,
    /// The leader's digest after it.
    pub digest: u128,
}

pub(crate) fn compare_digest(state: &mut State, &CompareDigest { index, digest: leader }: &CompareDigest) -> Outcome {
    // The digest is unavailable if the entry is too old or predates this replica's state.
    if let Some(ours) = state.digests.at(index)
        && ours != leader
    {
        state.entry.diverged = Some(Divergence { index, leader, ours });
    }
    Outcome::Done
}
