//! Invariants of signing keys.

use std::collections::BTreeMap;

use crate::base::ids::SpId;
use crate::sps::keys::{KEYS_MAX, SpKeyMaterial};
use crate::state::State;

/// Checks that each key belongs to an SP, that unrevoked keys fit their algorithm, that revoked keys hold no secret,
/// and that no SP exceeds [`KEYS_MAX`].
pub(crate) fn check_sp_keys(state: &State) -> Result<(), String> {
    let mut count = BTreeMap::<SpId, usize>::new();
    for ((sp, id), key) in state.sps.keys.rows.iter() {
        if state.sp(*sp).is_none() {
            return Err(format!("the key {id} belongs to the unknown SP {sp}"));
        }
        let wiped = matches!(&key.material, SpKeyMaterial::Secret(encrypted) if encrypted.as_bytes().is_empty());
        let kept = if key.revoked_at.is_some() {
            wiped == key.algorithm.is_secret()
        } else {
            key.material.fits(key.algorithm)
        };
        if !kept {
            return Err(format!("the key {id} of {sp} does not fit {}", key.algorithm.name()));
        }
        *count.entry(*sp).or_default() += 1;
    }
    match count.iter().find(|(_, count)| **count > KEYS_MAX) {
        Some((sp, count)) => Err(format!("{sp} has {count} keys")),
        None => Ok(()),
    }
}
