//! Signing and verification keys.

use std::fmt;

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _};
use ed25519_dalek::VerifyingKey;
use hmac::{Hmac, KeyInit, Mac};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use sha2::Sha256;
use sm2::dsa::signature::Verifier as _;
use zeroize::Zeroizing;

/// The default SM2 signer identity (GM/T 0009, chapter 10).
const SM2_IDENTITY: &str = "1234567812345678";

/// Allowed length of an HMAC secret, in bytes.
const SECRET_BYTES: std::ops::RangeInclusive<usize> = 16..=64;

/// The bytes are not a valid key for the algorithm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid key for this algorithm")]
pub struct InvalidKey;

/// A verification key.
pub enum VerifyKey {
    /// A shared HMAC-SHA256 secret.
    HmacSha256(Zeroizing<Vec<u8>>),
    /// An Ed25519 public key.
    Ed25519(Box<VerifyingKey>),
    /// An SM2 public key.
    Sm2Sm3(Box<sm2::dsa::VerifyingKey>),
}

impl VerifyKey {
    /// Parses a key: a secret of 16 to 64 bytes, a 32-byte Ed25519 public key, or an SM2 point, uncompressed (65 bytes)
    /// or compressed (33).
    ///
    /// # Errors
    /// [`InvalidKey`] if the bytes are invalid or the algorithm is not used with RFC 9421.
    pub fn new(algorithm: SpKeyAlgorithm, bytes: &[u8]) -> Result<Self, InvalidKey> {
        match algorithm {
            SpKeyAlgorithm::HmacSha256 if SECRET_BYTES.contains(&bytes.len()) => {
                Ok(Self::HmacSha256(Zeroizing::new(bytes.to_vec())))
            }
            SpKeyAlgorithm::Ed25519 => {
                let key = bytes.try_into().ok().and_then(|bytes| VerifyingKey::from_bytes(bytes).ok());
                // Signatures for a small-order key can be forged.
                key.filter(|key| !key.is_weak()).map(|key| Self::Ed25519(Box::new(key))).ok_or(InvalidKey)
            }
            SpKeyAlgorithm::Sm2Sm3 => {
                let key = sm2::dsa::VerifyingKey::from_sec1_bytes(SM2_IDENTITY, bytes);
                key.map(|key| Self::Sm2Sm3(Box::new(key))).map_err(|_| InvalidKey)
            }
            SpKeyAlgorithm::HmacSha256 | SpKeyAlgorithm::IsagMd5 => Err(InvalidKey),
        }
    }

    /// Returns the signature algorithm.
    #[must_use]
    pub fn algorithm(&self) -> SpKeyAlgorithm {
        match self {
            Self::HmacSha256(_) => SpKeyAlgorithm::HmacSha256,
            Self::Ed25519(_) => SpKeyAlgorithm::Ed25519,
            Self::Sm2Sm3(_) => SpKeyAlgorithm::Sm2Sm3,
        }
    }

    /// Returns the public key (32 bytes for Ed25519, an uncompressed point for SM2), or `None` for a shared secret.
    #[must_use]
    pub fn public_bytes(&self) -> Option<Vec<u8>> {
        match self {
            Self::HmacSha256(_) => None,
            Self::Ed25519(key) => Some(key.to_bytes().to_vec()),
            Self::Sm2Sm3(key) => {
                use sm2::elliptic_curve::sec1::ToSec1Point;
                Some(key.as_affine().to_sec1_point(false).as_bytes().to_vec())
            }
        }
    }

    /// Returns `true` if `signature` is a valid signature of `bytes`. HMACs are compared in constant time.
    #[must_use]
    pub fn has_signed(&self, bytes: &[u8], signature: &[u8]) -> bool {
        match self {
            Self::HmacSha256(secret) => hmac(secret, bytes).verify_slice(signature).is_ok(),
            Self::Ed25519(key) => {
                let signature = ed25519_dalek::Signature::from_slice(signature);
                // Strict verification rules out signature malleability.
                signature.is_ok_and(|signature| key.verify_strict(bytes, &signature).is_ok())
            }
            Self::Sm2Sm3(key) => {
                let signature = sm2::dsa::Signature::from_slice(signature);
                signature.is_ok_and(|signature| key.verify(bytes, &signature).is_ok())
            }
        }
    }
}

