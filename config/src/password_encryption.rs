//! Keys that encrypt payment passwords to the home province. The keys are in memory only and never printed.

use std::collections::BTreeMap;

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::CheckedValues;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "password_encryption.keys.*", kind: Kind::Pepper },
    Key { path: "password_encryption.active_version", kind: Kind::Number { min: 0, max: 65_535, unit: "" } },
];

/// Encryption of payment passwords between provinces.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PasswordEncryptionSettings {
    /// Key version → 64 hex digits.
    #[serde(default)]
    pub keys: BTreeMap<String, String>,
    /// Version whose public key is published to other provinces; 0 selects the highest.
    pub active_version: u16,
}

impl std::fmt::Debug for PasswordEncryptionSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PasswordEncryptionSettings")
            .field("keys", &self.keys.len())
            .field("active_version", &self.active_version)
            .finish()
    }
}

impl PasswordEncryptionSettings {
    /// The secrets as bytes, by version.
    ///
    /// # Panics
    /// If the settings were built by hand with an invalid value. Loaded settings are always valid.
    #[must_use]
    pub fn secrets(&self) -> BTreeMap<u16, Zeroizing<Vec<u8>>> {
        let secrets = self.keys.iter().map(|(version, digits)| {
            let version = version.parse().expect("loaded settings have numbered keys");
            (version, Zeroizing::new(hex::decode(digits).expect("loaded settings have keys in hex")))
        });
        secrets.collect()
    }
}

/// Checks that a node connected to other provinces has a key, and that `password_encryption.active_version` names one of the keys.
pub(crate) fn check(checked: &mut CheckedValues) {
    if checked.names("password_encryption.keys").is_empty()
        && !checked.names("provinces").is_empty()
        && !checked.has_problem_in("password_encryption")
    {
        let expected = "other provinces encrypt payment passwords to this key, 32 bytes as 64 hex digits; set it as \
                        MPSS__PASSWORD_ENCRYPTION__KEYS__1 or in a settings file that its owner alone can read";
        checked.add("password_encryption.keys", expected.to_owned());
    }
    let Some(version) = checked.number("password_encryption.active_version").filter(|version| *version > 0) else {
        return;
    };
    if !checked.names("password_encryption.keys").contains(&version.to_string().as_str())
        && !checked.has_problem_in("password_encryption")
    {
        checked.add(
            "password_encryption.active_version",
            "must be 0 or the version of one of password_encryption.keys".to_owned(),
        );
    }
}

impl Drop for PasswordEncryptionSettings {
    fn drop(&mut self) {
        for digits in self.keys.values_mut() {
            zeroize::Zeroize::zeroize(digits);
        }
    }
}
