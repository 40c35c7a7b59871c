//! Scenarios of the conformance suite. Each triggers an event and waits for the SP's reaction.

use std::time::{Duration, Instant};

use mpss_client::{PlaceOrderRequest, endpoints};
use serde_json::{Value, json};

use super::cases::{Case, Scenario};
use super::checks;
use super::client::SandboxClient;
use crate::command_line::{Failure, Printer};
use crate::sandbox::Exchange;

/// Polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Amount of the partial refund, in yuan.
const PARTIAL_REFUND: &str = "0.50";
/// Number of orders whose webhooks are withheld.
const MISSED_ORDERS: usize = 3;

/// Result of one case, with its evidence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum CaseResult {
    /// The SP behaved as required.
    Passed(String),
    /// The SP violated the requirement.
    Failed(String),
    /// The behaviour could not be observed.
    NotObserved(String),
}

/// State of one run of the suite.
pub(super) struct Run {
    client: SandboxClient,
    driver: Option<String>,
    timeout: Duration,
    password: String,
    product: String,
    /// Subscribers who confirm purchases.
    buyers: Vec<String>,
    /// Number of purchases so far.
    purchases: usize,
    /// Exchanges recorded since the run began.
    exchanges: Vec<Exchange>,
    /// Number of the last exchange that was fetched.
    last: u64,
    /// An order that the SP has accepted.
    accepted: Option<String>,
}

/// Reason why a case ended early.
enum EarlyExit {
    /// The result of the case is already known.
    Decided(CaseResult),
    /// The sandbox failed, not the SP.
    Failure(Failure),
}

impl From<Failure> for EarlyExit {
    fn from(failure: Failure) -> Self {
        Self::Failure(failure)
    }
}

fn failed(reason: impl Into<String>) -> EarlyExit {
    EarlyExit::Decided(CaseResult::Failed(reason.into()))
}

fn not_observed(reason: impl Into<String>) -> EarlyExit {
    EarlyExit::Decided(CaseResult::NotObserved(reason.into()))
}

/// Evidence for a case that has passed.
type ScenarioResult = Result<String, EarlyExit>;

