//! Groups whose round trip exceeds their timers.

use std::sync::Arc;
use std::time::Duration;

use mpss_cluster::{Readiness, ReplicaOptions};
use mpss_runtime::memory::Crash;
use tracing::subscriber::NoSubscriber;

use crate::support::memory_group::MemoryGroup;
use crate::support::{admit, propose, quick, tick};

fn default_timers(options: &mut ReplicaOptions) {
    quick(options);
    options.heartbeat = Duration::from_millis(80);
}

#[tokio::test(start_paused = true)]
async fn group_on_slow_links_serves_and_replaces_its_leader() {
    for round_trip_ms in [100, 200, 400, 600] {
        let mut group = MemoryGroup::start_tuned(3, default_timers).await;
        propose(group.replica(1), tick()).await;
        group.network.set_round_trip(Duration::from_millis(round_trip_ms));
        // In an idle group, only heartbeats renew the lease.
        group.replica(1).clock().sleep(Duration::from_secs(20)).await;
        for node in 1..=3 {
            assert_eq!(group.replica(node).readiness().await, Readiness::Ready, "{round_trip_ms} ms");
            group.replica(node).propose(tick()).await.expect("commits");
        }
        let old = group.leader().await;
        group.crash(old, Crash::Kept);
        let new = group.leader().await;
        propose(group.replica(new), admit("after the failover")).await;
        group.start_node(old).await.expect("starts");
        group.replica(old).wait_recovered(Duration::from_secs(60)).await.expect("catches up");
        for node in 1..=3 {
            group.crash(node, Crash::Kept);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn round_trip_above_half_a_heartbeat_logs_a_warning_that_names_the_settings() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let writer = Arc::new(file.reopen().expect("it exists"));
    // While only one subscriber exists, a test on another thread can disable the warning for this one too.
    let _second = tracing::Dispatch::new(NoSubscriber::new());
    let subscriber = tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).with_writer(writer).finish();
    let _logging = tracing::subscriber::set_default(subscriber);
    let group = MemoryGroup::start_tuned(3, default_timers).await;
    propose(group.replica(1), tick()).await;
    for (round_trip_ms, is_slow) in [(30, false), (100, true)] {
        group.network.set_round_trip(Duration::from_millis(round_trip_ms));
        group.replica(1).clock().sleep(Duration::from_secs(10)).await;
        let log = std::fs::read_to_string(file.path()).expect("readable");
        assert_eq!(log.contains("set replication.heartbeat_ms = "), is_slow, "{round_trip_ms} ms: {log}");
        propose(group.replica(1), tick()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn quorum_is_not_confirmed_while_responses_are_too_late() {
    let group = MemoryGroup::start_tuned(3, default_timers).await;
    propose(group.replica(1), tick()).await;
    group.network.set_round_trip(Duration::from_secs(4));
    for node in 1..=3 {
        assert_eq!(group.replica(node).readiness().await, Readiness::NoQuorum);
    }
    group.network.set_round_trip(Duration::ZERO);
    propose(group.replica(1), admit("resumed")).await;
}
