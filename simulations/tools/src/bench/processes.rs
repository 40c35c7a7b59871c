//! The province that is measured: one child process of this binary for each replica, with the settings of production.
//!
//! The rate limits and the windows of the rails are raised, and the backup is on the same disk. While the accounts are opened, SMS go to an HTTP
//! gateway in batches, which is much faster; [`Province::connect_smpp`] ends that.

use std::cell::Cell;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mpss_client::{Client, Request, Response};
use mpss_core::staff::built_in::{AUDITOR, CHANNEL};
use mpss_domain::ProvinceId;
use mpss_harness::launcher::{Cluster, Mode, Node, Plan, Runner, Simulator, smpp_system_id};
use mpss_partners::faults::FaultProfile;
use mpss_partners::sms::{Behaviour, Mode as SmsMode};
use mpss_server::telemetry::ProcessUsage;

use super::http_load::DueRefunds;
use super::http1::{Endpoint, client_tls};
use crate::command_line::{BenchArguments, BenchTarget, Failure};

/// Timeout for a clean shutdown, and for the leader to notice a stopped node.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout of one request. Loading a million accounts is one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Number of idempotency keys reserved for one workload; more than it can use.
const KEYS_PER_RUN: u64 = 10_000_000_000;

/// The province that is measured, and the home province of its visitors.
pub(super) const SERVING: u8 = 44;
pub(super) const HOME: u8 = 51;
/// The groups of the mix. With the national platform come the rails and [`MIX_SETTINGS`].
pub(super) const NATION: [u8; 3] = [SERVING, HOME, 0];
/// Windows that carry a province's peak at the rails' latency, and eviction during the measurement.
const MIX_SETTINGS: [&str; 5] = [
    "rails.bank_in_flight_max = 1024",
    "rails.ismp_in_flight_max = 1024",
    "upp.in_flight_max = 1024",
    "sp.requests_per_second = 1000000",
    "journal.hot_ms = 1000",
];
/// The limits are raised and not turned off, so that enforcing them is measured. All callers have one address.
const SETTINGS: [&str; 10] = [
    "http.address_connections_max = 1000000",
    "http.address_requests_per_second = 1000000",
    "http.caller_changes_max = 100000000",
    "http.partner_changes_max = 100000000",
    "http.channel_requests_per_second = 1000000",
    "http.province_requests_per_second = 1000000",
    "http.subscriber_requests_per_second = 1000000",
    "http.user_requests_per_second = 1000000",
    "outbound.webhook_networks = [\"127.0.0.0/8\"]",
    "telemetry.log = \"warn\"",
];

/// One province of a running cluster.
pub(super) struct Province {
    pub(super) id: ProvinceId,
    pub(super) cluster: Arc<Cluster>,
    pub(super) nodes: Vec<Arc<Node>>,
    pub(super) caller: Client,
    /// The other groups of the cluster.
    others: Vec<Self>,
    pub(super) refunds: DueRefunds,
    /// The base URL of the simulated SPs, over TLS.
    pub(super) sp_url: String,
    /// The address of the simulated SMSC, over TLS.
    smsc_address: String,
    tls: Arc<rustls::ClientConfig>,
    runs: Cell<u64>,
}

impl Province {
    /// Starts this many replicas in `dir` and waits until they are ready.
    pub(super) async fn start(arguments: &BenchArguments, dir: &Path, replicas: u64) -> Result<Self, Failure> {
        Self::start_with(arguments, dir, replicas, &[SERVING], &[]).await
    }

    /// Like [`Province::start`], for all `groups`, of which the first is returned, and with additional settings.
    pub(super) async fn start_with(
        arguments: &BenchArguments,
        dir: &Path,
        replicas: u64,
        groups: &[u8],
        settings: &[&str],
    ) -> Result<Self, Failure> {
        let binary = std::env::current_exe().map_err(|error| Failure::start(format!("the path of mpss: {error}")))?;
        let runner = Runner::Processes(vec![binary.display().to_string(), "bench-node".to_owned()]);
        let ids: Vec<_> = groups.iter().copied().filter_map(ProvinceId::new).collect();
        let has_rails = ids.contains(&ProvinceId::NATIONAL);
        let plan = Plan { has_smpp: true, has_rails, ..Plan::new(runner, &ids, replicas) };
        let webhook_key = mpss_cli::secret_files::pepper();
        let plan = plan.mode(Mode::Production).set(format!("sp.webhook_key = {webhook_key:?}"));
        let plan = plan.set(format!("backup.dir = {:?}", dir.join("backups").display().to_string()));
        let settings = SETTINGS.iter().chain(MIX_SETTINGS.iter().filter(|_| has_rails)).chain(settings);
        let settings = settings.copied().chain(arguments.set.iter().map(String::as_str));
        let cluster = Arc::new(Cluster::create(dir, settings.fold(plan, Plan::set))?);
        let (sp_url, smsc_address) = cluster.serve_partners_over_tls()?;
        let tls = client_tls(&cluster.root_certificate())?;
        for node in cluster.nodes() {
            let (smpp, gateway) =
                sms_settings(&cluster, &node, &cluster.simulator_address(Simulator::Smpp).to_string());
            smpp.iter().for_each(|line| node.remove_setting(line));
            node.add_setting(&gateway);
        }
        cluster.start(|_, _| {}).await?;
        let caller = cluster.new_client(format!("bench-{}", std::process::id())).with_attempt_timeout(REQUEST_TIMEOUT);
        let province = |id: ProvinceId, others| Self {
            id,
            cluster: cluster.clone(),
            nodes: cluster.nodes_of(id),
            caller: caller.clone(),
            others,
            refunds: DueRefunds::default(),
            sp_url: sp_url.clone(),
            smsc_address: smsc_address.clone(),
            tls: tls.clone(),
            runs: Cell::new(0),
        };
        Ok(province(ids[0], ids[1..].iter().map(|id| province(*id, Vec::new())).collect()))
    }

