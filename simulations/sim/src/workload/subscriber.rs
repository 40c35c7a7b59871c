//! The sequential workload of one subscriber. Each turn has its own source of randomness, so that `shrink` can omit a
//! turn without affecting the others.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use mpss_client::{
    AwardPolicyDocument, ChangeAccountRequest, CreateAwardRequest, OrderResponse, PlaceOrderRequest, Request, endpoints,
};
use mpss_core::amount::yuan;
use mpss_domain::products::Application;
use mpss_domain::{ProvinceId, State};
use mpss_runtime::{Clock, Random};
use xxhash_rust::xxh3::xxh3_64;

use super::api_session::{ApiSession, ClientRequest, ClientResponse};
use super::cards::PurchasedOrder;
use super::customer_service::CustomerService;
use super::fixtures::{Fixtures, PASSWORD, PRICE, SimProduct, SimSubscriber};
use super::flows::{Flow, FlowWeights};
use super::{AcknowledgedOrder, BalanceRead, bad_requests};
use crate::world::SeededRandom;
use crate::world::clock::BEGIN_MS;

/// The password that subscribers change to.
const OTHER_PASSWORD: &str = "739164";
/// Number of wrong passwords from a subscriber who keeps guessing.
const GUESSES: u32 = 6;
/// The largest prize, in fen.
const PRIZE_MAX: i64 = 2_000;
/// Amount that an SP adds to its prize pool at a time, in fen.
const FUND: i64 = 10_000;
/// Number of concurrent purchases in the flow `racing`.
const RACERS: usize = 4;

/// Interval between two reads of a leader's state, and their maximum number.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const POLLS_MAX: u32 = 100;

/// Parameters of a subscriber's workload.
#[derive(Debug, Clone)]
pub struct WorkloadOptions {
    /// Weight of each flow.
    pub weights: FlowWeights,
    /// Minimum and maximum pause between two turns, in ms.
    pub pause_ms: (u64, u64),
    /// Share of requests that are sent twice, per million.
    pub twice: u32,
    /// Share of purchases that go to the busiest SP, per million.
    pub hot: u32,
    /// If given, only these turns are run, such as `13300046201:7`.
    pub only: Option<Arc<BTreeSet<String>>>,
}

/// The state of one subscriber's workload.
pub(super) struct SubscriberWorkload {
    pub(super) session: ApiSession,
    pub(super) me: SimSubscriber,
    pub(super) fixtures: Arc<Fixtures>,
    pub(super) rules: WorkloadOptions,
    pub(super) location: ProvinceId,
    /// The payment password that the subscriber believes to be current.
    pub(super) password: &'static str,
    /// Orders that may be reversed or refunded.
    pub(super) bought: Vec<(ProvinceId, String)>,
    /// Province, idempotency key, request and order id of each successful purchase.
    pub(super) placed: Vec<(ProvinceId, String, Request<OrderResponse>, String)>,
    /// Proofs collected for the subscriber's evicted orders.
    pub(super) proofs: Vec<mpss_domain::cold::Proof>,
    /// SP of each order.
    pub(super) sold_by: BTreeMap<String, String>,
    /// Province, idempotency key and request of the last purchase.
    last: Option<(ProvinceId, String, Request<OrderResponse>)>,
    /// Whether the subscriber has a phone bill account, and a bank account.
    pub(super) has_external: [bool; 2],
    /// Id of the card binding at the bank.
    pub(super) binding: Option<String>,
    /// Orders of cards.
    pub(super) cards: Vec<PurchasedOrder>,
    /// Orders of tickets.
    pub(super) tickets: Vec<PurchasedOrder>,
    /// Orders that paid bills, with the amount due in fen.
    pub(super) bills: Vec<(PurchasedOrder, i64)>,
    /// Orders of shipped products.
    pub(super) parcels: Vec<PurchasedOrder>,
    /// Number of recharge cards used so far.
    pub(super) recharge_count: u32,
}

