//! Certificates of the day-end close (accounting 6.4) as JWS: RFC 7515 in its general JSON serialisation, with `EdDSA` over
//! Ed25519 (RFC 8037).
//!
//! Each signature's protected header has its public key, so that a certificate can be read after the key was changed. That
//! proves only that it is whole: whose key it is, is known from `GET /v1/keys`.

use data_encoding::BASE64URL_NOPAD;
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use mpss_domain::ProvinceId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// A key id is this, the province's code, a hyphen, and the beginning of the key's SHA-256.
const KID_START: &str = "mpss-accounting-";

/// A province's secret accounting key.
pub struct AccountingKey {
    secret: SigningKey,
    /// Its public half.
    pub public: PublicKey,
}

/// The public half of an accounting key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PublicKey {
    /// The province that its id names.
    pub province: ProvinceId,
    key: VerifyingKey,
}

/// A certificate as it is kept and handed out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The JSON that is signed, in base64url.
    pub payload: String,
    /// The province's, then the national platform's.
    pub signatures: Vec<JwsSignature>,
}

/// One signature of a certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JwsSignature {
    /// `alg`, `kid` and `jwk`, in base64url.
    pub protected: String,
    /// 64 bytes, in base64url.
    pub signature: String,
}

/// A certificate whose signatures all hold.
#[derive(Debug, Clone)]
pub struct Verified {
    /// The JSON that is signed.
    pub payload: Vec<u8>,
    /// The key of each signature; at least one.
    pub keys: Vec<PublicKey>,
}

/// Why a certificate is not whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CertificateFault {
    /// Nobody has signed it.
    #[error("it has no signature")]
    Unsigned,
    /// The payload can not be decoded.
    #[error("its payload is not base64url")]
    Payload,
    /// The header of the signature with this number, from 1, can not be used.
    #[error("the header of signature {0} does not name EdDSA and an accounting key")]
    Header(usize),
    /// The payload, the header or the signature of this province was changed.
    #[error("the signature of province {0} does not match what it signs")]
    Signature(ProvinceId),
}

impl AccountingKey {
    /// The key of `accounting.sign_key`; `None` without one.
    #[must_use]
    pub fn of(settings: &mpss_config::Settings) -> Option<Self> {
        Some(Self::new(settings.node.province_id(), &*settings.accounting.sign_key_bytes()?))
    }

    /// The key of this seed.
    #[must_use]
    pub fn new(province: ProvinceId, seed: &[u8; 32]) -> Self {
        let secret = SigningKey::from_bytes(seed);
        Self { public: PublicKey { province, key: secret.verifying_key() }, secret }
    }

    /// A signature of the payload of `certificate`.
    #[must_use]
    pub fn sign(&self, certificate: &Certificate) -> JwsSignature {
        let jwk = json!({ "crv": "Ed25519", "kty": "OKP", "x": self.public.x() });
        let header = json!({ "alg": "EdDSA", "jwk": jwk, "kid": self.public.kid() });
        let protected = BASE64URL_NOPAD.encode(header.to_string().as_bytes());
        let signature = self.secret.sign(certificate.signing_input(&protected).as_bytes());
        JwsSignature { protected, signature: BASE64URL_NOPAD.encode(&signature.to_bytes()) }
    }
}

impl PublicKey {
    /// The key of a JWK's `kid` and `x`; `None` unless the one is the id of the other.
    #[must_use]
    pub fn named(kid: &str, x: &str) -> Option<Self> {
        let province = kid.strip_prefix(KID_START)?.split_once('-')?.0.parse().ok()?;
        let key = BASE64URL_NOPAD.decode(x.as_bytes()).ok()?.as_slice().try_into().ok()?;
        Some(Self { province, key }).filter(|key| key.kid() == kid)
    }

    /// Its id: the same on every node, and no other key's.
    #[must_use]
    pub fn kid(&self) -> String {
        format!("{KID_START}{}-{}", self.province, hex::encode(&Sha256::digest(self.bytes())[..8]))
    }

    /// Its 32 bytes.
    #[must_use]
    pub fn bytes(&self) -> [u8; 32] {
        self.key.to_bytes()
    }

    /// The same in base64url, as a JWK has them.
    #[must_use]
    pub fn x(&self) -> String {
        BASE64URL_NOPAD.encode(&self.bytes())
    }

    fn of_header(protected: &str) -> Option<Self> {
        let header: Value = serde_json::from_slice(&BASE64URL_NOPAD.decode(protected.as_bytes()).ok()?).ok()?;
        Self::named(header["kid"].as_str()?, header["jwk"]["x"].as_str()?).filter(|_| header["alg"] == "EdDSA")
    }
}

impl Certificate {
    /// `payload`, signed with `key`.
    #[must_use]
    pub fn new(payload: &[u8], key: &AccountingKey) -> Self {
        let mut certificate = Self { payload: BASE64URL_NOPAD.encode(payload), signatures: Vec::new() };
        certificate.signatures.push(key.sign(&certificate));
        certificate
    }

    /// The JWS.
    #[must_use]
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("texts can be written as JSON")
    }

    /// Verifies each signature with the key in its own header.
    ///
    /// # Errors
    /// The first [`CertificateFault`].
    pub fn verify(&self) -> Result<Verified, CertificateFault> {
        let payload = BASE64URL_NOPAD.decode(self.payload.as_bytes()).map_err(|_| CertificateFault::Payload)?;
        let mut keys = Vec::new();
        for (place, one) in self.signatures.iter().enumerate() {
            let key = PublicKey::of_header(&one.protected).ok_or(CertificateFault::Header(place + 1))?;
            let bytes = BASE64URL_NOPAD.decode(one.signature.as_bytes()).unwrap_or_default();
            Signature::from_slice(&bytes)
                .and_then(|signature| key.key.verify_strict(self.signing_input(&one.protected).as_bytes(), &signature))
                .map_err(|_| CertificateFault::Signature(key.province))?;
            keys.push(key);
        }
        if keys.is_empty() { Err(CertificateFault::Unsigned) } else { Ok(Verified { payload, keys }) }
    }

    fn signing_input(&self, protected: &str) -> String {
        format!("{protected}.{}", self.payload)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_byte_of_a_certificate_can_be_changed() {
        let keys = [44, 0].map(|code| AccountingKey::new(ProvinceId::new(code).expect("a province"), &[code; 32]));
        let mut certificate = Certificate::new(br#"{"day":"2026-11-23"}"#, &keys[0]);
        certificate.signatures.push(keys[1].sign(&certificate));
        assert_eq!(certificate.verify().expect("whole").keys, keys.map(|key| key.public));
        let jws = certificate.to_json().into_bytes();
        for place in 0..jws.len() {
            let mut changed = jws.clone();
            changed[place] ^= 1;
            let read = serde_json::from_slice::<Certificate>(&changed);
            assert!(!read.is_ok_and(|changed| changed.verify().is_ok()), "byte {place}");
        }
    }
}
