//! A payer account neither loses nor gains money, and the bank never keeps two debits for one cycle, despite declined
//! calls, lost, late and duplicated messages, jumps of log time, and a crash after every command.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::base::credit_code::CreditCode;
use mpss_domain::base::encrypted::EncryptedBankAccount;
use mpss_domain::corporate::bills::{BillFileSummary, PhoneBill};
use mpss_domain::corporate::coverages::{Consent, CoverageRule};
use mpss_domain::corporate::customers::{CustomerKind, MandateTerms};
use mpss_domain::corporate::members::MemberLine;
use mpss_domain::corporate::payers::{CollectionStatus, PrepaymentStatus};
use mpss_domain::rails::call::{Call, CallReport, CallResult, CallStep, Phase, Subject};
use mpss_domain::sps::admission::{Document, DocumentKind, SettlementAccount};
use mpss_domain::{CallId, Command, CorporateId, Money, Month, Outcome, PayerId, Refusal, command};

use crate::properties::card_rush::Draw;
use crate::properties::crashing::CrashingReplica;
use crate::properties::world::{START, World, msisdn};

const MEMBERS: u64 = 8;
const MONTHLY_LIMIT: Money = Money::yuan(3_000);
const CREDIT_LINE: Money = Money::yuan(4_000);
const HOUR_MS: u64 = 3_600_000;

/// A model of the bank and the ISMP. They execute each call once by its id.
#[derive(Default)]
struct Providers {
    results: BTreeMap<CallId, CallResult>,
    /// The debits that were executed and not reversed.
    debits: BTreeMap<CallId, (Subject, Money)>,
}

impl Providers {
    fn execute(&mut self, call: &Call, declines: bool) -> CallResult {
        if let Some(known) = self.results.get(&call.id) {
            return known.clone();
        }
        if let Some(original) = &call.original {
            self.debits.remove(&original.call);
        } else if call.step == CallStep::Debit && !declines {
            self.debits.insert(call.id, (call.subject, call.amount));
        }
        let result = if declines && call.step != CallStep::Undo {
            CallResult::Declined(Refusal::DeclinedByProvider)
        } else {
            CallResult::Approved { reference: String::new() }
        };
        self.results.insert(call.id, result.clone());
        result
    }

    fn debited(&self, subject: Subject) -> Money {
        self.debits.values().filter(|debit| debit.0 == subject).map(|debit| debit.1).sum()
    }
}

struct Run {
    replica: CrashingReplica,
    draw: Draw,
    providers: Providers,
    /// Responses that are in transit, or will be repeated.
    late: Vec<CallReport>,
    /// The periods and numbers of the imported bills.
    billed: BTreeSet<(Month, BilledNumber)>,
}

impl Run {
    fn open_account(&mut self) -> (CorporateId, PayerId) {
        let number = EncryptedBankAccount::new(vec![7; 60]);
        let account = SettlementAccount { bank: "bank".into(), last_four: "1234".into(), number };
        let valid_until = "2088-12-31".parse().expect("a day");
        let licence = Document {
            kind: DocumentKind::BusinessLicence,
            number: "1".into(),
            file: "1.pdf".into(),
            sha256: None,
            valid_until,
        };
        let admitted = self.replica.submit(Command::AdmitCorporate(Box::new(command::AdmitCorporate {
            name: "acme".into(),
            kind: CustomerKind::Enterprise,
            credit_code: CreditCode::with_check_character("91440101MA5900001").expect("17 characters"),
            contact: msisdn(44, 99),
            documents: vec![licence],
            mandate: MandateTerms { account, bank_name: None, reference: "TS-1".into() },
        })));
        let Outcome::Corporate(customer) = admitted else { panic!("{admitted:?}") };
        self.exchange(0);
        let terms =
            command::OpenPayer { customer, name: "all".into(), monthly_limit: MONTHLY_LIMIT, credit_line: CREDIT_LINE };
        let Outcome::Payer(payer) = self.replica.submit(Command::OpenPayer(Box::new(terms))) else {
            panic!("not opened")
        };
        let since = Some(Month::at(self.replica.at).minus(1));
        let line = |n| MemberLine {
            msisdn: msisdn(44, n),
            payer,
            rule: CoverageRule::Full,
            since,
            consent: Consent::Signed,
            is_in_family_plan: false,
        };
        let lines = (0..MEMBERS).map(line).collect();
        self.replica.submit(Command::SetMembers(Box::new(command::SetMembers { customer, lines, is_file: true })));
        assert_eq!(u64::from(self.replica.state.covered_count(payer)), MEMBERS);
        (customer, payer)
    }

