//! The leader of a province is killed during a stream of purchases. Buyers retry until they get a response; afterwards
//! every acknowledged purchase exists exactly once.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use futures::stream::{FuturesUnordered, StreamExt};
use mpss_client::{Client, OrderResponse, Request, Response, endpoints};
use tokio::sync::watch;

use super::demo_products::{DemoProducts, province};
use crate::command_line::Failure;
use crate::demo::cluster::{POLL_INTERVAL, POLL_TIMEOUT};
use crate::demo::runner::{DayRunner, PlacedOrder, Purchase};
use crate::demo::subscribers::DemoSubscriber;

/// Number of purchases per buyer.
const ROUNDS: usize = 15;
/// Number of acknowledged purchases before the leader is killed.
const BEFORE_THE_KILL: usize = 40;
/// Interval between two purchases of a buyer.
const INTERVAL: Duration = Duration::from_millis(60);
/// Timeout for the killed replica to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// Number of orders read concurrently.
const CONCURRENT_READS: usize = 8;

pub(super) async fn leader_killed(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("主节点崩溃", "Failover: the leader of Guangdong is killed in the middle of purchases");
    let guangdong = province(44);
    let crowd = runner.subscribers.crowd.clone();
    let leader = runner.cluster.leader(guangdong).await?;
    let acknowledged = Arc::new(AtomicUsize::new(0));
    let (reached, mut reach) = watch::channel(false);
    let stream: Vec<_> = crowd
        .iter()
        .map(|subscriber| {
            let buyer = Buyer {
                caller: runner.caller.clone(),
                subscriber: subscriber.clone(),
                urls: runner.urls(guangdong),
                request: Purchase::of(&products.lottery, 1).request(subscriber.msisdn),
                acknowledged: acknowledged.clone(),
                reached: reached.clone(),
            };
            tokio::spawn(buyer.buys())
        })
        .collect();
    // An error means that every buyer has failed; their results give the reason.
    let _ = reach.wait_for(|reached| *reached).await;
    leader.kill();
    let killed = Instant::now();
    let so_far = acknowledged.load(Ordering::Relaxed);
    runner.report_success(
        "广东",
        &format!("leader {} killed after {so_far} acknowledged purchases", leader.name()),
        None,
        Duration::ZERO,
    );
    let successor = runner.cluster.leader(guangdong).await?;
    let elected = killed.elapsed();
    runner.report_success("广东", &format!("{} leads now", successor.name()), None, elected);

    let mut responses = Vec::new();
    for buyer in stream {
        match buyer.await {
            Ok(Ok(bought)) => responses.extend(bought),
            Ok(Err(failure)) => runner.report_failure("广东", failure.message),
            Err(panic) => runner.report_failure("广东", format!("a buyer panicked: {panic}")),
        }
    }
    report_purchases(runner, &responses);
    let restarted = Instant::now();
    runner.cluster.restart(&leader).await?;
    caught_up(runner, &leader.url(), &successor.url()).await?;
    runner.report_success("广东", &format!("{} restarted and caught up", leader.name()), None, restarted.elapsed());
    check_exactly_once(runner, products, &responses).await
}

/// One of the concurrent buyers.
struct Buyer {
    caller: Client,
    subscriber: DemoSubscriber,
    urls: Vec<String>,
    request: Request<OrderResponse>,
    acknowledged: Arc<AtomicUsize>,
    reached: watch::Sender<bool>,
}

impl Buyer {
    /// Makes `ROUNDS` purchases. Each has its own idempotency key, which its retries reuse.
    async fn buys(mut self) -> Result<Vec<(DemoSubscriber, Response)>, Failure> {
        let mut bought = Vec::new();
        for round in 0..ROUNDS {
            // Each purchase starts at another node.
            let urls = self.urls.len();
            self.urls.rotate_left(round % urls);
            let response = self.caller.send(&self.urls, &self.request).await?;
            bought.push((self.subscriber.clone(), response));
            if self.acknowledged.fetch_add(1, Ordering::Relaxed) + 1 >= BEFORE_THE_KILL {
                self.reached.send_replace(true);
            }
            tokio::time::sleep(INTERVAL).await;
        }
        Ok(bought)
    }
}

