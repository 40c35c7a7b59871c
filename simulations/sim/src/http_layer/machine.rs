//! A province's machine on the simulated network: a disk that survives crashes, and a production node behind the
//! production listeners.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use mpss_api::Listener::{Forwarded, Operator, Public};
use mpss_cluster::{AppliedEntry, ApplyObserver};
use mpss_config::Settings;
use mpss_core::context::Context;
use mpss_core::external::ExternalSystems;
use mpss_domain::cold::ColdRef;
use mpss_domain::{ProvinceId, State};
use mpss_harness::launcher::credentials;
use mpss_http::{ServeOptions, serve_on};
use mpss_routing::HttpPeers;
use mpss_routing::http::ProvinceUrls;
use mpss_runtime::memory::Device;
use mpss_runtime::transport::ServeGuard;
use mpss_runtime::{BoxFuture, CallError, Env, Handler, NodeName, Spawner, Transport};
use mpss_server::node::{Node, Services};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::MISBEHAVING_HOST;
use super::clock::{HostClock, now};
use super::context::RunContext;
use super::http::{Http, Link};
use super::spawner::HostSpawner;
use super::tcp::Listener;
use crate::access;
use crate::external::{SimSmsc, SimSps};

/// Port of the public API.
pub const PUBLIC_PORT: u16 = access::port(Public);
/// Port of the inter-province API.
pub const PEER_PORT: u16 = access::port(Forwarded);
/// Connection limit of a listener; low enough for clients to reach it.
pub const CONNECTIONS_MAX: usize = 40;
/// Limit of requests in flight.
pub const IN_FLIGHT_MAX: usize = 12;
/// Timeout for receiving the headers, and separately the body.
pub const HEADER_TIMEOUT: Duration = Duration::from_secs(2);
/// Idle timeout of a connection. It is a multiple of the header timeout, so that its expiry is exact.
pub const IDLE_MAX: Duration = Duration::from_secs(10);
/// Maximum size of a request body, in bytes.
pub const BODY_BYTES_MAX: usize = 65_536;

/// A simulated machine. Cheap to clone.
#[derive(Clone)]
pub struct Machine {
    /// The machine's province.
    pub province: ProvinceId,
    /// Its name on the network.
    pub name: String,
    /// Its disk.
    pub device: Device,
    context: RunContext,
    shared: Arc<MachineState>,
}

#[derive(Default)]
struct MachineState {
    running: Mutex<Option<RunningProcess>>,
    /// Number of starts, shutdown requests and exits of its process.
    changes: AtomicU64,
    /// End of the disk stall, in ms since the start of the run.
    stalled_until_ms: AtomicU64,
    /// All orders, payments and transfers that were ever in memory.
    transactions: Mutex<BTreeSet<ColdRef>>,
}

impl ApplyObserver for MachineState {
    fn applied(&self, entry: &AppliedEntry<'_>) {
        self.installed(entry.state);
    }

    fn installed(&self, state: &State) {
        let mut transactions = self.transactions.lock();
        transactions.extend(state.orders().map(|order| ColdRef::from(order.id)));
        transactions.extend(state.payments().map(|payment| ColdRef::from(payment.id)));
        transactions.extend(state.transfers().map(|transfer| ColdRef::from(transfer.id)));
    }
}

/// A running process.
struct RunningProcess {
    context: Context,
    services: Services,
    callers: HostSpawner,
    provinces: HostSpawner,
    staff: HostSpawner,
    stop: watch::Sender<bool>,
}

/// Connections and requests held by a machine's listeners.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListenerLoad {
    /// Number of connections to the public API.
    pub callers: usize,
    /// Number of connections to the inter-province API.
    pub provinces: usize,
    /// Number of connections to the operator listener.
    pub staff: usize,
    /// Number of requests in flight, for each separate limit.
    pub requests: [usize; 3],
}

impl ListenerLoad {
    /// Returns the number of connections to all listeners.
    #[must_use]
    pub const fn connections(&self) -> usize {
        self.callers + self.provinces + self.staff
    }
}

/// Returns the host name of a province's machine.
#[must_use]
pub fn name_of(province: ProvinceId) -> String {
    format!("p{province}")
}

impl Machine {
    /// Creates a machine without a process.
    #[must_use]
    pub fn new(province: ProvinceId, context: RunContext) -> Self {
        let device = Device::default();
        device.set_store_substitute();
        let shared = Arc::new(MachineState::default());
        let random = context.random.named(&format!("disk {province}"));
        let stall = Arc::clone(&shared);
        device.set_latency(Arc::new(move || {
            let now = now();
            let stalled = Duration::from_millis(stall.stalled_until_ms.load(Ordering::Relaxed)).saturating_sub(now);
            Box::pin(tokio::time::sleep(stalled.max(Duration::from_millis(random.between(0, 3)))))
        }));
        Self { province, name: name_of(province), device, context, shared }
    }

