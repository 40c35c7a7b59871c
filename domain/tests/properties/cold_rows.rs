//! Cold rows: memory stays flat, what has left comes back, and nothing but its newest version does.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::{ColdPolicy, Proof, Recall};
use mpss_domain::{
    AccountId, Command, EffectId, Money, OrderId, Outcome, PaymentId, ProductId, Refusal, Reply, Request, Scope, Verb,
    command,
};

use crate::properties::world::{RIGHT, STORED_VALUE, World, buying, msisdn, province};
use crate::script::cold_disk::Disk;

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// A province with one buyer, one product of 2 fen, and its journal.
struct Shop {
    world: World,
    disk: Disk,
    account: AccountId,
    product: ProductId,
    requests: u128,
}

impl Shop {
    fn new(rows_max: u64) -> Self {
        let mut world = World::new(44);
        world.ask(Verb::SetColdPolicy(ColdPolicy { after_ms: HOUR_MS, rows_max }));
        let (account, sp) = (world.open(msisdn(44, 0), None), world.admit());
        world.top_up(account, 1_000);
        let product = world.publish(sp, Scope::Local, Money::fen(2));
        Self { world, disk: Disk::default(), account, product, requests: 0 }
    }

    /// One entry, as it is.
    fn apply(&mut self, commands: Vec<Command>) -> Vec<Reply> {
        let applied = self.world.batch(commands);
        self.world.log.clear();
        self.disk.feed(applied.journal);
        applied.replies
    }

    fn proofs(&self, command: &Command) -> Vec<Proof> {
        self.world.state.clone().proofs_for(command, &self.disk).expect("on the disk")
    }

    /// What comes of a command behind these proofs.
    fn behind(&mut self, proofs: Vec<Proof>, command: Command) -> Reply {
        self.apply(vec![Command::internal(Verb::Recall(Recall { proofs })), command]).remove(1)
    }

    /// As a replica proposes it.
    fn ask(&mut self, command: Command) -> Reply {
        self.behind(self.proofs(&command), command)
    }

    fn purchase(&self, key: u128) -> Command {
        let verb = buying(msisdn(44, 0), province(44), province(44), self.product, 1);
        Command::new(Some(Request { key, content: 1 }), verb)
    }

    /// Sells so many, delivered and told.
    fn sell(&mut self, many: u128) -> Vec<OrderId> {
        let purchases = (self.requests..self.requests + many).map(|key| self.purchase(key)).collect();
        self.requests += many;
        let order = |reply: Reply| if let Outcome::Order(id) = reply.outcome { id } else { panic!("{reply:?}") };
        let orders: Vec<_> = self.apply(purchases).into_iter().map(order).collect();
        let answers = orders.iter().map(|id| (*id, true)).collect();
        let effects = self.world.state.effects_from(EffectId(0)).map(|row| row.id).collect();
        let told = [
            Verb::RecordDeliveries(command::RecordDeliveries { answers }),
            Verb::AcknowledgeEffects(command::AcknowledgeEffects { effects }),
        ];
        self.apply(told.map(Command::internal).into());
        orders
    }

    /// Time passes, and the leader ticks until nothing is due.
    fn later(&mut self, ms: u64) {
        self.world.at = self.world.at.plus_ms(ms);
        for _ in 0..200 {
            self.apply(vec![Command::internal(Verb::Tick)]);
            if self.world.state.next_tick().is_none_or(|due| due > self.world.at) {
                return self.world.state.check_all().expect("all holds");
            }
        }
        panic!("ticks never end");
    }

    fn balance(&self) -> i64 {
        self.world.state.account(self.account).expect("opened").available.as_fen()
    }

    /// A payment of 1 yuan that Sichuan asks for under an id of now.
    fn payment_from_elsewhere(&self, serial: u16) -> Command {
        Command::internal(Verb::Pay(Box::new(command::PayRequest {
            payment: PaymentId::issue(self.world.at, province(51), serial + 1),
            order: OrderId::issue(self.world.at, province(51), serial),
            serving: province(51),
            msisdn: msisdn(44, 0),
            account: STORED_VALUE,
            amount: Money::yuan(1),
            scope: Scope::Roaming,
            location: province(51),
            epoch: 0,
            title: "goods".into(),
            verdict: RIGHT,
            kind: command::PaymentKind::Plain,
        })))
    }
}

