//! The scrub of the journal: verifies every record and its index entries. The filler repairs what it finds.

use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use mpss_mutants::mutant;
use mpss_runtime::Clock;

use super::filler::Peers;
use super::frame::file_range;
use super::index::IndexEntries;
use super::store::JournalStore;
use crate::raft_runtime::NodeScope;
use crate::scrub::{DataKind, Scrub, ScrubPass};

/// Time for which a pass waits for the filler to repair or report what the pass has found.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(20);

impl JournalStore {
    /// Verifies the first part of `range`. Returns the end of that part and the number of bytes read. Blocks.
    pub(super) fn verify(&self, range: Range<u64>) -> io::Result<(u64, u64)> {
        let view = self.view();
        // The filler reads the gaps itself.
        let Some(range) = view.progress.gaps.gaps(&range).next() else { return Ok((range.end, 0)) };
        if range.start == file_range(range.start).start {
            self.files().reader(range.start)?.evict_cache();
        }
        let (scan, mut entries) = (self.scan(range.clone())?, IndexEntries::default());
        for frame in &scan.frames {
            entries.add_frame(frame, self.files().cipher())?;
        }
        self.with_index(&view, |index| index.verify(entries))?;
        if let Some(last) = scan.frames.last().filter(|last| last.end() == file_range(last.offset).end) {
            self.files().trim(last.offset, last.end_in_file())?;
        }
        Ok((scan.end, scan.end - range.start))
    }
}

/// Task that scrubs the journal.
#[derive(Clone)]
pub(crate) struct JournalScrub {
    pub(crate) store: JournalStore,
    pub(crate) peers: Peers,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) scope: Arc<NodeScope>,
    pub(crate) scrub: Scrub,
}

impl JournalScrub {
    /// Runs until the replica stops.
    pub(crate) async fn run(self) {
        loop {
            let mut pass = self.scrub.next_pass(DataKind::Journal).await;
            // A pass takes days, so it starts where the previous process stopped.
            let (start, end) = (self.store.view().progress.scrubbed, self.store.end().offset);
            self.verify(start..end, &mut pass).await;
            self.verify(0..start, &mut pass).await;
            self.store.update(|view| view.progress.scrubbed = 0);
            let mut changes = self.store.watch();
            tokio::select! {
                biased;
                _ = changes.wait_for(|_| self.store.health().missing_bytes == 0) => {}
                () = self.clock.sleep(REPAIR_TIMEOUT) => {}
            }
            self.compare_last_record(end, &mut pass).await;
            pass.finish();
        }
    }

    async fn verify(&self, mut range: Range<u64>, pass: &mut ScrubPass) {
        mutant!(JournalScrubSkipsOldFiles, range.start = range.start.max(file_range(self.store.end().offset).start));
        while range.start < range.end.min(self.store.end().offset) {
            let (store, rest) = (self.store.clone(), range.clone());
            match self.scope.on_low_priority("journal scrub", async move { store.verify(rest) }).await {
                Some(Ok((end, bytes))) => {
                    range.start = end;
                    self.store.update(|view| view.progress.scrubbed = end);
                    pass.pace(bytes).await;
                }
                Some(Err(error)) => {
                    pass.unrepaired(format!("the journal cannot be read at offset {}: {error}", range.start));
                    range.start = file_range(range.start).end;
                }
                None => return,
            }
        }
    }

    /// Checks that the other replicas have the same record before offset `end`. Repairs rely on equal offsets, and one
    /// record of a different length would shift all later ones.
    async fn compare_last_record(&self, end: u64, pass: &mut ScrubPass) {
        let files = self.store.files().clone();
        let read = self.scope.on_dedicated("journal scrub", async move { files.neighbours(&(end..end)) }).await;
        let Some(Ok([Some(ours), _])) = read else { return };
        let others = self.peers.status.borrow().others();
        for (node, member) in others {
            let fetched = self.peers.fetch(node, &member, ours.offset..end).await;
            if fetched.is_some_and(|(theirs, _)| {
                theirs.iter().any(|frame| (frame.offset, &frame.bytes) != (ours.offset, &ours.bytes))
            }) {
                pass.unrepaired(format!(
                    "the journal differs from that of replica {node}: replace the replica that differs from the others"
                ));
            }
        }
    }
}
