//! Atomic import of a counterparty's reconciliation file (accounting 3.4).
//!
//! ```text
//!  written locally ─▶ fully parsed ─▶ stored ─▶ replicated to a majority ─▶ TakeFile
//! ```

use mpss_cluster::papers::{Finished, PaperError};
use mpss_domain::accounting::reconciliation::TakenFile;
use mpss_domain::accounting::{AlarmCode, Counterparty};
use mpss_domain::base::ids::LayoutName;
use mpss_domain::command::TakeFile;
use mpss_domain::{BusinessDay, LogTime, Money, Refusal, Reply, State, Verb};
use mpss_formats::{Bounds, Checked, Expected, Fault, Layout, ReadError};

use super::alarms;
use crate::caller::CallerRequest;
use crate::context::Context;
use crate::request_error::{RequestError, accepted};

/// The metadata that the sender declares for a file.
#[derive(Debug, Clone)]
pub struct Offer {
    /// The counterparty that the file belongs to.
    pub counterparty: Counterparty,
    /// The business day that the file covers.
    pub day: BusinessDay,
    /// The file's layout. `None` selects the agreement's layout, or else the canonical one.
    pub layout: Option<LayoutName>,
}

/// An error importing a file or a receipt.
#[derive(Debug, thiserror::Error)]
pub enum TakeError {
    /// Refused because of the content at this position.
    #[error("{}: {}", .0.code(), .1)]
    At(Refusal, Fault),
    /// Any other error.
    #[error(transparent)]
    Request(#[from] RequestError),
}

impl From<ReadError> for TakeError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Incomplete(fault) => Self::At(Refusal::FileIncomplete, fault),
            ReadError::NotThisOne(fault) => Self::At(Refusal::FileNotThisOne, fault),
            ReadError::Io(error) => RequestError::Unavailable(format!("the file cannot be read here: {error}")).into(),
        }
    }
}

/// Converts a blob store error for the caller. A disk error also raises an alarm, which the next successful import
/// clears.
pub fn not_stored(context: &Context, error: &PaperError) -> RequestError {
    match error {
        PaperError::TooLarge { .. } => {
            return RequestError::Malformed { code: "too_large", field: "", what: error.to_string() };
        }
        PaperError::DiskFull | PaperError::Disk(_) => {
            alarms::hold(context, AlarmCode::DiskFailed, "new blobs", [error.to_string()]);
        }
        _ => {}
    }
    RequestError::Unavailable(error.to_string())
}

/// Returns the given version of a layout. Version 0 is the built-in one.
pub(super) fn layout_of(state: &State, name: LayoutName, version: u32) -> Option<Layout> {
    match version.checked_sub(1) {
        Some(index) => Layout::parse(state.layout_versions(name).get(index as usize)?).ok(),
        None => Layout::built_in(&name.to_string()),
    }
}

/// An import that has passed all validation that is possible before the file is received.
#[derive(Debug, Clone)]
pub struct Awaited {
    offer: Offer,
    layout: Layout,
    version: (LayoutName, u32),
    last_closing_fen: Option<i64>,
    bounds: Bounds,
}

impl Awaited {
    /// Validates `offer` against the state.
    ///
    /// # Errors
    /// [`Refusal::NotYet`], [`Refusal::SpNotFound`], [`Refusal::FileNotThisOne`] for a counterparty that sends no
    /// files, [`Refusal::LayoutUnknown`]; any error of a linearizable read.
    pub async fn of(context: &Context, offer: Offer) -> Result<Self, RequestError> {
        let bounds = Bounds { file_bytes_max: context.settings.accounting.file_bytes_max, ..Bounds::default() };
        let validate = |state: &State| {
            let Offer { counterparty, day, .. } = &offer;
            state.check_counterparty(counterparty)?;
            counterparty.account().ok_or(Refusal::FileNotThisOne)?;
            let agreed = || state.agreement_on(counterparty, *day).map(|terms| terms.layout);
            let name =
                offer.layout.or_else(agreed).or_else(|| "canonical".parse().ok()).ok_or(Refusal::LayoutUnknown)?;
            let version = state.layout_versions(name).len() as u32;
            let layout = layout_of(state, name, version).ok_or(Refusal::LayoutUnknown)?;
            let last_closing = state.custody_balance_before(*day).filter(|_| *counterparty == Counterparty::Custody);
            Ok(Self {
                offer,
                layout,
                version: (name, version),
                last_closing_fen: last_closing.map(Money::as_fen),
                bounds,
            })
        };
        context.replica.read_linearizable(validate).await?.map_err(RequestError::refused)
    }

