//! End-to-end encryption of payment passwords from the serving province to the home province.
//!
//! HPKE (RFC 9180), base mode, DHKEM(X25519, HKDF-SHA-256), HKDF-SHA-256, ChaCha20-Poly1305. The associated data binds
//! a ciphertext to one payment (both provinces, payment, order, payer and amount), so it cannot be reused for another.
//! See `docs/decisions/0409-password-encryption.md`.

use std::convert::Infallible;
use std::sync::Arc;

use hpke::aead::ChaCha20Poly1305;
use hpke::kdf::HkdfSha256;
use hpke::kem::X25519HkdfSha256;
use hpke::rand_core::{TryCryptoRng, TryRng};
use hpke::{Deserializable, Kem as _, OpModeR, OpModeS, Serializable};
use mpss_config::PasswordEncryptionSettings;
use mpss_domain::{Money, Msisdn, OrderId, PaymentId, ProvinceId};
use mpss_routing::wire::{EncryptedPasswordMessage, EncryptionKeyMessage};
use mpss_runtime::Random;
use zeroize::Zeroizing;

use crate::password::PaymentPassword;

type Kem = X25519HkdfSha256;
type SecretKey = <Kem as hpke::Kem>::PrivateKey;
type PublicKey = <Kem as hpke::Kem>::PublicKey;
type Encapsulated = <Kem as hpke::Kem>::EncappedKey;

/// HPKE `info`, for domain separation.
const INFO: &[u8] = b"mpss-encrypted-payment-password-v1";

/// The payment that an encrypted password is bound to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Binding {
    /// The home province, which decrypts.
    pub home: ProvinceId,
    /// The serving province, which encrypts.
    pub serving: ProvinceId,
    /// Id of the payment.
    pub payment: PaymentId,
    /// Id of the order that is paid.
    pub order: OrderId,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// Amount of the payment, in fen.
    pub amount: Money,
}

impl Binding {
    /// Encodes the associated data. No part contains a newline, so the encoding is unambiguous.
    fn bytes(&self) -> Vec<u8> {
        let Self { home, serving, payment, order, msisdn, amount } = self;
        format!("{home}\n{serving}\n{payment}\n{order}\n{msisdn}\n{}", amount.as_fen()).into_bytes()
    }
}

/// The public key of a home province.
#[derive(Clone, PartialEq, Eq)]
pub struct HomeKey {
    version: u16,
    key: PublicKey,
}

impl HomeKey {
    /// Parses the key published by a home province. Returns `None` if it is malformed.
    #[must_use]
    pub fn read(message: &EncryptionKeyMessage) -> Option<Self> {
        let bytes = hex::decode(&message.public_key).ok()?;
        Some(Self { version: message.version, key: PublicKey::from_bytes(&bytes).ok()? })
    }

    /// Returns the key's version.
    #[must_use]
    pub const fn version(&self) -> u16 {
        self.version
    }

    /// Encrypts `password` for one payment. Returns `None` if the key is a small-order point.
    #[must_use]
    pub fn encrypt(
        &self,
        password: &PaymentPassword,
        binding: &Binding,
        random: &dyn Random,
    ) -> Option<EncryptedPasswordMessage> {
        let encrypted = hpke::single_shot_seal_with_rng::<ChaCha20Poly1305, HkdfSha256, Kem>(
            &OpModeS::Base,
            &self.key,
            INFO,
            password.reveal().as_bytes(),
            &binding.bytes(),
            &mut RngAdapter(random),
        );
        let (encapsulated, ciphertext) = encrypted.ok()?;
        Some(EncryptedPasswordMessage {
            key_version: self.version,
            encapsulated: hex::encode(encapsulated.to_bytes()),
            ciphertext: hex::encode(ciphertext),
        })
    }
}

impl std::fmt::Debug for HomeKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HomeKey").field("version", &self.version).finish_non_exhaustive()
    }
}

