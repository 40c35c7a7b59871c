//! Matching (accounting 3.5): a pure function of the state, our clearing entries and their file. It runs on the leader,
//! outside `apply`. The result does not depend on the node that computes it. The order of the file's lines decides only
//! which lines without money exceed `MONEYLESS_MAX`, and which of two exact matches of one entry is the duplicate.
//!
//! ```text
//!  Matcher::new ─▶ our_entry … ─▶ their_line … ─▶ finish ─▶ RecordMatch, part by part
//! ```

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde::Serialize;

use crate::accounting::balancing::{DoubtOutcome, Side};
use crate::accounting::clearing::{ClearingEntry, ClearingKind};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::fees::channel::ChannelFees;
use crate::accounting::reconciliation::entry_set::EntrySet;
use crate::accounting::reconciliation::file_fees::{FIXED_FEE_MAX, FeeSum, WrongFees, effect_of_excess};
use crate::accounting::reconciliation::originals;
use crate::accounting::reconciliation::our_entries::{OurEntries, OurEntry};
use crate::accounting::reconciliation::record::RecordMatch;
use crate::accounting::reconciliation::their_line::{Finding, Findings, FoundDifference, TheirLine, bare};
use crate::accounting::reconciliation::unmatched::{Halves, UnmatchedLine};
use crate::accounting::reconciliation::{Class, Count, MatchResult, Run, coverage, custody, disputes, unmatched};
use crate::accounting::terms::{Agreement, Authority};
use crate::base::digest::ContentDigest;
use crate::base::encoding::encode_onto;
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};
use crate::cold::ColdRef;
use crate::rails::ocs;
use crate::restore::lines::is_offset_refund;
use crate::state::State;

/// Number of differing lines that is always allowed, regardless of the file's size.
const DIFFERING_ALWAYS: u64 = 100;
/// Maximum number of differences per run, regardless of the agreement.
const DIFFERENCES_MAX: usize = 100_000;
/// Maximum number of stored lines of each [`Moneyless`] type. The others are only counted.
const MONEYLESS_MAX: usize = 10_000;
/// Maximum number of differences shown for a flooded run.
const LISTED_MAX: usize = 1_000;
/// Maximum size of an encoded result, in bytes. It must fit into one command of 1 MiB.
const RESULT_BYTES_MAX: usize = 960 << 10;
/// Maximum number of findings per command. Each has up to 2 KiB of file content and produces a few journal records.
const PART_FINDINGS: usize = 400;

/// The key by which file lines are grouped to detect duplicates.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
enum Key {
    /// The number of our clearing entry.
    Entry(u64),
    /// Kind, our id, and their id if ours is empty or the line is a chargeback or a charge.
    Unmatched(ClearingKind, String, String),
    /// Kind and both ids, verbatim.
    Unreadable(String, String, String),
    /// The total of all deviations within the tolerance.
    Tolerated,
    /// The total of all wrong fees, if they are many.
    WrongFees,
}

impl Key {
    fn unmatched(kind: ClearingKind, side: &Side) -> Self {
        let their_id = if side.our_id.is_empty() || kind.is_dispute_or_charge() { bare(&side.their_id) } else { "" };
        Self::Unmatched(kind, bare(&side.our_id).to_owned(), their_id.to_owned())
    }
}

/// A type of line that moves no money, and so does not count towards [`DIFFERENCES_MAX`].
#[derive(Clone, Copy)]
enum Moneyless {
    WrongDay,
    NotDone,
    Unreadable,
}

/// The matching state of one run.
#[derive(Debug)]
pub struct Matcher<'a> {
    state: &'a State,
    run: &'a Run,
    terms: Cow<'a, Agreement>,
    /// The counterparty's other runs that have a trusted result.
    others: Vec<(BusinessDay, &'a MatchResult)>,
    /// The first day that the file may cover, because no day from then on has a result of its own.
    gap_start: BusinessDay,
    ours: OurEntries,
    /// Number of file lines read so far.
    theirs: u64,
    sales: FeeSum,
    returns: FeeSum,
    fees: FeeSum,
    /// The fees that are already posted for the entries that the file accounts for.
    accrued_fees: FeeSum,
    wrong_fees: WrongFees,
    is_incomplete: bool,
    /// Their amounts minus ours for lines within the tolerance, signed by the direction of trade.
    tolerated: Money,
    /// File lines that did not match exactly, and their count.
    unmatched: (BTreeMap<Key, Vec<Side>>, usize),
    /// Number of stored lines of each [`Moneyless`] type.
    moneyless: [usize; 3],
    /// Further lines that are not done, by the position of our entry. A later line may be the successful attempt.
    attempts: BTreeMap<usize, Side>,
    /// Number of lines of the dispute file under each key.
    dispute_lines: BTreeMap<Key, u64>,
    /// All entries, for a custody statement.
    entries: Vec<(ClearingKind, Side)>,
    /// The lost refunds that are offset and still to be read, by our id, their id and amount. Each has
    /// the number of the entry that it seemed to repeat, if any, because that is the key of its difference.
    /// Such a line may name its debit, and must not be taken for a later refund of that debit.
    offset_refunds: BTreeMap<(String, String, Money), Vec<Option<u64>>>,
    findings: Findings,
}

