//! Taking a counterparty's file (accounting 3.4): whole, or not at all.
//!
//! ```text
//!  on this disk ─▶ read to its end ─▶ kept ─▶ on a majority's disks ─▶ TakeFile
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

/// What a file is said to be.
#[derive(Debug, Clone)]
pub struct Offer {
    /// Whose it is.
    pub counterparty: Counterparty,
    /// Its day.
    pub day: BusinessDay,
    /// `None` for that of the agreement, else the canonical one.
    pub layout: Option<LayoutName>,
    /// Who sends it; may be empty.
    pub by: String,
}

/// Why a file or a receipt was not taken.
#[derive(Debug, thiserror::Error)]
pub enum TakeError {
    /// It is refused for what stands at this place.
    #[error("{}: {}", .0.code(), .1)]
    At(Refusal, Fault),
    /// Anything else.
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

/// What a failure to store a paper is to its sender. One of the disk raises the alarm, which the next file that is taken ends.
pub fn not_stored(context: &Context, error: &PaperError) -> RequestError {
    match error {
        PaperError::TooLarge { .. } => {
            return RequestError::Malformed { code: "too_large", field: "", what: error.to_string() };
        }
        PaperError::DiskFull | PaperError::Disk(_) => {
            alarms::hold(context, AlarmCode::DiskFailed, "new papers", [error.to_string()]);
        }
        _ => {}
    }
    RequestError::Unavailable(error.to_string())
}

/// A layout in this version; 0 is the one that comes with the program.
pub(super) fn layout_of(state: &State, name: LayoutName, version: u32) -> Option<Layout> {
    match version.checked_sub(1) {
        Some(place) => Layout::parse(state.layout_versions(name).get(place as usize)?).ok(),
        None => Layout::built_in(&name.to_string()),
    }
}

/// An offer with what the state says about it: all that can be refused before the file has come.
#[derive(Debug, Clone)]
pub struct Awaited {
    offer: Offer,
    layout: Layout,
    version: (LayoutName, u32),
    last_closing_fen: Option<i64>,
    bounds: Bounds,
}

impl Awaited {
    /// Looks at an offer.
    ///
    /// # Errors
    /// [`Refusal::NotYet`], [`Refusal::SpNotFound`], [`Refusal::FileNotThisOne`] for a counterparty that has no files,
    /// [`Refusal::LayoutUnknown`]; what a linearizable read gives.
    pub async fn of(context: &Context, offer: Offer) -> Result<Self, RequestError> {
        let bounds = Bounds { file_bytes_max: context.settings.accounting.file_bytes_max, ..Bounds::default() };
        let look = |state: &State| {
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
        context.replica.read_linearizable(look).await?.map_err(RequestError::refused)
    }

    /// Has the file read as long work, by `read`.
    async fn read<R: Send + 'static>(
        &self,
        context: &Context,
        paper: &Finished,
        read: fn(&Layout, mpss_cluster::papers::PaperReader, &Expected<'_>, Bounds) -> Result<R, ReadError>,
    ) -> Result<R, TakeError> {
        let (Self { offer, layout, last_closing_fen, bounds, .. }, reader) = (self.clone(), paper.reader());
        let work = context.seams.spawner.long_work("reading a file", move || {
            let expected = Expected { counterparty: &offer.counterparty.to_string(), day: offer.day, last_closing_fen };
            read(&layout, reader, &expected, bounds)
        });
        Ok(work.await.ok_or_else(|| RequestError::Unavailable("the node stops".to_owned()))??)
    }

    /// Says what would be read; nothing is kept.
    ///
    /// # Errors
    /// When this node can not read it.
    pub async fn check(&self, context: &Context, paper: Finished) -> Result<Checked, TakeError> {
        self.read(context, &paper, |layout, file, expected, bounds| {
            mpss_formats::check(layout, file, expected, bounds).map_err(ReadError::Io)
        })
        .await
    }

    /// Takes the file. The reply's outcome is [`mpss_domain::Outcome::FileTaken`].
    ///
    /// # Errors
    /// [`Refusal::FileIncomplete`] and [`Refusal::FileNotThisOne`] with the place; [`Refusal::DayOpen`] for a day that has not
    /// begun. Nothing is kept then.
    pub async fn take(self, context: &Context, request: &CallerRequest, paper: Finished) -> Result<Reply, TakeError> {
        let (sha256, (layout, layout_version)) = (paper.id(), self.version);
        let (known, now) = context.replica.read(|state| {
            let files = state.run_of(&self.offer.counterparty, self.offer.day).into_iter().flat_map(|run| &run.files);
            let is_it = |file: &&TakenFile| file.sha256 == sha256 && (file.layout, file.layout_version) == self.version;
            (files.map(|(file, _)| file).find(is_it).cloned(), state.now())
        });
        let file = if let Some(known) = known {
            known
        } else {
            let read = self.read(context, &paper, |layout, file, expected, bounds| {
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
                by: self.offer.by,
            }
        };
        let Offer { counterparty, day, .. } = self.offer;
        if day > now.max(LogTime(context.seams.clock.wall_ms())).business_day() {
            return Err(RequestError::refused(Refusal::DayOpen).into());
        }
        paper.keep().await.map_err(|error| not_stored(context, &error))?;
        alarms::hold(context, AlarmCode::DiskFailed, "new papers", None);
        context.replica.papers().replicate(sha256).await.map_err(|error| not_stored(context, &error))?;
        let verb = Verb::TakeFile(Box::new(TakeFile { counterparty, day, file }));
        Ok(accepted(context.propose(request, verb).await?)?)
    }
}
