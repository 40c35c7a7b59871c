//! The proxied network of a chaos run: one link for each ordered pair of machines, and the proxy listeners in front of
//! them.
//!
//! ```text
//!  44-1 ──▶ proxy of 11-2 for 44-1 ─────────────▶ link 44-1 → 11-2 ──▶ 11-2   (public and inter-province APIs)
//!  44-1 ─┐
//!        ├─▶ proxy of 44-3 ─ which caller? ─┬───▶ link 44-1 → 44-3 ──▶ 44-3   (replication, leader's URL)
//!  44-2 ─┘                                  └───▶ link 44-2 → 44-3 ──▶ 44-3
//! ```
//!
//! Each node is given its own proxy addresses for the nodes of other provinces, so there the listener identifies the
//! caller. Within a group, replica addresses are part of the initial membership and shared by all members, so the
//! caller is looked up through the operating system ([`super::caller`]). One link carries all traffic from a caller to
//! a callee: replication and forwarding to the leader cannot be cut separately, nor can the two APIs of another
//! province. Traffic of the simulated SPs, the SMSC and the clients is not proxied.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use mpss_harness::processes::ports;
use mpss_harness::processes::seeded::SeededRng;
use mpss_harness::processes::test_cluster::{Addresses, Node};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::AbortHandle;

use super::caller;
use super::proxy::{Link, LinkCondition, LinkTotals};

/// Backoff after a failed `accept`.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(10);

/// All links and proxy listeners. The listeners close on drop.
#[derive(Debug)]
pub struct Network {
    nodes: Vec<Arc<Node>>,
    links: BTreeMap<(String, String), Arc<Link>>,
    proxies: Mutex<BTreeMap<ProxyKey, SocketAddr>>,
    open: Mutex<Vec<AbortHandle>>,
}

/// Key of a proxy listener: the calling node (`None` for the callee's own group) and the target address.
type ProxyKey = (Option<String>, SocketAddr);

impl Network {
    /// Creates a fault-free link for each ordered pair of `nodes`.
    #[must_use]
    pub fn between(nodes: Vec<Arc<Node>>, seed: u64) -> Self {
        let seeded = SeededRng::new(seed).fork("network");
        let names: Vec<&str> = nodes.iter().map(|node| node.name()).collect();
        let pairs = names.iter().flat_map(|from| names.iter().map(move |to| (*from, *to)));
        let links = pairs
            .filter(|(from, to)| from != to)
            .map(|(from, to)| ((from.into(), to.into()), Link::new(format!("{from} → {to}"), &seeded)))
            .collect();
        Self { links, proxies: Mutex::default(), open: Mutex::default(), nodes }
    }

    /// Returns the addresses at which `caller` reaches `callee`. The proxy listeners are opened on first use.
    ///
    /// # Panics
    /// If no port is available, or if called outside a tokio runtime.
    #[must_use]
    pub fn seen(self: &Arc<Self>, caller: &Node, callee: &Node) -> Addresses {
        let own = (caller.province != callee.province).then(|| caller.name().to_owned());
        let proxy = |address| self.proxy(own.clone(), callee, address);
        Addresses { public: proxy(callee.public), peer: proxy(callee.peer), raft: proxy(callee.raft) }
    }

    /// Returns the link from one machine to another.
    ///
    /// # Panics
    /// If there is no such link.
    #[must_use]
    pub fn link(&self, from: &str, to: &str) -> &Arc<Link> {
        &self.links[&(from.to_owned(), to.to_owned())]
    }

    /// Heals all links.
    pub fn clear(&self) {
        for link in self.links.values() {
            link.set(LinkCondition::Clear);
        }
    }

    /// Returns the totals of all links.
    #[must_use]
    pub fn totals(&self) -> LinkTotals {
        self.links.values().fold(LinkTotals::default(), |all, link| all.plus(link.totals()))
    }

    fn proxy(self: &Arc<Self>, from: Option<String>, callee: &Node, to: SocketAddr) -> SocketAddr {
        let name = (from.clone(), to);
        if let Some(address) = lock(&self.proxies).get(&name) {
            return *address;
        }
        let address = ports::free();
        let listener = std::net::TcpListener::bind(address).expect("the port is free");
        listener.set_nonblocking(true).expect("the socket can be made non-blocking");
        let listener = TcpListener::from_std(listener).expect("inside a runtime");
        // A weak reference, so that the listeners do not keep the network alive.
        let network = Arc::downgrade(self);
        let (callee, group) = (callee.name().to_owned(), callee.province.clone());
        let accepting = tokio::spawn(async move {
            loop {
                // An aborted connection or a lack of file descriptors must not cut the link for the rest of the run.
                let Ok((stream, caller_at)) = listener.accept().await else {
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                    continue;
                };
                let Some(network) = network.upgrade() else { return };
                let from = from.clone();
                let callee = callee.clone();
                let group = group.clone();
                tokio::spawn(async move {
                    if let Some(link) = network.link_of(from, &group, caller_at, &callee).await {
                        drop(network);
                        carry(link, stream, to).await;
                    }
                });
            }
        });
        lock(&self.open).push(accepting.abort_handle());
        lock(&self.proxies).insert(name, address);
        address
    }

    /// Returns the link that a connection belongs to, or `None` if its caller has exited.
    async fn link_of(
        &self,
        from: Option<String>,
        group: &str,
        caller_at: SocketAddr,
        callee: &str,
    ) -> Option<Arc<Link>> {
        let from = match from {
            Some(from) => from,
            None => self.caller_in_group(group, caller_at.port()).await?,
        };
        self.links.get(&(from, callee.to_owned())).cloned()
    }

    async fn caller_in_group(&self, group: &str, port: u16) -> Option<String> {
        let members = self.nodes.iter().filter(|node| node.province == group);
        let processes: BTreeMap<u32, String> =
            members.filter_map(|node| Some((node.process.pid()?, node.name().to_owned()))).collect();
        let lookup = tokio::task::spawn_blocking(move || {
            let pid = caller::of_port(port, processes.keys().copied())?;
            processes.get(&pid).cloned()
        });
        // A failed lookup is treated as an unknown caller.
        lookup.await.ok().flatten()
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for proxy in lock(&self.open).drain(..) {
            proxy.abort();
        }
    }
}

async fn carry(link: Arc<Link>, stream: TcpStream, to: SocketAddr) {
    link.carry(stream, to).await;
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
