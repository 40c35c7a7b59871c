//! A cluster on this machine: starts its nodes and waits for them.

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt;
use mpss_cli::Failure;
use mpss_client::{Client, Request, endpoints};
use mpss_core::staff::built_in::AUDITOR;
use mpss_domain::ProvinceId;
use mpss_partners::isag::{IsagSp, NOTIFICATIONS_PATH};
use mpss_partners::sms::SmsSimulator;
use mpss_routing::http::{NodeLink, client_builder, sockets_of};
use mpss_runtime::Clock;
use mpss_server::development::BuiltInUsers;
use parking_lot::Mutex;

use super::clocks::Clocks;
use super::config::{self, Layout, Routes, Secret, Simulator};
use super::credentials::{self, Issuer, ProductionLink};
use super::node::Node;
use super::peer_tap::Taps;
use super::plan::{Mode, Plan, Runner};
use super::poll::Backoff;
use super::simulators::{Simulators, partner_url};
use super::threads::{Fatal, NodeThreads, Threads};

/// Timeout for a node to become ready or a province to have a leader. A loaded two-core machine starts twelve nodes at
/// once.
const READY_TIMEOUT: Duration = Duration::from_secs(180);
/// Timeout of one status request.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between two status requests.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Timeout for connecting. It is long because a full accept queue on a loaded machine causes delays of seconds.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of nodes that start concurrently.
const CONCURRENT_STARTS: usize = 4;

/// The nodes and simulators of a [`Plan`]. Dropping it kills them.
///
/// Methods take a province as a [`ProvinceId`] or as its two-digit code.
pub struct Cluster {
    plan: Plan,
    dir: PathBuf,
    layout: Layout,
    nodes: Arc<Mutex<Vec<Arc<Node>>>>,
    /// Selects the listener and the credential of a request.
    pub link: Arc<dyn NodeLink>,
    probes: Client,
    /// The clocks of business time.
    pub clocks: Clocks,
    fatal: Fatal,
    /// The simulated partners.
    pub simulators: Simulators,
    /// The recorders of messages between provinces.
    pub taps: Taps,
    /// The simulators have their own threads, so that a caller that blocks does not stall them.
    threads: Threads,
}

impl Cluster {
    /// Writes the configuration to `dir` and starts the simulators, but no node. Data of an earlier run in `dir` is
    /// reused.
    ///
    /// # Errors
    /// Fails if a file cannot be written or a simulator cannot listen.
    pub fn create(dir: &Path, plan: Plan) -> Result<Self, Failure> {
        std::fs::create_dir_all(dir).map_err(|error| Failure::start(format!("{}: {error}", dir.display())))?;
        let threads = Threads::start("simulators", || ())?;
        let handle = threads.handle();
        let _runtime = handle.enter();
        let layout = Layout::open(dir, &plan)?;
        let provinces: Vec<_> = plan.provinces.iter().map(|(province, _)| *province).collect();
        let clocks = Clocks::open(dir, &provinces, plan.starts_at)?;
        config::issue_certificates(dir, &plan)?;

        let mut list = Vec::new();
        for (province, replicas) in plan.provinces.iter().copied() {
            for number in 1..=replicas {
                let (first, offset_ms) = (layout.node(province, number), clocks.of(province).ahead_ms());
                list.push(Arc::new(Node::new(&plan, dir, (province, number), first, offset_ms)));
            }
        }
        let nodes = Arc::new(Mutex::new(list.clone()));
        let is_production = plan.mode == Mode::Production;
        let http = || if is_production { tls_client(dir, &list[0]) } else { Ok(client_builder()) };
        let clock: Arc<dyn Clock> = clocks.external.clone();
        let simulators = Simulators::start(&plan, &layout, &list, &clock, &http)?;
        let mut link = sockets_of(http()?.connect_timeout(CONNECT_TIMEOUT), Box::new(|_| {}));
        if is_production {
            let peppers = provinces.iter().map(|code| (*code, layout.secret(Secret::Pepper(*code)))).collect();
            link = Arc::new(ProductionLink { nodes: nodes.clone(), peppers, sockets: link });
        }
        let probes = Client::new("probe", Arc::new(BuiltInUsers(link.clone())));
        let (dir, fatal) = (dir.to_owned(), Fatal::new(None));
        let taps =
            Taps { recorder: simulators.recorder.clone(), cut_off: Arc::default(), adapter: plan.adapter.clone() };
        let cluster = Self { plan, dir, layout, nodes, link, probes, clocks, fatal, simulators, taps, threads };
        cluster.route(&|_, node| node.addresses())?;
        Ok(cluster)
    }

