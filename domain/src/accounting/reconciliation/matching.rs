//! Matching (accounting 3.5): a pure function of the state, our lines and their file. It runs outside `apply`, at the leader;
//! the result depends neither on the order of their lines nor on who computes it.
//!
//! ```text
//!  Matcher::new ─▶ our_line … ─▶ their_line … ─▶ finish ─▶ RecordMatch, part by part
//! ```

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde::Serialize;

use crate::accounting::balancing::{Side, Verdict};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::lines::{ClearingLine, LineKind};
use crate::accounting::reconciliation::line_set::LineSet;
use crate::accounting::reconciliation::our_lines::{OurLines, Ours};
use crate::accounting::reconciliation::record::RecordMatch;
use crate::accounting::reconciliation::strangers::{Halves, Stranger};
use crate::accounting::reconciliation::their_line::{Finding, Findings, Found, TheirLine, bare};
use crate::accounting::reconciliation::{Class, Count, MatchResult, Run, custody, strangers};
use crate::accounting::terms::Agreement;
use crate::base::digest::ContentDigest;
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};
use crate::cold::Name;
use crate::state::State;

/// So many of a file's lines may always differ.
const DIFFERING_ALWAYS: u64 = 100;
/// Most differences of one run, whatever the agreement says.
const DIFFERENCES_MAX: usize = 100_000;
/// Differences that are shown of a run that has too many.
const SHOWN_MAX: usize = 1_000;
/// Most ranges of line numbers in a result, which has to fit into one command.
const RANGES_MAX: usize = 40_000;
/// Findings in one command: each has up to 2 KiB of their words, and a few journal records.
const PART_FINDINGS: usize = 400;

/// What lines of theirs are grouped by, to find those that repeat.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
enum Key {
    /// The number of our line.
    Line(u64),
    /// Kind, our id, and their id when there is none of ours.
    Stranger(LineKind, String, String),
    /// Kind and both ids as they stand.
    Unreadable(String, String, String),
    /// All amounts that differ within the tolerance, together.
    Tolerated,
}

/// One run being matched.
#[derive(Debug)]
pub struct Matcher<'a> {
    state: &'a State,
    run: &'a Run,
    terms: Cow<'a, Agreement>,
    /// The counterparty's other runs whose results count.
    others: Vec<(BusinessDay, &'a MatchResult)>,
    ours: OurLines,
    /// Number of their lines so far.
    theirs: u64,
    fees: i128,
    /// What their lines have more than ours within the tolerance, in the direction of trade.
    tolerated: Money,
    /// Their lines that are not plainly matched, and how many these are.
    odd: (BTreeMap<Key, Vec<Side>>, usize),
    /// Of a custody statement, all entries.
    entries: Vec<(LineKind, Side)>,
    findings: Findings,
}

impl<'a> Matcher<'a> {
    /// Begins with the run as it stands in `state`.
    #[must_use]
    pub fn new(state: &'a State, run: &'a Run) -> Self {
        let others = state.runs_of(&run.counterparty).filter(|other| other.id != run.id);
        Self {
            state,
            run,
            terms: state.terms_on(&run.counterparty, run.day),
            others: others.filter_map(|other| Some((other.day, other.trusted()?))).collect(),
            ours: OurLines::default(),
            theirs: 0,
            fees: 0,
            tolerated: Money::ZERO,
            odd: (BTreeMap::new(), 0),
            entries: Vec::new(),
            findings: Findings::default(),
        }
    }

    /// The days whose lines are our side; `None` for a custody statement, whose side is in the state.
    #[must_use]
    pub fn days(&self) -> Option<RangeInclusive<BusinessDay>> {
        let first = BusinessDay(self.run.day.0.saturating_sub(self.terms.files_to_wait().max(1)));
        (self.run.counterparty != Counterparty::Custody).then_some(first..=self.run.day.next())
    }

    /// Lines of earlier days that belong to our side too: those that their own day's file has not named.
    #[must_use]
    pub fn earlier_lines(&self) -> LineSet {
        let first = self.days().map_or(BusinessDay(0), |days| *days.start());
        let earlier = self.others.iter().filter(|(day, _)| *day < first);
        LineSet::of_ranges(earlier.flat_map(|(_, result)| result.own.without(&result.named).ranges().to_vec()))
    }

    /// The next line of our side, with the log time of its record. They come in the order of their numbers, before theirs.
    pub fn our_line(&mut self, at: LogTime, line: &ClearingLine) {
        self.ours.add(at, line, &self.terms);
    }

