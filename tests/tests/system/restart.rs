//! Restart and recovery: SIGKILL of all nodes, a rolling restart by SIGTERM, a suspended leader, and replacement of a
//! node with a corrupt log.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mpss_api_types::{Request, endpoints};
use mpss_tests::country::{Ledgers, Node};
use mpss_tests::fixture::{TIMEOUT, plan, with_country};
use mpss_tests::rolling::{self, Shop, bought, open_shop};
use mpss_tests::trade::{Kind, Trade, purchase};
use mpss_tests::{books, patience};
use serde_json::json;

/// Shortest time between two purchases of a buyer.
const PACE: Duration = Duration::from_millis(10);
/// Exit code for a corrupt or unusable data directory; see `mpss --help`.
const COULD_NOT_START: i32 = 3;

/// Returns a product title that appears verbatim in the Raft log.
fn title(name: &str) -> String {
    format!("title-of-{name}")
}

/// Buys concurrently for all buyers, with retries, until `stop` is set.
async fn buy_on(trade: Trade<'_>, shop: &Shop, name: &str, stop: &AtomicBool) {
    let buying = shop.buyers.iter().map(|buyer| async move {
        let mut pace = patience::pace(PACE);
        for turn in 0_u64.. {
            if stop.load(Ordering::Relaxed) {
                return;
            }
            // Unknown outcomes are recorded and resolved at the end.
            let _ = trade.buy("44", &format!("{name}-{buyer}-{turn}"), buyer, &shop.product).await;
            pace.tick().await;
        }
    });
    futures::future::join_all(buying).await;
}

#[test]
fn killing_all_nodes_loses_nothing_acknowledged() {
    with_country(plan(&["44"], 3), async |trade| {
        let country = trade.country;
        let shop = open_shop(trade, "power", &title("power")).await;
        let stop = AtomicBool::new(false);
        let outage = async {
            for _ in 0..2 {
                bought(trade, 100).await;
                let nodes = country.nodes_of("44");
                for node in &nodes {
                    node.process.kill();
                }
                for node in &nodes {
                    node.process.start();
                }
                country.all_ready().await;
            }
            bought(trade, 50).await;
            stop.store(true, Ordering::Relaxed);
        };
        tokio::join!(buy_on(trade, &shop, "power", &stop), outage);
        let findings = books::check(trade).await;
        eprintln!("{findings:?}");
    });
}

#[test]
fn rolling_restart_fails_no_request() {
    with_country(plan(&["44"], 3), async |trade| {
        let country = trade.country;
        let shop = open_shop(trade, "rolling", &title("rolling")).await;
        let stop = AtomicBool::new(false);
        let rolling = async {
            for node in country.nodes_of("44") {
                bought(trade, 40).await;
                let begun = Instant::now();
                node.process.terminate();
                let status = node.process.ended(TIMEOUT).await;
                assert_eq!(status.code(), Some(0), "{} ends cleanly\n{}", node.process.name(), node.process.log_tail());
                let ended = begun.elapsed();
                node.process.start();
                country.ready(&node).await;
                eprintln!("{}: ended after {ended:?}, ready again after {:?}", node.process.name(), begun.elapsed());
            }
            bought(trade, 40).await;
            stop.store(true, Ordering::Relaxed);
        };
        let (failed, ()) = tokio::join!(rolling::buy_with_one_retry(trade, &shop, "rolling", &stop), rolling);
        assert!(failed.is_empty(), "{} failed although they were tried twice:\n{}", failed.len(), failed.join("\n"));
        books::check(trade).await;
    });
}

