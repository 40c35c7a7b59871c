//! Stateless tokens held by clients: authenticated with HMAC-SHA-256, or also encrypted with XChaCha20-Poly1305. Any
//! node of a province can read a token issued by another.

use chacha20poly1305::aead::{Aead, Payload};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use data_encoding::BASE64URL_NOPAD;
use hmac::{Hmac, Mac};
use mpss_runtime::Random;
use sha2::Sha256;
use subtle::ConstantTimeEq;
use zeroize::Zeroizing;

/// XChaCha20's nonce is long enough that random nonces do not collide.
const NONCE_BYTES: usize = 24;

/// Returns the HMAC-SHA-256 of the concatenated `parts`.
#[must_use]
pub fn mac(key: &[u8], parts: &[&[u8]]) -> Zeroizing<Vec<u8>> {
    let mut mac = <Hmac<Sha256> as KeyInit>::new_from_slice(key).expect("HMAC takes keys of any length");
    parts.iter().for_each(|part| mac.update(part));
    Zeroizing::new(mac.finalize().into_bytes().to_vec())
}

/// Compares two byte strings, in constant time if their lengths are equal.
#[must_use]
pub fn is_same(one: &[u8], other: &[u8]) -> bool {
    one.ct_eq(other).into()
}

/// Encrypts tokens that only the nodes of this province may read.
pub struct TokenCipher(XChaCha20Poly1305);

impl TokenCipher {
    /// Creates a cipher with `key`.
    ///
    /// # Panics
    /// If the key is not 32 bytes long.
    #[must_use]
    pub fn new(key: &[u8]) -> Self {
        Self(XChaCha20Poly1305::new_from_slice(key).expect("a key of 32 bytes"))
    }

    /// Encrypts `plaintext` into a token that is valid only for `purpose`.
    ///
    /// # Panics
    /// If `plaintext` exceeds the cipher's limit of 256 GiB.
    #[must_use]
    pub fn encrypt(&self, purpose: &str, plaintext: &[u8], random: &dyn Random) -> String {
        let mut encrypted = vec![0; NONCE_BYTES];
        random.fill(&mut encrypted);
        let nonce = XNonce::try_from(&encrypted[..]).expect("so many bytes were drawn");
        let payload = Payload { msg: plaintext, aad: purpose.as_bytes() };
        encrypted.extend(self.0.encrypt(&nonce, payload).expect("the text is short"));
        BASE64URL_NOPAD.encode(&encrypted)
    }

    /// Decrypts a token. Returns `None` unless it was encrypted for `purpose` with this key.
    #[must_use]
    pub fn decrypt(&self, purpose: &str, token: &str) -> Option<Zeroizing<Vec<u8>>> {
        let bytes = BASE64URL_NOPAD.decode(token.as_bytes()).ok()?;
        let (nonce, encrypted) = bytes.split_at_checked(NONCE_BYTES)?;
        let nonce = XNonce::try_from(nonce).ok()?;
        let plaintext = self.0.decrypt(&nonce, Payload { msg: encrypted, aad: purpose.as_bytes() }).ok()?;
        Some(Zeroizing::new(plaintext))
    }
}
