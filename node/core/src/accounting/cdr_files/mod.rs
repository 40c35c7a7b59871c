//! CDR files (话单文件, accounting 1.5, 1.6). The log says where a file ends; whoever needs its bytes renders them from the journal.

use bytes::Bytes;
use mpss_cluster::History;
use mpss_domain::accounting::CDR_FILES;
use mpss_domain::accounting::cdrs::render::{RenderError, Renderer};
use mpss_domain::accounting::cdrs::{CdrFile, Rendered};
use mpss_domain::{Refusal, State};

use super::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

pub(super) mod folder;
pub(super) mod leader;
pub mod receipt;
pub(super) mod shelf;

/// A closed file as it is handed out.
#[derive(Debug, Clone)]
pub struct RenderedFile {
    /// Its header.
    pub file: CdrFile,
    /// All of it.
    pub bytes: Bytes,
    /// Digest and size of the bytes.
    pub digest: Rendered,
}

/// A closed file, however old, and its bytes.
///
/// # Errors
/// [`Refusal::CdrFileNotFound`] by this replica's state; [`RequestError::Unavailable`] while its journal lacks a record.
pub async fn rendered(context: &Context, number: u64) -> Result<RenderedFile, RequestError> {
    let last = context.replica.read(State::last_cdr_file);
    if !(1..=last).contains(&number) {
        return Err(RequestError::refused(Refusal::CdrFileNotFound));
    }
    // A request does not wait for work of the lowest priority.
    let known = context.desk.rendered().try_lock().ok().and_then(|last| last.clone());
    match known.filter(|known| known.file.number == number) {
        Some(known) => Ok(known),
        None => journal::read(context, move |history| bytes_of(history, number)).await,
    }
}

/// The same for workers, with the processor time that purchases leave: at a peak files are late, and buyers are not.
async fn rendered_in_background(context: &Context, number: u64) -> Result<RenderedFile, RequestError> {
    let mut last = context.desk.rendered().lock().await;
    if let Some(known) = last.as_ref().filter(|known| known.file.number == number) {
        return Ok(known.clone());
    }
    journal::wait_for(context, CDR_FILES, number).await?;
    let history = context.replica.history().clone();
    let file = context.seams.spawner.long_work("CDR files", move || bytes_of(&history, number)).await;
    let file = file.ok_or_else(|| RequestError::Unavailable("the node stops".to_owned()))??;
    Ok(last.insert(file).clone())
}

/// Digest and size of a closed file: as recorded, else rendered now.
///
/// # Errors
/// As [`rendered`].
pub async fn digest(context: &Context, number: u64) -> Result<Rendered, RequestError> {
    match context.replica.read(|state| state.cdr_file(number)?.rendered) {
        Some(recorded) => Ok(recorded),
        None => Ok(rendered(context, number).await?.digest),
    }
}

fn bytes_of(history: &History, number: u64) -> Result<RenderedFile, JournalError> {
    let unreadable = |error: RenderError| JournalError::Unreadable(error.to_string());
    let file = journal::cdr_file(history, number)?;
    let mut renderer = Renderer::new(file).map_err(unreadable)?;
    journal::each_cdr(history, file.first..=file.last(), |at, cdr| renderer.record(at, &cdr))?;
    let (bytes, digest) = renderer.finish().map_err(unreadable)?;
    Ok(RenderedFile { file, bytes: bytes.into(), digest })
}
