//! Two provinces and the national platform on a network that loses, duplicates and reorders messages. At quiescence,
//! every order is final, clearing nets to zero for each pair, reversed orders are not debited, and money is conserved.

use mpss_domain::command;
use std::collections::BTreeMap;

use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::{
    Command, Effect, EffectId, Money, Msisdn, OrderId, OrderStatus, Outcome, PasswordCheck, PaymentStatus, ProductId,
    ProvinceId, RefundId, Refusal, Scope, TransferId, TransferStatus,
};
use proptest::prelude::*;

use crate::properties::world::{STORED_VALUE, World, buying, msisdn, province, verifier};

const HOMES: [u8; 2] = [44, 51];
const SUBSCRIBERS: u64 = 3;
/// Opening balance of each subscriber, in yuan.
const START_YUAN: i64 = 300;

/// A message between provinces.
#[derive(Debug, Clone)]
enum Message {
    Pay(Box<PayRequest>),
    PayResponse(OrderId, Result<(), Refusal>),
    Reverse(Command, OrderId),
    ReverseResponse(OrderId),
    Refund(Command, OrderId, RefundId),
    RefundResponse(OrderId, RefundId, Result<(), Refusal>),
    Credit(Command, TransferId),
    CreditResponse(TransferId, Result<(), Refusal>),
}

/// A schedule: each number is one move.
#[derive(Debug, Clone)]
pub(crate) struct Moves(Vec<u32>);

impl Moves {
    pub(crate) fn strategy(len: usize) -> impl Strategy<Value = Self> {
        prop::collection::vec(any::<u32>(), len / 2..len).prop_map(Self)
    }

    /// Returns a deterministic schedule.
    pub(crate) fn fixed(len: u32) -> Self {
        Self((0..len).map(|n| n.wrapping_mul(2_654_435_761).rotate_left(9)).collect())
    }
}

pub(crate) struct Federation {
    worlds: BTreeMap<ProvinceId, World>,
    products: BTreeMap<ProvinceId, ProductId>,
    /// Destination and message.
    net: Vec<(ProvinceId, Message)>,
    coverage: Coverage,
}

/// Counts of the situations that a run reached, so that a test can assert coverage.
#[derive(Debug, Default)]
pub(crate) struct Coverage {
    late_payments: usize,
    reversed_before_paid: usize,
    declined: usize,
    delivered: usize,
    refunds: usize,
    returned: usize,
    completed: usize,
}

/// A pseudo-random number generator seeded by one move.
struct Draw(u64);

impl Draw {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    fn one_in(&mut self, limit: usize) -> bool {
        self.below(limit) == 0
    }
}

impl Federation {
    pub(crate) fn new() -> Self {
        let mut worlds = BTreeMap::new();
        let mut products = BTreeMap::new();
        for code in [0, 44, 51] {
            let mut world = World::new(code);
            let sp = world.admit();
            let scope = if code == 0 { Scope::National } else { Scope::Roaming };
            products.insert(province(code), world.publish(sp, scope, Money::yuan(1)));
            if code != 0 {
                for n in 0..SUBSCRIBERS {
                    let account = world.open(msisdn(code, n), Some((60, 200)));
                    world.top_up(account, START_YUAN);
                }
            }
            worlds.insert(province(code), world);
        }
        Self { worlds, products, net: Vec::new(), coverage: Coverage::default() }
    }

    pub(crate) fn worlds(&self) -> impl Iterator<Item = &World> {
        self.worlds.values()
    }

    pub(crate) fn worlds_mut(&mut self) -> impl Iterator<Item = &mut World> {
        self.worlds.values_mut()
    }

    pub(crate) fn run_script(&mut self, moves: &Moves) {
        for bits in &moves.0 {
            let mut draw = Draw(u64::from(*bits));
            self.one_move(&mut draw);
        }
    }

    fn world(&mut self, at: ProvinceId) -> &mut World {
        self.worlds.get_mut(&at).expect("one of three")
    }

    fn one_move(&mut self, draw: &mut Draw) {
        let home = HOMES[draw.below(2)];
        let payer = msisdn(home, draw.below(SUBSCRIBERS as usize) as u64);
        match draw.below(16) {
            0..3 => self.order(draw, home, payer),
            3 => self.transfer(draw, home, payer),
            4..9 => self.deliver_message(draw),
            9 => self.respond_to_delivery(draw),
            10 => self.request_undo(draw),
            11 => self.pass_time(draw.below(20_000) as u64),
            12 => self.change_password(home, payer),
            _ => self.send_effects(),
        }
    }

