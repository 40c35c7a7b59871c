//! The public files that the root hands to provinces.

use std::collections::BTreeMap;

use rustls::pki_types::CertificateRevocationListDer;

use crate::certificate::{block, blocks};
use crate::{Certificate, ProvinceKey, TlsError};

const LIST_LABEL: &str = "X509 CRL";

/// `44.answer`: a province's place in a nation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// The province's CA, signed by `root`.
    pub ca: Certificate,
    /// The national root.
    pub root: Certificate,
    /// The root's list.
    pub revoked: RevocationList,
}

impl Answer {
    /// Reads an answer that is meant for `key`.
    ///
    /// # Errors
    /// When a part is missing or not signed by the root in it, or the answer is for another province or key.
    pub fn from_pem(text: &str, key: &ProvinceKey) -> Result<Self, TlsError> {
        let Ok([ca, root]) = <[_; 2]>::try_from(Certificate::all_in(text)?) else {
            return Err(TlsError::new("it must have two certificates, the province's CA and the root"));
        };
        if ca.fields().verify_signature(Some(root.fields().public_key())).is_err() {
            return Err(TlsError::new("the CA in it is not signed by the root in it"));
        }
        if ca.province() != Some(key.province) {
            return Err(TlsError::new(format!("it is for {}, and this is province {}", ca.subject, key.province)));
        }
        if ca.fingerprint != key.fingerprint() {
            let (signed, here) = (&ca.fingerprint[..16], &key.fingerprint()[..16]);
            return Err(TlsError::new(format!("it is for key {signed}, and the province's key is {here}")));
        }
        let revoked = RevocationList::from_pem(text, &root)?;
        Ok(Self { ca, root, revoked })
    }

    /// The text of the file: three PEM blocks.
    #[must_use]
    pub fn to_pem(&self) -> String {
        [self.ca.to_pem(), self.root.to_pem(), self.revoked.to_pem()].concat()
    }

    /// Keeps the newer of two lists of this root, so that no old file brings a revoked CA back.
    pub fn keep_newer(&mut self, list: &RevocationList) {
        if list.number > self.revoked.number {
            self.revoked = list.clone();
        }
    }
}

/// `revoked.crl`: the CAs that the root no longer vouches for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RevocationList {
    /// Rises with each list; a later one has all entries of an earlier one.
    pub number: u64,
    /// Serial number → time of revocation.
    pub(crate) entries: BTreeMap<Vec<u8>, i64>,
    pub(crate) der: CertificateRevocationListDer<'static>,
}

impl RevocationList {
    /// Reads a list of `root`.
    ///
    /// # Errors
    /// When it is damaged, or signed by somebody else.
    pub fn from_pem(text: &str, root: &Certificate) -> Result<Self, TlsError> {
        Self::from_der(&blocks(text, LIST_LABEL)?[0], root)
    }

    pub(crate) fn from_der(der: &[u8], root: &Certificate) -> Result<Self, TlsError> {
        // The strict reader of handshakes first: the other one overlooks bytes that the signature does not cover.
        webpki::OwnedCertRevocationList::from_der(der)
            .map_err(|error| TlsError::new(format!("the revocation list is damaged: {error}")))?;
        let (_, list) = x509_parser::parse_x509_crl(der)
            .map_err(|error| TlsError::new(format!("the revocation list is damaged: {error}")))?;
        if list.verify_signature(root.fields().public_key()).is_err() {
            return Err(TlsError::new(format!("the revocation list is not signed by {}", root.subject)));
        }
        let number = list.crl_number().and_then(|number| u64::try_from(number).ok());
        let entries = list.iter_revoked_certificates();
        Ok(Self {
            number: number.ok_or_else(|| TlsError::new("the revocation list has no number"))?,
            entries: entries.map(|entry| (entry.raw_serial().to_vec(), entry.revocation_date.timestamp())).collect(),
            der: der.to_vec().into(),
        })
    }

    /// The text of the file.
    #[must_use]
    pub fn to_pem(&self) -> String {
        block(LIST_LABEL, &self.der)
    }

    /// True when this CA of the same root is revoked.
    #[must_use]
    pub fn names(&self, ca: &Certificate) -> bool {
        self.entries.contains_key(ca.fields().raw_serial())
    }
}
