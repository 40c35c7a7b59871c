//! `mpss simulate compose buy`: roaming purchases at a fixed rate, and the check that each acknowledged one exists exactly once.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use futures::StreamExt;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use mpss_client::{Client, PlaceOrderRequest, Request, Response, StatementResponse, endpoints};
use mpss_harness::launcher::poll::ticker;
use mpss_harness::launcher::{Ledgers, TrialBalance};
use mpss_values::StatementKind;

use super::nation::{GROUPS, Group, HOME, NATIONAL, SERVING, wait_for};
use super::state::{SeedState, Wallet};
use crate::command_line::{Failure, Printer};
use crate::demo::subscribers::PASSWORD;

/// Number of subscribers who share the load. By default, each may send 20 requests a second.
pub(super) const BUYERS: usize = 20;
/// Pause before the one retry.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Interval between two lines of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
/// The statuses of an order that changes without a further request.
const IN_PROGRESS: [&str; 5] = ["created", "paying", "paid", "delivering", "reversing"];
/// The statuses with which a response acknowledges a payment. HTTP 201 alone only accepts the order.
const PAID: [&str; 3] = ["paid", "delivering", "delivered"];

/// The roaming product, and the channels of the two provinces.
pub(super) struct Shop<'a> {
    pub(super) serving: &'a Group,
    /// The channel of the serving province.
    pub(super) till: Client,
    pub(super) product: String,
    home: &'a Group,
    /// The channel of the home province.
    counter: Client,
}

/// One purchase, and the final response that it got within two attempts.
struct Attempt {
    /// Index of the buyer.
    buyer: usize,
    request: Request,
    is_retried: bool,
    response: Option<Response>,
}

/// An order, as its buyer and the serving province know it.
struct Order {
    id: String,
    is_acknowledged: bool,
    /// Its final status, or the error code of the request that reads it.
    status: String,
}

/// Returns the request of a visitor who buys `product` in the serving province.
pub(super) fn purchase(wallet: &Wallet, product: &str) -> Request {
    let request: Request = endpoints::place_order(&PlaceOrderRequest::new(&wallet.msisdn, product, PASSWORD)).cast();
    request.with_field("location", SERVING.province().to_string())
}

impl<'a> Shop<'a> {
    pub(super) fn new(serving: &'a Group, home: &'a Group, state: &mut SeedState) -> Result<Self, Failure> {
        let product = state.roaming_product.clone().filter(|_| state.of(HOME).wallets.len() > BUYERS);
        let product = product.ok_or_else(|| Failure::start("seed has not finished: see `docker compose logs seed`"))?;
        let till = serving.client.with_token(&state.of(SERVING).channel);
        Ok(Self { serving, till, product, home, counter: home.client.with_token(&state.of(HOME).channel) })
    }

    /// Signs a subscriber in, and returns the session.
    pub(super) async fn session(&self, wallet: &Wallet) -> Result<String, Failure> {
        let session =
            self.counter.call(&self.home.public, &endpoints::create_session(&wallet.msisdn, PASSWORD)).await?;
        Ok(session["token"].as_str().unwrap_or_default().to_owned())
    }

    /// Reads an order from the serving province until it is no longer in progress.
    pub(super) async fn final_order(&self, session: &str, id: &str) -> Result<Response, Failure> {
        let request = endpoints::order(id).header("mpss-session", session).wait(5);
        let read = async || -> Result<Response, String> {
            let order = self.till.send(&self.serving.public, &request).await?;
            if IN_PROGRESS.contains(&order.text("status")) {
                return Err(format!("it is {}", order.text("status")));
            }
            Ok(order)
        };
        wait_for(&format!("the end of order {id}"), read).await
    }

    /// Reads one page of a statement from the home province.
    async fn statement(
        &self,
        wallet: &Wallet,
        session: &str,
        cursor: Option<&str>,
    ) -> Result<StatementResponse, Failure> {
        let request = endpoints::statement(&wallet.account_id).header("mpss-session", session);
        let request = request.query(cursor.map(|cursor| ("cursor", cursor)).as_slice());
        Ok(self.counter.call(&self.home.public, &request).await?)
    }

