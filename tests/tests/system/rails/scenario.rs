//! Runs one cell: purchase, optional reversal or refund, and polling until the order is final.

use std::time::{Duration, Instant};

use mpss_client::Response;
use mpss_tests::harness::Harness;
use mpss_tests::poll::{self, Backoff};
use mpss_tests::rail_table::{Case, Flow, Operation, Outcome, PRICE, cost};
use serde_json::Value;
use tokio::sync::{Semaphore, watch};

use super::barrier::{BarrierHandle, StepBarrier};
use super::cell::{Cell, CellResult, FinalState};
use super::shop::{self, Shop};
use super::{recharge, upp};

/// Timeout for a cell. It covers two lost responses: the bank call is retried after 20 s and after 40 s more.
const CELL_TIMEOUT: Duration = Duration::from_secs(300);
/// Polling interval; long, because there are many cells and few CPUs.
const POLL_INTERVAL: Duration = Duration::from_millis(400);

/// Observed state of an order or top-up.
#[derive(Debug)]
pub(crate) struct OrderView {
    /// The status, with the reason if declined.
    pub(crate) status: String,
    /// Whether the status is final.
    pub(crate) is_final: bool,
    /// Each visible call to the external system: its step and phase, and whether it is final.
    pub(crate) calls: Vec<(String, bool)>,
}

impl OrderView {
    fn open(&self) -> Vec<&str> {
        self.calls.iter().filter(|(_, over)| !over).map(|(name, _)| name.as_str()).collect()
    }
}

/// The SP's record of an order.
#[derive(Debug)]
pub(crate) struct DeliveryView {
    /// Whether the SP received a delivery webhook.
    pub(crate) notified: bool,
    /// Number of deliveries.
    pub(crate) deliveries: u64,
}

/// Limits how many cells send their first request at once, so that a burst does not exceed the rails' timeouts.
pub(crate) struct Throttle {
    permits: Semaphore,
    /// Becomes true when the first request has a response.
    pub(crate) has_response: watch::Sender<bool>,
}

impl Throttle {
    pub(crate) fn new(requests_max: usize) -> Self {
        Self { permits: Semaphore::new(requests_max), has_response: watch::Sender::new(false) }
    }

    async fn run<T>(&self, request: impl Future<Output = T>) -> T {
        let _permit = self.permits.acquire().await.expect("never closed");
        let response = request.await;
        self.has_response.send_replace(true);
        response
    }
}

/// Runs a cell without synchronizing with others.
pub(crate) async fn alone(harness: Harness<'_>, shop: &Shop, cell: &Cell, throttle: &Throttle) -> CellResult {
    let started = Instant::now();
    let results = async {
        cell.payer.set_faults(harness, cell.case().faults).await;
        let order = match throttle.run(buy(harness, shop, cell)).await? {
            PurchaseResult::Order(order) => order,
            PurchaseResult::Refused(status) => return ends(harness, cell, None, &status).await,
        };
        match cell.outcome.operation() {
            Operation::Purchase | Operation::CancelFirst => {}
            Operation::Cancel => {
                poll_slowly("the external system is called", CELL_TIMEOUT, async || at_the_peer(harness, cell).await)
                    .await?;
                reverse_or_refund(harness, cell, &order).await?;
            }
            Operation::Reversal | Operation::Refund => {
                wait_for_capture(harness, cell, &order).await?;
                cell.payer.set_faults(harness, cell.case().faults_after).await;
                reverse_or_refund(harness, cell, &order).await?;
            }
        }
        wait_for_final_state(harness, cell, &order).await
    };
    CellResult::of(results.await, started)
}

/// Runs a cell to the step at which the leaders are killed, and then to its end.
pub(crate) async fn at_step(harness: Harness<'_>, shop: &Shop, cell: &Cell, barrier: &StepBarrier) -> CellResult {
    let started = Instant::now();
    let handle = barrier.join(cell);
    let results = async {
        let order = match cell.outcome.operation() {
            Operation::Purchase | Operation::CancelFirst | Operation::Cancel => {
                handle.turn().await?;
                cell.payer.set_faults(harness, cell.case().faults).await;
                if cell.outcome == Outcome::KilledDuringCall {
                    wait_during_call(harness, shop, cell, &handle).await?
                } else {
                    let order = buy(harness, shop, cell).await?.order()?;
                    if cell.outcome.operation() == Operation::Cancel {
                        first_request_arrived(harness, cell).await?;
                        reverse_or_refund(harness, cell, &order).await?;
                    }
                    handle.wait_at_step(async || is_at_step(harness, cell, &order).await).await?;
                    order
                }
            }
            Operation::Reversal | Operation::Refund => {
                let order = buy(harness, shop, cell).await?.order()?;
                wait_for_capture(harness, cell, &order).await?;
                cell.payer.set_faults(harness, cell.case().faults_after).await;
                handle.turn().await?;
                reverse_or_refund(harness, cell, &order).await?;
                handle.wait_at_step(async || is_at_step(harness, cell, &order).await).await?;
                order
            }
        };
        if cell.outcome == Outcome::KilledWhileDelivering && cell.flow == Flow::Upp {
            upp::confirm(harness, cell).await?;
        }
        wait_for_final_state(harness, cell, &order).await
    };
    CellResult::of(results.await, started)
}

