//! Each recharge card (充值卡) is credited once, despite concurrent subscribers, a platform that responds late, twice
//! or never, and a crash after every command.
//!
//! Every request has its own id and is retried until it gets a response. Some commands are lost before commit, and some
//! responses after it. The platform executes each request once by its key. At the end, the cards that it redeemed are
//! compared with the credits.

use mpss_domain::command;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use mpss_domain::base::sealed::SealedPin;
use mpss_domain::rails::call::{Answer, Call, CallAnswer, CallStep, Phase, Subject};
use mpss_domain::rails::recharge::{RechargeCard, RechargeStatus, WRONG_PINS_MAX};
use mpss_domain::{AccountId, CallId, Command, LogTime, Money, Outcome, Refusal, Request, Verb};

use crate::properties::card_rush::Draw;
use crate::properties::mortal::Mortal;
use crate::properties::world::{RIGHT, World, msisdn};

/// Each card that is in flight when the platform falls silent is retried for a day, which dominates the run time.
const FEW_CARDS: u128 = 12;

/// The status of a card at the platform.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CardStatus {
    Free,
    Expired,
    /// Held by this call.
    Held(CallId),
    Used(CallId),
}

/// The recharge platform.
#[derive(Default)]
struct Platform {
    cards: BTreeMap<u128, CardStatus>,
    answers: BTreeMap<CallId, Answer>,
    /// Holds that were undone, and are refused from then on.
    forbidden: BTreeSet<CallId>,
}

fn worth(card: u128) -> Money {
    Money::yuan(10 + i64::try_from(card % 4).expect("small") * 20)
}

fn sealed(card: u128) -> SealedPin {
    SealedPin::new(card.to_be_bytes().to_vec())
}

impl Platform {
    fn work(&mut self, call: &Call, pin: &SealedPin) -> Answer {
        if let Some(known) = self.answers.get(&call.id) {
            return known.clone();
        }
        let approved = Answer::Approved { reference: "X".into() };
        let of = call.original.as_ref().map(|original| original.call);
        let answer = match call.step {
            CallStep::Hold if self.forbidden.contains(&call.id) => Answer::Declined(Refusal::DeclinedOutside),
            CallStep::Hold => {
                let card = u128::from_be_bytes(pin.as_bytes().try_into().expect("a PIN is sent with a hold"));
                match self.cards.get(&card) {
                    None => Answer::Declined(Refusal::RechargeCardUnknown),
                    Some(CardStatus::Expired) => Answer::Declined(Refusal::RechargeCardExpired),
                    Some(CardStatus::Held(_)) => Answer::Declined(Refusal::RechargeCardInUse),
                    Some(CardStatus::Used(_)) => Answer::Declined(Refusal::RechargeCardUsed),
                    Some(CardStatus::Free) => {
                        self.cards.insert(card, CardStatus::Held(call.id));
                        Answer::Worth { reference: "X".into(), amount: worth(card) }
                    }
                }
            }
            step => {
                let of = of.expect("it is about a hold");
                let held = self.cards.values_mut().find(|card| **card == CardStatus::Held(of));
                match (step, held) {
                    (CallStep::Capture, Some(card)) => {
                        *card = CardStatus::Used(of);
                        approved
                    }
                    (CallStep::Capture, None) => Answer::Declined(Refusal::DeclinedOutside),
                    (CallStep::Release | CallStep::Undo, card) => {
                        self.forbidden.insert(of);
                        if let Some(card) = card {
                            *card = CardStatus::Free;
                        }
                        approved
                    }
                    (other, _) => panic!("unexpected recharge call: {}", other.name()),
                }
            }
        };
        self.answers.insert(call.id, answer.clone());
        answer
    }
}

/// A request that has no response yet.
#[derive(Clone)]
struct PendingRequest {
    command: Command,
    card: u128,
}

struct Race {
    replica: Mortal,
    draw: Draw,
    platform: Platform,
    accounts: Vec<AccountId>,
    cards: u128,
    wants: Vec<PendingRequest>,
    keys: u128,
    /// Delayed requests and responses.
    late_requests: VecDeque<(Call, SealedPin)>,
    late_answers: VecDeque<CallAnswer>,
    /// Length of the platform's silence, in ms. It begins with the lost response to a capture.
    silence_ms: u64,
    /// `None` until the silence has begun.
    silent_until: Option<LogTime>,
    /// `true` if accounts are frozen, unfrozen and closed during the run.
    owners_act: bool,
    counts: BTreeMap<&'static str, u32>,
}

