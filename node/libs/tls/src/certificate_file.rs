//! Certificates that the operator obtains from another CA and replaces while the node runs.

use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use rustls::sign::CertifiedKey;

use crate::certificate::certified;
use crate::directory::read;
use crate::{Certificate, FileKeys, TlsError};

/// An optional file with a certificate chain and its private key.
#[derive(Debug)]
pub(crate) struct CertificateFile {
    path: PathBuf,
    file_keys: FileKeys,
    pub(crate) active: ArcSwapOption<CertifiedKey>,
}

impl CertificateFile {
    /// Reads the file regardless of its dates: an expired certificate must not keep a replica from starting.
    pub(crate) fn open(path: PathBuf, file_keys: &FileKeys) -> Result<Arc<Self>, TlsError> {
        let file = Self { path, file_keys: file_keys.clone(), active: ArcSwapOption::empty() };
        file.reload(None)?;
        Ok(Arc::new(file))
    }

    /// Activates the file's contents, unless they are malformed or not valid at `now`.
    pub(crate) fn reload(&self, now: Option<i64>) -> Result<(), TlsError> {
        let load = || read(&self.path, |text| parse(&self.file_keys.decrypt(text)?, now));
        self.active.store(self.path.exists().then(load).transpose()?);
        Ok(())
    }

    /// Returns the certificate of the active chain that expires first.
    pub(crate) fn first_to_expire(&self) -> Option<Certificate> {
        let active = self.active.load_full()?;
        active.cert.iter().filter_map(|der| Certificate::from_der(der).ok()).min_by_key(|one| one.not_after)
    }
}

fn parse(text: &str, now: Option<i64>) -> Result<Arc<CertifiedKey>, TlsError> {
    let chain = Certificate::all_in(text)?;
    for certificate in &chain {
        let validity = certificate.fields().validity().clone();
        let (start, end) = (validity.not_before, validity.not_after);
        if now.is_some_and(|now| !(start.timestamp()..=end.timestamp()).contains(&now)) {
            return Err(TlsError::new(format!("{} is valid only from {start} to {end}", certificate.subject)));
        }
    }
    let key = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| TlsError::new("no private key found"))?;
    certified(chain.into_iter().map(|certificate| certificate.der).collect(), key)
}