/// Buys and waits at the barrier while the external call is in flight. The purchase may get its response only from the
/// next leader.
async fn wait_during_call(
    harness: Harness<'_>,
    shop: &Shop,
    cell: &Cell,
    handle: &BarrierHandle<'_>,
) -> Result<String, String> {
    let waiting = handle.wait_at_step(async || at_the_peer(harness, cell).await.map(|()| true));
    let (placed, waited) = tokio::join!(buy(harness, shop, cell), waiting);
    waited?;
    placed?.order()
}

/// Checks that a finished cell is unchanged.
pub(crate) async fn check_again(harness: Harness<'_>, cell: &Cell, ended: &mut CellResult) {
    let Some(end) = ended.end.clone() else { return };
    let again = ends(harness, cell, end.order.as_deref(), &end.status).await.and_then(|now| {
        let same = (&now.status, &now.calls) == (&end.status, &end.calls);
        if same { Ok(()) } else { Err(format!("it was {end:?} and is {now:?} in the end")) }
    });
    if let Err(reason) = again {
        ended.result = Err(reason);
    }
}

/// Result of a request.
pub(crate) enum PurchaseResult {
    /// The id of the order.
    Order(String),
    /// The request was refused without creating an order.
    Refused(String),
}

impl PurchaseResult {
    fn order(self) -> Result<String, String> {
        match self {
            Self::Order(order) => Ok(order),
            Self::Refused(reason) => Err(reason),
        }
    }
}

async fn buy(harness: Harness<'_>, shop: &Shop, cell: &Cell) -> Result<PurchaseResult, String> {
    match cell.flow {
        Flow::Upp => upp::pay(harness, cell).await,
        Flow::Recharge => recharge::top_up(harness, cell).await,
        _ => shop::buy(harness, shop, cell).await,
    }
}

async fn reverse_or_refund(harness: Harness<'_>, cell: &Cell, order: &str) -> Result<(), String> {
    match cell.flow {
        Flow::Upp => upp::reverse_or_refund(harness, cell, order).await,
        _ => shop::reverse_or_refund(harness, cell, order).await,
    }
}

/// Reads an order, waiting up to `wait_s` seconds for it to become final.
async fn read(harness: Harness<'_>, cell: &Cell, order: &str, wait_s: u32) -> Result<OrderView, String> {
    match cell.flow {
        Flow::Upp => upp::read(harness, cell).await,
        Flow::Recharge => recharge::read(harness, order, wait_s).await,
        _ => shop::read(harness, cell, order, wait_s).await,
    }
}

/// Reads the SP's record of an order.
async fn delivery(harness: Harness<'_>, cell: &Cell, order: &str) -> Result<DeliveryView, String> {
    match cell.flow {
        Flow::Upp => upp::delivery(harness, cell).await,
        Flow::Recharge => Ok(recharge::delivery(harness, cell).await),
        _ => Ok(shop::delivery(harness, cell, order).await),
    }
}

/// Formats an unexpected response.
pub(crate) fn unexpected(response: &Response) -> String {
    format!("{} {}", response.status, response.body)
}

/// Checks that the external system has applied the scripted faults up to the cell's step.
async fn at_the_peer(harness: Harness<'_>, cell: &Cell) -> Result<(), String> {
    let still = cell.payer.remaining_faults(harness).await;
    let left = match cell.outcome {
        Outcome::KilledDuringCall | Outcome::Cancelled => 0,
        // These cells arrive first and must stay at their step until all others have arrived.
        Outcome::KilledWhileCancelling if !cell.account.is_at_bank() => 2,
        _ => 1,
    };
    if still <= left { Ok(()) } else { Err(format!("{still} requests are still to come")) }
}

/// Waits until the external system has received the first request of `cell`, a case of the rail table.
async fn first_request_arrived(harness: Harness<'_>, cell: &Cell) -> Result<(), String> {
    let planned = cell.case().faults["next"].as_array().map_or(0, Vec::len);
    poll_slowly("the first request arrives", CELL_TIMEOUT, async || {
        if cell.payer.remaining_faults(harness).await < planned { Ok(()) } else { Err("not yet".to_owned()) }
    })
    .await
}