#[test]
fn resumed_leader_serves_no_stale_read() {
    with_country(plan(&["44"], 3), async |trade| {
        let country = trade.country;
        let shop = open_shop(trade, "frozen", &title("frozen")).await;
        let buyer = &shop.buyers[0];
        let account = trade.record.rows().wallets[buyer].account_id.clone();
        for round in 0..3 {
            let frozen = country.leader("44").await;
            let before = trade.balance("44", &account).await;
            frozen.process.freeze();
            let question = endpoints::account(&account);
            let url = frozen.url();
            let others: Vec<_> = country.urls("44").into_iter().filter(|other| *other != url).collect();
            for turn in 0..5 {
                let ask = purchase(&format!("frozen-{round}-{turn}"), buyer, &shop.product, None);
                let answer = country.client().send_within(&others, &ask, TIMEOUT).await.expect("a response");
                assert!(answer.is_success(), "{}", answer.body);
                trade.record.note("44", &Kind::Purchase { sp_accepts: true }, &answer);
            }
            frozen.process.thaw();
            // Its first read after resuming may fail, but must not be stale.
            match country.client().send_once(&url, &question).await {
                Ok(answer) if answer.is_success() => {
                    assert_eq!(answer.expect_fen("balance"), before - 500, "round {round}: an old balance");
                }
                Ok(answer) => assert!(matches!(answer.status, 503 | 504), "{}", answer.body),
                Err(_) => {}
            }
            country.all_ready().await;
        }
        books::check(trade).await;
    });
}

/// Collects all files below a directory.
fn files(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).expect("a readable directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() { files(&path, found) } else { found.push(path) }
    }
}

/// Flips one bit of the log record that contains `text`, and returns the file name and the offset.
fn damage(data_dir: &Path, text: &str) -> (String, usize) {
    let mut found = Vec::new();
    files(data_dir, &mut found);
    for path in found.iter().filter(|path| path.components().any(|part| part.as_os_str() == "log")) {
        let mut bytes = std::fs::read(path).expect("a readable file");
        if let Some(place) = bytes.windows(text.len()).position(|piece| piece == text.as_bytes()) {
            bytes[place] ^= 0x10;
            std::fs::write(path, bytes).expect("a writable file");
            return (path.file_name().expect("a name").to_string_lossy().into_owned(), place);
        }
    }
    panic!("{text:?} is in none of {found:?}");
}

async fn stop(node: &Node) {
    node.process.terminate();
    assert_eq!(node.process.ended(TIMEOUT).await.code(), Some(0), "{}", node.process.log_tail());
}

#[test]
fn corrupt_log_is_reported_and_replica_is_replaced() {
    with_country(plan(&["44"], 3), async |trade| {
        let country = trade.country;
        let shop = open_shop(trade, "damage", &title("damage")).await;
        trade.buy("44", "before", &shop.buyers[0], &shop.product).await.expect("a response");

        let broken = country.follower("44").await;
        stop(&broken).await;
        let (file, place) = damage(&broken.data_dir, &title("damage"));
        broken.process.start();
        let status = broken.process.ended(TIMEOUT).await;
        let log = broken.process.log();
        assert_eq!(status.code(), Some(COULD_NOT_START), "{}", broken.process.log_tail());
        let line =
            log.lines().rev().find(|line| line.contains(&file)).unwrap_or_else(|| panic!("{file} is not named\n{log}"));
        let named: Vec<usize> = line.split(|c: char| !c.is_ascii_digit()).filter_map(|n| n.parse().ok()).collect();
        // The record starts shortly before its text.
        assert!(named.iter().any(|offset| *offset <= place && place - offset < 4_096), "{place} is not in {line:?}");

        replace(trade, &broken).await;
        trade.buy("44", "after", &shop.buyers[0], &shop.product).await.expect("a response");
        books::check(trade).await;
    });
}

/// Removes a replica permanently and adds one with a new node number.
async fn replace(trade: Trade<'_>, gone: &Arc<Node>) {
    let country = trade.country;
    let number = country.nodes_of("44").iter().map(|node| node.number).max().expect("nodes") + 1;
    country.remove_node(gone);
    let newcomer = country.add_node(gone.province_id(), number).await.expect("the node starts");
    let learner = json!({
        "change": "add_learner", "node": number,
        "raft_address": newcomer.raft.to_string(), "http_url": newcomer.url(),
    });
    trade.must("44", &Request::post("/v1/cluster/members", learner).with_key(format!("learner-{number}"))).await;
    let voters: Vec<_> = country.nodes_of("44").iter().map(|node| node.number).collect();
    let change = json!({ "change": "change_voters", "voters": voters });
    trade.must("44", &Request::post("/v1/cluster/members", change).with_key(format!("voters-{number}"))).await;
    country.ready(&newcomer).await;
    // The new replica has the same state as the others.
    let ledgers = Ledgers::settled(country, TIMEOUT).await;
    assert_eq!((ledgers.violations(), ledgers.replicas), (Vec::new(), 4), "three replicas and the national node");
}
