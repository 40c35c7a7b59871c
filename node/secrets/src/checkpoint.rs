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
        let signature = self.secret.sign(head.to_string().as_bytes()).to_bytes();
        format!("— {} {}\n", self.public.name(), BASE64.encode(&[&self.public.id()[..], &signature].concat()))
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
        let signature = || {
            let encoded = line.strip_prefix(&format!("— {} ", self.name()))?.strip_suffix('\n')?;
            Signature::from_slice(BASE64.decode(encoded.as_bytes()).ok()?.strip_prefix(&self.id())?).ok()
        };
        signature().is_some_and(|signature| self.key.verify_strict(head.to_string().as_bytes(), &signature).is_ok())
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

    fn typed(&self) -> Vec<u8> {
        [&[ED25519][..], self.key.as_bytes()].concat()
    }

    fn id(&self) -> [u8; 4] {
        let digest = Sha256::new().chain_update(self.name()).chain_update("\n").chain_update(self.typed()).finalize();
        std::array::from_fn(|place| digest[place])
    }
}

impl fmt::Display for VerifierKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{}+{}", self.name(), hex::encode(self.id()), BASE64.encode(&self.typed()))
    }
}
