//! Reading the journal's numbered streams: events of an SP, lines and checkpoints of the audit log.

use std::time::Duration;

use mpss_cluster::history::HistoryError;
use mpss_domain::JournalRecord;

use crate::context::Context;
use crate::request_error::RequestError;

/// Time to wait for events that are decided but not in this node's history yet.
const HISTORY_WAIT: Duration = Duration::from_secs(3);

/// Records behind `after`, up to `last` or `limit` of them. They reach this node's history a moment after they are decided:
/// that moment is waited for. Once it has become long, those that are there are the answer.
///
/// # Errors
/// [`RequestError::Unavailable`] while the history has none of them.
pub async fn read(
    context: &Context,
    stream: u64,
    after: u64,
    limit: usize,
    last: u64,
) -> Result<Vec<JournalRecord>, RequestError> {
    let history = context.replica.history();
    let mut fed = history.watch();
    let mut over = context.seams.clock.sleep(HISTORY_WAIT);
    let expected = usize::try_from(last.saturating_sub(after)).map_or(limit, |behind| behind.min(limit));
    loop {
        fed.borrow_and_update();
        let found = match history.stream(stream, after, limit) {
            Ok(records) if records.len() >= expected => return Ok(records),
            Ok(records) => records,
            Err(HistoryError::Missing(_)) => Vec::new(),
            Err(error) => {
                tracing::error!(%error, "the history cannot be read");
                return Err(RequestError::Unavailable("the history cannot be read here".to_owned()));
            }
        };
        let later = || RequestError::Unavailable("this node's history is being rebuilt".to_owned());
        tokio::select! {
            biased;
            changed = fed.changed() => changed.map_err(|_| later())?,
            () = &mut over => return if found.is_empty() { Err(later()) } else { Ok(found) },
        }
    }
}
