//! CDR files (话单文件, accounting 1.5, 1.6). The log says where a file ends; whoever needs its bytes renders them from the journal.

use bytes::Bytes;
use mpss_cluster::History;
use mpss_domain::accounting::cdrs::render::render;
use mpss_domain::accounting::cdrs::{CdrFile, Rendered};
use mpss_domain::{Refusal, State};

use super::journal::{self, JournalError};
use crate::context::Context;
use crate::request_error::RequestError;

pub(super) mod folder;
pub(super) mod leader;
pub mod receipt;
pub(super) mod shelf;

/// A closed file, however old, and its bytes.
///
/// # Errors
/// [`Refusal::CdrFileNotFound`] by this replica's state; [`RequestError::Unavailable`] while its journal lacks a record.
pub async fn rendered(context: &Context, number: u64) -> Result<(CdrFile, Bytes), RequestError> {
    let last = context.replica.read(State::last_cdr_file);
    if !(1..=last).contains(&number) {
        return Err(RequestError::refused(Refusal::CdrFileNotFound));
    }
    let render = journal::read(context, move |history| bytes_of(history, number));
    if number < last {
        return render.await;
    }
    let mut newest = context.desk.rendered().lock().await;
    if let Some(known) = newest.as_ref().filter(|(file, _)| file.number == number) {
        return Ok(known.clone());
    }
    Ok(newest.insert(render.await?).clone())
}

/// Digest and size of a closed file: as recorded, else rendered now.
///
/// # Errors
/// As [`rendered`].
pub async fn digest(context: &Context, number: u64) -> Result<Rendered, RequestError> {
    match context.replica.read(|state| state.cdr_file(number)?.rendered) {
        Some(recorded) => Ok(recorded),
        None => {
            let (_, bytes) = rendered(context, number).await?;
            context.on_thread("CDR digest", move || Rendered::of(&bytes)).await
        }
    }
}

fn bytes_of(history: &History, number: u64) -> Result<(CdrFile, Bytes), JournalError> {
    let (file, mut records) = (journal::cdr_file(history, number)?, Vec::new());
    journal::each_cdr(history, file.first..=file.last(), |at, cdr| records.push((at, cdr)))?;
    let bytes = render(&file, records.iter().map(|(at, cdr)| (*at, cdr)));
    Ok((file, bytes.map_err(|error| JournalError::Unreadable(error.to_string()))?.into()))
}
