//! Client TLS for partners. Trust is per partner, so that the CA of one cannot impersonate another.

use std::sync::{Arc, LazyLock};

use mpss_config::Partner;
use rustls::client::ResolvesClientCert;
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, RootCertStore, SignatureScheme};

use crate::certificate_file::CertificateFile;
use crate::directory::read;
use crate::{Certificate, Credentials, TlsError};

static SYSTEM_CAS: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if store.is_empty() {
        tracing::warn!("this machine has no CA certificates: only partners with a CA file in tls.dir can use TLS");
    }
    Arc::new(store)
});

/// Returns the configuration for connections to `partner`. It trusts the partner's CA file, or else the system's CAs,
/// and presents the partner's client certificate if there is one.
///
/// # Errors
/// Fails if the CA file is unusable.
pub fn partner_config(credentials: Option<&Credentials>, partner: Partner) -> Result<ClientConfig, TlsError> {
    let file = credentials.map(|credentials| credentials.dir.partner_file(partner, "ca"));
    let anchors = match file.filter(|file| file.exists()) {
        Some(file) => {
            // A private CA for some SPs must not cut off all the others.
            let mut store =
                if partner == Partner::Sp { RootCertStore::clone(&SYSTEM_CAS) } else { RootCertStore::empty() };
            store.add_parsable_certificates(read(&file, Certificate::all_in)?.into_iter().map(|ca| ca.der));
            Arc::new(store)
        }
        None => Arc::clone(&*SYSTEM_CAS),
    };
    // A TLS 1.2 server with a P-384 certificate needs the client to list that group.
    let mut provider = crate::provider();
    provider.kx_groups.push(rustls::crypto::aws_lc_rs::kx_group::SECP384R1);
    let config = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .map_err(TlsError::new)?
        .with_root_certificates(anchors);
    Ok(match credentials.and_then(|credentials| credentials.for_partners.get(&partner).cloned()) {
        Some(own) => config.with_client_cert_resolver(own),
        None => config.with_no_client_auth(),
    })
}

impl ResolvesClientCert for CertificateFile {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.active.load_full()
    }

    fn has_certs(&self) -> bool {
        true
    }
}