    fn import_bill(&mut self) {
        let month = Month::at(self.replica.at);
        let number = BilledNumber::Mobile(msisdn(44, self.draw.below(MEMBERS as usize) as u64));
        let period = month.minus(1);
        let mut fees = [Money::ZERO; 6];
        let mut sha256 = [0; 32];
        fees[0] = Money::fen(1 + self.draw.below(150_000) as i64);
        sha256[..8].copy_from_slice(&self.replica.state.index().to_le_bytes());
        let (periods, total) = (vec![period], fees[0]);
        let summary = BillFileSummary {
            sha256,
            uploaded_in: month,
            lines: 1,
            rejected: 0,
            held_back: 0,
            bills: 1,
            periods,
            total,
        };
        self.replica.submit(Command::ImportBillFile(Box::new(command::ImportBillFile { summary })));
        let file = self.replica.state.bill_file_with_digest(sha256).expect("imported").number;
        let bills = vec![PhoneBill { number, period, fees, expiring_credit: Money::ZERO }];
        self.replica.submit(Command::DecideBills(Box::new(command::DecideBills { file, from: 0, bills })));
        self.billed.insert((period, number));
    }

    /// Sends the calls that are due. Each kind of fault has a chance of `faults` percent.
    fn exchange(&mut self, faults: usize) {
        let calls = self.replica.state.calls().filter(|call| !call.phase.is_final()).map(|call| call.id).collect();
        self.replica.submit(Command::BeginCalls(command::BeginCalls { calls }));
        let mut results = if self.draw.percent(50) { std::mem::take(&mut self.late) } else { Vec::new() };
        for call in self.replica.state.calls().filter(|call| call.phase == Phase::Sent) {
            let mut result = CallResult::NoResponse;
            if !self.draw.percent(faults) {
                let response = self.providers.execute(call, self.draw.percent(2 * faults));
                self.late.push(CallReport { call: call.id, result: response.clone() });
                if !self.draw.percent(faults) {
                    result = response;
                }
            }
            results.push(CallReport { call: call.id, result });
        }
        self.replica.submit(Command::RecordCalls(command::RecordCalls { results }));
    }
}

