//! Keys that encrypt (seal) payment passwords to the home province. The keys are in memory only and never printed.

use std::collections::BTreeMap;

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::Checked;
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "seal.keys.*", kind: Kind::Pepper },
    Key { path: "seal.give_out", kind: Kind::Number { min: 0, max: 65_535, unit: "" } },
];

/// Encryption of payment passwords between provinces.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SealSettings {
    /// Key version → 64 hex digits.
    #[serde(default)]
    pub keys: BTreeMap<String, String>,
    /// Version whose public key is published to other provinces; 0 selects the highest.
    pub give_out: u16,
}

impl std::fmt::Debug for SealSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SealSettings").field("keys", &self.keys.len()).field("give_out", &self.give_out).finish()
    }
}

impl SealSettings {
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

/// Checks that a node connected to other provinces has a key, and that `seal.give_out` names one of the keys.
pub(crate) fn check(checked: &mut Checked) {
    if checked.names("seal.keys").is_empty()
        && !checked.names("provinces").is_empty()
        && !checked.has_problem_in("seal")
    {
        let expected = "other provinces encrypt payment passwords to this key, 32 bytes as 64 hex digits; set it as \
                        MPSS__SEAL__KEYS__1 or in a settings file that its owner alone can read";
        checked.add("seal.keys", expected.to_owned());
    }
    let Some(version) = checked.number("seal.give_out").filter(|version| *version > 0) else { return };
    if !checked.names("seal.keys").contains(&version.to_string().as_str()) && !checked.has_problem_in("seal") {
        checked.add("seal.give_out", "must be 0 or the version of one of seal.keys".to_owned());
    }
}

impl Drop for SealSettings {
    fn drop(&mut self) {
        for digits in self.keys.values_mut() {
            zeroize::Zeroize::zeroize(digits);
        }
    }
}
