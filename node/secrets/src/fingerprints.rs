//! Fingerprints of the secrets that all nodes of a province share, so that nodes can compare them without showing them.

use std::collections::BTreeMap;

use mpss_config::Settings;
use sha2::{Digest, Sha256};

/// Fingerprints by setting, such as `password.peppers.1`: the first four bytes of a SHA-256, in hexadecimal. A secret is 32
/// random bytes, so nobody finds it by its fingerprint.
#[must_use]
pub fn of(settings: &Settings) -> BTreeMap<String, String> {
    let versioned = |of: &str, keys: &BTreeMap<String, String>| {
        keys.iter().map(|(version, digits)| (format!("{of}.{version}"), digits.clone())).collect::<Vec<_>>()
    };
    let single = [
        ("vault.key", &settings.vault.key),
        ("tickets.key", &settings.tickets.key),
        ("audit.key", &settings.audit.key),
    ];
    let single = single.into_iter().filter(|(_, digits)| !digits.is_empty());
    let all = versioned("password.peppers", &settings.password.peppers)
        .into_iter()
        .chain(versioned("seal.keys", &settings.seal.keys))
        .chain(single.map(|(name, digits)| (name.to_owned(), digits.clone())));
    all.map(|(name, digits)| {
        let digest = Sha256::new()
            .chain_update("mpss secret fingerprint ")
            .chain_update(&name)
            .chain_update([0])
            .chain_update(digits.to_ascii_lowercase())
            .finalize();
        (name, hex::encode(&digest[..4]))
    })
    .collect()
}