impl<'a> Matcher<'a> {
    /// Creates a matcher for `run` as of `state`.
    #[must_use]
    pub fn new(state: &'a State, run: &'a Run) -> Self {
        let others = state.runs_of(&run.counterparty).filter(|other| other.id != run.id);
        let offset = state.differences_of(run.id).filter(|row| is_offset_refund(state, row));
        let mut offset_refunds = BTreeMap::<_, Vec<_>>::new();
        for (line, ours) in offset.filter_map(|row| Some((row.theirs.as_deref()?, row.ours.as_deref()))) {
            let key = (line.our_id.clone(), line.their_id.clone(), line.amount);
            offset_refunds.entry(key).or_default().push(ours.map(|ours| ours.line));
        }
        Self {
            state,
            run,
            terms: state.terms_on(&run.counterparty, run.day),
            others: others.filter_map(|other| Some((other.day, other.trusted()?))).collect(),
            gap_start: coverage::gap_start(run, |day| {
                state.run_of(&run.counterparty, day).and_then(Run::trusted).is_none()
            }),
            ours: OurEntries::default(),
            theirs: 0,
            sales: FeeSum::default(),
            returns: FeeSum::default(),
            fees: FeeSum::default(),
            accrued_fees: FeeSum::default(),
            wrong_fees: WrongFees::default(),
            is_incomplete: false,
            tolerated: Money::ZERO,
            unmatched: (BTreeMap::new(), 0),
            moneyless: [0; 3],
            attempts: BTreeMap::new(),
            dispute_lines: BTreeMap::new(),
            entries: Vec::new(),
            offset_refunds,
            findings: Findings::default(),
        }
    }

    /// Returns the days whose clearing entries form our side; `None` for a custody statement, which is matched against
    /// the state.
    #[must_use]
    pub fn days(&self) -> Option<RangeInclusive<BusinessDay>> {
        let first = BusinessDay(self.run.day.0.saturating_sub(self.terms.files_to_wait().max(1)));
        // An empty file for one day of a holiday must not hide the days before it.
        let is_gap = |day: BusinessDay| {
            self.others.iter().all(|(known, result)| *known != day || result.listed.ranges().is_empty())
        };
        let first = first.min(coverage::gap_start(self.run, is_gap));
        (!self.run.counterparty.is_custody()).then_some(first..=self.run.day.next())
    }

    /// Returns the entries of earlier days that also belong to our side, because their own day's file did not list
    /// them.
    #[must_use]
    pub fn earlier_entries(&self) -> EntrySet {
        let first = self.days().map_or(BusinessDay(0), |days| *days.start());
        let earlier = self.others.iter().filter(|(day, result)| day.0 < first.0 + result.earlier_days);
        EntrySet::of_ranges(earlier.flat_map(|(_, result)| result.own.without(&result.listed).ranges().to_vec()))
    }

    /// Adds our next clearing entry, logged at `at`. Add all entries in ascending order before the first file line.
    pub fn our_entry(&mut self, at: LogTime, line: &ClearingEntry) {
        self.ours.add(at, line, &self.terms);
    }

    /// Notes that some of our entries or rows are lost.
    pub fn mark_incomplete(&mut self) {
        self.is_incomplete = true;
    }

    /// Adds the next line of their dispute file.
    pub fn dispute_line(&mut self, line: &TheirLine<'_>) {
        let is_other = line.readable_kind().is_some_and(|kind| !kind.is_dispute_or_charge());
        if let Some(kind) = line.readable_kind().filter(|_| !is_other && self.dispute_lines.len() < DIFFERENCES_MAX) {
            *self.dispute_lines.entry(Key::unmatched(kind, &line.side())).or_default() += 1;
        }
        let reason = is_other.then_some("kind: a dispute file has only chargebacks, their reversals and charges");
        self.their_line(&TheirLine { unreadable: line.unreadable.or(reason), ..*line });
    }

