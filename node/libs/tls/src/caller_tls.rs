//! Server TLS for the listeners that serve callers, and the matching client for the command line.

use std::io;
use std::sync::Arc;

use mpss_config::ClientCertificate;
use mpss_domain::ProvinceId;
use mpss_runtime::BoxFuture;
use mpss_runtime::real::handshake::{AcceptedConnection, Handshake, HandshakeLimits, PeerIdentity, Stream};
use rustls::server::{Acceptor, ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::net::TcpStream;
use tokio_rustls::LazyConfigAcceptor;

use crate::certificate::domain_of;
use crate::certificate_file::CertificateFile;
use crate::link::OneHost;
use crate::rechecked::RecheckedStream;
use crate::verifier::node_of;
use crate::{ClientKind, Credentials, TlsError};

/// ALPN protocol with which a node requests mutual TLS, so that browsers are never prompted for a certificate.
pub(crate) const NODE_PROTOCOL: &[u8] = b"mpss-node";

/// TLS handshake of one listener for callers.
pub struct CallerTls {
    /// The node's certificates.
    pub credentials: Arc<Credentials>,
    /// If `true`, TLS 1.2 is accepted as well as 1.3.
    pub accepts_tls12: bool,
    /// The kind of client certificate accepted, and whether one is required.
    pub clients: (ClientKind, ClientCertificate),
    /// Limits of its handshakes.
    pub limits: HandshakeLimits,
}

impl Handshake for CallerTls {
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<AcceptedConnection>> {
        Box::pin(async move {
            let start = LazyConfigAcceptor::new(Acceptor::default(), socket).await?;
            let is_node = start.client_hello().alpn().is_some_and(|mut all| all.any(|one| one == NODE_PROTOCOL));
            let rechecked = RecheckedStream::after_handshake(self.credentials.clone());
            let current = self.credentials.current.load_full();
            let (kind, demand) = self.clients;
            let config_index = usize::from(demand != ClientCertificate::Off);
            let config = match (is_node, self.accepts_tls12) {
                (true, _) => &current.for_replicas,
                (false, true) => &current.for_callers[config_index],
                (false, false) => &current.for_staff[config_index],
            };
            let stream = start.into_stream(config.clone()).await?;
            let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
            let holder = match certificate {
                Some(certificate) if is_node => {
                    Some(PeerIdentity::Node(node_of(certificate).map_err(io::Error::other)?))
                }
                Some(certificate) => kind.named_by(current.key.province, certificate).map(PeerIdentity::Client),
                None => None,
            };
            if holder.is_none() && demand == ClientCertificate::Required {
                return Err(io::ErrorKind::PermissionDenied.into());
            }
            Ok((if holder.is_some() { rechecked(stream.into()) } else { Box::new(stream) }, holder))
        })
    }

    fn connect(&self, _: TcpStream, _: u64) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }

    fn limits(&self) -> HandshakeLimits {
        self.limits
    }

    fn is_rationed(&self) -> bool {
        true
    }
}

/// Selects the node's certificate for the province's internal names, and the operator's for all others.
#[derive(Debug)]
pub(crate) struct SniResolver {
    pub(crate) domain: String,
    pub(crate) node: Arc<CertifiedKey>,
    pub(crate) server: Arc<CertificateFile>,
}

impl ResolvesServerCert for SniResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let is_internal = hello.server_name().is_some_and(|name| name.ends_with(&self.domain));
        Some(self.server.active.load_full().filter(|_| !is_internal).unwrap_or_else(|| self.node.clone()))
    }
}

/// Returns a client for the node of `province` at `url`, and the URL to use with it. The client trusts the certificates
/// in `ca` and presents `own` (certificate and key).
///
/// # Errors
/// Fails if the URL is not `https://host:port` or `ca` contains no certificate.
pub fn client_of(
    url: &str,
    province: ProvinceId,
    ca: &str,
    own: Option<&str>,
) -> Result<(reqwest::ClientBuilder, String), TlsError> {
    let address = url.trim_end_matches('/').strip_prefix("https://").and_then(|rest| rest.rsplit_once(':'));
    let (host, port) = address.ok_or_else(|| TlsError::new(format!("{url} is not https://host:port")))?;
    let anchors = crate::Certificate::all_in(ca)?;
    let anchors: Result<Vec<_>, _> = anchors.iter().map(|anchor| reqwest::Certificate::from_der(&anchor.der)).collect();
    let mut builder = reqwest::Client::builder().no_proxy().tls_certs_only(anchors.map_err(TlsError::new)?);
    if let Some(own) = own {
        builder = builder.identity(
            reqwest::Identity::from_pem(own.as_bytes()).map_err(|_| TlsError::new("no certificate with its key"))?,
        );
    }
    Ok((builder.dns_resolver(OneHost(host.to_owned())), format!("https://{}:{port}", domain_of(province))))
}
