//! The public files that the root CA issues to provinces: certificate bundle and revocation list.

use std::collections::BTreeMap;

use rustls::pki_types::CertificateRevocationListDer;

use crate::certificate::{block, blocks};
use crate::{Certificate, ProvinceKey, TlsError};

const LIST_LABEL: &str = "X509 CRL";

/// `44.chain.pem`: the root's response to a province's certificate request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CaChain {
    /// The province's CA, signed by `root`.
    pub ca: Certificate,
    /// The national root.
    pub root: Certificate,
    /// The root's revocation list.
    pub revoked: RevocationList,
}

impl CaChain {
    /// Parses a bundle and verifies that it was issued for `key`.
    ///
    /// # Errors
    /// Fails if a part is missing or not signed by the bundled root, or the bundle is for another province or key.
    pub fn from_pem(text: &str, key: &ProvinceKey) -> Result<Self, TlsError> {
        let Ok([ca, root]) = <[_; 2]>::try_from(Certificate::all_in(text)?) else {
            return Err(TlsError::new("must contain two certificates: the province's CA and the root"));
        };
        if ca.fields().verify_signature(Some(root.fields().public_key())).is_err() {
            return Err(TlsError::new("the CA certificate is not signed by the included root"));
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

    /// Returns the file contents: three PEM blocks.
    #[must_use]
    pub fn to_pem(&self) -> String {
        [self.ca.to_pem(), self.root.to_pem(), self.revoked.to_pem()].concat()
    }

    /// Adopts `list`, which must be from the same root, if it is newer. An old file thus cannot restore a revoked CA.
    pub fn adopt_if_newer(&mut self, list: &RevocationList) {
        if list.number > self.revoked.number {
            self.revoked = list.clone();
        }
    }
}

/// `revoked.crl`: the list of province CAs that the root has revoked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RevocationList {
    /// CRL number. It increases with each list, and a later list contains all entries of earlier ones.
    pub number: u64,
    /// Serial number → time of revocation.
    pub(crate) entries: BTreeMap<Vec<u8>, i64>,
    pub(crate) der: CertificateRevocationListDer<'static>,
}

impl RevocationList {
    /// Parses a revocation list and verifies it against `root`.
    ///
    /// # Errors
    /// Fails if the list is malformed or not signed by `root`.
    pub fn from_pem(text: &str, root: &Certificate) -> Result<Self, TlsError> {
        Self::from_der(&blocks(text, LIST_LABEL)?[0], root)
    }

    pub(crate) fn from_der(der: &[u8], root: &Certificate) -> Result<Self, TlsError> {
        // Run the strict handshake parser first: `x509_parser` ignores bytes that the signature does not cover.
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

    /// Returns the list in PEM.
    #[must_use]
    pub fn to_pem(&self) -> String {
        block(LIST_LABEL, &self.der)
    }

    /// Returns `true` if `ca`, which must be from the same root, is revoked.
    #[must_use]
    pub fn names(&self, ca: &Certificate) -> bool {
        self.entries.contains_key(ca.fields().raw_serial())
    }
}
