//! Verifiers for passwords of which an old system has given only a hash.
//!
//! A hash of six digits is reversed in a second, so it is as secret as the password. The verifier therefore holds only
//! the pepper's HMAC of it.

use hmac::Mac;
use md5::Md5;
use mpss_domain::accounts::password::{LegacyHashing, LegacyScheme};
use mpss_domain::{Msisdn, PasswordVerifier};
use mpss_runtime::Random;
use sha2::{Digest, Sha256};
use sm3::Sm3;
use zeroize::Zeroizing;

use super::{KeyedMac, PasswordChecker, PaymentPassword};

/// Domain separation label for the tags of imported hashes.
const DOMAIN: &[u8] = b"mpss-legacy-password-v1";

impl PasswordChecker {
    /// Creates the verifier of an imported hash. Returns `None` if `hash` has another length than the scheme gives.
    #[must_use]
    pub fn legacy_verifier(
        &self,
        msisdn: Msisdn,
        hashing: LegacyHashing,
        hash: &[u8],
        random: &dyn Random,
    ) -> Option<PasswordVerifier> {
        let is_md5 = matches!(hashing.scheme, LegacyScheme::Md5SaltFirst | LegacyScheme::Md5SaltLast);
        if hash.len() != if is_md5 { 16 } else { 32 } {
            return None;
        }
        let base = self.unusable_verifier(random);
        let tag = *tag_of_hash(&self.newest().1, msisdn, &base.salt, hash);
        Some(PasswordVerifier { tag, legacy: Some(Box::new(hashing)), ..base })
    }

    /// Creates a verifier that no password matches, for a subscriber who must reset the password.
    #[must_use]
    pub fn unusable_verifier(&self, random: &dyn Random) -> PasswordVerifier {
        let mut verifier = PasswordVerifier { pepper: self.newest().0, salt: [0; 16], tag: [0; 32], legacy: None };
        random.fill(&mut verifier.salt);
        random.fill(&mut verifier.tag);
        verifier
    }
}

/// Computes the tag that the verifier of an imported hash has for `password`.
pub(super) fn tag(
    pepper: &KeyedMac,
    msisdn: Msisdn,
    salt: &[u8; 16],
    hashing: &LegacyHashing,
    password: &PaymentPassword,
) -> Zeroizing<[u8; 32]> {
    let digits = password.0.as_slice();
    let hash = match hashing.scheme {
        LegacyScheme::Md5SaltFirst => hash::<Md5>(&hashing.salt, digits),
        LegacyScheme::Md5SaltLast => hash::<Md5>(digits, &hashing.salt),
        LegacyScheme::Sha256SaltFirst => hash::<Sha256>(&hashing.salt, digits),
        LegacyScheme::Sha256SaltLast => hash::<Sha256>(digits, &hashing.salt),
        LegacyScheme::Sm3SaltFirst => hash::<Sm3>(&hashing.salt, digits),
        LegacyScheme::Sm3SaltLast => hash::<Sm3>(digits, &hashing.salt),
    };
    tag_of_hash(pepper, msisdn, salt, &hash)
}

fn hash<D: Digest>(first: &[u8], second: &[u8]) -> Zeroizing<Vec<u8>> {
    Zeroizing::new(D::new().chain_update(first).chain_update(second).finalize().to_vec())
}

fn tag_of_hash(pepper: &KeyedMac, msisdn: Msisdn, salt: &[u8; 16], hash: &[u8]) -> Zeroizing<[u8; 32]> {
    let mut mac = pepper.clone();
    for part in [DOMAIN, msisdn.to_string().as_bytes(), salt, hash] {
        mac.update(part);
    }
    Zeroizing::new(mac.finalize().into_bytes().into())
}