impl Race {
    fn new(seed: u64, cards: u128, silent_h: u64) -> Self {
        let mut world = World::new(44);
        let accounts = (0..12).map(|n| world.open(msisdn(44, n), None)).collect();
        let mut platform = Platform::default();
        // The last four cards do not exist, which simulates guessing.
        for card in 0..cards - 4 {
            platform.cards.insert(card, if card % 13 == 12 { CardStatus::Expired } else { CardStatus::Free });
        }
        let mut race = Self {
            replica: Mortal::of(world),
            draw: Draw(seed),
            platform,
            accounts,
            cards,
            wants: Vec::new(),
            keys: 0,
            late_requests: VecDeque::new(),
            late_answers: VecDeque::new(),
            silence_ms: silent_h * 3_600_000,
            silent_until: None,
            owners_act: true,
            counts: BTreeMap::new(),
        };
        for card in 0..cards {
            for _ in 0..2 + race.draw.below(2) {
                race.want(card);
            }
        }
        race
    }

    fn want(&mut self, card: u128) {
        self.keys += 1;
        let account = self.accounts[self.draw.below(self.accounts.len())];
        let verb =
            Verb::TopUpByCard(command::TopUpByCard { account, card: RechargeCard::new(card), pin: sealed(card) });
        let request = Some(Request { key: self.keys, content: 7 });
        self.wants.push(PendingRequest { command: Command::new(request, verb), card });
    }

    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    fn submit_request(&mut self) {
        let at = self.draw.below(self.wants.len());
        if self.draw.percent(10) {
            // The leader crashes before the commit, so the request is retried.
            return;
        }
        let want = self.wants[at].clone();
        let outcome = self.replica.commit(want.command);
        if self.draw.percent(10) {
            // The command is committed but its response is lost, so it is retried with the same id.
            return;
        }
        self.wants.swap_remove(at);
        match outcome {
            Outcome::TopUpTaken(_) => self.count("taken"),
            Outcome::Refused(refusal) => {
                self.count(refusal.code());
                if refusal.retryable() && self.draw.percent(60) && self.keys < 12 * self.cards {
                    self.want(want.card);
                }
            }
            other => panic!("{other:?}"),
        }
    }

    fn drive(&mut self, call: CallId) {
        if self.draw.percent(5) {
            return;
        }
        self.replica.ask(Verb::BeginCalls(command::BeginCalls { calls: vec![call] }));
        // The leader may crash after marking the call as sent, before it records the response.
        let dies = self.draw.percent(5);
        let call = self.replica.state.call(call).expect("it is retained").clone();
        let Subject::Recharge(top_up) = call.subject else { panic!("{call:?}") };
        let pin = self.replica.state.recharge(top_up).expect("it is retained").pin.clone();
        let silent = self.silent_until.is_some_and(|until| self.replica.at < until);
        let answer = match (call.phase, self.draw.below(100)) {
            (Phase::Sent | Phase::Asking, 0..20) => None,
            (Phase::Sent | Phase::Asking, _) if silent => None,
            (Phase::Sent, 20..32) => {
                self.late_requests.push_back((call.clone(), pin));
                None
            }
            (Phase::Sent, 32..42) => {
                let answer = self.platform.work(&call, &pin);
                self.late_answers.push_back(CallAnswer { call: call.id, answer });
                None
            }
            (Phase::Sent, lost) => {
                let answer = self.platform.work(&call, &pin);
                if lost % 2 == 0 { Some(self.platform.work(&call, &pin)) } else { Some(answer) }
            }
            (Phase::Asking, _) => Some(self.platform.answers.get(&call.id).cloned().unwrap_or(Answer::NeverSeen)),
            _ => return,
        };
        let used = self.platform.cards.values().filter(|card| matches!(card, CardStatus::Used(_))).count();
        let is_midway = call.step == CallStep::Capture && answer.is_some() && used as u128 >= self.cards / 3;
        if is_midway && self.silence_ms > 0 && self.silent_until.is_none() {
            self.silent_until = Some(self.replica.at.plus_ms(self.silence_ms));
            return;
        }
        if dies || self.draw.percent(10) {
            return;
        }
        let answer = CallAnswer { call: call.id, answer: answer.unwrap_or(Answer::NoAnswer) };
        self.replica.ask(Verb::RecordCalls(command::RecordCalls { answers: vec![answer] }));
    }

