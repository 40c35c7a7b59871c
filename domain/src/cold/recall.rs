//! Recall of evicted rows, each with a proof that it is the newest version under its key.

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use super::keys::is_cold;
use super::store::LateDigest;
use super::{ColdStoreKind, Digest, rows};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Loads evicted rows back into memory. Idempotent; rows already in memory are skipped.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Recall {
    /// The proofs, in the order in which they are applied.
    pub proofs: Vec<Proof>,
}

impl Recall {
    /// Maximum number of proofs that one command should carry; each is a few kilobytes.
    pub const PROOFS_MAX: usize = 64;
}

/// The journal's row for a key, with the hash path that links it to a digest in the state.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Proof {
    /// The store that holds the row.
    pub store: ColdStoreKind,
    /// The row's key in that store.
    pub key: u64,
    /// For [`ColdStoreKind::Replies`], the request id to look up.
    pub request: u128,
    /// The encoded row; empty if there is none.
    #[serde(with = "serde_bytes")]
    pub row: Vec<u8>,
    /// Key and digest of each row in the block; empty for a late row, whose digest is in the state.
    pub block: Vec<(u64, Digest)>,
    /// Last key and digest of each block in the page; empty while the page is not full.
    pub page: Vec<(u64, Digest)>,
}

/// Applies all valid proofs. Returns [`Outcome::NotInMemory`] if any proof is invalid.
pub(crate) fn recall(state: &mut State, Recall { proofs }: &Recall) -> Outcome {
    let refused = proofs.iter().filter(|proof| !load_proof(state, proof)).count();
    if refused == 0 { Outcome::Done } else { Outcome::NotInMemory }
}

/// Verifies `proof` and loads its row. Returns `false` if the proof is needed but invalid.
pub(super) fn load_proof(state: &mut State, proof: &Proof) -> bool {
    let (&Proof { store, key, request, ref row, .. }, Some(policy)) = (proof, state.cold.policy) else { return false };
    let is_needed = match store {
        ColdStoreKind::Transactions => is_cold(state, key),
        ColdStoreKind::Replies => state.cold.replies.rows_with(request).any(|number| number == key),
    };
    if !is_needed {
        return true;
    }
    if !is_valid(state, proof) {
        return false;
    }
    state.entry.digest.feed(&(store, key, request));
    if store == ColdStoreKind::Replies {
        state.cold.replies.restore(key, request, row, (state.now, state.policy.duplicate_window_ms));
        return true;
    }
    if rows::restore(state, key, row) {
        state.cold.late.remove(&key);
        state.cold.recalled.insert(key, ());
    }
    state.cold.keep_resident(key, state.now.plus_ms(policy.stay_ms()));
    true
}

fn is_valid(state: &State, Proof { store, key, row, block, page, .. }: &Proof) -> bool {
    let late = state.cold.late.get(key).copied().filter(|_| *store == ColdStoreKind::Transactions);
    if late == Some(LateDigest::of(row)) {
        return true;
    }
    let is_newest = late.is_none() || is_planted(Mutant::StaleRowRecalled);
    let is_its_block = state.cold.store(*store).proves(*key, page, block) || is_planted(Mutant::ProofOfAnyPage);
    let listed = block.iter().find(|(of, _)| of == key).map(|(_, digest)| *digest);
    is_newest && is_its_block && listed.map_or(row.is_empty(), |digest| digest == Digest::of(row))
}