    /// Rewrites the configuration so that nodes reach each other by `routes`, such as through proxies. Call it before
    /// [`Cluster::start`].
    ///
    /// # Errors
    /// Fails if a file cannot be written.
    pub fn route(&self, routes: Routes<'_>) -> Result<(), Failure> {
        let nodes = self.nodes();
        nodes.iter().try_for_each(|node| self.layout.write_config((&self.plan, &self.dir), node, &nodes, routes))
    }

    /// Starts all nodes and waits until they are ready. Calls `progress` when a node has `"started"` and when it is
    /// `"ready"`.
    ///
    /// # Errors
    /// Fails if a node does not start or does not become ready.
    pub async fn start(&self, mut progress: impl FnMut(&Node, &str)) -> Result<(), Failure> {
        let nodes = self.nodes();
        let starts = nodes.iter().map(|node| async move { self.start_node(node).await.map(|()| node) });
        let mut starts = futures::stream::iter(starts).buffer_unordered(CONCURRENT_STARTS);
        while let Some(started) = starts.next().await {
            progress(started?, "started");
        }
        for node in &nodes {
            self.ready(node).await?;
            progress(node, "ready");
        }
        Ok(())
    }

    /// Starts a node, unless it runs, without waiting until it is ready.
    ///
    /// # Errors
    /// Fails if a node on threads cannot open its listeners or its data.
    pub async fn start_node(&self, node: &Node) -> Result<(), Failure> {
        match self.plan.runner {
            _ if node.is_running() => {}
            Runner::Processes(_) => node.process.start(),
            Runner::Threads => {
                let clock = self.clocks.of(node.province_id());
                let (fatal, taps) = (self.fatal.clone(), self.taps.clone());
                let threads = NodeThreads::start(&node.config, node.name(), clock, fatal, taps).await?;
                *node.threads.lock() = Some(threads);
            }
        }
        Ok(())
    }

    /// Starts a node, unless it runs, and waits until it is ready.
    ///
    /// # Errors
    /// Fails if the node does not start or does not become ready.
    pub async fn restart(&self, node: &Node) -> Result<(), Failure> {
        self.start_node(node).await?;
        self.ready(node).await
    }

    /// Waits until a node is ready.
    ///
    /// # Errors
    /// Fails if the node stops or is not ready within three minutes.
    pub async fn ready(&self, node: &Node) -> Result<(), Failure> {
        let is_production = self.plan.mode == Mode::Production;
        // The public listener may demand a client certificate.
        let url = if is_production { format!("http://{}", node.metrics) } else { node.url() };
        self.wait_for_success(node, &self.probes, &url, endpoints::readiness()).await?;
        // In production mode, readiness does not cover the users that `mpss test-node` creates. The auditor is the last
        // of them.
        if is_production && self.plan.runner != Runner::Threads {
            self.wait_for_success(node, &self.probes.with_token(AUDITOR.token), &node.url(), endpoints::cluster())
                .await?;
        }
        Ok(())
    }

