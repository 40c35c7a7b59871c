//! Checkpoints of the audit log as signed notes (c2sp.org/signed-note, c2sp.org/tlog-checkpoint), with Ed25519.

use std::fmt;

use data_encoding::BASE64;
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use mpss_domain::ProvinceId;
use mpss_domain::audit::tree::{Hash, Tree};
use sha2::{Digest, Sha256};

/// Suffix after the province code in the name of the log and of its key.
const NAME_END: &str = ".mpss.internal/audit";
/// Signature type of Ed25519 in a note.
const ED25519: u8 = 1;
/// DER prefix of a SubjectPublicKeyInfo, before the 32 bytes of an Ed25519 key (RFC 8410).
const SPKI_START: [u8; 12] = [0x30, 0x2a, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 0x21, 0];

/// The tree head of a province's audit log. `Display` produces the signed text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Head {
    /// The province that owns the log.
    pub province: ProvinceId,
    /// Number of audit records.
    pub size: u64,
    /// Merkle root of the records.
    pub root: Hash,
}

impl Head {
    /// Returns the head of `tree`.
    #[must_use]
    pub fn of(province: ProvinceId, tree: &Tree) -> Self {
        Self { province, size: tree.size(), root: tree.root() }
    }

    /// Splits a note into its head and its signature lines.
    #[must_use]
    pub fn of_note(note: &str) -> Option<(Self, Vec<&str>)> {
        let mut lines = note.split('\n');
        let province = lines.next()?.strip_suffix(NAME_END)?.parse().ok()?;
        let size = lines.next()?.parse().ok()?;
        let head = Self { province, size, root: BASE64.decode(lines.next()?.as_bytes()).ok()?.try_into().ok()? };
        Some((head, note.strip_prefix(&format!("{head}\n"))?.split_inclusive('\n').collect()))
    }
}

impl fmt::Display for Head {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}{NAME_END}\n{}\n{}", self.province, self.size, BASE64.encode(&self.root))
    }
}

/// A province's private key for signing its own tree heads and those that it witnesses.
pub struct AuditKey {
    secret: SigningKey,
    /// The matching public key.
    pub public: VerifierKey,
}

impl AuditKey {
    /// Loads the key from `audit.key`. Returns `None` if it is not set.
    #[must_use]
    pub fn of(settings: &mpss_config::Settings) -> Option<Self> {
        Some(Self::new(settings.node.province_id(), &*settings.audit.key_bytes()?))
    }

    /// Creates a key from an Ed25519 seed.
    #[must_use]
    pub fn new(province: ProvinceId, seed: &[u8; 32]) -> Self {
        let secret = SigningKey::from_bytes(seed);
        Self { public: VerifierKey { province, key: secret.verifying_key() }, secret }
    }

    /// Returns the note's signature line for `head`, including the newline.
    #[must_use]
    pub fn sign(&self, head: &Head) -> String {
        signature_line(&self.public.name(), &self.secret, &head.to_string())
    }
}

/// A public key, displayed as `name+id+key`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VerifierKey {
    /// The province in the key's name.
    pub province: ProvinceId,
    key: VerifyingKey,
}

impl VerifierKey {
    /// Parses a key in the form `name+id+key`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (province, rest) = text.split_once(NAME_END)?;
        let typed = BASE64.decode(rest.splitn(3, '+').nth(2)?.as_bytes()).ok()?;
        let key = Self { province: province.parse().ok()?, key: typed.get(1..)?.try_into().ok()? };
        (key.to_string() == text).then_some(key)
    }

    /// Returns `true` if `line` is this key's signature of `head`.
    #[must_use]
    pub fn has_signed(&self, head: &Head, line: &str) -> bool {
        is_signature(&self.name(), &self.key, &head.to_string(), line)
    }

    /// Returns the key as `name+id+key`, followed by its PEM form for OpenSSL.
    #[must_use]
    pub fn to_pem(&self) -> String {
        let der = BASE64.encode(&[&SPKI_START[..], self.key.as_bytes()].concat());
        format!("{self}\n-----BEGIN PUBLIC KEY-----\n{der}\n-----END PUBLIC KEY-----\n")
    }

    fn name(&self) -> String {
        format!("{}{NAME_END}", self.province)
    }
}

impl fmt::Display for VerifierKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&encode_key(&self.name(), &self.key))
    }
}

fn typed_key(key: &VerifyingKey) -> Vec<u8> {
    [&[ED25519][..], key.as_bytes()].concat()
}

fn key_id(name: &str, key: &VerifyingKey) -> [u8; 4] {
    let digest = Sha256::new().chain_update(name).chain_update("\n").chain_update(typed_key(key)).finalize();
    std::array::from_fn(|index| digest[index])
}

fn encode_key(name: &str, key: &VerifyingKey) -> String {
    format!("{name}+{}+{}", hex::encode(key_id(name, key)), BASE64.encode(&typed_key(key)))
}

fn signature_line(name: &str, secret: &SigningKey, text: &str) -> String {
    let (id, signature) = (key_id(name, &secret.verifying_key()), secret.sign(text.as_bytes()).to_bytes());
    format!("— {name} {}\n", BASE64.encode(&[&id[..], &signature].concat()))
}

fn is_signature(name: &str, key: &VerifyingKey, text: &str, line: &str) -> bool {
    let signature = || {
        let encoded = line.strip_prefix(&format!("— {name} "))?.strip_suffix('\n')?;
        Signature::from_slice(BASE64.decode(encoded.as_bytes()).ok()?.strip_prefix(&key_id(name, key))?).ok()
    };
    signature().is_some_and(|signature| key.verify_strict(text.as_bytes(), &signature).is_ok())
}

#[cfg(test)]
mod tests {
    use ct_merkle::mem_backed_tree::MemoryBackedTree;
    use mpss_domain::audit::tree::leaf;

    use super::*;

    #[test]
    fn tree_root_equals_ct_merkle_at_every_size() {
        let (mut tree, mut reference) = (Tree::default(), MemoryBackedTree::<Sha256, String>::new());
        for size in 0..=260 {
            assert_eq!(tree.root(), reference.root().as_bytes()[..], "{size} leaves");
            let record = "x".repeat(size);
            tree.push(leaf(record.as_bytes()));
            reference.push(record);
        }
    }

    /// The example of `golang.org/x/mod/sumdb/note`, the reference implementation of signed notes.
    #[test]
    fn key_and_signature_equal_the_published_vector() {
        let name = "PeterNeumann";
        let text =
            "If you think cryptography is the answer to your problem,\nthen you don't know what your problem is.\n";
        let line = "— PeterNeumann \
            x08go/ZJkuBS9UG/SffcvIAQxVBtiFupLLr8pAcElZInNIuGUgYN1FFYC2pZSNXgKvqfqdngotpRZb6KE6RyyBwJnAM=\n";
        let typed_seed = BASE64.decode(b"AYEKFALVFGyNhPJEMzD1QIDr+Y7hfZx09iUvxdXHKDFz").expect("base64");
        let secret = SigningKey::try_from(&typed_seed[1..]).expect("32 bytes");
        let key = secret.verifying_key();
        assert_eq!(encode_key(name, &key), "PeterNeumann+c74f20a3+ARpc2QcUPDhMQegwxbzhKqiBfsVkmqq/LDE4izWy10TW");
        assert_eq!(signature_line(name, &secret, text), line);
        assert!(is_signature(name, &key, text, line));
        assert!(!is_signature(name, &key, &text.replace("answer", "key"), line));
    }
}