/// Runs one subscriber's workload until `until`.
pub async fn run_subscriber(
    session: ApiSession,
    me: SimSubscriber,
    fixtures: Arc<Fixtures>,
    rules: WorkloadOptions,
    until: Duration,
) {
    SubscriberWorkload::new(session, me, fixtures, rules).run(0..u32::MAX, until).await;
}

impl SubscriberWorkload {
    pub(super) fn new(session: ApiSession, me: SimSubscriber, fixtures: Arc<Fixtures>, rules: WorkloadOptions) -> Self {
        Self {
            session,
            location: me.home,
            me,
            fixtures,
            rules,
            password: PASSWORD,
            bought: Vec::new(),
            placed: Vec::new(),
            proofs: Vec::new(),
            sold_by: BTreeMap::new(),
            last: None,
            has_external: [false; 2],
            binding: None,
            cards: Vec::new(),
            tickets: Vec::new(),
            bills: Vec::new(),
            parcels: Vec::new(),
            recharge_count: 0,
        }
    }

    /// Takes the turns with these numbers, and starts none after `until`.
    pub(super) async fn run(&mut self, turns: Range<u32>, until: Duration) {
        let random = self.session.country().random().named(&format!("life {}", self.me.msisdn));
        let clock = self.session.country().clock().clone();
        for turn in turns {
            let random = random.named(&turn.to_string());
            let (low, high) = self.rules.pause_ms;
            clock.sleep(Duration::from_millis(random.between(low, high))).await;
            if clock.monotonic() >= until {
                return;
            }
            let flow = self.rules.weights.drawn(random.below(self.rules.weights.total()));
            let name = format!("{}:{turn}", self.me.msisdn);
            if self.rules.only.as_ref().is_some_and(|only| !only.contains(&name)) {
                continue;
            }
            self.session.update_log(|reported| {
                reported.turns.insert(name);
            });
            self.take_turn(flow, &format!("{}-{turn}", self.me.msisdn), &random).await;
        }
    }

    /// Polls the leader of `province` until `find` returns a value, for at most ten seconds.
    pub(super) async fn wait_for<R>(&self, province: ProvinceId, find: impl Fn(&State) -> Option<R>) -> Option<R> {
        let country = self.session.country();
        for _ in 0..POLLS_MAX {
            if let Some(found) = country.leader(province).and_then(|leader| country.read(&leader, &find)).flatten() {
                return Some(found);
            }
            country.clock().sleep(POLL_INTERVAL).await;
        }
        None
    }

