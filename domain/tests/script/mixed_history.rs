//! Random histories that mix line events, freezes, UPP wallets, tills, disputes, payouts, withdrawals and corporate pay.
//! The properties are asserted from the journal's postings and the calls to providers, with the test's own record of
//! which person owns each account.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{AccountId, LedgerAccount, Money, Msisdn};
use proptest::prelude::*;

use super::Runner;

const SETUP: &str = "user cai roles=finance; enrol cai; admit shop; \
    upload goods sp=shop price=200.00 application=pay_per_use by=lucy; review goods by=rita; publish goods; \
    terminal till sp=shop kind=device product=goods; payout-account shop; \
    cdr-policy version=1 holder=mpss bank=icbc account=1; agent counter limit=100000.00; \
    agreement shop approval_from=100000.00 exposure_limit=250.00; agreement province:51 exposure_limit=250.00; \
    agreement agent:counter exposure_limit=250.00; corporate acme; payer p1 of=acme";
/// The exposure limit of each counterparty in [`SETUP`].
const LIMIT: Money = Money::yuan(250);

/// The actions of a person, who has the number `NUMBER` and the accounts `WALLET` and `CARD`. `NEW` is an unused name,
/// `SALE` an earlier order, and `OTHER` another person's number.
const ACTIONS: &[&str] = &[
    "order NEW buyer=NUMBER product=goods; answer; deliver NEW accepted",
    "order NEW buyer=NUMBER product=goods quantity=2; answer; deliver NEW accepted",
    "order NEW buyer=NUMBER product=goods account=bank; answer; deliver NEW accepted",
    "order NEW buyer=NUMBER product=goods",
    "code WALLET account=WALLET amount=200.00",
    "sell NEW at=till ref=NEW product=goods code=WALLET amount=150.00",
    "reverse-sale SALE at=till",
    "upp-pay NEW payer=NUMBER amount=30.00",
    "transfer NEW payer=NUMBER payee=OTHER amount=120.00",
    "credit-transfer NEW payee=NUMBER from=51 amount=90.00",
    "credit-award NEW winner=NUMBER amount=90.00 kind=bank from=51",
    "top-up WALLET amount=110.00 token=counter",
    "bank-top-up NEW account=WALLET amount=300.00",
    "migrate WALLET",
    "withdraw-balance WALLET amount=70.00; withdraw-balance WALLET amount=70.00 code=111111",
    "claim WALLET amount=40.00 to=CARD",
    "close WALLET agent=outlet",
    "open WALLET msisdn=NUMBER; open-card CARD msisdn=NUMBER mode=real-time",
    "verify NUMBER doc=PERSON",
    "refund SALE amount=150.00",
    "refund SALE amount=200.00",
    "reverse SALE reason=sp_requested",
    "dispute SALE",
    "dispute SALE; dispute-accept SALE",
    "dispute-answer SALE; dispute-decide SALE amount=100.00",
    "check-refund SALE by=cai",
    "later 24h; settle NEW with=shop upto=YESTERDAY; instruct NEW",
    "later 24h; refund SALE amount=200.00; settle NEW with=shop upto=YESTERDAY; instruct NEW",
    "cover NUMBER payer=p1 since=2026-10; phone-bill NUMBER 2026-10 monthly=59.00; credit-phone-bills",
    "later 1m; answer",
    "risk-case PERSON freeze",
    "risk-case PERSON unfreeze",
    "line NUMBER new_sim sequence=SERIAL",
    "line NUMBER new_number to=UNUSED sequence=SERIAL",
    "line NUMBER new_owner sequence=SERIAL",
];

struct History {
    runner: Runner,
    /// Each person's number; `None` once it has a new owner.
    numbers: Vec<Option<Msisdn>>,
    frozen: BTreeSet<usize>,
    owners: BTreeMap<AccountId, usize>,
    /// The debit balances of the ledger, summed from the journal.
    balances: BTreeMap<LedgerAccount, Money>,
    /// The refunds that staff have granted, which may exceed the merchant's limit.
    granted: Money,
    /// The cash that the agent `counter` has taken.
    cash: Money,
    serial: u64,
}

fn number(serial: u64) -> Msisdn {
    Msisdn::new(18_900_000_000 + serial).expect("a number")
}

impl History {
    fn new() -> Self {
        let mut history = Self {
            runner: Runner::new(44),
            numbers: Vec::new(),
            frozen: BTreeSet::new(),
            owners: BTreeMap::new(),
            balances: BTreeMap::new(),
            granted: Money::ZERO,
            cash: Money::ZERO,
            serial: 10,
        };
        history.must(0, SETUP);
        (1..=3).for_each(|serial| history.add_person(number(serial)));
        history
    }

    /// Adds a person with a wallet, a card and a risk case, which has the person's position. Half are verified.
    fn add_person(&mut self, msisdn: Msisdn) {
        let person = self.numbers.len();
        self.numbers.push(Some(msisdn));
        self.must(
            person,
            &format!("advance 1s; open w{person} msisdn={msisdn}; open-card c{person} msisdn={msisdn} mode=real-time"),
        );
        if person.is_multiple_of(2) {
            self.must(person, &format!("verify {msisdn} doc={}", person + 1));
        }
        let entry = self.runner.state.blocklist_from(0).count() + 1;
        self.must(
            person,
            &format!("block number={msisdn} mode=alert; top-up w{person} amount=900.00; unblock {entry}"),
        );
        self.must(person, &format!("risk-case {} confirm", person + 1));
    }

    fn must(&mut self, person: usize, steps: &str) {
        for step in steps.split(';') {
            self.step(person, step.trim()).unwrap_or_else(|error| panic!("{step}: {error}"));
        }
    }

