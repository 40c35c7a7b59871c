//! HTTPS to other provinces: the URL says where a node is, the province says which name it has to prove.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_routing::http::{CONNECT_DEADLINE, NoReply, NodeLink, client_builder, sockets, sockets_of};
use mpss_routing::{PeerCall, PeerReply};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use rustls::ClientConfig;

use crate::Credentials;
use crate::certificate::domain_of;
use crate::refusal::Refusals;

/// Links to nodes: by mutual TLS for `https` URLs of a province, else in the clear.
pub struct ProvinceLink {
    credentials: Arc<Credentials>,
    clear: Arc<dyn NodeLink>,
    clients: Mutex<Clients>,
}

/// A client for each host. All are dropped at a refresh, so that no pooled connection outlives the trust in its other end.
#[derive(Default)]
struct Clients {
    made_at: u64,
    by_host: BTreeMap<String, Arc<dyn NodeLink>>,
}

impl ProvinceLink {
    /// Links that present these credentials.
    #[must_use]
    pub fn new(credentials: Arc<Credentials>) -> Self {
        Self { credentials, clear: sockets(), clients: Mutex::default() }
    }

    fn client(&self, host: &str) -> Arc<dyn NodeLink> {
        let mut clients = self.clients.lock();
        let refreshes = self.credentials.refreshes.load(Ordering::Acquire);
        if clients.made_at != refreshes {
            *clients = Clients { made_at: refreshes, by_host: BTreeMap::new() };
        }
        let client = clients.by_host.entry(host.to_owned()).or_insert_with(|| {
            let tls = ClientConfig::clone(&self.credentials.current.load().client);
            let builder = client_builder().tls_backend_preconfigured(tls).dns_resolver(OneHost(host.to_owned()));
            let (refusals, host) = (Refusals::new(self.credentials.clock.clone()), host.to_owned());
            // The handshake is a second round trip.
            sockets_of(
                builder.connect_timeout(2 * CONNECT_DEADLINE),
                Box::new(move |error| refusals.note("peer", &host, error)),
            )
        });
        client.clone()
    }
}

impl NodeLink for ProvinceLink {
    fn ask<'a>(
        &'a self,
        url: &'a str,
        call: &'a PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        self.clear.ask(url, call, deadline)
    }

    fn ask_province<'a>(
        &'a self,
        province: ProvinceId,
        url: &'a str,
        call: &'a PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
        let Some((host, port)) = url.strip_prefix("https://").and_then(|rest| rest.rsplit_once(':')) else {
            return self.ask(url, call, deadline);
        };
        let (client, named) = (self.client(host), format!("https://{}:{port}", domain_of(province)));
        Box::pin(async move { client.ask(&named, call, deadline).await })
    }
}

/// Resolves every name to one host.
struct OneHost(String);

impl Resolve for OneHost {
    fn resolve(&self, _: Name) -> Resolving {
        let address = format!("{}:0", self.0);
        Box::pin(async move { Ok(Box::new(tokio::net::lookup_host(address).await?) as Addrs) })
    }
}
