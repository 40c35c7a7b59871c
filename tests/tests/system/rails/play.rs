//! Runs one cell: purchase, optional reversal or refund, and polling until the order is final.

use std::time::{Duration, Instant};

use mpss_api_types::Response;
use mpss_tests::patience::{self, Pause};
use mpss_tests::rail_table::{Case, Flow, Operation, Outcome, PRICE, cost};
use mpss_tests::trade::Trade;
use serde_json::Value;
use tokio::sync::{Semaphore, watch};

use super::cell::{Cell, End, Ended};
use super::gate::{Gate, Visit};
use super::shop::Shop;
use super::{recharge, shop, upp};

/// Timeout for a cell. It covers two lost responses: the bank call is retried after 20 s and after 40 s more.
const END_BOUND: Duration = Duration::from_secs(300);
/// Polling interval; long, because there are many cells and few CPUs.
const LOOK_PAUSE: Duration = Duration::from_millis(400);

/// Observed state of an order or top-up.
#[derive(Debug)]
pub(crate) struct Seen {
    /// The status, with the reason if declined.
    pub(crate) status: String,
    /// Whether the status is final.
    pub(crate) rests: bool,
    /// Each visible call to the external system: its step and phase, and whether it is final.
    pub(crate) calls: Vec<(String, bool)>,
}

impl Seen {
    fn open(&self) -> Vec<&str> {
        self.calls.iter().filter(|(_, over)| !over).map(|(name, _)| name.as_str()).collect()
    }
}

