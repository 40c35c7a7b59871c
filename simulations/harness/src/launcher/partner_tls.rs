//! The simulated SPs and SMSC behind TLS, as in production.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;

use axum::serve::Listener as _;
use mpss_cli::Failure;
use mpss_config::Partner;
use mpss_domain::ProvinceId;
use mpss_runtime::BoxFuture;
use mpss_runtime::real::handshake::{AcceptedConnection, Acceptor, Handshake, HandshakeLimits, Stream};
use mpss_tls::ServerCa;
use mpss_tls::directory::{TlsDir, write_public};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

use super::{config, ports};

/// The TLS listener of a simulated partner, for [`axum::serve()`].
pub struct TlsListener(Acceptor, SocketAddr);

impl TlsListener {
    /// Serves TLS on `listener`, on the current runtime. `pem` has the certificate, its chain and its key.
    ///
    /// # Errors
    /// Fails if `pem` lacks the certificate or its key.
    pub fn new(listener: TcpListener, pem: &[u8]) -> Result<Self, Box<dyn std::error::Error>> {
        let chain = CertificateDer::pem_slice_iter(pem).collect::<Result<_, _>>()?;
        let key = PrivateKeyDer::from_pem_slice(pem)?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let builder = rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
        let config = builder.with_no_client_auth().with_single_cert(chain, key)?;
        let handshake = Arc::new(ServerTls(Arc::new(config).into()));
        let address = listener.local_addr()?;
        listener.set_nonblocking(true)?;
        Ok(Self(Acceptor::new(tokio::net::TcpListener::from_std(listener)?, handshake), address))
    }
}

/// Serves the SPs' `router` on the current runtime and returns its base URL.
pub(super) fn serve_sps(dir: &Path, province: ProvinceId, router: axum::Router) -> Result<String, Failure> {
    let listener = listen(dir, province, Partner::Sp)?;
    let url = format!("https://{}", listener.1);
    tokio::spawn(axum::serve(listener, router).into_future());
    Ok(url)
}

/// Terminates TLS for the SMSC at `plain` on the current runtime, and returns the value for `smpp.address`.
pub(super) fn serve_smsc(dir: &Path, province: ProvinceId, plain: SocketAddr) -> Result<String, Failure> {
    let mut listener = listen(dir, province, Partner::Smsc)?;
    let address = format!("tls://{}", listener.1);
    tokio::spawn(async move {
        loop {
            let (mut node, _) = listener.accept().await;
            tokio::spawn(async move {
                let mut smsc = TcpStream::connect(plain).await?;
                smsc.set_nodelay(true)?;
                tokio::io::copy_bidirectional(&mut node, &mut smsc).await
            });
        }
    });
    Ok(address)
}

/// Opens a listener whose certificate the nodes in `dir` trust for `partner`.
fn listen(dir: &Path, province: ProvinceId, partner: Partner) -> Result<TlsListener, Failure> {
    let address = ports::free();
    let tls_dir = config::tls_dir(dir);
    let now = jiff::Timestamp::now().as_second();
    let ca = ServerCa::generate(province, now)?;
    let partners = tls_dir.join("partners");
    std::fs::create_dir_all(&partners).map_err(failed)?;
    let bundle = ca.bundle(&TlsDir::new(&tls_dir, province).read_key()?, now)?;
    write_public(&partners.join(format!("{}.ca.pem", partner.name())), &bundle)?;

    let pem = ca.issue(&[address.ip().to_string()], now)?;
    TlsListener::new(TcpListener::bind(address).map_err(failed)?, pem.as_bytes()).map_err(failed)
}

fn failed(error: impl std::fmt::Display) -> Failure {
    Failure::start(format!("a simulated partner cannot serve TLS: {error}"))
}

struct ServerTls(TlsAcceptor);

impl Handshake for ServerTls {
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<AcceptedConnection>> {
        Box::pin(async move {
            socket.set_nodelay(true)?;
            let stream: Box<dyn Stream> = Box::new(self.0.accept(socket).await?);
            Ok((stream, None))
        })
    }

    fn connect(&self, _: TcpStream, _: u64) -> BoxFuture<'_, io::Result<Box<dyn Stream>>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }

    /// One node connects to all SPs at once, and under callgrind it does so slowly.
    fn limits(&self) -> HandshakeLimits {
        HandshakeLimits { timeout: std::time::Duration::from_secs(120), pending_max: 4_096 }
    }
}

impl axum::serve::Listener for TlsListener {
    type Io = Box<dyn Stream>;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            match self.0.accept_from().await {
                Ok(((stream, _), from)) => return (stream, from),
                Err(_) => tokio::task::yield_now().await,
            }
        }
    }

    fn local_addr(&self) -> io::Result<Self::Addr> {
        Ok(self.1)
    }
}
