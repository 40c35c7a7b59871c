//! The runner of the scripted day. It sends each step through the API, compares the result with the expected one and
//! prints one line. Unexpected results are also recorded for the final summary.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_client::{
    Client, OpenAccountRequest, OrderResponse, PlaceOrderRequest, Request, Response, endpoints, fen, yuan,
};
use mpss_domain::{BusinessDay, Msisdn, ProvinceId};
use mpss_server::development;
use serde_json::json;

use super::cluster::DemoCluster;
use super::subscribers::{DemoSubscriber, PASSWORD, Subscribers};
use crate::command_line::{Failure, Paint, Printer, pad, wrap};

/// Time to wait for an order to become final, in seconds; `Prefer: wait`.
const FINAL_WAIT_S: u32 = 10;

/// A published product.
#[derive(Debug, Clone)]
pub(crate) struct Product {
    /// Its id.
    pub(crate) id: String,
    /// The province that sells it.
    pub(crate) province: ProvinceId,
    /// Title shown to subscribers.
    pub(crate) title: &'static str,
    /// Unit price in fen; for a bill, the maximum amount.
    pub(crate) price: i128,
    /// Id of its SP.
    pub(crate) sp: String,
}

/// The expected state of a stored-value account.
#[derive(Debug, Clone)]
pub(crate) struct Wallet {
    /// Its id.
    pub(crate) account: String,
    /// The home province.
    pub(crate) home: ProvinceId,
    /// Expected balance, in fen.
    pub(crate) balance: i128,
    /// Expected number of SMS to its owner.
    pub(crate) sms: u64,
}

/// An order that the script has placed.
#[derive(Debug, Clone)]
pub(crate) struct PlacedOrder {
    /// Its id.
    pub(crate) id: String,
    /// The serving province.
    pub(crate) province: ProvinceId,
}

/// The parameters of a purchase.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Purchase<'a> {
    /// The product.
    pub(crate) product: &'a Product,
    /// Quantity.
    pub(crate) quantity: u32,
    /// The province that receives the request, if it is not the product's.
    pub(crate) requested_at: Option<ProvinceId>,
    /// The payment password to send.
    pub(crate) password: &'a str,
    /// The kind of account that pays, or `default` for an external default account that the request does not name.
    pub(crate) account: &'a str,
    /// The number of the bill to pay, and its amount in fen.
    pub(crate) bill: Option<(&'a str, i128)>,
}

impl<'a> Purchase<'a> {
    /// Returns a purchase of `quantity` items in the product's province, with the correct password.
    pub(crate) const fn of(product: &'a Product, quantity: u32) -> Self {
        Self { product, quantity, requested_at: None, password: PASSWORD, account: "virtual", bill: None }
    }

    pub(crate) const fn from(self, account: &'a str) -> Self {
        Self { account, ..self }
    }

    pub(crate) const fn bill(self, number: &'a str, fen: i128) -> Self {
        Self { bill: Some((number, fen)), ..self }
    }

    pub(crate) const fn requested_at(self, place: ProvinceId) -> Self {
        Self { requested_at: Some(place), ..self }
    }

    pub(crate) const fn password(self, password: &'a str) -> Self {
        Self { password, ..self }
    }

    pub(crate) fn place(&self) -> ProvinceId {
        self.requested_at.unwrap_or(self.product.province)
    }

    /// Returns the total price, in fen.
    pub(crate) fn cost(&self) -> i128 {
        self.bill.map_or(self.product.price * i128::from(self.quantity), |(_, fen)| fen)
    }

    /// Returns the amount debited from the virtual account, in fen.
    fn cost_here(&self) -> i128 {
        if self.account == "virtual" { self.cost() } else { 0 }
    }

    /// Returns the request with which `msisdn` makes this purchase.
    pub(crate) fn request(&self, msisdn: Msisdn) -> Request<OrderResponse> {
        let (bill_number, bill_amount) = self.bill.map(|(number, fen)| (number.into(), yuan(fen).into())).unzip();
        let (msisdn, quantity) = (msisdn.to_string(), self.quantity);
        let account_kind = (self.account != "default").then(|| self.account.into());
        let price = self.bill.is_none().then(|| yuan(self.product.price).into());
        let single = PlaceOrderRequest::new(&msisdn, &self.product.id, self.password);
        endpoints::place_order(&PlaceOrderRequest { quantity, price, account_kind, bill_number, bill_amount, ..single })
            .with_field("location", self.place().to_string())
    }

