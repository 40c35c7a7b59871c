//! Reads the journal's numbered streams: an SP's events, and the audit log's records and checkpoints.

use std::time::Duration;

use mpss_cluster::StreamStop;
use mpss_cluster::journal::JournalError;
use mpss_domain::{JournalRecord, State};

use crate::context::Context;
use crate::request_error::RequestError;

/// Timeout for events that are committed but not yet in this node's journal.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(3);

/// Consecutive records of a stream, except those in an accepted loss.
#[derive(Debug)]
pub struct StreamPage {
    /// The records, in the order of their numbers.
    pub records: Vec<JournalRecord>,
    /// The last number that was read or skipped.
    pub upto: u64,
    /// Number of records skipped.
    pub lost: u64,
}

/// Returns at most `limit` records after number `after`. Waits briefly for the records up to `last` to reach this
/// node's journal, and on timeout returns those that have.
///
/// # Errors
/// [`RequestError::Unavailable`] if the journal has none of them or cannot be read; [`RequestError::RecordLost`] if
/// the first is in a loss that operators have not accepted.
pub async fn read(
    context: &Context,
    stream: u64,
    after: u64,
    limit: usize,
    last: u64,
) -> Result<StreamPage, RequestError> {
    let journal = context.replica.journal_store();
    let mut growth = journal.watch();
    let mut timeout = context.env.clock.sleep(JOURNAL_TIMEOUT);
    let index = context.replica.read(State::index);
    let mut page = StreamPage { records: Vec::new(), upto: after, lost: 0 };
    loop {
        growth.borrow_and_update();
        let is_current = journal.cursor() >= index;
        match journal.stream_part(stream, page.upto + 1, limit - page.records.len()) {
            Ok(part) => {
                let is_rest_lost = is_current && matches!(part.stop, StreamStop::EndAfterLoss { .. });
                let upto = if is_rest_lost { last.max(part.next - 1) } else { part.next - 1 };
                page.lost += upto - page.upto - part.records.len() as u64;
                page.upto = upto;
                page.records.extend(part.records);
                match part.stop {
                    _ if upto >= last || page.records.len() == limit => return Ok(page),
                    StreamStop::Lost if is_current && page.records.is_empty() => return Err(RequestError::RecordLost),
                    StreamStop::Lost if is_current => return Ok(page),
                    // A caller that continues after its last record would never get past an empty page.
                    StreamStop::Limit if page.records.is_empty() => {
                        tokio::task::yield_now().await;
                        continue;
                    }
                    StreamStop::Limit => return Ok(page),
                    _ => {}
                }
            }
            Err(JournalError::Missing) => {}
            Err(error) => {
                tracing::error!(%error, "cannot read the journal");
                return Err(RequestError::Unavailable("this node cannot read its journal".to_owned()));
            }
        }
        let unavailable = || RequestError::Unavailable("this node's journal is being rebuilt".to_owned());
        tokio::select! {
            biased;
            changed = growth.changed() => changed.map_err(|_| unavailable())?,
            () = &mut timeout => return if page.records.is_empty() { Err(unavailable()) } else { Ok(page) },
        }
    }
}
