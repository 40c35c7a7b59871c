//! Top-ups by bank card under faults: concurrent subscribers, banks in both modes that respond late, twice or never,
//! concurrent freezes and closures, and a crash after every command.
//!
//! Messages are reordered, duplicated, delayed or lost. The bank executes each request once by its key. Limits and
//! responses are checked after each command, and the bank's debits are compared with the credits at the end.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::rails::bank_top_up::{BankTopUp, BankTopUpStatus, TopUpByBank};
use mpss_domain::rails::call::{Call, CallReport, CallResult, CallStep, Phase, Subject};
use mpss_domain::rails::funding::{Card, FundingSource};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, AccountStatus, BusinessDay, CallId, Command, CommandEnvelope, LogTime,
    Money, Msisdn, Outcome, Refusal, Request, TopUpId, command,
};
use mpss_mutants::Mutant;

use crate::properties::card_rush::Draw;
use crate::properties::crashing::CrashingReplica;
use crate::properties::world::{RIGHT, START, World, msisdn, verifier};

const SUBSCRIBERS: u64 = 6;
const TOP_UPS: u128 = 250;
const DAY_MS: u64 = 86_400_000;
const BALANCE_LIMIT: Money = Money::yuan(1_800);
const PER_PAYMENT: Money = Money::yuan(450);
const DAILY: Money = Money::yuan(1_500);

fn card(pre_freeze: bool) -> FundingSource {
    let card = Card {
        bank: "01020000".into(),
        token: "6212345678901234567".into(),
        last_four: "4567".into(),
        pre_freeze,
        bank_name: None,
    };
    FundingSource::Card(Box::new(card))
}

/// Returns the command that opens the `n`-th subscriber's bank account. Every other card uses pre-freeze mode.
fn opening_on_card(n: u64) -> Command {
    Command::OpenAccount(command::OpenAccount {
        kind: mpss_domain::AccountKind::Bank,
        msisdn: msisdn(44, n),
        tier: Tier::Basic,
        language: Language::Chinese,
        verifier: verifier(),
        password_check: RIGHT,
        per_payment_limit: None,
        daily_limit: None,
        funding: Some(card(n % 2 == 1)),
    })
}

/// A model of the bank.
#[derive(Default)]
struct Bank {
    funds: BTreeMap<AccountId, Money>,
    responses: BTreeMap<CallId, CallResult>,
    held: BTreeMap<CallId, Money>,
    /// Debits, keyed by the first call: the hold, if there was one.
    debited: BTreeMap<CallId, Money>,
    /// Calls that were undone, and are refused from then on.
    forbidden: BTreeSet<CallId>,
}

impl Bank {
    fn work(&mut self, call: &Call, declines: bool) -> CallResult {
        if let Some(known) = self.responses.get(&call.id) {
            return known.clone();
        }
        let funds = self.funds.entry(call.account).or_insert(Money::yuan(4_000));
        let approved = CallResult::Approved { reference: "123456".into() };
        let of = call.original.as_ref().map(|original| original.call);
        let response = match (call.step, of) {
            (CallStep::Hold | CallStep::Debit, None) if self.forbidden.contains(&call.id) => {
                CallResult::Declined(Refusal::DeclinedByProvider)
            }
            (CallStep::Hold | CallStep::Debit, None) if *funds < call.amount => {
                CallResult::Declined(Refusal::InsufficientFunds)
            }
            (CallStep::Hold | CallStep::Debit | CallStep::Capture, _) if declines => {
                CallResult::Declined(Refusal::CardUnusable)
            }
            (CallStep::Hold | CallStep::Debit, None) => {
                *funds -= call.amount;
                let book = if call.step == CallStep::Hold { &mut self.held } else { &mut self.debited };
                book.insert(call.id, call.amount);
                approved
            }
            (CallStep::Capture, Some(hold)) => match self.held.remove(&hold) {
                Some(amount) => {
                    assert_eq!(amount, call.amount);
                    self.debited.insert(hold, amount);
                    approved
                }
                None => CallResult::Declined(Refusal::DeclinedByProvider),
            },
            (CallStep::Release | CallStep::Undo, Some(of)) => {
                self.forbidden.insert(of);
                let back = self.held.remove(&of).or_else(|| self.debited.remove(&of));
                *funds += back.unwrap_or_default();
                approved
            }
            other => panic!("unexpected bank call for a top-up: {other:?}"),
        };
        self.responses.insert(call.id, response.clone());
        response
    }
}