    fn describe(&self) -> String {
        let times = if self.quantity == 1 { String::new() } else { format!(" ×{}", self.quantity) };
        let bill = self.bill.map_or_else(String::new, |(number, _)| format!(" {number}"));
        let account = match self.account {
            "communication" => ", on the phone bill",
            "bank" => ", from the bank",
            "default" => ", naming no account",
            _ => "",
        };
        let place = self.place();
        format!("{}{times}{bill} in {} {}{account}", self.product.title, place.name_zh(), place)
    }
}

/// The runner of the scripted day.
pub(crate) struct DayRunner<'p> {
    /// The nodes and simulators.
    pub(crate) cluster: DemoCluster,
    /// The HTTP client.
    pub(crate) caller: Client,
    /// Subscribers of the day.
    pub(crate) subscribers: Subscribers,
    /// Accounts by number.
    pub(crate) wallets: BTreeMap<Msisdn, Wallet>,
    /// Orders that have been paid, including those reversed later.
    pub(crate) orders: Vec<PlacedOrder>,
    printer: &'p mut Printer,
    violations: Vec<String>,
    steps: u64,
    /// The number of the day. It is part of names at the simulators, so that each day has its own.
    day: u64,
}

impl<'p> DayRunner<'p> {
    /// Creates a runner for a new day.
    pub(crate) fn new(mut cluster: DemoCluster, printer: &'p mut Printer) -> Result<Self, Failure> {
        let day = cluster.begin_day()?;
        // Idempotency keys are retained for days, so those of an earlier day must not be reused.
        let caller = development::client(format!("demo-{}-{day}", std::process::id()));
        Ok(Self {
            cluster,
            caller,
            subscribers: Subscribers::of_day(day)?,
            wallets: BTreeMap::new(),
            orders: Vec::new(),
            printer,
            violations: Vec::new(),
            steps: 0,
            day,
        })
    }

    /// Prints the heading of a scenario.
    pub(crate) fn section(&mut self, zh: &str, en: &str) {
        self.printer.heading(format!("{zh}  {en}"));
    }

    /// Returns all unexpected results.
    pub(crate) fn violations(&self) -> &[String] {
        &self.violations
    }

    /// Returns the number of steps so far.
    pub(crate) const fn steps(&self) -> u64 {
        self.steps
    }

    /// Returns the printer.
    pub(crate) fn printer(&mut self) -> &mut Printer {
        self.printer
    }

    /// Returns the cluster after the day.
    pub(crate) fn into_cluster(self) -> DemoCluster {
        self.cluster
    }

    /// Returns an SP name or UPP order number for the simulator that is unique to this day.
    pub(crate) fn of_day(&self, name: &str) -> String {
        format!("{name}-{}", self.day)
    }

    /// Returns the base URLs of a province's public API.
    pub(crate) fn urls(&self, province: ProvinceId) -> Vec<String> {
        self.cluster.urls(province)
    }

    /// Advances all clocks to ten minutes after the start of `day`.
    pub(crate) async fn advance_to(&self, day: BusinessDay) -> Result<(), Failure> {
        let request = Request::put("/simulator/clock", json!({ "at": format!("{day}T00:10:00+08:00") }));
        self.caller.call(std::slice::from_ref(&self.cluster.simulators()["clock"]), &request).await?;
        Ok(())
    }

    /// Reports a step with the expected result.
    pub(crate) fn report_success(&mut self, actor: &str, what: &str, moved: Option<i128>, took: Duration) {
        self.report("✓", Paint::Success, actor, what, moved, Some(took));
    }

    /// Reports a step with an unexpected result. The day continues where possible.
    pub(crate) fn report_failure(&mut self, actor: &str, what: impl Into<String>) {
        let what = what.into();
        self.report("✗", Paint::Error, actor, &what, None, None);
        self.violations.push(format!("{actor}: {what}"));
    }

