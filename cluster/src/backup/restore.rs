//! Creates the data directory of a replica in a new group that starts from a restored state.
//!
//! All initial members get the same state, last entry and group id, so they elect a leader as after a power failure.
//! The group id is derived from the initial members and the state, so replicas of the lost group and members restored
//! to a different point, or with different discarded credits, are rejected.

use std::io;
use std::path::Path;
use std::sync::Arc;

use mpss_domain::restore::fence::prepare_restore;
use mpss_domain::restore::gate;
use mpss_mutants::{Mutant, is_planted};
use mpss_runtime::{Disk, Env};

use super::error::BackupError;
use super::inspection::{self, Tolerance};
use super::position::{BackupPosition, OnProgress, Point};
use super::replay::Refill;
use super::source::Source;
use super::tail::Tail;
use crate::identity;
use crate::journal::RECORDS_DIR;
use crate::journal::files::RecordFiles;
use crate::log::vote_file::VoteFile;
use crate::network::disks;
use crate::options::ReplicaOptions;
use crate::snapshot::{file, store};
use crate::stored::{LogIdRow, MembershipRow, SnapshotHead, StoredMembershipRow, VoteRow};
use crate::version_mark::VersionMark;

/// Number of log indexes skipped, so that ids derived from the log index exceed any that the lost group may have
/// issued.
pub const SKIPPED_ENTRIES: u64 = 1 << 32;
/// File that marks the contents of a directory as those of an unfinished restore.
const MARKER: &str = "restoring";
/// The subdirectories that a restore writes to. The log is emptied last, because it prevents a start.
const SUBDIRS: [&str; 4] = [RECORDS_DIR, "blobs", "snapshots", "log"];

/// The result of a restore.
#[derive(Debug, Clone)]
pub struct RestoreReport {
    /// The restore point.
    pub position: BackupPosition,
    /// The damage and the losses of the source that were tolerated.
    pub tolerated: Vec<String>,
    /// What the source has after the restore point, as lines of text.
    pub rolled_back: Vec<String>,
}

pub(super) async fn restore(
    from: &Arc<dyn Disk>,
    to: Point,
    tolerance: Tolerance,
    options: &ReplicaOptions,
    env: &Env,
    on_progress: &mut OnProgress<'_>,
) -> Result<RestoreReport, BackupError> {
    let io = || BackupError::io("writing the new data directory");
    let start =
        |error: crate::StartError| BackupError::io("writing the new data directory")(std::io::Error::other(error));
    if !is_vacant(&env.disk).await.map_err(io())? {
        return Err(BackupError::NotEmpty);
    }
    let source = Source::open(from, on_progress).await?;
    if source.identity.province != options.province {
        let reason = format!("it is of province {}", source.identity.province.code());
        return Err(BackupError::Incompatible(reason));
    }
    if !options.initial_members.contains_key(&options.node) {
        return Err(BackupError::Incompatible(format!("replica {} is not one of the initial members", options.node)));
    }
    let tolerance = if is_planted(Mutant::RejectedSourceRestored) { Tolerance::Loss } else { tolerance };
    // First, so that only one state is in memory at a time.
    let tail = Tail::read(&source, to, on_progress).await;
    let (replayed, tolerated) = inspection::approve(&source, to, tolerance, on_progress).await?;
    let (position, journal_offset) = (replayed.position(), replayed.encoder.end());
    let (mut state, reached) = (replayed.state, position.entry);

    prepare(&env.disk).await.map_err(io())?;
    let snapshots = env.disk.subdir("snapshots").await.map_err(io())?;
    let log = env.disk.subdir("log").await.map_err(io())?;
    // A directory with a log but no identity is rejected at startup, so the identity is written last.
    let (votes, _) = VoteFile::open(&log).await.map_err(start)?;

    let writer = Some(RecordFiles::open(&env.disk, options.province).map_err(io())?.writer());
    let missing = (journal_offset > 0).then_some(0..journal_offset).into_iter().collect();
    let mut refill = Refill { missing, writer };
    refill.copy(&source.records, on_progress).await?;
    refill.replay(&source, Point::Entry(reached), on_progress).await?;
    state.accepted_losses().filter(|range| !range.is_empty()).for_each(|range| refill.missing.remove(range));
    let has_blobs = super::blobs::restore(from, &env.disk).await.map_err(BackupError::io("copying the blobs"))?;
    if tolerance < Tolerance::Loss && !(has_blobs && refill.missing.is_empty()) {
        let reason = "data became unreadable during the restore".to_owned();
        return Err(BackupError::Damaged { file: "the source".to_owned(), reason });
    }
    prepare_restore(&mut state);
    tail.rollback.carry_credits(&mut state);
    gate::close(&mut state);

    let first = *options.initial_members.keys().next().expect("this replica is one");
    let last = LogIdRow { term: replayed.last.term + 1, node: first, index: reached + SKIPPED_ENTRIES };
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
        journal_offset,
    };
    let written = file::write(&snapshots, "building", &state, head).await.map_err(io())?;
    snapshots.rename(&written.name, &store::name(Some(last))).await.map_err(io())?;
    snapshots.sync_dir().await.map_err(io())?;
    votes.write(VoteRow { term: last.term, node: last.node, committed: false }).await.map_err(io())?;
    disks::write_restored_group(&env.disk, options, &position, tail.rollback.credits()).await.map_err(io())?;
    identity::create(&env.disk, &env.random, options).await.map_err(io())?;
    env.disk.remove(MARKER).await.map_err(io())?;
    env.disk.sync_dir().await.map_err(io())?;
    VersionMark::new(env.disk.clone()).raise(state.version()).await;
    Ok(RestoreReport { position, tolerated, rolled_back: tail.lines() })
}

/// Returns `true` if `disk` is empty or holds only an unfinished restore.
async fn is_vacant(disk: &Arc<dyn Disk>) -> io::Result<bool> {
    let mut names = disk.list().await?;
    if names.iter().any(|name| name == MARKER) {
        return Ok(names.iter().all(|name| name != identity::FILE));
    }
    for dir in SUBDIRS {
        names.extend(disk.dir_at(Path::new(dir)).await?.list().await?);
    }
    Ok(names.is_empty())
}

/// Marks the restore as unfinished, and removes the files of an earlier attempt.
async fn prepare(disk: &Arc<dyn Disk>) -> io::Result<()> {
    disk.open(MARKER).await?;
    disk.sync_dir().await?;
    for dir in SUBDIRS {
        let dir = disk.dir_at(Path::new(dir)).await?;
        for name in dir.list().await? {
            dir.remove(&name).await?;
        }
        dir.sync_dir().await?;
    }
    Ok(())
}