    async fn take_turn(&mut self, flow: Flow, key: &str, random: &SeededRandom) {
        match flow {
            Flow::Local | Flow::Roaming | Flow::National => self.buy(flow, key, random).await,
            Flow::Racing => self.race(key, random).await,
            Flow::Impatient => self.buy_and_cancel(key, random).await,
            Flow::Transfer => self.send_money(key, random).await,
            Flow::Balance => self.read_balance(random).await,
            Flow::Statement => self.get(flow, self.me.home, &endpoints::statement(&self.me.account)).await,
            Flow::Catalogue => {
                let catalogue =
                    endpoints::catalogue(&self.me.msisdn).query(&[("location", self.location.to_string().as_str())]);
                self.get(flow, self.location, &catalogue).await;
            }
            Flow::TopUp => {
                let amount = yuan(i64::try_from(random.between(100, 5_000)).unwrap_or(100));
                self.send(flow, self.me.home, key, &endpoints::top_up_in_cash(&self.me.account, &amount)).await;
            }
            Flow::Limits => self.set_limits(key, random).await,
            Flow::Password => self.set_password(key).await,
            Flow::WrongPassword => {
                let product = self.product(Flow::Local, random).product;
                let purchase = endpoints::place_order(&PlaceOrderRequest::new(&self.me.msisdn, &product, "135792"))
                    .with_field("account_kind", "virtual");
                // Some keep guessing until the password is locked.
                let attempts = if random.chance(200_000) { GUESSES } else { 1 };
                for guess in 0..attempts {
                    let key = format!("{key}-{guess}");
                    self.send(flow, self.me.home, &key, &purchase).await;
                }
            }
            Flow::Freeze => self.freeze(key, random).await,
            Flow::Unfreeze => {
                self.send(flow, self.me.home, key, &endpoints::unfreeze_account(&self.me.account, self.password)).await;
            }
            Flow::Reversal => self.return_order(flow, key, random).await,
            Flow::Refund => self.return_order(flow, key, random).await,
            Flow::Travel if random.chance(400_000) => self.move_to(self.me.home),
            Flow::Travel => self.travel(random),
            Flow::BadInput => bad_requests::send(&self.session, &self.me, key, random).await,
            Flow::Conflict => self.conflict().await,
            Flow::Bill | Flow::Card => self.buy_with_external_account(flow, key, random).await,
            Flow::Award => self.win(key, random).await,
            Flow::Cards => self.run_card_flow(key, random).await,
            Flow::Tickets => self.run_ticket_flow(key, random).await,
            Flow::Bills => self.run_bill_flow(key, random).await,
            Flow::Recharge => self.recharge(key, random).await,
            Flow::Upp => self.buy_at_upp(key, random).await,
            Flow::Shopping => self.run_shopping_flow(key, random).await,
            Flow::Bets => self.bet(key, random).await,
            Flow::Codes => self.pay_by_code(key, random).await,
            Flow::BankTopUp => self.top_up_from_card(key, random).await,
            Flow::Repeat => self.repeat(random).await,
            Flow::Forgery => self.forge(key, random).await,
            Flow::SpCharge => Box::pin(self.pay_sp_charge(key, random)).await,
            Flow::Dispute => Box::pin(self.dispute(key, random)).await,
            Flow::Incident => self.refund_incident(key, random).await,
            Flow::Leave => drop(Box::pin(self.leave(key, random)).await),
            Flow::Import => drop(Box::pin(self.import(key, random)).await),
            Flow::CancelDraw => Box::pin(self.cancel_draw(key, random)).await,
            Flow::Migrate => Box::pin(self.migrate(key, random)).await,
        }
    }

    pub(super) fn request<T>(
        &self,
        flow: Flow,
        province: ProvinceId,
        key: &str,
        request: &Request<T>,
    ) -> ClientRequest {
        self.session.set_password(&self.me.msisdn, self.password);
        ClientRequest::new(&self.me.msisdn, flow.name(), province, key, request)
    }

    pub(super) async fn send<T>(
        &self,
        flow: Flow,
        province: ProvinceId,
        key: &str,
        request: &Request<T>,
    ) -> Option<ClientResponse> {
        self.session.send(&self.request(flow, province, key, request)).await
    }

    pub(super) async fn get<T>(&self, flow: Flow, province: ProvinceId, request: &Request<T>) {
        self.send(flow, province, "", request).await;
    }

    /// Picks the province for an account request: usually the home province, sometimes the current one.
    pub(super) fn home_or_here(&self, random: &SeededRandom) -> ProvinceId {
        if random.chance(250_000) { self.location } else { self.me.home }
    }

    /// Moves to another province, if there is one.
    pub(super) fn travel(&mut self, random: &SeededRandom) {
        let provinces = &self.session.country().plan().provinces;
        let elsewhere = provinces.iter().copied().filter(|other| !other.is_national() && *other != self.me.home);
        let elsewhere: Vec<_> = elsewhere.collect();
        if !elsewhere.is_empty() {
            self.move_to(*random.pick(&elsewhere));
        }
    }

    fn move_to(&mut self, province: ProvinceId) {
        self.location = province;
        self.session.country().rails().move_phone(&self.me.msisdn, province);
    }

    /// Picks one of the products that every run has. The first of each kind is the busiest.
    pub(super) fn product(&self, flow: Flow, random: &SeededRandom) -> SimProduct {
        self.product_of(self.fixtures.products[0].application, flow, random)
    }