struct Race {
    replica: CrashingReplica,
    draw: Draw,
    bank: Bank,
    /// Stored-value and bank account of each subscriber.
    accounts: Vec<(AccountId, AccountId)>,
    submitted: u128,
    /// The first response to each request.
    first: BTreeMap<u128, (LogTime, Command, Outcome)>,
    requests: Vec<Call>,
    responses: Vec<CallReport>,
    /// The interval in which no message is delivered.
    silent: (LogTime, LogTime),
    cash: Money,
    counts: BTreeMap<&'static str, u32>,
}

impl Race {
    fn new(seed: u64, silent_h: u64) -> Self {
        let mut world = World::new(44);
        let mut policy = world.state.policy().clone();
        policy.version += 1;
        // The model of the bank knows only top-ups.
        policy.closing_refund_max = Money::ZERO;
        policy.limits[AccountKind::StoredValue as usize][Tier::Basic as usize].balance = BALANCE_LIMIT;
        let of_bank = &mut policy.limits[AccountKind::Bank as usize][Tier::Basic as usize];
        (of_bank.per_payment, of_bank.daily) = (PER_PAYMENT, DAILY);
        world.submit(Command::SetPolicy(Box::new(policy)));
        let mut accounts = Vec::new();
        for n in 0..SUBSCRIBERS {
            let account = world.open(msisdn(44, n), None);
            let opened = world.submit(opening_on_card(n));
            let Outcome::Account(view) = opened else { panic!("{opened:?}") };
            accounts.push((account, view.account.id));
        }
        Self {
            replica: CrashingReplica::of(world),
            draw: Draw(seed),
            bank: Bank::default(),
            accounts,
            submitted: 0,
            first: BTreeMap::new(),
            requests: Vec::new(),
            responses: Vec::new(),
            silent: (START.plus_ms(60_000), START.plus_ms(60_000 + silent_h * 3_600_000)),
            cash: Money::ZERO,
            counts: BTreeMap::new(),
        }
    }

    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    /// Submits a new request, or retries an earlier one as if its response had been lost.
    fn submit_request(&mut self) {
        let at = self.replica.at;
        let before = 1 + self.draw.below(self.submitted as usize + 1) as u128;
        // Retry only within the duplicate window, which is three days.
        let known = self.first.get(&before).filter(|(then, ..)| self.draw.percent(25) && at < then.plus_ms(DAY_MS));
        let key = if known.is_some() { before } else { self.submitted + 1 };
        let known = known.cloned();
        self.submitted = self.submitted.max(key);
        let (account, _) = self.accounts[self.draw.below(self.accounts.len())];
        let amount = Money::yuan(10 + self.draw.below(450) as i64);
        let new = Command::TopUpByBank(Box::new(TopUpByBank { account, amount, password_check: RIGHT }));
        let command = known.map_or(new, |(_, command, _)| command);
        let outcome = self.replica.commit(CommandEnvelope::new(Some(Request { key, content: 7 }), command.clone()));
        match &outcome {
            Outcome::TopUpAccepted(_) => self.count("taken"),
            Outcome::Refused(refusal) => self.count(refusal.code()),
            other => panic!("{other:?}"),
        }
        let first = self.first.entry(key).or_insert((at, command, outcome.clone()));
        assert_eq!(first.2, outcome, "request {key} got a different response earlier");
    }

