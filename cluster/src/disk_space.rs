//! The disk reserve: a replica stops accepting writes before its disk is full.
//!
//! ```text
//!  free space                   commands                         entries from the leader, snapshots   blobs
//!  at least 16 reserves         all                              yes                                  yes
//!  below 16 reserves            all                              yes                                  no uploads of customers
//!  below 4 reserves             all                              yes                                  no
//!  below the reserve            those that finish accepted work  yes                                  no
//!  below an eighth of it        none                             no                                   no
//! ```

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use mpss_domain::Command;
use mpss_mutants::{Mutant, is_planted};
use mpss_runtime::{Clock, Disk};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};

/// Interval between measurements of the free space.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Subdirectories that grow with writes. Each may be a mount point.
const DIRS: [&str; 3] = ["log", "journal", "snapshots"];
/// Divisor of the reserve that gives the part left for writes in progress and for the next start.
const FLOOR_DIVISOR: u64 = 8;
/// Number of reserves that blobs leave free.
pub(crate) const BLOB_RESERVES: u64 = 4;
/// Divisor of a threshold that gives the additional space needed to rise above it again.
const HYSTERESIS_DIVISOR: u64 = 16;

/// Free space of a replica's data directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskSpace {
    /// Free space on the fullest file system of the data directory, in bytes.
    pub free_bytes: u64,
    /// Size of that file system in bytes, if it is known.
    pub total_bytes: Option<u64>,
    /// The configured reserve, in bytes.
    pub reserve_bytes: u64,
    /// `true` if the replica rejects new writes because its free space has fallen below the reserve.
    pub is_low: bool,
}

impl DiskSpace {
    /// Number of reserves that the uploads of SPs and subscribers leave free, so that a bank's statement still fits.
    pub const UPLOAD_RESERVES: u64 = 16;

    /// Returns the space that the uploads of SPs and subscribers may take, in bytes.
    #[must_use]
    pub const fn upload_room(&self) -> u64 {
        self.free_bytes.saturating_sub(self.reserve_bytes.saturating_mul(Self::UPLOAD_RESERVES))
    }
}

/// Free space relative to the reserve, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum SpaceLevel {
    Enough,
    Low,
    Exhausted,
}

/// Tracks free space and decides what may be written.
pub(crate) struct DiskGuard {
    dirs: Vec<Arc<dyn Disk>>,
    reserve_bytes: u64,
    free_bytes: AtomicU64,
    total_bytes: Mutex<Option<u64>>,
    own: watch::Sender<SpaceLevel>,
    /// The best level that a majority of the voters has.
    quorum: Mutex<SpaceLevel>,
    /// Signalled when a deleted subdirectory has been created again.
    pub(crate) dir_recreated: Notify,
}

impl DiskGuard {
    /// Creates the guard of data directory `root` and takes the first measurement.
    pub(crate) async fn open(root: &Arc<dyn Disk>, reserve_bytes: u64) -> io::Result<Arc<Self>> {
        let reserve_bytes = if is_planted(Mutant::DiskReserveIgnored) { 0 } else { reserve_bytes };
        let mut dirs = vec![root.clone()];
        for name in DIRS {
            dirs.push(root.subdir(name).await?);
        }
        let guard = Self {
            dirs,
            reserve_bytes,
            free_bytes: AtomicU64::new(u64::MAX),
            total_bytes: Mutex::default(),
            own: watch::Sender::new(SpaceLevel::Enough),
            quorum: Mutex::new(SpaceLevel::Enough),
            dir_recreated: Notify::new(),
        };
        guard.measure().await;
        Ok(Arc::new(guard))
    }

    /// Periodically measures the free space and recreates deleted subdirectories.
    pub(crate) async fn run(self: Arc<Self>, clock: Arc<dyn Clock>) {
        loop {
            clock.sleep(CHECK_INTERVAL).await;
            self.recreate_dirs().await;
            self.measure().await;
        }
    }

    async fn recreate_dirs(&self) {
        let root = &self.dirs[0];
        for (dir, name) in self.dirs[1..].iter().zip(DIRS) {
            let is_deleted = dir.free_bytes().await.is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
            if is_deleted && root.free_bytes().await.is_ok() && root.subdir(name).await.is_ok() {
                tracing::warn!(directory = name, "a directory was deleted; its files are being written again");
                self.dir_recreated.notify_one();
            }
        }
    }

    async fn measure(&self) {
        let (mut free_bytes, mut fullest) = (u64::MAX, &self.dirs[0]);
        for dir in &self.dirs {
            // A failing disk is reported by the next write to it.
            let free = dir.free_bytes().await.unwrap_or(u64::MAX);
            if free < free_bytes {
                (free_bytes, fullest) = (free, dir);
            }
        }
        let total_bytes = fullest.total_bytes();
        *self.total_bytes.lock() = total_bytes;
        self.free_bytes.store(free_bytes, Ordering::Relaxed);
        let (before, reserve_bytes) = (self.own_level(), self.reserve_bytes);
        let level = next_level(before, free_bytes, reserve_bytes);
        if level == before {
            return;
        }
        self.own.send_replace(level);
        if level == SpaceLevel::Enough {
            tracing::info!(free_bytes, reserve_bytes, "disk space has returned; this node accepts writes again");
        } else {
            tracing::error!(
                free_bytes,
                reserve_bytes,
                replicates = level == SpaceLevel::Low,
                "disk space is low; this node rejects new writes until more than replication.disk_reserve_bytes is \
                 free: free space or enlarge the volume"
            );
        }
    }

