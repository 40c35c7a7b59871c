//! Key rotation: `vault.key` is version 1, and `vault.keys.2` is version 2. Loading copies the active version into the
//! unversioned setting, which signing and encryption use. Verification and decryption also accept the other versions.

use std::collections::BTreeMap;

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::Settings;
use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

macro_rules! versioned {
    ($($key:ident $name:literal $setting:literal;)*) => {
        /// A key that has versions.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum VersionedKey { $(#[doc = concat!("`", $setting, "`.")] $key,)* }

        impl VersionedKey {
            /// All versioned keys.
            pub const ALL: &'static [Self] = &[$(Self::$key,)*];

            /// Returns the name of the section that holds the versions.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$key => $name,)* }
            }

            /// Returns the path of the unversioned setting.
            #[must_use]
            pub const fn setting(self) -> &'static str {
                match self { $(Self::$key => $setting,)* }
            }
        }

        pub(crate) const KEYS: &[Key] = &[
            $(Key { path: concat!($name, ".keys.*"), kind: Kind::Pepper }, number(concat!($name, ".active_version"), 0, 65_535, ""),)*
            Key { path: "vault.digest_key", kind: Kind::LongKeyOrEmpty },
            Key { path: "portal.digest_key", kind: Kind::LongKeyOrEmpty },
        ];
    };
}

versioned! {
    Vault "vault" "vault.key";
    Tickets "tickets" "tickets.key";
    Disk "disk" "disk.key";
    Tls "tls" "tls.file_key";
    Portal "portal" "portal.session_key";
    Ivr "ivr" "ivr.state_key";
    Bank "bank" "rails.bank_inbound_key";
    Upp "upp" "upp.inbound_key";
    Sms "sms" "outbox.sms_inbound_key";
    Ismp "ismp" "rails.ismp_inbound_key";
}

/// The versions of one key, each as 64 hex digits.
#[derive(Clone, Deserialize)]
pub struct KeyVersions {
    /// Keys by version.
    pub keys: BTreeMap<String, String>,
    /// The version that signs or encrypts.
    pub in_use: String,
    /// Key of the digests by which a repeated request is recognised; it must outlast every rotation.
    pub digest_key: Option<String>,
}

impl std::fmt::Debug for KeyVersions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "version {} of {:?}", self.in_use, self.keys.keys())
    }
}

impl Drop for KeyVersions {
    fn drop(&mut self) {
        self.keys.values_mut().chain(&mut self.digest_key).for_each(zeroize::Zeroize::zeroize);
    }
}

impl Settings {
    /// Returns the versions of `key` that are accepted in addition to the active one.
    #[must_use]
    pub fn other_keys(&self, key: VersionedKey) -> Vec<Zeroizing<Vec<u8>>> {
        let Some(all) = self.key_versions.get(key.name()) else { return Vec::new() };
        let others = all.keys.iter().filter(|(version, _)| **version != all.in_use);
        others.filter_map(|(_, digits)| hex::decode(digits).ok().map(Zeroizing::new)).collect()
    }

    /// See [`KeyVersions::digest_key`].
    #[must_use]
    pub fn digest_key(&self, key: VersionedKey) -> Option<Zeroizing<Vec<u8>>> {
        hex::decode(self.key_versions.get(key.name())?.digest_key.as_ref()?).ok().map(Zeroizing::new)
    }
}

/// Moves the settings of `key` to `key_versions`.
pub(crate) fn resolve(checked: &mut CheckedValues, key: VersionedKey) {
    let (name, single) = (key.name(), key.setting());
    let [keys, active_version, digest_key] =
        ["keys", "active_version", "digest_key"].map(|part| format!("{name}.{part}"));
    let numbers: Vec<u64> = checked.names(&keys).iter().filter_map(|version| version.parse().ok()).collect();
    let mut all: BTreeMap<_, _> = numbers
        .into_iter()
        .filter_map(|version| Some((version, checked.take(&format!("{keys}.{version}"))?)))
        .collect();
    if let Some(first) = checked.text(single).filter(|digits| !digits.is_empty())
        && all.insert(1, first.to_owned()).is_some()
    {
        checked.add_secret(single, format!("is version 1, and so is {keys}.1: set one of them"));
    }
    let in_use = checked.number(&active_version).filter(|version| *version > 0).or(all.keys().max().copied());
    if in_use.is_some_and(|version| !all.contains_key(&version)) && !checked.has_problem_in(name) {
        checked.add(&active_version, format!("must be 0 or the version of one of {keys}"));
    }
    if checked.text(&digest_key) == Some("") && !all.is_empty() && !all.contains_key(&1) {
        checked.add_secret(&digest_key, "must have the digits of version 1 once that is removed".to_owned());
    }
    if key == VersionedKey::Disk && !all.is_empty() && !all.contains_key(&1) && !checked.has_problem_in(name) {
        checked.add_secret(single, "must stay set: older data is encrypted with it".to_owned());
    }
    checked.take(&active_version);
    let digests = checked.take(&digest_key);
    let Some((in_use, digits)) = in_use.and_then(|version| all.get_key_value(&version)) else { return };
    checked.put(single, digits);
    checked.put(&format!("key_versions.{name}.in_use"), &in_use.to_string());
    all.iter().for_each(|(version, digits)| checked.put(&format!("key_versions.{keys}.{version}"), digits));
    if let Some(digits) = digests.as_ref().and_then(|digits| if digits.is_empty() { all.get(&1) } else { Some(digits) })
    {
        checked.put(&format!("key_versions.{digest_key}"), digits);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses vault settings and returns the first byte of each key: the active key, the digest key, then the others.
    fn vault(active_version: u16, keys: &[(&str, u8)]) -> Result<Vec<u8>, String> {
        let mut text = format!(
            "node = {{ province = '44', number = 1, data_dir = '/x' }}\nvault.active_version = {active_version}\n"
        );
        text.push_str(&format!("password.peppers.1 = '{}'\n", "5a".repeat(32)));
        text.extend(keys.iter().map(|(name, byte)| format!("vault.{name} = '{}'\n", hex::encode([*byte; 32]))));
        let settings = Settings::parse(&text, "test", []).map_err(|error| error.to_string())?;
        assert!(!format!("{settings:?}").contains("0202"));
        let all = settings.vault.key_bytes().into_iter().chain(settings.digest_key(VersionedKey::Vault));
        Ok(all.chain(settings.other_keys(VersionedKey::Vault)).map(|key| key[0]).collect())
    }

    #[test]
    fn rotation_changes_active_key_but_not_digest_key() {
        assert_eq!(vault(1, &[("key", 1), ("keys.2", 2)]), Ok(vec![1, 1, 2]));
        assert_eq!(vault(0, &[("key", 1), ("keys.2", 2)]), Ok(vec![2, 1, 1]));
        assert_eq!(vault(0, &[("digest_key", 1), ("keys.2", 2), ("keys.10", 10)]), Ok(vec![10, 1, 2]));
    }

    #[test]
    fn errors_name_their_setting() {
        let wrong = [vault(3, &[("key", 1)]), vault(0, &[("keys.2", 2)]), vault(0, &[("key", 1), ("keys.1", 2)])];
        for (result, setting) in wrong.into_iter().zip(["vault.active_version", "vault.digest_key", "vault.keys.1"]) {
            assert!(
                result.as_ref().is_err_and(|reason| reason.contains(setting) && !reason.contains("0101")),
                "{result:?}"
            );
        }
    }
}