    async fn wait_for_success<T>(
        &self,
        node: &Node,
        client: &Client,
        url: &str,
        request: Request<T>,
    ) -> Result<(), Failure> {
        let (deadline, mut backoff) = (Instant::now() + READY_TIMEOUT, Backoff::default());
        loop {
            let reason = match client.probe(url, request.clone(), PROBE_TIMEOUT).await {
                Ok(response) if response.is_success() => return Ok(()),
                Ok(response) => response.to_string(),
                Err(error) => error.to_string(),
            };
            if let Some(fatal) = self.fatal() {
                return Err(Failure::start(fatal));
            }
            if !node.is_running() || Instant::now() > deadline {
                let log = node.process.pid().map(|_| node.process.log_tail()).unwrap_or_default();
                return Err(Failure::start(format!("node {} is not ready: {request:?}: {reason}\n{log}", node.name())));
            }
            backoff.wait().await;
        }
    }

    /// Waits until a running node of `province` reports that it is the leader, and returns it.
    ///
    /// # Errors
    /// Fails if there is no leader within three minutes.
    pub async fn leader(&self, province: impl Display) -> Result<Arc<Node>, Failure> {
        let deadline = Instant::now() + READY_TIMEOUT;
        while Instant::now() < deadline {
            for node in self.nodes_of(&province) {
                if self.is_leader(&node).await {
                    return Ok(node);
                }
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Err(Failure::check(format!("province {province} has no leader")))
    }

    /// Returns `true` if `node` runs and reports that it is the leader.
    pub async fn is_leader(&self, node: &Node) -> bool {
        node.is_running()
            && self.probe(node, endpoints::cluster()).await.is_ok_and(|status| status.leader == Some(node.number))
    }

    /// Reads one node's own view, in one attempt.
    pub(super) async fn probe<T: serde::de::DeserializeOwned>(
        &self,
        node: &Node,
        request: Request<T>,
    ) -> Result<T, String> {
        let response = self.probes.probe(&node.url(), request, PROBE_TIMEOUT).await?;
        if response.is_success() {
            response.parse().map_err(|error| error.to_string())
        } else {
            Err(response.to_string())
        }
    }

    /// Starts a replica that is not an initial member and waits to be added to its group.
    ///
    /// # Errors
    /// Fails if its configuration cannot be written or it does not start.
    pub async fn add_node(&self, province: ProvinceId, number: u64) -> Result<Arc<Node>, Failure> {
        let (first, offset_ms) = (self.layout.node(province, number), self.clocks.of(province).ahead_ms());
        let node = Arc::new(Node::new(&self.plan, &self.dir, (province, number), first, offset_ms));
        let mut others = self.nodes();
        others.retain(|other| other.province != node.province);
        self.layout.write_config((&self.plan, &self.dir), &node, &others, &|_, other| other.addresses())?;
        self.nodes.lock().push(node.clone());
        self.start_node(&node).await?;
        Ok(node)
    }

    /// Puts the admitted SP `sp_id` behind the simulated ISAG, as `number`. `name` is its name at the SP simulator.
    ///
    /// The nodes know such SPs from their settings, so this restarts those of `province`.
    ///
    /// # Errors
    /// Fails if a node does not start or does not become ready.
    pub async fn connect_to_isag(
        &self,
        province: ProvinceId,
        sp_id: &str,
        name: &str,
        number: &str,
    ) -> Result<(), Failure> {
        let nodes = self.nodes_of(province);
        let sp = IsagSp {
            nodes: nodes.iter().map(|node| partner_url(&self.plan, node)).collect(),
            secret: String::new(),
            notification_url: format!("{}/sps/{name}/isag", self.sp_url()),
            province: Some(province),
        };
        self.simulators.isag.register(number, sp);
        let gateway = self.layout.url_for(&self.plan, province, Simulator::Sp);
        for node in &nodes {
            node.kill();
            node.add_setting(&format!("isag_sps.{number}.sp_id = {sp_id:?}"));
            node.add_setting(&format!("isag_sps.{number}.webhook_url = \"{gateway}{NOTIFICATIONS_PATH}\""));
        }
        for node in &nodes {
            self.start_node(node).await?;
        }
        for node in &nodes {
            self.ready(node).await?;
        }
        Ok(())
    }

    /// Kills a node and removes it from this cluster, but not from its group.
    pub fn remove_node(&self, node: &Node) {
        node.kill();
        self.nodes.lock().retain(|other| other.name() != node.name());
    }

    /// Kills all nodes. Everything that they have acknowledged is on disk.
    pub fn stop(&self) {
        self.nodes().iter().for_each(|node| node.kill());
    }

    /// Returns all nodes, in the order of the plan.
    #[must_use]
    pub fn nodes(&self) -> Vec<Arc<Node>> {
        self.nodes.lock().clone()
    }

    /// Returns the nodes of one province.
    #[must_use]
    pub fn nodes_of(&self, province: impl Display) -> Vec<Arc<Node>> {
        let code = province.to_string();
        self.nodes.lock().iter().filter(|node| node.province == code).cloned().collect()
    }

    /// Returns the [URLs](Node::url) of the nodes of one province.
    #[must_use]
    pub fn urls(&self, province: impl Display) -> Vec<String> {
        self.nodes_of(province).iter().map(|node| node.url()).collect()
    }

    /// Returns the provinces, in the order of the plan.
    #[must_use]
    pub fn province_ids(&self) -> Vec<ProvinceId> {
        self.plan.provinces.iter().map(|(province, _)| *province).collect()
    }

    /// Returns a client for the nodes and simulators, whose generated idempotency keys start with `key_prefix`.
    ///
    /// It sends each request as a built-in user or channel that has the permission, and has a second user approve it if
    /// necessary. In production mode it needs nodes that run as `mpss test-node`.
    #[must_use]
    pub fn new_client(&self, key_prefix: impl Into<String>) -> Client {
        Client::new(key_prefix, Arc::new(BuiltInUsers(self.link.clone())))
    }

    /// Returns the production credential in `province` of the built-in user or channel with this development token.
    ///
    /// # Panics
    /// Panics if there is no such user or channel.
    #[must_use]
    pub fn credential(&self, province: ProvinceId, token: &str) -> String {
        Issuer::real(province, &self.secret(Secret::Pepper(province))).credential(token).expect("a built-in token")
    }

    /// Returns an HTTP client and the base URL for the operator listener of `node`, in production mode.
    ///
    /// # Errors
    /// Fails if the root certificate cannot be read.
    pub fn operator_listener(&self, node: &Node) -> Result<(reqwest::ClientBuilder, String), Failure> {
        Ok((tls_client(&self.dir, node)?, credentials::tls_url(node.province_id(), node.operator.port())))
    }

    /// Returns the path of the root certificate.
    #[must_use]
    pub fn root_certificate(&self) -> PathBuf {
        config::root_certificate(&self.dir)
    }

    /// Returns a secret of the nodes.
    #[must_use]
    pub fn secret(&self, secret: Secret) -> [u8; 32] {
        self.layout.secret(secret)
    }

    /// Returns the base URL of an HTTP listener of a simulator.
    #[must_use]
    pub fn simulator_url(&self, simulator: Simulator) -> String {
        format!("http://{}", self.simulator_address(simulator))
    }

    /// Returns the address at which a simulated partner listens.
    pub fn simulator_address(&self, simulator: Simulator) -> std::net::SocketAddr {
        self.layout.simulator(simulator)
    }

    /// Serves the simulated SPs and SMSC over TLS too, and returns the SPs' base URL and the SMSC's address. Call it
    /// before [`Cluster::start`].
    pub fn serve_partners_over_tls(&self) -> Result<(String, String), Failure> {
        let (handle, province) = (self.threads.handle(), self.plan.provinces[0].0);
        let _runtime = handle.enter();
        Ok((
            super::partner_tls::serve_sps(&self.dir, province, self.simulators.sps.router())?,
            super::partner_tls::serve_smsc(&self.dir, province, self.simulator_address(Simulator::Smpp))?,
        ))
    }

    /// Returns the base URL of the simulated SPs.
    #[must_use]
    pub fn sp_url(&self) -> String {
        self.simulator_url(Simulator::Sp)
    }

    /// Returns the base URL of the simulated SMSC.
    #[must_use]
    pub fn sms_url(&self) -> String {
        self.simulator_url(Simulator::Sms)
    }

    /// Returns the directory of the configuration files, data and logs.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the plan from which the cluster was started.
    pub const fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Returns the simulated SMSC.
    pub const fn sms(&self) -> &SmsSimulator {
        &self.simulators.sms
    }

    /// Returns the fatal error of a node on threads, if there has been one.
    pub fn fatal(&self) -> Option<String> {
        self.fatal.borrow().clone()
    }

    /// Waits for a fatal error of a node on threads.
    pub fn wait_fatal(&self) -> impl Future<Output = String> + use<> {
        let mut fatal = self.fatal.subscribe();
        async move {
            match fatal.wait_for(Option::is_some).await {
                Ok(reason) => reason.clone().unwrap_or_default(),
                Err(_) => std::future::pending().await,
            }
        }
    }
}

/// Returns an HTTP client that trusts the root certificate in `dir` and resolves every name to the host of `node`.
fn tls_client(dir: &Path, node: &Node) -> Result<reqwest::ClientBuilder, Failure> {
    let root = mpss_tls::directory::read(&config::root_certificate(dir), |text| Ok(text.to_owned()))?;
    let (builder, _) = mpss_tls::client_of(&node.url(), node.province_id(), &root, None)?;
    // Idle connections are dropped before a node closes them, which could lose a request.
    Ok(builder.http1_only().tcp_nodelay(true).pool_idle_timeout(Duration::from_secs(3)))
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.stop();
    }
}

impl fmt::Debug for Cluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Cluster({})", self.dir.display())
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use mpss_config::Settings;

