//! Card sale (购卡) compared with a simple model under random operations: no card is sold twice, no buyer is charged
//! without a card, and no revealed card returns to stock (source §4.4).

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use mpss_domain::accounts::Tier;
use mpss_domain::base::encrypted::EncryptedPin;
use mpss_domain::fulfilment::pin_cards::card::{CardLine, CardState, NewCard};
use mpss_domain::orders::ReversalReason;
use mpss_domain::products::Application;
use mpss_domain::rails::call::{CallReport, CallResult};
use mpss_domain::rails::funding::{Billing, FundingSource};
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, BusinessDay, Channel, Command, CommandEnvelope, Money, Msisdn, OrderId,
    Outcome, PaymentStatus, ProductId, RefundId, Refusal, Request, Scope, command,
};
use mpss_mutants::Mutant;
use proptest::prelude::*;

use crate::properties::world::{RIGHT, STORED_VALUE, World, code_of, msisdn, province};

pub(crate) const PRICE: Money = Money::yuan(1);
const HOUR_MS: u64 = 3_600_000;

/// Returns a card's test PIN, which is not actually encrypted.
pub(crate) fn pin_of(number: u64) -> EncryptedPin {
    EncryptedPin::new(format!("the PIN of {number}").into_bytes())
}

pub(crate) fn card(number: u64, expires: BusinessDay) -> CardLine {
    CardLine::Card(NewCard { number: number.to_string().parse().expect("a number"), pin: pin_of(number), expires })
}

impl World {
    /// Publishes a card sale product of a new SP.
    pub(crate) fn publish_cards(&mut self, scope: Scope) -> ProductId {
        let sp = self.admit();
        self.publish_as(sp, Application::CardSale, scope, PRICE)
    }
}

/// One random step; its numbers select existing rows.
#[derive(Debug, Clone)]
enum Move {
    Load { cards: u64, days: u32 },
    Buy { payer: usize, quantity: u32 },
    Respond { order: usize, paid: bool, held: bool },
    Abandon(usize),
    Reverse(usize),
    RecordReversal(usize),
    Refund { order: usize, cards: i64 },
    RecordRefund { order: usize, given: bool },
    Reveal { order: usize, by: usize },
    Repeat(usize),
    Pass { ms: u64, ticks: bool },
}

fn moves(most: usize) -> impl Strategy<Value = Vec<Move>> {
    let order = 0..1_000_usize;
    let one = prop_oneof![
        3 => (1..6_u64, 0..9_u32).prop_map(|(cards, days)| Move::Load { cards, days }),
        8 => (0..BUYERS, 1..4_u32).prop_map(|(payer, quantity)| Move::Buy { payer, quantity }),
        6 => (order.clone(), prop::bool::weighted(0.7), any::<bool>())
            .prop_map(|(order, paid, held)| Move::Respond { order, paid, held }),
        1 => order.clone().prop_map(Move::Abandon),
        3 => order.clone().prop_map(Move::Reverse),
        1 => order.clone().prop_map(Move::RecordReversal),
        3 => (order.clone(), 1..4_i64).prop_map(|(order, cards)| Move::Refund { order, cards }),
        2 => (order.clone(), any::<bool>()).prop_map(|(order, given)| Move::RecordRefund { order, given }),
        5 => (order, 0..BUYERS).prop_map(|(order, by)| Move::Reveal { order, by }),
        3 => (0..1_000_usize).prop_map(Move::Repeat),
        1 => prop_oneof![Just(1_u64), Just(40_000), Just(9 * HOUR_MS), Just(30 * HOUR_MS)].prop_flat_map(|ms| any::<bool>().prop_map(move |ticks| Move::Pass { ms, ticks })),
    ];
    prop::collection::vec(one, 1..most)
}

/// Number of buyers. The first two pay from stored value, the third by phone bill, and the others are roaming.
const BUYERS: usize = 5;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SaleStatus {
    /// The payment result is still unknown.
    Pending,
    Paid,
    /// Declined, abandoned or reversed.
    Cancelled,
}

/// An order in the model.
#[derive(Debug, Clone)]
struct Sale {
    payer: usize,
    status: SaleStatus,
    cards: Vec<u64>,
    paid_at: u64,
    refunded: bool,
    /// A refund that awaits the home province's response, with its number of cards.
    pending: Option<(RefundId, usize)>,
    revealed: bool,
}

