//! Day-end checks K1 to K9 (accounting 6.2), which compare the ledger at a cut with the day's CDRs, clearing entries
//! and rows. They are a pure function of the state and the journal, and run outside `apply`.
//!
//! K1 to K6 and K8 use the snapshot taken at the cut. K7 and K9 need all rows, which the snapshot lacks; they hold at
//! all times, so they use the given state.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest, Sha256};

use crate::accounting::cdrs::Cdr;
use crate::accounting::check::{self, Comparison};
use crate::accounting::clearing::{ClearingEntry, Detail, Sums, Tally};
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::days::close::RecordDayCheck;
use crate::accounting::days::{Check, CheckInputs, Day, DayLoss, DayReport, client_money};
use crate::base::ids::RailName;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::ledger::books::Books;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::timer::TimerKind;

/// Maximum number of items listed in a check's detail.
const LISTED_MAX: usize = 10;

/// Runs the checks of one day. Pass it every CDR and clearing entry written on that day, in journal order.
#[derive(Debug)]
pub struct DayChecker<'a> {
    state: &'a State,
    row: &'a Day,
    books: &'a Books,
    inputs: &'a CheckInputs,
    /// The next expected CDR number, and the first expected number that was missing.
    next_cdr: (u64, Option<u64>),
    wallets: i128,
    rails: BTreeMap<LedgerAccount, i128>,
    sums: BTreeMap<PartyKey, Sums>,
    entries: Tally,
    has_loss: bool,
}

impl<'a> DayChecker<'a> {
    /// Creates a checker. Returns `None` if the day is not cut or has already passed its checks.
    #[must_use]
    pub fn new(state: &'a State, day: BusinessDay) -> Option<Self> {
        let row = state.day(day)?;
        let (books, inputs) = (row.books.as_ref()?, row.check_inputs.as_deref()?);
        let (rails, sums) = (BTreeMap::new(), BTreeMap::new());
        Some(Self {
            state,
            row,
            books,
            inputs,
            next_cdr: (state.skipped_cdrs().first_from(row.cut.cdrs.0), None),
            wallets: 0,
            rails,
            sums,
            entries: Tally::default(),
            has_loss: false,
        })
    }

    /// Notes that records were skipped because operators have accepted their loss.
    pub fn skip_loss(&mut self) {
        self.has_loss = true;
    }

    /// Adds the next CDR.
    pub fn cdr(&mut self, cdr: &Cdr) {
        if cdr.number != self.next_cdr.0 {
            self.next_cdr.1.get_or_insert(self.next_cdr.0);
        }
        self.next_cdr.0 = self.state.skipped_cdrs().first_from(self.next_cdr.0 + 1);
        self.wallets += i128::from(cdr.wallet_change().as_fen());
    }

    /// Adds the next clearing entry.
    pub fn clearing_entry(&mut self, entry: &ClearingEntry) {
        self.entries.add(Tally::of(entry));
        if entry.counterparty.is_settled() {
            self.sums.entry(entry.counterparty.key()).or_default().count(entry);
        }
        // An opening entry carries the initial balance of the first day and belongs to no rail.
        if let Detail::Call { rail, .. } = entry.detail
            && entry.ours.is_some()
        {
            *self.rails.entry(LedgerAccount::clearing(rail)).or_default() +=
                i128::from(entry.kind.signed(entry.amount).as_fen());
        }
    }

