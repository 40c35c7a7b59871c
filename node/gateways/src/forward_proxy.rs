//! The HTTP proxy through which a node reaches partners to which it has no route. TLS runs inside a CONNECT tunnel, so
//! the proxy learns only the partner's host and port. Plaintext, which is allowed only on trusted networks, never
//! goes through it.

use std::io;

use data_encoding::BASE64;
use http::{HeaderValue, Uri};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use mpss_config::{ForwardProxySettings, Partner};
use tokio::net::TcpStream;
use tower::ServiceExt;

/// The address of a forward proxy, and the node's credential for it.
#[derive(Debug, Clone)]
pub struct ForwardProxy {
    for_requests: reqwest::Proxy,
    for_tunnels: Tunnel<HttpConnector>,
}

impl ForwardProxy {
    /// Returns the proxy for `partner`, or `None` if the node connects to that partner directly.
    ///
    /// # Errors
    /// Fails if the configured host is not valid in a URL.
    pub fn of(settings: &ForwardProxySettings, partner: Partner) -> io::Result<Option<Self>> {
        if !settings.serves(partner) {
            return Ok(None);
        }
        let url = format!("http://{}", settings.address);
        let invalid = || io::Error::other("outbound.proxy.address must be a valid host and a port");
        let mut for_requests = reqwest::Proxy::https(&url).map_err(|_| invalid())?;
        let mut for_tunnels = Tunnel::new(url.parse().map_err(|_| invalid())?, HttpConnector::new());
        if !settings.user.is_empty() {
            let credential = BASE64.encode(format!("{}:{}", settings.user, settings.password).as_bytes());
            let mut header = HeaderValue::try_from(format!("Basic {credential}")).expect("Base64 is ASCII");
            header.set_sensitive(true);
            for_requests = for_requests.custom_http_auth(header.clone());
            for_tunnels = for_tunnels.with_auth(header);
        }
        Ok(Some(Self { for_requests, for_tunnels }))
    }

    /// Opens a tunnel to `host:port`.
    ///
    /// # Errors
    /// Fails if the proxy is unreachable or refuses the tunnel.
    pub async fn connect(&self, address: &str) -> io::Result<TcpStream> {
        let destination: Uri = address.parse().map_err(io::Error::other)?;
        let tunnel = self.for_tunnels.clone().oneshot(destination).await;
        Ok(tunnel
            .map_err(|error| {
                io::Error::other(format!("{error}; check outbound.proxy, its user and password, and the proxy's log"))
            })?
            .into_inner())
    }

    pub(crate) fn for_requests(&self) -> reqwest::Proxy {
        self.for_requests.clone()
    }
}
