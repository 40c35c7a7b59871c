//! The source of a replay: a backup, or the data directory of a stopped replica.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use mpss_runtime::Disk;

use super::BackupError;
use super::files::{self, JournalReader, LogReader};
use crate::codec;
use crate::framed_file;
use crate::journal::JournalStore;
use crate::journal::opening;
use crate::journal::row::{Row, RowKey};
use crate::log::record::{Kind, Record};
use crate::log::recovery;
use crate::snapshot::store;
use crate::stored::{Identity, JournalPart, LogIdRow};
use crate::types::{RaftEntry, RaftPayload};

/// Target size of the journal rows copied in one step, in bytes.
const JOURNAL_BYTES: usize = 1 << 20;

/// An opened backup or data directory.
pub(super) struct Source {
    disk: Arc<dyn Disk>,
    is_backup: bool,
    pub(super) identity: Identity,
    /// Directory of the snapshots.
    pub(super) snapshots_disk: Arc<dyn Disk>,
    /// Name and last entry of each snapshot, newest first.
    pub(super) snapshots: Vec<(String, LogIdRow)>,
}

impl Source {
    pub(super) async fn open(disk: &Arc<dyn Disk>) -> Result<Self, BackupError> {
        let io = || BackupError::io("reading the directory");
        let read = async |name| framed_file::read::<Identity>(disk, name).await.map_err(damaged(name));
        let (identity, is_backup) = match (read(files::IDENTITY).await?, read("identity").await?) {
            (Some(backup), _) => (backup, true),
            (None, Some(replica)) => (replica, false),
            (None, None) => {
                return Err(BackupError::Incompatible(
                    "the directory is neither a backup nor a data directory".to_owned(),
                ));
            }
        };
        let snapshots_disk = if is_backup { disk.clone() } else { disk.subdir("snapshots").await.map_err(io())? };
        let names = snapshots_disk.list().await.map_err(io())?;
        let mut snapshots: Vec<_> =
            names.into_iter().filter_map(|name| store::parse_name(&name).map(|last| (name, last))).collect();
        snapshots.sort_unstable_by_key(|(_, last)| std::cmp::Reverse(last.index));
        Ok(Self { disk: disk.clone(), is_backup, identity, snapshots_disk, snapshots })
    }

    /// Returns the entries from index `first` on.
    pub(super) async fn entries(&self, first: u64) -> Result<Entries, BackupError> {
        let io = || BackupError::io("reading the log");
        if self.is_backup {
            let names = self.disk.list().await.map_err(io())?;
            let mut logs: VecDeque<u64> = names.iter().filter_map(|name| files::log_first(name)).collect();
            while logs.get(1).is_some_and(|second| *second <= first) {
                logs.pop_front();
            }
            return Ok(Entries { next: first, from: EntrySource::Files { disk: self.disk.clone(), logs, open: None } });
        }
        let log = self.disk.subdir("log").await.map_err(io())?;
        let recovered = recovery::recover(&log).await.map_err(damaged("the log"))?;
        // Includes entries not known to be committed: the leader may have acknowledged them, and none was refused.
        let entries = recovered.memory.range(first.., u64::MAX).into();
        Ok(Entries { next: first, from: EntrySource::Memory(entries) })
    }

    /// Copies the journal records of all entries up to `upto` into `journal`.
    pub(super) async fn journal_store(
        &self,
        upto: u64,
        env: &mpss_runtime::Env,
        journal: &JournalStore,
    ) -> Result<(), BackupError> {
        let failed = |error| BackupError::io("writing the journal")(std::io::Error::other(error));
        if !self.is_backup {
            if self.disk.path().is_none() {
                return Ok(());
            }
            let source_env = mpss_runtime::Env { disk: self.disk.clone(), ..env.clone() };
            let source_journal = opening::open(&source_env).await.map_err(damaged("the journal"))?;
            let mut after = 0;
            loop {
                let (from, to, rows) = source_journal.part(after, upto, JOURNAL_BYTES).map_err(failed)?;
                if from >= to {
                    return Ok(());
                }
                journal.fill(from, to, rows).map_err(failed)?;
                after = to;
            }
        }
        self.each_journal_part(upto, |part| {
            let (after, to, rows) = part.into_rows();
            journal.fill(after, to, rows).map_err(failed)
        })
        .await
    }

    /// Checks that a backup's journal is readable up to entry `upto` and has no gap from entry `needed_from` on.
    pub(super) async fn verify_journal(&self, needed_from: Option<u64>, upto: u64) -> Result<(), BackupError> {
        if !self.is_backup {
            return Ok(());
        }
        let mut ranges = Vec::new();
        self.each_journal_part(upto, |part| {
            ranges.push((part.after, part.upto));
            Ok(())
        })
        .await?;
        let holes = needed_from.map(|first| files::holes(ranges, first.saturating_sub(1), upto)).unwrap_or_default();
        holes.first().map_or(Ok(()), |(after, upto)| {
            Err(BackupError::Incompatible(format!(
                "it lacks the journal of entries {} to {upto}: orders evicted in that range could not be read or refunded. \
                 A replica copies it with the first snapshot after its mpss_journal_missing_entries is 0",
                after + 1
            )))
        })
    }

