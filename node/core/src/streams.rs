//! Reads the journal's numbered streams: an SP's events, and the audit log's records and checkpoints.

use std::time::Duration;

use mpss_cluster::journal::JournalError;
use mpss_domain::JournalRecord;

use crate::context::Context;
use crate::request_error::RequestError;

/// Timeout for events that are committed but not yet in this node's journal.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns at most `limit` records after number `after`. Waits briefly for the records up to `last` to reach this
/// node's journal, and on timeout returns those that have.
///
/// # Errors
/// [`RequestError::Unavailable`] if the journal has none of them or cannot be read.
pub async fn read(
    context: &Context,
    stream: u64,
    after: u64,
    limit: usize,
    last: u64,
) -> Result<Vec<JournalRecord>, RequestError> {
    let journal = context.replica.journal_store();
    let mut growth = journal.watch();
    let mut timeout = context.env.clock.sleep(JOURNAL_TIMEOUT);
    let expected = usize::try_from(last.saturating_sub(after)).map_or(limit, |behind| behind.min(limit));
    loop {
        growth.borrow_and_update();
        let found = match journal.stream(stream, after, limit) {
            Ok(records) if records.len() >= expected => return Ok(records),
            Ok(records) => records,
            Err(JournalError::Missing(_)) => Vec::new(),
            Err(error) => {
                tracing::error!(%error, "cannot read the journal");
                return Err(RequestError::Unavailable("this node cannot read its journal".to_owned()));
            }
        };
        let unavailable = || RequestError::Unavailable("this node's journal is being rebuilt".to_owned());
        tokio::select! {
            biased;
            changed = growth.changed() => changed.map_err(|_| unavailable())?,
            () = &mut timeout => return if found.is_empty() { Err(unavailable()) } else { Ok(found) },
        }
    }
}