    /// Adds the next line of their file.
    pub fn their_line(&mut self, line: &TheirLine<'_>) {
        if self.theirs == 0 {
            self.ours.build_index();
        }
        self.theirs += 1;
        let is_ocs = self.run.counterparty == Counterparty::Ocs;
        let line = &TheirLine { our_id: if is_ocs { ocs::last_field(line.our_id) } else { line.our_id }, ..*line };
        // An OCS also lists the sessions that were released or have expired.
        if is_ocs && line.unreadable.is_none() && line.status != "open" && line.amount_fen == 0 && line.fee_fen == 0 {
            return self.findings.count(Class::Matched, Money::ZERO);
        }
        let Some(written_kind) = line.readable_kind() else {
            let side = line.side();
            if !self.reserve(Moneyless::Unreadable) {
                return self.findings.count(Class::Unreadable, side.amount);
            }
            return self.store(Key::Unreadable(side.kind.clone(), side.our_id.clone(), side.their_id.clone()), side);
        };
        let synonym = unmatched::synonym_of(&self.run.counterparty, written_kind);
        let kind = synonym.filter(|other| self.ours.find(*other, line).is_some()).unwrap_or(written_kind);
        // The casts are safe: a readable line's amount and fee are at most `LINE_FEN_MAX`.
        let amount = Money::fen(line.amount_fen as i64);
        let unlisted = self.terms.channel_fees.as_ref().filter(|plan| !plan.itemized && line.fee_fen == 0);
        let fee = unlisted.map_or(Money::fen(line.fee_fen as i64), |plan| plan.fee(kind, amount));
        let line = &TheirLine { fee_fen: fee.as_fen().unsigned_abs(), ..*line };
        // The fee of a dispute is counted once the line is known not to be a repeat.
        if line.status == "done" && !kind.is_dispute() {
            self.fees.count(kind.signed_fee(fee));
            match kind {
                ClearingKind::Charge | ClearingKind::Interest => {}
                _ if kind.signed(amount).is_negative() => self.returns.count(amount),
                _ => self.sales.count(amount),
            }
        }
        if self.run.counterparty.is_custody() && self.entries.len() <= DIFFERENCES_MAX {
            return self.entries.push((kind, line.side()));
        }
        let unread = self.offset_refund(kind, [line.our_id, line.their_id], amount).filter(|_| line.status == "done");
        if let Some(repeated) = unread.and_then(Vec::pop) {
            let is_ours = |number: &u64| self.ours.entries.binary_search_by_key(number, |ours| ours.number).is_ok();
            let side = line.side();
            let key = repeated.filter(is_ours).map_or_else(|| Key::unmatched(written_kind, &side), Key::Entry);
            return self.store(key, side);
        }
        let index = self.ours.find(kind, line);
        if line.status != "done" && !self.reserve(Moneyless::NotDone) {
            let Some(index) = index else { return self.findings.count(Class::Matched, amount) };
            if let Some(earlier) = self.attempts.insert(index, line.side()) {
                self.findings.count(Class::RepeatedLine, earlier.amount);
            }
            return;
        }
        let Some(index) = index else {
            let side = line.side();
            return self.store(Key::unmatched(kind, &side), side);
        };
        let ours = self.ours.entries[index];
        let is_equal = line.status == "done" && amount == ours.amount && self.is_free(&ours);
        let agreed = self.agreed_fee_unless(&ours, fee);
        let class = match agreed {
            Some(_) => Class::FeeDiffers,
            None if ours.belongs_to(self.gap_start, self.run.day) => Class::Matched,
            None => Class::WrongDay,
        };
        if !is_equal
            || class == Class::FeeDiffers && self.wrong_fees.reserve_line()
            || class == Class::WrongDay && self.reserve(Moneyless::WrongDay)
        {
            return self.store(Key::Entry(ours.number), line.side());
        }
        self.ours.entries[index].matched = true;
        self.findings.count(class, amount);
        if let Some(agreed) = agreed {
            self.wrong_fees.count(ours.kind, ours.amount, agreed, fee);
        }
    }

    /// Returns the entry of [`Self::offset_refunds`] for a line.
    fn offset_refund(&mut self, kind: ClearingKind, ids: [&str; 2], amount: Money) -> Option<&mut Vec<Option<u64>>> {
        let may_be_refund = matches!(kind, ClearingKind::Void | ClearingKind::Refund)
            || unmatched::synonym_of(&self.run.counterparty, kind) == Some(ClearingKind::Refund);
        if self.offset_refunds.is_empty() || !may_be_refund {
            return None;
        }
        self.offset_refunds.get_mut(&(ids[0].to_owned(), ids[1].to_owned(), amount))
    }

