//! Card sale (购卡) to concurrent buyers, with a crash after every log entry.
//!
//! Every request has its own id and is retried until it gets a response. Requests are batched in random order, and the
//! state is serialized and restored after each entry. Some entries are lost before commit, and some responses after it.
//! Revealed cards and charges are counted at the end.

use mpss_domain::command;
use std::collections::BTreeMap;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::pin_cards::Stock;
use mpss_domain::orders::ReversalReason;
use mpss_domain::{
    ApplyResult, Batch, BusinessDay, Channel, Command, CommandEnvelope, Money, Msisdn, OrderId, OrderStatus, Outcome,
    ProductId, Refusal, Request, Scope, State,
};

use crate::properties::card_vault::{PRICE, card, pin_of};
use crate::properties::versions::restored;
use crate::properties::world::{RIGHT, START, STORED_VALUE, World, msisdn, opening, province};

/// A deterministic pseudo-random number generator.
pub(crate) struct Draw(pub(crate) u64);

impl Draw {
    pub(crate) fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 33) as usize) % limit
    }

    pub(crate) fn percent(&mut self, chance: usize) -> bool {
        self.below(100) < chance
    }
}

/// A request that has no response yet.
#[derive(Clone)]
struct PendingRequest {
    command: CommandEnvelope,
    buyer: usize,
}

struct Rush {
    state: State,
    /// One product for subscribers of the province, one for visitors.
    products: [ProductId; 2],
    draw: Draw,
    wants: Vec<PendingRequest>,
    keys: u128,
    crashes: usize,
    /// Number of purchases that each buyer has left to make.
    left: Vec<usize>,
    /// The order in which each card number was revealed.
    revealed: BTreeMap<u64, OrderId>,
    refused: usize,
}

/// Returns `true` for the one buyer in eight who is roaming.
fn is_visitor(buyer: usize) -> bool {
    buyer % 8 == 7
}

fn number_of(buyer: usize) -> Msisdn {
    msisdn(if is_visitor(buyer) { 51 } else { 44 }, buyer as u64)
}

impl Rush {
    fn new(cards: usize, buyers: usize, purchases: usize) -> Self {
        let mut world = World::new(44);
        let products = [world.publish_cards(Scope::Local), world.publish_cards(Scope::Roaming)];
        let opened: Vec<_> = (0..buyers).filter(|buyer| !is_visitor(*buyer)).map(number_of).collect();
        for some in opened.chunks(1_000) {
            let commands = some.iter().map(|msisdn| CommandEnvelope::internal(opening(*msisdn, None))).collect();
            let accounts: Vec<_> = world
                .batch(commands)
                .replies
                .into_iter()
                .map(|reply| match reply.outcome {
                    Outcome::Account(view) => view.account.id,
                    other => panic!("{other:?}"),
                })
                .collect();
            let amount = Money::yuan(100);
            let top_up =
                |account| CommandEnvelope::internal(Command::TopUpCash(command::TopUpCash { account, amount }));
            world.batch(accounts.into_iter().map(top_up).collect());
        }
        let draw = Draw(cards as u64);
        let left = vec![purchases; buyers];
        let (wants, revealed) = (Vec::new(), BTreeMap::new());
        let state = world.state;
        let mut rush = Self { state, products, draw, wants, keys: 0, crashes: 0, left, revealed, refused: 0 };
        // At least one batch for each product.
        let batch_len = (cards / 2).min(500);
        for (at, first) in (0..cards).step_by(batch_len).enumerate() {
            let some = first..cards.min(first + batch_len);
            // Later batches expire earlier.
            let expires = BusinessDay(START.business_day().0 + 1_000 - at as u32);
            let lines = some.map(|number| card(50_000_000 + number as u64, expires)).collect();
            let batch = format!("batch-{at}").parse().expect("a batch id");
            let product = products[usize::from(at % 8 == 1)];
            rush.want(0, Command::LoadCards(command::LoadCards { product, batch, content: at as u64, lines }));
            // Load the first batches immediately, since a product without stock is delivered by its SP. The rest race
            // with sales.
            if at < 2 {
                let command = rush.wants.pop().expect("just added").command;
                let batch = Batch { at: START, commands: vec![command] };
                rush.state.apply(rush.state.index() + 1, &batch);
            }
        }
        rush
    }

