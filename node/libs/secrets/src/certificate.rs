//! Day-end close certificates (accounting 6.4) as JWS: RFC 7515 general JSON serialisation, with `EdDSA` over Ed25519
//! (RFC 8037). The same key signs payout files (accounting 5.6).
//!
//! Each signature's protected header embeds its public key, so a certificate remains verifiable after key rotation.
//! That proves integrity only; to authenticate the signer, compare the key with `GET /v1/keys`.

use data_encoding::BASE64URL_NOPAD;
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use mpss_domain::ProvinceId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

/// Prefix of key ids. The province code, a hyphen and the first 8 bytes of the key's SHA-256 follow.
const KID_PREFIX: &str = "mpss-accounting-";

/// Domain separation for payout files. A JWS signing input begins with base64url, which has no spaces, so neither kind
/// of signature can pass as the other.
const PAYOUT_FILE_PREFIX: &[u8] = b"MPSS payout file v1\n";

/// A province's private key for signing accounting certificates and payout files.
pub struct AccountingKey {
    secret: SigningKey,
    /// The matching public key.
    pub public: PublicKey,
}

/// The public key of an [`AccountingKey`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PublicKey {
    /// The province named in the key id.
    pub province: ProvinceId,
    key: VerifyingKey,
}

/// A certificate in its stored and published form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The signed JSON, in base64url.
    pub payload: String,
    /// The province's signature, then the national platform's.
    pub signatures: Vec<JwsSignature>,
}

/// One signature of a certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct JwsSignature {
    /// Protected header with `alg`, `kid` and `jwk`, in base64url.
    pub protected: String,
    /// The 64-byte Ed25519 signature, in base64url.
    pub signature: String,
}

/// The content of a certificate whose signatures are all valid.
#[derive(Debug, Clone)]
pub struct VerifiedCertificate {
    /// The signed JSON.
    pub payload: Vec<u8>,
    /// The key of each signature; at least one.
    pub keys: Vec<PublicKey>,
}

/// Why a certificate fails verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CertificateFault {
    /// The certificate has no signature.
    #[error("the certificate has no signature")]
    Unsigned,
    /// The payload is not valid base64url.
    #[error("the payload is not base64url")]
    Payload,
    /// The header of the signature with this number, counting from 1, is invalid.
    #[error("the header of signature {0} does not name EdDSA and an accounting key")]
    Header(usize),
    /// This province's signature does not match the header and payload.
    #[error("the signature of province {0} does not match what it signs")]
    Signature(ProvinceId),
}

impl AccountingKey {
    /// Loads the key from `accounting.sign_key`. Returns `None` if it is not set.
    #[must_use]
    pub fn of(settings: &mpss_config::Settings) -> Option<Self> {
        Some(Self::new(settings.node.province_id(), &*settings.accounting.sign_key_bytes()?))
    }

    /// Creates a key from an Ed25519 seed.
    #[must_use]
    pub fn new(province: ProvinceId, seed: &[u8; 32]) -> Self {
        let secret = SigningKey::from_bytes(seed);
        Self { public: PublicKey { province, key: secret.verifying_key() }, secret }
    }

    /// Signs the payload of `certificate`.
    #[must_use]
    pub fn sign(&self, certificate: &Certificate) -> JwsSignature {
        let jwk = json!({ "crv": "Ed25519", "kty": "OKP", "x": self.public.x() });
        let header = json!({ "alg": "EdDSA", "jwk": jwk, "kid": self.public.kid() });
        let protected = BASE64URL_NOPAD.encode(header.to_string().as_bytes());
        let signature = self.secret.sign(certificate.signing_input(&protected).as_bytes());
        JwsSignature { protected, signature: BASE64URL_NOPAD.encode(&signature.to_bytes()) }
    }

    /// Returns the detached Ed25519 signature of a payout file. It covers the line `MPSS payout file v1` and `file`.
    #[must_use]
    pub fn sign_payout_file(&self, file: &[u8]) -> [u8; 64] {
        self.secret.sign(&[PAYOUT_FILE_PREFIX, file].concat()).to_bytes()
    }
}

