//! Scenarios of the conformance suite. Each triggers an event and waits for the SP's reaction.

use std::time::{Duration, Instant};

use mpss_api_types::{PlaceOrderRequest, endpoints};
use serde_json::{Value, json};

use super::cases::{Case, Play};
use super::client::SandboxClient;
use super::judge;
use crate::command_line::{Failure, Printer};
use crate::sandbox::Exchange;

/// Polling interval.
const LOOK_PAUSE: Duration = Duration::from_millis(100);
/// Amount of the partial refund, in yuan.
const PART: &str = "0.50";
/// Number of orders whose webhooks are withheld.
const UNTOLD: usize = 3;

/// Result of one case, with its evidence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The SP behaved as required.
    Passed(String),
    /// The SP violated the requirement.
    Failed(String),
    /// The behaviour could not be observed.
    NotShown(String),
}

/// State of one run of the suite.
pub(super) struct Run {
    client: SandboxClient,
    driver: Option<String>,
    patience: Duration,
    password: String,
    product: String,
    /// Subscribers who confirm purchases.
    buyers: Vec<String>,
    /// Number of purchases so far.
    bought: usize,
    /// Exchanges recorded since the run began.
    seen: Vec<Exchange>,
    /// Number of the last exchange that was fetched.
    last: u64,
    /// An order that the SP has accepted.
    accepted: Option<String>,
}

/// Reason why a case ended early.
enum Halt {
    /// The result of the case is already known.
    Judged(Verdict),
    /// The sandbox failed, not the SP.
    Failure(Failure),
}

impl From<Failure> for Halt {
    fn from(failure: Failure) -> Self {
        Self::Failure(failure)
    }
}

fn failed(why: impl Into<String>) -> Halt {
    Halt::Judged(Verdict::Failed(why.into()))
}

fn not_shown(why: impl Into<String>) -> Halt {
    Halt::Judged(Verdict::NotShown(why.into()))
}

/// Evidence for a case that has passed.
type Passed = Result<String, Halt>;

impl Run {
    /// Starts a run and clears the sandbox's fault profiles.
    pub(super) async fn begin(
        client: SandboxClient,
        sandbox: &Value,
        driver: Option<String>,
        patience: Duration,
    ) -> Result<Self, Failure> {
        let text = |name: &str| sandbox[name].as_str().unwrap_or_default().to_owned();
        let buyers = sandbox["subscribers"]["yes"].as_array().into_iter().flatten();
        let run = Self {
            password: text("payment_password"),
            product: text("product_id"),
            buyers: buyers.filter_map(|buyer| Some(buyer.as_str()?.to_owned())).collect(),
            last: sandbox["last_exchange"].as_u64().unwrap_or_default(),
            client,
            driver,
            patience,
            bought: 0,
            seen: Vec::new(),
            accepted: None,
        };
        run.calm().await?;
        Ok(run)
    }

    /// Runs a case and clears the fault profiles afterwards.
    ///
    /// # Errors
    /// Fails if the sandbox does not work.
    pub(super) async fn play(&mut self, case: &Case, printer: &mut Printer) -> Result<Verdict, Failure> {
        let from = self.look().await?;
        let passed = match case.play {
            Play::Accepted => self.accepted().await,
            Play::Again(manner) => self.again(manner).await,
            Play::AnswerLost => self.answer_lost().await,
            Play::Several => self.several().await,
            Play::Cancel => self.cancel().await,
            Play::Forged(manner) => self.forged(manner).await,
            Play::Charge(troubles) => self.charge(from, troubles, printer).await,
            Play::Refund => self.refund(printer).await,
            Play::Reversal => self.reversal(printer).await,
            Play::Events => self.events(from, printer).await,
            Play::Signed => Err(Halt::Judged(judge::signed(&self.seen))),
            Play::Nonces => Err(Halt::Judged(judge::nonces(&self.seen))),
            Play::RequestIds => Err(Halt::Judged(judge::request_ids(&self.seen))),
        };
        self.calm().await?;
        match passed {
            Ok(seen) => Ok(Verdict::Passed(seen)),
            Err(Halt::Judged(verdict)) => Ok(verdict),
            Err(Halt::Failure(failure)) => Err(failure),
        }
    }

    async fn calm(&self) -> Result<(), Failure> {
        self.client.play("request-faults", json!({})).await?;
        self.client.play("webhook-faults", json!({})).await
    }

    /// Fetches new exchanges and returns how many were recorded since the run began.
    async fn look(&mut self) -> Result<usize, Failure> {
        let (newer, last) = self.client.seen(self.last).await?;
        self.seen.extend(newer);
        self.last = last;
        Ok(self.seen.len())
    }

