//! A day is closed once (accounting 2, 6). The cut precedes everything else in the first entry after midnight. At the
//! end of the run each day has one certificate, and its positions equal the provinces' clearing entries and net to
//! zero.

use std::collections::BTreeMap;

use mpss_domain::accounting::cdrs::CloseReason;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{BusinessDay, JournalRecord, LedgerAccount, ProvinceId};

use super::record_sums::debit_of;
use super::{accounted, in_entry};
use crate::oracle::{FinalState, Observation, Property};
use crate::tally::Tally;

pub(super) struct Days {
    tally: Tally,
    provinces: BTreeMap<ProvinceId, DayHistory>,
    /// Sum of all provinces' positions for each day, in fen.
    nets: BTreeMap<BusinessDay, i128>,
}

/// The business days of one province, according to its journal.
#[derive(Default)]
struct DayHistory {
    open: BusinessDay,
    /// The oldest day without a certificate.
    uncertified: BusinessDay,
    /// Number of charging records in total, and before the open day.
    records: (u64, u64),
    /// Debt of each other province per day, in fen: its clearing entries minus the posted positions.
    owed: BTreeMap<(ProvinceId, BusinessDay), i128>,
}

impl Days {
    pub(super) const fn new(tally: Tally) -> Self {
        Self { tally, provinces: BTreeMap::new(), nets: BTreeMap::new() }
    }
}

impl DayHistory {
    fn follow(&mut self, index: u64, record: &JournalRecord) -> Option<String> {
        let today = record.at.business_day();
        match &record.body {
            JournalBody::DayCut(cut) => {
                let due = (self.open, index - 1, (self.records.1 + 1, self.records.0));
                (self.open, self.records.1) = (self.open.next(), self.records.0);
                return ((cut.day, cut.entries.1, cut.cdrs) != due || cut.day >= today)
                    .then(|| format!("expected a cut with day, last entry and records {due:?}, on {today}: {cut:?}"));
            }
            JournalBody::CdrFileClosed(file) if file.reason == CloseReason::DayCut && file.day == self.open => {
                return None;
            }
            JournalBody::Counted(batch) if batch.ledger.is_some() && batch.day == self.open => return None,
            JournalBody::DayTotalled(totals) if totals.day == self.open => return None,
            JournalBody::DayCertified(day, _) => {
                let due = std::mem::replace(&mut self.uncertified, day.next());
                if *day != due || *day >= self.open {
                    return Some(format!("{day} is certified, but the next day to certify after its cut is {due}"));
                }
            }
            JournalBody::Charged(_) => self.records.0 += 1,
            JournalBody::Cleared(line) => {
                if let Some((LedgerAccount::DueFrom(peer), debit)) = debit_of(line) {
                    *self.owed.entry((peer, line.day)).or_default() += debit;
                }
            }
            _ => {}
        }
        (today != self.open).then(|| format!("{} is not cut before {:?} of {today}", self.open, record.body))
    }
}

impl Property for Days {
    fn name(&self) -> &'static str {
        "a day is closed once"
    }

    fn clause(&self) -> &'static str {
        "accounting 2 and 6: the cut, positions and the certificate"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Some((province, entry)) = accounted(seen) else { return Vec::new() };
        let today = entry.state.now().business_day();
        let days = self.provinces.entry(province).or_insert_with(|| DayHistory {
            open: today,
            uncertified: today,
            ..DayHistory::default()
        });
        let mut violations: Vec<String> =
            entry.journal.iter().filter_map(|record| days.follow(entry.index, record)).collect();
        if days.open != today {
            violations.push(format!("the entry is dated {today} and leaves {} open", days.open));
        }
        for record in entry.journal {
            match &record.body {
                JournalBody::DayCertified(..) => self.tally.count("days certified"),
                JournalBody::Posted { reason: PostingReason::Positions(day), postings, .. } => {
                    for (account, debit) in postings {
                        let debit = i128::from(debit.as_fen());
                        match *account {
                            LedgerAccount::DueTo(peer) | LedgerAccount::DueFrom(peer) => {
                                *days.owed.entry((peer, *day)).or_default() += debit;
                            }
                            _ => *self.nets.entry(*day).or_default() += debit,
                        }
                    }
                }
                _ => {}
            }
        }
        in_entry(province, entry, violations)
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let nets = self.nets.iter().filter(|(_, net)| **net != 0);
        let mut violations: Vec<String> =
            nets.map(|(day, net)| format!("the positions of {day} sum to {net} fen")).collect();
        for (province, days) in &self.provinces {
            if days.uncertified != days.open {
                let status = |state: &mpss_domain::State| {
                    state.day(days.uncertified).map(|day| (day.status, day.report.clone()))
                };
                let status =
                    rest.country.leader(*province).and_then(|leader| rest.country.read(&leader, status)).flatten();
                violations.push(format!("{province}: {} is cut and not certified: {status:?}", days.uncertified));
                continue;
            }
            // The position of a late province is posted with a later day.
            let mut left = BTreeMap::<ProvinceId, i128>::new();
            for ((peer, _), owed) in days.owed.iter().filter(|((_, day), _)| *day < days.open) {
                *left.entry(*peer).or_default() += owed;
            }
            let left = left.into_iter().filter(|(_, owed)| *owed != 0);
            violations.extend(left.map(|(peer, owed)| {
                format!("{province}: positions leave {owed} fen of the clearing entries with {peer}")
            }));
        }
        violations
    }
}