    fn report(
        &mut self,
        mark: &str,
        paint: Paint,
        actor: &str,
        what: &str,
        moved: Option<i128>,
        took: Option<Duration>,
    ) {
        // With the amount and the duration, a line has 100 columns.
        const ACTOR: usize = 27;
        const WHAT: usize = 49;
        self.steps += 1;
        let mark = self.printer.paint(paint, mark);
        let moved = moved.map_or_else(String::new, |fen| format!("{}{}", if fen > 0 { "+" } else { "" }, yuan(fen)));
        let took = took.map_or_else(String::new, |took| format!("{} ms", took.as_millis()));
        let mut lines = wrap(what, WHAT).into_iter();
        let first = lines.next().unwrap_or_default();
        let line = format!("  {mark} {} {} {moved:>9} {took:>8}", pad(actor, ACTOR), pad(&first, WHAT));
        self.printer.line(line.trim_end());
        for more in lines {
            self.printer.line(format!("    {} {more}", pad("", ACTOR)));
        }
    }

    /// Formats a subscriber as `陈静 广东 18912345678`.
    pub(crate) fn actor(subscriber: &DemoSubscriber) -> String {
        format!("{} {} {}", pad(subscriber.name, 4), pad(subscriber.home.name_zh(), 4), subscriber.msisdn)
    }

    /// Records an expected change of a subscriber's balance, and the expected SMS.
    pub(crate) fn moved(&mut self, msisdn: Msisdn, fen: i128, messages: u64) {
        if let Some(wallet) = self.wallets.get_mut(&msisdn) {
            wallet.balance += fen;
            wallet.sms += messages;
        }
    }

    /// Returns the response if it is successful; otherwise reports a failure.
    pub(crate) fn expect_success(&mut self, actor: &str, what: &str, response: Response) -> Option<Response> {
        if response.is_success() {
            return Some(response);
        }
        self.report_failure(actor, format!("{what}: {response}"));
        None
    }

    /// Checks that the response has `status`, and reports the result.
    pub(crate) fn responded(&mut self, actor: &str, what: &str, status: u16, response: &Response) {
        if response.status == status {
            self.report_success(actor, what, None, response.elapsed);
        } else {
            self.report_failure(actor, format!("{what}: must get {status}, and got {response}"));
        }
    }

    /// Checks that the response is the refusal `code`, and reports the result.
    pub(crate) fn refused(&mut self, actor: &str, what: &str, code: &str, response: &Response) {
        if (400..500).contains(&response.status) && response.code() == code {
            let reason = format!("{what} → refused: {code} {}", response.text("detail_zh"));
            self.report_success(actor, &reason, None, response.elapsed);
        } else {
            self.report_failure(actor, format!("{what}: must be refused as {code}, and is {response}"));
        }
    }

    /// Opens an account and tops it up in cash.
    pub(crate) async fn opens(
        &mut self,
        subscriber: &DemoSubscriber,
        cash: i128,
        limits: Option<(i128, i128)>,
    ) -> Result<(), Failure> {
        let (actor, urls) = (Self::actor(subscriber), self.urls(subscriber.home));
        let msisdn = subscriber.msisdn.to_string();
        let mut body = OpenAccountRequest::new(&msisdn, "virtual", PASSWORD);
        (body.per_payment_limit, body.daily_limit) =
            limits.map(|(each, daily)| (yuan(each).into(), yuan(daily).into())).unzip();
        let response = self.caller.send(&urls, &endpoints::open_account(&body)).await?;
        let Some(response) = self.expect_success(&actor, "opens an account", response) else { return Ok(()) };
        let account = response.text("account_id").to_owned();
        let wallet = Wallet { account: account.clone(), home: subscriber.home, balance: 0, sms: 1 };
        self.wallets.insert(subscriber.msisdn, wallet);
        let limits = (response.text("per_payment_limit").to_owned(), response.text("daily_limit").to_owned());
        let topped = self.caller.send(&urls, &endpoints::top_up_in_cash(&account, &yuan(cash))).await?;
        let took = response.elapsed + topped.elapsed;
        if self.expect_success(&actor, "tops up", topped).is_some() {
            self.moved(subscriber.msisdn, cash, 1);
            let what = format!("opens an account (limits {} / {}), tops up at an agent", limits.0, limits.1);
            self.report_success(&actor, &what, Some(cash), took);
        }
        Ok(())
    }