    /// Runs the process until it is stopped. A crash drops this future.
    ///
    /// # Errors
    /// Fails if the node does not start or hits a fatal error.
    pub async fn run(self, provinces: Vec<ProvinceId>, sps: Arc<SimSps>, smsc: Arc<SimSmsc>) -> turmoil::Result {
        let others: Vec<_> = provinces.iter().copied().filter(|other| *other != self.province).collect();
        let public = Listener::bind(PUBLIC_PORT, BTreeMap::new()).await?;
        let peer = Listener::bind(PEER_PORT, certificates(&others)).await?;
        let operator = Listener::bind(access::port(Operator), BTreeMap::new()).await?;
        let clock = Arc::new(HostClock::for_current_host());
        let start = self.shared.changes.fetch_add(1, Ordering::Relaxed);
        let env = Env::new(
            clock.clone(),
            self.context.random.named(&format!("{} {start}", self.name)),
            Arc::new(HostSpawner::default()),
            self.device.open(),
            Arc::new(NoPeers),
        );
        let link = Arc::new(Link(Http::new(self.context.clone())));
        let urls = others.iter().map(|other| (*other, urls(*other))).collect();
        let external = ExternalSystems {
            certificates: None,
            partner_tls: Default::default(),
            peers: Arc::new(HttpPeers::over(link.clone(), clock, urls).with_batches(env.spawner.clone())),
            nodes: link,
            sms: Some(smsc),
            smsc: None,
            sps: sps.gateway(&self.name),
            rails: mpss_core::external::Rails::default(),
            observer: Some(self.shared.clone()),
        };
        let settings = self.settings(&others);
        let (node, services) = Box::pin(Node::start_without_sockets(settings, env.clone(), external)).await?;
        env.spawner.spawn("built-in users", Box::pin(credentials::provision(node.context().clone())));
        let (_, for_staff) =
            services.restricted.iter().find(|(listener, _)| *listener == Operator).ok_or("no operator listener")?;
        let (shutdown_sender, closing) = watch::channel(false);
        let mut listeners = Vec::new();
        let mut spawners = Vec::new();
        for (listener, router) in
            [(public, services.public.clone()), (peer, services.peer.clone()), (operator, for_staff.clone())]
        {
            let spawner = HostSpawner::default();
            // A closing listener waits longer than the request timeout, so every request in flight completes.
            let options = ServeOptions { idle_timeout: IDLE_MAX, ..ServeOptions::new(&node.context().settings.http) };
            let env = Env { spawner: Arc::new(spawner.clone()) as Arc<dyn Spawner>, ..env.clone() };
            listeners.push(tokio::spawn(serve_on(listener, router, options, env, closing.clone())));
            spawners.push(spawner);
        }
        let (stop, mut stopped) = watch::channel(false);
        let [callers, provinces, staff] = [spawners.remove(0), spawners.remove(0), spawners.remove(0)];
        let running = RunningProcess { context: node.context().clone(), services, callers, provinces, staff, stop };
        *self.shared.running.lock() = Some(running);
        self.context.log(now(), &format!("{} is up", self.name));
        tokio::select! {
            biased;
            reason = node.wait_fatal() => return Err(format!("{}: fatal error: {reason}", self.name).into()),
            _ = stopped.wait_for(|stop| *stop) => {}
        }
        shutdown_sender.send_replace(true);
        for listener in listeners {
            listener.await?;
        }
        node.shutdown().await;
        if let Some(held) = self.load().filter(|held| held.connections() > 0) {
            self.context.violated("listeners close", format!("{}: {held:?} after the listeners closed", self.name));
        }
        self.mark_exited();
        self.context.log(now(), &format!("{} is down", self.name));
        Ok(())
    }

    /// Requests a graceful shutdown.
    pub fn stop(&self) {
        self.shared.changes.fetch_add(1, Ordering::Relaxed);
        if let Some(running) = &*self.shared.running.lock() {
            running.stop.send_replace(true);
        }
    }

    /// Records that the process has exited or is about to crash.
    pub fn mark_exited(&self) {
        self.shared.changes.fetch_add(1, Ordering::Relaxed);
        drop(self.shared.running.lock().take());
    }

    /// Returns `true` while a process is serving.
    #[must_use]
    pub fn is_up(&self) -> bool {
        self.shared.running.lock().is_some()
    }

    /// Returns a counter that increases whenever a process starts or stops.
    #[must_use]
    pub fn changes(&self) -> u64 {
        self.shared.changes.load(Ordering::Relaxed)
    }