fn refund(order: OrderId, fen: i64) -> Command {
    Command::internal(Verb::RefundOrder(command::RefundOrder { order, amount: Money::fen(fen), note: String::new() }))
}

#[test]
fn memory_stays_flat_while_purchases_go_on() {
    let mut shop = Shop::new(u64::MAX);
    let mut by_day = Vec::new();
    for _ in 0..12 {
        for _ in 0..24 {
            shop.sell(100);
            shop.later(HOUR_MS);
        }
        let (hot, cold) = (shop.world.state.row_counts(), shop.world.state.cold_counts());
        assert!(hot.orders.max(hot.payments).max(hot.requests) < 32, "{hot:?}");
        assert_eq!(cold.late, 0);
        by_day.push(cold.requests);
    }
    // The window is three days; a day and a page more are remembered, and a fifteenth is stale.
    assert!(by_day[2] > 7_000 && by_day.iter().all(|fingerprints| *fingerprints < 13_500), "{by_day:?}");
}

#[test]
fn a_crowd_leaves_within_a_minute_and_without_a_tick() {
    let mut shop = Shop::new(500);
    for _ in 0..100 {
        shop.sell(50);
        shop.world.at = shop.world.at.plus_ms(5_000);
    }
    let hot = shop.world.state.row_counts();
    assert!((300..=600).contains(&hot.orders) && (300..=600).contains(&hot.requests), "{hot:?}");
}

#[test]
fn a_request_gets_its_first_answer_from_the_disk_until_its_window_ends() {
    let mut shop = Shop::new(u64::MAX);
    let first = shop.sell(3_000)[0];
    shop.later(2 * HOUR_MS);
    let (again, balance) = (shop.purchase(0), shop.balance());
    assert_eq!(shop.behind(Vec::new(), again.clone()).outcome, Outcome::NotInMemory);
    for _ in 0..2 {
        let reply = shop.ask(again.clone());
        assert_eq!((reply.outcome, reply.replayed, shop.balance()), (Outcome::Order(first), true, balance));
        assert!(shop.world.state.order(first).is_some(), "the answer is written from it");
        shop.later(DAY_MS);
    }
    shop.later(2 * DAY_MS);
    assert!(!shop.ask(again).replayed);
}

#[test]
fn a_new_request_with_the_fingerprint_of_an_old_one_is_new() {
    let mut shop = Shop::new(u64::MAX);
    shop.sell(8);
    shop.later(2 * HOUR_MS);
    let twin = shop.purchase(5 << 64);
    assert_eq!(shop.behind(Vec::new(), twin.clone()).outcome, Outcome::NotInMemory, "the test needs a collision");
    assert!(matches!(shop.ask(twin), Reply { outcome: Outcome::Order(_), replayed: false, .. }));
    assert!(shop.ask(shop.purchase(5)).replayed);
}

#[test]
fn only_the_newest_version_of_a_row_comes_back() {
    let mut shop = Shop::new(u64::MAX);
    let order = shop.sell(3_000)[0];
    let mut older = Vec::new();
    for _ in 0..2 {
        shop.later(2 * HOUR_MS);
        for proofs in older.clone() {
            assert_eq!(shop.behind(proofs, refund(order, 1)).outcome, Outcome::NotInMemory);
        }
        older.push(shop.proofs(&refund(order, 1)));
        assert!(matches!(shop.ask(refund(order, 1)).outcome, Outcome::Refund(..)));
    }
    // Also while the row is in memory.
    assert_eq!(shop.behind(older[0].clone(), refund(order, 1)).outcome, Outcome::Refused(Refusal::RefundExceedsPaid));
    shop.later(2 * HOUR_MS);
    for proofs in older {
        assert_eq!(shop.behind(proofs, refund(order, 1)).outcome, Outcome::NotInMemory);
    }
    assert_eq!(shop.ask(refund(order, 1)).outcome, Outcome::Refused(Refusal::RefundExceedsPaid));
}