    fn perform(&mut self, action: &str, person: usize, pick: usize) {
        let person = person % self.numbers.len();
        let own = self.numbers[person];
        // A former owner has the ids and the payment codes of the old accounts, but not the next owner's password.
        if own.is_none() && action.contains("NUMBER") {
            return;
        }
        self.serial += 1;
        let orders = &self.runner.orders;
        let words = [
            ("NUMBER", own.unwrap_or(number(0)).to_string()),
            ("OTHER", self.numbers[pick % self.numbers.len()].unwrap_or(number(1)).to_string()),
            ("UNUSED", number(self.serial).to_string()),
            ("WALLET", format!("w{person}")),
            ("CARD", format!("c{person}")),
            ("PERSON", (person + 1).to_string()),
            ("NEW", format!("x{}", self.serial)),
            ("SERIAL", self.serial.to_string()),
            ("SALE", orders.keys().nth(pick % orders.len().max(1)).map_or("none", String::as_str).to_owned()),
            ("YESTERDAY", (self.runner.at.business_day().0 - super::START.business_day().0).to_string()),
        ];
        let steps = words.iter().fold(action.to_owned(), |steps, (word, value)| steps.replace(word, value));
        for step in steps.split(';').map(str::trim) {
            match (self.step(person, step), step.split(' ').nth(2)) {
                (Ok(()), Some("freeze")) => self.frozen.extend([person]),
                (Ok(()), Some("unfreeze")) => self.frozen.retain(|other| *other != person),
                (Ok(()), Some("new_number")) => self.numbers[person] = Some(number(self.serial)),
                (Ok(()), Some("new_owner")) => {
                    self.numbers[person] = None;
                    self.add_person(own.expect("the line had an owner"));
                }
                _ => {}
            }
        }
        self.runner.state.check_all().unwrap_or_else(|broken| panic!("{steps}: {broken}"));
    }

    /// Runs one step for a person, and asserts the properties of its postings and calls.
    fn step(&mut self, person: usize, step: &str) -> Result<(), String> {
        let first_record = self.runner.journal.len();
        let last_call = self.runner.state.calls().map(|call| call.id).max();
        let result = if step == "answer" { self.approve_calls() } else { self.runner.step(step) };
        for account in self.runner.state.accounts() {
            self.owners.entry(account.id).or_insert(person);
        }
        let shop = LedgerAccount::SpPayable(self.runner.sp("shop"));
        let mut payers = Vec::new();
        for record in &self.runner.journal[first_record..] {
            let JournalBody::Posted { postings, .. } = &record.body else { continue };
            let mut debits = BTreeMap::<usize, Money>::new();
            for &(account, debit) in postings {
                *self.balances.entry(account).or_default() += debit;
                match account {
                    LedgerAccount::Wallet(id) => *debits.entry(self.owners[&id]).or_default() += debit,
                    LedgerAccount::AgentCash if step.contains("token=counter") => self.cash += debit,
                    _ if account == shop
                        && (step.starts_with("check-refund") || step.starts_with("dispute-decide")) =>
                    {
                        self.granted += debit
                    }
                    _ => {}
                }
            }
            payers.extend(debits.into_iter().filter(|(_, debit)| debit.is_positive()).map(|(owner, _)| owner));
        }
        for call in self.runner.state.calls().filter(|call| Some(call.id) > last_call) {
            let Some(&owner) = self.owners.get(&call.account) else { continue };
            if call.step.is_authorization() || call.step == CallStep::Credit {
                payers.push(owner);
            }
        }
        let is_request = step != "answer" && !step.starts_with("later");
        for payer in payers {
            assert!(!self.frozen.contains(&payer), "{step}: money leaves the frozen person {payer}");
            assert!(payer == person || !is_request, "{step}: person {person} spends the money of person {payer}");
        }
        let balance = |account| self.balances.get(&account).copied().unwrap_or_default();
        assert!(balance(shop) <= LIMIT + self.granted, "{step}: the merchant owes {}", balance(shop));
        assert!(
            balance(LedgerAccount::DueFrom("51".parse().expect("a province"))) <= LIMIT,
            "{step}: 51 owes too much"
        );
        assert!(self.cash <= LIMIT, "{step}: the agent owes {}", self.cash);
        result
    }

    /// Has the providers approve the calls about subscribers, and those that follow from them.
    fn approve_calls(&mut self) -> Result<(), String> {
        loop {
            self.runner.step("send")?;
            let sent = self.runner.state.calls().filter(|call| call.phase == Phase::Sent && call.has_link());
            let sent: Vec<_> = sent.map(|call| call.id).collect();
            if sent.is_empty() {
                return Ok(());
            }
            for call in sent {
                self.runner.approve_call(call)?;
            }
        }
    }

    /// Pays the balances of all persons who are not frozen to their cards, and asserts that nothing is left.
    fn pay_out(&mut self) {
        self.must(0, "answer; later 1h; answer; later 1h; answer");
        for (id, person) in self.owners.clone() {
            let balance = self.balances.get(&LedgerAccount::Wallet(id)).map_or(Money::ZERO, |debit| -*debit);
            if balance == Money::ZERO || self.frozen.contains(&person) {
                continue;
            }
            self.runner.accounts.insert("rest".to_owned(), id);
            self.must(person, &format!("claim rest exactly amount={balance} to=c{person}; answer"));
            assert_eq!(self.balances[&LedgerAccount::Wallet(id)], Money::ZERO, "{id} of person {person}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn mixed_features_respect_freezes_limits_and_owners(
        actions in prop::collection::vec((prop::sample::select(ACTIONS), 0..60_usize, 0..60_usize), 0..160),
    ) {
        let mut history = History::new();
        for (action, person, pick) in actions {
            history.perform(action, person, pick);
        }
        history.pay_out();
    }
}
