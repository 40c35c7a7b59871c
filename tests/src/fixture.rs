//! Per-test fixtures: a private cluster, and a directory that is kept when the test fails.

use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::FutureExt;

use crate::binary;
use crate::harness::{Harness, Record};
use crate::test_cluster::{NATIONAL, Plan, TestCluster, production_plan};

/// Timeout for an event that must happen. It detects a hang and says nothing about speed.
pub const TIMEOUT: Duration = Duration::from_secs(120);
/// Payment timeout of a test cluster, in ms. With the default of 30 s a busy machine reverses orders.
pub const PAYMENT_TIMEOUT_MS: u64 = 600_000;
/// Payment timeout while nodes are killed, in ms. A payment request that is lost between two provinces is not sent
/// again, so only the timeout ends its order. A test that uses this value must accept a reversal of any unpaid order.
pub const LOST_PAYMENT_TIMEOUT_MS: u64 = 10_000;

/// Returns a [production plan](production_plan) with `replicas` nodes in each of `provinces` and one national node.
///
/// Timeouts are long, so that a busy machine changes no outcome. A test of a timeout overrides that setting.
#[must_use]
pub fn plan(provinces: &[&str], replicas: u64) -> Plan {
    production_plan(binary::mpss(), provinces, replicas)
        .replicas(NATIONAL, 1)
        .set("http.header_timeout_ms = 15000")
        .set("replication.propose_timeout_ms = 12000")
        .set("replication.heartbeat_ms = 400")
        .set("replication.election_min_ms = 1500")
        .set("replication.election_max_ms = 2500")
        // Slow responses must not open the circuit breaker, which reverses new orders for that province.
        .set("dispatch.circuit_failures = 1000")
        // Segments are preallocated; the default is 64 MiB.
        .set("replication.segment_bytes = 1048576")
}

/// Starts a cluster, runs `test` against it, and stops it.
///
/// # Panics
/// When the cluster does not start or `test` panics. The end of each node's log is printed and all files are kept.
pub fn with_cluster(plan: Plan, test: impl AsyncFnOnce(Harness<'_>)) {
    let directory = TestDir::create();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let cluster = TestCluster::create(Some(directory.path()), plan);
    let record = Record::default();
    let run = Box::pin(async {
        cluster.start_with(&|_, node| node.addresses()).await;
        let harness = Harness::new(&cluster, &record);
        prepare(harness).await;
        test(harness).await;
    });
    if let Err(panic) = runtime.block_on(AssertUnwindSafe(run).catch_unwind()) {
        eprintln!("{}", cluster.logs());
        std::panic::resume_unwind(panic);
    }
}

/// Waits until each leader has raised the state version as far as it can, then sets [`PAYMENT_TIMEOUT_MS`].
pub async fn prepare(harness: Harness<'_>) {
    for province in harness.cluster.provinces() {
        harness.set_payment_timeout(&province, PAYMENT_TIMEOUT_MS).await;
    }
}

/// A temporary directory that is removed on drop, unless the test is failing or `MPSS_KEEP` is set.
#[derive(Debug)]
pub struct TestDir(PathBuf);

impl TestDir {
    /// Creates the directory and prints its path, so that it can be found even if the test is killed.
    ///
    /// # Panics
    /// When the directory cannot be created.
    #[must_use]
    pub fn create() -> Self {
        let path = tempfile::Builder::new().prefix("mpss-test-").tempdir().expect("a temporary directory").keep();
        eprintln!("logs and data: {}", path.display());
        Self(path)
    }

    /// Returns the directory's path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for TestDir {
    fn drop(&mut self) {
        if std::thread::panicking() || std::env::var_os("MPSS_KEEP").is_some() {
            eprintln!("logs and data are kept in {}", self.0.display());
        } else {
            let _ = std::fs::remove_dir_all(&self.0);
        }
    }
}
