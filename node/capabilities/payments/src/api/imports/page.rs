//! The reading of a page: its rows, joined by number, and their errors and results.

use std::collections::BTreeMap;

use mpss_client::imports::ImportRowResult;
use mpss_domain::accounts::Tier;
use mpss_domain::migration::{
    Import, ImportPage, ImportTotals, ImportedAccount, ImportedSubscriber, PageCheck, SkipReason,
};
use mpss_domain::{AccountKind, BusinessDay, Money, Msisdn, State};
use mpss_formats::migration::{FileError, FileKind, Header, Manifest, Page};

use super::cells::{self, Cells};
use super::receipt::Tally;
use super::rows::{AccountRow, RowReader};

/// The contents of a page. Unless `errors` is empty, `rows` serves only to find more errors.
#[derive(Default)]
pub(super) struct Contents {
    pub(super) rows: ImportPage,
    pub(super) errors: Vec<FileError>,
    pub(super) tally: Tally,
    port_lines: Vec<u64>,
    sp_lines: Vec<u64>,
    origins: Vec<Origin>,
    /// The index of each subscriber in `rows`.
    numbers: BTreeMap<Msisdn, usize>,
}

/// The lines of one subscriber.
#[derive(Default)]
struct Origin {
    line: u64,
    account_lines: Vec<u64>,
    has_default: bool,
    has_invalid_account: bool,
    has_error: bool,
}

impl Contents {
    pub(super) fn read(reader: &RowReader, manifest: &Manifest, page: &Page) -> Self {
        let mut contents = Self::default();
        let mut errors = Vec::new();
        for (file, entry) in manifest.listed() {
            let part = &page.parts[file as usize];
            match Header::parse(file, entry, &part.header) {
                Ok(header) => {
                    errors.extend(header.wrong_encoding(part));
                    header.read(part, |row| {
                        contents.tally.rows[file as usize] += 1;
                        match row {
                            Ok(row) => contents.add(reader, file, &mut Cells::new(row, &mut errors)),
                            Err(error) => errors.push(error),
                        }
                    });
                }
                Err(found) => errors.extend(found),
            }
        }
        for (row, origin) in contents.rows.subscribers.iter_mut().zip(&contents.origins) {
            if row.accounts.is_empty() && !origin.has_invalid_account {
                let error = FileError::new(
                    FileKind::Subscribers,
                    origin.line,
                    "no_account",
                    "accounts.csv has no row with this number",
                );
                errors.push(error.in_column("msisdn"));
            }
            if origin.has_error || origin.has_invalid_account || row.accounts.is_empty() {
                reduce_to_number(row);
            }
        }
        Self { errors, ..contents }
    }

    fn add(&mut self, reader: &RowReader, file: FileKind, cells: &mut Cells<'_>) {
        // A row with another error still counts, so that it does not make the total wrong too.
        let amounts = file.summed_columns().iter().filter_map(|column| cells::fen(column, cells.row.get(column)).ok());
        let is_bounded = |amount: &Money| file == FileKind::Sps || amount.abs() <= Money::REQUEST_MAX;
        self.tally.sums_fen[file as usize] += amounts.filter(is_bounded).sum::<Money>().as_fen();
        let line = cells.row.line;
        match file {
            FileKind::Ported => {
                if let Some(port) = reader.port(cells) {
                    self.rows.ports.push(port);
                    self.port_lines.push(line);
                }
            }
            FileKind::Subscribers => {
                let Some(subscriber) = reader.subscriber(cells) else { return };
                if let Some(first) = self.numbers.get(&subscriber.msisdn) {
                    return cells.report("msisdn", "duplicate", format!("also in line {}", self.origins[*first].line));
                }
                self.numbers.insert(subscriber.msisdn, self.origins.len());
                self.origins.push(Origin { line, has_error: !cells.is_valid(), ..Origin::default() });
                self.rows.subscribers.push(subscriber);
            }
            FileKind::Accounts => {
                let account = reader.account(cells);
                self.add_account(account, cells);
            }
            FileKind::Sps => {
                if let Some(sp) = reader.sp(cells) {
                    self.rows.sps.push(sp);
                    self.sp_lines.push(line);
                }
            }
        }
    }

    fn add_account(&mut self, row: Option<AccountRow>, cells: &mut Cells<'_>) {
        let Some(msisdn) = cells.required("msisdn", cells::msisdn) else { return };
        let Some(&at) = self.numbers.get(&msisdn) else {
            return cells.report("msisdn", "unknown_subscriber", "subscribers.csv has no row with this number");
        };
        let owner = &mut self.rows.subscribers[at];
        let origin = &mut self.origins[at];
        if let Some(AccountRow { account, is_default }) = row {
            if owner.accounts.iter().any(|other| other.kind() == account.kind()) {
                cells.report("kind", "duplicate", "a subscriber has one account of each kind");
            }
            if is_default && origin.has_default {
                cells.report("is_default", "duplicate", "a subscriber has one default account");
            }
            if is_default || owner.accounts.is_empty() {
                owner.default_kind = account.kind();
            }
            origin.has_default |= is_default;
            origin.account_lines.push(cells.row.line);
            owner.accounts.push(account);
        }
        origin.has_invalid_account |= !cells.is_valid();
    }

