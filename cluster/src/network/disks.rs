//! Group id, and the disk id of each replica. A node id is bound to its disk permanently: a replica that returns with
//! an empty disk has lost its votes and acknowledged entries, and must not vote again under its old id.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use mpss_domain::ProvinceId;
use mpss_domain::restore::DiscardedCredits;
use mpss_runtime::Disk;
use parking_lot::RwLock;
use tokio::sync::mpsc;

use crate::Member;
use crate::backup::position::BackupPosition;
use crate::codec;
use crate::errors::StartError;
use crate::framed_file;
use crate::options::ReplicaOptions;
use crate::stored::KnownDisks;

pub(crate) const FILE: &str = "disks";
/// Maximum number of replicas recorded. A group has only a handful in its lifetime.
const DISKS_MAX: usize = 1_024;

/// The group id and the disk ids seen so far.
pub(crate) struct Disks {
    group: AtomicU64,
    known: RwLock<BTreeMap<u64, u64>>,
    /// The peers that have addressed this process by its disk id.
    confirmed_by: RwLock<BTreeSet<u64>>,
    /// Requests a rewrite of the file.
    changed: mpsc::Sender<()>,
    /// Serializes writes of the file.
    writing: tokio::sync::Mutex<()>,
}

/// Derives the group id from the initial members, or returns 0 if there are none. The id exposes a stray replica of an
/// earlier group at the same address, and keeps out an initial member with another disk key, whose entries no other
/// could read.
pub(crate) fn derive_group_id(province: ProvinceId, initial_members: &BTreeMap<u64, Member>, key_check: u64) -> u64 {
    if initial_members.is_empty() {
        return 0;
    }
    let bytes = codec::encode(&(province, initial_members));
    (xxhash_rust::xxh3::xxh3_64(&bytes) ^ key_check).max(1)
}

/// Writes the id of a restored group to a new data directory. It differs from the original group's id and is the same
/// for all members restored to the same point.
pub(crate) async fn write_restored_group(
    disk: &Arc<dyn Disk>,
    options: &ReplicaOptions,
    restored: &BackupPosition,
    credits: &DiscardedCredits,
) -> io::Result<()> {
    let bytes = codec::encode(&(options.province, &options.initial_members, restored.entry, restored.digest, credits));
    let known = KnownDisks { group: xxhash_rust::xxh3::xxh3_64(&bytes).max(1), disks: BTreeMap::new() };
    framed_file::write(disk, FILE, &known).await
}

impl Disks {
    pub(crate) async fn open(disk: &Arc<dyn Disk>, founded: u64) -> Result<(Self, mpsc::Receiver<()>), StartError> {
        let stored: Option<KnownDisks> = framed_file::read(disk, FILE).await?;
        let known = match stored {
            Some(known) => known,
            None => {
                // The initial members of the first start determine the id, regardless of later configuration.
                let first = KnownDisks { group: founded, disks: BTreeMap::new() };
                framed_file::write(disk, FILE, &first)
                    .await
                    .map_err(|source| StartError::Io { context: "noting the group".to_owned(), source })?;
                first
            }
        };
        let (changed, changes) = mpsc::channel(1);
        let writing = tokio::sync::Mutex::default();
        Ok((
            Self {
                group: AtomicU64::new(known.group),
                known: RwLock::new(known.disks),
                confirmed_by: RwLock::default(),
                changed,
                writing,
            },
            changes,
        ))
    }

    /// Returns the group id, or 0 if it is not known yet.
    pub(crate) fn group(&self) -> u64 {
        self.group.load(Ordering::Acquire)
    }

    /// Returns `true` if `group` is this group's id or either id is unknown. A replica without a group id adopts
    /// `group`.
    pub(crate) fn is_same_group(&self, group: u64) -> bool {
        let ours = self.group();
        if ours == 0 && group != 0 {
            self.group.store(group, Ordering::Release);
            let _ = self.changed.try_send(());
        }
        ours == 0 || group == 0 || ours == group
    }

    /// Returns the disk id of `node`, or 0 if it is unknown.
    pub(crate) fn of(&self, node: u64) -> u64 {
        self.known.read().get(&node).copied().unwrap_or(0)
    }

    /// Records the disk id of `node` on first contact. Returns `false` if `disk` is 0 or differs from the recorded id.
    pub(crate) fn check_or_record(&self, node: u64, disk: u64) -> bool {
        let known = self.known.read().get(&node).copied();
        match known {
            Some(known) => known == disk,
            None if disk == 0 => false,
            None => {
                let mut all = self.known.write();
                if all.len() < DISKS_MAX {
                    all.insert(node, disk);
                    // A write that is already requested includes this change.
                    let _ = self.changed.try_send(());
                }
                true
            }
        }
    }

    /// Records that `node` has addressed this replica by its disk id.
    pub(crate) fn record_confirmation(&self, node: u64) {
        if !self.is_confirmed_by(node) {
            self.confirmed_by.write().insert(node);
        }
    }

    /// Returns `true` if `node` has addressed this replica by its disk id. A recorded id never changes, so a later
    /// claim by `node` that it knows another disk is false.
    pub(crate) fn is_confirmed_by(&self, node: u64) -> bool {
        self.confirmed_by.read().contains(&node)
    }

    /// Rewrites the file if it is damaged or missing, and returns `true` if it was.
    pub(crate) async fn repair(&self, disk: &Arc<dyn Disk>) -> io::Result<bool> {
        let _writing = self.writing.lock().await;
        let known = KnownDisks { group: self.group(), disks: self.known.read().clone() };
        // The file may lack the ids that are about to be written.
        let is_own = |found: KnownDisks| {
            [0, known.group].contains(&found.group)
                && found.disks.iter().all(|(node, id)| known.disks.get(node) == Some(id))
        };
        framed_file::repair_unless(disk, FILE, &known, is_own).await
    }

    /// Rewrites the file whenever a new id is recorded.
    pub(crate) async fn keep(self: Arc<Self>, disk: Arc<dyn Disk>, mut changes: mpsc::Receiver<()>) {
        while changes.recv().await.is_some() {
            let _writing = self.writing.lock().await;
            let known = KnownDisks { group: self.group(), disks: self.known.read().clone() };
            if let Err(error) = framed_file::write(&disk, FILE, &known).await {
                // The id is learned again on the next contact; until then only a wiped replica could go undetected.
                tracing::warn!(%error, "the disk ids of other replicas could not be saved");
            }
        }
    }
}
