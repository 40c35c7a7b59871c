//! K1 to K9 (accounting 6.2): the books at a cut against the day's records, lines and rows. A pure function of the state and the
//! journal; it runs outside `apply`.
//!
//! K1 to K6 and K8 go by what was kept at the cut. K7 and K9 need all rows, which no cut keeps: they hold at every moment, and go
//! by the state that they are given.

use std::collections::BTreeMap;

use sha2::{Digest, Sha256};

use crate::accounting::cdrs::Cdr;
use crate::accounting::check::{self, Compared};
use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::days::close::RecordDayCheck;
use crate::accounting::days::{Check, Day, DayReport, Workings, custody};
use crate::accounting::lines::{ClearingLine, Detail, Sums, Tally};
use crate::accounts::transfer::TransferStatus;
use crate::base::ids::RailName;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::ledger::books::Books;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::timer::TimerKind;

/// Things that a check names at most.
const NAMED_MAX: usize = 10;

/// One day being checked: give it every charging record and every line that the day's entries wrote, in the journal's order.
#[derive(Debug)]
pub struct DayChecker<'a> {
    state: &'a State,
    row: &'a Day,
    books: &'a Books,
    workings: &'a Workings,
    /// Number of the next record, and the first that came in its place.
    next_cdr: (u64, Option<u64>),
    wallets: i128,
    rails: BTreeMap<RailName, i128>,
    sums: BTreeMap<PartyKey, Sums>,
    lines: Tally,
}

impl<'a> DayChecker<'a> {
    /// Begins; `None` for a day that is not cut, or checked already.
    #[must_use]
    pub fn new(state: &'a State, day: BusinessDay) -> Option<Self> {
        let row = state.day(day)?;
        let (books, workings) = (row.books.as_ref()?, row.workings.as_deref()?);
        let (rails, sums) = (BTreeMap::new(), BTreeMap::new());
        Some(Self {
            state,
            row,
            books,
            workings,
            next_cdr: (row.cut.cdrs.0, None),
            wallets: 0,
            rails,
            sums,
            lines: Tally::default(),
        })
    }

    /// The next charging record.
    pub fn cdr(&mut self, cdr: &Cdr) {
        if cdr.number != self.next_cdr.0 {
            self.next_cdr.1.get_or_insert(self.next_cdr.0);
        }
        self.next_cdr.0 += 1;
        self.wallets += i128::from(cdr.wallet_change().as_fen());
    }

    /// The next line.
    pub fn line(&mut self, line: &ClearingLine) {
        self.lines.add(Tally::of(line));
        if line.counterparty.is_settled() {
            self.sums.entry(line.counterparty.key()).or_default().count(line);
        }
        // An opening line is the balance that the first day begins with, and names no rail.
        if let Detail::Call { rail, .. } = line.detail
            && line.ours.is_some()
        {
            *self.rails.entry(rail).or_default() += i128::from(line.kind.signed(line.amount).as_fen());
        }
    }

    /// The report, as a command.
    #[must_use]
    pub fn finish(self) -> RecordDayCheck {
        let Self { state, row, books, workings, .. } = self;
        let (before, lines) = (&workings.before, &workings.lines);
        let wallets = Compared::of(
            "wallets against the day's records",
            books.wallets_hold() - before.books.wallets_hold(),
            self.wallets,
        );
        let rails = RailName::ALL.into_iter().map(|rail| {
            let account = LedgerAccount::RailClearing(rail);
            let moved = workings.moved.balance(account) - before.moved.balance(account);
            Compared::of(
                account,
                books.balance(account) - before.books.balance(account),
                self.rails.get(&rail).unwrap_or(&0) + moved,
            )
        });
        let flying: Vec<_> =
            lines.in_flight.iter().take(NAMED_MAX).map(|(id, row)| format!("{id} {}", row.amount)).collect();
        let mut provinces = judge(5, check::provinces(books, lines));
        if provinces.ok && !flying.is_empty() {
            provinces.detail = format!("{} in flight: {}", lines.in_flight.len(), flying.join(", "));
        }
        let checks = vec![
            judge(1, self.turnovers()),
            judge(2, [wallets]),
            judge(3, rails),
            judge(4, check::parties(books, lines).into_iter().chain(self.day_sums())),
            provinces,
            judge(6, check::items(books, workings.items, workings.under_way)),
            judge(7, check::pools(state)),
            judge(8, self.files()),
            overdue(state, row),
        ];
        let mut digest = Sha256::new();
        books.lines().iter().for_each(|line| digest.update(format!("{}|{}|{}\n", line.name, line.debit, line.credit)));
        let client_money = custody::client_money(state, row).unwrap_or_default();
        RecordDayCheck {
            day: row.cut.day,
            report: DayReport { checks, lines: self.lines, books_sha256: digest.finalize().into(), client_money },
        }
    }

