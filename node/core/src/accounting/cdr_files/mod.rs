//! CDR files (话单文件, accounting 1.5, 1.6). The log records file boundaries; the contents are rendered from the
//! journal on demand.

use bytes::Bytes;
use mpss_cluster::JournalStore;
use mpss_domain::accounting::CDR_FILES;
use mpss_domain::accounting::cdrs::render::{RenderError, Renderer};
use mpss_domain::accounting::cdrs::{CdrFile, RenderedDigest};
use mpss_domain::{Refusal, State};

use super::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

pub(super) mod file_io;
pub(super) mod leader;
pub mod receipt;
pub(super) mod writer;

/// A closed CDR file with its rendered contents.
#[derive(Debug, Clone)]
pub struct RenderedFile {
    /// The file header.
    pub file: CdrFile,
    /// The complete contents.
    pub bytes: Bytes,
    /// Digest and size of `bytes`.
    pub digest: RenderedDigest,
}

/// Renders the closed file `number`, regardless of its age.
///
/// # Errors
/// [`Refusal::CdrFileNotFound`] if this replica's state has no such file; [`RequestError::Unavailable`] while its
/// journal lacks a record.
pub async fn rendered(context: &Context, number: u64) -> Result<RenderedFile, RequestError> {
    let last = context.replica.read(State::last_cdr_file);
    if !(1..=last).contains(&number) || context.replica.read(|state| state.skipped_cdr_files().contains(number)) {
        return Err(RequestError::refused(Refusal::CdrFileNotFound));
    }
    // `try_lock`: a request must not wait for low-priority work.
    let cached = context.accounting.rendered().try_lock().ok().and_then(|last| last.clone());
    match cached.filter(|cached| cached.file.number == number) {
        Some(cached) => Ok(cached),
        None => journal::read(context, move |journal| bytes_of(journal, number)).await,
    }
}

/// Like [`rendered`], but at low CPU priority, for workers: at peak load files are delayed, not purchases.
async fn rendered_in_background(context: &Context, number: u64) -> Result<RenderedFile, RequestError> {
    let mut last = context.accounting.rendered().lock().await;
    if let Some(cached) = last.as_ref().filter(|cached| cached.file.number == number) {
        return Ok(cached.clone());
    }
    journal::wait_for(context, CDR_FILES, number).await?;
    let journal = context.replica.journal_store().clone();
    let file = context.env.spawner.long_work("CDR files", move || bytes_of(&journal, number)).await;
    let file = file.ok_or_else(|| RequestError::Unavailable("the node is shutting down".to_owned()))??;
    Ok(last.insert(file).clone())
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

fn bytes_of(journal: &JournalStore, number: u64) -> Result<RenderedFile, JournalError> {
    let unreadable = |error: RenderError| JournalError::Unreadable(error.to_string());
    let file = journal::cdr_file(journal, number)?;
    let mut renderer = Renderer::new(file).map_err(unreadable)?;
    journal::for_each_cdr(journal, file.first..=file.last(), |at, cdr| renderer.record(at, &cdr))?;
    let (bytes, digest) = renderer.finish().map_err(unreadable)?;
    Ok(RenderedFile { file, bytes: bytes.into(), digest })
}
