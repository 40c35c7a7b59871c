//! A drained and a stopped replica, as clients, the topology, the audit log and the nodes' logs show them.

use std::collections::BTreeSet;

use mpss_client::{Topology, TopologyLinkKind, TopologyState, endpoints};
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::Harness;
use mpss_tests::poll;
use mpss_tests::test_cluster::{Node, Plan};

/// Returns a plan of three replicas with the log filter of a production node.
fn three_replicas() -> Plan {
    plan(&["44"], 3).set("telemetry.log = \"info,openraft=error\"")
}

/// Waits until the topology has `node` in `state` with a start time, and returns the topology.
async fn until_state(harness: Harness<'_>, node: u64, state: TopologyState) -> Topology {
    poll::until(&format!("node {node} is {state:?}"), TIMEOUT, async || {
        let body = harness.send_ok("44", &endpoints::topology()).await.body;
        let topology: Topology = serde_json::from_value(body).expect("a topology");
        let is_reached = topology.nodes.iter().any(|one| one.node == node && one.state == state && one.since.is_some());
        if is_reached { Ok(topology) } else { Err(format!("{topology:?}")) }
    })
    .await
}

/// Waits until `node` has logged `text` after its first `start` lines. Returns the lines from there on.
async fn until_logged(node: &Node, start: usize, text: &str) -> Vec<String> {
    poll::until(text, TIMEOUT, async || {
        let lines: Vec<String> = node.process.log().lines().skip(start).map(str::to_owned).collect();
        if lines.iter().any(|line| line.contains(text)) { Ok(lines) } else { Err(node.process.log_tail()) }
    })
    .await
}

/// Asserts that no two lines are equal apart from their times.
fn assert_no_repetition(lines: &[String]) {
    let mut seen = BTreeSet::new();
    for (_, message) in lines.iter().filter_map(|line| line.split_once(' ')) {
        assert!(seen.insert(message), "{message} is repeated:\n{}", lines.join("\n"));
    }
}

#[test]
fn drained_and_stopped_replicas_are_shown_audited_and_logged_once() {
    with_cluster(three_replicas().set("http.drain_grace_ms = 0"), async |harness| {
        let cluster = harness.cluster;
        let drained = cluster.leader("44").await;
        let (url, catalogue) = (drained.url(), endpoints::catalogue("13300041100"));
        let start = drained.process.log().lines().count();
        let drain = endpoints::set_drained(drained.number, true).with_key("drain".to_owned());
        // A replica that is briefly not ready causes a refusal.
        poll::until("the leader is drained", TIMEOUT, async || {
            let response = harness.send("44", &drain).await.expect("a response");
            if response.is_success() { Ok(()) } else { Err(response.to_string()) }
        })
        .await;
        let leader = cluster.leader("44").await;
        assert_ne!(leader.number, drained.number);
        let readiness = harness.client.send_once(&url, &endpoints::readiness()).await.expect("a response");
        let refused = harness.client.send_once(&url, &catalogue).await.expect("a response");
        for response in [readiness, refused] {
            assert!(response.status == 503 && response.header("retry-after").is_some(), "{response}");
            assert!(response.body.to_string().contains("draining"), "{response}");
            assert_eq!(response.header("connection"), Some("close"), "{response}");
        }
        let lines = until_logged(&drained, start, "the group was changed").await;
        assert!(!lines.iter().any(|line| line.contains("status=503")), "{lines:#?}");
        until_state(harness, drained.number, TopologyState::Draining).await;
        let second = harness.send("44", &endpoints::set_drained(leader.number, true)).await.expect("a response");
        assert_eq!(second.status, 422, "one serving voter of three is no majority: {second}");
        let reason = format!("node {} is not (this node is draining", drained.number);
        assert!(second.body.to_string().contains(&reason), "{second}");
        let back = harness.send("44", &endpoints::transfer_leadership(drained.number)).await.expect("a response");
        assert!(back.status == 422 && back.body.to_string().contains("undrain it first"), "{back}");

        harness.send_ok("44", &endpoints::set_drained(drained.number, false)).await;
        // The repeated request must not drain the node again.
        harness.send_ok("44", &drain).await;
        cluster.all_ready().await;
        let served = harness.client.send_once(&url, &catalogue).await.expect("a response");
        assert!(!served.body.to_string().contains("draining"), "{served}");

        let (stopped, start) = (drained, leader.process.log().lines().count());
        stopped.process.kill();
        let topology = until_state(harness, stopped.number, TopologyState::Down).await;
        let sites: Vec<_> = topology.sites.iter().map(|site| (site.nodes.len(), site.state)).collect();
        assert_eq!(sites, [(3, TopologyState::Degraded)]);
        assert!(topology.links.iter().any(|link| link.kind == TopologyLinkKind::Province), "{topology:?}");
        until_logged(&leader, start, "a replica is unreachable").await;
        stopped.process.start();
        assert_no_repetition(&until_logged(&leader, start, "a replica is reachable again").await);
        until_state(harness, stopped.number, TopologyState::Up).await;

        let audit = harness.send_ok("44", &endpoints::audit_records(0, None)).await.body;
        let records = audit["lines"].as_array().expect("lines");
        for expected in [
            format!("\"drain {}\"", stopped.number),
            format!("\"undrain {}\"", stopped.number),
            format!("\"action\":\"node.leader\",\"actor\":\"node:{}\"", leader.number),
        ] {
            let is_audited = records.iter().any(|record| record.as_str().is_some_and(|text| text.contains(&expected)));
            assert!(is_audited, "{expected} is not in {audit}");
        }
    });
}

#[test]
#[ignore = "full tier: waits for an alarm, so that the leader steps down several times"]
fn leader_without_a_majority_logs_that_once() {
    with_cluster(three_replicas().set("alarms.interval_ms = 15000"), async |harness| {
        let leader = harness.cluster.leader("44").await;
        let start = leader.process.log().lines().count();
        for follower in harness.cluster.nodes_of("44").iter().filter(|node| node.number != leader.number) {
            follower.process.kill();
        }
        let lines = until_logged(&leader, start, "alarm=no_leader").await;
        assert_eq!(lines.iter().filter(|line| line.contains("no majority responds")).count(), 1, "{lines:#?}");
    });
}