    pub(super) fn product_of(&self, application: Application, flow: Flow, random: &SeededRandom) -> SimProduct {
        self.product_matching(|product| product.application == application, flow, random)
    }

    pub(super) fn product_matching(
        &self,
        wanted: impl Fn(&SimProduct) -> bool,
        flow: Flow,
        random: &SeededRandom,
    ) -> SimProduct {
        let (scope, province) = match flow {
            Flow::Roaming => ("roaming", self.location),
            Flow::National => ("national", ProvinceId::NATIONAL),
            _ => ("local", self.me.home),
        };
        let of_kind = self.fixtures.products.iter().filter(|product| wanted(product));
        let fits: Vec<_> = of_kind.filter(|product| product.scope == scope && product.province == province).collect();
        let hot = random.chance(self.rules.hot);
        let other = *random.pick(&fits);
        if hot { fits[0].clone() } else { other.clone() }
    }

    pub(super) fn order(&self, product: &SimProduct, quantity: u32) -> Request<OrderResponse> {
        endpoints::place_order(&PlaceOrderRequest { quantity, ..self.order_body(product) })
    }

    pub(super) fn order_body<'a>(&'a self, product: &'a SimProduct) -> PlaceOrderRequest<'a> {
        let mut order = PlaceOrderRequest::new(&self.me.msisdn, &product.product, self.password);
        order.account_kind = Some("virtual".into());
        order.price = (product.province != self.me.home).then(|| yuan(PRICE).into());
        if product.application == Application::Shopping {
            order.recipient_name = Some("王小明".into());
            order.recipient_phone = Some(self.me.msisdn.as_str().into());
            order.recipient_address = Some("人民路 1 号".into());
        }
        order
    }

    pub(super) async fn buy(&mut self, flow: Flow, key: &str, random: &SeededRandom) {
        // Usually, travel before buying a roaming product.
        if flow == Flow::Roaming && self.location == self.me.home && !random.chance(150_000) {
            self.travel(random);
        }
        let product = self.product(flow, random);
        // National products are ordered in the current province, all others in the selling province.
        let requested = if flow == Flow::National { self.location } else { product.province };
        let purchase = self.order(&product, if random.chance(100_000) { 3 } else { 1 });
        let Some(first) = self.place_order(flow, requested, key, &purchase).await else { return };
        self.last = Some((requested, key.to_owned(), purchase.clone()));
        // Occasionally, a duplicate request.
        if random.chance(self.rules.twice)
            && let Some(again) = self.send(flow, requested, key, &purchase).await
            && again.text("order_id") != first
        {
            let what = format!("request {key}: first order {first}, then {} {}", again.status, again.body);
            self.session.update_log(|reported| reported.contradictions.push(what));
        }
    }

    /// Buys a local, roaming or national product of an application, and sometimes repeats the request.
    pub(super) async fn buy_some(
        &mut self,
        (flow, application): (Flow, Application),
        quantity: u32,
        key: &str,
        random: &SeededRandom,
    ) -> Option<PurchasedOrder> {
        let scope = *random.pick(&[Flow::Local, Flow::Roaming, Flow::National]);
        if scope == Flow::Roaming && self.location == self.me.home {
            self.travel(random);
        }
        let product = self.product_of(application, scope, random);
        let requested = if scope == Flow::National { self.location } else { product.province };
        let purchase = self.order(&product, quantity);
        let order = self.place_order(flow, requested, key, &purchase).await?;
        if random.chance(self.rules.twice)
            && let Some(again) = self.send(flow, requested, key, &purchase).await
            && again.text("order_id") != order
        {
            let what = format!("request {key}: first order {order}, then {} {}", again.status, again.body);
            self.session.update_log(|reported| reported.contradictions.push(what));
        }
        Some(PurchasedOrder { serving: product.province, order, quantity })
    }

