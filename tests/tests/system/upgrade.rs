//! A rolling upgrade under load. The test-only state version stands for the next release: one node after the other is
//! restarted with it, and the group raises its version after the last one.

use std::sync::atomic::{AtomicBool, Ordering};

use mpss_api_types::Request;
use mpss_tests::country::Node;
use mpss_tests::fixture::{TIMEOUT, plan, with_country};
use mpss_tests::rolling::{self, bought, open_shop};
use mpss_tests::trade::Trade;
use mpss_tests::{books, patience};
use serde_json::Value;

/// State version that this binary raises a group to.
const NEWEST: u64 = mpss_domain::StateVersion::NEWEST.0 as u64;
const UPGRADED: &str = "replication.state_version_max = 2";
/// Exit codes for an unusable data directory and for a replica that must stop; see `mpss --help`.
const COULD_NOT_GO_ON: [i32; 2] = [3, 4];

/// Returns the group status as the node itself reports it.
async fn group_at(trade: Trade<'_>, node: &Node) -> Result<Value, String> {
    let ask = Request::get("/v1/cluster").header("mpss-to-leader", "1");
    let answer = trade.country.client().send_once(&node.url(), &ask).await?;
    if answer.is_success() { Ok(answer.body) } else { Err(format!("{} {}", answer.status, answer.body)) }
}

/// Returns the active state version at a node.
async fn version_at(trade: Trade<'_>, node: &Node) -> Result<u64, String> {
    group_at(trade, node).await?["state_version"].as_u64().ok_or_else(|| "no state_version".to_owned())
}

async fn stop(node: &Node) {
    node.process.terminate();
    let status = node.process.ended(TIMEOUT).await;
    assert_eq!(status.code(), Some(0), "{} ends cleanly\n{}", node.process.name(), node.process.log_tail());
}

#[test]
fn rolling_upgrade_raises_version_and_fails_no_request() {
    with_country(plan(&["44"], 3), async |trade| {
        let country = trade.country;
        let shop = open_shop(trade, "upgrade", "title-of-upgrade").await;
        let stop_buying = AtomicBool::new(false);
        let upgrade = async {
            let nodes = country.nodes_of("44");
            for node in &nodes {
                bought(trade, 40).await;
                for other in &nodes {
                    let version = version_at(trade, other).await.expect("it runs");
                    assert_eq!(version, 1, "{} before the last is upgraded", other.process.name());
                }
                stop(node).await;
                node.add_setting(UPGRADED);
                node.process.start();
                country.ready(node).await;
            }
            for node in &nodes {
                patience::until(&format!("{} is at version {NEWEST}", node.process.name()), TIMEOUT, async || {
                    let version = version_at(trade, node).await?;
                    if version == NEWEST { Ok(()) } else { Err(format!("it is at {version}")) }
                })
                .await;
            }
            bought(trade, 40).await;
            stop_buying.store(true, Ordering::Relaxed);
        };
        let (failed, ()) = tokio::join!(rolling::buy_with_one_retry(trade, &shop, "upgrade", &stop_buying), upgrade);
        assert!(failed.is_empty(), "{} failed although they were tried twice:\n{}", failed.len(), failed.join("\n"));
        let findings = books::check(trade).await;
        eprintln!("{findings:?}");

        // The cluster status shows the supported versions.
        let leader = country.leader("44").await;
        let group = group_at(trade, &leader).await.expect("it leads");
        for replica in group["replicas"].as_array().expect("a list") {
            let executes = (replica["oldest_state_version"].as_u64(), replica["newest_state_version"].as_u64());
            assert_eq!(executes, (Some(1), Some(NEWEST)), "{group}");
        }

        // A downgraded node exits with an explanation, and the others continue without it.
        let back = country.follower("44").await;
        stop(&back).await;
        back.remove_setting(UPGRADED);
        back.process.start();
        let status = back.process.ended(TIMEOUT).await;
        let log = back.process.log();
        assert!(
            status.code().is_some_and(|code| COULD_NOT_GO_ON.contains(&code)),
            "{status}\n{}",
            back.process.log_tail()
        );
        let why = format!("this replica supports state versions 1 to 1; the log asks for {NEWEST} at entry");
        assert!(log.contains(&why), "{}", back.process.log_tail());
        trade.buy("44", "after", &shop.buyers[0], &shop.product).await.expect("a response");
        back.add_setting(UPGRADED);
        back.process.start();
        country.ready(&back).await;
        books::check(trade).await;
    });
}
