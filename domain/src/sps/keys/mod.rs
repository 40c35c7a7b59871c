//! Signing keys of SPs (product §6 "SP direct", §9): several at once, so that one follows the other without
//! a gap; each good from and until a time, and ended at once when it is lost.
//!
//! ```text
//!  set ─▶ good_from ─▶ good ─▶ good_until         ended at once by the operator, whatever its times
//! ```
//!
//! Here stands what a signature is checked with; nothing here checks one. A secret comes sealed and leaves sealed:
//! only the edge has the key to it, and it is wiped when the key is ended. A key is never changed and its id never
//! used again while it is remembered: a signature names one key for ever.

pub(crate) mod check;
pub(crate) mod queries;
pub(crate) mod set;

use serde::{Deserialize, Serialize};

use crate::base::ids::{SpId, SpKeyId};
use crate::base::sealed::SealedSpSecret;
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Most keys of one SP that are valid, or will be.
pub const OPEN_KEYS_MAX: usize = 8;

/// Most keys of one SP that are remembered, ended ones included.
pub const KEYS_MAX: usize = 64;

/// Signature algorithm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum SpKeyAlgorithm {
    /// HMAC-SHA-256 with a shared secret.
    HmacSha256,
    /// Ed25519 (RFC 8032).
    Ed25519,
    /// SM2 with SM3 (GB/T 32918.2).
    Sm2Sm3,
    /// MD5 over a shared secret, in the header of the ISAG of 2007.
    IsagMd5,
}

impl SpKeyAlgorithm {
    /// All algorithms.
    pub const ALL: [Self; 4] = [Self::HmacSha256, Self::Ed25519, Self::Sm2Sm3, Self::IsagMd5];

    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::HmacSha256 => "hmac-sha256",
            Self::Ed25519 => "ed25519",
            Self::Sm2Sm3 => "sm2-sm3",
            Self::IsagMd5 => "isag-md5",
        }
    }

    /// True for a shared secret, false for a public key.
    #[must_use]
    pub const fn is_secret(self) -> bool {
        matches!(self, Self::HmacSha256 | Self::IsagMd5)
    }
}

/// The key that verifies a signature.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SpKeyMaterial {
    /// A public key: 32 bytes of Ed25519, or an uncompressed point of SM2 (65 bytes).
    Public(Vec<u8>),
    /// A shared secret, sealed; empty once the key was ended.
    Secret(SealedSpSecret),
}

impl SpKeyMaterial {
    fn fits(&self, algorithm: SpKeyAlgorithm) -> bool {
        match (self, algorithm) {
            (Self::Public(bytes), SpKeyAlgorithm::Ed25519) => bytes.len() == 32,
            (Self::Public(bytes), SpKeyAlgorithm::Sm2Sm3) => bytes.len() == 65 && bytes[0] == 4,
            (Self::Secret(sealed), SpKeyAlgorithm::HmacSha256 | SpKeyAlgorithm::IsagMd5) => sealed.is_well_formed(),
            _ => false,
        }
    }
}

/// A signing key of an SP.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpKey {
    /// Signature algorithm.
    pub algorithm: SpKeyAlgorithm,
    /// The key that verifies its signatures.
    pub material: SpKeyMaterial,
    /// Log time from which it is valid.
    pub good_from: LogTime,
    /// Log time at which it expires; `None` for never.
    pub good_until: Option<LogTime>,
    /// Log time at which it was set.
    pub set_at: LogTime,
    /// Log time at which it was ended before its time; `None` otherwise.
    pub ended_at: Option<LogTime>,
}

impl SpKey {
    /// True when signatures made at this time are valid.
    #[must_use]
    pub fn is_good_at(&self, at: LogTime) -> bool {
        self.ended_at.is_none() && self.good_from <= at && self.good_until.is_none_or(|until| at < until)
    }

    /// True when it is valid, or will be.
    #[must_use]
    pub fn is_open_at(&self, at: LogTime) -> bool {
        self.ended_at.is_none() && self.good_until.is_none_or(|until| at < until)
    }

    /// Log time of its end; `None` when it has none.
    fn end(&self) -> Option<LogTime> {
        self.ended_at.or(self.good_until)
    }
}

/// Adds a signing key of an SP. See [`crate::Verb::SetSpKey`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetSpKey {
    /// The SP that signs with it.
    pub sp: SpId,
    /// Key id; unique within the SP.
    pub key: SpKeyId,
    /// Signature algorithm.
    pub algorithm: SpKeyAlgorithm,
    /// The key that verifies its signatures.
    pub material: SpKeyMaterial,
    /// Log time from which it is valid; `None`: at once.
    pub good_from: Option<LogTime>,
    /// Log time at which it expires; `None` for never.
    pub good_until: Option<LogTime>,
}

/// The keys of all SPs.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SpKeys {
    pub(crate) rows: Table<(SpId, SpKeyId), SpKey, 32>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_good_in_its_time_and_never_once_it_was_ended() {
        let key = SpKey {
            algorithm: SpKeyAlgorithm::Ed25519,
            material: SpKeyMaterial::Public(vec![1; 32]),
            good_from: LogTime(10),
            good_until: Some(LogTime(20)),
            set_at: LogTime(5),
            ended_at: None,
        };
        let good = |key: &SpKey| [9, 10, 19, 20].map(|at| key.is_good_at(LogTime(at)));
        assert_eq!(good(&key), [false, true, true, false]);
        assert_eq!(good(&SpKey { good_until: None, ..key.clone() }), [false, true, true, true]);
        assert_eq!(good(&SpKey { ended_at: Some(LogTime(12)), ..key.clone() }), [false; 4]);
        assert!(key.is_open_at(LogTime(0)) && !key.is_open_at(LogTime(20)));
    }
}
