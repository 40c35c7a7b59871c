//! Key rotation: setting and ending signing keys.

use crate::base::ids::{SpId, SpKeyId};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::sps::keys::{KEYS_MAX, OPEN_KEYS_MAX, SetSpKey, SpKey, SpKeyMaterial};
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Adds a key of an SP.
///
/// # Errors
/// In this order: [`Refusal::SpKeyUnusable`], [`Refusal::SpKeyPeriod`], [`Refusal::SpNotFound`],
/// [`Refusal::SpKeyExists`], [`Refusal::SpKeysFull`].
pub(crate) fn set_sp_key(state: &mut State, ask: &SetSpKey) -> Result<Outcome, Refusal> {
    if !ask.material.fits(ask.algorithm) {
        return Err(Refusal::SpKeyUnusable);
    }
    let good_from = ask.good_from.unwrap_or(state.now);
    if ask.good_until.is_some_and(|until| until <= good_from.max(state.now)) {
        return Err(Refusal::SpKeyPeriod);
    }
    state.sp(ask.sp).ok_or(Refusal::SpNotFound)?;
    if state.sp_key(ask.sp, ask.key).is_some() {
        return Err(Refusal::SpKeyExists);
    }
    let forgotten = sp_keys_to_forget(state, ask.sp);
    let now = state.now;
    let open = state.sp_keys(ask.sp).filter(|(_, key)| key.is_open_at(now)).count();
    let all = state.sp_keys(ask.sp).count() - forgotten.len();
    if open >= OPEN_KEYS_MAX || all >= KEYS_MAX {
        return Err(Refusal::SpKeysFull);
    }

    // From here it must succeed.
    for id in forgotten {
        state.entry.digest.feed(&id);
        state.sps.keys.rows.remove(&(ask.sp, id));
    }
    let key = SpKey {
        algorithm: ask.algorithm,
        material: ask.material.clone(),
        good_from,
        good_until: ask.good_until,
        set_at: state.now,
        ended_at: None,
    };
    state.entry.digest.feed(&(ask.sp, ask.key, &key));
    state.sps.keys.rows.insert((ask.sp, ask.key), key);
    Ok(Outcome::Sp(ask.sp))
}

/// Revokes a signing key of an SP, from now on.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct EndSpKey {
    /// The SP that signs with it.
    pub sp: SpId,
    /// Key id; unique within the SP.
    pub key: SpKeyId,
}

/// Ends a key at once.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`], [`Refusal::SpKeyNotFound`], [`Refusal::SpKeyEnded`].
pub(crate) fn end_sp_key(state: &mut State, &EndSpKey { sp, key: id }: &EndSpKey) -> Result<Outcome, Refusal> {
    state.sp(sp).ok_or(Refusal::SpNotFound)?;
    let key = state.sp_key(sp, id).ok_or(Refusal::SpKeyNotFound)?;
    if !key.is_open_at(state.now) {
        return Err(Refusal::SpKeyEnded);
    }

    // From here it must succeed.
    let now = state.now;
    let key = state.sps.keys.rows.get_mut(&(sp, id)).expect("just found");
    key.ended_at = Some(now);
    if let SpKeyMaterial::Secret(sealed) = &mut key.material {
        sealed.wipe();
    }
    state.entry.digest.feed(&(sp, id, &*key));
    Ok(Outcome::Sp(sp))
}

/// Keys that ended so long ago that nobody asks for them: they go when the next one is set, so that an SP
/// never has more rows than [`KEYS_MAX`].
fn sp_keys_to_forget(state: &State, sp: SpId) -> Vec<SpKeyId> {
    let before = LogTime(state.now.0.saturating_sub(state.policy.retention_ms));
    let over = state.sp_keys(sp).filter(|(_, key)| key.end().is_some_and(|end| end < before));
    over.map(|(id, _)| id).collect()
}