/// Adapts [`Random`] to the RNG traits that HPKE requires.
struct RngAdapter<'a>(&'a dyn Random);

impl TryRng for RngAdapter<'_> {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        let mut bytes = [0; 4];
        self.0.fill(&mut bytes);
        Ok(u32::from_le_bytes(bytes))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        let mut bytes = [0; 8];
        self.0.fill(&mut bytes);
        Ok(u64::from_le_bytes(bytes))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        self.0.fill(bytes);
        Ok(())
    }
}

impl TryCryptoRng for RngAdapter<'_> {}

/// Why a password cannot be decrypted. Neither case counts as a failed password attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PasswordDecryptError {
    /// This node lacks the key version; another node may have it.
    #[error("this node was started without password encryption key {0}")]
    KeyUnknown(u16),
    /// The ciphertext is corrupt, or bound to another payment.
    #[error("the password was not encrypted for this payment")]
    WrongBinding,
}

/// One key pair of this province.
struct KeyPair {
    version: u16,
    secret: SecretKey,
    public: String,
}

/// This province's key pairs, for decrypting passwords from other provinces. Cheap to clone.
#[derive(Clone)]
pub struct PasswordKeys {
    keys: Arc<Vec<KeyPair>>,
    active: Option<usize>,
}

impl PasswordKeys {
    /// Derives a key pair from each configured secret (RFC 9180 §7.1.3).
    #[must_use]
    pub fn new(settings: &PasswordEncryptionSettings) -> Self {
        let derive = |(version, secret): (u16, Zeroizing<Vec<u8>>)| {
            let (secret, public) = Kem::derive_keypair(&secret);
            KeyPair { version, secret, public: hex::encode(public.to_bytes()) }
        };
        let keys: Vec<KeyPair> = settings.secrets().into_iter().map(derive).collect();
        let chosen = keys.iter().position(|key| key.version == settings.active_version);
        let active = if settings.active_version == 0 { keys.len().checked_sub(1) } else { chosen };
        Self { keys: Arc::new(keys), active }
    }

    /// Returns the active public key to publish to other provinces, or `None` if there are no keys.
    #[must_use]
    pub fn active_public_key(&self) -> Option<EncryptionKeyMessage> {
        let key = &self.keys[self.active?];
        Some(EncryptionKeyMessage { version: key.version, public_key: key.public.clone() })
    }

    /// Decrypts a password bound to this payment.
    ///
    /// # Errors
    /// [`PasswordDecryptError::KeyUnknown`] if the key version is missing, [`PasswordDecryptError::WrongBinding`] on any other failure.
    pub fn decrypt(
        &self,
        encrypted: &EncryptedPasswordMessage,
        binding: &Binding,
    ) -> Result<PaymentPassword, PasswordDecryptError> {
        let unknown = PasswordDecryptError::KeyUnknown(encrypted.key_version);
        let key = self.keys.iter().find(|key| key.version == encrypted.key_version).ok_or(unknown)?;
        let bytes = |digits: &str| hex::decode(digits).map_err(|_| PasswordDecryptError::WrongBinding);
        let encapsulated = Encapsulated::from_bytes(&bytes(&encrypted.encapsulated)?)
            .map_err(|_| PasswordDecryptError::WrongBinding)?;
        let decrypted = hpke::single_shot_open::<ChaCha20Poly1305, HkdfSha256, Kem>(
            &OpModeR::Base,
            &key.secret,
            &encapsulated,
            INFO,
            &bytes(&encrypted.ciphertext)?,
            &binding.bytes(),
        );
        let digits = Zeroizing::new(decrypted.map_err(|_| PasswordDecryptError::WrongBinding)?);
        let text = std::str::from_utf8(&digits).map_err(|_| PasswordDecryptError::WrongBinding)?;
        PaymentPassword::parse(text).ok_or(PasswordDecryptError::WrongBinding)
    }
}

impl std::fmt::Debug for PasswordKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PasswordKeys")
    }
}

#[cfg(test)]
mod tests;