fn report_purchases(runner: &mut DayRunner<'_>, responses: &[(DemoSubscriber, Response)]) {
    let buyers: BTreeSet<_> = responses.iter().map(|(subscriber, _)| subscriber.msisdn).collect();
    let refused: Vec<_> = responses.iter().filter(|(_, response)| !response.is_success()).collect();
    for (subscriber, response) in &refused {
        runner.report_failure(&DayRunner::actor(subscriber), format!("buys 体彩大乐透: {response}"));
    }
    let longest = responses.iter().map(|(_, response)| response.elapsed).max().unwrap_or_default();
    let retried = responses.iter().filter(|(_, response)| response.attempts > 1).count();
    let what = format!(
        "{} purchases of {} buyers acknowledged, {retried} retried; longest wait",
        responses.len() - refused.len(),
        buyers.len()
    );
    if refused.is_empty() {
        runner.report_success("广东", &what, None, longest);
    }
}

/// Waits until the restarted replica has applied as much as its leader.
async fn caught_up(runner: &mut DayRunner<'_>, restarted: &str, leader: &str) -> Result<(), Failure> {
    let abandon = Instant::now() + CATCH_UP_TIMEOUT;
    loop {
        let position = async |url: &str| runner.caller.probe(url, endpoints::trial_balance(), POLL_TIMEOUT).await;
        let (target, own) = (position(leader).await, position(restarted).await);
        let index = |response: &Response| response.body["log_index"].as_u64();
        if let (Ok(target), Ok(own)) = (&target, &own)
            && index(own) >= index(target)
            && index(own).is_some()
        {
            return Ok(());
        }
        if Instant::now() > abandon {
            let what = format!("the restarted replica did not catch up: {own:?}");
            return Err(Failure::check(what));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn check_exactly_once(
    runner: &mut DayRunner<'_>,
    products: &DemoProducts,
    responses: &[(DemoSubscriber, Response)],
) -> Result<(), Failure> {
    let started = Instant::now();
    let province = products.lottery.province;
    let mut ids = BTreeSet::new();
    for (subscriber, response) in responses.iter().filter(|(_, response)| response.is_success()) {
        let id = response.text("order_id").to_owned();
        runner.moved(subscriber.msisdn, -products.lottery.price, 1);
        if !ids.insert(id.clone()) {
            runner.report_failure(&DayRunner::actor(subscriber), format!("order {id} was returned for two requests"));
        }
    }
    let orders: Vec<_> = ids.into_iter().map(|id| PlacedOrder { id, province }).collect();
    let (simulator, sp) = (runner.cluster.sp_url(), runner.of_day("lotto"));
    let mut missing = Vec::new();
    let watching = &*runner;
    let simulator = &simulator;
    let sp = &sp;
    for some in orders.chunks(CONCURRENT_READS) {
        let mut lookups: FuturesUnordered<_> = some
            .iter()
            .map(|order| async move {
                let settled = watching.settled(order).await?;
                let path = format!("/simulator/sps/{sp}/orders/{}", order.id);
                let exchanges = watching.caller.get(std::slice::from_ref(simulator), &path).await?;
                Ok::<_, Failure>((order, settled, exchanges))
            })
            .collect();
        while let Some(lookup) = lookups.next().await {
            let (order, settled, exchanges) = lookup?;
            if settled.text("status") != "delivered" {
                missing.push(format!("order {} was acknowledged and is {settled}", order.id));
            } else if exchanges.body["delivered"] != 1 {
                missing.push(format!("order {} must be delivered once: {exchanges}", order.id));
            }
        }
    }
    let count = orders.len();
    runner.orders.extend(orders);
    for what in &missing {
        runner.report_failure("广东", what.clone());
    }
    if missing.is_empty() {
        let what = format!("all {count} acknowledged purchases are there, each delivered once");
        runner.report_success("广东", &what, None, started.elapsed());
    }
    Ok(())
}
