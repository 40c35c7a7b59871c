//! Kills leaders and followers under load. No acknowledged request is lost or applied twice, the ledgers balance,
//! clearing nets to zero, and every order becomes final.
//!
//! `MPSS_TEST_SEED` selects other random choices. Failover time is measured by `mpss-chaos`, not here.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use mpss_client::Client;
use mpss_tests::fixture::{LOST_PAYMENT_TIMEOUT_MS, TIMEOUT, plan, with_cluster};
use mpss_tests::harness::{Harness, Job, Kind, NewProduct, purchase};
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::NATIONAL;
use mpss_tests::{deliveries, number_table, poll, reconcile, rolling};

/// The workers run until at least this many orders were acknowledged.
const ORDERS_MIN: usize = 100;
const WORKERS: usize = 12;
const SUBSCRIBERS_PER_PROVINCE: usize = 12;
const FIRST_BALANCE: i64 = 500_000;
/// Minimum interval between a worker's operations, since the same machine runs all nodes.
const WORKER_INTERVAL: Duration = Duration::from_millis(40);

/// Product and buyers.
struct Market {
    provinces: &'static [&'static str],
    subscribers: BTreeMap<String, Vec<String>>,
    local: BTreeMap<String, String>,
    roaming: BTreeMap<String, String>,
    national: String,
    refused_by_sp: BTreeMap<String, String>,
}

