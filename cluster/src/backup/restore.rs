//! Creates the data directory of a replica in a new group that starts from a restored state.
//!
//! All initial members get the same state, last entry and group id, so they elect a leader as after a power failure.
//! The group id is derived from the initial members and the state, so replicas of the lost group and members restored
//! to a different point are rejected.

use std::sync::Arc;

use mpss_domain::JournalRecord;
use mpss_runtime::{Disk, Env};

use super::replay::replay;
use super::source::Source;
use super::{BackupError, BackupPosition, Point};
use crate::identity;
use crate::journal::{JournalStore, opening};
use crate::log::vote_file::VoteFile;
use crate::network::disks;
use crate::options::ReplicaOptions;
use crate::snapshot::file;
use crate::snapshot::store;
use crate::stored::{LogIdRow, MembershipRow, SnapshotHead, StoredMembershipRow, VoteRow};

/// Number of log indexes skipped, so that ids derived from the log index exceed any that the lost group may have
/// issued.
const SKIPPED_ENTRIES: u64 = 1 << 32;
/// Number of entries whose journal records are written in one batch.
const JOURNAL_ENTRIES: usize = 512;

pub(super) async fn restore(
    from: &Arc<dyn Disk>,
    to: Point,
    options: &ReplicaOptions,
    env: &Env,
    on_progress: &mut (dyn FnMut(BackupPosition) + Send),
) -> Result<BackupPosition, BackupError> {
    let io = || BackupError::io("writing the new data directory");
    let start =
        |error: crate::StartError| BackupError::io("writing the new data directory")(std::io::Error::other(error));
    let source = Source::open(from).await?;
    if source.identity.province != options.province {
        let reason = format!("it is of province {}", source.identity.province.code());
        return Err(BackupError::Incompatible(reason));
    }
    if !options.initial_members.contains_key(&options.node) {
        return Err(BackupError::Incompatible(format!("replica {} is not one of the initial members", options.node)));
    }
    let snapshots = env.disk.subdir("snapshots").await.map_err(io())?;
    let log = env.disk.subdir("log").await.map_err(io())?;
    for disk in [&env.disk, &snapshots, &log] {
        if !disk.list().await.map_err(io())?.is_empty() {
            return Err(BackupError::NotEmpty);
        }
    }
    // A directory with a log but no identity is rejected at startup, so the identity is written last.
    let (votes, _) = VoteFile::open(&log).await.map_err(start)?;

    let journal_store = opening::open(env).await.map_err(start)?;
    let mut feed = Feed { journal_store: &journal_store, pending: Vec::new() };
    let replayed = replay(&source, to, &mut |index, journal| feed.take(index, journal), on_progress).await?;
    feed.write()?;
    let (mut state, reached) = (replayed.state, replayed.last.index);
    source.journal_store(reached, env, &journal_store).await?;
    super::blobs::restore(from, &env.disk).await?;
    let position = BackupPosition::by(&state, reached);
    state.prepare_restore();

    let first = *options.initial_members.keys().next().expect("this replica is one");
    let last = LogIdRow { term: replayed.last.term + 1, node: first, index: reached + SKIPPED_ENTRIES };
    journal_store.fill(reached, last.index, Vec::new()).and_then(|()| journal_store.flush()).map_err(journal_failed)?;
    let membership = StoredMembershipRow {
        log_id: Some(last),
        membership: MembershipRow {
            voters: vec![options.initial_members.keys().copied().collect()],
            members: options.initial_members.clone(),
        },
    };
    let head = SnapshotHead {
        state_version: state.version(),
        province: options.province,
        last_log_id: Some(last),
        membership,
        content_bytes: 0,
        content_digest: 0,
        state_digest: state.digest(),
    };
    let written = file::write(&snapshots, "building", &state, head).await.map_err(io())?;
    snapshots.rename(&written.name, &store::name(Some(last))).await.map_err(io())?;
    snapshots.sync_dir().await.map_err(io())?;
    votes.write(VoteRow { term: last.term, node: last.node, committed: false }).await.map_err(io())?;
    disks::write_restored_group(&env.disk, options, &position).await.map_err(io())?;
    identity::create(&env.disk, &env.random, options).await.map_err(io())?;
    Ok(position)
}

fn journal_failed(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> BackupError {
    BackupError::io("writing the journal")(std::io::Error::other(error))
}

/// Writes the journal of replayed entries.
struct Feed<'a> {
    journal_store: &'a JournalStore,
    pending: Vec<(u64, Vec<JournalRecord>)>,
}

impl Feed<'_> {
    fn take(&mut self, index: u64, journal: Vec<JournalRecord>) -> Result<(), BackupError> {
        self.pending.push((index, journal));
        if self.pending.len() < JOURNAL_ENTRIES { Ok(()) } else { self.write() }
    }

    fn write(&mut self) -> Result<(), BackupError> {
        self.journal_store.record(&self.pending).map_err(journal_failed)?;
        self.pending.clear();
        Ok(())
    }
}
