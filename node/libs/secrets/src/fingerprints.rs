//! Fingerprints of the secrets shared by a province's nodes, for detecting mismatches without revealing the secrets.

use std::collections::BTreeMap;

use mpss_config::{Settings, VersionedKey};
use sha2::{Digest, Sha256};

/// Returns fingerprints by setting name, such as `password.peppers.1`. Each is the first four bytes of a SHA-256, in
/// hex; a secret has 32 random bytes and cannot be recovered from it.
#[must_use]
pub fn of(settings: &Settings) -> BTreeMap<String, String> {
    let mut all = Vec::new();
    for (section, keys) in [
        ("password.peppers", &settings.password.peppers),
        ("password_encryption.keys", &settings.password_encryption.keys),
    ] {
        all.extend(keys.iter().map(|(version, digits)| (format!("{section}.{version}"), digits)));
    }
    for key in [VersionedKey::Vault, VersionedKey::Tickets, VersionedKey::Disk] {
        let Some(versions) = settings.key_versions.get(key.name()) else { continue };
        all.extend(versions.keys.iter().map(|(version, digits)| (setting_of(key, version), digits)));
        all.extend(versions.digest_key.as_ref().map(|digits| (format!("{} or digest_key", key.setting()), digits)));
    }
    let single = [("audit.key", &settings.audit.key), ("accounting.sign_key", &settings.accounting.sign_key)];
    all.extend(
        single.into_iter().filter(|(_, digits)| !digits.is_empty()).map(|(name, digits)| (name.to_owned(), digits)),
    );
    all.into_iter().map(|(name, digits)| (name.clone(), one(&name, digits))).collect()
}

/// Returns the setting of a key version. Version 1 has the name that `mpss init` writes, such as `vault.key`.
#[must_use]
pub fn setting_of(key: VersionedKey, version: &str) -> String {
    if version == "1" { key.setting().to_owned() } else { format!("{}.keys.{version}", key.name()) }
}

/// Returns the fingerprint of the secret `name`, whose value is `digits` in hex.
#[must_use]
pub fn one(name: &str, digits: &str) -> String {
    let digest = Sha256::new()
        .chain_update("mpss secret fingerprint ")
        .chain_update(name)
        .chain_update([0])
        .chain_update(digits.to_ascii_lowercase())
        .finalize();
    hex::encode(&digest[..4])
}

/// Returns a vault key version of `theirs` if both nodes have vault keys but no version in common, so that neither
/// could decrypt the other's data.
#[must_use]
pub fn vault_key_mismatch(own: &BTreeMap<String, String>, theirs: &BTreeMap<String, String>) -> Option<String> {
    let is_version = |name: &&String| *name == "vault.key" || name.starts_with("vault.keys.");
    let mut own = own.keys().filter(is_version).peekable();
    let is_disjoint = own.peek().is_some() && own.all(|name| !theirs.contains_key(name));
    theirs.keys().find(is_version).filter(|_| is_disjoint).cloned()
}
