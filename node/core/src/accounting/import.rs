//! Atomic import of a counterparty's reconciliation file (accounting 3.4).
//!
//! ```text
//!  written locally ─▶ fully parsed ─▶ stored ─▶ replicated to a majority ─▶ ImportFile
//! ```

use std::collections::BTreeMap;

use mpss_cluster::blobs::{BlobError, StagedBlob};
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::ClearingKind;
use mpss_domain::accounting::reconciliation::{Class, DISPUTES_SUFFIX, FileScope, ImportedFile};
use mpss_domain::alarms::AlarmCode;
use mpss_domain::base::ids::LayoutName;
use mpss_domain::command::ImportFile;
use mpss_domain::{BusinessDay, Command, LogTime, Money, Refusal, Reply, State};
use mpss_formats::{CheckReport, Fault, FileExpectations, FileLimits, Layout, ReadError};

use crate::caller::CallerRequest;
use crate::context::Context;
use crate::request_error::{RequestError, accepted};

/// Maximum number of days before its own that a statement covers.
const STATEMENT_DAYS_MAX: u32 = 366;

/// The metadata that the sender declares for a file.
#[derive(Debug, Clone)]
pub struct FileMetadata {
    /// The counterparty that the file belongs to.
    pub counterparty: Counterparty,
    /// The business day that the file covers.
    pub day: BusinessDay,
    /// The file's layout. `None` selects that of a recognized custody statement, the agreement's, or the canonical one.
    pub layout: Option<LayoutName>,
}

/// An error importing a file or a receipt.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// Refused because of the content at this position.
    #[error("{}: {}", .0.code(), .1)]
    At(Refusal, Fault),
    /// Any other error.
    #[error(transparent)]
    Request(#[from] RequestError),
}

impl From<ReadError> for ImportError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Incomplete(fault) => Self::At(Refusal::FileIncomplete, fault),
            ReadError::Mismatch(fault) => Self::At(Refusal::FileMismatch, fault),
            ReadError::Io(error) => RequestError::Unavailable(format!("the file cannot be read here: {error}")).into(),
        }
    }
}

/// Converts a blob store error for the caller. A disk error also raises an alarm, which the next successful import
/// clears.
pub fn not_stored(context: &Context, error: &BlobError) -> RequestError {
    match error {
        BlobError::TooLarge { .. } => {
            return RequestError::Malformed { code: "too_large", field: "", detail: error.to_string() };
        }
        BlobError::DiskFull | BlobError::Disk(_) => {
            context.alarms.report_part(AlarmCode::DiskFailed, "new blobs", [error.to_string()]);
        }
        _ => {}
    }
    RequestError::Unavailable(error.to_string())
}

/// Returns the given version of a layout. Version 0 is the built-in one, each of which can also read dispute files.
pub(super) fn layout_of(state: &State, name: LayoutName, version: u32) -> Option<Layout> {
    match version.checked_sub(1) {
        Some(index) => Layout::parse(state.layout_versions(name).get(index as usize)?).ok(),
        None => {
            let name = name.to_string();
            Layout::built_in(&name).or_else(|| Layout::built_in(name.strip_suffix(DISPUTES_SUFFIX)?))
        }
    }
}

/// Returns what a file must match. Import and matching must read the same part of it.
pub(super) fn expectations<'a>(counterparty: &'a str, day: BusinessDay, scope: &'a FileScope) -> FileExpectations<'a> {
    let account = Some(scope.account.as_str()).filter(|account| !account.is_empty());
    FileExpectations { account, after_day: scope.after_day, ..FileExpectations::new(counterparty, day) }
}

/// An import that has passed all validation that is possible before the file is received.
#[derive(Debug, Clone)]
pub struct PendingImport {
    metadata: FileMetadata,
    layout: Layout,
    version: (LayoutName, u32),
    scope: FileScope,
    /// Closing balance of the previous statement.
    last_closing: Option<Money>,
    limits: FileLimits,
}

impl PendingImport {
    /// Validates `metadata` against the state.
    ///
    /// # Errors
    /// [`Refusal::UpgradeInProgress`], [`Refusal::SpNotFound`], [`Refusal::FileMismatch`] for a counterparty that sends
    /// no files, [`Refusal::LayoutUnknown`]; any error of a linearizable read.
    pub async fn of(context: &Context, metadata: FileMetadata) -> Result<Self, RequestError> {
        let limits = FileLimits { file_bytes_max: context.settings.accounting.file_bytes_max, ..FileLimits::default() };
        let validate = |state: &State| {
            let FileMetadata { counterparty, day, .. } = &metadata;
            state.check_counterparty(counterparty)?;
            counterparty.account().ok_or(Refusal::FileMismatch)?;
            let agreed = || state.agreement_on(counterparty, *day).map(|terms| terms.layout);
            let name =
                metadata.layout.or_else(agreed).or_else(|| "canonical".parse().ok()).ok_or(Refusal::LayoutUnknown)?;
            let version = state.layout_versions(name).len() as u32;
            let layout = layout_of(state, name, version).ok_or(Refusal::LayoutUnknown)?;
            let account = match state.accounting_policy().custody_account_of(counterparty) {
                Some(account) => account.number.clone(),
                None if counterparty.is_custody() => String::new(),
                None => state.terms_on(counterparty, *day).merchant_number.clone(),
            };
            let (after_day, last_closing) = state.statement_before(counterparty, *day).unzip();
            Ok(Self {
                metadata,
                layout,
                version: (name, version),
                scope: FileScope { account, after_day, ..FileScope::default() },
                last_closing,
                limits,
            })
        };
        context.replica.read_linearizable(validate).await?.map_err(RequestError::refused)
    }

