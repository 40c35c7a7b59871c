//! Each recharge card (充值卡) is credited once, despite concurrent subscribers, a platform that responds late, twice
//! or never, and a crash after every command.
//!
//! Every request has its own id and is retried until it gets a response. Some commands are lost before commit, and some
//! responses after it. The platform executes each request once by its key. At the end, the cards that it redeemed are
//! compared with the credits.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use mpss_domain::base::encrypted::EncryptedPin;
use mpss_domain::rails::call::{Call, CallReport, CallResult, CallStep, Phase, Subject};
use mpss_domain::rails::recharge::{PIN_FAILURES_MAX, RechargeCard, RechargeStatus};
use mpss_domain::{AccountId, CallId, Command, CommandEnvelope, LogTime, Money, Outcome, Refusal, Request, command};
use mpss_mutants::Mutant;

use crate::properties::card_rush::Draw;
use crate::properties::crashing::CrashingReplica;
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
    responses: BTreeMap<CallId, CallResult>,
    /// Holds that were undone, and are refused from then on.
    forbidden: BTreeSet<CallId>,
}

fn card_value(card: u128) -> Money {
    Money::yuan(10 + i64::try_from(card % 4).expect("small") * 20)
}

fn encrypted(card: u128) -> EncryptedPin {
    EncryptedPin::new(card.to_be_bytes().to_vec())
}

