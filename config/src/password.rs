//! Peppers for payment password verifiers. They are kept in memory only and never printed.

use std::collections::BTreeMap;

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[Key { path: "password.peppers.*", kind: Kind::Pepper }];

/// The payment password.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PasswordSettings {
    /// Peppers by version, each 64 hex digits; the highest is used for new passwords. Prefer the environment: a file
    /// that contains them must be readable only by its owner.
    pub peppers: BTreeMap<String, String>,
}

impl std::fmt::Debug for PasswordSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PasswordSettings").field("peppers", &self.peppers.len()).finish()
    }
}

impl PasswordSettings {
    /// The peppers as bytes, ascending by version; the last is used for new passwords.
    ///
    /// # Panics
    /// If the settings were built by hand with an invalid value. Loaded settings are always valid.
    #[must_use]
    pub fn pepper_keys(&self) -> Vec<(u16, Zeroizing<Vec<u8>>)> {
        let mut keys: Vec<_> = self
            .peppers
            .iter()
            .map(|(version, digits)| {
                let version = version.parse().expect("loaded settings have numbered peppers");
                let bytes = hex::decode(digits).expect("loaded settings have peppers in hex");
                (version, Zeroizing::new(bytes))
            })
            .collect();
        // As strings, "10" sorts before "9".
        keys.sort_by_key(|(version, _)| *version);
        keys
    }
}

impl Drop for PasswordSettings {
    fn drop(&mut self) {
        for digits in self.peppers.values_mut() {
            zeroize::Zeroize::zeroize(digits);
        }
    }
}