    pub(super) async fn place_order(
        &mut self,
        flow: Flow,
        requested: ProvinceId,
        key: &str,
        purchase: &Request<OrderResponse>,
    ) -> Option<String> {
        let response = self.send(flow, requested, key, purchase).await?;
        self.track_password(&response);
        let order = self.record_order(key, &response)?;
        self.placed.push((requested, key.to_owned(), purchase.clone(), order.clone()));
        // The policy requires an SMS code.
        if response.text("status") == "awaiting_confirmation" {
            Box::pin(self.confirm(flow, order.parse().ok()?, key, true)).await;
        }
        Some(order)
    }

    pub(super) fn record_order(&mut self, key: &str, response: &ClientResponse) -> Option<String> {
        if !response.is_success() {
            return None;
        }
        let (id, status) = (response.text("order_id"), response.text("status"));
        let serving: ProvinceId = id.split('-').nth(1)?.parse().ok()?;
        let trace = self.session.country().trace();
        trace.log(format!("{key}: order {id} {status} after {} attempts", response.attempts));
        let acknowledged = AcknowledgedOrder { serving, status, key: key.to_owned() };
        self.session.update_log(|reported| drop(reported.orders.insert(id.clone(), acknowledged)));
        self.bought.push((serving, id.clone()));
        let sp = response.body["product"]["sp_id"].as_str()?.to_owned();
        self.sold_by.insert(id.clone(), sp);
        Some(id)
    }

    /// Makes concurrent purchases, under which limits and balances must hold.
    async fn race(&mut self, key: &str, random: &SeededRandom) {
        let product = self.product(Flow::Local, random);
        let purchase = self.order(&product, u32::try_from(random.between(1, 5)).unwrap_or(1));
        let keys: Vec<String> = (0..RACERS).map(|racer| format!("{key}-{racer}")).collect();
        let requests = keys.iter().map(|key| self.send(Flow::Racing, product.province, key, &purchase));
        let responses = join_all(requests).await;
        for (key, response) in keys.iter().zip(responses) {
            if let Some(response) = response {
                self.record_order(key, &response);
            }
        }
    }

    /// Makes a roaming purchase and has customer service reverse it during the payment.
    async fn buy_and_cancel(&mut self, key: &str, random: &SeededRandom) {
        if self.location == self.me.home {
            self.travel(random);
        }
        let product = self.product(Flow::Roaming, random);
        let purchase = self.order(&product, 1);
        let staff = CustomerService {
            session: self.session.clone(),
            msisdn: self.me.msisdn.clone(),
            serving: product.province,
        };
        let calls = staff.reverse_unpaid_order(key, random);
        let (_, ()) = tokio::join!(self.place_order(Flow::Impatient, product.province, key, &purchase), calls);
    }

    async fn send_money(&mut self, key: &str, random: &SeededRandom) {
        let payee = random.pick(&self.fixtures.subscribers).msisdn.clone();
        // Occasionally, a number without an account.
        let payee = if random.chance(60_000) { format!("{}000", &payee[..8]) } else { payee };
        let transfer = endpoints::make_transfer(&self.me.msisdn, &payee, &yuan(PRICE / 2), self.password);
        let requested = self.home_or_here(random);
        let response = self.send(Flow::Transfer, requested, key, &transfer).await;
        let Some(response) = response else { return };
        self.track_password(&response);
        if response.is_success() {
            let id = response.text("transfer_id");
            self.session.country().trace().log(format!("{key}: transfer {id}"));
            let home = self.me.home;
            self.session.update_log(|reported| {
                reported.transfers.insert(id, home);
            });
        }
    }

    async fn read_balance(&mut self, random: &SeededRandom) {
        let requested = self.home_or_here(random);
        let account = endpoints::account(&self.me.account);
        let Some(response) = self.send(Flow::Balance, requested, "", &account).await else { return };
        let Some(index) = response.body["log_index"].as_u64().filter(|_| response.is_success()) else { return };
        let read = BalanceRead {
            caller: self.me.msisdn.clone(),
            province: self.me.home,
            account: self.me.account.clone(),
            balance: response.text("balance"),
            index,
            sent_ms: response.sent_ms,
            responded_ms: response.responded_ms,
        };
        self.session.update_log(|reported| reported.reads.push(read));
    }

