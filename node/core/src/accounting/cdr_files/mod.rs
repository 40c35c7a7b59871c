//! CDR files (话单文件, accounting 1.5, 1.6). The log records file boundaries; the contents are rendered from the
//! journal on demand.

use bytes::Bytes;
use mpss_cluster::JournalStore;
use mpss_domain::accounting::CDR_FILES;
use mpss_domain::accounting::cdrs::render::{RenderError, Renderer, is_copy_of};
use mpss_domain::accounting::cdrs::{CdrFile, RenderedDigest};
use mpss_domain::{Refusal, State};

use self::dir::CdrDir;
use super::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

pub(super) mod dir;
pub(super) mod file_io;
pub(super) mod leader;
pub mod receipt;
pub(super) mod recorder;
pub(super) mod scrub;
pub(super) mod writer;

/// Maximum number of bytes read from a file in the CDR directory.
const FILE_BYTES_MAX: u64 = 1 << 30;

/// A closed CDR file with its rendered contents.
#[derive(Debug, Clone)]
pub struct RenderedFile {
    /// The file header.
    pub file: CdrFile,
    /// The complete contents.
    pub bytes: Bytes,
    /// Digest and size of `bytes`.
    pub digest: RenderedDigest,
    /// Number of records that the file lacks because they are in an accepted loss.
    pub lost: u64,
}

/// Returns the name of a file that lacks `lost` records. An incomplete file has its own name, so that it never replaces
/// the complete one.
#[must_use]
pub fn name(file: &CdrFile, lost: u64) -> String {
    if lost == 0 { file.name() } else { file.name().replace(".txt", ".incomplete.txt") }
}

/// Returns the header of the closed file `number`.
///
/// # Errors
/// Same as [`journal::read`], if the state no longer has the file.
pub async fn header(context: &Context, number: u64) -> Result<CdrFile, RequestError> {
    match context.replica.read(|state| state.cdr_file(number).map(|row| row.file)) {
        Some(file) => Ok(file),
        None => journal::read(context, move |journal| journal::cdr_file(journal, number)).await,
    }
}

/// Renders the closed file `number`, regardless of its age.
///
/// # Errors
/// [`Refusal::CdrFileNotFound`] if this replica's state has no such file; [`RequestError::Unavailable`] while its
/// journal lacks a record; [`RequestError::RecordLost`] until the loss of a record is accepted.
pub async fn rendered(context: &Context, number: u64) -> Result<RenderedFile, RequestError> {
    let last = context.replica.read(State::last_cdr_file);
    if !(1..=last).contains(&number) || context.replica.read(|state| state.skipped_cdr_files().contains(number)) {
        return Err(RequestError::refused(Refusal::CdrFileNotFound));
    }
    // `try_lock`: a request must not wait for low-priority work.
    let cached = context.accounting.rendered().try_lock().ok().and_then(|last| last.clone());
    match cached.filter(|cached| cached.file.number == number) {
        Some(cached) => Ok(cached),
        None => {
            let file = header(context, number).await?;
            let result = journal::read(context, move |journal| bytes_of(journal, file)).await;
            or_stored_copy(context, file, result).await
        }
    }
}

/// Like [`rendered`], but at low CPU priority, for workers: at peak load files are delayed, not purchases.
async fn rendered_in_background(context: &Context, number: u64) -> Result<RenderedFile, RequestError> {
    let mut last = context.accounting.rendered().lock().await;
    if let Some(cached) = last.as_ref().filter(|cached| cached.file.number == number) {
        return Ok(cached.clone());
    }
    let file = header(context, number).await?;
    // The header follows the file's records. Waiting for the newest entry each time would slow down a backlog.
    let written = journal::read_at(context, 0, move |journal| Ok(journal.first_intact(CDR_FILES, number..u64::MAX)?));
    if written.await?.is_none() {
        journal::catch_up(context).await?;
    }
    let journal = context.replica.journal_store().clone();
    let result = context.env.spawner.long_work("CDR files", move || bytes_of(&journal, file)).await;
    let result = result.ok_or_else(|| RequestError::Unavailable("the node is shutting down".to_owned()))?;
    let rendered = or_stored_copy(context, file, result.map_err(RequestError::from)).await?;
    // Lost records may still be recovered.
    *last = (rendered.lost == 0).then(|| rendered.clone());
    Ok(rendered)
}

/// If `result` shows a loss, returns the complete file from the CDR directory instead, provided that it is still there.
async fn or_stored_copy(
    context: &Context,
    file: CdrFile,
    result: Result<RenderedFile, RequestError>,
) -> Result<RenderedFile, RequestError> {
    if !matches!(result, Ok(RenderedFile { lost: 1.., .. }) | Err(RequestError::RecordLost)) {
        return result;
    }
    let Ok(dir) = Box::pin(CdrDir::open(context)).await else { return result };
    let stored = file_io::on_disk(context, async move {
        let bytes = dir.read(&file.name(), file.number, FILE_BYTES_MAX).await?.filter(|bytes| is_copy_of(file, bytes));
        Ok(bytes.map(|bytes| RenderedFile { file, digest: RenderedDigest::of(&bytes), bytes: bytes.into(), lost: 0 }))
    });
    Box::pin(stored).await.ok().flatten().map_or(result, Ok)
}

/// Returns the digest and the number of lost records of the file that [`rendered`] returns now. After an accepted loss,
/// the digest may differ from the recorded one.
///
/// # Errors
/// Same as [`rendered`].
pub async fn current_digest(context: &Context, file: CdrFile) -> Result<(RenderedDigest, u64), RequestError> {
    let recorded = context.replica.read(|state| {
        let may_lack_records = file.times.is_some_and(|(first, last)| {
            state.loss_acceptances().any(|loss| {
                loss.range.after.is_none_or(|at| at <= last) && loss.range.before.unwrap_or(loss.at) >= first
            })
        });
        state.cdr_file(file.number)?.rendered.filter(|_| !may_lack_records)
    });
    match recorded {
        Some(recorded) => Ok((recorded, 0)),
        None => Box::pin(rendered(context, file.number)).await.map(|rendered| (rendered.digest, rendered.lost)),
    }
}

/// Returns the digest and size of a closed file, rendering the file if they are not recorded yet.
///
/// # Errors
/// Same as [`rendered`].
pub async fn digest(context: &Context, number: u64) -> Result<RenderedDigest, RequestError> {
    match context.replica.read(|state| state.cdr_file(number)?.rendered) {
        Some(recorded) => Ok(recorded),
        None => Ok(rendered(context, number).await?.digest),
    }
}

fn bytes_of(journal: &JournalStore, file: CdrFile) -> Result<RenderedFile, JournalError> {
    let unreadable = |error: RenderError| JournalError::Unreadable(error.to_string());
    let mut renderer = Renderer::new(file).map_err(unreadable)?;
    let lost = journal::for_each_cdr(journal, file.first..=file.last(), |at, cdr| {
        renderer.skip_to(cdr.number);
        renderer.record(at, &cdr);
    })?;
    renderer.skip_to(file.last() + 1);
    let (bytes, digest) = renderer.finish().map_err(unreadable)?;
    Ok(RenderedFile { file, bytes: bytes.into(), digest, lost })
}