    /// Returns the command that records the report.
    #[must_use]
    pub fn finish(self) -> RecordDayCheck {
        let Self { state, row, books, inputs, .. } = self;
        let (before, entries) = (&inputs.before, &inputs.clearing);
        let wallets = Comparison::of(
            "wallets against the day's records",
            books.wallets_total() - before.books.wallets_total(),
            self.wallets,
        );
        let accounts = books.balances().map(|(account, _)| account).chain(self.rails.keys().copied());
        let banks: BTreeSet<_> = accounts.filter(|account| matches!(account, LedgerAccount::BankClearing(_))).collect();
        let rails = RailName::ALL.into_iter().map(LedgerAccount::clearing).chain(banks).map(|account| {
            let moved = inputs.moved.balance(account) - before.moved.balance(account);
            Comparison::of(
                account,
                books.balance(account) - before.books.balance(account),
                self.rails.get(&account).unwrap_or(&0) + moved,
            )
        });
        let listed: Vec<_> =
            entries.in_flight.iter().take(LISTED_MAX).map(|(id, row)| format!("{id} {}", row.amount)).collect();
        let mut provinces = evaluate(5, check::provinces(books, entries));
        if provinces.ok && !listed.is_empty() {
            provinces.detail = format!("{} in flight: {}", entries.in_flight.len(), listed.join(", "));
        }
        let mut checks = vec![
            evaluate(1, self.turnovers()),
            evaluate(2, [wallets]),
            evaluate(3, rails),
            evaluate(4, self.parties().into_iter().chain(self.day_sums())),
            provinces,
            evaluate(6, check::items(books, inputs.items, inputs.in_flight)),
            evaluate(7, check::pools(state)),
            evaluate(8, self.files().into_iter().chain([self.journaled_cdrs()])),
            overdue(state, row),
        ];
        let loss = self.has_loss.then(|| self.waive(&mut checks));
        let mut digest = Sha256::new();
        books
            .lines()
            .iter()
            .for_each(|entry| digest.update(format!("{}|{}|{}\n", entry.name, entry.debit, entry.credit)));
        let client_money = client_money::at_cut(state, row).unwrap_or_default();
        RecordDayCheck {
            day: row.cut.day,
            report: DayReport {
                checks,
                entries: self.entries,
                books_sha256: digest.finalize().into(),
                client_money,
                loss,
            },
        }
    }

    /// Passes the checks that fail only in a comparison with records that may be lost. They keep their figures.
    fn waive(&self, checks: &mut [Check]) -> DayLoss {
        let cdrs = self.state.skipped_cdrs().count(self.next_cdr.0..=self.row.cut.cdrs.1);
        let mut waived_checks = Vec::new();
        for failed in checks.iter_mut().filter(|one| !one.ok) {
            failed.ok = match failed.number {
                2 => cdrs > 0,
                3 => true,
                4 => evaluate(4, self.parties()).ok,
                8 => cdrs > 0 && evaluate(8, self.files()).ok,
                _ => false,
            };
            if failed.ok {
                failed.detail = format!("waived after an accepted journal loss: {}", failed.detail);
                waived_checks.push(failed.number);
            }
        }
        DayLoss { cdrs, waived_checks }
    }

    /// K1: the day's debits equal its credits, and the per-account totals add up to the overall total.
    fn turnovers(&self) -> [Comparison; 2] {
        let sums = |books: &Books| {
            books.lines().iter().fold((0, 0), |(debit, credit), entry| (debit + entry.debit, credit + entry.credit))
        };
        let (before, after) = (&self.inputs.before.books, self.books);
        let (debits, credits) = (sums(after).0 - sums(before).0, sums(after).1 - sums(before).1);
        let total = after.all().debit - before.all().debit;
        [
            Comparison::of("debits against credits", debits, credits),
            Comparison::unless_equal("the accounts against the total", debits, total),
        ]
    }

    /// Part of K4: the totals that settlement uses equal those of the journaled clearing entries.
    fn day_sums(&self) -> Vec<Comparison> {
        let (rows, day) = (&self.inputs.clearing, self.row.cut.day);
        let net = |sums: &Sums| i128::from((sums.sales - sums.returns - sums.fees).as_fen());
        let differing =
            rows.parties.iter().filter(|(_, party)| party.counterparty.is_settled()).filter_map(|(key, party)| {
                let (kept, read) = (
                    rows.unsettled.get(&(*key, day)).copied().unwrap_or_default(),
                    self.sums.get(key).copied().unwrap_or_default(),
                );
                let subject = || {
                    format!(
                        "{}: clearing entries {} to {} in its row, {} to {} in the journal",
                        party.counterparty, kept.entries.0, kept.entries.1, read.entries.0, read.entries.1
                    )
                };
                (kept != read).then(|| Comparison {
                    subject: subject(),
                    books: net(&kept),
                    other: net(&read),
                    holds: false,
                })
            });
        differing.collect()
    }