    fn drive(&mut self, call: CallId) {
        self.replica.submit(Command::BeginCalls(command::BeginCalls { calls: vec![call] }));
        // The leader may crash after marking the call as sent, before it sends the request.
        let call = self.replica.state.call(call).expect("it is retained").clone();
        if call.phase != Phase::Sent || self.draw.percent(5) {
            return;
        }
        if self.draw.percent(4) {
            self.responses.push(CallReport { call: call.id, result: CallResult::NotSent });
        } else {
            self.requests.push(call);
        }
    }

    /// Delivers, duplicates or drops one message in flight.
    fn post(&mut self) {
        if !self.requests.is_empty() && self.draw.percent(60) {
            let at = self.draw.below(self.requests.len());
            let call = self.requests[at].clone();
            if !self.draw.percent(15) {
                self.requests.swap_remove(at);
            }
            if !self.draw.percent(8) {
                let declines = self.draw.percent(8);
                let response = self.bank.work(&call, declines);
                self.responses.push(CallReport { call: call.id, result: response });
            }
        } else if !self.responses.is_empty() {
            let at = self.draw.below(self.responses.len());
            let response = self.responses[at].clone();
            if !self.draw.percent(15) {
                self.responses.swap_remove(at);
            }
            if !self.draw.percent(8) {
                self.replica.submit(Command::RecordCalls(command::RecordCalls { results: vec![response] }));
            }
        }
    }

    fn owner_step(&mut self) {
        let owner_index = self.draw.below(self.accounts.len());
        let (account, bank) = self.accounts[owner_index];
        let which = if self.draw.percent(50) { account } else { bank };
        let password_check = RIGHT;
        let command = match self.draw.below(10) {
            0..2 => Command::FreezeAccount(command::FreezeAccount { account: which, password_check, until: None }),
            2..7 => Command::UnfreezeAccount(command::UnfreezeAccount { account: which, password_check }),
            // Closing is refused while a top-up is open.
            7 => Command::CloseAccount(command::CloseAccount { account: which, password_check, pay_out_agent: None }),
            _ => Command::TopUpCash(command::TopUpCash { account, amount: Money::yuan(200) }),
        };
        match self.replica.submit(command) {
            Outcome::ToppedUp { amount, .. } => self.cash += amount,
            Outcome::Refused(refusal) => self.count(refusal.code()),
            Outcome::Account(view) if view.account.status == AccountStatus::Closed && which == bank => {
                // Open a new account on the same card.
                let opened = self.replica.submit(opening_on_card(owner_index as u64));
                let Outcome::Account(view) = opened else { panic!("{opened:?}") };
                self.accounts[owner_index].1 = view.account.id;
                self.count("reopened");
            }
            _ => {}
        }
    }

    fn run(&mut self) {
        loop {
            let calls = self.replica.state.calls().filter(|call| call.next_at > LogTime(0));
            let open: Vec<_> = calls.map(|call| (call.next_at, call.id)).collect();
            let due: Vec<_> = open.iter().filter(|(at, _)| *at <= self.replica.at).map(|(_, id)| *id).collect();
            let next = open.iter().map(|(at, _)| *at).min();
            let is_silent = self.silent.0 <= self.replica.at && self.replica.at < self.silent.1;
            let has_messages = !is_silent && (!self.requests.is_empty() || !self.responses.is_empty());
            let wants = self.submitted < TOP_UPS;
            match self.draw.below(12) {
                0..2 if wants && !is_silent => self.submit_request(),
                2..5 if !due.is_empty() => {
                    let call = due[self.draw.below(due.len())];
                    self.drive(call);
                }
                5..9 if has_messages => self.post(),
                9 if wants && self.draw.percent(30) => self.owner_step(),
                _ if due.is_empty() && (is_silent || !wants) => match next {
                    Some(next) => self.replica.at = self.replica.at.max(next),
                    None if is_silent => self.replica.at = self.silent.1,
                    None if has_messages => self.post(),
                    None => return,
                },
                _ => self.replica.at = self.replica.at.plus_ms(700),
            }
            self.assert_limits();
        }
    }

