//! Encryption of the private keys in PEM files (setting `tls.file_key`). Certificates in the same file stay readable.

use aws_lc_rs::aead::{AES_256_GCM_SIV, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use mpss_config::{Settings, VersionedKey};
use zeroize::Zeroizing;

use crate::TlsError;
use crate::certificate::{block, blocks};

/// The label of a block that holds the encrypted text of a private key's block, of any format.
const LABEL: &str = "MPSS ENCRYPTED PRIVATE KEY";
const PLAINTEXT_LABELS: [&str; 3] = ["PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY"];

/// The versions of the key that encrypts private keys. Without any, private keys stay in plaintext.
#[derive(Clone, Default)]
pub struct FileKeys {
    /// The first one encrypts.
    keys: Vec<Zeroizing<Vec<u8>>>,
}

impl FileKeys {
    /// Takes keys of 64 hex digits, the active one first. Skips other values, which the validation of settings reports.
    pub fn from_hex<'a>(keys: impl IntoIterator<Item = &'a str>) -> Self {
        let decoded = keys.into_iter().filter_map(|digits| hex::decode(digits).ok().map(Zeroizing::new));
        Self { keys: decoded.filter(|key| key.len() == AES_256_GCM_SIV.key_len()).collect() }
    }

    /// Returns the keys of a node.
    #[must_use]
    pub fn of(settings: &Settings) -> Self {
        let Some(all) = settings.key_versions.get(VersionedKey::Tls.name()) else { return Self::default() };
        Self::from_hex(all.keys.get(&all.in_use).into_iter().chain(all.keys.values()).map(String::as_str))
    }

    /// Adds keys that only decrypt, unless `self` has none.
    #[must_use]
    pub fn with_older(mut self, older: &Self) -> Self {
        if !self.is_empty() {
            self.keys.extend(older.keys.iter().cloned());
        }
        self
    }

    /// Returns `true` if there is no key.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns `true` if the active key of `other` is among these.
    #[must_use]
    pub fn has_active_key_of(&self, other: &Self) -> bool {
        other.keys.first().is_some_and(|key| self.keys.contains(key))
    }

    /// Returns `true` if `text` has a private key that is not encrypted.
    #[must_use]
    pub fn has_plaintext_key(text: &str) -> bool {
        PLAINTEXT_LABELS.iter().any(|label| text.contains(&format!("-----BEGIN {label}-----")))
    }

    /// Returns `text` with each private key encrypted with the active key. The same input gives the same output.
    ///
    /// # Errors
    /// As [`Self::decrypt`].
    pub fn encrypt(&self, text: &str) -> Result<Zeroizing<String>, TlsError> {
        let mut text = self.decrypt(text)?;
        let Some(key) = self.keys.first() else { return Ok(text) };
        for label in PLAINTEXT_LABELS {
            text = replace_blocks(&text, label, |plaintext| {
                let mut bytes = Zeroizing::new(Vec::with_capacity(plaintext.len() + AES_256_GCM_SIV.tag_len()));
                bytes.extend_from_slice(plaintext.as_bytes());
                cipher(key).seal_in_place_append_tag(nonce(), Aad::from(LABEL), &mut *bytes).map_err(TlsError::new)?;
                Ok(Zeroizing::new(block(LABEL, &bytes).trim_end().to_owned()))
            })?;
        }
        Ok(text)
    }

    /// Returns `text` with each private key in plaintext.
    ///
    /// # Errors
    /// Fails if a private key is damaged, or is encrypted with a key that is not among these.
    pub fn decrypt(&self, text: &str) -> Result<Zeroizing<String>, TlsError> {
        replace_blocks(text, LABEL, |encrypted| {
            let ciphertext = blocks(encrypted, LABEL)?.swap_remove(0);
            let open = |key: &Zeroizing<Vec<u8>>| {
                let mut bytes = Zeroizing::new(ciphertext.clone());
                let plaintext = cipher(key).open_in_place(nonce(), Aad::from(LABEL), &mut bytes).ok()?;
                Some(Zeroizing::new(std::str::from_utf8(plaintext).ok()?.to_owned()))
            };
            self.keys.iter().find_map(open).ok_or_else(|| {
                TlsError::new(
                    "the private key is damaged, or needs a version of tls.file_key that these secrets lack; run `mpss \
                     node install` again, and restart the node",
                )
            })
        })
    }
}

impl std::fmt::Debug for FileKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "FileKeys({})", self.keys.len())
    }
}

fn cipher(key: &[u8]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM_SIV, key).expect("the length was checked"))
}

/// With GCM-SIV, a fixed nonce reveals only that two plaintexts are equal. That lets `mpss node install` see what has changed.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

/// Replaces each PEM block with `label`, including its first and last line, and keeps all other text.
fn replace_blocks(
    text: &str,
    label: &str,
    replace: impl Fn(&str) -> Result<Zeroizing<String>, TlsError>,
) -> Result<Zeroizing<String>, TlsError> {
    let [begin, end] = ["BEGIN", "END"].map(|word| format!("-----{word} {label}-----"));
    // Growing the string would leave copies of a key in freed memory.
    let mut result = Zeroizing::new(String::with_capacity(2 * text.len() + 256));
    let mut rest = text;
    while let Some(start) = rest.find(&begin) {
        let (before, from_block) = rest.split_at(start);
        let length = from_block.find(&end).ok_or_else(|| TlsError::new(format!("the block {label} has no end")))?;
        let (found, after) = from_block.split_at(length + end.len());
        result.push_str(before);
        result.push_str(&replace(found)?);
        rest = after;
    }
    result.push_str(rest);
    Ok(result)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(bytes: &[u8]) -> FileKeys {
        let digits: Vec<String> = bytes.iter().map(|byte| hex::encode([*byte; 32])).collect();
        FileKeys::from_hex(digits.iter().map(String::as_str))
    }

    #[test]
    fn private_key_of_each_format_is_encrypted_and_certificates_stay_readable() -> Result<(), TlsError> {
        let certificate = block("CERTIFICATE", b"public");
        for label in PLAINTEXT_LABELS {
            let text = format!("{certificate}{}{certificate}", block(label, b"secret").replace('\n', "\r\n"));
            let encrypted = keys(&[1]).encrypt(&text)?;
            assert!(FileKeys::has_plaintext_key(&text) && !FileKeys::has_plaintext_key(&encrypted), "{label}");
            assert_eq!(blocks(&encrypted, "CERTIFICATE")?.len(), 2);
            assert_eq!(*keys(&[2, 1]).decrypt(&encrypted)?, text);
            assert_eq!(keys(&[1, 2]).encrypt(&encrypted)?, encrypted);
            assert_eq!(*keys(&[2]).decrypt(&keys(&[2, 1]).encrypt(&encrypted)?)?, text);
            assert_eq!(*keys(&[]).encrypt(&text)?, text);
        }
        Ok(())
    }

    #[test]
    fn private_key_that_is_altered_or_has_another_file_key_is_refused() -> Result<(), TlsError> {
        let encrypted = keys(&[1]).encrypt(&block("PRIVATE KEY", b"secret"))?;
        let mut bytes = blocks(&encrypted, LABEL)?.swap_remove(0);
        bytes[30] ^= 1;
        assert!(keys(&[1]).decrypt(&block(LABEL, &bytes)).is_err());
        assert!(keys(&[1]).decrypt(&encrypted[..60]).is_err());
        for other in [keys(&[2]), keys(&[])] {
            assert!(other.decrypt(&encrypted).is_err_and(|error| error.to_string().contains("tls.file_key")));
        }
        Ok(())
    }
}
