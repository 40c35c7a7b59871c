//! `mpss data import --totals`: the figures of an approval request, computed offline from a checker's own copy of the files.

use std::collections::BTreeMap;

use mpss_domain::Money;
use mpss_domain::migration::import_name;
use mpss_formats::migration::{FileKind, Row};
use sha2::{Digest, Sha256};

use super::files::{Files, Progress};
use crate::{Failure, Printer};

/// The figures of one file.
#[derive(Default)]
struct Tally {
    sha256: Sha256,
    rows: u64,
    sum_fen: i64,
}

impl Tally {
    fn add(&mut self, file: FileKind, row: Row<'_>) -> Result<(), Failure> {
        self.rows += 1;
        for column in file.summed_columns().iter().filter(|column| !row.get(column).is_empty()) {
            let sum_fen = row.get(column).parse().ok().and_then(|fen| self.sum_fen.checked_add(fen));
            let invalid = || Failure::check(row.error(column, "invalid_amount", "a whole number of fen").to_string());
            self.sum_fen = sum_fen.ok_or_else(invalid)?;
        }
        Ok(())
    }
}

/// Prints the figures under the names that they have in the request.
///
/// # Errors
/// Fails if a file is malformed, or differs from the manifest.
pub(super) fn print(files: &Files, printer: &mut Printer) -> Result<(), Failure> {
    let tallies = read(files)?;
    let [ports, subscribers, accounts, sps] = &tallies;
    let mut figures = BTreeMap::from(
        [
            ("accounts", accounts.rows.to_string()),
            ("cut_off", cut_off(&files.manifest.cut_off)?),
            ("ports", ports.rows.to_string()),
            ("source", files.manifest.source.to_string()),
            ("sp_funds", Money::fen(sps.sum_fen).to_string()),
            ("sps", sps.rows.to_string()),
            ("subscribers", subscribers.rows.to_string()),
            ("wallets", Money::fen(accounts.sum_fen).to_string()),
        ]
        .map(|(name, value)| (name.to_owned(), value)),
    );
    for (file, entry) in files.manifest.listed() {
        let tally = &tallies[file as usize];
        let sha256 = tally.sha256.clone().finalize();
        if let Some(error) = entry.differences(file, &sha256, tally.rows, tally.sum_fen).first() {
            return Err(Failure::check(error.to_string()));
        }
        figures.insert(format!("sha256.{}", file.file_name()), hex::encode(sha256));
    }
    for (name, value) in &figures {
        printer.line(format!("{name:<22}  {value}"));
    }
    printer.record("totals", &figures);
    printer.conclude(format!("the request for these files is about {}", import_name(&files.sha256())));
    Ok(())
}

/// Returns the figures of each [`FileKind`].
fn read(files: &Files) -> Result<[Tally; 4], Failure> {
    let mut tallies: [Tally; 4] = Default::default();
    let mut pager = files.pager().map_err(|errors| Failure::check(errors[0].to_string()))?;
    let mut progress = Progress::new("reading", files);
    for index in 0_usize.. {
        let Some(page) = pager.next_page().map_err(|error| Failure::check(error.to_string()))? else { break };
        for (file, header) in pager.headers() {
            let part = &page.parts[file as usize];
            let tally = &mut tallies[file as usize];
            if index == 0 {
                tally.sha256.update(&part.header);
            }
            tally.sha256.update(&part.lines);
            let mut added = Ok(());
            header.read(part, |row| {
                if added.is_ok() {
                    added = row.map_err(|error| Failure::check(error.to_string())).and_then(|row| tally.add(file, row));
                }
            });
            added?;
        }
        progress.advance(&page);
    }
    Ok(tallies)
}

/// Returns the manifest's cut-off in UTC, as the request has it.
fn cut_off(text: &str) -> Result<String, Failure> {
    let time = text.parse::<jiff::Timestamp>().map_err(|error| Failure::usage(format!("cut_off: {error}")))?;
    Ok(format!("{time:.3}"))
}