    /// The next line of their file.
    pub fn their_line(&mut self, line: &TheirLine<'_>) {
        if self.theirs == 0 {
            self.ours.seal();
        }
        self.theirs += 1;
        let Some(kind) = line.readable_kind() else {
            let side = line.side();
            return self.keep(Key::Unreadable(side.kind.clone(), side.our_id.clone(), side.their_id.clone()), side);
        };
        if line.status == "done" {
            // Below the bound of a readable line.
            self.fees += i128::from(kind.signed(Money::fen(line.fee_fen as i64)).as_fen());
        }
        if self.run.counterparty == Counterparty::Custody && self.entries.len() < DIFFERENCES_MAX {
            return self.entries.push((kind, line.side()));
        }
        let Some(place) = self.ours.find(kind, line) else {
            let side = line.side();
            let their_id = if side.our_id.is_empty() { bare(&side.their_id) } else { "" };
            return self.keep(Key::Stranger(kind, bare(&side.our_id).to_owned(), their_id.to_owned()), side);
        };
        let ours = self.ours.lines[place];
        let is_equal = line.status == "done"
            && (line.amount_fen as i64, line.fee_fen as i64) == (ours.amount.as_fen(), ours.fee().as_fen());
        if is_equal && self.is_free(&ours) && ours.belongs_to(self.run.day) {
            self.ours.lines[place].seen = true;
            self.findings.count(Class::Matched, ours.amount);
        } else {
            self.keep(Key::Line(ours.number), line.side());
        }
    }

    /// Keeps a line for the end. Past the bound it is only counted: the run is flooded anyway.
    fn keep(&mut self, key: Key, side: Side) {
        self.odd.1 += 1;
        if self.odd.1 <= DIFFERENCES_MAX {
            return self.odd.0.entry(key).or_default().push(side);
        }
        let (kept, mut doubts) = (self.findings.all.len(), BTreeSet::new());
        self.judge(&key, vec![side], &mut Halves::new(), &mut doubts);
        self.findings.all.truncate(kept);
    }

    /// True when no line stands for ours yet. Of two files that name it, the one of its own day has it, else the earlier one.
    fn is_free(&self, ours: &Ours) -> bool {
        let has_it = |(day, result): &(BusinessDay, &MatchResult)| {
            (*day == ours.day() || *day < self.run.day) && result.named.contains(ours.number)
        };
        !ours.seen && (ours.day() == self.run.day || !self.others.iter().any(has_it))
    }