    /// Polls until `find` matches the exchanges from index `from` on. Returns `None` on timeout.
    async fn until<R>(
        &mut self,
        mut find: impl FnMut(&[Exchange]) -> Option<R>,
        from: usize,
    ) -> Result<Option<R>, Failure> {
        let end = Instant::now() + self.patience;
        loop {
            self.look().await?;
            if let Some(found) = find(&self.seen[from..]) {
                return Ok(Some(found));
            }
            if Instant::now() > end {
                return Ok(None);
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
    }

    /// Places an order and returns its id.
    async fn buy(&mut self) -> Result<String, Failure> {
        let msisdn = &self.buyers[self.bought % self.buyers.len()];
        self.bought += 1;
        let purchase = endpoints::place_order(&PlaceOrderRequest::new(msisdn, &self.product, &self.password));
        let answer = self.client.send(purchase).await?;
        if answer.is_success() {
            Ok(answer.text("order_id").to_owned())
        } else {
            Err(Failure::start(format!("a purchase in the sandbox: {answer}")))
        }
    }

    /// Waits until an order has `status`.
    async fn comes_to(&self, order: &str, status: &str) -> Result<(), Halt> {
        let end = Instant::now() + self.patience;
        loop {
            let now = self.client.send(endpoints::order(order)).await?.text("status").to_owned();
            if now == status {
                return Ok(());
            }
            if Instant::now() > end {
                return Err(failed(format!("{order} is {now} and not {status}")));
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
    }

    /// Checks that the SP accepted every webhook of `kind` about `order`, and returns their number.
    async fn accepts_each(&mut self, kind: &str, order: &str) -> Result<usize, Halt> {
        self.look().await?;
        let told: Vec<_> = self.seen.iter().filter(|exchange| exchange.tells(kind, order)).collect();
        match told.iter().find(|exchange| !exchange.accepts(order)) {
            Some(other) => Err(failed(format!("the SP responded with {} {}", other.status, other.answer))),
            None => Ok(told.len()),
        }
    }

    /// Places an order and waits until the SP has accepted it.
    async fn order(&mut self) -> Result<String, Halt> {
        let order = self.buy().await?;
        if let Err(halt) = self.comes_to(&order, "delivered").await {
            // The SP's response explains more than the timeout does.
            self.accepts_each("deliver", &order).await?;
            return Err(halt);
        }
        self.accepted = Some(order.clone());
        Ok(order)
    }

    /// Returns an accepted order, placing a new one if necessary.
    async fn accepted_order(&mut self) -> Result<String, Halt> {
        match self.accepted.clone() {
            Some(order) => Ok(order),
            None => self.order().await,
        }
    }

    /// Returns a new accepted order that later cases do not reuse.
    async fn own_order(&mut self) -> Result<String, Halt> {
        let order = self.order().await?;
        self.accepted = None;
        Ok(order)
    }

    async fn accepted(&mut self) -> Passed {
        let begun = Instant::now();
        let order = self.order().await?;
        Ok(format!("{order}, delivered after {} ms", begun.elapsed().as_millis()))
    }

    async fn again(&mut self, manner: &str) -> Passed {
        let order = self.accepted_order().await?;
        self.told_again(&[order], manner).await
    }

    async fn told_again(&mut self, orders: &[String], manner: &str) -> Passed {
        let (status, answer) = self.client.tell(orders, manner).await?;
        self.look().await?;
        let last = self.seen.iter().rev().find(|exchange| exchange.tells("deliver", &orders[0]));
        if last.is_some_and(|last| orders.iter().all(|order| last.accepts(order))) {
            Ok(format!("{status}, {} accepted", orders.len()))
        } else {
            Err(failed(format!("the SP responded with {status} {answer}")))
        }
    }

    async fn answer_lost(&mut self) -> Passed {
        self.client.play("webhook-faults", json!({ "next": ["answer_lost"] })).await?;
        let order = self.order().await?;
        match self.accepts_each("deliver", &order).await? {
            0 | 1 => Err(not_shown(format!("{order} had only one webhook"))),
            times => Ok(format!("{order}, sent and accepted {times} times")),
        }
    }

    async fn several(&mut self) -> Passed {
        let orders = [self.order().await?, self.order().await?];
        self.told_again(&orders, "again").await
    }

    async fn cancel(&mut self) -> Passed {
        let order = self.own_order().await?;
        let answer = self.client.send(endpoints::reverse_order(&order, "conformance")).await?;
        if !answer.is_success() {
            return Err(Failure::start(format!("a reversal in the sandbox: {answer}")).into());
        }
        let accepts = |exchange: &Exchange| exchange.tells("cancel", &order) && exchange.accepts(&order);
        if self.until(|seen| seen.iter().any(accepts).then_some(()), 0).await?.is_some() {
            return Ok(format!("{order}, reversed"));
        }
        let times = self.accepts_each("cancel", &order).await?;
        Err(not_shown(format!("{order} had {times} webhooks")))
    }

    async fn forged(&mut self, manner: &str) -> Passed {
        let order = self.accepted_order().await?;
        let (status, answer) = self.client.tell(&[order], manner).await?;
        match status {
            400..500 => Ok(format!("refused with {status}")),
            0 => Err(not_shown(format!("no response: {answer}"))),
            _ => Err(failed(format!("the SP responded with {status} {answer}"))),
        }
    }

    /// Posts a task to the driver or, without a driver, prints it as an instruction.
    async fn give(&self, task: Value, words: &str, printer: &mut Printer) -> Result<(), Halt> {
        let Some(driver) = &self.driver else {
            printer.line(format!("  → within {} s: {words}", self.patience.as_secs()));
            return Ok(());
        };
        let given = self.client.give(driver, &task).await;
        given.map_err(|why| not_shown(format!("--driver {driver}: {why}")))
    }

    /// Waits for a successful request to `path` that took more attempts than the number of injected faults.
    async fn asks(&mut self, from: usize, path: &str, troubles: usize) -> Result<Exchange, Halt> {
        let find = |seen: &[Exchange]| {
            let asked = judge::asked(seen, path);
            let done = judge::repeated(&asked).transpose()?;
            Some(done.map(|done| (done.clone(), asked.len())))
        };
        match self.until(find, from).await? {
            Some(Ok((done, count))) if count > troubles => Ok(done),
            Some(Ok((_, count))) => Err(not_shown(format!("{path} was requested {count} times"))),
            Some(Err(why)) => Err(failed(why)),
            None => Err(match judge::asked(&self.seen[from..], path).len() {
                0 => not_shown(format!("{path} was not requested")),
                count => failed(format!("{path} was requested {count} times without success")),
            }),
        }
    }

    async fn charge(&mut self, from: usize, troubles: &[&str], printer: &mut Printer) -> Passed {
        self.client.play("request-faults", json!({ "next": troubles })).await?;
        self.bought += 1;
        let (buyer, product) = (&self.buyers[self.bought % self.buyers.len()], &self.product);
        let task = json!({ "task": "charge", "msisdn": buyer, "product_id": product, "quantity": 1 });
        self.give(task, &format!("charge {buyer} for one of {product}"), printer).await?;
        let done = self.asks(from, "/v1/sp/charges", troubles.len()).await?;
        let order = done.answer["order_id"].as_str().unwrap_or_default();
        self.comes_to(order, "delivered").await?;
        Ok(format!("{order}, delivered; {} requests", troubles.len() + 1))
    }

    async fn refund(&mut self, printer: &mut Printer) -> Passed {
        let order = self.own_order().await?;
        let from = self.look().await?;
        self.client.play("request-faults", json!({ "next": ["answer_lost"] })).await?;
        let task = json!({ "task": "refund", "order_id": order, "amount": PART });
        self.give(task, &format!("refund {PART} of {order}"), printer).await?;
        self.asks(from, &format!("/v1/sp/orders/{order}/refunds"), 1).await?;
        let refunded = self.client.send(endpoints::order(&order)).await?.text("refunded").to_owned();
        if refunded == PART {
            Ok(format!("{order}, {refunded} refunded"))
        } else {
            Err(failed(format!("{refunded} of {order} was refunded, and not {PART}")))
        }
    }

    async fn reversal(&mut self, printer: &mut Printer) -> Passed {
        let order = self.own_order().await?;
        let from = self.look().await?;
        let task = json!({ "task": "reversal", "order_id": order });
        self.give(task, &format!("reverse {order}"), printer).await?;
        self.asks(from, &format!("/v1/sp/orders/{order}/reversal"), 0).await?;
        self.comes_to(&order, "reversed").await?;
        Ok(format!("{order}, reversed"))
    }

    async fn events(&mut self, from: usize, printer: &mut Printer) -> Passed {
        self.client.play("webhook-faults", json!({ "dead": true })).await?;
        let mut orders = Vec::new();
        for _ in 0..UNTOLD {
            orders.push(self.buy().await?);
        }
        for order in &orders {
            self.comes_to(order, "delivering").await?;
        }
        let words = "read the missed events by sequence number";
        self.give(json!({ "task": "read_events" }), words, printer).await?;
        let read = self.until(|seen| judge::read(seen, &orders).transpose(), from).await?;
        self.calm().await?;
        let read = match read {
            Some(read) => read.map_err(failed)?,
            None => return Err(not_shown(judge::unread(&self.seen[from..]))),
        };
        for order in &orders {
            self.comes_to(order, "delivered").await?;
        }
        Ok(format!("{read}; {UNTOLD} orders accepted afterwards"))
    }
}