    async fn set_limits(&mut self, key: &str, random: &SeededRandom) {
        let daily = i64::try_from(random.between(10, 100)).unwrap_or(10) * 100;
        let body = ChangeAccountRequest {
            payment_password: self.password.into(),
            new_payment_password: None,
            daily_limit: Some(yuan(daily).into()),
            per_payment_limit: Some(yuan(daily.min(2_000)).into()),
        };
        let change = endpoints::change_account(&self.me.account, &body);
        let requested = self.home_or_here(random);
        if let Some(response) = self.send(Flow::Limits, requested, key, &change).await {
            self.track_password(&response);
        }
    }

    async fn set_password(&mut self, key: &str) {
        let new = if self.password == PASSWORD { OTHER_PASSWORD } else { PASSWORD };
        let (payment_password, new_payment_password) = (self.password.into(), Some(new.into()));
        let body = ChangeAccountRequest { payment_password, new_payment_password, ..ChangeAccountRequest::default() };
        let change = endpoints::change_account(&self.me.account, &body);
        let response = self.send(Flow::Password, self.me.home, key, &change).await;
        if response.is_some_and(|response| response.is_success()) {
            self.password = new;
        }
    }

    /// Switches to the other password after a refusal, because a password change may have had an unknown outcome.
    pub(super) fn track_password(&mut self, response: &ClientResponse) {
        if response.text("code") == "wrong_password" {
            self.password = if self.password == PASSWORD { OTHER_PASSWORD } else { PASSWORD };
        }
    }

    async fn freeze(&mut self, key: &str, random: &SeededRandom) {
        let until = random.chance(800_000).then(|| {
            let now = self.session.country().calendar().now_in(self.me.home).0 - BEGIN_MS.unsigned_abs();
            rfc3339(now + random.between(2_000, 15_000))
        });
        let freeze = endpoints::freeze_account(&self.me.account, self.password, until);
        self.send(Flow::Freeze, self.me.home, key, &freeze).await;
    }

    pub(super) async fn return_order(&mut self, flow: Flow, key: &str, random: &SeededRandom) {
        if self.bought.is_empty() {
            return;
        }
        let (serving, order) = random.pick(&self.bought).clone();
        let fen = (flow != Flow::Reversal).then(|| i64::try_from(random.between(1, 120)).unwrap_or(1));
        self.request_return(flow, (serving, &order), fen, key).await;
    }

    /// Requests a refund of `fen`, or a reversal for `None`. The key decides who sends it: the order's SP, with a
    /// signature, or a staff user, whose request needs approval.
    pub(super) async fn request_return(
        &self,
        flow: Flow,
        (serving, order): (ProvinceId, &str),
        fen: Option<i64>,
        key: &str,
    ) -> Option<ClientResponse> {
        let reason = "buyer asked";
        let (by_staff, by_sp) = match fen.map(yuan) {
            None => (endpoints::reverse_order(order, reason), endpoints::sp_reverse_order(order, reason)),
            Some(amount) => {
                (endpoints::refund_order(order, &amount, reason), endpoints::sp_refund_order(order, &amount, reason))
            }
        };
        let Some(sp) = self.sold_by.get(order).filter(|_| xxh3_64(key.as_bytes()).is_multiple_of(2)) else {
            return self.send(flow, serving, key, &by_staff).await;
        };
        let response = self.session.send(&self.request(flow, serving, key, &by_sp).signed_by_sp(sp)).await?;
        if response.is_success() {
            self.session.country().tally().count("requests signed by SPs");
        }
        Some(response)
    }