    fn post(&mut self) {
        if let Some((call, pin)) = self.late_requests.pop_front() {
            let answer = self.platform.work(&call, &pin);
            self.late_answers.push_back(CallAnswer { call: call.id, answer });
        }
        if let Some(answer) = self.late_answers.pop_front() {
            // Some responses are duplicated.
            if self.draw.percent(30) {
                self.late_answers.push_back(answer.clone());
            }
            self.replica.ask(Verb::RecordCalls(command::RecordCalls { answers: vec![answer] }));
        }
    }

    fn owner_acts(&mut self) {
        let account = self.accounts[self.draw.below(self.accounts.len())];
        let verdict = RIGHT;
        let verb = match self.draw.below(8) {
            0..3 => Verb::FreezeAccount(command::FreezeAccount { account, verdict, until: None }),
            3..7 => Verb::UnfreezeAccount(command::UnfreezeAccount { account, verdict }),
            _ => Verb::CloseAccount(command::CloseAccount { account, verdict, pay_out_agent: None }),
        };
        self.replica.ask(verb);
    }

    fn run(&mut self) {
        loop {
            let open: Vec<_> = self.replica.state.calls().filter(|call| call.next_at > LogTime(0)).collect();
            let due: Vec<_> = open.iter().filter(|call| call.next_at <= self.replica.at).map(|call| call.id).collect();
            let next = open.iter().map(|call| call.next_at).min();
            let has_messages = !self.late_requests.is_empty() || !self.late_answers.is_empty();
            match self.draw.below(10) {
                0..3 if !self.wants.is_empty() => self.submit_request(),
                3..8 if !due.is_empty() => {
                    let call = due[self.draw.below(due.len())];
                    self.drive(call);
                }
                8 if has_messages => self.post(),
                9 if self.owners_act && self.draw.percent(10) => self.owner_acts(),
                _ if due.is_empty() && self.wants.is_empty() => match next {
                    Some(next) => self.replica.at = self.replica.at.max(next),
                    None if has_messages => self.post(),
                    None => return,
                },
                _ => self.replica.at = self.replica.at.plus_ms(500),
            }
        }
    }

    /// Compares the platform's redeemed cards with the credits, card by card, and returns a summary.
    fn compare_books(&mut self) -> String {
        assert_eq!(self.replica.state.check_all(), Ok(()));
        let state = &self.replica.state;
        let mut sum = Money::ZERO;
        let (mut used, mut in_doubt, mut refused) = (0, 0, 0);
        for card in 0..self.cards {
            let rows: Vec<_> = state.recharges().filter(|row| row.card == RechargeCard::new(card)).collect();
            let credited: Vec<_> = rows.iter().filter(|row| row.status == RechargeStatus::Credited).collect();
            assert!(credited.len() <= 1, "card {card} was credited {} times", credited.len());
            assert!(rows.iter().all(|row| row.status.is_final() && row.pin.as_bytes().is_empty()), "{rows:?}");
            refused += rows.len() - credited.len();
            let credited = credited.first();
            let hold = credited.and_then(|row| row.calls.first().copied());
            let calls = credited.map(|row| state.calls_about(Subject::Recharge(row.id)).collect::<Vec<_>>());
            let doubt = calls.is_some_and(|calls| calls.iter().any(|call| call.phase == Phase::Abandoned));
            match self.platform.cards.get(&card) {
                Some(CardStatus::Used(by)) => {
                    assert_eq!(hold, Some(*by), "card {card} is used, and was not credited to who used it");
                    used += 1;
                }
                // After the timeout the card is credited, and its hold prevents any other use.
                Some(CardStatus::Held(by)) if hold.is_some() => {
                    assert!(doubt && hold == Some(*by), "card {card} is credited, and not used");
                }
                other => assert_eq!(hold, None, "card {card} is credited, and it is {other:?}"),
            }
            in_doubt += usize::from(doubt);
            if let Some(row) = credited {
                assert_eq!(row.amount, worth(card));
                sum += row.amount;
            }
        }
        let wallets: Money = state.accounts().map(|account| account.available).sum();
        assert_eq!(wallets, sum, "the wallets equal the credits");
        let owed = |name: &str| {
            let books = state.trial_balance();
            books.lines.iter().find(|line| line.name == name).map_or(0, |line| line.debit - line.credit)
        };
        assert_eq!(owed("rail_clearing:recharge") + owed("suspense"), i128::from(sum.as_fen()));
        format!("{used} used, {in_doubt} in doubt, {refused} refused, {sum} yuan, {:?}", self.counts)
    }
}