    /// Signs a subscriber in and returns a client with the session.
    pub(crate) async fn session_of(&self, subscriber: &DemoSubscriber) -> Result<Client, Failure> {
        let request = endpoints::create_session(&subscriber.msisdn.to_string(), PASSWORD);
        let session = self.caller.send(&self.urls(subscriber.home), &request).await?;
        if !session.is_success() {
            return Err(Failure::check(format!("{} cannot sign in: {session}", subscriber.name)));
        }
        Ok(self.caller.with_token(session.text("token")))
    }

    /// Sends a purchase and returns the response.
    pub(crate) async fn try_purchase(&self, msisdn: Msisdn, purchase: Purchase<'_>) -> Result<Response, Failure> {
        Ok(self.caller.send(&self.urls(purchase.place()), &purchase.request(msisdn)).await?)
    }

    /// Waits until an order is final and returns it.
    pub(crate) async fn settled(&self, order: &PlacedOrder) -> Result<Response, Failure> {
        Ok(self.caller.send(&self.urls(order.province), &endpoints::order(&order.id).wait(FINAL_WAIT_S)).await?)
    }

    /// Makes a purchase that must be paid and delivered.
    pub(crate) async fn buys(
        &mut self,
        subscriber: &DemoSubscriber,
        purchase: Purchase<'_>,
    ) -> Result<Option<PlacedOrder>, Failure> {
        self.buys_and_gets(subscriber, purchase, "delivered").await
    }

    /// Makes a purchase that must be paid and then end in `status`: `delivered` or `reversed`.
    pub(crate) async fn buys_and_gets(
        &mut self,
        subscriber: &DemoSubscriber,
        purchase: Purchase<'_>,
        status: &str,
    ) -> Result<Option<PlacedOrder>, Failure> {
        let (actor, what) = (Self::actor(subscriber), format!("buys {}", purchase.describe()));
        let response = self.try_purchase(subscriber.msisdn, purchase).await?;
        let Some(response) = self.expect_success(&actor, &what, response) else { return Ok(None) };
        let order = PlacedOrder { id: response.text("order_id").to_owned(), province: purchase.product.province };
        self.orders.push(order.clone());
        self.moved(subscriber.msisdn, -purchase.cost_here(), 1);
        let settled = self.settled(&order).await?;
        let took = response.elapsed + settled.elapsed;
        if settled.text("status") != status {
            self.report_failure(&actor, format!("{what}: must be {status}, and is {settled}"));
            return Ok(Some(order));
        }
        if fen(settled.text("amount")) != Some(purchase.cost()) {
            self.report_failure(&actor, format!("{what}: must cost {}: {settled}", yuan(purchase.cost())));
        }
        if status == "reversed" {
            self.moved(subscriber.msisdn, purchase.cost_here(), 1);
            self.report_success(
                &actor,
                &format!("{what}: paid, not delivered, reversed: money is back"),
                Some(0),
                took,
            );
        } else {
            let paid = if subscriber.home == purchase.product.province { "paid" } else { "debited at home" };
            let home = if subscriber.home == purchase.product.province { "" } else { subscriber.home.name_zh() };
            let space = if home.is_empty() { "" } else { " " };
            let what = format!("{what}: {paid}{space}{home}, delivered");
            self.report_success(&actor, &what, Some(-purchase.cost()), took);
        }
        Ok(Some(order))
    }

    /// Makes a purchase that must be refused with `code`.
    pub(crate) async fn may_not_buy(
        &mut self,
        subscriber: &DemoSubscriber,
        purchase: Purchase<'_>,
        code: &str,
    ) -> Result<(), Failure> {
        let response = self.try_purchase(subscriber.msisdn, purchase).await?;
        self.refused(&Self::actor(subscriber), &format!("tries {}", purchase.describe()), code, &response);
        Ok(())
    }
}