impl Run {
    /// Starts a run and clears the sandbox's fault profiles.
    pub(super) async fn begin(
        client: SandboxClient,
        sandbox: &Value,
        driver: Option<String>,
        timeout: Duration,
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
            timeout,
            purchases: 0,
            exchanges: Vec::new(),
            accepted: None,
        };
        run.clear_faults().await?;
        Ok(run)
    }

    /// Runs a case and clears the fault profiles afterwards.
    ///
    /// # Errors
    /// Fails if the sandbox does not work.
    pub(super) async fn run_case(&mut self, case: &Case, printer: &mut Printer) -> Result<CaseResult, Failure> {
        let from = self.poll().await?;
        let passed = match case.scenario {
            Scenario::Accepted => self.accepted().await,
            Scenario::Resent(variant) => self.resent(variant).await,
            Scenario::ResponseLost => self.response_lost().await,
            Scenario::Several => self.several().await,
            Scenario::Cancel => self.cancel().await,
            Scenario::Forged(variant) => self.forged(variant).await,
            Scenario::Charge(faults) => self.charge(from, faults, printer).await,
            Scenario::Refund => self.refund(printer).await,
            Scenario::Reversal => self.reversal(printer).await,
            Scenario::Events => self.events(from, printer).await,
            Scenario::Signed => Err(EarlyExit::Decided(checks::signed(&self.exchanges))),
            Scenario::Nonces => Err(EarlyExit::Decided(checks::nonces(&self.exchanges))),
            Scenario::RequestIds => Err(EarlyExit::Decided(checks::request_ids(&self.exchanges))),
        };
        self.clear_faults().await?;
        match passed {
            Ok(exchanges) => Ok(CaseResult::Passed(exchanges)),
            Err(EarlyExit::Decided(result)) => Ok(result),
            Err(EarlyExit::Failure(failure)) => Err(failure),
        }
    }

    async fn clear_faults(&self) -> Result<(), Failure> {
        self.client.set_faults("request-faults", json!({})).await?;
        self.client.set_faults("webhook-faults", json!({})).await
    }

    /// Fetches new exchanges and returns how many were recorded since the run began.
    async fn poll(&mut self) -> Result<usize, Failure> {
        let (newer, last) = self.client.exchanges(self.last).await?;
        self.exchanges.extend(newer);
        self.last = last;
        Ok(self.exchanges.len())
    }

    /// Polls until `find` matches the exchanges from index `from` on. Returns `None` on timeout.
    async fn until<R>(
        &mut self,
        mut find: impl FnMut(&[Exchange]) -> Option<R>,
        from: usize,
    ) -> Result<Option<R>, Failure> {
        let end = Instant::now() + self.timeout;
        loop {
            self.poll().await?;
            if let Some(found) = find(&self.exchanges[from..]) {
                return Ok(Some(found));
            }
            if Instant::now() > end {
                return Ok(None);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Places an order and returns its id.
    async fn buy(&mut self) -> Result<String, Failure> {
        let msisdn = &self.buyers[self.purchases % self.buyers.len()];
        self.purchases += 1;
        let purchase = endpoints::place_order(&PlaceOrderRequest::new(msisdn, &self.product, &self.password));
        let response = self.client.send(purchase).await?;
        if response.is_success() {
            Ok(response.text("order_id").to_owned())
        } else {
            Err(Failure::start(format!("a purchase in the sandbox: {response}")))
        }
    }

    /// Waits until an order has `status`.
    async fn wait_for_status(&self, order: &str, status: &str) -> Result<(), EarlyExit> {
        let end = Instant::now() + self.timeout;
        loop {
            let now = self.client.send(endpoints::order(order)).await?.text("status").to_owned();
            if now == status {
                return Ok(());
            }
            if Instant::now() > end {
                return Err(failed(format!("{order} is {now} and not {status}")));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Checks that the SP accepted every webhook of `kind` about `order`, and returns their number.
    async fn accepts_each(&mut self, kind: &str, order: &str) -> Result<usize, EarlyExit> {
        self.poll().await?;
        let response: Vec<_> = self.exchanges.iter().filter(|exchange| exchange.has_webhook(kind, order)).collect();
        match response.iter().find(|exchange| !exchange.accepts(order)) {
            Some(other) => Err(failed(format!("the SP responded with {} {}", other.status, other.response))),
            None => Ok(response.len()),
        }
    }

    /// Places an order and waits until the SP has accepted it.
    async fn order(&mut self) -> Result<String, EarlyExit> {
        let order = self.buy().await?;
        if let Err(halt) = self.wait_for_status(&order, "delivered").await {
            // The SP's response explains more than the timeout does.
            self.accepts_each("deliver", &order).await?;
            return Err(halt);
        }
        self.accepted = Some(order.clone());
        Ok(order)
    }

    /// Returns an accepted order, placing a new one if necessary.
    async fn accepted_order(&mut self) -> Result<String, EarlyExit> {
        match self.accepted.clone() {
            Some(order) => Ok(order),
            None => self.order().await,
        }
    }

    /// Returns a new accepted order that later cases do not reuse.
    async fn exclusive_order(&mut self) -> Result<String, EarlyExit> {
        let order = self.order().await?;
        self.accepted = None;
        Ok(order)
    }

    async fn accepted(&mut self) -> ScenarioResult {
        let started = Instant::now();
        let order = self.order().await?;
        Ok(format!("{order}, delivered after {} ms", started.elapsed().as_millis()))
    }

    async fn resent(&mut self, variant: &str) -> ScenarioResult {
        let order = self.accepted_order().await?;
        self.accepts_resent(&[order], variant).await
    }

    async fn accepts_resent(&mut self, orders: &[String], variant: &str) -> ScenarioResult {
        let (status, response) = self.client.resend_webhooks(orders, variant).await?;
        self.poll().await?;
        let last = self.exchanges.iter().rev().find(|exchange| exchange.has_webhook("deliver", &orders[0]));
        if last.is_some_and(|last| orders.iter().all(|order| last.accepts(order))) {
            Ok(format!("{status}, {} accepted", orders.len()))
        } else {
            Err(failed(format!("the SP responded with {status} {response}")))
        }
    }

    async fn response_lost(&mut self) -> ScenarioResult {
        self.client.set_faults("webhook-faults", json!({ "next": ["response_lost"] })).await?;
        let order = self.order().await?;
        match self.accepts_each("deliver", &order).await? {
            0 | 1 => Err(not_observed(format!("{order} had only one webhook"))),
            times => Ok(format!("{order}, sent and accepted {times} times")),
        }
    }

    async fn several(&mut self) -> ScenarioResult {
        let orders = [self.order().await?, self.order().await?];
        self.accepts_resent(&orders, "again").await
    }

    async fn cancel(&mut self) -> ScenarioResult {
        let order = self.exclusive_order().await?;
        let response = self.client.send(endpoints::reverse_order(&order, "conformance")).await?;
        if !response.is_success() {
            return Err(Failure::start(format!("a reversal in the sandbox: {response}")).into());
        }
        let accepts = |exchange: &Exchange| exchange.has_webhook("cancel", &order) && exchange.accepts(&order);
        if self.until(|exchanges| exchanges.iter().any(accepts).then_some(()), 0).await?.is_some() {
            return Ok(format!("{order}, reversed"));
        }
        let times = self.accepts_each("cancel", &order).await?;
        Err(not_observed(format!("{order} had {times} webhooks")))
    }

    async fn forged(&mut self, variant: &str) -> ScenarioResult {
        let order = self.accepted_order().await?;
        let (status, response) = self.client.resend_webhooks(&[order], variant).await?;
        match status {
            400..500 => Ok(format!("refused with {status}")),
            0 => Err(not_observed(format!("no response: {response}"))),
            _ => Err(failed(format!("the SP responded with {status} {response}"))),
        }
    }

    /// Posts a task to the driver or, without a driver, prints it as an instruction.
    async fn assign(&self, task: Value, text: &str, printer: &mut Printer) -> Result<(), EarlyExit> {
        let Some(driver) = &self.driver else {
            printer.line(format!("  → within {} s: {text}", self.timeout.as_secs()));
            return Ok(());
        };
        let given = self.client.post_task(driver, &task).await;
        given.map_err(|reason| not_observed(format!("--driver {driver}: {reason}")))
    }

    /// Waits for a successful request to `path` that took more attempts than the number of injected faults.
    async fn wait_for_request(&mut self, from: usize, path: &str, faults: usize) -> Result<Exchange, EarlyExit> {
        let find = |exchanges: &[Exchange]| {
            let requests = checks::requests_to(exchanges, path);
            let done = checks::repeated(&requests).transpose()?;
            Some(done.map(|done| (done.clone(), requests.len())))
        };
        match self.until(find, from).await? {
            Some(Ok((done, count))) if count > faults => Ok(done),
            Some(Ok((_, count))) => Err(not_observed(format!("{path} was requested {count} times"))),
            Some(Err(reason)) => Err(failed(reason)),
            None => Err(match checks::requests_to(&self.exchanges[from..], path).len() {
                0 => not_observed(format!("{path} was not requested")),
                count => failed(format!("{path} was requested {count} times without success")),
            }),
        }
    }

    async fn charge(&mut self, from: usize, faults: &[&str], printer: &mut Printer) -> ScenarioResult {
        self.client.set_faults("request-faults", json!({ "next": faults })).await?;
        self.purchases += 1;
        let (buyer, product) = (&self.buyers[self.purchases % self.buyers.len()], &self.product);
        let task = json!({ "task": "charge", "msisdn": buyer, "product_id": product, "quantity": 1 });
        self.assign(task, &format!("charge {buyer} for one of {product}"), printer).await?;
        let done = self.wait_for_request(from, "/v1/sp/charges", faults.len()).await?;
        let order = done.response["order_id"].as_str().unwrap_or_default();
        self.wait_for_status(order, "delivered").await?;
        Ok(format!("{order}, delivered; {} requests", faults.len() + 1))
    }

    async fn refund(&mut self, printer: &mut Printer) -> ScenarioResult {
        let order = self.exclusive_order().await?;
        let from = self.poll().await?;
        self.client.set_faults("request-faults", json!({ "next": ["response_lost"] })).await?;
        let task = json!({ "task": "refund", "order_id": order, "amount": PARTIAL_REFUND });
        self.assign(task, &format!("refund {PARTIAL_REFUND} of {order}"), printer).await?;
        self.wait_for_request(from, &format!("/v1/sp/orders/{order}/refunds"), 1).await?;
        let refunded = self.client.send(endpoints::order(&order)).await?.text("refunded").to_owned();
        if refunded == PARTIAL_REFUND {
            Ok(format!("{order}, {refunded} refunded"))
        } else {
            Err(failed(format!("{refunded} of {order} was refunded, and not {PARTIAL_REFUND}")))
        }
    }

    async fn reversal(&mut self, printer: &mut Printer) -> ScenarioResult {
        let order = self.exclusive_order().await?;
        let from = self.poll().await?;
        let task = json!({ "task": "reversal", "order_id": order });
        self.assign(task, &format!("reverse {order}"), printer).await?;
        self.wait_for_request(from, &format!("/v1/sp/orders/{order}/reversal"), 0).await?;
        self.wait_for_status(&order, "reversed").await?;
        Ok(format!("{order}, reversed"))
    }

    async fn events(&mut self, from: usize, printer: &mut Printer) -> ScenarioResult {
        self.client.set_faults("webhook-faults", json!({ "dead": true })).await?;
        let mut orders = Vec::new();
        for _ in 0..MISSED_ORDERS {
            orders.push(self.buy().await?);
        }
        for order in &orders {
            self.wait_for_status(order, "delivering").await?;
        }
        let text = "read the missed events by sequence number";
        self.assign(json!({ "task": "read_events" }), text, printer).await?;
        let read = self.until(|exchanges| checks::read(exchanges, &orders).transpose(), from).await?;
        self.clear_faults().await?;
        let read = match read {
            Some(read) => read.map_err(failed)?,
            None => return Err(not_observed(checks::unread(&self.exchanges[from..]))),
        };
        for order in &orders {
            self.wait_for_status(order, "delivered").await?;
        }
        Ok(format!("{read}; {MISSED_ORDERS} orders accepted afterwards"))
    }
}
