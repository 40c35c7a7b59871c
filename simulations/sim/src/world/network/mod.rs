//! Simulated network: replication links and HTTP, with configurable delay, loss and partitions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::Router;
use bytes::Bytes;
use mpss_routing::http::NodeLink;
use mpss_runtime::{Clock, NodeName, Random, Transport};
use parking_lot::Mutex;
use tokio::sync::mpsc;

use super::{Exchanges, SeededRandom, SimClock, SimSpawner, Trace};

mod conditions;
mod http;
mod replicas;

pub use conditions::{Condition, ConditionScope};
pub use http::{HttpRequest, HttpResponse};

use conditions::{Conditions, LinkConditions};
use replicas::{Delivery, Server};

/// Totals of messages and faults.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NetworkStats {
    /// Messages that were neither lost nor cut.
    pub delivered: u64,
    /// Messages that were lost at random.
    pub lost: u64,
    /// Messages that were dropped by a partition.
    pub cut: u64,
    /// Messages that were duplicated.
    pub duplicated: u64,
    /// Messages that were sent on a new connection and so could overtake earlier ones.
    pub reordered: u64,
    /// Messages with a flipped bit.
    pub corrupted: u64,
    /// Messages that took longer than on a healthy network (1 ms).
    pub delayed: u64,
}

/// Observer of network traffic.
pub trait NetworkObserver: Send + Sync + 'static {
    /// Called when a replica sends a request to another replica.
    fn on_request(&self, from: &str, to: &str, request: &Bytes);
    /// Called with the body when an HTTP request is sent, and again (`responded`) when its response arrives.
    fn on_http(&self, from: &str, to: &str, path: &str, body: &Bytes, responded: bool);
    /// Called just before a replica responds to a request.
    fn on_response(&self, machine: &str, request: &Bytes, response: &Bytes);
}

/// A simulated connection between two replicas.
struct Connection {
    waiting: mpsc::UnboundedSender<(Duration, Delivery)>,
    /// Arrival time of the last queued message. Later messages do not arrive before it.
    last: Duration,
    /// Set when the connection breaks: queued requests still arrive, but their responses are dropped.
    broken: Arc<AtomicBool>,
    /// Set when either machine shuts down: queued requests are dropped.
    gone: Arc<AtomicBool>,
}

#[derive(Default)]
struct State {
    /// The node identity in each machine's certificate.
    certificates: BTreeMap<String, NodeName>,
    replicas: BTreeMap<String, Server>,
    sites: BTreeMap<String, (SimSpawner, Router)>,
    connections: BTreeMap<(String, String), Connection>,
    conditions: Conditions,
    stats: NetworkStats,
    next: u64,
}

struct Inner {
    state: Mutex<State>,
    clock: SimClock,
    random: Arc<SeededRandom>,
    trace: Trace,
    exchanges: Exchanges,
    observer: Arc<dyn NetworkObserver>,
}

/// The simulated network. Cheap to clone. Addresses are `machine:port`.
#[derive(Clone)]
pub struct Network {
    inner: Arc<Inner>,
}

/// Outcome of sending one message.
enum Outcome {
    Arrives(Transit),
    Lost,
    Cut,
}

/// Delay and faults of a message that arrives.
#[derive(Clone, Copy)]
struct Transit {
    after: Duration,
    duplicated: bool,
    /// Whether the connection breaks first. The message then uses a new one and may overtake earlier messages.
    reconnect: bool,
    /// Whether one bit is flipped.
    corrupted: bool,
}

fn machine(address: &str) -> &str {
    address.split(':').next().unwrap_or(address)
}

impl Network {
    /// Creates a network without faults.
    #[must_use]
    pub fn new(
        clock: SimClock,
        random: Arc<SeededRandom>,
        trace: Trace,
        exchanges: Exchanges,
        observer: Arc<dyn NetworkObserver>,
    ) -> Self {
        let state = Mutex::new(State::default());
        Self { inner: Arc::new(Inner { state, clock, random, trace, exchanges, observer }) }
    }

    /// Activates a condition and returns its id, for [`Self::end`].
    #[must_use]
    pub fn begin(&self, condition: Condition) -> u64 {
        self.inner.state.lock().conditions.begin(condition)
    }

    /// Deactivates the condition with the id `number`.
    pub fn end(&self, number: u64) {
        self.inner.state.lock().conditions.end(number);
    }

    /// Drops all messages from machine `from` to machine `to`.
    pub fn cut(&self, from: &str, to: &str) {
        self.inner.state.lock().conditions.cut(from, to);
    }

    /// Undoes one [`Self::cut`]. The link heals when no cut remains.
    pub fn join(&self, from: &str, to: &str) {
        self.inner.state.lock().conditions.join(from, to);
    }

    /// Returns the message totals so far.
    #[must_use]
    pub fn stats(&self) -> NetworkStats {
        self.inner.state.lock().stats
    }

    /// Authenticates everything that `machine` sends from now on as coming from `node`. TLS itself is not simulated.
    pub fn certify(&self, machine: &str, node: NodeName) {
        self.inner.state.lock().certificates.insert(machine.to_owned(), node);
    }