    fn order(&mut self, draw: &mut Draw, home: u8, payer: Msisdn) {
        let others = [province(0), province(if home == 44 { 51 } else { 44 })];
        let serving = others[draw.below(2)];
        let product = self.products[&serving];
        let quantity = draw.below(65) as u32 + 1;
        let command = buying(payer, province(home), serving, product, quantity);
        let Outcome::Order(order) = self.world(serving).submit(command) else {
            panic!("the serving province accepts it")
        };
        // The serving province sends the payment request immediately.
        self.request_payment(serving, order);
    }

    fn request_payment(&mut self, serving: ProvinceId, order: OrderId) {
        let row = self.worlds[&serving].state.order(order).expect("accepted").clone();
        let request = PayRequest {
            payment: row.payment,
            order,
            serving,
            msisdn: row.msisdn,
            epoch: 0,
            scope: row.scope,
            location: serving,
            account: STORED_VALUE,
            amount: row.amount,
            title: "product".into(),
            // Replaced by the home province on arrival.
            password_check: PasswordCheck { verifier_version: 0, matches: true, by_owner: false },
            kind: command::PaymentKind::Plain,
        };
        self.net.push((row.home, Message::Pay(Box::new(request))));
    }

    fn transfer(&mut self, draw: &mut Draw, home: u8, payer: Msisdn) {
        let payee_home = HOMES[draw.below(2)];
        let payee = msisdn(payee_home, draw.below(SUBSCRIBERS as usize + 1) as u64);
        let version = self.worlds[&province(home)].state.subscriber(payer).expect("opened").credential.version;
        self.world(province(home)).submit(Command::Transfer(command::TransferOrder {
            payer,
            payee,
            payee_home: province(payee_home),
            epoch: 0,
            amount: Money::yuan(draw.below(65) as i64 + 1),
            password_check: PasswordCheck { verifier_version: version, matches: !draw.one_in(8), by_owner: false },
        }));
    }

    /// Changes a password, so that verifications in flight become stale.
    fn change_password(&mut self, home: u8, payer: Msisdn) {
        let world = self.world(province(home));
        let subscriber = world.state.subscriber(payer).expect("opened");
        let account = subscriber.accounts[1].expect("stored value");
        let password_check =
            PasswordCheck { verifier_version: subscriber.credential.version, matches: true, by_owner: false };
        world.submit(Command::ChangeAccount(command::ChangeAccount {
            account,
            password_check,
            verifier: Some(verifier()),
            is_from_number: false,
            per_payment_limit: None,
            daily_limit: None,
        }));
    }

    fn pass_time(&mut self, ms: u64) {
        for world in self.worlds.values_mut() {
            world.at = world.at.plus_ms(ms);
            world.submit(Command::Tick);
        }
    }

    /// Sends each province's due effects. An effect is resent until it completes.
    fn send_effects(&mut self) {
        let mut resolve = Vec::new();
        for (&from, world) in &self.worlds {
            let due = world.state.effects_from(EffectId(0)).filter(|row| row.not_before <= world.state.now());
            for row in due {
                match row.effect {
                    Effect::ResolvePayment { order, .. } => resolve.push((from, order)),
                    Effect::ReversePayment { order, home } => {
                        let row = world.state.order(order).expect("retained");
                        let reversal = row.reversal().expect("requested").0;
                        let command =
                            Command::ReversePayment(command::ReversePayment { payment: row.payment, reversal, order });
                        self.net.push((home, Message::Reverse(command, order)));
                    }
                    Effect::RefundPayment { order, refund, amount, home } => {
                        let payment = world.state.order(order).expect("retained").payment;
                        let command = Command::RefundPayment(command::RefundPayment { payment, refund, amount });
                        self.net.push((home, Message::Refund(command, order, refund)));
                    }
                    Effect::CreditTransfer { transfer, payee_home } => {
                        let row = world.state.transfer(transfer).expect("retained");
                        let payer = row.payer;
                        let payee = row.payee;
                        let amount = row.amount;
                        let command = Command::CreditTransfer(command::CreditTransfer {
                            transfer,
                            payer,
                            payee,
                            amount,
                            epoch: 0,
                        });
                        self.net.push((payee_home, Message::Credit(command, transfer)));
                    }
                    _ => {}
                }
            }
        }
        for (from, order) in resolve {
            self.request_payment(from, order);
        }
    }

    fn deliver_message(&mut self, draw: &mut Draw) {
        if self.net.is_empty() {
            return;
        }
        // Pick any message (reordering), sometimes leave a copy (duplication), and sometimes drop it (loss).
        let at = draw.below(self.net.len());
        let (to, message) = if draw.one_in(4) { self.net[at].clone() } else { self.net.swap_remove(at) };
        if draw.one_in(4) {
            return;
        }
        self.arrive(to, message, Some(draw));
    }