    use super::*;

    fn plan() -> Plan {
        let provinces = [0, 11, 44].map(|code| ProvinceId::new(code).expect("a province"));
        Plan { has_rails: true, has_portal: true, ..Plan::new(Runner::Threads, &provinces, 3) }
    }

    #[test]
    fn second_run_has_the_same_addresses_and_secrets() {
        let dir = tempfile::tempdir().expect("a directory");
        let first = Layout::open(dir.path(), &plan()).expect("a layout");
        assert_eq!(Layout::open(dir.path(), &plan()).expect("a layout"), first);
        let mode = std::fs::metadata(dir.path().join("cluster.json")).expect("a file").permissions().mode();
        assert_eq!(mode & 0o077, 0, "the file holds secrets");
    }

    #[test]
    fn generated_configuration_is_valid_in_every_mode() {
        for mode in [Mode::Production, Mode::Development, Mode::Plaintext] {
            let dir = tempfile::tempdir().expect("a directory");
            let plan = Plan { has_smpp: mode == Mode::Production, ..plan() }.mode(mode);
            let plan = plan.shared_machine().set("replication.heartbeat_ms=90");
            for node in Cluster::create(dir.path(), plan).expect("a cluster").nodes() {
                let settings = Settings::load(Some(&node.config), []).unwrap_or_else(|error| panic!("{error}"));
                assert_eq!((settings.node.number, settings.listen.raft), (node.number, node.raft));
                assert_eq!((settings.initial_members.len(), settings.provinces.len()), (3, 2));
                assert_eq!(settings.replication.heartbeat_ms, 90, "the last line of a key wins");
                assert_eq!(settings.auth.is_development(), mode != Mode::Production);
                assert_eq!(settings.tls.dir().is_some(), mode != Mode::Plaintext);
                assert_eq!(settings.rails.bank_institution, format!("4802{}00", node.province));
            }
        }
    }
}
