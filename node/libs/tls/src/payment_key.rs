//! `pay.44.mpss.internal`: the key with which a province signs its messages that move money.

use std::sync::Arc;

use data_encoding::BASE64;
use mpss_domain::ProvinceId;
use rcgen::{KeyPair, SigningKey};
use rustls::pki_types::CertificateDer;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::certificate::domain_of;
use crate::{CA_DAYS, CaChain, Credentials, ProvinceKey, TlsError};

/// PKCS #8 prefix of an Ed25519 private key, before the seed (RFC 8410).
const PKCS8_START: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];
/// Maximum number of cached verified chains; a nation has one per node.
const KNOWN_MAX: usize = 1_024;

/// A province's Ed25519 signing key. It is derived from the CA's key and certificate, so all nodes of the province
/// share it and it is replaced with the CA.
pub struct PaymentKey {
    key: KeyPair,
    /// The province that owns the key.
    pub province: ProvinceId,
    /// The public key.
    pub public: [u8; 32],
    /// The key's certificate and the CA's, as comma-separated base64 DER.
    pub certificates: String,
}

fn name_of(province: ProvinceId) -> String {
    format!("pay.{}", domain_of(province))
}

impl PaymentKey {
    pub(crate) fn new(ca: &ProvinceKey, response: &CaChain, now: i64) -> Result<Self, TlsError> {
        let seed = Sha256::new()
            .chain_update("mpss-pay-v1")
            .chain_update(&response.ca.der)
            .chain_update(ca.to_pem())
            .finalize();
        let key =
            KeyPair::try_from(Zeroizing::new([&PKCS8_START, &seed[..]].concat()).as_slice()).map_err(TlsError::new)?;
        let certificate = ca.issue(&[name_of(ca.province)], &[], &key, (now, CA_DAYS))?;
        let certificates = [&certificate, &response.ca].map(|one| BASE64.encode(&one.der)).join(",");
        Ok(Self {
            province: ca.province,
            public: key.public_key_raw().try_into().map_err(TlsError::new)?,
            key,
            certificates,
        })
    }

    /// Signs `text`.
    ///
    /// # Errors
    /// Fails only if aws-lc does.
    pub fn sign(&self, text: &str) -> Result<Vec<u8>, TlsError> {
        self.key.sign(text.as_bytes()).map_err(TlsError::new)
    }
}

impl Credentials {
    /// Returns this province's payment key, or `None` if it has not joined a nation.
    #[must_use]
    pub fn payment_key(&self) -> Option<Arc<PaymentKey>> {
        self.current.load().payment_key.clone()
    }

    /// Returns the public key from a [`PaymentKey::certificates`] value, if the chain verifies and names the payment
    /// key of `province`.
    #[must_use]
    pub fn payment_key_of(&self, province: ProvinceId, certificates: &str) -> Option<[u8; 32]> {
        let current = self.current.load();
        if let Some(&(of, key)) = current.signers.lock().get(certificates) {
            return (of == province).then_some(key);
        }
        let (own, ca) = certificates.split_once(',')?;
        let read = |text: &str| BASE64.decode(text.as_bytes()).ok().map(CertificateDer::from);
        let chain = [read(own)?, read(ca)?];
        self.verify(&chain).ok()?;
        webpki::EndEntityCert::try_from(&chain[0]).ok()?.valid_dns_names().find(|name| *name == name_of(province))?;
        let (_, fields) = x509_parser::parse_x509_certificate(&chain[0]).ok()?;
        let key = fields.public_key().subject_public_key.as_ref().try_into().ok()?;
        let mut known = current.signers.lock();
        if known.len() == KNOWN_MAX {
            known.clear();
        }
        known.insert(certificates.to_owned(), (province, key));
        Some(key)
    }
}