    /// Adds an error for each row that the state does not allow, and returns the rows that are skipped without one.
    pub(super) fn compare_with_state(&mut self, found: &PageCheck) -> ImportTotals {
        let mut skipped = ImportTotals::default();
        for (reason, line) in found.ports.iter().zip(&self.port_lines) {
            if *reason == Some(SkipReason::SubscriberExists) {
                let detail = "the port would close a subscriber's accounts; use `mpss admin numbers port` for it";
                self.errors
                    .push(FileError::new(FileKind::Ported, *line, "subscriber_exists", detail).in_column("msisdn"));
            } else {
                skipped.ports += u64::from(reason.is_some());
            }
        }
        let subscribers = self.rows.subscribers.iter().zip(&self.origins).zip(&found.subscribers);
        let subscribers =
            subscribers.map(|((row, origin), reason)| (FileKind::Subscribers, origin.line, row.totals(), *reason));
        let sps = self.rows.sps.iter().zip(&self.sp_lines).zip(&found.sps);
        for (file, line, totals, reason) in
            subscribers.chain(sps.map(|((row, line), reason)| (FileKind::Sps, *line, row.totals(), *reason)))
        {
            match reason {
                None => {}
                Some(SkipReason::AlreadyImported) => skipped += totals,
                Some(reason) => {
                    let (column, detail) = explain(reason);
                    self.errors.push(FileError::new(file, line, reason.name(), detail).in_column(column));
                }
            }
        }
        skipped
    }

    /// Returns the result of each account and SP of a page that `import` has processed.
    pub(super) fn results(&self, state: &State, import: &Import) -> Vec<ImportRowResult> {
        let source = import.summary.source;
        let found = state.check_import_page(source, import.summary.cut_off, &self.rows);
        let result = |file: FileKind, line: u64, legacy_id: &str, is_applied: bool, reason: Option<SkipReason>| {
            ImportRowResult {
                file: file.file_name().to_owned(),
                line,
                legacy_id: legacy_id.to_owned(),
                // The reason may have gone since the page was processed.
                result: if is_applied { "applied" } else { reason.map_or("skipped", SkipReason::name) }.to_owned(),
                account_id: None,
                binding_id: None,
                sp_id: None,
            }
        };
        let mut results = Vec::new();
        for ((row, origin), reason) in self.rows.subscribers.iter().zip(&self.origins).zip(found.subscribers) {
            for (account, line) in row.accounts.iter().zip(&origin.account_lines) {
                let id = state.imported_account(source, &account.legacy_id);
                let is_applied = id.is_some_and(|id| import.has_created(id));
                let card = id.filter(|_| account.kind() == AccountKind::Bank);
                results.push(ImportRowResult {
                    account_id: id.map(Into::into),
                    binding_id: card.and_then(|id| state.binding_of(id)).map(Into::into),
                    ..result(FileKind::Accounts, *line, &account.legacy_id, is_applied, reason)
                });
            }
        }
        for ((row, line), reason) in self.rows.sps.iter().zip(&self.sp_lines).zip(found.sps) {
            let id = state.imported_sp(source, &row.legacy_id);
            let is_applied = id.is_some_and(|id| import.has_created(id));
            results.push(ImportRowResult {
                sp_id: id.map(Into::into),
                ..result(FileKind::Sps, *line, &row.legacy_id, is_applied, reason)
            });
        }
        results
    }
}

/// Replaces a subscriber who has an error with a valid one, so that the state still checks the number.
fn reduce_to_number(row: &mut ImportedSubscriber) {
    row.tier = Tier::Anonymous;
    row.identity = None;
    row.default_kind = AccountKind::StoredValue;
    row.accounts = vec![ImportedAccount {
        legacy_id: String::new(),
        funding: None,
        frozen_by: None,
        balance: Money::ZERO,
        cash: Money::ZERO,
        per_payment_limit: None,
        daily_limit: None,
        opened_on: BusinessDay(0),
    }];
}

/// Returns the column and the remedy.
const fn explain(reason: SkipReason) -> (&'static str, &'static str) {
    match reason {
        SkipReason::AlreadyImported | SkipReason::LegacyIdTaken => {
            ("msisdn", "an earlier import has one of its legacy ids, with another number, kind or set of accounts")
        }
        SkipReason::NotHome => ("msisdn", "the number plan does not give the number to this province"),
        SkipReason::ForeignOperator => ("msisdn", "another operator serves the number; add its port to ported.csv"),
        SkipReason::SubscriberExists => ("msisdn", "the number has a subscriber here; an import merges nothing"),
        SkipReason::LineChanged => ("msisdn", "the line has ended or changed its owner since the cut-off"),
        SkipReason::TierNotEarned => ("tier", "the policy allows this tier only with full_name and id_number"),
        SkipReason::TooManyNumbers => ("id_number", "the person has the most numbers that persons.numbers_max allows"),
        SkipReason::SpApplicationRequired => ("", "import SPs before the policy sets merchants.profile_required"),
        SkipReason::Invalid => ("", "the accounts of the subscriber need different legacy ids"),
    }
}
