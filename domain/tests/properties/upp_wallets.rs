//! Wallets at the UPP neither lose nor gain money, despite declined calls, lost, late and duplicated messages, and a
//! crash after every command. At the end, each subscriber has what the top-ups and the completed transfers add up to.

use std::collections::BTreeMap;

use mpss_domain::rails::call::{Call, CallReport, CallResult, CallStep, Phase};
use mpss_domain::{
    AccountId, CallId, Command, LedgerAccount, Money, Msisdn, RailName, Refusal, TransferStatus, command,
};

use crate::properties::card_rush::Draw;
use crate::properties::crashing::CrashingReplica;
use crate::properties::world::{RIGHT, World, code_of, msisdn, province};

/// A model of the UPP's accounts. It executes each call once by its id.
#[derive(Default)]
struct Upp {
    balances: BTreeMap<Msisdn, Money>,
    holds: BTreeMap<CallId, Money>,
    results: BTreeMap<CallId, CallResult>,
}

impl Upp {
    fn execute(&mut self, call: &Call, declines: bool) -> CallResult {
        if let Some(known) = self.results.get(&call.id) {
            return known.clone();
        }
        let balance = self.balances.entry(call.msisdn).or_default();
        let declined = CallResult::Declined(Refusal::DeclinedByProvider);
        let mut result = CallResult::Approved { reference: String::new() };
        match (call.step, call.original.as_ref().map(|original| original.call)) {
            (CallStep::Release | CallStep::Undo, Some(hold)) => {
                *balance += self.holds.remove(&hold).unwrap_or_default();
                // A hold that is still in transit must fail.
                self.results.entry(hold).or_insert(declined);
            }
            _ if declines => result = declined,
            (CallStep::Credit, _) => *balance += call.amount,
            (CallStep::Hold, _) if *balance < call.amount => result = declined,
            (CallStep::Hold, _) => {
                *balance -= call.amount;
                self.holds.insert(call.id, call.amount);
            }
            (CallStep::Capture, Some(hold)) => assert_eq!(self.holds.remove(&hold), Some(call.amount)),
            other => panic!("a sweep makes no such call: {other:?}"),
        }
        self.results.insert(call.id, result.clone());
        result
    }
}

struct Run {
    replica: CrashingReplica,
    upp: Upp,
    draw: Draw,
    /// Requests in transit, each with whether it is a query.
    in_transit: Vec<(Call, bool)>,
}

impl Run {
    /// Advances time, sends the due calls, and delivers requests. `faults` is the chance of each fault, in percent.
    fn step(&mut self, ms: u64, faults: usize) {
        self.replica.at = self.replica.at.plus_ms(ms);
        self.replica.submit(Command::Tick);
        let calls = self.replica.state.calls().filter(|call| !call.phase.is_final()).map(|call| call.id).collect();
        self.replica.submit(Command::BeginCalls(command::BeginCalls { calls }));
        let sent = self.replica.state.calls().filter(|call| matches!(call.phase, Phase::Sent | Phase::Querying));
        self.in_transit.extend(sent.map(|call| (call.clone(), call.phase == Phase::Querying)));
        let mut results = Vec::new();
        for (call, is_query) in std::mem::take(&mut self.in_transit) {
            // A request that stays in transit arrives late, or again.
            if self.draw.percent(faults) {
                self.in_transit.push((call.clone(), is_query));
            }
            if self.draw.percent(faults) {
                continue;
            }
            let result = if is_query {
                self.upp.results.get(&call.id).cloned().unwrap_or(CallResult::NotFound)
            } else {
                self.upp.execute(&call, self.draw.percent(faults / 2))
            };
            if !self.draw.percent(faults) {
                results.push(CallReport { call: call.id, result });
            }
        }
        self.replica.submit(Command::RecordCalls(command::RecordCalls { results }));
    }
}

/// Runs one seed and returns the numbers of completed and failed transfers.
fn run(seed: u64) -> (usize, usize) {
    let mut world = World::new(44);
    let wallets: Vec<(Msisdn, AccountId)> = (0..3).map(|n| (msisdn(44, n), world.open(msisdn(44, n), None))).collect();
    wallets.iter().for_each(|(_, account)| world.top_up(*account, 20));
    let mut owned: BTreeMap<Msisdn, Money> = wallets.iter().map(|(owner, _)| (*owner, Money::yuan(20))).collect();
    let mut run =
        Run { replica: CrashingReplica::of(world), upp: Upp::default(), draw: Draw(seed), in_transit: Vec::new() };
    for _ in 0..30 {
        let ((owner, account), (payee, _)) = (wallets[run.draw.below(3)], wallets[run.draw.below(3)]);
        let amount = Money::fen(run.draw.below(900) as i64 + 1);
        let choice = run.draw.below(4);
        let outcome = run.replica.submit(match choice {
            0 => Command::TopUpCash(command::TopUpCash { account, amount }),
            1 => Command::MigrateWallet(command::MigrateWallet { account, password_check: RIGHT }),
            _ => Command::Transfer(command::TransferOrder {
                payer: owner,
                payee,
                payee_home: province(44),
                epoch: 0,
                amount,
                password_check: RIGHT,
            }),
        });
        if choice == 0 && code_of(&outcome) == "ok" {
            *owned.entry(owner).or_default() += amount;
        }
        run.step(6_000, 30);
    }
    // The faults end. Declined credits are retried after midnight, which is 14 hours from the start.
    (0..16).for_each(|_| run.step(3_600_000, 0));
    (0..2).for_each(|_| run.step(1_000, 0));

    let (state, mut counts) = (&run.replica.state, (0, 0));
    assert!(state.calls().all(|call| call.phase.is_final()) && run.upp.holds.is_empty(), "seed {seed}");
    for transfer in state.transfers() {
        match transfer.status {
            TransferStatus::Completed => {
                *owned.entry(transfer.payer).or_default() -= transfer.amount;
                *owned.entry(transfer.payee).or_default() += transfer.amount;
                counts.0 += 1;
            }
            TransferStatus::Returned(_) => counts.1 += 1,
            open => panic!("seed {seed}: {} is {open:?}", transfer.id),
        }
    }
    for (owner, account) in wallets {
        let here = state.account(account).expect("opened").available;
        let there = run.upp.balances.get(&owner).copied().unwrap_or_default();
        let expected =
            if state.is_kept_by_upp(account) { (Money::ZERO, owned[&owner]) } else { (owned[&owner], Money::ZERO) };
        assert_eq!((here, there), expected, "seed {seed}");
    }
    let at_upp: Money = run.upp.balances.values().copied().sum();
    assert_eq!(state.traded(LedgerAccount::RailClearing(RailName::Upp)), -i128::from(at_upp.as_fen()), "seed {seed}");
    counts
}

fn run_seeds(seeds: u64) {
    let (completed, failed) = (0..seeds).map(run).fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
    assert!(completed > 0 && failed > 0, "{completed} transfers completed and {failed} failed");
}

#[test]
fn wallets_at_the_upp_keep_their_money_under_faults() {
    run_seeds(4);
}

#[test]
#[ignore = "full tier: more seeds"]
fn wallets_at_the_upp_keep_their_money_for_many_seeds() {
    run_seeds(200);
}