    fn arrive(&mut self, to: ProvinceId, message: Message, draw: Option<&mut Draw>) {
        let world = self.worlds.get_mut(&to).expect("one of three");
        let response = |outcome: Outcome| match outcome {
            Outcome::Refused(refusal) => Err(refusal),
            _ => Ok(()),
        };
        match message {
            Message::Pay(mut request) => {
                // The HTTP layer verifies the password against the version it reads, which is sometimes stale.
                let version = world.state.subscriber(request.msisdn).expect("opened").credential.version;
                let (mut stale, mut matches) = (false, true);
                if let Some(draw) = draw {
                    (stale, matches) = (draw.one_in(10), !draw.one_in(10));
                }
                request.password_check =
                    PasswordCheck { verifier_version: version - u32::from(stale), matches, by_owner: false };
                let (serving, order) = (request.serving, request.order);
                let result = response(world.submit(Command::Pay(request)));
                self.net.push((serving, Message::PayResponse(order, result)));
            }
            Message::PayResponse(order, result) => {
                drop(world.submit(Command::RecordPayment(command::RecordPayment { order, result })))
            }
            Message::Reverse(command, order) => {
                if world.submit(command) == Outcome::Reversed {
                    self.net.push((order_home(order), Message::ReverseResponse(order)));
                }
            }
            Message::ReverseResponse(order) => {
                drop(world.submit(Command::RecordReversal(command::RecordReversal { order })))
            }
            Message::Refund(command, order, refund) => {
                let result = response(world.submit(command));
                self.net.push((order_home(order), Message::RefundResponse(order, refund, result)));
            }
            Message::RefundResponse(order, refund, result) => {
                drop(world.submit(Command::RecordRefund(command::RecordRefund { order, refund, result })));
            }
            Message::Credit(command, transfer) => {
                let result = response(world.submit(command));
                self.net.push((transfer_home(transfer), Message::CreditResponse(transfer, result)));
            }
            Message::CreditResponse(transfer, result) => {
                drop(world.submit(Command::RecordTransferCredit(command::RecordTransferCredit { transfer, result })));
            }
        }
    }