    /// The part of K4 that does not depend on the journal.
    fn parties(&self) -> Vec<Comparison> {
        let rows = &self.inputs.clearing;
        let overdrawn = rows
            .parties
            .iter()
            .filter(|(_, party)| matches!(party.counterparty, Counterparty::Sp(_)) && party.pending.is_negative());
        check::parties(self.books, rows)
            .into_iter()
            .chain(overdrawn.map(|(_, party)| {
                Comparison::of(format!("pending of {}", party.counterparty), party.pending.as_fen().into(), 0)
            }))
            .collect()
    }

    /// Part of K8: the day's files are consecutive and contain each CDR once.
    fn files(&self) -> Vec<Comparison> {
        let (cut, mut next) = (&self.row.cut, self.row.cut.cdrs.0);
        let mut all = Vec::new();
        let skipped = self.state.skipped_cdrs();
        for number in self.state.skipped_cdr_files().issued(cut.files.0..=cut.files.1) {
            match self.state.cdr_file(number).filter(|row| row.file.day == cut.day && row.rendered.is_some()) {
                Some(row) => {
                    all.push(Comparison::unless_equal(
                        format!("first record of file {number}"),
                        skipped.first_from(row.file.first).into(),
                        skipped.first_from(next).into(),
                    ));
                    next = row.file.first + row.file.records;
                }
                None => all.push(Comparison::of(format!("file {number} is missing"), 1, 0)),
            }
        }
        let before = |number: u64| i128::from(skipped.ordinal(number.saturating_sub(1)));
        let count = |next: u64| before(next) - before(cut.cdrs.0);
        all.push(Comparison::of("records against those in files", count(cut.cdrs.1 + 1), count(next)));
        all
    }

    /// Part of K8: the journal has every CDR of the day.
    fn journaled_cdrs(&self) -> Comparison {
        let ((first, last), gap) = (self.row.cut.cdrs, self.next_cdr.1.unwrap_or(self.next_cdr.0));
        let count = |next: u64| i128::from(self.state.skipped_cdrs().count(first..=next.saturating_sub(1)));
        Comparison::unless_equal(format!("the journal lacks record {gap}"), count(last + 1), count(gap))
    }
}

/// Builds a check result, with the totals if all comparisons hold, or else the figures of the first mismatch.
fn evaluate(number: u8, compared: impl IntoIterator<Item = Comparison>) -> Check {
    let (passed, failed): (Vec<_>, Vec<_>) = compared.into_iter().partition(|one| one.holds);
    let named: Vec<_> = failed.iter().take(LISTED_MAX).map(ToString::to_string).collect();
    let sum = passed.iter().map(|one| one.books).sum();
    let (books, other) = failed.first().map_or((sum, sum), |first| (first.books, first.other));
    Check { number, ok: failed.is_empty(), books, other, detail: named.join("; ") }
}

/// K9: finds holds and calls that should have expired before the end of the day but are still open. Transfers do not
/// count, because another province could then stop the close by its silence.
fn overdue(state: &State, row: &Day) -> Check {
    let end = row.cut.day.next().start();
    let due = state.timers.iter().take_while(|(timer, ())| timer.due < end);
    // A parked timer must not stop all settlements.
    let holds = due.filter(|(timer, ())| !state.is_parked(**timer)).filter_map(|(timer, ())| match timer.kind {
        TimerKind::HoldTimeout(id) => Some(id.to_string()),
        TimerKind::ReservationExpiry(id) | TimerKind::PaymentTimeout(id) => Some(id.to_string()),
        _ => None,
    });
    let others = state.outbox.effects.iter().filter_map(|(_, row)| match row.effect {
        Effect::Call { call, rail } => state
            .call(call)
            .filter(|call| call.deadline.plus_ms(rail.profile().response_timeout_ms) < end)
            .map(|_| call.to_string()),
        _ => None,
    });
    let all: Vec<_> = holds.chain(others).collect();
    Check {
        number: 9,
        ok: all.is_empty(),
        books: all.len() as i128,
        other: 0,
        detail: all[..all.len().min(LISTED_MAX)].join(", "),
    }
}