    /// Asserts that the top-ups that were not refused stay within the maximum balance and the limits.
    fn assert_limits(&self) {
        let state = &self.replica.state;
        let mut used = BTreeMap::<(Msisdn, BusinessDay), Money>::new();
        let owner = |id| state.account(id).expect("retained").msisdn;
        let mut incoming = BTreeMap::<AccountId, Money>::new();
        for row in state.bank_top_ups().filter(|row| !matches!(row.status, BankTopUpStatus::Refused(_))) {
            *used.entry((owner(row.bank), row.day)).or_default() += row.amount;
            assert!(row.amount <= PER_PAYMENT);
            if !row.status.is_final() {
                *incoming.entry(row.account).or_default() += row.amount;
                for account in [row.account, row.bank].map(|id| state.account(id).expect("retained")) {
                    assert_ne!(account.status, AccountStatus::Closed, "closed over an open top-up: {row:?}");
                }
            }
        }
        // The daily limit applies to the subscriber, across all bank accounts opened that day.
        for ((owner, day), sum) in used {
            assert!(sum <= DAILY, "{sum} of {owner} on {day:?}");
            let account = state.select_account(owner, AccountSelector::Kind(AccountKind::Bank)).expect("retained");
            assert!(account.used_day != day || account.used == sum, "{owner} counts {}, not {sum}", account.used);
        }
        for (account, _) in &self.accounts {
            let there = state.account(*account).expect("retained").available;
            let sum = there + incoming.get(account).copied().unwrap_or_default();
            assert!(sum <= BALANCE_LIMIT, "{sum} is or comes into {account}");
        }
    }

    fn by_step(&self, id: TopUpId, step: CallStep) -> Option<&Call> {
        self.replica.state.calls_about(Subject::BankTopUp(id)).find(|call| call.step == step)
    }

    /// Compares the bank's debits with the credits, top-up by top-up, and returns a summary.
    fn compare_books(&mut self) -> String {
        assert_eq!(self.replica.state.check_all(), Ok(()));
        let mut sum = Money::ZERO;
        let mut in_suspense = Money::ZERO;
        let mut credited = 0;
        let mut refused = 0;
        let mut in_doubt = 0;
        let rows: Vec<BankTopUp> = self.replica.state.bank_top_ups().cloned().collect();
        for row in &rows {
            let debited = self.bank.debited.get(&row.calls[0]);
            let captured = self.by_step(row.id, CallStep::Capture).map(|call| call.phase);
            let undone = self.by_step(row.id, CallStep::Undo).map(|call| call.phase);
            match row.status {
                BankTopUpStatus::Credited if captured == Some(Phase::Abandoned) => {
                    in_suspense += row.amount;
                    in_doubt += 1;
                }
                BankTopUpStatus::Credited => {
                    assert_eq!(debited, Some(&row.amount), "{} is credited, and the bank has not debited it", row.id);
                    credited += 1;
                }
                BankTopUpStatus::Refused(_) if undone == Some(Phase::Abandoned) => in_doubt += 1,
                BankTopUpStatus::Refused(_) => {
                    assert_eq!(debited, None, "the bank has debited {}, and it is not credited", row.id);
                    // If the release was abandoned, the hold expires at the bank.
                    let released = self.by_step(row.id, CallStep::Release).map(|call| call.phase);
                    let held = self.bank.held.contains_key(&row.calls[0]);
                    assert!(!held || released == Some(Phase::Abandoned), "the hold of {} was never released", row.id);
                    refused += 1;
                }
                open => panic!("{} is still {open:?}", row.id),
            }
            if row.status == BankTopUpStatus::Credited {
                sum += row.amount;
            }
        }
        let state = &self.replica.state;
        let wallets: Money = state.accounts().map(|account| account.available).sum();
        assert_eq!(wallets, sum + self.cash, "the wallets equal the credits");
        let owed = |name: &str| {
            let books = state.trial_balance();
            books.lines.iter().find(|line| line.name == name).map_or(0, |line| line.debit - line.credit)
        };
        let clearing = owed("rail_clearing:bank_real_time") + owed("rail_clearing:bank_pre_freeze");
        assert_eq!(clearing, i128::from((sum - in_suspense).as_fen()));
        assert_eq!(owed("suspense"), i128::from(in_suspense.as_fen()));
        format!("{credited} credited, {refused} refused, {in_doubt} in doubt, {sum} yuan, {:?}", self.counts)
    }
}