    /// Returns `true` if one more line of this type may be stored.
    fn reserve(&mut self, line: Moneyless) -> bool {
        // Every entry of a statement moves money.
        if self.run.counterparty.is_custody() {
            return true;
        }
        let stored = &mut self.moneyless[line as usize];
        let has_room = *stored < MONEYLESS_MAX;
        *stored += usize::from(has_room);
        has_room
    }

    /// Returns the number of stored lines or findings above which the run is flooded.
    fn capacity(&self) -> usize {
        DIFFERENCES_MAX + self.moneyless.iter().sum::<usize>()
    }

    /// Stores the attempts for which no successful line was found.
    fn store_attempts(&mut self) {
        for (index, side) in std::mem::take(&mut self.attempts) {
            let ours = self.ours.entries[index];
            if ours.matched {
                self.findings.count(Class::RepeatedLine, side.amount);
            } else {
                self.store(Key::Entry(ours.number), side);
            }
        }
    }

    /// Returns the agreed fee of an entry, unless `charged` is acceptable.
    fn agreed_fee_unless(&self, ours: &OurEntry, charged: Money) -> Option<Money> {
        if !self.run.counterparty.is_channel() {
            return (charged != ours.fee()).then(|| ours.fee());
        }
        let by = |plan: &ChannelFees| {
            let agreed = plan.fee(ours.kind, ours.amount);
            ((charged - agreed).abs() > plan.tolerance).then_some(agreed)
        };
        let Some(plan) = &self.terms.channel_fees else {
            return (charged > ours.amount.max(FIXED_FEE_MAX)).then(|| ours.fee());
        };
        let agreed = by(plan)?;
        if ours.day() == self.run.day {
            return Some(agreed);
        }
        // Around a change of the plan, the channel may use that of either day.
        by(self.state.agreement_on(&self.run.counterparty, ours.day())?.channel_fees.as_ref()?)
    }

    /// Defers a line to [`Self::finish`]. Beyond the limit the run is flooded, so the line is only counted.
    fn store(&mut self, key: Key, side: Side) {
        self.unmatched.1 += 1;
        if self.unmatched.1 <= self.capacity() {
            return self.unmatched.0.entry(key).or_default().push(side);
        }
        let (kept, mut doubts) = (self.findings.all.len(), BTreeSet::new());
        self.classify(&key, vec![side], &mut Halves::new(), &mut doubts);
        self.findings.all.truncate(kept);
    }

    /// Returns `true` if no file line has matched `ours` yet. Between two files, that of its own day wins, else the
    /// earlier.
    fn is_free(&self, ours: &OurEntry) -> bool {
        let lists_entry = |(day, result): &(BusinessDay, &MatchResult)| {
            (*day == ours.day() || *day < self.run.day) && result.listed.contains(ours.number)
        };
        !ours.matched && (ours.day() == self.run.day || !self.others.iter().any(lists_entry))
    }