/// Checks that a cell is at its step: a call to the external system or the SP is awaiting its response. Fails before
/// the step, and returns false after it.
async fn is_at_step(harness: Harness<'_>, cell: &Cell, order: &str) -> Result<bool, String> {
    if cell.outcome == Outcome::KilledWhileDelivering {
        let (observed, delivered) = (read(harness, cell, order, 0).await?, delivery(harness, cell, order).await?);
        let stands = delivered.notified
            && delivered.deliveries == 0
            && matches!(observed.status.as_str(), "delivering" | "paid");
        return if stands { Ok(true) } else { Err(format!("{observed:?} and {delivered:?}")) };
    }
    if cell.account.rail().is_none() && cell.flow != Flow::Recharge {
        // The home province decides in one step, so there is no intermediate state to observe.
        return Ok(true);
    }
    at_the_peer(harness, cell).await?;
    if !matches!(cell.flow, Flow::Local | Flow::Recharge) {
        return Ok(true);
    }
    let observed = read(harness, cell, order, 0).await?;
    let last = observed.calls.last().map(|(name, _)| name.as_str());
    Ok(last.is_some_and(|name| name.ends_with(" sent") || name.ends_with(" unknown")))
}

async fn wait_for_capture(harness: Harness<'_>, cell: &Cell, order: &str) -> Result<(), String> {
    poll_slowly("the order is delivered and captured", CELL_TIMEOUT, async || {
        let observed = read(harness, cell, order, 5).await?;
        if observed.is_final && observed.status != "delivered" {
            return Ok(Err(format!("{} instead of delivered", observed.status)));
        }
        if observed.status != "delivered" || !observed.open().is_empty() {
            return Err(format!("it is {observed:?}"));
        }
        cell.payer.differs(harness, PRICE, 0).await.map(Ok)
    })
    .await?
}

/// Returns the external calls of an order or top-up, each with whether it is final.
pub(crate) fn calls_of(shown: &Value) -> Vec<(String, bool)> {
    let calls = shown["calls"].as_array().into_iter().flatten().map(|call| {
        let [step, phase] = ["step", "phase"].map(|name| call[name].as_str().unwrap_or_default());
        let over = matches!(phase, "approved" | "declined" | "not_done" | "superseded" | "abandoned");
        (format!("{step} {phase}"), over)
    });
    calls.collect()
}

/// Waits until an order is final and checks the result.
async fn wait_for_final_state(harness: Harness<'_>, cell: &Cell, order: &str) -> Result<FinalState, String> {
    let wanted = cell.case().ends;
    let status = poll_slowly("its order is final", CELL_TIMEOUT, async || {
        let observed = read(harness, cell, order, 5).await?;
        let is_end = wanted.contains(&observed.status.as_str()) || observed.is_final;
        if is_end { Ok(observed.status) } else { Err(format!("it is {}", observed.status)) }
    })
    .await?;
    if !wanted.contains(&status.as_str()) {
        return Err(format!("{status} instead of {}", wanted.join(" or ")));
    }
    poll_slowly("nothing is open", CELL_TIMEOUT, async || ends(harness, cell, Some(order), &status).await).await
}

/// Checks the final state of a cell whose order, if any, has `status`.
async fn ends(harness: Harness<'_>, cell: &Cell, order: Option<&str>, status: &str) -> Result<FinalState, String> {
    let Case { ends, suspense, .. } = cell.case();
    if !ends.contains(&status) {
        return Err(format!("{status} instead of {}", ends.join(" or ")));
    }
    let mut calls = Vec::new();
    if let Some(order) = order {
        let observed = read(harness, cell, order, 0).await?;
        if observed.status != status || !observed.open().is_empty() {
            return Err(format!("it was {status} and is {observed:?}"));
        }
        calls = observed.calls.into_iter().map(|(name, _)| name).collect();
        let DeliveryView { deliveries, .. } = delivery(harness, cell, order).await?;
        let bought = cost(status) > 0 || cell.outcome.operation() == Operation::Reversal;
        if deliveries != u64::from(bought) {
            return Err(format!("it is {status} and was delivered {deliveries} times"));
        }
        if cell.flow == Flow::Upp {
            upp::check_webhook(harness, cell, status).await?;
        }
    }
    cell.payer.differs(harness, cost(status) + suspense, (-suspense).max(0)).await?;
    cell.has_nothing_open(harness).await?;
    Ok(FinalState { order: order.map(str::to_owned), status: status.to_owned(), calls })
}

/// Polls `request` at a long interval until it returns `Ok`.
pub(crate) async fn poll_slowly<T>(
    what: &str,
    timeout: Duration,
    request: impl AsyncFnMut() -> Result<T, String>,
) -> Result<T, String> {
    poll::try_until_with(Backoff::fixed(POLL_INTERVAL), what, timeout, request).await
}