    fn want(&mut self, buyer: usize, next_command: Command) {
        self.keys += 1;
        let command = CommandEnvelope::new(Some(Request { key: self.keys, content: 7 }), next_command);
        self.wants.push(PendingRequest { command, buyer });
    }

    fn buy(&mut self, buyer: usize) {
        self.left[buyer] -= 1;
        let (home, quantity) = (if is_visitor(buyer) { 51 } else { 44 }, 1 + self.draw.below(2) as u32);
        let command = Command::PlaceOrder(command::Purchase {
            msisdn: number_of(buyer),
            home: province(home),
            epoch: 0,
            location: province(44),
            product: self.products[usize::from(is_visitor(buyer))],
            quantity,
            amount: None,
            reference: None,
            account: STORED_VALUE,
            channel: Channel::App,
            password_check: (home == 44).then_some(RIGHT),
            kind: command::PurchaseKind::Plain,
        });
        self.want(buyer, command);
    }

    /// Runs until every request has a response.
    fn run(&mut self, entry_max: usize) {
        for buyer in 0..self.left.len() {
            self.buy(buyer);
        }
        while !self.wants.is_empty() {
            let size = 1 + self.draw.below(entry_max);
            let mut some = Vec::new();
            for _ in 0..size.min(self.wants.len()) {
                let at = self.draw.below(self.wants.len());
                some.push(self.wants.swap_remove(at));
            }
            // Sometimes duplicate a request within one entry, like a caller that retries too early.
            if self.draw.percent(20) {
                some.push(some[0].clone());
            }
            // The leader crashes before the commit, so all requests are retried.
            if self.draw.percent(15) {
                self.wants.append(&mut some);
                continue;
            }
            let commands = some.iter().map(|want| want.command.clone()).collect();
            let batch = Batch { at: self.state.now().plus_ms(1), commands };
            let applied = self.state.apply(self.state.index() + 1, &batch);
            self.crash();
            // The leader crashes after the commit, so the responses are lost and all requests are retried.
            if self.draw.percent(15) {
                self.wants.append(&mut some);
                continue;
            }
            self.on_responses(some, applied);
        }
    }

    /// Simulates a crash between two entries by restoring the state from its serialized form.
    fn crash(&mut self) {
        let digest = (self.state.digest(), self.state.version());
        self.state = restored(&self.state);
        assert_eq!((self.state.digest(), self.state.version()), digest);
        self.crashes += 1;
    }

    fn on_responses(&mut self, some: Vec<PendingRequest>, applied: ApplyResult) {
        let mut known = Vec::new();
        for (want, reply) in some.into_iter().zip(applied.replies) {
            let key = want.command.request.expect("everything has an id").key;
            if known.contains(&key) {
                assert!(reply.replayed, "the second of two equal requests is replayed");
                continue;
            }
            known.push(key);
            self.on_response(&want, &reply.outcome);
        }
    }

    fn on_response(&mut self, want: &PendingRequest, outcome: &Outcome) {
        let buyer = want.buyer;
        match (&want.command.command, outcome) {
            (Command::PlaceOrder(_), Outcome::Refused(Refusal::OutOfStock)) => self.refused += 1,
            (Command::PlaceOrder(_), &Outcome::Order(order)) => {
                // Queue several concurrent operations on the order.
                if is_visitor(buyer) {
                    let result = if self.draw.percent(80) { Ok(()) } else { Err(Refusal::InsufficientFunds) };
                    self.want(buyer, Command::RecordPayment(command::RecordPayment { order, result }));
                    if self.draw.percent(10) {
                        self.want(buyer, Command::AbandonPayment(command::AbandonPayment { order }));
                    }
                }
                if self.draw.percent(15) {
                    let reason = ReversalReason::Requested;
                    self.want(
                        buyer,
                        Command::ReverseOrder(command::ReverseOrder { order, reason, note: String::new() }),
                    );
                }
                if self.draw.percent(10) {
                    self.want(
                        buyer,
                        Command::RefundOrder(command::RefundOrder { order, amount: PRICE, note: String::new() }),
                    );
                }
                for _ in 0..self.draw.below(3) {
                    self.want(buyer, Command::RevealCards(command::RevealCards { order, buyer: number_of(buyer) }));
                }
            }
            (Command::RevealCards(_), &Outcome::CardsRevealed(order)) => {
                for card in self.state.cards_of(order).expect("it has cards") {
                    let number = card.number.to_string().parse().expect("a number");
                    assert_eq!(card.pin, pin_of(number));
                    let first = *self.revealed.entry(number).or_insert(order);
                    assert_eq!(first, order, "{number} was sold twice");
                }
            }
            (Command::LoadCards(_), Outcome::CardsLoaded(results)) => {
                assert!(results.iter().all(|result| result.name() == "loaded"), "{results:?}");
            }
            (Command::LoadCards(_) | Command::PlaceOrder(_), other) => panic!("{other:?}"),
            _ => {}
        }
        if matches!(want.command.command, Command::PlaceOrder(_)) && self.left[buyer] > 0 {
            self.buy(buyer);
        }
    }

