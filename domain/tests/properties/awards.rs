//! An award file is submitted twice and out of order while its bets are reversed and refunded. Winners receive exactly
//! their prizes, a bet is either awarded or undone, and the prize pool is never overdrawn
//! (source §6.4).

use std::collections::BTreeMap;

use mpss_domain::accounts::Tier;
use mpss_domain::fulfilment::lottery::awards::PrizeStatus;
use mpss_domain::orders::ReversalReason;
use mpss_domain::products::Application;
use mpss_domain::rails::call::{CallReport, CallResult};
use mpss_domain::rails::funding::{Billing, FundingSource};
use mpss_domain::{
    AccountKind, Command, Money, Msisdn, OrderId, OrderStatus, Outcome, ProductId, Refusal, Scope, SpId, command,
};
use mpss_mutants::Mutant;
use proptest::prelude::*;

use crate::properties::world::{RIGHT, World, buying, msisdn, province};

/// One line of an award file.
#[derive(Debug, Clone)]
struct Line {
    number: u32,
    bet: usize,
    fen: i64,
    requested_kind: AccountKind,
}

/// An event that is interleaved with the award file.
#[derive(Debug, Clone)]
enum InterleavedEvent {
    Reverse(usize),
    Refund(usize, i64),
    Freeze(usize),
    Unfreeze(usize),
    Approve(usize),
    Reject(usize),
    /// The ISMP responds to all open calls; the value selects the response.
    Ismp(u8),
    Later(u64),
    Withdraw(i64),
}

fn kinds() -> impl Strategy<Value = AccountKind> {
    prop_oneof![Just(AccountKind::StoredValue), Just(AccountKind::Communication), Just(AccountKind::Bank)]
}

fn lines(bets: usize) -> impl Strategy<Value = Vec<Line>> {
    let line = (0..bets, 1..60_000_i64, kinds());
    prop::collection::vec(line, 1..60).prop_map(|lines| {
        let numbered = lines.into_iter().enumerate();
        numbered
            .map(|(number, (bet, fen, requested_kind))| Line { number: number as u32, bet, fen, requested_kind })
            .collect()
    })
}

fn interleaved(bets: usize) -> impl Strategy<Value = Vec<InterleavedEvent>> {
    let one = prop_oneof![
        3 => (0..bets).prop_map(InterleavedEvent::Reverse),
        3 => (0..bets, 1..250_i64).prop_map(|(bet, fen)| InterleavedEvent::Refund(bet, fen)),
        1 => (0..WINNERS).prop_map(InterleavedEvent::Freeze),
        1 => (0..WINNERS).prop_map(InterleavedEvent::Unfreeze),
        2 => any::<usize>().prop_map(InterleavedEvent::Approve),
        1 => any::<usize>().prop_map(InterleavedEvent::Reject),
        3 => any::<u8>().prop_map(InterleavedEvent::Ismp),
        3 => (0..7_200_000_u64).prop_map(InterleavedEvent::Later),
        1 => (1..100_000_i64).prop_map(InterleavedEvent::Withdraw),
    ];
    prop::collection::vec(one, 1..80)
}

const WINNERS: usize = 6;
const BETS: usize = 24;

struct Fixture {
    world: World,
    sp: SpId,
    bets: Vec<OrderId>,
}