    /// Runs `read` on the file, on a low-priority thread.
    async fn read<R: Send + 'static>(
        &self,
        context: &Context,
        blob: &Finished,
        read: fn(&Layout, mpss_cluster::papers::PaperReader, &Expected<'_>, Bounds) -> Result<R, ReadError>,
    ) -> Result<R, TakeError> {
        let (Self { offer, layout, last_closing_fen, bounds, .. }, reader) = (self.clone(), blob.reader());
        let work = context.seams.spawner.long_work("reading a file", move || {
            let expected = Expected { counterparty: &offer.counterparty.to_string(), day: offer.day, last_closing_fen };
            read(&layout, reader, &expected, bounds)
        });
        Ok(work.await.ok_or_else(|| RequestError::Unavailable("the node is shutting down".to_owned()))??)
    }

    /// Parses the file as a dry run, without storing anything.
    ///
    /// # Errors
    /// Fails if this node cannot read the file.
    pub async fn check(&self, context: &Context, blob: Finished) -> Result<Checked, TakeError> {
        self.read(context, &blob, |layout, file, expected, bounds| {
            mpss_formats::check(layout, file, expected, bounds).map_err(ReadError::Io)
        })
        .await
    }

    /// Imports the file. The reply's outcome is [`mpss_domain::Outcome::FileTaken`].
    ///
    /// # Errors
    /// [`Refusal::FileIncomplete`] and [`Refusal::FileNotThisOne`] with the position; [`Refusal::DayOpen`] for a future
    /// day. Nothing is stored in these cases.
    pub async fn take(self, context: &Context, request: &CallerRequest, blob: Finished) -> Result<Reply, TakeError> {
        let (sha256, (layout, layout_version)) = (blob.id(), self.version);
        let (known, now) = context.replica.read(|state| {
            let files = state.run_of(&self.offer.counterparty, self.offer.day).into_iter().flat_map(|run| &run.files);
            let is_same =
                |file: &&TakenFile| file.sha256 == sha256 && (file.layout, file.layout_version) == self.version;
            (files.map(|(file, ..)| file).find(is_same).cloned(), state.now())
        });
        let file = if let Some(known) = known {
            known
        } else {
            let read = self.read(context, &blob, |layout, file, expected, bounds| {
                mpss_formats::read(layout, file, expected, bounds, |_| ())
            });
            let summary = read.await?;
            let balances = summary.opening_fen.zip(summary.closing_fen);
            TakenFile {
                sha256,
                layout,
                layout_version,
                lines: summary.lines,
                sum: Money::fen(summary.sum_fen.cast_signed()),
                balances: balances.map(|(opening, closing)| (Money::fen(opening), Money::fen(closing))),
            }
        };
        let Offer { counterparty, day, .. } = self.offer;
        if day > now.max(LogTime(context.seams.clock.wall_ms())).business_day() {
            return Err(RequestError::refused(Refusal::DayOpen).into());
        }
        blob.keep().await.map_err(|error| not_stored(context, &error))?;
        alarms::hold(context, AlarmCode::DiskFailed, "new blobs", None);
        context.replica.papers().replicate(sha256).await.map_err(|error| not_stored(context, &error))?;
        let command = Verb::TakeFile(Box::new(TakeFile { counterparty, day, file }));
        Ok(accepted(context.propose(request, command).await?)?)
    }
}