    fn certificate(&self, address: &str) -> Option<NodeName> {
        self.inner.state.lock().certificates.get(machine(address)).copied()
    }

    /// Returns the replication transport for the process at `address`.
    #[must_use]
    pub fn transport(&self, address: &str, spawner: SimSpawner) -> Arc<dyn Transport> {
        replicas::transport(self, address, spawner)
    }

    /// Returns the inter-province HTTP client for `machine`.
    #[must_use]
    pub fn link(&self, machine: &str) -> Arc<dyn NodeLink> {
        self.client_link(machine, machine)
    }

    /// Serves `router` at `address`. Requests run as tasks of `spawner`, so they end with its process.
    pub fn listen_http(&self, address: &str, spawner: SimSpawner, router: Router) {
        self.inner.state.lock().sites.insert(address.to_owned(), (spawner, router));
    }

    /// Removes all servers and connections of a machine.
    pub fn close_listeners(&self, name: &str) {
        let mut state = self.inner.state.lock();
        state.sites.retain(|address, _| machine(address) != name);
        state.replicas.retain(|address, _| machine(address) != name);
        // Queued messages are dropped, so that they never reach the machine's next process.
        state.connections.retain(|(from, to), connection| {
            let stays = machine(from) != name && machine(to) != name;
            connection.gone.store(!stays, Ordering::Relaxed);
            stays
        });
    }

    /// Returns `true` if no fault affects the link between two machines, in either direction.
    #[must_use]
    pub fn is_fair(&self, one: &str, other: &str) -> bool {
        let state = self.inner.state.lock();
        let conditions = &state.conditions;
        let is_fair = |from, to| !conditions.is_cut(from, to) && conditions.between(from, to) == LinkConditions::fair();
        is_fair(one, other) && is_fair(other, one)
    }

    /// Flips one bit of the framed message. Returns `None` if the receiver detects the corruption.
    fn flip_bit(&self, message: &Bytes) -> Option<Bytes> {
        let mut bytes = mpss_runtime::real::tcp::framed(message);
        let bit = self.inner.random.below(bytes.len() as u64 * 8);
        bytes[usize::try_from(bit / 8).expect("a byte of a message")] ^= 1 << (bit % 8);
        self.inner.state.lock().stats.corrupted += 1;
        mpss_runtime::real::tcp::unframed(bytes).ok()
    }

    /// Breaks the connection between two replicas. Queued requests still arrive, but their responses are dropped.
    fn break_connection(&self, from: &str, to: &str) {
        let connection = self.inner.state.lock().connections.remove(&(from.to_owned(), to.to_owned()));
        if let Some(connection) = connection {
            connection.broken.store(true, Ordering::Relaxed);
        }
    }

    fn draw_outcome(&self, from: &str, to: &str) -> Outcome {
        let mut state = self.inner.state.lock();
        let (from, to) = (machine(from), machine(to));
        if state.conditions.is_cut(from, to) {
            state.stats.cut += 1;
            return Outcome::Cut;
        }
        let LinkConditions { delay_ms, lost, duplicated, reordered, corrupted } = state.conditions.between(from, to);
        let random = &self.inner.random;
        if random.chance(lost) {
            state.stats.lost += 1;
            return Outcome::Lost;
        }
        let transit = Transit {
            after: Duration::from_millis(random.between(delay_ms.0, delay_ms.1)),
            duplicated: random.chance(duplicated),
            reconnect: random.chance(reordered),
            corrupted: corrupted > 0 && random.chance(corrupted),
        };
        state.stats.delivered += 1;
        state.stats.duplicated += u64::from(transit.duplicated);
        state.stats.reordered += u64::from(transit.reconnect);
        state.stats.delayed += u64::from(transit.after > Duration::from_millis(1));
        Outcome::Arrives(transit)
    }

    /// Queues a message on the connection between two replicas. Each connection preserves order.
    fn send(&self, from: &str, transit: Transit, delivery: Delivery) {
        let now = self.inner.clock.monotonic();
        if transit.duplicated {
            let later = now + transit.after + Duration::from_millis(self.inner.random.between(0, 50));
            let (network, copy) = (self.clone(), delivery.copied());
            tokio::spawn(async move {
                network.inner.clock.sleep_until(later).await;
                network.deliver(copy).await;
            });
        }
        let mut state = self.inner.state.lock();
        let key = (from.to_owned(), delivery.to.clone());
        if transit.reconnect
            && let Some(old) = state.connections.remove(&key)
        {
            old.broken.store(true, Ordering::Relaxed);
        }
        let connection = state.connections.entry(key).or_insert_with(|| {
            let (waiting, receiver) = mpsc::unbounded_channel();
            let gone = Arc::default();
            tokio::spawn(replicas::run_connection(self.clone(), receiver, Arc::clone(&gone)));
            Connection { waiting, last: Duration::ZERO, broken: Arc::default(), gone }
        });
        let at = connection.last.max(now + transit.after);
        connection.last = at;
        let delivery = Delivery { broken: connection.broken.clone(), ..delivery };
        // The receiver lives as long as the connection is in the map.
        let _ = connection.waiting.send((at, delivery));
    }
}

impl std::fmt::Debug for Network {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Network")
    }
}