#[test]
#[expect(clippy::print_stdout, reason = "prints the counts")]
fn redeemed_cards_are_credited_exactly_once() {
    for seed in 1..=6 {
        let mut race = Race::new(seed, 60, 0);
        race.run();
        let summary = race.compare_books();
        println!("seed {seed}: {} entries, {summary}", race.replica.state.index());
        assert!(race.counts["recharge_card_in_use"] > 5 && race.counts["taken"] > 60, "{summary}");
        assert!(summary.contains(" 0 in doubt"), "no call stays in doubt without an outage: {summary}");
    }
}

#[test]
fn platform_silent_for_days_loses_no_money() {
    silent_for_days(2, FEW_CARDS);
}

#[test]
#[ignore = "full tier: more seeds and cards"]
fn platform_silent_for_days_loses_no_money_at_full_size() {
    silent_for_days(4, 60);
}

/// Runs with a platform outage that is longer than any timeout.
#[expect(clippy::print_stdout, reason = "prints the counts")]
fn silent_for_days(seeds: u64, cards: u128) {
    let mut in_doubt = false;
    for seed in 1..=seeds {
        let mut race = Race::new(seed, cards, 100);
        race.run();
        let summary = race.compare_books();
        println!("seed {seed}: {} entries, {summary}", race.replica.state.index());
        in_doubt |= !summary.contains(" 0 in doubt");
    }
    assert!(in_doubt, "no call reached its timeout");
}

/// Five wrong PINs lock the subscriber, regardless of concurrency and response order.
#[test]
fn parallel_pin_guesses_do_not_exceed_the_limit() {
    let (mut held_back, mut locked) = (0, 0);
    for seed in 1..=20 {
        let mut race = Race::new(seed, 4, 0);
        race.wants.clear();
        race.platform.cards.clear();
        race.accounts.truncate(1);
        race.owners_act = false;
        (race.cards, race.keys) = (400, 0);
        for card in 0..40 {
            race.want(1_000 + card);
        }
        race.run();
        let wrong = race
            .replica
            .state
            .recharges()
            .filter(|row| row.status == RechargeStatus::Refused(Refusal::RechargeCardUnknown));
        let wrong = wrong.count();
        assert!(wrong <= usize::from(WRONG_PINS_MAX), "seed {seed}: {wrong} guesses got a response");
        let more = Verb::TopUpByCard(command::TopUpByCard {
            account: race.accounts[0],
            card: RechargeCard::new(7),
            pin: sealed(7),
        });
        let more = race.replica.ask(more);
        let is_locked = matches!(more, Outcome::Refused(Refusal::RechargeLocked(_)));
        assert_eq!(is_locked, wrong == usize::from(WRONG_PINS_MAX), "seed {seed}: {wrong}, then {more:?}");
        locked += usize::from(is_locked);
        held_back += race.counts.get("recharges_under_way").copied().unwrap_or_default();
    }
    assert!(held_back > 10 && locked > 10, "{held_back} were held back, {locked} were locked");
}

#[cfg(feature = "mutants")]
pub(crate) fn play_with(mutant: mpss_domain::base::mutant::Mutant, silent_h: u64) {
    for seed in 1..=6 {
        let mut race = Race::new(seed, if silent_h > 0 { FEW_CARDS } else { 60 }, silent_h);
        race.replica.plant(mutant);
        race.run();
        race.compare_books();
    }
}
