//! Business statistics across leader failures and midnight, on every replica and for the nation.

use std::process::Command;

use futures::StreamExt;
use mpss_client::{StatisticsResponse, endpoints, expect_fen};
use mpss_domain::LogTime;
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::{Harness, NewProduct};
use mpss_tests::poll::until;
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::{Node, Plan, UNLIMITED_SUBSCRIBERS};
use mpss_tests::{binary, number_table};

use crate::init::printed;

/// 2026-11-23T12:00:00+08:00. Every group must form on this day, however long that takes, or it has no day to check.
const NOON: LogTime = LogTime(1_795_406_400_000);
/// 2026-11-23T23:59:50+08:00. The test holds wherever midnight falls among its steps.
const BEFORE_MIDNIGHT: LogTime = LogTime(1_795_449_590_000);
const PRICE: i64 = 3;

async fn figures(harness: Harness<'_>, urls: &[String], area: &str) -> Result<StatisticsResponse, String> {
    let query = [("rows", "serving"), ("columns", "result"), ("from", "2026-11-23"), ("area", area)];
    harness.client.call(urls, &endpoints::statistics(&query)).await.map_err(|error| error.to_string())
}

/// Waits until `province` has ended the first day and has counted `purchases`, and returns its figures.
async fn settled(harness: Harness<'_>, province: &str, purchases: u64) -> StatisticsResponse {
    until("every purchase is counted", TIMEOUT, async || {
        let found = figures(harness, &harness.cluster.urls(province), "province").await?;
        // The client repeats a purchase that a busy SP has rejected.
        let ended = found.cells.iter().filter(|cell| cell.keys[1] != "sp_busy");
        let count: u64 = ended.map(|cell| cell.figures.orders + cell.figures.rejected).sum();
        if count == purchases && !found.checks.is_empty() { Ok(found) } else { Err(format!("{found:?}")) }
    })
    .await
}

/// Runs `mpss data rebuild-statistics`, and returns the digest of all figures.
fn rebuild(harness: Harness<'_>, node: &Node) -> String {
    let mut command = Command::new(binary::mpss());
    command.args(["data", "rebuild-statistics"]).arg(format!("--url=https://{}", node.operator));
    command.env("MPSS_TOKEN", harness.cluster.credential(node.province_id(), "dev-operator"));
    let output = command.env("MPSS_CA", harness.cluster.root_certificate()).output().expect("mpss starts");
    let text = printed(&output);
    assert!(output.status.success(), "{text}");
    text.lines().find_map(|line| line.strip_prefix("all figures: ")).expect("a digest").to_owned()
}

/// Restarts all nodes with their clocks advanced to `at`.
async fn restart_at(harness: Harness<'_>, at: LogTime) {
    let nodes = harness.cluster.nodes();
    nodes.iter().for_each(|node| node.kill());
    let clocks = &harness.cluster.clocks;
    clocks.advance(None, at).expect("the clocks are saved");
    for node in nodes {
        node.process.set_clock_offset(clocks.of(node.province_id()).ahead_ms());
        node.process.start();
    }
    harness.cluster.all_ready().await;
}

fn statistics_survive_leader_kills(purchases: u64) {
    let plan = plan(&["44", "51"], 1).replicas("44", 3).set(UNLIMITED_SUBSCRIBERS);
    with_cluster(Plan { starts_at: Some(NOON), ..plan }, async |harness| {
        restart_at(harness, BEFORE_MIDNIGHT).await;
        let buyers = number_table::subscribers_of("44", 8, &mut SeededRng::new(1));
        for buyer in &buyers {
            harness.open_with("44", buyer, 100_000).await;
        }
        let mut products = Vec::new();
        for (province, scope) in [("44", "local"), ("00", "national")] {
            let sp = harness.admit_sp(province, &format!("shop-{province}")).await;
            products.push(harness.publish(province, &NewProduct::new(&sp, "tea", scope, PRICE)).await);
        }
        let buy = async |province, product, turn: u64| {
            let (key, buyer) = (format!("purchase-{province}-{turn}"), &buyers[turn as usize % buyers.len()]);
            harness.buy(province, &key, buyer, product).await.expect("a response")
        };
        assert!(buy("00", &products[1], 0).await.is_success());
        let national = settled(harness, "00", 1).await;

        let trade = async |turn| {
            if turn == purchases / 3 || turn == purchases * 2 / 3 {
                let leader = harness.cluster.leader("44").await;
                leader.kill();
                leader.process.start();
                harness.cluster.ready(&leader).await;
            }
            buy("44", &products[0], turn).await;
        };
        futures::stream::iter(0..purchases).for_each_concurrent(16, trade).await;
        let province = settled(harness, "44", purchases).await;
        assert!(
            province.checks.iter().all(|check| check.equal) && province.total.orders > purchases / 2,
            "{province:?}"
        );
        assert_eq!(expect_fen(&province.total.amount.to_string()), province.total.orders as i64 * PRICE);

        let mut digests = Vec::new();
        for node in harness.cluster.nodes_of("44") {
            let before = until("the node has read its journal", TIMEOUT, async || {
                let status = harness.client.call(&[node.url()], &endpoints::statistics_status()).await;
                status.map_err(|error| error.to_string())?.digest.ok_or_else(|| "no digest".to_owned())
            });
            digests.extend([before.await, rebuild(harness, &node)]);
            assert_eq!(figures(harness, &[node.url()], "province").await.as_ref(), Ok(&province));
        }
        assert!(digests.iter().all(|digest| *digest == digests[0]), "{digests:?}");

        let away = figures(harness, &harness.cluster.urls("44"), "away").await.expect("the figures");
        assert_eq!((&away.row_totals[0].keys[0][..], &away.total.amount), ("00", &national.total.amount));
        let platform = harness.cluster.urls("00");
        let nation = figures(harness, &platform, "nation").await.expect("the figures");
        assert_eq!((nation.cells, nation.missing_provinces), ([national.cells, province.cells].concat(), vec![]));
        harness.cluster.nodes_of("51")[0].kill();
        assert_eq!(
            figures(harness, &platform, "nation").await.expect("the figures").missing_provinces,
            ["51".parse().expect("a province")]
        );
    });
}

#[test]
fn statistics_are_equal_on_all_replicas_after_leader_kills() {
    statistics_survive_leader_kills(1_200);
}

#[test]
#[ignore = "full tier: 100 000 purchases"]
fn statistics_of_many_purchases_are_equal_on_all_replicas_after_leader_kills() {
    statistics_survive_leader_kills(100_000);
}