impl Platform {
    fn work(&mut self, call: &Call, pin: &EncryptedPin) -> CallResult {
        if let Some(known) = self.responses.get(&call.id) {
            return known.clone();
        }
        let approved = CallResult::Approved { reference: "X".into() };
        let of = call.original.as_ref().map(|original| original.call);
        let response = match call.step {
            CallStep::Hold if self.forbidden.contains(&call.id) => CallResult::Declined(Refusal::DeclinedByProvider),
            CallStep::Hold => {
                let card = u128::from_be_bytes(pin.as_bytes().try_into().expect("a PIN is sent with a hold"));
                match self.cards.get(&card) {
                    None => CallResult::Declined(Refusal::RechargeCardUnknown),
                    Some(CardStatus::Expired) => CallResult::Declined(Refusal::RechargeCardExpired),
                    Some(CardStatus::Held(_)) => CallResult::Declined(Refusal::RechargeCardInUse),
                    Some(CardStatus::Used(_)) => CallResult::Declined(Refusal::RechargeCardUsed),
                    Some(CardStatus::Free) => {
                        self.cards.insert(card, CardStatus::Held(call.id));
                        CallResult::CardValue { reference: "X".into(), amount: card_value(card) }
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
                    (CallStep::Capture, None) => CallResult::Declined(Refusal::DeclinedByProvider),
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
        self.responses.insert(call.id, response.clone());
        response
    }
}

/// A request that has no response yet.
#[derive(Clone)]
struct PendingRequest {
    command: CommandEnvelope,
    card: u128,
}

struct Race {
    replica: CrashingReplica,
    draw: Draw,
    platform: Platform,
    accounts: Vec<AccountId>,
    cards: u128,
    wants: Vec<PendingRequest>,
    keys: u128,
    /// Delayed requests and responses.
    late_requests: VecDeque<(Call, EncryptedPin)>,
    late_responses: VecDeque<CallReport>,
    /// Length of the platform's silence, in ms. It begins with the lost response to a capture.
    silence_ms: u64,
    /// `None` until the silence has begun.
    silent_until: Option<LogTime>,
    /// `true` if accounts are frozen, unfrozen and closed during the run.
    has_owner_steps: bool,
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
            replica: CrashingReplica::of(world),
            draw: Draw(seed),
            platform,
            accounts,
            cards,
            wants: Vec::new(),
            keys: 0,
            late_requests: VecDeque::new(),
            late_responses: VecDeque::new(),
            silence_ms: silent_h * 3_600_000,
            silent_until: None,
            has_owner_steps: true,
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
        let command = Command::TopUpByCard(command::TopUpByCard {
            account,
            card: RechargeCard::new(card),
            pin: encrypted(card),
            requester: None,
        });
        let request = Some(Request { key: self.keys, content: 7 });
        self.wants.push(PendingRequest { command: CommandEnvelope::new(request, command), card });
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
            Outcome::TopUpAccepted(_) => self.count("taken"),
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
        self.replica.submit(Command::BeginCalls(command::BeginCalls { calls: vec![call] }));
        // The leader may crash after marking the call as sent, before it records the response.
        let dies = self.draw.percent(5);
        let call = self.replica.state.call(call).expect("it is retained").clone();
        let Subject::Recharge(top_up) = call.subject else { panic!("{call:?}") };
        let pin = self.replica.state.recharge(top_up).expect("it is retained").pin.clone();
        let silent = self.silent_until.is_some_and(|until| self.replica.at < until);
        let response = match (call.phase, self.draw.below(100)) {
            (Phase::Sent | Phase::Querying, 0..20) => None,
            (Phase::Sent | Phase::Querying, _) if silent => None,
            (Phase::Sent, 20..32) => {
                self.late_requests.push_back((call.clone(), pin));
                None
            }
            (Phase::Sent, 32..42) => {
                let response = self.platform.work(&call, &pin);
                self.late_responses.push_back(CallReport { call: call.id, result: response });
                None
            }
            (Phase::Sent, lost) => {
                let response = self.platform.work(&call, &pin);
                if lost % 2 == 0 { Some(self.platform.work(&call, &pin)) } else { Some(response) }
            }
            (Phase::Querying, _) => {
                Some(self.platform.responses.get(&call.id).cloned().unwrap_or(CallResult::NotFound))
            }
            _ => return,
        };
        let used = self.platform.cards.values().filter(|card| matches!(card, CardStatus::Used(_))).count();
        let is_midway = call.step == CallStep::Capture && response.is_some() && used as u128 >= self.cards / 3;
        if is_midway && self.silence_ms > 0 && self.silent_until.is_none() {
            self.silent_until = Some(self.replica.at.plus_ms(self.silence_ms));
            return;
        }
        if dies || self.draw.percent(10) {
            return;
        }
        let response = CallReport { call: call.id, result: response.unwrap_or(CallResult::NoResponse) };
        self.replica.submit(Command::RecordCalls(command::RecordCalls { results: vec![response] }));
    }

    fn post(&mut self) {
        if let Some((call, pin)) = self.late_requests.pop_front() {
            let response = self.platform.work(&call, &pin);
            self.late_responses.push_back(CallReport { call: call.id, result: response });
        }
        if let Some(response) = self.late_responses.pop_front() {
            // Some responses are duplicated.
            if self.draw.percent(30) {
                self.late_responses.push_back(response.clone());
            }
            self.replica.submit(Command::RecordCalls(command::RecordCalls { results: vec![response] }));
        }
    }

    fn owner_step(&mut self) {
        let account = self.accounts[self.draw.below(self.accounts.len())];
        let password_check = RIGHT;
        let command = match self.draw.below(8) {
            0..3 => Command::FreezeAccount(command::FreezeAccount { account, password_check, until: None }),
            3..7 => Command::UnfreezeAccount(command::UnfreezeAccount { account, password_check }),
            _ => Command::CloseAccount(command::CloseAccount { account, password_check, pay_out_agent: None }),
        };
        self.replica.submit(command);
    }

    fn run(&mut self) {
        loop {
            let open: Vec<_> = self.replica.state.calls().filter(|call| call.next_at > LogTime(0)).collect();
            let due: Vec<_> = open.iter().filter(|call| call.next_at <= self.replica.at).map(|call| call.id).collect();
            let next = open.iter().map(|call| call.next_at).min();
            let has_messages = !self.late_requests.is_empty() || !self.late_responses.is_empty();
            match self.draw.below(10) {
                0..3 if !self.wants.is_empty() => self.submit_request(),
                3..8 if !due.is_empty() => {
                    let call = due[self.draw.below(due.len())];
                    self.drive(call);
                }
                8 if has_messages => self.post(),
                9 if self.has_owner_steps && self.draw.percent(10) => self.owner_step(),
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
        let mut used = 0;
        let mut in_doubt = 0;
        let mut refused = 0;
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
                assert_eq!(row.amount, card_value(card));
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
        race.has_owner_steps = false;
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
        assert!(wrong <= usize::from(PIN_FAILURES_MAX), "seed {seed}: {wrong} guesses got a response");
        let more = Command::TopUpByCard(command::TopUpByCard {
            account: race.accounts[0],
            card: RechargeCard::new(7),
            pin: encrypted(7),
            requester: None,
        });
        let more = race.replica.submit(more);
        let is_locked = matches!(more, Outcome::Refused(Refusal::RechargeLocked(_)));
        assert_eq!(is_locked, wrong == usize::from(PIN_FAILURES_MAX), "seed {seed}: {wrong}, then {more:?}");
        locked += usize::from(is_locked);
        held_back += race.counts.get("too_many_recharges").copied().unwrap_or_default();
    }
    assert!(held_back > 10 && locked > 10, "{held_back} were held back, {locked} were locked");
}

pub(crate) fn run_with(mutant: Mutant, silent_h: u64) {
    for seed in 1..=6 {
        let mut race = Race::new(seed, if silent_h > 0 { FEW_CARDS } else { 60 }, silent_h);
        mutant.plant();
        race.run();
        race.compare_books();
    }
}
