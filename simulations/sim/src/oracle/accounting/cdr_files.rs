//! Compares the CDR files in each node's directory with the journal (accounting 1.3, 1.5). Part of the property of
//! charging records.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use mpss_domain::accounting::cdrs::{Cdr, CdrKind};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, JournalRecord, ProvinceId};

use crate::country::Country;

/// The CDR directory on a node's disk.
const CDR_DIR: &str = "cdr";
/// Part of the name of a file that lacks lost records.
const INCOMPLETE: &str = ".incomplete";

/// The CDRs and files of one province, according to its journal.
#[derive(Default)]
pub(super) struct CdrFiles {
    records: Vec<(BusinessDay, Cdr)>,
    /// Day of each file, and the range of its records.
    files: Vec<(BusinessDay, Range<usize>)>,
}

/// Returns the file names that a collector sees on `machine`, as if all files were complete.
fn names_on(country: &Country, machine: &str) -> Vec<String> {
    let visible = country.device(machine).names(CDR_DIR).into_iter().filter(|name| !name.starts_with('.'));
    let mut names: Vec<String> = visible.map(|name| name.replace(INCOMPLETE, "")).collect();
    names.dedup();
    names
}

/// Returns the numbers of the records that a file marks as lost.
fn lost_in(text: &str) -> BTreeSet<u64> {
    let numbers = |line: &str| {
        let (first, last) = line.strip_prefix("L|")?.split_once('|')?;
        Some(first.parse::<u64>().ok()?..=last.parse::<u64>().ok()?)
    };
    text.lines().filter_map(numbers).flatten().collect()
}

/// Returns `true` if every node of a province has `files` files.
pub(super) fn are_written(country: &Country, province: ProvinceId, files: u64) -> bool {
    country.names_of(province).iter().all(|machine| names_on(country, machine).len() as u64 >= files)
}

fn digits(day: BusinessDay) -> String {
    day.to_string().replace('-', "")
}

impl CdrFiles {
    /// Processes the next journal record and returns a violation, if any.
    pub(super) fn follow(&mut self, record: &JournalRecord) -> Option<String> {
        match &record.body {
            JournalBody::Charged(cdr) => {
                self.records.push((record.at.business_day(), (**cdr).clone()));
                let due = self.records.len() as u64;
                (cdr.number != due).then(|| format!("expected record number {due}, found {}", cdr.number))
            }
            JournalBody::CdrFileClosed(file) => {
                let positions = self.files.last().map_or(0, |(_, positions)| positions.end)..self.records.len();
                let due = (self.files.len() as u64 + 1, positions.start as u64 + 1, positions.len() as u64);
                let is_one_day = self.records[positions.clone()].iter().all(|(day, _)| *day == file.day);
                self.files.push((file.day, positions));
                ((file.number, file.first, file.records) != due || !is_one_day).then(|| {
                    format!("expected a file of one day with number, first record and count {due:?}: {file:?}")
                })
            }
            _ => None,
        }
    }

    /// Compares the directories of a province's nodes with the journal and with each other.
    pub(super) fn compare(&self, country: &Country, province: ProvinceId) -> Vec<String> {
        let name =
            |(number, (day, _)): (u64, &(BusinessDay, _))| format!("CDR-{province}-{}-{number:010}.txt", digits(*day));
        let names: Vec<String> = (1..).zip(&self.files).map(name).collect();
        let number = |record: &JournalRecord| match &record.body {
            JournalBody::Charged(cdr) => Some(cdr.number),
            _ => None,
        };
        let excused: BTreeSet<u64> =
            country.oracles().expected(province, |data| data.excused().filter_map(number).collect());
        let (mut violations, mut first) = (Vec::new(), BTreeMap::new());
        for machine in country.names_of(province) {
            let found = names_on(country, &machine);
            if found != names {
                let odd = names.iter().chain(&found).find(|name| found.contains(name) != names.contains(name));
                violations.push(format!(
                    "{machine} has {} CDR files, the journal {}: {odd:?}",
                    found.len(),
                    names.len()
                ));
                continue;
            }
            let device = country.device(&machine);
            for name in device.names(CDR_DIR) {
                let complete_name = name.replace(INCOMPLETE, "");
                let Some(position) = names.iter().position(|known| *known == complete_name) else { continue };
                let text = String::from_utf8_lossy(&device.contents(CDR_DIR, &name)).into_owned();
                let lost = lost_in(&text);
                if lost.is_empty() != (name == complete_name) || !lost.is_subset(&excused) {
                    violations.push(format!("{machine}: {name} lacks the records {lost:?}; {excused:?} may be lost"));
                }
                if !lost.is_empty() {
                    country.tally().count("incomplete CDR files");
                }
                violations.extend(self.read(position, &text, &lost).map(|what| format!("{machine}: {name} {what}")));
                // A node may have written the file before a record was lost.
                let (other, expected) =
                    first.entry((position, lost)).or_insert_with(|| (machine.clone(), text.clone()));
                if text != *expected {
                    violations.push(format!("{machine}: {name} differs from the file on {other}"));
                }
            }
        }
        country.tally().add("CDR files compared", names.len() as u64);
        violations
    }

    /// Parses a file as billing would, and checks its billing fields, counts and sums.
    fn read(&self, position: usize, text: &str, lost: &BTreeSet<u64>) -> Option<String> {
        let (day, positions) = &self.files[position];
        let records: Vec<_> =
            self.records[positions.clone()].iter().filter(|(_, cdr)| !lost.contains(&cdr.number)).collect();
        let day = digits(*day);
        let takes = |cdr: &Cdr| {
            matches!(
                cdr.kind,
                CdrKind::Charge
                    | CdrKind::TransferOut
                    | CdrKind::PayOut
                    | CdrKind::CorrectionDebit
                    | CdrKind::SweptToUpp
            )
        };
        let sum = |is_debit| {
            records.iter().filter(|(_, cdr)| takes(cdr) == is_debit).map(|(_, cdr)| cdr.amount.as_fen()).sum::<i64>()
        };
        let count = records.len();
        let header = (
            &[0, 4, 5, 6, 7, 8][..],
            format!("H {} {day} {} {} {}", position + 1, positions.start + 1, positions.end, positions.len()),
        );
        let trailer = (&[0, 1, 2, 3][..], format!("T {count} {} {}", sum(true), sum(false)));
        let lines = records.iter().map(|(_, cdr)| {
            let (kind, fen) = (cdr.kind.name(), cdr.amount.as_fen());
            let payment = cdr.payment.map(|id| id.to_string()).unwrap_or_default();
            (&[0, 1, 2, 3, 6, 10, 13][..], format!("C {} {kind} {day} {} {fen} {payment}", cdr.number, cdr.msisdn))
        });
        let present = text.lines().filter(|line| lost.is_empty() || !line.starts_with("L|"));
        if present.clone().count() != count + 2 || !text.ends_with('\n') {
            return Some(format!("has {} lines for {count} records", text.lines().count()));
        }
        [header].into_iter().chain(lines).chain([trailer]).zip(present).find_map(|((wanted, expected), line)| {
            let fields: Vec<&str> = line.split('|').collect();
            let found: Vec<&str> = wanted.iter().filter_map(|position| fields.get(*position).copied()).collect();
            (found.join(" ") != expected).then(|| format!("contains {line}, expected {expected}"))
        })
    }
}