    /// Classifies the lines that share a key. The closest match counts, regardless of position; the others are
    /// duplicates.
    fn classify(
        &mut self,
        key: &Key,
        mut sides: Vec<Side>,
        halves: &mut Halves,
        doubts: &mut BTreeSet<crate::base::ids::DifferenceId>,
    ) {
        let index = match key {
            Key::Entry(number) => self.ours.entries.binary_search_by_key(number, |ours| ours.number).ok(),
            _ => None,
        };
        let ours = index.map(|index| self.ours.entries[index]);
        let distance =
            |side: &Side| ours.map(|ours| ((side.amount - ours.amount).abs(), (side.fee - ours.fee()).abs()));
        sides.sort_by_cached_key(|side| {
            (!side.is_done(), distance(side), side.amount, side.fee, side.time, side.their_id.clone(), side.line)
        });
        let is_free = ours.is_none_or(|ours| self.is_free(&ours));
        // A line that is in both of the day's files is one event.
        let in_dispute_file = self.dispute_lines.get(key).copied().unwrap_or(0);
        let distinct = in_dispute_file.max((sides.len() as u64).saturating_sub(in_dispute_file));
        for (ordinal, side) in (u64::from(!is_free)..).zip(sides) {
            if ordinal > 0 || ours.is_none_or(|ours| (side.amount - ours.amount).abs() > self.terms.tolerance) {
                self.check_fee_of_differing_line(key, ordinal, ours.as_ref(), &side);
            }
            let found = match (key, ours) {
                (_, Some(ours)) if ordinal == 0 => self.compare(&ours, side),
                (_, Some(ours)) => FoundDifference {
                    ours: Some(ours.side()),
                    ..FoundDifference::theirs(Class::RepeatedLine, ours.kind, side, ours.id())
                },
                (Key::Unmatched(kind, ..), None) if ordinal >= distinct => FoundDifference {
                    fen: Money::ZERO,
                    ..FoundDifference::theirs(Class::RepeatedLine, *kind, side, None)
                },
                (Key::Unmatched(ClearingKind::Charge, ..), None) if self.run.counterparty.is_channel() => {
                    originals::charge(self.state, self.run, side)
                }
                (Key::Unmatched(kind, ..), None) if ordinal > 0 => {
                    FoundDifference::theirs(Class::RepeatedLine, *kind, side, None)
                }
                (Key::Unmatched(kind, ..), None)
                    if self.offset_refund(*kind, [&side.our_id, &side.their_id], side.amount).is_some() =>
                {
                    FoundDifference::theirs(Class::TheirsOnly, *kind, side, None)
                }
                (Key::Unmatched(kind, ..), None) if kind.is_dispute() && self.run.counterparty.has_chargebacks() => {
                    originals::difference(self.state, self.run, *kind, side)
                }
                (Key::Unmatched(kind, ..), None) => {
                    match unmatched::classify_line(self.state, self.run, *kind, &side) {
                        UnmatchedLine::Plain(class, about) => FoundDifference::theirs(class, *kind, side, about),
                        UnmatchedLine::Open(call) => {
                            self.findings.open_calls.push(call);
                            FoundDifference::theirs(Class::Waiting, *kind, side, None)
                        }
                        UnmatchedLine::Half(call, is_undoing)
                            if halves.get(&call).is_none_or(|known| known[usize::from(is_undoing)].is_none()) =>
                        {
                            halves.entry(call).or_default()[usize::from(is_undoing)] = Some(side);
                            continue;
                        }
                        UnmatchedLine::Doubt(row) if doubts.insert(row.id) => {
                            let is_equal = row.case.as_ref().is_some_and(|case| case.call.amount == side.amount);
                            self.findings.count(Class::InDoubt, side.amount);
                            let outcome = if is_equal { DoubtOutcome::Done } else { DoubtOutcome::Disputed };
                            self.findings.all.push(Finding::Doubt(row.id, outcome, Some(Box::new(side.clone()))));
                            if is_equal {
                                continue;
                            }
                            FoundDifference::theirs(Class::AmountDiffers, *kind, side, None)
                        }
                        UnmatchedLine::Half(..) | UnmatchedLine::Doubt(_) => {
                            FoundDifference::theirs(Class::RepeatedLine, *kind, side, None)
                        }
                    }
                }
                _ => FoundDifference {
                    key: 0,
                    class: Class::Unreadable,
                    ours: None,
                    theirs: Some(side),
                    fen: Money::ZERO,
                    about: None,
                },
            };
            self.findings.add(&(key, ordinal), found);
        }
        if let Some(index) = index.filter(|_| is_free) {
            self.ours.entries[index].matched = true;
        }
    }

    /// Adds a separate difference for an excessive fee, so that the line's own difference can be refunded in full.
    fn check_fee_of_differing_line(&mut self, key: &Key, ordinal: u64, ours: Option<&OurEntry>, theirs: &Side) {
        let kind = match (key, ours) {
            (_, Some(ours)) if self.agreed_fee_unless(ours, theirs.fee).is_some() => ours.kind,
            (Key::Unmatched(kind, ..), None) if !kind.is_dispute() => *kind,
            _ => return,
        };
        let (agreed, tolerance) = match &self.terms.channel_fees {
            Some(plan) => (plan.fee(kind, theirs.amount), plan.tolerance),
            None => (Money::ZERO, theirs.amount.max(FIXED_FEE_MAX)),
        };
        let excess = kind.signed_fee(theirs.fee - agreed);
        // A channel may waive the fee of a transaction that went wrong.
        if !self.run.counterparty.is_channel() || !theirs.is_done() || excess.max(theirs.fee - agreed) <= tolerance {
            return;
        }
        self.wrong_fees.count(kind, theirs.amount, agreed, theirs.fee);
        let found = FoundDifference {
            ours: Some(Side { fee: agreed, ..theirs.clone() }),
            fen: effect_of_excess(&self.run.counterparty, excess),
            ..FoundDifference::theirs(Class::FeeDiffers, kind, theirs.clone(), ours.and_then(OurEntry::id))
        };
        self.findings.add(&(Key::WrongFees, key, ordinal), found);
    }