    /// Judges the lines with one key: the one that fits best stands for it, wherever it is in the file, and the others repeat it.
    fn judge(
        &mut self,
        key: &Key,
        mut sides: Vec<Side>,
        halves: &mut Halves,
        doubts: &mut BTreeSet<crate::base::ids::DifferenceId>,
    ) {
        let place = match key {
            Key::Line(number) => self.ours.lines.binary_search_by_key(number, |ours| ours.number).ok(),
            _ => None,
        };
        let ours = place.map(|place| self.ours.lines[place]);
        let apart = |side: &Side| ours.map(|ours| ((side.amount - ours.amount).abs(), (side.fee - ours.fee()).abs()));
        sides.sort_by_cached_key(|side| {
            (!side.is_done(), apart(side), side.amount, side.fee, side.time, side.their_id.clone(), side.line)
        });
        let is_free = ours.is_none_or(|ours| self.is_free(&ours));
        for (ordinal, side) in (u64::from(!is_free)..).zip(sides) {
            let found = match (key, ours) {
                (_, Some(ours)) if ordinal == 0 => self.compare(&ours, side),
                (_, Some(ours)) => {
                    Found { ours: Some(ours.side()), ..Found::theirs(Class::RepeatedLine, ours.kind, side, ours.id()) }
                }
                (Key::Stranger(kind, ..), None) if ordinal > 0 => Found::theirs(Class::RepeatedLine, *kind, side, None),
                (Key::Stranger(kind, ..), None) => match strangers::judge(self.state, self.run, *kind, &side) {
                    Stranger::Plain(class, about) => Found::theirs(class, *kind, side, about),
                    Stranger::Open(call) => {
                        self.findings.open_calls.push(call);
                        Found::theirs(Class::Waiting, *kind, side, None)
                    }
                    Stranger::Half(call, is_undoing)
                        if halves.get(&call).is_none_or(|known| known[usize::from(is_undoing)].is_none()) =>
                    {
                        halves.entry(call).or_default()[usize::from(is_undoing)] = Some(side);
                        continue;
                    }
                    Stranger::Doubt(row) if doubts.insert(row.id) => {
                        let is_equal = row.case.as_ref().is_some_and(|case| case.call.amount == side.amount);
                        self.findings.count(Class::InDoubt, side.amount);
                        let verdict = if is_equal { Verdict::Done } else { Verdict::Disputed };
                        self.findings.all.push(Finding::Doubt(row.id, verdict, Some(Box::new(side.clone()))));
                        if is_equal {
                            continue;
                        }
                        Found::theirs(Class::AmountDiffers, *kind, side, None)
                    }
                    Stranger::Half(..) | Stranger::Doubt(_) => Found::theirs(Class::RepeatedLine, *kind, side, None),
                },
                _ => Found {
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
        if let Some(place) = place.filter(|_| is_free) {
            self.ours.lines[place].seen = true;
        }
    }

    fn compare(&mut self, ours: &Ours, theirs: Side) -> Found {
        let more = theirs.done_amount() - ours.amount;
        if theirs.is_done() && more.abs() <= self.terms.tolerance {
            self.tolerated += ours.kind.signed(more);
        }
        let (class, more) = match () {
            () if !theirs.is_done() => (Class::StatusDiffers, more),
            () if more.abs() > self.terms.tolerance => (Class::AmountDiffers, more),
            () if theirs.fee != ours.fee() => (Class::FeeDiffers, Money::ZERO),
            () if !ours.belongs_to(self.run.day) => (Class::WrongDay, Money::ZERO),
            () => (Class::Matched, Money::ZERO),
        };
        Found {
            key: 0,
            class,
            ours: Some(ours.side()),
            theirs: Some(theirs),
            fen: ours.kind.signed(more),
            about: ours.id(),
        }
    }

    /// The days whose lines stop waiting with this file: their own and the next `wait_files` are all in, and this is the last.
    fn expiring(&self) -> Vec<BusinessDay> {
        let (today, wait) = (self.run.day, self.terms.files_to_wait());
        let is_in = |day: u32| day == today.0 || self.others.iter().any(|(known, _)| known.0 == day);
        // After `wait_files` was changed, the last file may have been matched without ending the wait.
        let is_left = |last: u32| {
            self.state.run_of(&self.run.counterparty, BusinessDay(last)).is_some_and(|run| !self.state.is_to_match(run))
        };
        let days = self.others.iter().map(|(day, _)| *day).chain([today]);
        days.filter(|day| {
            let last = day.0 + wait;
            today < self.state.open_day()
                && (last == today.0 || last < today.0 && is_left(last))
                && (day.0..=last).all(is_in)
                && !self.others.iter().any(|(_, result)| result.expires.contains(day))
        })
        .collect()
    }

    /// Judges our lines that the file does not name, and says which it does.
    fn judge_ours(&mut self, repeated: &[u64]) -> MatchResult {
        let (today, expires) = (self.run.day, self.expiring());
        let mut took = BTreeMap::<BusinessDay, Count>::new();
        for ours in self.ours.lines.iter().filter(|ours| ours.is_expected()) {
            if ours.seen && ours.day() != today {
                took.entry(ours.day()).or_default().add(ours.amount);
            }
            if !ours.seen && ours.day() == today {
                self.findings.count(Class::Waiting, ours.amount);
            }
            if !ours.seen
                && expires.contains(&ours.day())
                && !self.others.iter().any(|(_, result)| result.named.contains(ours.number))
            {
                match self.findings.all.len() {
                    ..=DIFFERENCES_MAX => self
                        .findings
                        .add(&(Key::Line(ours.number), 0_u64), Found::ours(ours.kind, ours.side(), ours.id())),
                    _ => self.findings.count(Class::OursOnly, ours.amount),
                }
            }
        }
        let those = |wanted: &dyn Fn(&Ours) -> bool| {
            LineSet::of_ascending(self.ours.lines.iter().filter(|ours| wanted(ours)).map(|ours| ours.number))
        };
        let is_repeated = |ours: &Ours| repeated.binary_search(&ours.number).is_ok();
        MatchResult {
            own: those(&|ours| ours.day() == today),
            named: those(&|ours| ours.seen || ours.day() == today && !ours.is_expected()),
            depends: those(&|ours| {
                expires.contains(&ours.day()) || ours.day() != today && (ours.seen || is_repeated(ours))
            }),
            took: took.into_iter().collect(),
            expires,
            ..MatchResult::default()
        }
    }

    /// What their lines name that we have no line of, once all are in.
    #[must_use]
    pub fn strangers(&self) -> Vec<Name> {
        let named = self.odd.0.iter().filter_map(|(key, sides)| {
            let (Key::Stranger(kind, ..), Some(side)) = (key, sides.first()) else { return None };
            let (id, serial, _) = strangers::named_by(self.run, *kind, side);
            id.map(Name::Id).or(serial.map(Name::Serial))
        });
        named.collect()
    }

    /// Goes on with a copy of its state that has the cold rows of [`Self::strangers`].
    #[must_use]
    pub fn seeing(self, state: &'a State) -> Self {
        Self { state, ..self }
    }

    /// The result as commands, to be proposed in their order.
    #[must_use]
    pub fn finish(mut self) -> Vec<RecordMatch> {
        let (state, run) = (self.state, self.run);
        let (mut halves, mut doubts) = (Halves::new(), BTreeSet::new());
        let odd = std::mem::take(&mut self.odd.0);
        let repeated: Vec<u64> =
            odd.keys().filter_map(|key| if let Key::Line(number) = key { Some(*number) } else { None }).collect();
        for (key, sides) in odd {
            self.judge(&key, sides, &mut halves, &mut doubts);
        }
        strangers::pair_halves(state, run, halves, &mut self.findings);
        strangers::judge_unnamed_doubts(state, run, self.terms.files_to_wait(), &doubts, &mut self.findings);
        if run.counterparty == Counterparty::Custody {
            custody::match_entries(state, run, std::mem::take(&mut self.entries), &mut self.findings);
        }
        let ours = self.judge_ours(&repeated);
        if self.tolerated != Money::ZERO && self.terms.parks() {
            let fen = self.tolerated;
            let rest = Found { key: 0, class: Class::Matched, ours: None, theirs: None, fen, about: None };
            self.findings.keep(&Key::Tolerated, rest);
        }
        let Findings { counts, mut all, mut open_calls, halves } = self.findings;
        let counts: Vec<_> = Class::ALL.iter().copied().zip(counts).filter(|(_, count)| count.lines > 0).collect();
        let differing: u64 = counts
            .iter()
            .filter(|(class, _)| class.differs() && *class != Class::OursOnly)
            .map(|(_, count)| count.lines)
            .sum();
        let flooded = differing > DIFFERING_ALWAYS
            && differing * 1_000_000 > u64::from(self.terms.differences_max_ppm) * self.theirs
            || self.odd.1.max(all.len()) > DIFFERENCES_MAX
            || ours.named.ranges().len() + ours.depends.ranges().len() + halves.len() > RANGES_MAX;
        open_calls.truncate(SHOWN_MAX);
        let fees = Money::fen(self.fees.clamp(-1 << 50, 1 << 50) as i64);
        let mut result = MatchResult { halves, open_calls, fees, ..ours };
        if flooded {
            all.retain(|finding| matches!(finding, Finding::Differs(found) if found.class != Class::OursOnly));
            all.truncate(SHOWN_MAX);
            result = MatchResult::default();
        }
        (result.counts, result.flooded, result.day_was_open) = (counts, flooded, run.day >= state.open_day());
        result.no_agreement = state.agreement_on(&run.counterparty, run.day).is_none();
        in_parts(state, run, all, result)
    }
}

/// Adds the run's differences that are gone, and cuts everything into commands.
fn in_parts(state: &State, run: &Run, mut all: Vec<Finding>, result: MatchResult) -> Vec<RecordMatch> {
    let keys: BTreeSet<u128> = all
        .iter()
        .filter_map(|finding| if let Finding::Differs(found) = finding { Some(found.key) } else { None })
        .collect();
    let gone = state.differences_of(run.id).filter(|row| row.class != Class::InDoubt && !keys.contains(&row.key));
    all.extend(gone.map(|row| Finding::Gone(row.id)));
    let mut digest = ContentDigest::default();
    digest.feed(&(&all, &result));
    let (digest, flooded, mut all) = (digest.finish(), result.flooded, all.into_iter());
    let part =
        |part, findings, result| RecordMatch { run: run.id, pass: run.pass, digest, part, flooded, findings, result };
    let mut parts = Vec::new();
    while all.len() > 0 {
        parts.push(part(parts.len() as u32, all.by_ref().take(PART_FINDINGS).collect(), None));
    }
    parts.push(part(parts.len() as u32, Vec::new(), Some(result)));
    parts
}