/// The SP's record of an order.
#[derive(Debug)]
pub(crate) struct GoodsSeen {
    /// Whether the SP received a delivery webhook.
    pub(crate) told: bool,
    /// Number of deliveries.
    pub(crate) handed_out: u64,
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
pub(crate) async fn alone(trade: Trade<'_>, shop: &Shop, cell: &Cell, throttle: &Throttle) -> Ended {
    let begun = Instant::now();
    let played = async {
        cell.payer.peer_behaves(trade, cell.case().faults).await;
        let order = match throttle.run(buy(trade, shop, cell)).await? {
            Taken::Order(order) => order,
            Taken::Refused(status) => return ends(trade, cell, None, &status).await,
        };
        match cell.outcome.operation() {
            Operation::Purchase | Operation::CallOffFirst => {}
            Operation::CallOff => {
                slowly("the external system is called", END_BOUND, async || at_the_peer(trade, cell).await).await?;
                give_back(trade, cell, &order).await?;
            }
            Operation::Reversal | Operation::Refund => {
                delivered_and_taken(trade, cell, &order).await?;
                cell.payer.peer_behaves(trade, cell.case().faults_after).await;
                give_back(trade, cell, &order).await?;
            }
        }
        comes_to_its_end(trade, cell, &order).await
    };
    Ended::of(played.await, begun)
}

/// Runs a cell to the step at which the leaders are killed, and then to its end.
pub(crate) async fn at_step(trade: Trade<'_>, shop: &Shop, cell: &Cell, gate: &Gate) -> Ended {
    let begun = Instant::now();
    let visit = gate.visit(cell);
    let played = async {
        let order = match cell.outcome.operation() {
            Operation::Purchase | Operation::CallOffFirst | Operation::CallOff => {
                visit.turn().await?;
                cell.payer.peer_behaves(trade, cell.case().faults).await;
                if cell.outcome == Outcome::KilledWhileAsked {
                    stand_while_asked(trade, shop, cell, &visit).await?
                } else {
                    let order = buy(trade, shop, cell).await?.order()?;
                    if cell.outcome.operation() == Operation::CallOff {
                        first_request_arrived(trade, cell).await?;
                        give_back(trade, cell, &order).await?;
                    }
                    visit.stand(async || stands(trade, cell, &order).await).await?;
                    order
                }
            }
            Operation::Reversal | Operation::Refund => {
                let order = buy(trade, shop, cell).await?.order()?;
                delivered_and_taken(trade, cell, &order).await?;
                cell.payer.peer_behaves(trade, cell.case().faults_after).await;
                visit.turn().await?;
                give_back(trade, cell, &order).await?;
                visit.stand(async || stands(trade, cell, &order).await).await?;
                order
            }
        };
        if cell.outcome == Outcome::KilledWhileDelivering && cell.flow == Flow::Upp {
            upp::confirm(trade, cell).await?;
        }
        comes_to_its_end(trade, cell, &order).await
    };
    Ended::of(played.await, begun)
}

/// Buys and waits at the barrier while the external call is in flight. The purchase may get its response only from the
/// next leader.
async fn stand_while_asked(trade: Trade<'_>, shop: &Shop, cell: &Cell, visit: &Visit<'_>) -> Result<String, String> {
    let standing = visit.stand(async || at_the_peer(trade, cell).await.map(|()| true));
    let (taken, stood) = tokio::join!(buy(trade, shop, cell), standing);
    stood?;
    taken?.order()
}

/// Checks that a finished cell is unchanged.
pub(crate) async fn look_again(trade: Trade<'_>, cell: &Cell, ended: &mut Ended) {
    let Some(end) = ended.end.clone() else { return };
    let again = ends(trade, cell, end.order.as_deref(), &end.status).await.and_then(|now| {
        let same = (&now.status, &now.calls) == (&end.status, &end.calls);
        if same { Ok(()) } else { Err(format!("it was {end:?} and is {now:?} in the end")) }
    });
    if let Err(why) = again {
        ended.result = Err(why);
    }
}

/// Result of a request.
pub(crate) enum Taken {
    /// The id of the order.
    Order(String),
    /// The request was refused without creating an order.
    Refused(String),
}

impl Taken {
    fn order(self) -> Result<String, String> {
        match self {
            Self::Order(order) => Ok(order),
            Self::Refused(why) => Err(why),
        }
    }
}

async fn buy(trade: Trade<'_>, shop: &Shop, cell: &Cell) -> Result<Taken, String> {
    match cell.flow {
        Flow::Upp => upp::pay(trade, cell).await,
        Flow::Recharge => recharge::top_up(trade, cell).await,
        _ => shop::buy(trade, shop, cell).await,
    }
}

async fn give_back(trade: Trade<'_>, cell: &Cell, order: &str) -> Result<(), String> {
    match cell.flow {
        Flow::Upp => upp::give_back(trade, cell, order).await,
        _ => shop::give_back(trade, cell, order).await,
    }
}

/// Reads an order, waiting up to `wait_s` seconds for it to become final.
async fn look(trade: Trade<'_>, cell: &Cell, order: &str, wait_s: u32) -> Result<Seen, String> {
    match cell.flow {
        Flow::Upp => upp::look(trade, cell).await,
        Flow::Recharge => recharge::look(trade, order, wait_s).await,
        _ => shop::look(trade, cell, order, wait_s).await,
    }
}

/// Reads the SP's record of an order.
async fn goods(trade: Trade<'_>, cell: &Cell, order: &str) -> Result<GoodsSeen, String> {
    match cell.flow {
        Flow::Upp => upp::goods(trade, cell).await,
        Flow::Recharge => Ok(recharge::goods(trade, cell).await),
        _ => Ok(shop::goods(trade, cell, order).await),
    }
}

/// Formats an unexpected response.
pub(crate) fn told(answer: &Response) -> String {
    format!("{} {}", answer.status, answer.body)
}

/// Checks that the external system has applied the scripted faults up to the cell's step.
async fn at_the_peer(trade: Trade<'_>, cell: &Cell) -> Result<(), String> {
    let still = cell.payer.still_to_come(trade).await;
    let left = match cell.outcome {
        Outcome::KilledWhileAsked | Outcome::CalledOff => 0,
        // These cells arrive first and must stay at their step until all others have arrived.
        Outcome::KilledWhileUndoing if !cell.account.is_at_bank() => 2,
        _ => 1,
    };
    if still <= left { Ok(()) } else { Err(format!("{still} requests are still to come")) }
}

/// Waits until the external system has received the cell's first request.
async fn first_request_arrived(trade: Trade<'_>, cell: &Cell) -> Result<(), String> {
    let planned = cell.case().faults["next"].as_array().map_or(0, Vec::len);
    slowly("the first request arrives", END_BOUND, async || {
        if cell.payer.still_to_come(trade).await < planned { Ok(()) } else { Err("not yet".to_owned()) }
    })
    .await
}

/// Checks that a cell is at its step: a call to the external system or the SP is awaiting its response. Fails before
/// the step, and returns false after it.
async fn stands(trade: Trade<'_>, cell: &Cell, order: &str) -> Result<bool, String> {
    if cell.outcome == Outcome::KilledWhileDelivering {
        let (seen, goods) = (look(trade, cell, order, 0).await?, goods(trade, cell, order).await?);
        let stands = goods.told && goods.handed_out == 0 && matches!(seen.status.as_str(), "delivering" | "paid");
        return if stands { Ok(true) } else { Err(format!("{seen:?} and {goods:?}")) };
    }
    if cell.account.rail().is_none() && cell.flow != Flow::Recharge {
        // The home province decides in one step, so there is no intermediate state to observe.
        return Ok(true);
    }
    at_the_peer(trade, cell).await?;
    if !matches!(cell.flow, Flow::Local | Flow::Recharge) {
        return Ok(true);
    }
    let seen = look(trade, cell, order, 0).await?;
    let last = seen.calls.last().map(|(name, _)| name.as_str());
    Ok(last.is_some_and(|name| name.ends_with(" sent") || name.ends_with(" unknown")))
}

async fn delivered_and_taken(trade: Trade<'_>, cell: &Cell, order: &str) -> Result<(), String> {
    slowly("the order is delivered and captured", END_BOUND, async || {
        let seen = look(trade, cell, order, 5).await?;
        if seen.rests && seen.status != "delivered" {
            return Ok(Err(format!("{} instead of delivered", seen.status)));
        }
        if seen.status != "delivered" || !seen.open().is_empty() {
            return Err(format!("it is {seen:?}"));
        }
        cell.payer.differs(trade, PRICE, 0).await.map(Ok)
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
async fn comes_to_its_end(trade: Trade<'_>, cell: &Cell, order: &str) -> Result<End, String> {
    let wanted = cell.case().ends;
    let status = slowly("its order is final", END_BOUND, async || {
        let seen = look(trade, cell, order, 5).await?;
        let is_end = wanted.contains(&seen.status.as_str()) || seen.rests;
        if is_end { Ok(seen.status) } else { Err(format!("it is {}", seen.status)) }
    })
    .await?;
    if !wanted.contains(&status.as_str()) {
        return Err(format!("{status} instead of {}", wanted.join(" or ")));
    }
    slowly("nothing is open", END_BOUND, async || ends(trade, cell, Some(order), &status).await).await
}

/// Checks the final state of a cell whose order, if any, has `status`.
async fn ends(trade: Trade<'_>, cell: &Cell, order: Option<&str>, status: &str) -> Result<End, String> {
    let Case { ends, suspense, .. } = cell.case();
    if !ends.contains(&status) {
        return Err(format!("{status} instead of {}", ends.join(" or ")));
    }
    let mut calls = Vec::new();
    if let Some(order) = order {
        let seen = look(trade, cell, order, 0).await?;
        if seen.status != status || !seen.open().is_empty() {
            return Err(format!("it was {status} and is {seen:?}"));
        }
        calls = seen.calls.into_iter().map(|(name, _)| name).collect();
        let GoodsSeen { handed_out, .. } = goods(trade, cell, order).await?;
        let bought = cost(status) > 0 || cell.outcome.operation() == Operation::Reversal;
        if handed_out != u64::from(bought) {
            return Err(format!("it is {status} and was delivered {handed_out} times"));
        }
        if cell.flow == Flow::Upp {
            upp::was_told(trade, cell, status).await?;
        }
    }
    cell.payer.differs(trade, cost(status) + suspense, (-suspense).max(0)).await?;
    cell.has_nothing_open(trade).await?;
    Ok(End { order: order.map(str::to_owned), status: status.to_owned(), calls })
}

/// Polls `ask` at a long interval until it returns `Ok`.
pub(crate) async fn slowly<T>(
    what: &str,
    bound: Duration,
    ask: impl AsyncFnMut() -> Result<T, String>,
) -> Result<T, String> {
    patience::asked_with(Pause::steady(LOOK_PAUSE), what, bound, ask).await
}
