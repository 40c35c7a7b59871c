//! The keys of an SNMPv3 user (RFC 3414), with HMAC-SHA-256 (RFC 7860) and AES-128 in CFB mode (RFC 3826).

use aws_lc_rs::cipher::{AES_128, EncryptingKey, EncryptionContext, UnboundCipherKey};
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

/// Length of a message's authentication code, in bytes.
pub const MAC_BYTES: usize = 24;
/// Length to which a passphrase is repeated before it is hashed, in bytes.
const EXPANDED_BYTES: usize = 1 << 20;

/// A user's keys for one SNMP engine.
pub struct SnmpKeys {
    authentication: Zeroizing<[u8; 32]>,
    privacy: Zeroizing<[u8; 32]>,
}

/// Derives a key from a passphrase and localizes it (RFC 3414, appendix A.2).
fn localized(password: &str, engine_id: &[u8]) -> Zeroizing<[u8; 32]> {
    let expanded = Zeroizing::new(password.bytes().cycle().take(EXPANDED_BYTES).collect::<Vec<u8>>());
    let key = Zeroizing::new(<[u8; 32]>::from(Sha256::digest(expanded.as_slice())));
    let digest = Sha256::new().chain_update(key.as_slice()).chain_update(engine_id).chain_update(key.as_slice());
    Zeroizing::new(digest.finalize().into())
}

impl SnmpKeys {
    /// Derives the keys from the user's two passphrases.
    #[must_use]
    pub fn new(auth_password: &str, privacy_password: &str, engine_id: &[u8]) -> Self {
        Self { authentication: localized(auth_password, engine_id), privacy: localized(privacy_password, engine_id) }
    }

    /// Encrypts `data` in place. `iv` is the engine's boots, its time and a salt that is never used again.
    pub fn encrypt(&self, iv: [u8; 16], data: &mut [u8]) {
        let key = UnboundCipherKey::new(&AES_128, &self.privacy[..16]).and_then(EncryptingKey::cfb128);
        let encrypted = key.and_then(|key| key.less_safe_encrypt(data, EncryptionContext::Iv128(iv.into())));
        encrypted.expect("the key and the IV have the lengths of AES-128");
    }

    /// Returns the authentication code of a message in which that code is still zero.
    #[must_use]
    pub fn authenticate(&self, message: &[u8]) -> [u8; MAC_BYTES] {
        let mac = Hmac::<Sha256>::new_from_slice(self.authentication.as_slice()).expect("HMAC takes any key");
        let full = mac.chain_update(message).finalize().into_bytes();
        std::array::from_fn(|index| full[index])
    }
}

impl std::fmt::Debug for SnmpKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SnmpKeys")
    }
}
