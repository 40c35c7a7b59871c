//! Reads phone bill files from the blob store, on a low-priority thread.

use std::io::Read as _;
use std::sync::Arc;

use mpss_cluster::blobs::{BlobId, BlobReader};
use mpss_core::accounting::import::ImportError;
use mpss_core::context::Context;
use mpss_core::request_error::RequestError;
use mpss_domain::corporate::bills::BillFileSummary;
use mpss_domain::{Month, Refusal};
use mpss_formats::ReadError;
use mpss_formats::phone_bills::{self, PhoneBillFile};

/// Returns the error for work that was not run, because the node stops.
pub(super) fn stopping() -> RequestError {
    RequestError::Unavailable("the node is shutting down".to_owned())
}

/// Parses a blob.
///
/// # Errors
/// [`Refusal::PhoneBillFileInvalid`] with the position; [`RequestError::Unavailable`] if the blob cannot be read.
pub(super) async fn parse(
    context: &Context,
    mut reader: BlobReader,
    sha256: BlobId,
    uploaded_in: Month,
) -> Result<PhoneBillFile, ImportError> {
    let work = context.env.spawner.long_work("reading a phone bill file", move || {
        let mut bytes = vec![0; BlobReader::bytes(&reader) as usize];
        reader.read_exact(&mut bytes).map_err(ReadError::Io)?;
        phone_bills::read(&bytes, sha256, uploaded_in)
    });
    work.await.ok_or_else(stopping)?.map_err(|error| match error {
        ReadError::Incomplete(fault) => ImportError::At(Refusal::PhoneBillFileInvalid, fault),
        other => other.into(),
    })
}

/// Returns the contents of an imported file, from the node's cache if it was the last one read.
pub(crate) async fn load(context: &Context, summary: &BillFileSummary) -> Result<Arc<PhoneBillFile>, ImportError> {
    let mut cache = context.accounting.phone_bills().lock().await;
    if let Some(file) = cache.as_ref().filter(|file| file.summary == *summary) {
        return Ok(Arc::clone(file));
    }
    let opened = Box::pin(context.replica.blobs().open(summary.sha256)).await;
    let reader = opened.map_err(|error| RequestError::Unavailable(error.to_string()))?;
    let file = parse(context, reader, summary.sha256, summary.uploaded_in).await?;
    // The cursor would point at other bills than the checker has approved.
    if file.summary != *summary {
        return Err(RequestError::Unavailable("this version reads other bills from the file".to_owned()).into());
    }
    Ok(Arc::clone(cache.insert(Arc::new(file))))
}