impl fmt::Debug for VerifyKey {
    /// Omits the key, which may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "VerifyKey({})", self.algorithm().name())
    }
}

/// A signing key.
pub enum SignKey {
    /// A shared HMAC-SHA256 secret.
    HmacSha256(Zeroizing<Vec<u8>>),
    /// An Ed25519 private key, in aws-lc, which signs with fewer instructions than `ed25519_dalek`.
    Ed25519(Box<Ed25519KeyPair>),
    /// An SM2 private key.
    Sm2Sm3(Box<sm2::dsa::SigningKey>),
}

impl SignKey {
    /// Parses a key: a secret of 16 to 64 bytes, or a 32-byte private key.
    ///
    /// # Errors
    /// [`InvalidKey`] if the bytes are invalid or the algorithm is not used with RFC 9421.
    pub fn new(algorithm: SpKeyAlgorithm, bytes: &[u8]) -> Result<Self, InvalidKey> {
        match algorithm {
            SpKeyAlgorithm::HmacSha256 if SECRET_BYTES.contains(&bytes.len()) => {
                Ok(Self::HmacSha256(Zeroizing::new(bytes.to_vec())))
            }
            SpKeyAlgorithm::Ed25519 => {
                let seed: &[u8; 32] = bytes.try_into().map_err(|_| InvalidKey)?;
                Ed25519KeyPair::from_seed_unchecked(seed)
                    .map(|key| Self::Ed25519(Box::new(key)))
                    .map_err(|_| InvalidKey)
            }
            SpKeyAlgorithm::Sm2Sm3 => {
                let key = sm2::dsa::SigningKey::from_slice(SM2_IDENTITY, bytes);
                key.map(|key| Self::Sm2Sm3(Box::new(key))).map_err(|_| InvalidKey)
            }
            SpKeyAlgorithm::HmacSha256 | SpKeyAlgorithm::IsagMd5 => Err(InvalidKey),
        }
    }

    /// Returns the signature algorithm.
    #[must_use]
    pub fn algorithm(&self) -> SpKeyAlgorithm {
        match self {
            Self::HmacSha256(_) => SpKeyAlgorithm::HmacSha256,
            Self::Ed25519(_) => SpKeyAlgorithm::Ed25519,
            Self::Sm2Sm3(_) => SpKeyAlgorithm::Sm2Sm3,
        }
    }

    /// Returns the matching verification key.
    ///
    /// # Panics
    /// Never: every private key has a valid public key.
    #[must_use]
    pub fn verify_key(&self) -> VerifyKey {
        match self {
            Self::HmacSha256(secret) => VerifyKey::HmacSha256(secret.clone()),
            Self::Ed25519(key) => {
                let bytes: &[u8] = key.public_key().as_ref();
                VerifyKey::Ed25519(Box::new(VerifyingKey::try_from(bytes).expect("a derived public key is valid")))
            }
            Self::Sm2Sm3(key) => VerifyKey::Sm2Sm3(Box::new(key.verifying_key().clone())),
        }
    }

    /// Signs `bytes`.
    ///
    /// # Panics
    /// Never: any input can be signed.
    #[must_use]
    pub fn sign(&self, bytes: &[u8]) -> Vec<u8> {
        match self {
            Self::HmacSha256(secret) => hmac(secret, bytes).finalize().into_bytes().to_vec(),
            Self::Ed25519(key) => key.sign(bytes).as_ref().to_vec(),
            Self::Sm2Sm3(key) => {
                let signature: sm2::dsa::Signature = sm2::dsa::signature::Signer::sign(&**key, bytes);
                signature.to_bytes().to_vec()
            }
        }
    }
}

impl fmt::Debug for SignKey {
    /// Omits the key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SignKey({})", self.algorithm().name())
    }
}

fn hmac(secret: &[u8], bytes: &[u8]) -> Hmac<Sha256> {
    let mut mac = Hmac::<Sha256>::new_from_slice(secret).expect("HMAC takes keys of any length");
    mac.update(bytes);
    mac
}