    /// Reads the replicated state, or returns `None` if no process is running.
    pub fn read<R>(&self, query: impl FnOnce(&State) -> R) -> Option<R> {
        self.shared.running.lock().as_ref().map(|running| running.context.replica.read(query))
    }

    /// Returns the replicated state with all evicted orders, payments and transfers read back from disk.
    ///
    /// # Errors
    /// Fails if no process is running or a row is not on disk.
    pub fn state_with_cold_rows(&self) -> Result<State, String> {
        let rows: Vec<ColdRef> = self.shared.transactions.lock().iter().copied().collect();
        let running = self.shared.running.lock();
        let replica = &running.as_ref().ok_or("no process is running")?.context.replica;
        replica.view().with_cold_rows(&rows, replica.journal_store()).map_err(|error| error.to_string())
    }

    /// Returns the connections and requests at the listeners, or `None` if no process is running.
    #[must_use]
    pub fn load(&self) -> Option<ListenerLoad> {
        self.shared.running.lock().as_ref().map(|running| ListenerLoad {
            callers: running.callers.running("connection"),
            provinces: running.provinces.running("connection"),
            staff: running.staff.running("connection"),
            requests: running.services.requests_in_flight(),
        })
    }

    /// Stalls the disk until `until`.
    pub fn stall(&self, until: Duration) {
        self.shared.stalled_until_ms.fetch_max(super::clock::ms(until), Ordering::Relaxed);
    }

    fn settings(&self, others: &[ProvinceId]) -> Settings {
        let mut text = String::new();
        let mut line = |what: String| {
            let _ = writeln!(text, "{what}");
        };
        line(format!("node.province = \"{}\"", self.province));
        line("node.number = 1".to_owned());
        line(format!("node.data_dir = \"/{}\"", self.name));
        line("replication.segment_bytes = 1048576".to_owned());
        line("replication.snapshot_log_bytes = 1048576".to_owned());
        line("replication.propose_timeout_ms = 3000".to_owned());
        line("dispatch.attempt_timeout_ms = 1500".to_owned());
        line("dispatch.payment_timeout_ms = 3500".to_owned());
        // Frequent polling would keep a connection open, but the run ends only when all are closed.
        line("nation.report_ms = 3600000".to_owned());
        line(format!("http.connections_max = {CONNECTIONS_MAX}"));
        line(format!("http.requests_in_flight_max = {IN_FLIGHT_MAX}"));
        line(format!("http.body_bytes_max = {BODY_BYTES_MAX}"));
        line(format!("http.header_timeout_ms = {}", HEADER_TIMEOUT.as_millis()));
        line("http.request_timeout_ms = 6000".to_owned());
        line("journal.hot_ms = 3000".to_owned());
        access::settings(self.province).into_iter().for_each(&mut line);
        line(format!("password_encryption.keys.1 = \"{}\"", "4d".repeat(32)));
        line("initial_members.1.raft_address = \"127.0.0.1:82\"".to_owned());
        line(format!("initial_members.1.public_url = \"http://{}:{PUBLIC_PORT}\"", self.name));
        for province in others {
            line(format!("provinces.{province}.peer_urls = {:?}", urls(*province)));
        }
        Settings::parse(&text, "simulation", []).unwrap_or_else(|error| panic!("{error}\n{text}"))
    }
}

impl std::fmt::Debug for Machine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.name)
    }
}

/// Returns the node identity of each host that may call the inter-province API. The misbehaving clients have the
/// certificate of the first of the `others` that is not the national platform.
fn certificates(others: &[ProvinceId]) -> BTreeMap<String, NodeName> {
    let stolen = others.iter().find(|other| !other.is_national()).map(|other| (MISBEHAVING_HOST.to_owned(), other));
    let hosts = others.iter().map(|other| (name_of(*other), other)).chain(stolen);
    hosts.map(|(host, province)| (host, NodeName { province: province.code(), number: 1 })).collect()
}

fn urls(province: ProvinceId) -> ProvinceUrls {
    vec![format!("http://{}:{PEER_PORT}", name_of(province))]
}

/// Raft transport of a replica that has no peers.
struct NoPeers;

impl Transport for NoPeers {
    fn call(&self, _: u64, address: &str, _: Bytes, _: Duration) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let unreachable = CallError::Unreachable(address.to_owned());
        Box::pin(async { Err(unreachable) })
    }

    fn serve(&self, _: Arc<dyn Handler>) -> BoxFuture<'_, std::io::Result<ServeGuard>> {
        Box::pin(async { Ok(ServeGuard::new(|| {})) })
    }
}