    /// Sends purchase number `index` to one node and, without a final response, once more to the next.
    async fn attempt(&self, index: usize, buyers: &[Wallet]) -> Attempt {
        let (buyer, nodes) = (index % buyers.len(), &self.serving.public);
        let request = purchase(&buyers[buyer], &self.product).with_key(self.till.key());
        let (mut is_retried, mut response) = (false, None);
        for node in [index, index + 1] {
            if node > index {
                is_retried = true;
                tokio::time::sleep(RETRY_AFTER).await;
            }
            let sent = self.till.send_once(&nodes[node % nodes.len()], &request).await;
            response = sent.ok().filter(|response| !response.is_retryable());
            if response.is_some() {
                break;
            }
        }
        Attempt { buyer, request, is_retried, response }
    }

    /// Compares one buyer's `attempts` with the orders, and with the statement after log index `since` of the home
    /// province. Returns one message for each difference.
    async fn verify(&self, wallet: &Wallet, attempts: Vec<&Attempt>, since: u64) -> Result<Vec<String>, Failure> {
        let (session, mut orders) = (self.session(wallet).await?, Vec::new());
        for attempt in attempts {
            let response = match &attempt.response {
                Some(response) => response.clone(),
                // The request may have been applied, and its idempotency key finds out.
                None => self.till.send(&self.serving.public, &attempt.request).await?,
            };
            if response.is_success() {
                let id = response.text("order_id").to_owned();
                let order = self.final_order(&session, &id).await?;
                let status = if order.is_success() { order.text("status") } else { order.code() }.to_owned();
                orders.push(Order { id, is_acknowledged: is_paid(&response), status });
            }
        }
        let (mut debits, mut cursor) = (BTreeMap::<String, i32>::new(), None::<String>);
        loop {
            let page = self.statement(wallet, &session, cursor.as_deref()).await?;
            for entry in page.entries.iter().filter(|entry| entry.log_index > since) {
                if let Some(order) = entry.order() {
                    *debits.entry(order.to_owned()).or_default() +=
                        if entry.kind == StatementKind::Purchase { 1 } else { -1 };
                }
            }
            if page.next_cursor.is_none() || page.entries.iter().any(|entry| entry.log_index <= since) {
                return Ok(differences(&orders, debits));
            }
            cursor = page.next_cursor;
        }
    }
}

/// Makes `rate` purchases a second for `seconds`, then checks them and the books.
pub(super) async fn run(admin: &Path, rate: u32, seconds: u32, printer: &mut Printer) -> Result<(), Failure> {
    let mut state = SeedState::load(admin)?;
    let national = Group::open(admin, NATIONAL)?;
    let serving = Group::open(admin, SERVING)?;
    let home = Group::open(admin, HOME)?;
    let shop = Shop::new(&serving, &home, &mut state)?;
    // The first wallet is for the portal, where a purchase would count as a debit without an order.
    let buyers = &state.of(HOME).wallets[1..];
    let session = shop.session(&buyers[0]).await?;
    let since = shop.statement(&buyers[0], &session, None).await?.log_index;

    let attempts = Box::pin(load(&shop, buyers, rate, seconds, printer)).await;
    let count = |is_counted: fn(&Attempt) -> bool| attempts.iter().filter(|attempt| is_counted(attempt)).count();
    let sent = attempts.len();
    let acknowledged = count(is_acknowledged);
    let retried = count(|attempt| attempt.is_retried);
    let failed = count(|attempt| !attempt.response.as_ref().is_some_and(Response::is_success));
    let unpaid = sent - acknowledged - failed;
    printer.line(format!(
        "{sent} sent: {acknowledged} acknowledged as paid, {unpaid} accepted without a payment yet, {failed} refused or \
         unanswered; {retried} needed the retry"
    ));
    if let Some(refusal) = attempts.iter().filter_map(|attempt| attempt.response.as_ref()).find(|got| !got.is_success())
    {
        printer.line(format!("the first refusal: {refusal}"));
    }
    printer.record("unpaid", unpaid);
    for (name, number) in [("sent", sent), ("acknowledged", acknowledged), ("retried", retried), ("failed", failed)] {
        printer.record(name, number);
    }

    let checks = buyers.iter().enumerate().map(|(buyer, wallet)| {
        Box::pin(shop.verify(wallet, attempts.iter().filter(|attempt| attempt.buyer == buyer).collect(), since))
    });
    let found = try_join_all(checks).await?.concat();
    if !found.is_empty() {
        return Err(Failure::check(found.join("\n")));
    }
    if acknowledged == 0 {
        return Err(Failure::check("no purchase was acknowledged"));
    }
    let replicas = wait_for("balanced books", async || check_books([&national, &serving, &home]).await).await?;
    printer.record("replicas", replicas);
    printer.conclude(format!(
        "Each of {acknowledged} acknowledged purchases is delivered and debited exactly once; the books of {replicas} \
         replicas balance, and clearing nets to zero."
    ));
    Ok(())
}