async fn set_up(harness: Harness<'_>, provinces: &'static [&'static str], seeded: &mut SeededRng) -> Market {
    let mut market = Market {
        provinces,
        subscribers: BTreeMap::new(),
        local: BTreeMap::new(),
        roaming: BTreeMap::new(),
        national: String::new(),
        refused_by_sp: BTreeMap::new(),
    };
    for &province in provinces {
        let sp = harness.admit_sp(province, &format!("sp-{province}")).await;
        let refusing = format!("refusing-{province}");
        harness.cluster.set_sp_behaviour(&refusing, serde_json::json!({"mode": "refuses"})).await;
        let refusing = harness.admit_sp(province, &refusing).await;
        let publish = async |sp: &str, scope: &str, price: i64| {
            harness.publish(province, &NewProduct::new(sp, &format!("{scope} {price}"), scope, price)).await
        };
        market.local.insert(province.into(), publish(&sp, "local", 123).await);
        market.roaming.insert(province.into(), publish(&sp, "roaming", 256).await);
        market.refused_by_sp.insert(province.into(), publish(&refusing, "local", 77).await);
        let numbers = number_table::subscribers_of(province, SUBSCRIBERS_PER_PROVINCE, seeded);
        for number in &numbers {
            harness.open_with(province, number, FIRST_BALANCE).await;
        }
        market.subscribers.insert(province.into(), numbers);
    }
    let sp = harness.admit_sp(NATIONAL, "sp-00").await;
    market.national = harness.publish(NATIONAL, &NewProduct::new(&sp, "national", "national", 199)).await;
    market
}

/// Runs random operations until `stop` is set.
async fn work(
    harness: Harness<'_>,
    market: &Market,
    mut seeded: SeededRng,
    number: usize,
    stop: &AtomicBool,
    done: &AtomicU64,
) {
    let mut pace = poll::ticker(WORKER_INTERVAL);
    for turn in 0_u64.. {
        if stop.load(Ordering::Relaxed) {
            return;
        }
        let key = format!("w{number}-{turn}");
        let home = *seeded.pick(market.provinces);
        let buyer = seeded.pick(&market.subscribers[home]).clone();
        // Unknown outcomes are recorded and resolved at the end.
        let _ = match seeded.below(20) {
            0..8 => harness.buy(home, &key, &buyer, &market.local[home]).await.map(drop),
            8..11 => {
                let visited =
                    *seeded.pick(&market.provinces.iter().copied().filter(|p| *p != home).collect::<Vec<_>>());
                let request = purchase(&key, &buyer, &market.roaming[visited], Some(visited));
                harness.run(visited, Job { request, kind: Kind::Purchase { sp_accepts: true } }).await.map(drop)
            }
            11..14 => harness.buy(NATIONAL, &key, &buyer, &market.national).await.map(drop),
            14 => {
                let request = purchase(&key, &buyer, &market.refused_by_sp[home], None);
                harness.run(home, Job { request, kind: Kind::Purchase { sp_accepts: false } }).await.map(drop)
            }
            15..17 => {
                let payee = seeded.pick(&market.subscribers[*seeded.clone().pick(market.provinces)]).clone();
                let amount = 1 + i64::try_from(seeded.below(500)).expect("small");
                harness.transfer(home, &key, (&buyer, &payee), amount).await.map(drop)
            }
            17 => match some_order(harness, &mut seeded) {
                Some((serving, order, amount)) => {
                    let part = 1 + i64::try_from(seeded.below(amount.unsigned_abs())).expect("an amount");
                    harness.refund(&serving, &key, &order, part).await.map(drop)
                }
                None => Ok(()),
            },
            18 => match some_order(harness, &mut seeded) {
                Some((serving, order, _)) => harness.reverse(&serving, &key, &order).await.map(drop),
                None => Ok(()),
            },
            _ => {
                // The same request at several nodes at once is one purchase.
                let request = purchase(&key, &buyer, &market.local[home], None);
                let sent = harness.cluster.urls(home).into_iter().map(|url| {
                    let (request, home) = (request.clone(), home.to_owned());
                    async move {
                        let response = harness.client.send_within(&[url], &request, Duration::from_secs(5)).await;
                        let job = Job { request, kind: Kind::Purchase { sp_accepts: true } };
                        match response {
                            Ok(response) => harness.record.add(&home, &job.kind, &response),
                            Err(_) => harness.record.rows().unknown.push((home, job)),
                        }
                    }
                });
                futures::future::join_all(sent).await;
                Ok(())
            }
        };
        done.fetch_add(1, Ordering::Relaxed);
        pace.tick().await;
    }
}

/// Returns the province, id and amount of a random paid order.
fn some_order(harness: Harness<'_>, seeded: &mut SeededRng) -> Option<(String, String, i64)> {
    let rows = harness.record.rows();
    let orders: Vec<_> = rows.orders.iter().filter(|(_, order)| order.paid && order.sp_accepts).collect();
    if orders.is_empty() {
        return None;
    }
    let (id, order) = orders[seeded.index(orders.len())];
    Some((order.serving.clone(), id.clone(), order.amount))
}

/// Kills and restarts `kills` nodes, leaders and followers of all groups in turn.
async fn kill(harness: Harness<'_>, market: &Market, kills: usize, mut seeded: SeededRng, done: &AtomicU64) {
    const ACTIONS_BETWEEN: u64 = 60;
    let groups = harness.cluster.provinces();
    for (kill, province) in groups.iter().rev().cycle().take(kills).enumerate() {
        // Three leaders for one follower, shifted each round so that every group loses both.
        let is_leader = (kill + kill / groups.len()) % 4 != 1;
        let node =
            if is_leader { harness.cluster.leader(province).await } else { harness.cluster.follower(province).await };
        node.process.kill();
        eprintln!("kill {kill}: {} {}", if is_leader { "leader" } else { "follower" }, node.name());
        // The remaining two nodes must accept a purchase.
        let (home, product) = match province.as_str() {
            NATIONAL => (market.provinces[0], &market.national),
            home => (home, &market.local[home]),
        };
        let buyer = seeded.pick(&market.subscribers[home]);
        let response =
            harness.buy(province, &format!("probe-{kill}"), buyer, product).await.expect("the group recovers");
        assert!(response.is_success(), "{} {}", response.status, response.body);
        if seeded.one_in(2) {
            actions(done, ACTIONS_BETWEEN).await;
        }
        node.process.start();
        harness.cluster.ready(&node).await;
        actions(done, ACTIONS_BETWEEN).await;
    }
}

/// Waits until the workers have completed `more` operations.
async fn actions(done: &AtomicU64, more: u64) {
    let from = done.load(Ordering::Relaxed);
    poll::until("the workers make progress", TIMEOUT, async || {
        let is = done.load(Ordering::Relaxed) - from;
        if is >= more { Ok(()) } else { Err(format!("{is} of {more} actions")) }
    })
    .await;
}

async fn kill_under_load(harness: Harness<'_>, provinces: &'static [&'static str], kills: usize) {
    let cluster = harness.cluster;
    let mut seeded = SeededRng::from_environment();
    let market = set_up(harness, provinces, &mut seeded).await;
    for province in cluster.provinces() {
        harness.set_payment_timeout(&province, LOST_PAYMENT_TIMEOUT_MS).await;
    }

    let (stop, done) = (AtomicBool::new(false), AtomicU64::new(0));
    let clients: Vec<Client> = (0..WORKERS).map(|_| cluster.client().clone()).collect();
    let working = clients.iter().enumerate().map(|(number, client)| {
        work(harness.with(client), &market, seeded.fork(&format!("worker {number}")), number, &stop, &done)
    });
    let working = futures::future::join_all(working);
    let killing = async {
        kill(harness, &market, kills, seeded.fork("kills"), &done).await;
        while harness.record.rows().orders.len() < ORDERS_MIN {
            rolling::wait_for_purchases(harness, 1).await;
        }
        stop.store(true, Ordering::Relaxed);
    };
    let started = Instant::now();
    tokio::join!(working, killing);
    let (actions, took) = (done.load(Ordering::Relaxed), started.elapsed());
    eprintln!("{kills} kills, {actions} actions, {} attempts in {took:?}", cluster.client().attempts().count());

    cluster.all_ready().await;
    let findings = reconcile::check(harness).await;
    eprintln!("{findings:?}");
    let mut violations = Vec::new();
    for serving in provinces.iter().copied().chain([NATIONAL]) {
        violations.extend(deliveries::delivery_violations(harness, &format!("sp-{serving}"), serving).await);
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
    assert_eq!(findings.replicas, cluster.nodes().len());
}

fn run(provinces: &'static [&'static str], kills: usize) {
    let plan = plan(provinces, 3).replicas(NATIONAL, 3);
    with_cluster(plan, async |harness| kill_under_load(harness, provinces, kills).await);
}

#[test]
fn nothing_acknowledged_is_lost_when_nodes_are_killed() {
    run(&["44", "51"], 4);
}

#[test]
#[ignore = "full tier: twelve nodes and 16 kills, or as many as MPSS_CHAOS_KILLS says"]
fn nothing_acknowledged_is_lost_when_many_nodes_are_killed() {
    let kills = std::env::var("MPSS_CHAOS_KILLS").map_or(16, |text| text.parse().expect("a number of kills"));
    run(&["11", "44", "51"], kills);
}