/// A province that sells cards, and its model.
struct Fixture {
    world: World,
    product: ProductId,
    wallets: Vec<AccountId>,
    /// Every command sent with a request id, with its outcome and time.
    sent: Vec<(CommandEnvelope, Outcome, u64)>,
    /// The expiry day of each loaded card, by number.
    loaded: BTreeMap<u64, u32>,
    in_stock: Vec<u64>,
    sales: Vec<(OrderId, Sale)>,
    /// The order in which each revealed card was revealed, by number.
    seen: BTreeMap<u64, OrderId>,
    batches: u64,
}

fn buyer(payer: usize) -> Msisdn {
    if payer < 3 { msisdn(44, payer as u64) } else { msisdn(51, payer as u64) }
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(44);
        let mut wallets = Vec::new();
        for payer in 0..2 {
            let account = world.open(buyer(payer), None);
            world.top_up(account, 900);
            wallets.push(account);
        }
        world.open_external(buyer(2), Tier::Full, FundingSource::PhoneBill(Billing::Prepaid));
        let product = world.publish_cards(Scope::Local);
        let (sent, sales) = (Vec::new(), Vec::new());
        let loaded = BTreeMap::new();
        let in_stock = Vec::new();
        let seen = BTreeMap::new();
        Self { world, product, wallets, sent, loaded, in_stock, sales, seen, batches: 0 }
    }

    fn today(&self) -> u32 {
        self.world.at.business_day().0
    }

    /// Submits a command with a new request id.
    fn send(&mut self, next_command: Command) -> Outcome {
        let key = self.sent.len() as u128 + 1;
        let command = CommandEnvelope::new(Some(Request { key, content: 1 }), next_command);
        let reply = self.world.batch(vec![command.clone()]).replies.remove(0);
        assert!(!reply.replayed);
        self.sent.push((command, reply.outcome.clone(), self.world.at.0));
        reply.outcome
    }

    /// Changes the product's scope, since local and roaming subscribers never see the same product.
    fn sell_to(&mut self, scope: Scope) {
        let mut terms = self.world.state.product(self.product).expect("retained").terms().clone();
        if terms.scope != scope {
            terms.scope = scope;
            let product = self.product;
            self.world.submit(Command::UploadProduct(command::UploadProduct {
                target: command::UploadTarget::Existing(product),
                terms,
            }));
            self.world.submit(Command::ReviewProduct(command::ReviewProduct {
                product,
                rejected: None,
                version: None,
            }));
            self.world.submit(Command::PublishProduct(command::PublishProduct { product }));
        }
    }

    fn step(&mut self, step: &Move) {
        match *step {
            Move::Load { cards, days } => self.load(cards, days),
            Move::Buy { payer, quantity } => self.buy(payer, quantity),
            Move::Pass { ms, ticks } => {
                self.world.at = self.world.at.plus_ms(ms);
                // Pending orders time out only on a tick, whereas cards expire by log time alone.
                if !ticks && self.sales.iter().all(|(_, sale)| sale.status != SaleStatus::Pending) {
                    return;
                }
                self.world.submit(Command::Tick);
                for (at, (_, sale)) in self.sales.clone().iter().enumerate() {
                    if sale.status == SaleStatus::Pending && ms >= 30_000 {
                        self.cancel(at);
                    }
                }
            }
            Move::Repeat(which) => {
                if !self.sent.is_empty() {
                    let (command, first, at) = self.sent[which % self.sent.len()].clone();
                    // After the duplicate window it would be a new request.
                    if self.world.at.0 - at < self.world.state.policy().duplicate_window_ms {
                        let reply = self.world.batch(vec![command]).replies.remove(0);
                        assert_eq!((reply.outcome, reply.replayed), (first, true));
                    }
                }
            }
            _ if self.sales.is_empty() => {}
            Move::Respond { order, paid, held } => self.respond(order % self.sales.len(), paid, held),
            Move::Abandon(order) => {
                let at = order % self.sales.len();
                self.world.submit(Command::AbandonPayment(command::AbandonPayment { order: self.sales[at].0 }));
                if self.sales[at].1.status == SaleStatus::Pending {
                    self.cancel(at);
                }
            }
            Move::Reverse(order) => self.reverse(order % self.sales.len()),
            Move::RecordReversal(order) => {
                self.world.submit(Command::RecordReversal(command::RecordReversal {
                    order: self.sales[order % self.sales.len()].0,
                }));
            }
            Move::Refund { order, cards } => self.refund(order % self.sales.len(), cards),
            Move::RecordRefund { order, given } => self.record_refund(order % self.sales.len(), given),
            Move::Reveal { order, by } => self.reveal(order % self.sales.len(), by),
        }
        self.check();
    }

    fn load(&mut self, cards: u64, days: u32) {
        self.batches += 1;
        // Repeat one number of the previous batch. The expiry day may be in the past.
        let first = 10_000_000 + self.batches * 10;
        let expires = BusinessDay(self.today() + days - 1);
        let numbers: Vec<u64> = std::iter::once(first - 10).chain(first..first + cards).collect();
        let lines: Vec<_> = numbers.iter().map(|number| card(*number, expires)).collect();
        let batch = format!("batch-{}", self.batches).parse().expect("a batch id");
        let load =
            Command::LoadCards(command::LoadCards { product: self.product, batch, content: self.batches, lines });
        let first = self.send(load.clone());
        assert_eq!(self.world.submit(load), first, "reloading a batch gives the same outcome");
        let Outcome::CardsLoaded(results) = first else { panic!("{first:?}") };
        for (number, result) in numbers.into_iter().zip(results) {
            let expected = if expires.0 < self.today() {
                "expired"
            } else if let Entry::Vacant(position) = self.loaded.entry(number) {
                position.insert(expires.0);
                self.in_stock.push(number);
                "loaded"
            } else {
                "duplicate"
            };
            assert_eq!(result.name(), expected, "{number}");
        }
    }

    /// Returns the cards that the next buyer should get.
    fn next(&self, quantity: u32) -> Option<Vec<u64>> {
        let mut unexpired: Vec<_> =
            self.in_stock.iter().copied().filter(|number| self.loaded[number] >= self.today()).collect();
        // Card numbers ascend in loading order.
        unexpired.sort_by_key(|number| (self.loaded[number], *number));
        unexpired.truncate(quantity as usize);
        (unexpired.len() == quantity as usize).then_some(unexpired)
    }

    fn buy(&mut self, payer: usize, quantity: u32) {
        // Before the first load, the product would be delivered by its SP.
        if self.world.state.stock(self.product).is_none() {
            return;
        }
        let here = payer < 3;
        self.sell_to(if here { Scope::Local } else { Scope::Roaming });
        let outcome = self.send(Command::PlaceOrder(command::Purchase {
            msisdn: buyer(payer),
            home: if here { province(44) } else { province(51) },
            epoch: 0,
            location: province(44),
            product: self.product,
            quantity,
            amount: None,
            reference: None,
            account: if payer == 2 { AccountSelector::Kind(AccountKind::Communication) } else { STORED_VALUE },
            channel: Channel::App,
            password_check: here.then_some(RIGHT),
            kind: command::PurchaseKind::Plain,
        }));
        match self.next(quantity) {
            None => assert_eq!(code_of(&outcome), "out_of_stock", "sold without a card"),
            Some(cards) => {
                let Outcome::Order(id) = outcome else { panic!("{outcome:?} with {cards:?} in stock") };
                self.in_stock.retain(|number| !cards.contains(number));
                let status = if payer < 2 { SaleStatus::Paid } else { SaleStatus::Pending };
                let paid_at = self.world.at.0;
                let sale = Sale { payer, status, cards, paid_at, refunded: false, pending: None, revealed: false };
                self.sales.push((id, sale));
            }
        }
    }

    /// Marks the order as declined, abandoned or reversed, and returns its cards to stock.
    fn cancel(&mut self, at: usize) {
        let sale = &mut self.sales[at].1;
        sale.status = SaleStatus::Cancelled;
        self.in_stock.append(&mut sale.cards);
    }

    fn respond(&mut self, at: usize, paid: bool, held: bool) {
        let (order, sale) = self.sales[at].clone();
        match sale.payer {
            0 | 1 => return,
            2 => {
                let payment = self.world.state.order(order).expect("retained").payment;
                let hold = self.world.state.calls_of(payment).next().expect("the rail was called").id;
                self.world.submit(Command::BeginCalls(command::BeginCalls { calls: vec![hold] }));
                let response = if paid {
                    CallResult::Approved { reference: String::new() }
                } else {
                    CallResult::Declined(Refusal::InsufficientFunds)
                };
                self.world.submit(Command::RecordCalls(command::RecordCalls {
                    results: vec![CallReport { call: hold, result: response }],
                }));
            }
            _ if paid && held => {
                self.world.submit(Command::RecordHold(command::RecordHold { order }));
            }
            _ => {
                let result = if paid { Ok(()) } else { Err(Refusal::InsufficientFunds) };
                self.world.submit(Command::RecordPayment(command::RecordPayment { order, result }));
            }
        }
        if sale.status == SaleStatus::Pending {
            if paid {
                self.sales[at].1.status = SaleStatus::Paid;
                self.sales[at].1.paid_at = self.world.at.0;
            } else {
                self.cancel(at);
            }
        }
    }

    fn reverse(&mut self, at: usize) {
        let (order, sale) = self.sales[at].clone();
        let reason = ReversalReason::Requested;
        let outcome = self.send(Command::ReverseOrder(command::ReverseOrder { order, reason, note: String::new() }));
        let late = self.world.at.0 - sale.paid_at > self.world.state.policy().reversal_window_ms;
        let expected = match sale.status {
            SaleStatus::Pending => "ok",
            SaleStatus::Cancelled => match code_of(&outcome) {
                "wrong_order_status" => "wrong_order_status",
                _ => "already_reversed",
            },
            SaleStatus::Paid if sale.refunded || sale.pending.is_some() => "partly_refunded",
            SaleStatus::Paid if sale.revealed => "card_revealed",
            SaleStatus::Paid if late => "reversal_window_closed",
            SaleStatus::Paid => "ok",
        };
        assert_eq!(code_of(&outcome), expected, "reversal of {sale:?}");
        if expected == "ok" {
            self.cancel(at);
        }
    }

    fn refund(&mut self, at: usize, cards: i64) {
        let (order, sale) = self.sales[at].clone();
        let amount = Money::fen(cards * PRICE.as_fen());
        let outcome = self.send(Command::RefundOrder(command::RefundOrder { order, amount, note: String::new() }));
        let left = sale.cards.len() - sale.pending.map_or(0, |(_, cards)| cards);
        let expected = match sale.status {
            SaleStatus::Pending => "wrong_order_status",
            SaleStatus::Cancelled => match code_of(&outcome) {
                "wrong_order_status" => "wrong_order_status",
                _ => "already_reversed",
            },
            SaleStatus::Paid if sale.revealed => "card_revealed",
            SaleStatus::Paid if cards as usize > left => "refund_exceeds_paid",
            // The model tracks one refund at a time. A second one is accepted here, and then refused by the home
            // province.
            SaleStatus::Paid => "ok",
        };
        assert_eq!(code_of(&outcome), expected, "refund of {sale:?}");
        let Outcome::Refund(_, refund) = outcome else { return };
        if sale.payer < 3 {
            self.refund_cards(at, cards as usize);
        } else if sale.pending.is_some() {
            let result = Err(Refusal::RefundExceedsPaid);
            self.world.submit(Command::RecordRefund(command::RecordRefund { order, refund, result }));
        } else {
            self.sales[at].1.pending = Some((refund, cards as usize));
        }
    }

    /// Returns the last cards of the order to stock.
    fn refund_cards(&mut self, at: usize, cards: usize) {
        let sale = &mut self.sales[at].1;
        sale.refunded = true;
        self.in_stock.extend(sale.cards.split_off(sale.cards.len() - cards));
    }

    fn record_refund(&mut self, at: usize, given: bool) {
        let (order, sale) = self.sales[at].clone();
        let Some((refund, cards)) = sale.pending else { return };
        let result = if given { Ok(()) } else { Err(Refusal::RefundExceedsPaid) };
        self.world.submit(Command::RecordRefund(command::RecordRefund { order, refund, result }));
        self.sales[at].1.pending = None;
        if given {
            self.refund_cards(at, cards);
        }
    }

    fn reveal(&mut self, at: usize, by: usize) {
        let (order, sale) = self.sales[at].clone();
        // Zero selects the order's buyer.
        let by = if by == 0 { sale.payer } else { by };
        let outcome = self.send(Command::RevealCards(command::RevealCards { order, buyer: buyer(by) }));
        let expected = match sale.status {
            _ if by != sale.payer => "not_the_buyer",
            SaleStatus::Cancelled => match code_of(&outcome) {
                "wrong_order_status" => "wrong_order_status",
                _ => "already_reversed",
            },
            SaleStatus::Pending => "wrong_order_status",
            SaleStatus::Paid if sale.cards.is_empty() || sale.pending.is_some() => "wrong_order_status",
            SaleStatus::Paid => "ok",
        };
        assert_eq!(code_of(&outcome), expected, "reveal of {sale:?}");
        if expected == "ok" {
            self.sales[at].1.revealed = true;
            for card in self.world.state.cards_of(order).expect("it has cards") {
                let number = card.number.to_string().parse().expect("a number");
                assert_eq!(card.pin, pin_of(number), "the PIN of another card");
                let first = *self.seen.entry(number).or_insert(order);
                assert_eq!(first, order, "{number} was sold twice");
            }
        }
    }

    fn check(&self) {
        let state = &self.world.state;
        assert_eq!(state.check_all(), Ok(()));
        let mut spent = vec![0; self.wallets.len()];
        for (id, sale) in &self.sales {
            let numbers: Vec<u64> = state
                .cards_of(*id)
                .unwrap_or_default()
                .iter()
                .map(|card| card.number.to_string().parse().expect("a number"))
                .collect();
            assert_eq!(numbers, sale.cards, "the cards of {sale:?}");
            let order = state.order(*id).expect("retained");
            // The charge must equal the value of the order's cards.
            let worth = sale.cards.len() as i64 * PRICE.as_fen();
            if sale.payer < 3 {
                let payment = state.payment(order.payment).expect("retained");
                let charged = match payment.status {
                    PaymentStatus::Captured | PaymentStatus::PartlyRefunded => {
                        (payment.amount - payment.refunded).as_fen()
                    }
                    _ => 0,
                };
                assert_eq!(charged, if sale.status == SaleStatus::Paid { worth } else { 0 }, "charged for {sale:?}");
                if let Some(spent) = spent.get_mut(sale.payer) {
                    *spent += charged;
                }
            } else if sale.status == SaleStatus::Paid {
                assert!(order.booked);
                assert_eq!((order.amount - order.refunded).as_fen(), worth, "charged for {sale:?}");
            }
        }
        for (wallet, spent) in self.wallets.iter().zip(spent) {
            assert_eq!(state.account(*wallet).expect("opened").available, Money::fen(90_000 - spent));
        }
        for number in self.seen.keys() {
            assert!(!self.in_stock.contains(number), "{number} was revealed and is for sale");
        }
        let for_sale = state.cards().filter(|card| card.state == CardState::InStock && card.expires.0 >= self.today());
        let unexpired = self.in_stock.iter().filter(|number| self.loaded[*number] >= self.today());
        assert_eq!(for_sale.count(), unexpired.count());
        if let Some(stock) = state.stock(self.product) {
            assert_eq!(stock.loaded as usize, self.loaded.len());
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, ..ProptestConfig::default() })]

    #[test]
    fn random_card_sales_match_model(moves in moves(120)) {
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
    let steps = [
        Move::Load { cards: 2, days: 5 },
        Move::Buy { payer: 0, quantity: 2 },
        Move::Buy { payer: 1, quantity: 1 },
        Move::Reveal { order: 0, by: 0 },
        Move::Reverse(0),
        Move::Buy { payer: 1, quantity: 1 },
    ];
    for step in &steps {
        fixture.step(step);
    }
}

/// Only the HTTP layer decrypts PINs. Debug output, which may reach a log, shows only the last digits of a card number.
#[test]
fn debug_output_shows_no_pin_and_masks_numbers() {
    let expires = BusinessDay(21_000);
    let batch = "B1".parse().expect("a batch id");
    let secret = b"sealed 730955".to_vec();
    let number = "8888123456789012".parse().expect("a number");
    let line = CardLine::Card(NewCard { number, pin: EncryptedPin::new(secret.clone()), expires });
    let mut world = World::new(44);
    let product = world.publish_cards(Scope::Local);
    let command = Command::LoadCards(command::LoadCards { product, batch, content: 1, lines: vec![line] });
    let message = format!("{command:?} {:?}", world.submit(command.clone()));
    let held = format!("{:?} {:?}", world.state.cards().collect::<Vec<_>>(), world.state);
    for text in [message, held] {
        assert!(text.contains("****9012"), "{text}");
        let bytes = format!("{secret:?}");
        for secret in ["730955", "8888123456789012", bytes.trim_matches(['[', ']'])] {
            assert!(!text.contains(secret), "{secret} in {text}");
        }
    }
}