#[test]
fn a_copy_of_the_state_finds_its_version_of_a_row_that_has_left_again() {
    let mut shop = Shop::new(u64::MAX);
    let order = shop.sell(100)[0];
    shop.later(2 * HOUR_MS);
    let copies = [(); 2].map(|()| {
        assert!(matches!(shop.ask(refund(order, 1)).outcome, Outcome::Refund(..)));
        shop.later(2 * HOUR_MS);
        shop.world.state.clone()
    });
    let seen = copies.map(|copy| copy.with_cold_rows(&[order.into()], &shop.disk).expect("on the disk"));
    assert_eq!(seen.map(|state| state.order(order).expect("found").refunded.as_fen()), [1, 2]);
}

#[test]
fn no_proof_but_its_own_says_what_a_key_holds() {
    let mut shop = Shop::new(u64::MAX);
    let paid = shop.payment_from_elsewhere(0);
    assert!(matches!(shop.ask(paid.clone()).outcome, Outcome::Paid(_)));
    let never_came = shop.payment_from_elsewhere(2);
    shop.later(1);
    let orders = [shop.sell(3_000), shop.sell(3_000)].concat();
    shop.later(2 * HOUR_MS);
    let (own, balance) = (shop.proofs(&paid).remove(0), shop.balance());
    let of = |place: usize| Proof { key: own.key, row: Vec::new(), ..shop.proofs(&refund(orders[place], 1)).remove(0) };
    let mut changed = own.row.clone();
    *changed.last_mut().expect("a row") ^= 1;
    let without_it = own.block.iter().copied().filter(|(key, _)| *key != own.key).collect();
    let forged = [
        ("another block", of(100)),
        ("another page", of(3_000)),
        ("the page that is not full", of(5_999)),
        ("another page's block in its own page", Proof { page: own.page.clone(), ..of(3_000) }),
        ("no row", Proof { row: Vec::new(), ..own.clone() }),
        ("a block without it", Proof { row: Vec::new(), block: without_it, ..own.clone() }),
        ("a bit of it", Proof { row: changed, ..own.clone() }),
    ];
    for (what, proof) in forged {
        assert_eq!(shop.behind(vec![proof], paid.clone()).outcome, Outcome::NotInMemory, "{what}");
    }
    assert!(matches!(shop.ask(paid).outcome, Outcome::Paid(_)));
    assert_eq!(shop.balance(), balance, "it was paid before");
    for _ in 0..2 {
        assert!(matches!(shop.ask(never_came.clone()).outcome, Outcome::Paid(_)));
        assert_eq!(shop.balance(), balance - 100, "late, and once");
        shop.later(2 * HOUR_MS);
    }
}

#[test]
fn an_order_is_refunded_for_as_long_as_the_policy_says_and_seen_for_longer() {
    let mut shop = Shop::new(u64::MAX);
    let policy = command::Policy { version: 2, retention_ms: 3 * 365 * DAY_MS, ..shop.world.state.policy().clone() };
    assert_eq!(shop.world.ask(Verb::SetPolicy(Box::new(policy))), Outcome::Done);
    let orders = shop.sell(3_000);
    shop.later(2 * 365 * DAY_MS);
    assert!(matches!(shop.ask(refund(orders[0], 1)).outcome, Outcome::Refund(..)));
    shop.later(HOUR_MS);
    shop.later(5 * 365 * DAY_MS);
    assert_eq!((shop.world.state.cold_counts().late, shop.world.state.row_counts().orders), (0, 0));
    assert_eq!(shop.ask(refund(orders[0], 1)).outcome, Outcome::Refused(Refusal::RequestTooOld));
    let seen =
        shop.world.state.clone().with_cold_rows(&[orders[0].into(), orders[1].into()], &shop.disk).expect("kept");
    assert_eq!([0, 1].map(|place| seen.order(orders[place]).expect("found").refunded.as_fen()), [1, 0]);
}