    /// Runs `read` on the file, on a low-priority thread.
    async fn read<R: Send + 'static>(
        &self,
        context: &Context,
        blob: &StagedBlob,
        read: fn(&Layout, mpss_cluster::blobs::BlobReader, &FileExpectations<'_>, FileLimits) -> Result<R, ReadError>,
    ) -> Result<R, ImportError> {
        let (Self { metadata, layout, scope, limits, .. }, reader) = (self.clone(), blob.reader());
        let work = context.env.spawner.long_work("reading a file", move || {
            let counterparty = metadata.counterparty.to_string();
            read(&layout, reader, &expectations(&counterparty, metadata.day, &scope), limits)
        });
        let mut result = work.await.ok_or_else(|| RequestError::Unavailable("the node is shutting down".to_owned()))?;
        // A fault in the first line usually means that the file has another format.
        if let Err(ReadError::Incomplete(Fault { line: 1, reason, .. })) = &mut result {
            *reason = format!("{reason} (read with layout={})", self.version.0);
        }
        Ok(result?)
    }

    /// Switches to the layout of a custody statement's format, unless the sender has named one.
    async fn recognize(&mut self, context: &Context, blob: &StagedBlob) -> Result<(), ImportError> {
        if self.metadata.layout.is_some() || !self.metadata.counterparty.is_custody() {
            return Ok(());
        }
        let read = self.read(context, blob, |layout, file, _, limits| {
            mpss_formats::statement_layout(layout, file, limits).map_err(ReadError::Io)
        });
        let Some(name) = read.await? else { return Ok(()) };
        let found = context.replica.read(|state| {
            let name = name.parse::<LayoutName>().ok()?;
            let version = state.layout_versions(name).len() as u32;
            Some((layout_of(state, name, version)?, (name, version)))
        });
        (self.layout, self.version) = found.ok_or_else(|| RequestError::refused(Refusal::LayoutUnknown))?;
        Ok(())
    }

    /// Parses the file as a dry run, without storing anything.
    ///
    /// # Errors
    /// Fails if this node cannot read the file.
    pub async fn check(mut self, context: &Context, blob: StagedBlob) -> Result<CheckReport, ImportError> {
        self.recognize(context, &blob).await?;
        let read = self.read(context, &blob, |layout, file, expected, limits| {
            mpss_formats::check(layout, file, expected, limits).map_err(ReadError::Io)
        });
        let mut report = read.await?;
        let party = &self.metadata.counterparty;
        if report.refusal.is_none() && (party.has_chargebacks() || party.is_custody() && !self.scope.account.is_empty())
        {
            report.refusal = match self.describe(context, &blob).await {
                Ok(_) => None,
                Err(ImportError::At(Refusal::FileMismatch, fault)) => Some(ReadError::Mismatch(fault)),
                Err(ImportError::At(_, fault)) => Some(ReadError::Incomplete(fault)),
                Err(error) => return Err(error),
            };
        }
        Ok(report)
    }

    /// Returns `true` if a file without transactions cannot be the day's transaction file. By naming the layout, the
    /// sender confirms that it is, unless it would replace matched lines.
    fn expects_transactions(&self, state: &State) -> bool {
        let FileMetadata { counterparty, day, layout } = &self.metadata;
        let has = |day: BusinessDay, class: Class| {
            let counts = state.run_of(counterparty, day).map(|run| state.run_counts(run)).unwrap_or_default();
            counts.iter().any(|(known, count)| *known == class && count.lines > 0)
        };
        let has_entries = state.unsettled(counterparty).any(|(known, _)| known == *day)
            || has(BusinessDay(day.0.saturating_sub(1)), Class::Waiting);
        let has_file = state.run_of(counterparty, *day).and_then(|run| run.file()).is_some_and(|file| file.lines > 0);
        has(*day, Class::Matched) || layout.is_none() && (has_entries || has_file)
    }