/// Returns the number of cycles that were collected at the first attempt, and at a later one.
fn run(seed: u64) -> (usize, usize) {
    let replica = CrashingReplica::of(World::new(44));
    let mut run =
        Run { replica, draw: Draw(seed), providers: Providers::default(), late: Vec::new(), billed: BTreeSet::new() };
    let (customer, payer) = run.open_account();
    // Decisions are pruned after three months, so their funding is copied while they exist.
    let mut charged = BTreeMap::new();
    for step in 0..130 {
        match run.draw.below(20) {
            _ if step >= 120 => run.replica.at = run.replica.at.plus_ms(HOUR_MS),
            0..=6 => run.import_bill(),
            7 => {
                let amount = Money::fen(1 + run.draw.below(150_000) as i64);
                run.replica.submit(Command::Prepay(command::Prepay { customer, payer, amount }));
            }
            8..=10 => {
                let cycle = run.replica.state.unpaid_collections_of(payer).next().map_or(Month::MIN, |row| row.cycle);
                run.replica.submit(Command::RetryCollection(command::RetryCollection { customer, payer, cycle }));
            }
            _ => {
                // Mostly leave time for open calls, because a reversal that is abandoned ends the retries.
                let is_busy = run.replica.state.calls().any(|call| !call.phase.is_final()) && run.draw.percent(90);
                // A run stays within a year, so that no bonus expires and no row is pruned.
                let is_late = run.replica.at.ms_since(START) > 330 * 24 * HOUR_MS;
                let hours = if is_busy || is_late { 1 } else { [25, 100, 400][run.draw.below(3)] };
                run.replica.at = run.replica.at.plus_ms(hours * HOUR_MS);
            }
        }
        run.replica.submit(Command::Tick);
        run.exchange(if step < 120 { 20 } else { 0 });

        let state = &run.replica.state;
        for &(period, number) in &run.billed {
            if let Some(decision) = state.bill_decision(period, number) {
                charged.insert((period, number), decision.funding);
            }
        }
        for row in state.collections_of(payer) {
            let debited = run.providers.debited(Subject::Collection((payer, row.cycle)));
            match row.status {
                CollectionStatus::Collected => assert_eq!(debited, row.amount, "seed {seed}: {row:?}"),
                CollectionStatus::Refused | CollectionStatus::Overdue => {
                    assert_eq!(debited, Money::ZERO, "seed {seed}: {row:?}");
                }
                _ => assert!(debited <= row.amount, "seed {seed}: {row:?}"),
            }
        }
        let debt = state.payer_debt(payer) + state.payer(payer).expect("opened").reserved.credit;
        assert!(debt <= CREDIT_LINE, "seed {seed}: {debt} is on credit");
    }

    let state = &run.replica.state;
    let row = state.payer(payer).expect("opened");
    let (mut deposited, mut bonus) = (Money::ZERO, Money::ZERO);
    for one in state.prepayments_before(payer, u32::MAX).filter(|one| one.status.is_final()) {
        let amount = if one.status == PrepaymentStatus::Completed { one.amount } else { Money::ZERO };
        assert_eq!(run.providers.debited(Subject::Prepayment((payer, one.number))), amount, "seed {seed}: {one:?}");
        (deposited, bonus) = (deposited + amount, bonus + one.bonus);
    }
    let collected = || state.collections_of(payer).filter(|one| one.status == CollectionStatus::Collected);
    let paid: Money = collected().map(|one| one.amount).sum();
    assert_eq!(row.reserved.total(), Money::ZERO, "seed {seed}");
    assert_eq!(charged.values().map(|one| one.bonus).sum::<Money>(), bonus - row.bonus(), "seed {seed}");
    assert_eq!(charged.values().map(|one| one.prepaid).sum::<Money>(), deposited - row.prepaid, "seed {seed}");
    // Corrections can leave a cycle with a balance in the customer's favour, which is not collected.
    let statements = state.statement_cycles(payer).filter_map(|cycle| state.payer_statement(payer, cycle).ok());
    let uncollected: Money = statements
        .filter(|one| one.settlement.is_none() || one.amount_due().is_negative())
        .map(|one| one.amount_due())
        .sum();
    let unpaid: Money = state.unpaid_collections_of(payer).map(|one| one.amount).sum();
    assert_eq!(charged.values().map(|one| one.credit).sum::<Money>(), paid + unpaid + uncollected, "seed {seed}");
    for &(period, _) in charged.keys() {
        let used: Money = charged.iter().filter(|(key, _)| key.0 == period).map(|(_, one)| one.total()).sum();
        assert!(used <= MONTHLY_LIMIT && used == row.used_in(period), "seed {seed}: {used} in {period}");
    }
    let at_once = collected().filter(|one| one.attempts == 1).count();
    (at_once, collected().count() - at_once)
}

fn run_seeds(seeds: u64) {
    let (at_once, later) = (0..seeds).map(run).fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1));
    assert!(at_once > 0 && later > 0, "{at_once} cycles were collected at once and {later} after a retry");
}

#[test]
fn payer_account_keeps_its_money_and_is_debited_once_per_cycle_under_faults() {
    run_seeds(5);
}

#[test]
#[ignore = "full tier: more seeds"]
fn payer_account_keeps_its_money_for_many_seeds() {
    run_seeds(100);
}