fn winner(at: usize) -> Msisdn {
    msisdn(44, at as u64)
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(44);
        for at in 0..WINNERS {
            let account = world.open(winner(at), None);
            world.top_up(account, 100);
            // Every other winner also has a communication account.
            if at % 2 == 0 {
                world.open_external(winner(at), Tier::Basic, FundingSource::PhoneBill(Billing::Prepaid));
            }
        }
        let sp = world.admit();
        let product = bet_product(&mut world, sp);
        let home = province(44);
        let bets: Vec<_> = (0..BETS)
            .map(|at| match world.submit(buying(winner(at % WINNERS), home, home, product, 1)) {
                Outcome::Order(id) => id,
                other => panic!("{other:?}"),
            })
            .collect();
        // The last few are not delivered.
        world.submit(Command::RecordDeliveries(command::RecordDeliveries {
            responses: bets[..BETS - 3].iter().map(|id| (*id, true)).collect(),
        }));
        world.submit(Command::SetAwardPolicy(Box::new(mpss_domain::fulfilment::lottery::awards::AwardPolicy {
            version: 1,
            tax_free_up_to: Money::yuan(100),
            approval_from: Money::yuan(300),
            ..Default::default()
        })));
        world.submit(Command::FundPool(command::FundPool { sp, amount: Money::yuan(5_000), out: false }));
        Self { world, sp, bets }
    }

    fn award(&mut self, line: &Line) -> Outcome {
        self.world.submit(Command::RequestAward(command::RequestAward {
            sp: self.sp,
            reference: format!("L{}", line.number),
            key: u128::from(line.number),
            order: self.bets[line.bet],
            msisdn: winner(line.bet % WINNERS),
            prize: Money::fen(line.fen),
            requested_kind: line.requested_kind,
        }))
    }

    fn interleaved(&mut self, event: &InterleavedEvent) {
        let frozen = |fixture: &Self, at: usize| {
            fixture.world.state.subscriber(winner(at)).expect("opened").accounts[1].expect("opened")
        };
        match *event {
            InterleavedEvent::Reverse(bet) => {
                let order = self.bets[bet];
                self.world.submit(Command::ReverseOrder(command::ReverseOrder {
                    order,
                    reason: ReversalReason::Requested,
                    note: String::new(),
                }));
            }
            InterleavedEvent::Refund(bet, fen) => {
                let order = self.bets[bet];
                self.world.submit(Command::RefundOrder(command::RefundOrder {
                    order,
                    amount: Money::fen(fen),
                    note: String::new(),
                }));
            }
            InterleavedEvent::Freeze(at) => {
                let account = frozen(self, at);
                self.world.submit(Command::FreezeByBackOffice(command::FreezeByBackOffice { account, until: None }));
            }
            InterleavedEvent::Unfreeze(at) => {
                let account = frozen(self, at);
                self.world
                    .submit(Command::UnfreezeAccount(command::UnfreezeAccount { account, password_check: RIGHT }));
            }
            InterleavedEvent::Approve(pick) | InterleavedEvent::Reject(pick) => {
                let open = self.world.state.awards().filter(|award| !award.status.is_final());
                let requests: Vec<_> = open.filter_map(|award| award.approval).collect();
                if !requests.is_empty() {
                    let approved = matches!(event, InterleavedEvent::Approve(_));
                    assert_eq!(self.world.decide(requests[pick % requests.len()], approved), Outcome::Done);
                }
            }
            InterleavedEvent::Ismp(how) => self.ismp_responds(how),
            InterleavedEvent::Later(ms) => {
                self.world.at = self.world.at.plus_ms(ms);
                self.world.submit(Command::Tick);
            }
            InterleavedEvent::Withdraw(fen) => {
                self.world.submit(Command::FundPool(command::FundPool {
                    sp: self.sp,
                    amount: Money::fen(fen),
                    out: true,
                }));
            }
        }
    }

    fn ismp_responds(&mut self, how: u8) {
        let calls: Vec<_> =
            self.world.state.calls().filter(|call| !call.phase.is_final()).map(|call| call.id).collect();
        self.world.submit(Command::BeginCalls(command::BeginCalls { calls: calls.clone() }));
        let responses = calls.into_iter().map(|call| {
            let response = match how % 4 {
                0 | 1 => CallResult::Approved { reference: "R".into() },
                2 => CallResult::Declined(Refusal::LineNotInService),
                _ => CallResult::NoResponse,
            };
            CallReport { call, result: response }
        });
        let responses = responses.collect();
        self.world.submit(Command::RecordCalls(command::RecordCalls { results: responses }));
    }

    fn check(&self) {
        self.world.state.check_all().expect("the invariants hold");
        assert!(!self.world.state.prize_pool(self.sp).is_negative());
    }
}

