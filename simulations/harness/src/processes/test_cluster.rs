//! A cluster of child processes with production settings, and the panicking helpers of tests around it.

use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

pub use crate::launcher::{Addresses, Ledgers, Mode, Node, Plan, Secret, Simulator};
use crate::launcher::{Cluster, Runner};
use mpss_client::{Client, Request};
use mpss_domain::{LogTime, ProvinceId};
use serde_json::Value;

use super::external::ExternalSystems;
use super::{clock, reaper};

/// The national platform.
pub const NATIONAL: &str = "00";
/// Setting that lifts the rate limit per subscriber, for tests in which a few subscribers send many requests.
pub const UNLIMITED_SUBSCRIBERS: &str = "http.subscriber_requests_per_second = 0";

/// Returns a plan for `provinces` and the national platform with `replicas` nodes each, run by the `mpss` at `binary`.
///
/// The nodes run as in production: with authentication, TLS, signed webhooks, SMPP and eviction to the journal.
///
/// # Panics
/// Panics if a province code is invalid.
#[must_use]
pub fn production_plan(binary: &Path, provinces: &[&str], replicas: u64) -> Plan {
    let codes = provinces.iter().copied().chain([NATIONAL]);
    let provinces: Vec<ProvinceId> = codes.map(|code| code.parse().expect("a province code")).collect();
    let runner = Runner::Processes(vec![binary.display().to_string(), "test-node".to_owned()]);
    let log = std::env::var("MPSS_TEST_LOG").unwrap_or_else(|_| "info,openraft=warn".to_owned());
    let starts_at = Some(LogTime(clock::START_MS.cast_unsigned()));
    Plan { has_smpp: true, starts_at, ..Plan::new(runner, &provinces, replicas) }
        .mode(Mode::Production)
        .shared_machine()
        .set("auth.verifying_channels = \"app\"")
        .set(format!("telemetry.log = {log:?}"))
        .set(format!("sp.webhook_key = {:?}", "5e".repeat(32)))
        // One user of each role does the work of a whole department.
        .set("http.user_requests_per_second = 0")
        // With the defaults, a test would end before a row is evicted or an unconfirmed SMS is resent.
        .set("journal.hot_ms = 2000")
        .set("smpp.receipt_wait_ms = 3000")
}

/// A cluster, and a client that records its requests.
#[derive(Debug)]
pub struct TestCluster {
    cluster: Cluster,
    client: Client,
}

impl TestCluster {
    /// Creates the cluster in `dir` without starting a node. Without `dir` it uses a temporary directory, which is
    /// removed when this process exits unless `MPSS_KEEP` is set.
    ///
    /// # Panics
    /// Panics if the files cannot be written or a simulator does not start.
    #[must_use]
    pub fn create(dir: Option<&Path>, plan: Plan) -> Self {
        let temporary = || {
            let dir = tempfile::Builder::new().prefix("mpss-country-").tempdir().expect("a temporary directory").keep();
            match std::env::var_os("MPSS_KEEP") {
                Some(_) => eprintln!("kept: {}", dir.display()),
                None => reaper::remove_on_exit(&dir),
            }
            dir
        };
        let cluster = or_panic(Cluster::create(&dir.map_or_else(temporary, Path::to_owned), plan));
        Self { client: cluster.new_client("test").recording(), cluster }
    }

    /// Starts all nodes so that they reach each other by `routes`, and waits until they are ready.
    ///
    /// # Panics
    /// Panics with a node's log if it does not become ready.
    pub async fn start_with(&self, routes: &dyn Fn(&Node, &Node) -> Addresses) {
        or_panic(self.cluster.route(routes));
        or_panic(self.cluster.start(|_, _| {}).await);
    }

    /// Returns the recording client.
    #[must_use]
    pub const fn client(&self) -> &Client {
        &self.client
    }

    /// Returns the codes of the provinces, the national platform last.
    #[must_use]
    pub fn provinces(&self) -> Vec<String> {
        self.province_ids().iter().map(ToString::to_string).collect()
    }

    /// Returns the webhook URL of a simulated SP.
    #[must_use]
    pub fn webhook_url(&self, sp: &str) -> String {
        format!("{}/sps/{sp}/webhooks", self.sp_url())
    }

    /// Sets how a simulated SP behaves: `accepts`, `refuses`, `silent`, `slow`, `duplicates`, `garbage`.
    ///
    /// # Panics
    /// Panics if the simulator rejects it.
    pub async fn set_sp_behaviour(&self, sp: &str, behaviour: Value) {
        or_panic(self.client.call(&[self.sp_url()], &Request::put(format!("/simulator/sps/{sp}"), behaviour)).await);
    }

    /// Returns what a simulated SP did for one order; null if it has not received it.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn sp_record(&self, sp: &str, order: &str) -> Value {
        or_panic(self.client.get(&[self.sp_url()], &format!("/simulator/sps/{sp}/orders/{order}")).await).body
    }

    /// Returns the SMS that the simulated SMSC has delivered to one number.
    ///
    /// # Panics
    /// Panics if the simulator does not respond.
    pub async fn sms_of(&self, msisdn: &str) -> Value {
        or_panic(self.client.get(&[self.sms_url()], &format!("/simulator/sms/{msisdn}")).await).body
    }

    /// Returns the simulated systems that hold subscribers' money. They run if [`Plan::has_rails`] is set.
    #[must_use]
    pub const fn external(&self) -> ExternalSystems<'_> {
        ExternalSystems(&self.cluster)
    }

    /// Waits until every started node is ready.
    ///
    /// # Panics
    /// Panics if one exits or does not become ready.
    pub async fn all_ready(&self) {
        for node in self.nodes().iter().filter(|node| node.process.pid().is_some()) {
            self.ready(node).await;
        }
    }

    /// Waits until a node is ready.
    ///
    /// # Panics
    /// Panics if it exits or does not become ready.
    pub async fn ready(&self, node: &Node) {
        or_panic(self.cluster.ready(node).await);
    }

    /// Waits until a province has a leader and returns it.
    ///
    /// # Panics
    /// Panics if it gets none.
    pub async fn leader(&self, province: &str) -> Arc<Node> {
        or_panic(self.try_leader(province).await)
    }

    /// Like [`TestCluster::leader`], but does not panic.
    ///
    /// # Errors
    /// Fails if the province gets no leader.
    pub async fn try_leader(&self, province: &str) -> Result<Arc<Node>, String> {
        self.cluster.leader(province).await.map_err(|failure| failure.message)
    }

    /// Returns a node that is not the leader.
    ///
    /// # Panics
    /// Panics if there is none.
    pub async fn follower(&self, province: &str) -> Arc<Node> {
        let leader = self.leader(province).await;
        let follower = self.nodes_of(province).into_iter().find(|node| node.number != leader.number);
        follower.expect("the province has more than one replica")
    }

    /// Returns the end of each node's log.
    #[must_use]
    pub fn logs(&self) -> String {
        self.nodes().iter().map(|node| node.process.log_tail()).collect()
    }
}

impl Deref for TestCluster {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

fn or_panic<T>(result: Result<T, impl std::fmt::Display>) -> T {
    result.unwrap_or_else(|error| panic!("{error}"))
}
