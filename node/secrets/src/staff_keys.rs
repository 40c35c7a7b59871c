//! Secrets of callers: sealed sessions and factors, bearer tokens, one-time codes.

use std::collections::BTreeMap;

use data_encoding::BASE32_NOPAD;
use mpss_domain::ProvinceId;
use mpss_domain::staff::SecretDigest;
use mpss_runtime::Random;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::token::{TokenCipher, mac};

/// Hex digits of the checksum at the end of a token.
const CHECKSUM_CHARS: usize = 8;

/// Seals with keys derived from the peppers, so they have the peppers' versions.
pub struct StaffKeys(BTreeMap<u16, TokenCipher>);

impl StaffKeys {
    /// One key for each pepper.
    #[must_use]
    pub fn new(peppers: &[(u16, Zeroizing<Vec<u8>>)]) -> Self {
        Self(
            peppers.iter().map(|(version, key)| (*version, TokenCipher::new(&mac(key, &[b"mpss-staff-v1"])))).collect(),
        )
    }

    /// Seals `text` for `purpose` with the highest version.
    ///
    /// # Panics
    /// Without a pepper; loaded settings have one.
    pub fn seal(&self, purpose: &str, text: &[u8], random: &dyn Random) -> String {
        let (version, cipher) = self.0.last_key_value().expect("loaded settings have a pepper");
        format!("{version}.{}", cipher.seal(purpose, text, random))
    }

    /// `None` unless it was sealed for `purpose` with a version that this node has.
    #[must_use]
    pub fn open(&self, purpose: &str, sealed: &str) -> Option<Zeroizing<Vec<u8>>> {
        let (version, sealed) = sealed.split_once('.')?;
        self.0.get(&version.parse().ok()?)?.open(purpose, sealed)
    }
}

/// `BYTES` random bytes in Base32.
pub fn draw<const BYTES: usize>(random: &dyn Random) -> String {
    let mut bytes = Zeroizing::new([0; BYTES]);
    random.fill(&mut *bytes);
    BASE32_NOPAD.encode(&*bytes)
}

/// The form in which the state keeps a drawn secret.
#[must_use]
pub fn digest(secret: &str) -> SecretDigest {
    Sha256::digest(secret).into()
}

/// A new token, `mpss_44_…`. It ends with the first four bytes of the SHA-256 of the rest, for secret scanners.
pub fn draw_token(province: ProvinceId, random: &dyn Random) -> String {
    with_checksum(&format!("mpss_{province}_{}", draw::<20>(random)))
}

/// True when the checksum of a token is right.
#[must_use]
pub fn is_token(text: &str) -> bool {
    text.get(..text.len().saturating_sub(CHECKSUM_CHARS)).is_some_and(|rest| with_checksum(rest) == text)
}

fn with_checksum(text: &str) -> String {
    format!("{text}{}", hex::encode(&digest(text)[..CHECKSUM_CHARS / 2]))
}

/// The province that issued a token or session, and the rest of it.
#[must_use]
pub fn issuer_of(bearer: &str) -> Option<(ProvinceId, &str)> {
    let (province, rest) = bearer.strip_prefix("mpss_")?.split_once('_')?;
    Some((province.parse().ok()?, rest))
}

/// The time step of a one-time code (RFC 6238) of the Base32 `secret`, one step either way from `now_ms`.
#[must_use]
pub fn totp_step(secret: &str, code: &str, now_ms: u64) -> Option<u64> {
    let secret = BASE32_NOPAD.decode(secret.as_bytes()).ok()?;
    totp_rs::Builder::new().with_secret(secret).with_skew(1).build().ok()?.check(code, now_ms / 1_000)
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::OsRandom;

    use super::*;

    #[test]
    fn a_code_of_rfc_6238_is_good_one_step_either_way() {
        let secret = BASE32_NOPAD.encode(b"12345678901234567890");
        let steps = [0, 1, 2, 3, 4].map(|later| totp_step(&secret, "081804", 1_111_111_049_000 + later * 30_000));
        assert_eq!(steps, [None, Some(0x0235_23EC), Some(0x0235_23EC), Some(0x0235_23EC), None]);
    }

    #[test]
    fn a_new_pepper_leaves_older_seals_good_for_their_purpose() {
        let peppers = [1, 2].map(|version| (u16::from(version), Zeroizing::new(vec![version; 32])));
        let (old, new) = (StaffKeys::new(&peppers[..1]), StaffKeys::new(&peppers));
        let sealed = old.seal("factors mei", b"x", &OsRandom);
        assert!(new.open("factors mei", &sealed).is_some() && new.open("factors chen", &sealed).is_none());
        assert!(old.open("session", &new.seal("session", b"x", &OsRandom)).is_none());
    }
}