    /// Awards a prize for one of the subscriber's bets; sometimes twice, under two references, or for a reversed bet.
    async fn win(&mut self, key: &str, random: &SeededRandom) {
        if self.bought.is_empty() {
            return;
        }
        let (serving, order) = random.pick(&self.bought).clone();
        // A till's response does not name the SP.
        let Some(sp) = self.sold_by.get(&order).cloned() else { return };
        let kind = *random.pick(&["virtual", "virtual", "communication", "bank"]);
        let prize = yuan(i64::try_from(random.between(1, PRIZE_MAX.unsigned_abs())).unwrap_or(1));
        let award = |reference: &str| {
            endpoints::request_award(&CreateAwardRequest {
                sp_id: sp.as_str().into(),
                reference: reference.into(),
                order_id: order.as_str().into(),
                msisdn: self.me.msisdn.as_str().into(),
                prize: prize.as_str().into(),
                account_kind: kind.into(),
            })
        };
        // Sets a policy under which some prizes are taxed and large ones need approval.
        if random.chance(200_000) {
            let policy = endpoints::set_award_policy(&AwardPolicyDocument {
                version: 1,
                tax_free_up_to: yuan(PRIZE_MAX / 2).into(),
                tax_ppm: 200_000,
                approval_from: yuan(PRIZE_MAX * 3 / 4).into(),
                fallback: vec!["virtual".into(), "communication".into(), "bank".into()],
            });
            self.send(Flow::Award, serving, &format!("award-policy-{serving}"), &policy).await;
        }
        let mut requested = self.send(Flow::Award, serving, key, &award(key)).await;
        if requested.as_ref().is_some_and(|response| response.text("code") == "pool_too_small") {
            let fund = endpoints::fund_prize_pool(&sp, &yuan(FUND));
            self.send(Flow::Award, serving, &format!("{key}-fund"), &fund).await;
            requested = self.send(Flow::Award, serving, &format!("{key}-again"), &award(key)).await;
        }
        // The same award again, or the same bet under another reference.
        if random.chance(self.rules.twice * 3) {
            let number = if random.chance(500_000) { key.to_owned() } else { format!("{key}-b") };
            self.send(Flow::Award, serving, &format!("{key}-twice"), &award(&number)).await;
        }
        if let Some(award) = requested.filter(|response| response.text("status") == "awaiting_approval") {
            let decision = endpoints::decide_approval(&award.text("approval_id"), random.chance(800_000));
            self.send(Flow::Award, serving, &format!("{key}-word"), &decision).await;
        }
        if random.chance(200_000) {
            self.return_order(Flow::Reversal, &format!("{key}-back"), random).await;
        }
    }

    /// Reuses an idempotency key with other content, which must be refused.
    async fn conflict(&mut self) {
        let Some((requested, key, purchase)) = self.last.clone() else { return };
        let other = purchase.clone().with_field("quantity", 7);
        let response = self.send(Flow::Conflict, requested, &key, &other).await;
        let Some(response) = response else { return };
        if response.text("code") != "duplicate_request" {
            // An order that was accepted as `paying` and then declined for its password leaves the key free.
            let first = self.send(Flow::Conflict, requested, &key, &purchase).await;
            if first.is_none_or(|first| first.text("code") == "wrong_password") {
                return;
            }
            let what = format!("request {key} was sent with other content: {} {}", response.status, response.body);
            self.session.update_log(|reported| reported.contradictions.push(what));
        }
    }
}

/// Formats business time since the start of the run as RFC 3339.
pub(crate) fn rfc3339(elapsed_ms: u64) -> String {
    let at = jiff::Timestamp::from_millisecond(BEGIN_MS.saturating_add_unsigned(elapsed_ms));
    format!("{:.3}", at.expect("a run ends within years"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elapsed_time_is_formatted_as_rfc3339() {
        assert_eq!(rfc3339(0), "2026-01-05T02:00:00.000Z");
        assert_eq!(rfc3339(3_723_045), "2026-01-05T03:02:03.045Z");
    }
}