    /// Reads the whole file, and checks that it fits among the others.
    async fn describe(&self, context: &Context, blob: &StagedBlob) -> Result<ImportedFile, ImportError> {
        let (counterparty, day) = (&self.metadata.counterparty, self.metadata.day);
        if counterparty.is_custody() && self.scope.account.is_empty() {
            return Err(RequestError::refused(Refusal::CustodyAccountMissing).into());
        }
        let read = self.read(context, blob, |layout, file, expected, limits| {
            let mut moved = BTreeMap::<BusinessDay, i64>::new();
            let mut dispute_lines = 0_u64;
            let earliest = BusinessDay(expected.day.0.saturating_sub(STATEMENT_DAYS_MAX));
            let summary = mpss_formats::read(layout, file, expected, limits, |line| {
                *moved.entry(line.day.clamp(earliest, expected.day)).or_default() += line.movement_fen();
                dispute_lines +=
                    u64::from(ClearingKind::from_name(line.kind).is_some_and(ClearingKind::is_dispute_or_charge));
            })?;
            Ok((summary, moved, dispute_lines))
        });
        let (summary, moved, dispute_lines) = read.await?;
        let mut file = ImportedFile {
            sha256: blob.id(),
            layout: self.version.0,
            layout_version: self.version.1,
            lines: summary.lines,
            sum: Money::fen(summary.sum_fen.cast_signed()),
            balances: summary.opening_fen.map(Money::fen).zip(summary.closing_fen.map(Money::fen)),
            scope: self.scope.clone(),
        };
        let has_only_disputes = counterparty.has_chargebacks() && dispute_lines > 0 && dispute_lines >= file.lines;
        if has_only_disputes
            && !file.is_dispute_file()
            && context.replica.read(|state| self.expects_transactions(state))
        {
            let reason = format!("the file has only disputes; upload it with layout={}{DISPUTES_SUFFIX}", file.layout);
            return Err(ImportError::At(Refusal::FileMismatch, Fault { line: 0, column: "kind".to_owned(), reason }));
        }
        if !counterparty.is_custody() {
            return Ok(file);
        }
        let refused =
            |refusal, reason| ImportError::At(refusal, Fault { line: 0, column: "opening".to_owned(), reason });
        let Some((mut balance, _)) = file.balances else {
            return Err(refused(
                Refusal::FileIncomplete,
                "a statement needs an opening and a closing balance".to_owned(),
            ));
        };
        let mut days = self.read(context, blob, mpss_formats::statement_days).await?;
        days.retain(|one| one.day.0 + STATEMENT_DAYS_MAX >= day.0);
        let (skipped, taken) = days.split_at(days.partition_point(|one| Some(one.day) <= self.scope.after_day));
        file.scope.days = taken.to_vec();
        if let Some(other) = context.replica.read(|state| state.contradicted_statement(counterparty, &file, skipped)) {
            let reason = format!(
                "it differs from the imported statement of {other}; if it is a correction, import it for that day first"
            );
            return Err(refused(Refusal::FileMismatch, reason));
        }
        let first_entry = moved.keys().next().copied().unwrap_or(day);
        file.scope.first_day = Some(match summary.opening_day {
            Some(opened) if self.last_closing == Some(balance) && !self.layout.is_mt940() => opened,
            // The date may be that of the previous statement, which is usual in MT940.
            Some(opened) => first_entry.clamp(opened, opened.next()),
            None => first_entry,
        });
        for (day, fen) in moved {
            balance += Money::fen(fen);
            file.scope.closings.push((day, balance));
        }
        match context.replica.read(|state| state.statement_fault(counterparty, day, &file)) {
            Some((refusal, reason)) => Err(refused(refusal, reason)),
            None => Ok(file),
        }
    }

    /// Imports the file. The reply's outcome is [`mpss_domain::Outcome::FileImported`].
    ///
    /// # Errors
    /// [`Refusal::FileIncomplete`] and [`Refusal::FileMismatch`] with the position; [`Refusal::DayOpen`] for a future
    /// day; [`Refusal::CustodyAccountMissing`]. Nothing is stored in these cases.
    pub async fn import(
        mut self,
        context: &Context,
        request: &CallerRequest,
        blob: StagedBlob,
    ) -> Result<Reply, ImportError> {
        self.recognize(context, &blob).await?;
        let sha256 = blob.id();
        let (known, now) = context.replica.read(|state| {
            let files =
                state.run_of(&self.metadata.counterparty, self.metadata.day).into_iter().flat_map(|run| &run.files);
            let is_same =
                |file: &&ImportedFile| file.sha256 == sha256 && (file.layout, file.layout_version) == self.version;
            (files.map(|(file, ..)| file).find(is_same).cloned(), state.now())
        });
        let file = if let Some(known) = known { known } else { self.describe(context, &blob).await? };
        let FileMetadata { counterparty, day, .. } = self.metadata;
        if day > now.max(LogTime(context.env.clock.wall_ms())).business_day() {
            return Err(RequestError::refused(Refusal::DayOpen).into());
        }
        blob.keep().await.map_err(|error| not_stored(context, &error))?;
        context.alarms.report_part(AlarmCode::DiskFailed, "new blobs", None);
        context.replica.blobs().replicate(sha256).await.map_err(|error| not_stored(context, &error))?;
        let command = Command::ImportFile(Box::new(ImportFile { counterparty, day, file }));
        Ok(accepted(context.propose(request, command).await?)?)
    }
}
