//! Connections to partners, over TLS if their URL begins with `https://` or their address with `tls://`.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use mpss_config::Partner;
use mpss_runtime::real::handshake::Stream;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::forward_proxy::ForwardProxy;

/// Maximum number of idle connections per host.
const IDLE_CONNECTIONS_MAX: usize = 8;

/// The TLS configurations of all partners. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct PartnerTls(Arc<BTreeMap<Partner, ClientTls>>);

impl PartnerTls {
    /// Sets the configuration of `partner`.
    pub fn insert(&mut self, partner: Partner, tls: ClientTls) {
        Arc::make_mut(&mut self.0).insert(partner, tls);
    }

    /// Returns the configuration of `partner`, or the default.
    #[must_use]
    pub fn of(&self, partner: Partner) -> ClientTls {
        self.0.get(&partner).cloned().unwrap_or_default()
    }
}

/// The trusted CAs, the client certificate and the proxy for one partner. The default trusts no server.
#[derive(Debug, Clone, Default)]
pub struct ClientTls {
    config: Option<Arc<ClientConfig>>,
    proxy: Option<Arc<ForwardProxy>>,
}

impl From<ClientConfig> for ClientTls {
    fn from(config: ClientConfig) -> Self {
        Self { config: Some(Arc::new(config)), proxy: None }
    }
}

impl ClientTls {
    /// Sends TLS connections through `proxy`, if there is one.
    #[must_use]
    pub fn through(self, proxy: Option<ForwardProxy>) -> Self {
        Self { proxy: proxy.map(Arc::new), ..self }
    }

    /// Returns an HTTP client builder that ignores the environment's proxies and follows no redirects: a partner must
    /// not be able to redirect a request to another host.
    pub fn http(&self, timeout: Duration) -> reqwest::ClientBuilder {
        let mut builder = reqwest::Client::builder()
            .no_proxy()
            .tcp_nodelay(true)
            .redirect(reqwest::redirect::Policy::none())
            .pool_max_idle_per_host(IDLE_CONNECTIONS_MAX)
            .timeout(timeout);
        if let Some(proxy) = &self.proxy {
            builder = builder.proxy(proxy.for_requests());
        }
        match &self.config {
            Some(config) => builder.tls_backend_preconfigured(ClientConfig::clone(config)),
            None => builder.tls_certs_only([]),
        }
    }

    /// Connects to `tls://host:port`, or in plaintext to `host:port`.
    pub(crate) async fn connect(&self, address: &str) -> io::Result<(Reader, Writer)> {
        let secure = address.strip_prefix("tls://");
        let destination = secure.unwrap_or(address);
        let socket = match secure.and(self.proxy.as_ref()) {
            Some(proxy) => proxy.connect(destination).await?,
            None => TcpStream::connect(destination).await?,
        };
        socket.set_nodelay(true)?;
        let local_ip = socket.local_addr()?.ip();
        let Some(address) = secure else { return Ok(split(Box::new(socket), local_ip)) };
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let config = self.config.clone().ok_or_else(|| io::Error::other("no CA is trusted"))?;
        let stream = TlsConnector::from(config).connect(name, socket).await?;
        Ok(split(Box::new(stream), local_ip))
    }
}

fn split(stream: Box<dyn Stream>, local_ip: IpAddr) -> (Reader, Writer) {
    let (reader, half) = tokio::io::split(stream);
    (reader, Writer { half, local_ip })
}

/// The receiving half of a connection.
pub(crate) type Reader = ReadHalf<Box<dyn Stream>>;

/// The sending half of a connection.
pub(crate) struct Writer {
    half: WriteHalf<Box<dyn Stream>>,
    local_ip: IpAddr,
}

impl Writer {
    /// Returns the address of this end of the connection.
    pub(crate) const fn local_ip(&self) -> IpAddr {
        self.local_ip
    }

    /// Writes and flushes a message. TLS might otherwise hold it until the next one.
    pub(crate) async fn write_all(&mut self, message: &[u8]) -> io::Result<()> {
        self.half.write_all(message).await?;
        self.half.flush().await
    }
}