    /// Checks the totals of cards, money and reveals, and returns a summary.
    fn count(&self, cards: usize) -> String {
        let state = &self.state;
        assert_eq!(state.check_all(), Ok(()));
        let stocks = self.products.map(|product| state.stock(product).expect("loaded"));
        let sum = |part: fn(&Stock) -> u64| stocks.iter().map(part).sum::<u64>();
        let (in_stock, reserved) = (sum(|stock| stock.in_stock), sum(|stock| stock.reserved));
        let (sold, shown) = (sum(|stock| stock.sold), sum(|stock| stock.revealed));
        assert_eq!(sum(|stock| stock.loaded), cards as u64);
        assert_eq!(in_stock + reserved + sold + shown, cards as u64, "{stocks:?}");
        assert_eq!(shown, self.revealed.len() as u64, "the stock counts exactly the revealed cards");
        let mut with_orders = 0;
        let (mut here, mut elsewhere) = (0, 0);
        for order in state.orders() {
            let has = state.cards_of(order.id).map_or(0, |cards| cards.len()) as i64;
            with_orders += has;
            let charged = match order.status {
                OrderStatus::Delivered | OrderStatus::PartlyRefunded => order.amount - order.refunded,
                _ => Money::ZERO,
            };
            // The charge equals the value of the order's cards, unless payment is still pending.
            if order.status != OrderStatus::Paying {
                assert_eq!(charged.as_fen(), has * PRICE.as_fen(), "{order:?}");
            }
            *(if order.id.province() == Some(order.home) { &mut here } else { &mut elsewhere }) += charged.as_fen();
        }
        assert_eq!(with_orders as u64, reserved + sold + shown, "each card is with one order");
        // The wallet balances must agree with the charges.
        let wallets = self.left.len() - (0..self.left.len()).filter(|buyer| is_visitor(*buyer)).count();
        let spent: i64 =
            wallets as i64 * 10_000 - state.accounts().map(|account| account.available.as_fen()).sum::<i64>();
        assert_eq!(spent, here);
        format!(
            "{cards} cards, {} buyers, {} orders, {} crashes: {shown} shown, {sold} sold, {in_stock} in stock, {} refused, {}.00 yuan",
            self.left.len(),
            state.orders().count(),
            self.crashes,
            self.refused,
            (here + elsewhere) / 100,
        )
    }
}

/// Sells `cards` to `buyers` in log entries of up to `batch_max` commands, with a crash after each entry.
#[expect(clippy::print_stdout, reason = "prints the counts")]
fn sell_out(cards: usize, buyers: usize, batch_max: usize) -> Rush {
    let mut rush = Rush::new(cards, buyers, 3);
    rush.run(batch_max);
    println!("{}", rush.count(cards));
    rush
}

#[test]
fn racing_buyers_get_each_card_once() {
    let rush = sell_out(2_000, 800, 200);
    assert!(rush.crashes > 20 && rush.refused > 100, "demand must exceed the stock");
}

#[test]
#[ignore = "full tier: 10 000 cards"]
fn racing_buyers_get_each_card_once_at_full_size() {
    let rush = sell_out(10_000, 4_000, 600);
    assert!(rush.crashes > 50 && rush.refused > 500, "demand must exceed the stock");
}

#[test]
fn crash_after_every_command_loses_no_card() {
    let rush = sell_out(200, 75, 1);
    assert!(rush.crashes > 100 && rush.refused > 5, "demand must exceed the stock");
}

#[test]
#[ignore = "full tier: 600 cards"]
fn crash_after_every_command_loses_no_card_at_full_size() {
    let rush = sell_out(600, 200, 1);
    assert!(rush.crashes > 400 && rush.refused > 5, "demand must exceed the stock");
}
