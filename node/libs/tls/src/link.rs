//! HTTPS client for other provinces. The URL gives a node's address; the province determines the name that its
//! certificate must have.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_routing::http::{BodySink, CONNECT_TIMEOUT, NoReply, NodeLink, client_builder, sockets, sockets_of};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use rustls::ClientConfig;

use crate::Credentials;
use crate::certificate::domain_of;
use crate::refusal::Refusals;

/// Idle timeout of a connection. It is longer than the interval between two refreshes of the credentials, and shorter
/// than a listener's idle timeout.
const IDLE_MAX: Duration = Duration::from_secs(80);

/// Silence after which a connection gets a TCP keepalive probe, and the interval between probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Number of unanswered probes after which a connection is closed. A request on a connection to a failed machine has an
/// unknown outcome, so such a connection must leave the pool within three seconds.
const PROBES_MAX: u32 = 2;

/// Transport to nodes: mutual TLS for a province's `https` URLs, otherwise plaintext.
pub struct ProvinceLink {
    credentials: Arc<Credentials>,
    plaintext: Arc<dyn NodeLink>,
    /// This node's province, if the public listeners of its nodes use TLS.
    own: Option<ProvinceId>,
    clients: Mutex<Clients>,
}

/// One client per host. All are dropped after a refresh, so that no pooled connection outlives the trust in its peer.
#[derive(Default)]
struct Clients {
    created_at: u64,
    by_host: BTreeMap<String, Arc<dyn NodeLink>>,
}

impl ProvinceLink {
    /// Creates a transport that presents `credentials`.
    #[must_use]
    pub fn new(credentials: Arc<Credentials>) -> Self {
        Self { credentials, plaintext: sockets(), own: None, clients: Mutex::default() }
    }

    /// Uses mutual TLS for the nodes of this province too, regardless of the scheme in their URLs.
    #[must_use]
    pub fn with_tls_to_own_nodes(self) -> Self {
        Self { own: ProvinceId::new(self.credentials.name.province), ..self }
    }

    /// Returns the client and the URL with which to call the node of `province` at `url`.
    fn route(&self, province: ProvinceId, url: &str) -> (Arc<dyn NodeLink>, String) {
        match url.strip_prefix("https://").and_then(|rest| rest.rsplit_once(':')) {
            Some((host, port)) => (self.client(host), format!("https://{}:{port}", domain_of(province))),
            None => (self.plaintext.clone(), url.to_owned()),
        }
    }

    fn client(&self, host: &str) -> Arc<dyn NodeLink> {
        let mut clients = self.clients.lock();
        let refreshes = self.credentials.refreshes.load(Ordering::Acquire);
        if clients.created_at != refreshes {
            *clients = Clients { created_at: refreshes, by_host: BTreeMap::new() };
        }
        let client = clients.by_host.entry(host.to_owned()).or_insert_with(|| {
            let mut tls = ClientConfig::clone(&self.credentials.current.load().client);
            tls.alpn_protocols = vec![crate::caller_tls::NODE_PROTOCOL.to_vec(), b"http/1.1".to_vec()];
            let builder = client_builder().tls_backend_preconfigured(tls).dns_resolver(OneHost(host.to_owned()));
            let builder = builder
                .pool_idle_timeout(IDLE_MAX)
                .tcp_keepalive(PROBE_INTERVAL)
                .tcp_keepalive_interval(PROBE_INTERVAL)
                .tcp_keepalive_retries(PROBES_MAX);
            // On Linux, the default of this timeout would override the number of probes.
            #[cfg(target_os = "linux")]
            let builder = builder.tcp_user_timeout(None::<Duration>);
            let (refusals, host) = (Refusals::new(self.credentials.clock.clone()), host.to_owned());
            // The TLS handshake adds a second round trip.
            sockets_of(
                builder.connect_timeout(2 * CONNECT_TIMEOUT),
                Box::new(move |error| refusals.note("peer", &host, error)),
            )
        });
        client.clone()
    }
}

impl NodeLink for ProvinceLink {
    fn send<'a>(
        &'a self,
        url: &'a str,
        call: &'a PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        let Some(own) = self.own else { return self.plaintext.send(url, call, deadline) };
        let url = url.replacen("http://", "https://", 1);
        Box::pin(async move { self.send_to_province(own, &url, call, deadline).await })
    }

    fn send_to_province<'a>(
        &'a self,
        province: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        let (client, url) = self.route(province, url);
        Box::pin(async move { client.send(&url, call, deadline).await })
    }

    fn stream_from_province<'a>(
        &'a self,
        province: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        deadline: Duration,
        sink: BodySink,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        let (client, url) = self.route(province, url);
        Box::pin(async move { client.stream_from_province(province, &url, call, deadline, sink).await })
    }
}

/// Resolves every name to one host.
pub(crate) struct OneHost(pub(crate) String);

impl Resolve for OneHost {
    fn resolve(&self, _: Name) -> Resolving {
        let address = format!("{}:0", self.0);
        Box::pin(async move { Ok(Box::new(tokio::net::lookup_host(address).await?) as Addrs) })
    }
}