/// Starts the purchases at a fixed rate, without waiting for earlier ones, and returns when all have ended.
async fn load(shop: &Shop<'_>, buyers: &[Wallet], rate: u32, seconds: u32, printer: &mut Printer) -> Vec<Attempt> {
    let total = (rate * seconds) as usize;
    let (mut pace, mut progress) = (tokio::time::interval(Duration::from_secs(1) / rate), ticker(PROGRESS_INTERVAL));
    let mut started = 0;
    let mut running = FuturesUnordered::new();
    let mut ended = Vec::<Attempt>::new();
    while ended.len() < total {
        tokio::select! {
            _ = pace.tick(), if started < total => {
                running.push(shop.attempt(started, buyers));
                started += 1;
            }
            Some(attempt) = running.next() => ended.push(attempt),
            _ = progress.tick() => {
                let acknowledged = ended.iter().filter(|attempt| is_acknowledged(attempt)).count();
                printer.line(format!("{acknowledged} of {total} acknowledged"));
            }
        }
    }
    ended
}

fn is_acknowledged(attempt: &Attempt) -> bool {
    attempt.response.as_ref().is_some_and(is_paid)
}

fn is_paid(response: &Response) -> bool {
    response.is_success() && PAID.contains(&response.text("status"))
}

/// Compares `orders` with `debits`: for each order id, the number of debits minus that of reversals.
fn differences(orders: &[Order], mut debits: BTreeMap<String, i32>) -> Vec<String> {
    let mut found = Vec::new();
    for Order { id, is_acknowledged, status } in orders {
        let (is_delivered, count) = (status == "delivered", debits.remove(id).unwrap_or_default());
        if *is_acknowledged && !is_delivered {
            found.push(format!("order {id} was acknowledged, but is {status}"));
        } else if count != i32::from(is_delivered) {
            found.push(format!("order {id} is {status}, but is debited {count} times"));
        }
    }
    debits.retain(|_, count| *count != 0);
    found.extend(debits.keys().map(|id| format!("order {id} is debited, but no request has returned it")));
    found
}

/// Checks the trial balances of the replicas that respond, and returns their number.
async fn check_books(groups: [&Group; 3]) -> Result<usize, String> {
    let mut replicas = Vec::new();
    for group in groups {
        for (number, body) in group.probe_all(&endpoints::trial_balance()).await {
            replicas.push((group.plan.province(), number, Ok(TrialBalance::of(body))));
        }
    }
    let ledgers = Ledgers::check(&GROUPS.map(|plan| plan.province()), replicas);
    let violations = ledgers.violations();
    if violations.is_empty() { Ok(ledgers.replicas) } else { Err(violations.join("; ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count_differences(is_acknowledged: bool, status: &str, debits: &[(&str, i32)]) -> usize {
        let order = Order { id: "O1".to_owned(), is_acknowledged, status: status.to_owned() };
        differences(&[order], debits.iter().map(|(id, count)| ((*id).to_owned(), *count)).collect()).len()
    }

    #[test]
    fn order_that_is_paid_once_or_declined_without_a_debit_is_no_difference() {
        assert_eq!(count_differences(true, "delivered", &[("O1", 1), ("O2", 0)]), 0);
        assert_eq!(count_differences(false, "declined", &[]), 0);
    }

    #[test]
    fn lost_order_and_missing_double_or_stray_debit_are_differences() {
        assert_eq!(count_differences(true, "not_found", &[]), 1);
        assert_eq!(count_differences(true, "delivered", &[]), 1);
        assert_eq!(count_differences(true, "delivered", &[("O1", 2)]), 1);
        assert_eq!(count_differences(false, "declined", &[("O1", 1)]), 1);
        assert_eq!(count_differences(true, "delivered", &[("O1", 1), ("O2", 1)]), 1);
    }
}