    fn respond_to_delivery(&mut self, draw: &mut Draw) {
        let at = [0, 44, 51][draw.below(3)];
        let accepted = !draw.one_in(4);
        let world = self.world(province(at));
        let notifications: Vec<_> = webhooks(world);
        if !notifications.is_empty() {
            let order = notifications[draw.below(notifications.len())];
            world.submit(Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order, accepted)] }));
        }
    }

    /// Requests a refund or a reversal of a random order.
    fn request_undo(&mut self, draw: &mut Draw) {
        let at = [0, 44, 51][draw.below(3)];
        let world = self.world(province(at));
        let orders = world.orders.clone();
        if orders.is_empty() {
            return;
        }
        let order = orders[draw.below(orders.len())];
        if draw.one_in(3) {
            world.submit(Command::ReverseOrder(command::ReverseOrder {
                order,
                reason: ReversalReason::Requested,
                note: String::new(),
            }));
        } else {
            let amount = Money::yuan(draw.below(30) as i64 + 1);
            world.submit(Command::RefundOrder(command::RefundOrder { order, amount, note: String::new() }));
        }
    }

    /// Runs with a reliable network and responsive SPs until nothing is pending.
    pub(crate) fn settle(&mut self) {
        for round in 0..200 {
            self.send_effects();
            while let Some((to, message)) = self.net.pop() {
                self.arrive(to, message, None);
            }
            for world in self.worlds.values_mut() {
                let responses = webhooks(world).into_iter().map(|order| (order, true)).collect();
                world.submit(Command::RecordDeliveries(command::RecordDeliveries { responses }));
            }
            self.pass_time(1_000);
            let waits = |world: &World| {
                world
                    .state
                    .effects_from(EffectId(0))
                    .any(|row| !matches!(row.effect, Effect::Sms { .. } | Effect::CancelWebhook { .. }))
            };
            if !self.worlds.values().any(waits) {
                return;
            }
            assert!(round < 199, "the federation never becomes quiescent");
        }
    }

    /// Checks the invariants that hold at quiescence.
    pub(crate) fn check_at_rest(&mut self) {
        let codes = [0, 44, 51];
        for a in codes {
            for b in codes.into_iter().filter(|b| *b != a) {
                let due_to = self.worlds[&province(a)].balance(&format!("due_to:{b:02}"));
                let due_from = self.worlds[&province(b)].balance(&format!("due_from:{a:02}"));
                assert!(due_to + due_from == 0, "clearing between {a:02} and {b:02}: {due_to} and {due_from} fen");
            }
        }
        for world in self.worlds.values() {
            world.state.check_all().unwrap_or_else(|broken| panic!("{}: {broken}", world.state.province()));
        }
        let total: i128 = self.worlds.values().map(|world| world.balance("wallets")).sum();
        let sold: i128 = self
            .worlds
            .values()
            .flat_map(|world| world.state.trial_balance().lines)
            .filter(|line| line.name.starts_with("sp_payable"))
            .map(|line| line.credit - line.debit)
            .sum();
        let started = i128::from(START_YUAN) * 100 * i128::from(SUBSCRIBERS) * 2;
        assert_eq!(sold - total, started, "no fen was made or lost");
        self.check_orders();
    }

    fn check_orders(&mut self) {
        let mut coverage = Coverage::default();
        for world in self.worlds.values() {
            for id in world.orders.clone() {
                let order = world.state.order(id).expect("retained");
                let home = &self.worlds[&order.home];
                let payment = home.state.payment(order.payment);
                let status = payment.map(|payment| payment.status);
                let agrees = match order.status {
                    OrderStatus::Delivered => status == Some(PaymentStatus::Captured),
                    OrderStatus::PartlyRefunded => status == Some(PaymentStatus::PartlyRefunded),
                    OrderStatus::Refunded => status == Some(PaymentStatus::Refunded),
                    OrderStatus::Reversed => status == Some(PaymentStatus::Reversed),
                    OrderStatus::Declined => matches!(status, Some(PaymentStatus::Declined(_))),
                    _ => false,
                };
                assert!(agrees, "{id} is {:?} here and its payment {status:?} at home", order.status);
                assert_eq!(payment.map_or(Money::ZERO, |payment| payment.refunded), order.refunded);
                let has =
                    |predicate: fn(&OrderEvent) -> bool| order.timeline.iter().any(|entry| predicate(&entry.event));
                coverage.late_payments += usize::from(has(|event| *event == OrderEvent::LatePayment));
                coverage.reversed_before_paid += usize::from(payment.is_some_and(|payment| payment.order.is_none()));
                coverage.declined += usize::from(order.status == OrderStatus::Declined);
                coverage.delivered += usize::from(order.status == OrderStatus::Delivered);
                coverage.refunds += usize::from(order.refunded.is_positive());
            }
            for effect in world.transfers.clone() {
                match world.state.transfer(effect).expect("retained").status {
                    TransferStatus::AwaitingConfirmation | TransferStatus::Debiting | TransferStatus::Crediting => {
                        panic!("{effect} is still in flight")
                    }
                    TransferStatus::Completed => coverage.completed += 1,
                    TransferStatus::Returned(_) => coverage.returned += 1,
                }
            }
        }
        self.coverage = coverage;
    }
}

fn order_home(order: OrderId) -> ProvinceId {
    mpss_domain::base::ids::IssuedId::province(order).expect("issued")
}

fn transfer_home(transfer: TransferId) -> ProvinceId {
    mpss_domain::base::ids::IssuedId::province(transfer).expect("issued")
}

fn webhooks(world: &World) -> Vec<OrderId> {
    let webhook = |effect: &Effect| match effect {
        Effect::DeliveryWebhook { order, .. } => Some(*order),
        _ => None,
    };
    world.state.effects_from(EffectId(0)).filter_map(|row| webhook(&row.effect)).collect()
}

#[test]
fn clearing_nets_to_zero_under_network_faults() {
    let mut runner = proptest::test_runner::TestRunner::new(ProptestConfig { cases: 150, ..ProptestConfig::default() });
    let total = std::cell::RefCell::new(Coverage::default());
    let run = runner.run(&Moves::strategy(500), |moves| {
        let mut federation = Federation::new();
        federation.run_script(&moves);
        federation.settle();
        federation.check_at_rest();
        let (mut total, coverage) = (total.borrow_mut(), federation.coverage);
        total.late_payments += coverage.late_payments;
        total.reversed_before_paid += coverage.reversed_before_paid;
        total.declined += coverage.declined;
        total.delivered += coverage.delivered;
        total.refunds += coverage.refunds;
        total.returned += coverage.returned;
        total.completed += coverage.completed;
        Ok(())
    });
    run.unwrap_or_else(|failure| panic!("{failure}"));
    let total = total.into_inner();
    let enough = [
        total.late_payments,
        total.reversed_before_paid,
        total.declined,
        total.delivered,
        total.refunds,
        total.returned,
        total.completed,
    ];
    assert!(enough.iter().all(|count| *count > 10), "insufficient coverage: {total:?}");
}
