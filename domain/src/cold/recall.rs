//! Recall: cold rows come back, each with the proof that it is the newest there is under its key.

use serde::{Deserialize, Serialize};

use super::keys::is_cold;
use super::{Digest, ShelfName, rows};
#[cfg(feature = "mutants")]
use crate::base::mutant::Mutant;
use crate::state::State;
use crate::state::outcome::Outcome;

/// Takes rows back into memory. Harmless when repeated, and when they are there.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Recall {
    /// In the order in which they are taken.
    pub proofs: Vec<Proof>,
}

impl Recall {
    /// Proofs that one command should carry at most; each has some kilobytes.
    pub const PROOFS_MAX: usize = 64;
}

/// What the journal has under a key, and the way from there to a digest in the state.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Proof {
    /// The shelf.
    pub shelf: ShelfName,
    /// The key on it.
    pub key: u64,
    /// Of [`ShelfName::Answers`]: the request id whose answer is looked for.
    pub request: u128,
    /// The row; empty when there is none.
    #[serde(with = "serde_bytes")]
    pub row: Vec<u8>,
    /// Key and digest of each row of its block; empty for a late row, whose digest the state has.
    pub block: Vec<(u64, Digest)>,
    /// Last key and digest of each block of its page; empty while the page is not full.
    pub page: Vec<(u64, Digest)>,
}

/// See [`Recall`]. [`Outcome::NotInMemory`] when a proof does not hold; the others are taken.
pub(crate) fn recall(state: &mut State, Recall { proofs }: &Recall) -> Outcome {
    let refused = proofs.iter().filter(|proof| !take_in(state, proof)).count();
    if refused == 0 { Outcome::Done } else { Outcome::NotInMemory }
}

/// False when the proof is needed and does not hold.
pub(super) fn take_in(state: &mut State, proof: &Proof) -> bool {
    let (&Proof { shelf, key, request, ref row, .. }, Some(policy)) = (proof, state.cold.policy) else { return false };
    let is_needed = match shelf {
        ShelfName::Orders => is_cold(state, key),
        ShelfName::Answers => state.cold.answers.rows_with(request).any(|number| number == key),
    };
    if !is_needed {
        return true;
    }
    if !holds(state, proof) {
        return false;
    }
    state.entry.digest.feed(&(shelf, key, request));
    if shelf == ShelfName::Answers {
        state.cold.answers.take_back(key, request, row, (state.now, state.policy.duplicate_window_ms));
        return true;
    }
    if rows::put_back(state, key, row) {
        state.cold.late.insert(key, None);
    }
    state.cold.keep(key, state.now.plus_ms(policy.stay_ms()));
    true
}

fn holds(state: &State, Proof { shelf, key, row, block, page, .. }: &Proof) -> bool {
    let late = state.cold.late.get(key).copied().flatten().filter(|_| *shelf == ShelfName::Orders);
    if late == Some(Digest::of(row)) {
        return true;
    }
    let (is_newest, is_its_block) = (late.is_none(), state.cold.shelf(*shelf).proves(*key, page, block));
    #[cfg(feature = "mutants")]
    let (is_newest, is_its_block) = (
        is_newest || state.is_mutant(Mutant::OlderRowTakenBack),
        is_its_block || late.is_none() && state.is_mutant(Mutant::ProofOfAnyPage),
    );
    let listed = block.iter().find(|(of, _)| of == key).map(|(_, digest)| *digest);
    is_newest && is_its_block && listed.map_or(row.is_empty(), |digest| digest == Digest::of(row))
}