    /// Returns this province and the other groups of its cluster.
    pub(super) fn groups(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.others)
    }

    /// Returns the home province of visitors, if it runs.
    pub(super) fn home(&self) -> Option<&Self> {
        self.others.iter().find(|group| group.id.code() == HOME)
    }

    pub(super) fn has_rails(&self) -> bool {
        self.cluster.plan().has_rails
    }

    /// Sends a request as the built-in users, and fails unless it succeeds.
    pub(super) async fn send<T>(&self, request: Request<T>) -> Result<Response, Failure> {
        let response = self.caller.send(&self.cluster.urls(self.id), &request).await?;
        if response.is_success() { Ok(response) } else { Err(Failure::start(format!("{request:?}: {response}"))) }
    }

    /// Sets the time that the ISMP, the bank and the UPP take for a response.
    pub(super) fn set_rail_delay(&self, latency_ms: u64) {
        let Some(rails) = &self.cluster.simulators.rails else { return };
        for faults in [&rails.ismp.faults, &rails.bank.faults, &rails.upp.accounts.faults] {
            faults.set_profile(FaultProfile { latency_ms, ..FaultProfile::default() });
        }
    }

    /// Restarts the nodes of all groups from a snapshot, connected to the SMSC over SMPP, with additional settings
    /// and inside the command `wrapper`.
    pub(super) async fn connect_smpp(&self, wrapper: &[String], settings: &[&str]) -> Result<(), Failure> {
        let nodes = self.cluster.nodes();
        futures::future::try_join_all(nodes.iter().map(|node| self.snapshot(node))).await?;
        self.cluster.stop();
        for node in &nodes {
            let (smpp, gateway) = sms_settings(&self.cluster, node, &self.smsc_address);
            node.remove_setting(&gateway);
            smpp.iter().map(String::as_str).chain(settings.iter().copied()).for_each(|line| node.add_setting(line));
            node.process.start_inside(wrapper);
        }
        self.cluster.start(|_, _| {}).await
    }

    /// Makes `node` write a snapshot, and returns the time that it took, in ms.
    pub(super) async fn snapshot(&self, node: &Node) -> Result<u64, Failure> {
        let outcome = self.caller.post(&[bench_url(node)], "/bench/snapshot", &serde_json::json!({})).await?;
        let took_ms = outcome.body["took_ms"].as_u64().filter(|_| outcome.body["error"].is_null());
        took_ms.ok_or_else(|| Failure::check(format!("{} has written no snapshot: {outcome}", node.name())))
    }

    /// Sets the time that the SMSC takes for a response or a receipt.
    pub(super) fn set_smsc_delay(&self, delay_ms: u64) {
        self.cluster.sms().behave(Behaviour { mode: SmsMode::Slow, delay_ms });
    }

    /// Reserves idempotency keys for a workload and returns the first.
    pub(super) fn first_key(&self) -> u64 {
        self.runs.replace(self.runs.get() + 1) * KEYS_PER_RUN
    }

    /// Returns the node with this number.
    pub(super) fn node(&self, number: u64) -> &Node {
        self.nodes.iter().find(|node| node.number == number).expect("one of its nodes")
    }

    /// Shuts a node down cleanly, starts it again, and returns the time from its start until it was ready.
    pub(super) async fn restart(&self, number: u64) -> Result<Duration, Failure> {
        let node = self.node(number);
        node.process.terminate();
        node.process.wait_for_exit(STOP_TIMEOUT).await;
        let start = Instant::now();
        self.cluster.restart(node).await?;
        Ok(start.elapsed())
    }

    /// Waits until there is a leader and returns it.
    pub(super) async fn leader(&self) -> Result<&Node, Failure> {
        Ok(self.node(self.cluster.leader(self.id).await?.number))
    }

    /// Returns the public listener of `node`, with the token of a channel.
    pub(super) fn as_channel(&self, node: &Node) -> Endpoint {
        self.endpoint(node.public, CHANNEL.token)
    }

    /// Returns the SPs' listener of `node`. Their requests are signed, and have no token.
    pub(super) fn as_sp(&self, node: &Node) -> Endpoint {
        Endpoint { address: node.sp, province: self.id, token: String::new(), tls: self.tls.clone() }
    }

    /// Returns the operator listener of `node`, with the session of an auditor.
    pub(super) fn as_auditor(&self, node: &Node) -> Endpoint {
        self.endpoint(node.operator, AUDITOR.token)
    }

    fn endpoint(&self, address: SocketAddr, token: &str) -> Endpoint {
        Endpoint { address, province: self.id, token: self.cluster.credential(self.id, token), tls: self.tls.clone() }
    }

    /// Assigns each of `connections` to a running node, as a load balancer would.
    pub(super) async fn spread(&self, target: BenchTarget, connections: u32) -> Result<Vec<Endpoint>, Failure> {
        let (leader, mut weights) = (self.leader().await?.number, Vec::new());
        if self.nodes.iter().any(|node| !node.is_running()) {
            // The leader keeps its low weight for the seconds that it takes to miss a follower.
            let started = Instant::now();
            while self.weight(self.node(leader)).await? < 100 {
                if started.elapsed() > STOP_TIMEOUT {
                    return Err(Failure::check("the leader keeps its low weight although a node is down".to_owned()));
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
        for node in &self.nodes {
            weights.push(match target {
                _ if !node.is_running() => 0,
                BenchTarget::Leader => u64::from(node.number == leader),
                BenchTarget::Even => 1,
                BenchTarget::Weight => self.weight(node).await?,
            });
        }
        let shares = self.nodes.iter().zip(shares(&weights, connections));
        Ok(shares.flat_map(|(node, share)| std::iter::repeat_n(self.as_channel(node), share)).collect())
    }

    /// Returns the weight that `node` asks of a load balancer, in percent; 100 if it has no such endpoint.
    async fn weight(&self, node: &Node) -> Result<u64, Failure> {
        let (status, text) = self.monitor(node, "/health/weight").await?;
        let weight = if status == 404 { Some(100) } else { text.split_once('%').and_then(|(n, _)| n.parse().ok()) };
        weight.ok_or_else(|| Failure::check(format!("{} reports no weight: {status} {text}", node.name())))
    }

    /// Returns the status and the text of a response of the metrics listener of `node`.
    pub(super) async fn monitor(&self, node: &Node, path: &str) -> Result<(u16, String), Failure> {
        let token = self.cluster.credential(node.province_id(), "dev-operator");
        let request = async {
            let client = mpss_routing::http::client_builder().build()?;
            let response = client.get(format!("http://{}{path}", node.metrics)).bearer_auth(token).send().await?;
            Ok((response.status().as_u16(), response.text().await?))
        };
        request.await.map_err(|error: reqwest::Error| Failure::check(format!("{} {path}: {error}", node.name())))
    }
}

/// Divides `connections` in proportion to `weights`.
fn shares(weights: &[u64], connections: u32) -> Vec<usize> {
    let total = weights.iter().sum::<u64>().max(1);
    let mut sum = 0_u64;
    let mut assigned = 0_usize;
    let share = |weight: &u64| {
        sum += weight;
        let until = usize::try_from(u64::from(connections) * sum / total).unwrap_or_default();
        until - std::mem::replace(&mut assigned, until)
    };
    weights.iter().map(share).collect()
}

/// Returns the lines of a node's configuration that select SMPP at `address`, and the line that selects the HTTP gateway.
fn sms_settings(cluster: &Cluster, node: &Node, address: &str) -> ([String; 2], String) {
    let system_id = smpp_system_id(node.province_id());
    let smpp = [format!("smpp.address = \"{address}\""), format!("smpp.system_id = {system_id:?}")];
    (smpp, format!("outbox.sms_url = \"{}/messages\"", cluster.sms_url()))
}

/// Returns the resource usage of a node's process.
pub(super) fn usage_of(node: &Node) -> ProcessUsage {
    node.process.pid().map(|pid| ProcessUsage::of(pid).unwrap_or_default()).unwrap_or_default()
}

/// Returns the base URL of a node's benchmark endpoint.
pub(super) fn bench_url(node: &Node) -> String {
    format!("http://{}", super::proposer::address(node.metrics))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_are_divided_by_weight_without_a_remainder() {
        assert_eq!(shares(&[10, 100, 100], 512), [24, 244, 244]);
        assert_eq!(shares(&[1, 0, 1], 5), [2, 0, 3]);
    }
}