    pub(crate) fn space(&self) -> DiskSpace {
        DiskSpace {
            free_bytes: self.free_bytes.load(Ordering::Relaxed),
            total_bytes: *self.total_bytes.lock(),
            reserve_bytes: self.reserve_bytes,
            is_low: self.own_level() != SpaceLevel::Enough,
        }
    }

    pub(crate) fn own_level(&self) -> SpaceLevel {
        *self.own.borrow()
    }

    pub(crate) fn watch(&self) -> watch::Receiver<SpaceLevel> {
        self.own.subscribe()
    }

    pub(crate) fn set_quorum_level(&self, level: SpaceLevel) {
        *self.quorum.lock() = level;
    }

    /// Returns the level that applies to commands: a write needs space here and on a majority.
    pub(crate) fn level(&self) -> SpaceLevel {
        self.own_level().max(*self.quorum.lock())
    }

    /// Returns `true` if `command` may be proposed.
    pub(crate) fn admits(&self, command: &Command) -> bool {
        match self.level() {
            SpaceLevel::Enough => true,
            SpaceLevel::Low => may_use_reserve(command),
            SpaceLevel::Exhausted => false,
        }
    }

    /// Returns the space on `disk` that a snapshot may take, in bytes. It may use the reserve, because it frees the log.
    pub(crate) async fn snapshot_room(&self, disk: &Arc<dyn Disk>) -> u64 {
        disk.free_bytes().await.unwrap_or(u64::MAX).saturating_sub(self.reserve_bytes / FLOOR_DIVISOR)
    }
}

fn next_level(before: SpaceLevel, free_bytes: u64, reserve_bytes: u64) -> SpaceLevel {
    let thresholds = [(SpaceLevel::Exhausted, reserve_bytes / FLOOR_DIVISOR), (SpaceLevel::Low, reserve_bytes)];
    for (level, threshold) in thresholds {
        let margin = if before >= level { threshold / HYSTERESIS_DIVISOR } else { 0 };
        if free_bytes < threshold.saturating_add(margin) {
            return level;
        }
    }
    SpaceLevel::Enough
}

/// Returns `true` if `command` finishes work that was accepted earlier, or if staff need it to sign in, read, revoke
/// access, replace a replica, accept a loss, disconnect a province or acknowledge an alarm.
fn may_use_reserve(command: &Command) -> bool {
    matches!(
        command,
        Command::Tick
            | Command::Recall(_)
            | Command::CompareDigest(_)
            | Command::AcknowledgeEffects(_)
            | Command::BeginCalls(_)
            | Command::RecordCalls(_)
            | Command::RecordHold(_)
            | Command::RecordPayment(_)
            | Command::AbandonPayment(_)
            | Command::ClosePhoneOrder(_)
            | Command::CapturePayment(_)
            | Command::RecordCapture(_)
            | Command::ReversePayment(_)
            | Command::RecordReversal(_)
            | Command::RecordRefund(_)
            | Command::RecordDeliveries(_)
            | Command::RecordTransferCredit(_)
            | Command::RecordAward(_)
            | Command::RecordSmsResults(_)
            | Command::SignIn(_)
            | Command::RecordAuditEvents(_)
            | Command::ChangeUser(_)
            | Command::RevokeToken(_)
            | Command::RevokeSpKey(_)
            | Command::RecordLineEvent(_)
            | Command::PermitGroupChange(_)
            | Command::AcceptJournalLoss(_)
            | Command::AcknowledgeAlarm(_)
            | Command::SetProvinceConnected(_)
            | Command::RecordReport(_)
            | Command::DecideApproval(_)
    )
}

/// Returns `true` if `error` reports a full disk or an exceeded quota.
pub(crate) fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::FileDisk;

    use super::SpaceLevel::{Enough, Exhausted, Low};
    use super::*;

    #[tokio::test]
    async fn deleted_subdirectory_is_recreated() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let root: Arc<dyn Disk> = Arc::new(FileDisk::open(dir.path()).expect("opens"));
        let guard = DiskGuard::open(&root, 0).await.expect("opens");
        std::fs::remove_dir(dir.path().join("log")).expect("removed");
        guard.recreate_dirs().await;
        assert!(dir.path().join("log").is_dir());
        guard.dir_recreated.notified().await;
    }

    #[test]
    fn level_falls_at_threshold_and_rises_above_margin() {
        for (before, free_bytes, expected) in [
            (Enough, 1_280, Enough),
            (Enough, 1_279, Low),
            (Enough, 159, Exhausted),
            (Low, 160, Low),
            (Low, 1_359, Low),
            (Low, 1_360, Enough),
            (Exhausted, 169, Exhausted),
            (Exhausted, 170, Low),
        ] {
            assert_eq!(next_level(before, free_bytes, 1_280), expected, "{before:?} {free_bytes}");
        }
        assert_eq!(next_level(Enough, 0, 0), Enough);
    }
}
