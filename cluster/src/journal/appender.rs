//! Appends the records of applied entries to the journal.

use std::io;
use std::sync::Arc;

use mpss_domain::JournalRecord;
use mpss_mutants::mutant;

use super::files::RecordWriter;
use super::frame::{FrameEncoder, file_range};
use super::index::IndexEntries;
use super::progress::JournalEnd;
use super::store::JournalStore;

/// The only writer of a journal's end. Blocks.
pub(crate) struct Appender {
    store: JournalStore,
    writer: RecordWriter,
    encoder: FrameEncoder,
    entries: IndexEntries,
    last_entry: u64,
}

impl Appender {
    pub(crate) fn new(store: JournalStore) -> Self {
        let (end, writer) = (store.end(), store.files().writer());
        Self {
            encoder: FrameEncoder::at(store.files().province, store.files().cipher(), end.offset),
            store,
            writer,
            entries: IndexEntries::default(),
            last_entry: end.entry,
        }
    }

    /// Sets [`FrameEncoder::key_version`] for the next entries.
    pub(super) fn set_key_version(&mut self, version: u16) {
        self.encoder.key_version = version;
    }

    /// Encodes the records of the next log entry. They become readable with the next [`Self::write`].
    pub(crate) fn push(&mut self, entry: u64, records: &[JournalRecord]) {
        for (frame, records) in self.encoder.push(records) {
            self.entries.add(records, frame);
        }
        self.last_entry = entry;
    }

    /// Writes and indexes the pushed records.
    pub(crate) async fn write(&mut self) -> io::Result<()> {
        let end = JournalEnd { entry: self.last_entry, offset: self.encoder.end() };
        self.writer.write(&self.encoder.take()).await?;
        let (view, entries) = (self.store.view(), std::mem::take(&mut self.entries));
        let used = self.store.with_index(&view, |index| index.insert(entries))?.map(|()| view.index.clone());
        drop(view);
        self.store.update(|view| {
            // The filler may have replaced the index meanwhile.
            if used.is_some_and(|used| Arc::ptr_eq(&used, &view.index)) {
                view.progress.end = end;
            } else {
                view.progress.move_end(end);
            }
        });
        Ok(())
    }

    /// Continues after an installed snapshot that ends at `end`. The skipped records become a gap.
    pub(crate) async fn jump(&mut self, end: JournalEnd) -> io::Result<()> {
        self.write().await?;
        self.encoder = FrameEncoder::at(self.encoder.province, self.store.files().cipher(), end.offset);
        self.last_entry = end.entry;
        self.store.update(|view| view.progress.move_end(end));
        Ok(())
    }

    /// Makes the pushed records and the index durable, and returns the offset after the records.
    pub(crate) async fn flush(&mut self) -> io::Result<u64> {
        self.sync().await?;
        self.store.save_index()?;
        Ok(self.encoder.end())
    }

    /// Makes the pushed records durable. After a restart, the log replay indexes them again.
    pub(super) async fn sync(&mut self) -> io::Result<()> {
        self.write().await?;
        let end = self.store.end();
        // Extra bytes do no harm until the next attempt.
        let _ = self.store.files().trim(end.offset, end.offset - file_range(end.offset).start);
        mutant!(JournalNotSynced, self.writer = self.store.files().writer());
        self.writer.sync().await?;
        let entry = end.entry.max(self.store.applied_before_start());
        let _ = self.store.files().note_synced(JournalEnd { entry, ..end }).await;
        Ok(())
    }
}