impl PublicKey {
    /// Creates a key from a JWK's `kid` and `x`. Returns `None` unless `kid` is the id of that key.
    #[must_use]
    pub fn named(kid: &str, x: &str) -> Option<Self> {
        let province = kid.strip_prefix(KID_PREFIX)?.split_once('-')?.0.parse().ok()?;
        let key = BASE64URL_NOPAD.decode(x.as_bytes()).ok()?.as_slice().try_into().ok()?;
        Some(Self { province, key }).filter(|key| key.kid() == kid)
    }

    /// Returns the key id, which is derived from the key and so is the same on every node.
    #[must_use]
    pub fn kid(&self) -> String {
        format!("{KID_PREFIX}{}-{}", self.province, hex::encode(&Sha256::digest(self.bytes())[..8]))
    }

    /// Returns the 32 bytes of the key.
    #[must_use]
    pub fn bytes(&self) -> [u8; 32] {
        self.key.to_bytes()
    }

    /// Returns the key in base64url, as in the `x` member of a JWK.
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
    /// Creates a certificate of `payload`, signed with `key`.
    #[must_use]
    pub fn new(payload: &[u8], key: &AccountingKey) -> Self {
        let mut certificate = Self { payload: BASE64URL_NOPAD.encode(payload), signatures: Vec::new() };
        certificate.signatures.push(key.sign(&certificate));
        certificate
    }

    /// Serialises the certificate as JWS JSON.
    #[must_use]
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("strings serialise to JSON")
    }

    /// Verifies each signature with the key in its own header.
    ///
    /// # Errors
    /// Returns the first [`CertificateFault`] found.
    pub fn verify(&self) -> Result<VerifiedCertificate, CertificateFault> {
        let payload = BASE64URL_NOPAD.decode(self.payload.as_bytes()).map_err(|_| CertificateFault::Payload)?;
        let mut keys = Vec::new();
        for (index, one) in self.signatures.iter().enumerate() {
            let key = PublicKey::of_header(&one.protected).ok_or(CertificateFault::Header(index + 1))?;
            let bytes = BASE64URL_NOPAD.decode(one.signature.as_bytes()).unwrap_or_default();
            Signature::from_slice(&bytes)
                .and_then(|signature| key.key.verify_strict(self.signing_input(&one.protected).as_bytes(), &signature))
                .map_err(|_| CertificateFault::Signature(key.province))?;
            keys.push(key);
        }
        if keys.is_empty() { Err(CertificateFault::Unsigned) } else { Ok(VerifiedCertificate { payload, keys }) }
    }

    fn signing_input(&self, protected: &str) -> String {
        format!("{protected}.{}", self.payload)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payout_file_signature_is_not_valid_for_a_certificate() {
        let province = ProvinceId::new(44).expect("a province");
        let key = AccountingKey::new(province, &[44; 32]);
        let mut certificate = Certificate::new(b"{}", &key);
        let file = certificate.signing_input(&certificate.signatures[0].protected);
        certificate.signatures[0].signature = BASE64URL_NOPAD.encode(&key.sign_payout_file(file.as_bytes()));
        assert_eq!(certificate.verify().err(), Some(CertificateFault::Signature(province)));
    }

    #[test]
    fn any_modified_byte_fails_verification() {
        let keys = [44, 0].map(|code| AccountingKey::new(ProvinceId::new(code).expect("a province"), &[code; 32]));
        let mut certificate = Certificate::new(br#"{"day":"2026-11-23"}"#, &keys[0]);
        certificate.signatures.push(keys[1].sign(&certificate));
        assert_eq!(certificate.verify().expect("whole").keys, keys.map(|key| key.public));
        let jws = certificate.to_json().into_bytes();
        for index in 0..jws.len() {
            let mut changed = jws.clone();
            changed[index] ^= 1;
            let read = serde_json::from_slice::<Certificate>(&changed);
            assert!(!read.is_ok_and(|changed| changed.verify().is_ok()), "byte {index}");
        }
    }
}