    fn compare(&mut self, ours: &OurEntry, theirs: Side) -> FoundDifference {
        let more = theirs.done_amount() - ours.amount;
        if theirs.is_done() && more.abs() <= self.terms.tolerance {
            self.tolerated += ours.kind.signed(more);
        }
        let mut side = ours.side();
        let (class, fen) = match self.agreed_fee_unless(ours, theirs.fee) {
            _ if !theirs.is_done() => (Class::StatusDiffers, ours.kind.signed(more)),
            _ if more.abs() > self.terms.tolerance => (Class::AmountDiffers, ours.kind.signed(more)),
            Some(agreed) => {
                side.fee = agreed;
                self.wrong_fees.count(ours.kind, ours.amount, agreed, theirs.fee);
                (Class::FeeDiffers, effect_of_excess(&self.run.counterparty, ours.kind.signed_fee(theirs.fee - agreed)))
            }
            None if !ours.belongs_to(self.gap_start, self.run.day) => (Class::WrongDay, Money::ZERO),
            None => (Class::Matched, Money::ZERO),
        };
        FoundDifference { key: 0, class, ours: Some(side), theirs: Some(theirs), fen, about: ours.id() }
    }

    /// Returns the day of the file that covers `day`, given that this file covers the days from `first`.
    fn file_day(&self, first: BusinessDay, day: BusinessDay) -> Option<BusinessDay> {
        if (first..=self.run.day).contains(&day) {
            return Some(self.run.day);
        }
        let (next, result) = self.others.get(self.others.partition_point(|(known, _)| *known < day))?;
        (next.0 <= day.0 + result.earlier_days).then_some(*next)
    }

    /// Returns the days of the runs whose unmatched entries stop waiting with this file. An entry waits for the file
    /// that covers its day, and for those of `wait_files` more days.
    fn expiring(&self, first: BusinessDay) -> Vec<BusinessDay> {
        let (today, wait) = (self.run.day, self.terms.files_to_wait());
        let has_statement = |day: u32| self.file_day(first, BusinessDay(day)).is_some();
        // If `wait_files` was changed, the last file may have been matched without ending the wait.
        let is_left = |last: u32| {
            coverage::run_for(self.state, &self.run.counterparty, BusinessDay(last))
                .is_some_and(|run| !self.state.is_to_match(run))
        };
        let days = self.others.iter().map(|(day, _)| *day).chain([today]);
        days.filter(|day| {
            let last = day.0 + wait;
            today < self.state.open_day()
                && last <= today.0
                && (last >= first.0 || is_left(last))
                && (day.0..=last).all(has_statement)
                && !self.others.iter().any(|(_, result)| result.expires.contains(day))
        })
        .collect()
    }

    /// Classifies our entries that the file does not list, and returns the sets of those that it does.
    fn classify_ours(&mut self, first: BusinessDay, repeated: &[u64]) -> MatchResult {
        let (today, expires) = (self.run.day, self.expiring(first));
        let is_own = |ours: &OurEntry| (first..=today).contains(&ours.day());
        let days_of = |last: BusinessDay| {
            let days = (0..=last.0).rev().map(BusinessDay);
            days.take_while(|day| self.file_day(first, *day) == Some(last)).collect::<Vec<_>>()
        };
        let expired: Vec<BusinessDay> = expires.iter().copied().flat_map(days_of).collect();
        let mut taken_by_day = BTreeMap::<BusinessDay, Count>::new();
        let mut deferred = BTreeMap::<BusinessDay, Money>::new();
        for ours in self.ours.entries.iter().filter(|ours| ours.is_expected()) {
            if ours.matched {
                self.accrued_fees.count(ours.kind.signed_fee(ours.fee()));
            }
            if ours.matched && !is_own(ours) {
                taken_by_day.entry(ours.day()).or_default().add(ours.amount);
                *deferred.entry(ours.day()).or_default() -= ours.owed_to(&self.run.counterparty);
            }
            if !ours.matched && is_own(ours) {
                self.findings.count(Class::Waiting, ours.amount);
                *deferred.entry(ours.day()).or_default() += ours.owed_to(&self.run.counterparty);
            }
            if !ours.matched
                && expired.contains(&ours.day())
                && !self.others.iter().any(|(_, result)| result.listed.contains(ours.number))
            {
                self.accrued_fees.count(ours.kind.signed_fee(ours.fee()));
                match self.findings.all.len() {
                    stored if stored <= self.capacity() => self.findings.add(
                        &(Key::Entry(ours.number), 0_u64),
                        FoundDifference::ours(ours.kind, ours.side(), ours.id()),
                    ),
                    _ => self.findings.count(Class::OursOnly, ours.amount),
                }
            }
        }
        let select = |predicate: &dyn Fn(&OurEntry) -> bool| {
            EntrySet::of_ascending(self.ours.entries.iter().filter(|ours| predicate(ours)).map(|ours| ours.number))
        };
        let is_repeated = |ours: &OurEntry| repeated.binary_search(&ours.number).is_ok();
        MatchResult {
            earlier_days: today.0 - first.0,
            own: select(&is_own),
            listed: select(&|ours| ours.matched || is_own(ours) && !ours.is_expected()),
            depends: select(&|ours| {
                expired.contains(&ours.day()) || ours.day() != today && (ours.matched || is_repeated(ours))
            }),
            from_other_days: taken_by_day.into_iter().collect(),
            deferred: deferred.into_iter().collect(),
            expires,
            ..MatchResult::default()
        }
    }

