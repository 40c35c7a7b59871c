//! Service levels across the loss of the leader and a stop of the whole province.

use mpss_client::{ServiceLevelsResponse, endpoints};
use mpss_domain::LogTime;
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::{Harness, NewProduct};
use mpss_tests::number_table;
use mpss_tests::poll::until;
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::{Plan, UNLIMITED_SUBSCRIBERS};

/// 2026-11-23T12:00:00+08:00.
const NOON: LogTime = LogTime(1_795_406_400_000);
const PURCHASES: u64 = 12;

/// Waits until the report counts every delivery once and lacks `missing` replicas, and returns it.
async fn report(harness: Harness<'_>, missing: usize) -> ServiceLevelsResponse {
    until("every delivery is counted", TIMEOUT, async || {
        let found = harness.client.call(&harness.cluster.urls("44"), &endpoints::service_levels("2026-11")).await;
        let found = found.map_err(|error| error.to_string())?;
        let is_complete = found.indicators[2].total == PURCHASES && found.missing_nodes.len() == missing;
        if is_complete { Ok(found) } else { Err(format!("{found:?}")) }
    })
    .await
}

#[test]
fn report_covers_all_replicas_and_survives_their_restart() {
    let plan = plan(&["44"], 3).set(UNLIMITED_SUBSCRIBERS);
    with_cluster(Plan { starts_at: Some(NOON), ..plan }, async |harness| {
        let buyer = number_table::subscriber_of("44", &mut SeededRng::new(1));
        harness.open_with("44", &buyer, 10_000).await;
        let sp = harness.admit_sp("44", "shop").await;
        let product = harness.publish("44", &NewProduct::new(&sp, "tea", "local", 3)).await;
        for turn in 0..PURCHASES {
            let key = format!("purchase-{turn}");
            assert!(harness.buy("44", &key, &buyer, &product).await.expect("a response").is_success());
        }
        let before = report(harness, 0).await;
        assert!(before.indicators[1].total >= PURCHASES, "{before:?}");

        let leader = harness.cluster.leader("44").await;
        leader.process.terminate();
        leader.process.wait_for_exit(TIMEOUT).await;
        report(harness, 1).await;

        let nodes = harness.cluster.nodes_of("44");
        for node in nodes.iter().filter(|node| node.process.is_running()) {
            node.process.terminate();
            node.process.wait_for_exit(TIMEOUT).await;
        }
        nodes.iter().for_each(|node| node.process.start());
        for node in &nodes {
            harness.cluster.ready(node).await;
        }
        let after = report(harness, 0).await;
        assert_eq!(after.indicators[1], before.indicators[1]);
        assert_eq!(after.measured_from, before.measured_from);
        assert!(after.indicators[0].good < after.indicators[0].total && !after.outages.is_empty(), "{after:?}");
    });
}
