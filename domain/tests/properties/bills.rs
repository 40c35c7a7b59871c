//! No bill is paid twice, and an unpaid bill can always be paid (source §4.4).

use std::collections::BTreeMap;

use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::orders::ReversalReason;
use mpss_domain::products::Application;
use mpss_domain::{
    Channel, Command, CommandEnvelope, Money, OrderId, OrderStatus, Outcome, ProductId, Purchase, RefundId, Refusal,
    Scope, command,
};
use mpss_mutants::Mutant;
use proptest::prelude::*;

use crate::properties::versions::restored;
use crate::properties::world::{RIGHT, STORED_VALUE, World, code_of, msisdn, province};

/// Number of bills; the amount of each is its number in yuan.
const BILLS: u64 = 3;

#[derive(Debug, Clone)]
enum Move {
    /// Local and roaming subscribers pay the same bill in one log entry.
    Race {
        bill: u64,
        payers: Vec<u64>,
    },
    Home {
        order: usize,
        pays: bool,
    },
    Deliver {
        order: usize,
        accepted: bool,
    },
    Reverse(usize),
    HomeReversed(usize),
    Refund(usize),
    HomeRefunded {
        order: usize,
        given: bool,
    },
    Crash,
    Pass(u64),
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let order = 0..5_usize;
    let one = prop_oneof![
        6 => (1..=BILLS, prop::collection::vec(0..6_u64, 1..4)).prop_map(|(bill, payers)| Move::Race { bill, payers }),
        4 => (order.clone(), prop::bool::weighted(0.7)).prop_map(|(order, pays)| Move::Home { order, pays }),
        6 => (order.clone(), prop::bool::weighted(0.7)).prop_map(|(order, accepted)| Move::Deliver { order, accepted }),
        3 => order.clone().prop_map(Move::Reverse),
        3 => order.clone().prop_map(Move::HomeReversed),
        3 => order.clone().prop_map(Move::Refund),
        3 => (order, any::<bool>()).prop_map(|(order, given)| Move::HomeRefunded { order, given }),
        1 => Just(Move::Crash),
        2 => prop_oneof![Just(1_000_u64), Just(31_000), Just(25 * 3_600_000), Just(50 * 86_400_000)]
            .prop_map(Move::Pass),
    ];
    prop::collection::vec(one, 1..80)
}