    /// Returns the ids in file lines that have no clearing entry. Call it after the last line.
    #[must_use]
    pub fn unmatched_ids(&self) -> Vec<ColdRef> {
        let named = self.unmatched.0.iter().filter_map(|(key, sides)| {
            let (Key::Unmatched(kind, ..), Some(side)) = (key, sides.first()) else { return None };
            if kind.is_dispute_or_charge() {
                return Some(originals::candidates(self.state, self.run, side));
            }
            let (id, serial, _) = unmatched::referenced_by(self.run, *kind, side);
            Some(vec![id.map(ColdRef::Id).or(serial.map(ColdRef::Serial))?])
        });
        named.flatten().take(2 * DIFFERENCES_MAX).collect()
    }

    /// Switches to a copy of the state in which the cold rows of [`Self::unmatched_ids`] are loaded.
    #[must_use]
    pub fn with_state(self, state: &'a State) -> Self {
        Self { state, ..self }
    }

    /// Removes the money from the lines that may belong to lost entries. The ledger includes those entries and their
    /// fees, so posting the lines would count them twice.
    fn discount_lost_entries(&mut self) {
        for finding in &mut self.findings.all {
            let Finding::Differs(found) = finding else { continue };
            if matches!(found.class, Class::TheirsOnly | Class::UnknownOrder | Class::RepeatedLine) {
                found.fen = Money::ZERO;
                if let Some(plan) = &self.terms.channel_fees
                    && let Some(side) = found.theirs.as_ref().filter(|side| side.is_done())
                    && let Some(kind) = ClearingKind::from_name(&side.kind)
                {
                    self.accrued_fees.count(kind.signed_fee(plan.fee(kind, side.amount)));
                }
            }
        }
    }

    /// Returns the number of lines that suggest a wrong file or layout, because they would move transactions' money.
    fn suspicious_lines(&self) -> u64 {
        let with_money = self.findings.all.iter().filter(|finding| {
            matches!(finding, Finding::Differs(found) if found.fen != Money::ZERO
                && !matches!(found.class, Class::OursOnly | Class::FeeDiffers | Class::Chargeback | Class::Matched))
        });
        // An unreadable line moves money only by hiding an entry of ours, which would become `ours_only`.
        let lines = |class: Class| self.findings.counts[class as usize].lines;
        let hidden = if self.run.counterparty.is_custody() { u64::MAX } else { lines(Class::Waiting) };
        with_money.count() as u64 + lines(Class::Unreadable).min(hidden)
    }

    /// Returns `result` with the totals of the fees and of the amounts on which they are charged.
    fn with_fees(&self, result: MatchResult) -> MatchResult {
        let fees = self.fees.total();
        let accrued_fees = self.accrued_fees.total();
        let excess_fees = self.wrong_fees.excess();
        let (party, fee_plan) = (&self.run.counterparty, self.terms.channel_fees.clone());
        let follows_file = party.is_channel()
            && self.state.agreement_on(party, self.run.day).is_some()
            && (fee_plan.is_none() || self.terms.authority == Authority::Theirs);
        let added_fees = if follows_file { fees - accrued_fees - excess_fees } else { Money::ZERO };
        let (sales, returns) = (self.sales.total(), self.returns.total());
        MatchResult { sales, returns, fees, accrued_fees, excess_fees, added_fees, fee_plan, ..result }
    }

