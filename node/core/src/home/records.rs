//! Reads an account's journal records, newest first.

use std::time::Duration;

use mpss_cluster::journal::JournalError;
use mpss_domain::{JournalRecord, RecordPosition};

use super::Home;
use crate::request_error::RequestError;

/// Timeout for records that are committed but not yet in this node's journal.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(3);

impl Home {
    /// Returns up to `records_max` records of an account's chain, from `newest` backwards. Waits briefly for committed
    /// records that have not reached this node's journal yet.
    ///
    /// # Errors
    /// [`RequestError::Unavailable`] if the journal is unreadable or a record does not arrive in time;
    /// [`RequestError::RecordLost`] if the record at `newest` is lost. The result ends before any other lost record.
    pub async fn records_back_from(
        &self,
        newest: RecordPosition,
        records_max: usize,
    ) -> Result<Vec<JournalRecord>, RequestError> {
        let journal = self.context.replica.journal_store();
        let mut growth = journal.watch();
        let mut timeout = self.context.env.clock.sleep(JOURNAL_TIMEOUT);
        loop {
            growth.borrow_and_update();
            let is_written = journal.cursor() >= newest.index();
            match journal.chain(Some(newest), records_max) {
                Ok(records) => return Ok(records),
                Err(JournalError::Missing) => {}
                Err(JournalError::Lost) if is_written => return Err(RequestError::RecordLost),
                Err(JournalError::Lost) => {}
                Err(error) => {
                    tracing::error!(%error, "cannot read the journal");
                    return Err(RequestError::Unavailable("this node cannot read its journal".into()));
                }
            }
            let unavailable = || RequestError::Unavailable("this node's journal is being rebuilt".into());
            tokio::select! {
                biased;
                changed = growth.changed() => changed.map_err(|_| unavailable())?,
                () = &mut timeout => return Err(unavailable()),
            }
        }
    }
}