struct Fixture {
    world: World,
    /// The local and the roaming product of one SP.
    products: [ProductId; 2],
    placed: Vec<(OrderId, u64)>,
    refunds: BTreeMap<OrderId, RefundId>,
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(44);
        for n in 0..3 {
            let account = world.open(msisdn(44, n), None);
            world.top_up(account, 1_000);
        }
        let sp = world.admit();
        let products = [Scope::Local, Scope::Roaming]
            .map(|scope| world.publish_as(sp, Application::BillPayment, scope, Money::yuan(10)));
        Self { world, products, placed: Vec::new(), refunds: BTreeMap::new() }
    }

    fn paying(&self, payer: u64, bill: u64) -> Command {
        let home = province(if payer < 3 { 44 } else { 51 });
        let purchase = Purchase {
            msisdn: msisdn(home.code(), payer % 3),
            home,
            epoch: 0,
            location: province(44),
            product: self.products[usize::from(payer >= 3)],
            quantity: 1,
            amount: None,
            reference: None,
            account: STORED_VALUE,
            channel: Channel::App,
            password_check: (payer < 3).then_some(RIGHT),
            kind: command::PurchaseKind::Plain,
        };
        let number = format!("E-{bill}").parse().expect("a number");
        let bill = Bill { number, amount: Money::yuan(bill as i64), customer: None };
        Command::PlaceOrder(Purchase {
            kind: command::PurchaseKind::Bill { bill: Box::new(bill), without_password: false },
            ..purchase
        })
    }

    /// Returns the statuses of the orders that are paying or have paid a bill, without using the bill rows.
    fn holders(&self, bill: u64) -> Vec<OrderStatus> {
        let orders = self.placed.iter().filter(|(_, of)| *of == bill);
        let status = orders.filter_map(|(id, _)| self.world.state.order(*id)).map(|order| order.status);
        let nothing = [OrderStatus::Declined, OrderStatus::Reversed, OrderStatus::Refunded];
        status.filter(|status| !nothing.contains(status)).collect()
    }

    fn step(&mut self, step: &Move) {
        let newest = |order: usize| self.placed.get(self.placed.len().wrapping_sub(1 + order)).map(|(id, _)| *id);
        match *step {
            Move::Race { bill, ref payers } => self.race(bill, payers),
            Move::Crash => self.world.state = restored(&self.world.state),
            Move::Pass(ms) => {
                self.world.at = self.world.at.plus_ms(ms);
                self.world.submit(Command::Tick);
            }
            Move::Home { order, pays } => {
                let Some(order) = newest(order) else { return };
                let result = if pays { Ok(()) } else { Err(Refusal::InsufficientFunds) };
                self.world.submit(Command::RecordPayment(command::RecordPayment { order, result }));
            }
            Move::Deliver { order, accepted } => {
                let Some(order) = newest(order) else { return };
                self.world.submit(Command::RecordDeliveries(command::RecordDeliveries {
                    responses: vec![(order, accepted)],
                }));
            }
            Move::Reverse(order) => {
                let Some(order) = newest(order) else { return };
                let reason = ReversalReason::Requested;
                self.world.submit(Command::ReverseOrder(command::ReverseOrder { order, reason, note: String::new() }));
            }
            Move::HomeReversed(order) => {
                let Some(order) = newest(order) else { return };
                self.world.submit(Command::RecordReversal(command::RecordReversal { order }));
            }
            Move::Refund(order) => {
                let Some(order) = newest(order) else { return };
                let Some(amount) = self.world.state.order(order).map(|order| order.amount) else { return };
                let outcome = self.world.submit(Command::RefundOrder(command::RefundOrder {
                    order,
                    amount,
                    note: String::new(),
                }));
                if let Outcome::Refund(order, refund) = outcome {
                    self.refunds.insert(order, refund);
                }
            }
            Move::HomeRefunded { order, given } => {
                let Some(order) = newest(order) else { return };
                let Some(refund) = self.refunds.remove(&order) else { return };
                let result = if given { Ok(()) } else { Err(Refusal::RefundExceedsPaid) };
                self.world.submit(Command::RecordRefund(command::RecordRefund { order, refund, result }));
            }
        }
        assert_eq!(self.world.state.check_all(), Ok(()));
        for bill in 1..=BILLS {
            let holders = self.holders(bill);
            assert!(holders.len() <= 1, "bill {bill} is paid twice: {holders:?}");
        }
    }

    fn race(&mut self, bill: u64, payers: &[u64]) {
        let held = self.holders(bill);
        let commands = payers.iter().map(|payer| CommandEnvelope::internal(self.paying(*payer, bill))).collect();
        let replies = self.world.batch(commands).replies;
        for (position, reply) in replies.iter().enumerate() {
            let expected = match (held.first(), position) {
                (None, 0) => "ok",
                (Some(OrderStatus::Delivered), _) => "bill_paid",
                _ => "bill_being_paid",
            };
            assert_eq!(code_of(&reply.outcome), expected, "bill {bill} for the {position}. of {payers:?}; {held:?}");
            if let Outcome::Order(id) = reply.outcome {
                self.placed.push((id, bill));
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, ..ProptestConfig::default() })]

    #[test]
    fn no_bill_is_paid_twice(moves in moves()) {
        let mut fixture = Fixture::new();
        for step in &moves {
            fixture.step(step);
        }
    }
}

/// Runs steps that expose `mutant`.
pub(crate) fn run_with(mutant: Mutant) {
    let mut fixture = Fixture::new();
    mutant.plant();
    for step in [Move::Race { bill: 1, payers: vec![0] }, Move::Race { bill: 1, payers: vec![1] }] {
        fixture.step(&step);
    }
}