    /// K1: the day's debits are its credits, and they are those of the single accounts.
    fn turnovers(&self) -> [Compared; 2] {
        let sums = |books: &Books| {
            books.lines().iter().fold((0, 0), |(debit, credit), line| (debit + line.debit, credit + line.credit))
        };
        let (before, after) = (&self.workings.before.books, self.books);
        let (debits, credits) = (sums(after).0 - sums(before).0, sums(after).1 - sums(before).1);
        let total = after.all().debit - before.all().debit;
        [
            Compared::of("debits against credits", debits, credits),
            Compared::unless_equal("the accounts against the total", debits, total),
        ]
    }

    /// Of K4: the sums that settlement goes by are those of the journal's lines.
    fn day_sums(&self) -> Vec<Compared> {
        let (rows, day) = (&self.workings.lines, self.row.cut.day);
        let net = |sums: &Sums| i128::from((sums.sales - sums.back - sums.fees).as_fen());
        let differing =
            rows.parties.iter().filter(|(_, party)| party.counterparty.is_settled()).filter_map(|(key, party)| {
                let (kept, read) = (
                    rows.unsettled.get(&(*key, day)).copied().unwrap_or_default(),
                    self.sums.get(key).copied().unwrap_or_default(),
                );
                let what = || {
                    format!(
                        "{}: lines {} to {} by its row, {} to {} by the journal",
                        party.counterparty, kept.lines.0, kept.lines.1, read.lines.0, read.lines.1
                    )
                };
                (kept != read).then(|| Compared { what: what(), books: net(&kept), other: net(&read), holds: false })
            });
        let overdrawn = rows
            .parties
            .iter()
            .filter(|(_, party)| matches!(party.counterparty, Counterparty::Sp(_)) && party.pending.is_negative());
        differing
            .chain(overdrawn.map(|(_, party)| {
                Compared::of(format!("pending of {}", party.counterparty), party.pending.as_fen().into(), 0)
            }))
            .collect()
    }

    /// K8: the journal has every record of the day, and its files follow each other and hold each once.
    fn files(&self) -> Vec<Compared> {
        let (cut, mut next) = (&self.row.cut, self.row.cut.cdrs.0);
        let mut all = Vec::new();
        for number in cut.files.0..=cut.files.1 {
            match self.state.cdr_file(number).filter(|row| row.file.day == cut.day && row.rendered.is_some()) {
                Some(row) => {
                    all.push(Compared::unless_equal(
                        format!("first record of file {number}"),
                        row.file.first.into(),
                        next.into(),
                    ));
                    next = row.file.first + row.file.records;
                }
                None => all.push(Compared::of(format!("file {number} is missing"), 1, 0)),
            }
        }
        let count = |next: u64| i128::from(next) - i128::from(cut.cdrs.0);
        all.push(Compared::of("records against those in files", count(cut.cdrs.1 + 1), count(next)));
        let gap = self.next_cdr.1.unwrap_or(self.next_cdr.0);
        all.push(Compared::unless_equal(format!("the journal lacks record {gap}"), count(cut.cdrs.1 + 1), count(gap)));
        all
    }
}

/// The sums when all agree, else the first that does not.
fn judge(number: u8, compared: impl IntoIterator<Item = Compared>) -> Check {
    let (good, bad): (Vec<_>, Vec<_>) = compared.into_iter().partition(|one| one.holds);
    let named: Vec<_> = bad.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    let sum = good.iter().map(|one| one.books).sum();
    let (books, other) = bad.first().map_or((sum, sum), |first| (first.books, first.other));
    Check { number, ok: bad.is_empty(), books, other, detail: named.join("; ") }
}

/// K9: what should have ended by itself before the day did, and is still open.
fn overdue(state: &State, row: &Day) -> Check {
    let end = row.cut.day.next().start();
    let holds =
        state.timers.iter().take_while(|(timer, ())| timer.due < end).filter_map(|(timer, ())| match timer.what {
            TimerKind::HoldBound(id) => Some(id.to_string()),
            TimerKind::ReservationLapses(id) | TimerKind::PaymentBound(id) => Some(id.to_string()),
            _ => None,
        });
    let others = state.outbox.effects.iter().filter_map(|(_, row)| match row.effect {
        Effect::Call { call, rail } => {
            state.call(call).filter(|call| call.bound.plus_ms(rail.profile().answer_ms) < end).map(|_| call.to_string())
        }
        Effect::CreditTransfer { transfer, .. } => {
            let row = state.transfer(transfer).filter(|row| row.status == TransferStatus::Crediting)?;
            (row.at.plus_ms(state.policy.retention_ms) < end).then(|| transfer.to_string())
        }
        _ => None,
    });
    let all: Vec<_> = holds.chain(others).collect();
    Check {
        number: 9,
        ok: all.is_empty(),
        books: all.len() as i128,
        other: 0,
        detail: all[..all.len().min(NAMED_MAX)].join(", "),
    }
}
