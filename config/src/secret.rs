//! Sections that hold one key: the card vault, tickets and the disk. Keys are never printed.

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "vault.key", kind: Kind::LongKeyOrEmpty },
    Key { path: "tickets.key", kind: Kind::LongKeyOrEmpty },
    Key { path: "disk.key", kind: Kind::LongKeyOrEmpty },
];

/// A section with one key.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SecretSettings {
    /// 64 hex digits, or empty if the service is disabled. Prefer the environment: a file that contains the key must be
    /// readable only by its owner.
    pub key: String,
}

impl SecretSettings {
    /// Returns the key as bytes, or `None` if the service is disabled.
    ///
    /// # Panics
    /// If the settings were built by hand with an invalid value. Loaded settings are always valid.
    #[must_use]
    pub fn key_bytes(&self) -> Option<Zeroizing<Vec<u8>>> {
        let key = || Zeroizing::new(hex::decode(&self.key).expect("loaded settings have a key in hex"));
        (!self.key.is_empty()).then(key)
    }
}

impl std::fmt::Debug for SecretSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SecretSettings").field("key", &!self.key.is_empty()).finish()
    }
}

impl Drop for SecretSettings {
    fn drop(&mut self) {
        zeroize::Zeroize::zeroize(&mut self.key);
    }
}
