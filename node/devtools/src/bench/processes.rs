//! The province that is measured: one child process of this binary for each replica.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mpss_api_types::Client;
use mpss_domain::ProvinceId;
use mpss_node::telemetry::ProcessUsage;

use crate::command_line::Failure;
use crate::launcher::{Cluster, Mode, Node, Plan, Runner};

/// Timeout for a clean shutdown.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout of one request. Loading a million accounts is one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3_600);

/// The province that is measured.
const PROVINCE: u8 = 44;
/// The home province of visitors.
const NEIGHBOUR: u8 = 51;

/// One province of a running cluster.
pub(super) struct Province {
    pub(super) id: ProvinceId,
    pub(super) cluster: Arc<Cluster>,
    pub(super) nodes: Vec<Arc<Node>>,
    pub(super) caller: Client,
}

impl Province {
    /// Starts three replicas in `dir` and waits until they are ready.
    pub(super) async fn start(dir: &Path) -> Result<Self, Failure> {
        Self::start_of(dir, 3).await
    }

    /// Starts this many replicas.
    pub(super) async fn start_of(dir: &Path, replicas: u64) -> Result<Self, Failure> {
        Self::launch(dir, plan(&[], &[PROVINCE], replicas)?).await
    }

    /// Starts this many replicas with an additional setting.
    pub(super) async fn start_with(dir: &Path, replicas: u64, setting: &str) -> Result<Self, Failure> {
        Self::launch(dir, plan(&[], &[PROVINCE], replicas)?.set(setting)).await
    }

    /// Starts one replica with these settings, inside the command `wrapper`.
    pub(super) async fn start_alone(dir: &Path, wrapper: &[String], settings: &[&str]) -> Result<Self, Failure> {
        Self::launch(dir, settings.iter().copied().fold(plan(wrapper, &[PROVINCE], 1)?, Plan::set)).await
    }

    /// Starts this province and another one, whose subscribers visit it.
    pub(super) async fn start_with_neighbour(dir: &Path, mode: Mode) -> Result<(Self, Self), Failure> {
        let here = Self::launch(dir, plan(&[], &[PROVINCE, NEIGHBOUR], 3)?.mode(mode)).await?;
        let (id, cluster, caller) = (here.cluster.province_ids()[1], here.cluster.clone(), here.caller.clone());
        Ok((here, Self { id, nodes: cluster.nodes_of(id), cluster, caller }))
    }

    async fn launch(dir: &Path, plan: Plan) -> Result<Self, Failure> {
        let cluster = Arc::new(Cluster::create(dir, plan)?);
        cluster.start(|_, _| {}).await?;
        let caller = cluster.new_client(format!("bench-{}", std::process::id())).with_attempt_timeout(REQUEST_TIMEOUT);
        let id = cluster.province_ids()[0];
        Ok(Self { id, nodes: cluster.nodes_of(id), cluster, caller })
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

    /// Returns the addresses of the public API, the leader's first.
    pub(super) async fn urls(&self) -> Result<Vec<SocketAddr>, Failure> {
        let leader = self.leader().await?.number;
        let mut nodes = self.nodes.clone();
        nodes.sort_by_key(|node| node.number != leader);
        Ok(nodes.iter().map(|node| node.public).collect())
    }

    /// Returns the resource usage of each node, then that of this process, which generates the load and runs the
    /// simulators.
    pub(super) fn usage(&self) -> Vec<(String, ProcessUsage)> {
        let nodes = self.nodes.iter().map(|node| (node.name().to_owned(), usage_of(node)));
        nodes.chain([("load".to_owned(), ProcessUsage::of_self().unwrap_or_default())]).collect()
    }
}

/// Returns the resource usage of a node's process.
pub(super) fn usage_of(node: &Node) -> ProcessUsage {
    node.process.pid().map(|pid| ProcessUsage::of(pid).unwrap_or_default()).unwrap_or_default()
}

/// Returns the base URL of a node's benchmark endpoint.
pub(super) fn bench_url(node: &Node) -> String {
    format!("http://{}", node.metrics)
}

fn plan(wrapper: &[String], codes: &[u8], replicas: u64) -> Result<Plan, Failure> {
    let binary = std::env::current_exe().map_err(|error| Failure::start(format!("the path of mpss: {error}")))?;
    let command = wrapper.iter().cloned().chain([binary.display().to_string(), "bench-node".to_owned()]);
    let provinces: Vec<_> = codes.iter().copied().filter_map(ProvinceId::new).collect();
    let plan = Plan::new(Runner::Processes(command.collect()), &provinces, replicas);
    Ok(plan.set("http.subscriber_requests_per_second = 0").set("telemetry.log = \"warn\""))
}
