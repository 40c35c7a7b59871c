//! Catch-up of the journal store: fills gaps from other replicas.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use mpss_runtime::Clock;
use tokio::sync::watch;

use super::JournalStore;
use super::row::{Row, RowKey};
use crate::network::link::Link;
use crate::network::wire::{JournalRequest, JournalResponse, Kind};
use crate::raft_runtime::NodeScope;
use crate::replica_status::ReplicaStatus;

/// Backoff after no replica could supply any part of a gap.
const BACKOFF: Duration = Duration::from_millis(500);
/// Timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Task that fetches missing journal ranges from other replicas.
pub(crate) struct Filler {
    pub(crate) journal_store: JournalStore,
    pub(crate) link: Arc<Link>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) scope: Arc<NodeScope>,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
}

impl Filler {
    /// Runs until the replica stops.
    pub(crate) async fn run(self) {
        let mut changed = self.journal_store.watch();
        loop {
            let mut filled = false;
            for gap in self.journal_store.gaps() {
                filled |= self.fill(gap).await;
            }
            if filled {
                continue;
            }
            if self.journal_store.gaps().is_empty() {
                if changed.changed().await.is_err() {
                    return;
                }
            } else {
                self.clock.sleep(BACKOFF).await;
            }
        }
    }

    /// Requests a gap from each other replica in turn. Returns `true` once a part of it is stored.
    async fn fill(&self, (after, upto): (u64, u64)) -> bool {
        let others = self.status.borrow().others();
        for (node, member) in others {
            let request = JournalRequest { after, upto };
            let response =
                self.link.call::<_, JournalResponse>(node, &member, Kind::JournalPart, &request, TIMEOUT).await;
            let Ok(response) = response else { continue };
            // Ignore a response outside the requested range.
            if response.after < after || response.upto > upto || response.after >= response.upto {
                continue;
            }
            let rows: Vec<Row> = response
                .rows
                .into_iter()
                .map(|(key, value)| Row::new(RowKey::from_number(key), Bytes::from(value.into_vec())))
                .collect();
            if rows.iter().any(|row| row.key.index() <= response.after || row.key.index() > response.upto) {
                continue;
            }
            let journal_store = self.journal_store.clone();
            let store = async move { journal_store.fill(response.after, response.upto, rows) };
            match self.scope.on_dedicated("journal fill", store).await {
                Some(Ok(())) => return true,
                Some(Err(error)) => tracing::warn!(%error, node, "a part of the journal could not be stored"),
                None => return false,
            }
        }
        false
    }
}