    /// Returns the result as commands, which must be proposed in order.
    #[must_use]
    pub fn finish(mut self) -> Vec<RecordMatch> {
        self.store_attempts();
        let state = self.state;
        let run = self.run;
        let capacity = self.capacity();
        let (mut halves, mut doubts) = (Halves::new(), BTreeSet::new());
        let unmatched = std::mem::take(&mut self.unmatched.0);
        let repeated: Vec<u64> = unmatched
            .keys()
            .filter_map(|key| if let Key::Entry(number) = key { Some(*number) } else { None })
            .collect();
        for (key, sides) in unmatched {
            self.classify(&key, sides, &mut halves, &mut doubts);
        }
        let repeats_disputes = disputes::mark_repeats(state, run, &mut self.findings);
        if run.counterparty.has_chargebacks() {
            disputes::count_fees(self.terms.channel_fees.as_ref(), &mut self.findings, &mut self.fees);
        }
        let orders: Vec<_> =
            self.findings.all.iter().filter_map(|found| originals::pruned_order(state, found)).collect();
        self.findings.all.extend(orders);
        if let Some(combined) = self.wrong_fees.combined(&run.counterparty) {
            self.findings.all.retain(|finding| {
                !matches!(finding, Finding::Differs(found) if found.class == Class::FeeDiffers && found.ours.is_some())
            });
            self.findings.store(&Key::WrongFees, combined);
        }
        if self.is_incomplete {
            self.discount_lost_entries();
        }
        unmatched::pair_halves(state, run, halves, &mut self.findings);
        let disputes_only = run.file().is_none();
        let first = coverage::first_day(state, run, self.gap_start, &self.ours.entries);
        if !disputes_only {
            unmatched::resolve_unlisted_doubts(
                state,
                run,
                first,
                self.terms.files_to_wait(),
                &doubts,
                &mut self.findings,
            );
        }
        if run.counterparty.is_custody() {
            custody::match_entries(state, run, std::mem::take(&mut self.entries), &mut self.findings);
        }
        let ours = if disputes_only { MatchResult::default() } else { self.classify_ours(first, &repeated) };
        let (ours, differing) = (self.with_fees(ours), self.suspicious_lines());
        if self.tolerated != Money::ZERO && self.terms.parks() {
            let fen = self.tolerated;
            let rest = FoundDifference { key: 0, class: Class::Matched, ours: None, theirs: None, fen, about: None };
            self.findings.store(&Key::Tolerated, rest);
        }
        let is_blocked = run.counterparty.is_custody() && !custody::is_postable(run, &self.findings);
        let Findings { counts, mut all, mut open_calls, halves } = self.findings;
        let counts: Vec<_> = Class::ALL.iter().copied().zip(counts).filter(|(_, count)| count.lines > 0).collect();
        open_calls.truncate(LISTED_MAX);
        let mut result = MatchResult { halves, open_calls, disputes: disputes::digest(&all), repeats_disputes, ..ours };
        let mut encoded = Vec::new();
        encode_onto(&result, &mut encoded);
        let flooded = differing > DIFFERING_ALWAYS
            && differing * 1_000_000 > u64::from(self.terms.differences_max_ppm) * self.theirs
            || is_blocked
            || self.unmatched.1.max(all.len()) > capacity
            || encoded.len() > RESULT_BYTES_MAX;
        if flooded {
            all.retain(|finding| matches!(finding, Finding::Differs(found) if found.class != Class::OursOnly));
            all.truncate(LISTED_MAX);
            result = MatchResult::default();
        }
        (result.counts, result.flooded, result.day_was_open) = (counts, flooded, run.day >= state.open_day());
        (result.incomplete, result.disputes_only) = (self.is_incomplete, disputes_only);
        result.no_agreement =
            !run.counterparty.is_custody() && state.agreement_on(&run.counterparty, run.day).is_none();
        in_parts(state, run, all, result)
    }
}

/// Adds findings for the run's differences that have disappeared, and splits the result into commands.
fn in_parts(state: &State, run: &Run, mut all: Vec<Finding>, result: MatchResult) -> Vec<RecordMatch> {
    let keys: BTreeSet<u128> = all
        .iter()
        .filter_map(|finding| if let Finding::Differs(found) = finding { Some(found.key) } else { None })
        .collect();
    let gone = state.differences_of(run.id).filter(|row| row.class != Class::InDoubt && !keys.contains(&row.key));
    all.extend(gone.filter(|row| state.statement_entry(row.id).is_none()).map(|row| Finding::Gone(row.id)));
    let mut digest = ContentDigest::default();
    digest.feed(&(&all, &result));
    let digest = digest.finish();
    let flooded = result.flooded;
    let mut all = all.into_iter();
    let part =
        |part, findings, result| RecordMatch { run: run.id, pass: run.pass, digest, part, flooded, findings, result };
    let mut parts = Vec::new();
    while all.len() > 0 {
        let mut weight = 0;
        let fitting = all.as_slice().iter().take_while(|finding| {
            weight += if let Finding::Withdrawn(_, allocations) = finding { 1 + *allocations as usize } else { 1 };
            weight <= PART_FINDINGS
        });
        let count = fitting.count().max(1);
        parts.push(part(parts.len() as u32, all.by_ref().take(count).collect(), None));
    }
    parts.push(part(parts.len() as u32, Vec::new(), Some(result)));
    parts
}