fn bet_product(world: &mut World, sp: SpId) -> ProductId {
    world.publish_as(sp, Application::Lottery, Scope::Local, Money::yuan(2))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, ..ProptestConfig::default() })]

    #[test]
    fn shuffled_award_file_pays_each_prize_once(
        file in lines(BETS),
        twice in Just(()).prop_perturb(|(), mut random| random.next_u64()),
        events in interleaved(BETS),
    ) {
        let mut fixture = Fixture::new();
        // Submit the file twice, shuffled together with the other events.
        let mut turns: Vec<Turn<'_>> = file.iter().chain(&file).map(Turn::Line).chain(events.iter().map(Turn::Interleaved)).collect();
        shuffle(&mut turns, twice);
        let mut first = BTreeMap::new();
        for turn in turns {
            match turn {
                Turn::Line(line) => {
                    let outcome = fixture.award(line);
                    if let Outcome::Award(id) = outcome {
                        let known = *first.entry(line.number).or_insert(id);
                        prop_assert_eq!(known, id, "one number, one award");
                    } else {
                        prop_assert!(!first.contains_key(&line.number), "line {} was {:?} later", line.number, outcome);
                    }
                }
                Turn::Interleaved(event) => fixture.interleaved(event),
            }
            fixture.check();
        }
        fixture.check_entitlements()?;

        // Resubmitting the accepted lines moves no money.
        let before = fixture.world.state.trial_balance().debits;
        for line in file.iter().filter(|line| first.contains_key(&line.number)) {
            prop_assert_eq!(fixture.award(line), Outcome::Award(first[&line.number]));
        }
        prop_assert_eq!(fixture.world.state.trial_balance().debits, before);
    }
}

enum Turn<'a> {
    Line(&'a Line),
    Interleaved(&'a InterleavedEvent),
}

/// Fisher-Yates shuffle with a simple generator.
fn shuffle<T>(turns: &mut [T], seed: u64) {
    let mut state = seed | 1;
    for at in (1..turns.len()).rev() {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        turns.swap(at, (state >> 33) as usize % (at + 1));
    }
}

impl Fixture {
    /// Checks entitlements using only the order, award and prize rows.
    fn check_entitlements(&self) -> Result<(), TestCaseError> {
        let state = &self.world.state;
        let status: Money = state.awards().filter(|award| award.status.is_in_effect()).map(|award| award.prize).sum();
        prop_assert_eq!(
            self.funded() - status,
            state.prize_pool(self.sp),
            "the pool equals its funding less the awards in effect"
        );

        let mut owed = BTreeMap::<Msisdn, Money>::new();
        for award in state
            .awards()
            .filter(|award| award.status == mpss_domain::fulfilment::lottery::awards::AwardStatus::Accepted)
        {
            let order = state.order(award.order).expect("retained");
            prop_assert_eq!(order.status, OrderStatus::Delivered, "a bet is either awarded or undone");
            *owed.entry(award.msisdn).or_default() += award.net();
        }
        let mut has = BTreeMap::<Msisdn, Money>::new();
        let mut to_wallet = BTreeMap::<Msisdn, Money>::new();
        for prize in state.prizes() {
            *has.entry(prize.msisdn).or_default() += prize.amount;
            if let PrizeStatus::Paid(account) = prize.status
                && state.account(account).expect("retained").kind == AccountKind::StoredValue
            {
                *to_wallet.entry(prize.msisdn).or_default() += prize.amount;
            }
        }
        prop_assert_eq!(&owed, &has, "each award reaches its winner once");

        for at in 0..WINNERS {
            let spent: Money = state
                .orders()
                .filter(|order| order.msisdn == winner(at))
                .map(|order| match order.status {
                    OrderStatus::Reversed => Money::ZERO,
                    _ => order.amount - order.refunded,
                })
                .sum();
            let account = state.subscriber(winner(at)).expect("opened").accounts[1].expect("opened");
            let wallet = state.account(account).expect("retained").available;
            let won = to_wallet.get(&winner(at)).copied().unwrap_or_default();
            prop_assert_eq!(wallet, Money::yuan(100) - spent + won, "the wallet of winner {}", at);
        }
        Ok(())
    }

    /// Returns the deposits to the prize pool less withdrawals, in fen.
    fn funded(&self) -> Money {
        let settled = self.world.balance("cash_in_transit");
        Money::fen(i64::try_from(settled).expect("not so much"))
    }
}

/// Awards one bet under two references with `mutant` enabled, reverses it, and checks the invariants.
pub(crate) fn one_bet_twice_and_back(mutant: Mutant) -> Result<(), String> {
    let mut fixture = Fixture::new();
    mutant.plant();
    for number in [1, 1, 2] {
        fixture.award(&Line { number, bet: 0, fen: 1_000, requested_kind: AccountKind::StoredValue });
    }
    fixture.interleaved(&InterleavedEvent::Reverse(0));
    fixture.world.state.check_all()
}
