//! The platform's keys for signing webhooks to SPs, and their published public keys.
//!
//! A key id is derived from the digest of the public key, so it is unique and the same on every node.

use mpss_config::SpSettings;
use mpss_domain::sps::keys::SpKeyAlgorithm;
use sha2::{Digest, Sha256};

use crate::message_signature::{InvalidKey, SignKey, Signer, VerifyKey};

/// Number of hex digits of the digest in a key id.
const KEY_ID_DIGITS: usize = 16;

/// A published public key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublishedKey {
    /// The `keyid` of our signatures.
    pub key_id: String,
    /// Signature algorithm.
    pub algorithm: SpKeyAlgorithm,
    /// The public key: 32 bytes for Ed25519, or an uncompressed point for SM2.
    pub public_key: Vec<u8>,
    /// Whether this is the active signing key.
    pub signs: bool,
}

impl PublishedKey {
    fn of(key: &VerifyKey, signs: bool) -> Self {
        let public_key = key.public_bytes().expect("platform keys are asymmetric");
        let digest = hex::encode(Sha256::digest(&public_key));
        let key_id = format!("mpss-{}", &digest[..KEY_ID_DIGITS]);
        Self { key_id, algorithm: key.algorithm(), public_key, signs }
    }
}

/// Returns the signer of webhooks to SPs, or `None` if no key is configured.
///
/// # Errors
/// [`InvalidKey`] if the configured bytes are not a valid key, which is very unlikely for random bytes.
pub fn signer(settings: &SpSettings) -> Result<Option<Signer>, InvalidKey> {
    let Some(bytes) = settings.webhook_key_bytes() else { return Ok(None) };
    let key = SignKey::new(algorithm(settings), &bytes)?;
    let key_id = PublishedKey::of(&key.verify_key(), true).key_id;
    Ok(Some(Signer { key_id, key }))
}

/// Returns all published keys, the active one first.
///
/// # Errors
/// [`InvalidKey`] if a configured key is invalid.
pub fn published(settings: &SpSettings) -> Result<Vec<PublishedKey>, InvalidKey> {
    let both = [(settings.webhook_key_bytes(), true), (settings.published_key_bytes(), false)];
    let keys = both.into_iter().filter_map(|(bytes, signs)| bytes.map(|bytes| (bytes, signs)));
    keys.map(|(bytes, signs)| Ok(PublishedKey::of(&SignKey::new(algorithm(settings), &bytes)?.verify_key(), signs)))
        .collect()
}

fn algorithm(settings: &SpSettings) -> SpKeyAlgorithm {
    let named = |known: &SpKeyAlgorithm| known.name() == settings.webhook_algorithm;
    SpKeyAlgorithm::ALL.into_iter().find(named).expect("loaded settings name an algorithm")
}