#[test]
#[expect(clippy::print_stdout, reason = "prints the counts")]
fn bank_debits_are_credited_exactly_once() {
    let (mut late, mut refused) = (0, BTreeSet::new());
    for seed in 1..=6 {
        let mut race = Race::new(seed, 0);
        race.run();
        let summary = race.compare_books();
        println!("seed {seed}: {} entries, {summary}", race.replica.state.index());
        refused.extend(race.counts.keys().copied());
        assert!(summary.contains(" 0 in doubt"), "no call stays in doubt without an outage: {summary}");
        late += race.replica.state.calls().filter(|call| call.late_approval.is_some()).count();
    }
    assert!(late > 5, "{late} approvals came after their undoing");
    for refusal in ["daily_limit_exceeded", "balance_limit_exceeded", "open_orders_remain", "account_frozen"] {
        assert!(refused.contains(refusal), "never {refusal}");
    }
}

#[test]
fn bank_silent_for_days_loses_no_money() {
    silent_for_days(1);
}

#[test]
#[ignore = "full tier: more seeds"]
fn bank_silent_for_days_loses_no_money_at_full_size() {
    silent_for_days(4);
}

/// Runs with a bank outage that is longer than any timeout.
#[expect(clippy::print_stdout, reason = "prints the counts")]
fn silent_for_days(seeds: u64) {
    let mut in_doubt = false;
    for seed in 1..=seeds {
        let mut race = Race::new(seed, 100);
        race.run();
        let summary = race.compare_books();
        println!("seed {seed}: {} entries, {summary}", race.replica.state.index());
        in_doubt |= !summary.contains(" 0 in doubt");
    }
    assert!(in_doubt, "no call reached its timeout");
}

/// The statements (对账单) of the wallet and of the bank account each list the top-up once.
#[test]
fn bank_top_up_appears_on_both_statements() {
    for pre_freeze in [false, true] {
        let mut world = World::new(44);
        let account = world.open(msisdn(44, 1), None);
        world.open_external(msisdn(44, 1), Tier::Basic, card(pre_freeze));
        let amount = Money::yuan(50);
        let top_up = TopUpByBank { account, amount, password_check: RIGHT };
        let Outcome::TopUpAccepted(id) = world.submit(Command::TopUpByBank(Box::new(top_up))) else {
            panic!("not debited")
        };
        let mut lines = Vec::new();
        let open = |world: &World| world.state.calls().find(|call| !call.phase.is_final()).map(|call| call.id);
        while let Some(call) = open(&world) {
            let response = CallReport { call, result: CallResult::Approved { reference: String::new() } };
            for command in [
                Command::BeginCalls(command::BeginCalls { calls: vec![call] }),
                Command::RecordCalls(command::RecordCalls { results: vec![response] }),
            ] {
                let journal = world.batch(vec![CommandEnvelope::internal(command)]).journal;
                lines.extend(journal.into_iter().filter_map(|record| match record.body {
                    JournalBody::Posted { statement: Some(line), .. } => Some((record.position, line)),
                    _ => None,
                }));
            }
        }
        let row = world.state.bank_top_up(id).expect("retained");
        assert_eq!((row.status, row.balance), (BankTopUpStatus::Credited, amount));
        let entries: Vec<_> = lines.iter().map(|(_, line)| (line.account, line.amount, line.balance)).collect();
        assert_eq!(entries, [(row.account, amount, amount), (row.bank, -amount, Money::ZERO)]);
        for (position, line) in lines {
            assert_eq!(world.state.account(line.account).expect("retained").last_record, Some(position));
        }
    }
}

pub(crate) fn run_with(mutant: Mutant) {
    for seed in 1..=6 {
        let mut race = Race::new(seed, 0);
        mutant.plant();
        race.run();
        race.compare_books();
    }
}
