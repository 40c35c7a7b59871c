//! Key rotation: adding and revoking signing keys.

use crate::base::ids::{SpId, SpKeyId};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::sps::keys::{KEYS_MAX, OPEN_KEYS_MAX, SetSpKey, SpKey, SpKeyMaterial};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Adds a key of an SP.
///
/// # Errors
/// In this order: [`Refusal::SpKeyUnusable`], [`Refusal::SpKeyPeriod`], [`Refusal::SpNotFound`],
/// [`Refusal::SpKeyExists`], [`Refusal::SpKeysFull`].
pub(crate) fn set_sp_key(state: &mut State, command: &SetSpKey) -> Result<Outcome, Refusal> {
    if !command.material.fits(command.algorithm) {
        return Err(Refusal::SpKeyUnusable);
    }
    let valid_from = command.valid_from.unwrap_or(state.now);
    if command.valid_until.is_some_and(|until| until <= valid_from.max(state.now)) {
        return Err(Refusal::SpKeyPeriod);
    }
    state.sp(command.sp).ok_or(Refusal::SpNotFound)?;
    if state.sp_key(command.sp, command.key).is_some() {
        return Err(Refusal::SpKeyExists);
    }
    let prunable = prunable_keys(state, command.sp);
    let now = state.now;
    let open = state.sp_keys(command.sp).filter(|(_, key)| key.is_open_at(now)).count();
    let all = state.sp_keys(command.sp).count() - prunable.len();
    if open >= OPEN_KEYS_MAX || all >= KEYS_MAX {
        return Err(Refusal::SpKeysFull);
    }

    // All checks have passed; nothing below may fail.
    for id in prunable {
        state.entry.digest.feed(&id);
        state.sps.keys.rows.remove(&(command.sp, id));
    }
    let key = SpKey {
        algorithm: command.algorithm,
        material: command.material.clone(),
        valid_from,
        valid_until: command.valid_until,
        set_at: state.now,
        revoked_at: None,
    };
    state.entry.digest.feed(&(command.sp, command.key, &key));
    state.sps.keys.rows.insert((command.sp, command.key), key);
    Ok(Outcome::Sp(command.sp))
}

/// Command to revoke an SP's signing key immediately.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RevokeSpKey {
    /// The SP that signs with it.
    pub sp: SpId,
    /// Key id; unique within the SP.
    pub key: SpKeyId,
}

impl StaffCommand for RevokeSpKey {
    fn case(&self, _: &State) -> Case {
        Case::of_sp(Permission::SpKeyRevoke, self.sp).before(json!({ "key_id": self.key.to_string() }))
    }
}

/// Revokes a key and wipes its secret.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`], [`Refusal::SpKeyNotFound`], [`Refusal::SpKeyRevoked`].
pub(crate) fn revoke_sp_key(state: &mut State, &RevokeSpKey { sp, key: id }: &RevokeSpKey) -> Result<Outcome, Refusal> {
    state.sp(sp).ok_or(Refusal::SpNotFound)?;
    let key = state.sp_key(sp, id).ok_or(Refusal::SpKeyNotFound)?;
    if !key.is_open_at(state.now) {
        return Err(Refusal::SpKeyRevoked);
    }

    // All checks have passed; nothing below may fail.
    let now = state.now;
    let key = state.sps.keys.rows.get_mut(&(sp, id)).expect("just found");
    key.revoked_at = Some(now);
    if let SpKeyMaterial::Secret(encrypted) = &mut key.material {
        encrypted.wipe();
    }
    state.entry.digest.feed(&(sp, id, &*key));
    Ok(Outcome::Sp(sp))
}

/// Returns the keys that expired or were revoked more than the retention period ago. They are pruned when the next key
/// is added, to free capacity under [`KEYS_MAX`].
fn prunable_keys(state: &State, sp: SpId) -> Vec<SpKeyId> {
    let before = LogTime(state.now.0.saturating_sub(state.policy.retention_ms));
    let expired = state.sp_keys(sp).filter(|(_, key)| key.ends_at().is_some_and(|end| end < before));
    expired.map(|(id, _)| id).collect()
}

impl StaffCommand for SetSpKey {
    fn case(&self, _: &State) -> Case {
        let public_key = match &self.material {
            SpKeyMaterial::Public(bytes) => Some(hex::encode(bytes)),
            SpKeyMaterial::Secret(_) => None,
        };
        Case::of_sp(Permission::SpKeySet, self.sp).after(
            json!({
            "algorithm": self.algorithm.name(), "key_id": self.key.to_string(), "public_key": public_key,
            "valid_from": self.valid_from.map(|at| at.to_string()), "valid_until": self.valid_until.map(|at| at.to_string()),
        }),
        )
    }
}