    async fn each_journal_part(
        &self,
        upto: u64,
        mut take: impl FnMut(JournalPart) -> Result<(), BackupError>,
    ) -> Result<(), BackupError> {
        let io = || BackupError::io("reading the journal");
        for name in self.disk.list().await.map_err(io())? {
            if files::journal_range(&name).is_none_or(|(after, _)| after >= upto) {
                continue;
            }
            let mut parts = JournalReader::open(&self.disk, &name).await.map_err(io())?;
            while let Some(mut part) =
                parts.next().map_err(|reason| BackupError::Damaged { file: name.clone(), reason })?
            {
                part.truncate(upto);
                if part.after < part.upto {
                    take(part)?;
                }
            }
        }
        Ok(())
    }
}

fn damaged(file: &'static str) -> impl FnOnce(crate::StartError) -> BackupError {
    move |error| match error {
        crate::StartError::Io { context, source } => BackupError::Io { context, source },
        crate::StartError::Damaged { file, offset, reason } => {
            BackupError::Damaged { file, reason: format!("{reason}, at byte {offset}") }
        }
        other => BackupError::Damaged { file: file.to_owned(), reason: other.to_string() },
    }
}

/// A log entry read from the source.
pub(super) struct SavedEntry {
    pub(super) id: LogIdRow,
    /// Encoded commands; `None` for a blank or membership entry.
    pub(super) commands: Option<Bytes>,
}

/// Gapless sequence of entries in log order.
pub(super) struct Entries {
    next: u64,
    from: EntrySource,
}

enum EntrySource {
    Memory(VecDeque<RaftEntry>),
    Files { disk: Arc<dyn Disk>, logs: VecDeque<u64>, open: Option<LogReader> },
}

impl Entries {
    pub(super) async fn next(&mut self) -> Result<Option<SavedEntry>, BackupError> {
        let found = match &mut self.from {
            EntrySource::Memory(entries) => entries.pop_front().map(|entry| SavedEntry {
                id: entry.log_id.into(),
                commands: match entry.payload {
                    RaftPayload::Normal(payload) => Some(payload.0),
                    RaftPayload::Blank | RaftPayload::Membership(_) => None,
                },
            }),
            EntrySource::Files { disk, logs, open } => next_record(disk, logs, open, self.next).await?.map(|record| {
                let header = record.header;
                SavedEntry {
                    id: LogIdRow { term: header.term, node: header.node, index: header.index },
                    commands: (header.kind == Kind::Commands).then_some(record.payload),
                }
            }),
        };
        if let Some(found) = &found {
            if found.id.index != self.next {
                let reason = format!("entry {} is missing", self.next);
                return Err(BackupError::Damaged { file: "the log".to_owned(), reason });
            }
            self.next += 1;
        }
        Ok(found)
    }
}

/// Returns the next record whose index is at least `wanted`.
async fn next_record(
    disk: &Arc<dyn Disk>,
    logs: &mut VecDeque<u64>,
    open: &mut Option<LogReader>,
    wanted: u64,
) -> Result<Option<Record>, BackupError> {
    let io = || BackupError::io("reading the log");
    loop {
        if open.is_none() {
            let Some(first) = logs.pop_front() else { return Ok(None) };
            *open = Some(LogReader::open(disk, first).await.map_err(io())?);
        }
        let reader = open.as_mut().expect("just opened");
        match reader.next().await.map_err(io())? {
            Some(record) if record.header.index < wanted => {}
            Some(record) => return Ok(Some(record)),
            None => {
                // Only the last file may end in a torn write.
                if let Some(offset) = reader.torn_at().filter(|_| !logs.is_empty()) {
                    let (file, reason) =
                        (files::log_name(reader.first), format!("no entry can be read at byte {offset}"));
                    return Err(BackupError::Damaged { file, reason });
                }
                *open = None;
            }
        }
    }
}

/// Decodes the commands of an entry.
pub(super) fn commands(entry: &SavedEntry) -> Result<Option<mpss_domain::Batch>, BackupError> {
    let decode = |bytes: &Bytes| codec::decode_batch(bytes);
    entry.commands.as_ref().map(decode).transpose().map_err(|error| BackupError::Damaged {
        file: "the log".to_owned(),
        reason: format!("entry {} cannot be read: {error}", entry.id.index),
    })
}

impl JournalPart {
    /// Drops the rows after entry `upto`.
    fn truncate(&mut self, upto: u64) {
        self.upto = self.upto.min(upto);
        self.rows.retain(|(key, _)| RowKey::from_number(*key).index() <= upto);
    }

    fn into_rows(self) -> (u64, u64, Vec<Row>) {
        let row = |(key, value): (u64, Vec<u8>)| Row::new(RowKey::from_number(key), value.into());
        (self.after, self.upto, self.rows.into_iter().map(row).collect())
    }
}
