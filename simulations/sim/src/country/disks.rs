//! Tracks the durable state of each disk, write by write, for checking Raft acknowledgements.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_cluster::inspect::{DurableLog, LogPosition, is_segment, snapshot_position};
use mpss_cluster::journal::RECORDS_DIR;
use mpss_runtime::Clock;
use mpss_runtime::memory::{Device, DiskLatency};
use parking_lot::Mutex;

use crate::world::{SeededRandom, SimClock};

/// Directories of a replica's log and snapshots.
pub(crate) const LOG: &str = "log";
pub(crate) const SNAPSHOTS: &str = "snapshots";
/// Size of a snapshot's header area, in bytes.
pub(crate) const SNAPSHOT_HEAD_BYTES: usize = 64 << 10;
const VOTE: &str = "vote";
/// Distance between the two copies of the vote, in bytes.
const VOTE_COPY_BYTES: usize = 4_096;

/// One machine's disk and its durable log.
#[derive(Default)]
struct DiskView {
    device: Device,
    durable: DurableLog,
}

/// The disks of all machines. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Disks {
    views: Arc<Mutex<BTreeMap<String, DiskView>>>,
}

impl Disks {
    /// Reads a machine's disk from scratch, when it is replaced or the machine restarts.
    pub(crate) fn read(&self, machine: &str, device: &Device) {
        let mut durable = DurableLog::default();
        for name in device.names(LOG) {
            device.edit(LOG, &name, |bytes| {
                if is_segment(&name) {
                    durable.written(&name, bytes);
                } else if name == VOTE {
                    for copy in bytes.chunks(VOTE_COPY_BYTES) {
                        durable.written(&name, copy);
                    }
                }
            });
        }
        self.views.lock().insert(machine.to_owned(), DiskView { device: device.clone(), durable });
    }

    /// Records that bytes of a file became durable, and returns the log entries among them.
    pub(crate) fn on_write(&self, machine: &str, dir: &str, name: &str, bytes: &[u8]) -> Vec<(LogPosition, u64)> {
        if dir != LOG {
            return Vec::new();
        }
        let mut known = self.views.lock();
        known.entry(machine.to_owned()).or_default().durable.written(name, bytes)
    }

    /// Calls `read` with a machine's durable log and the last entry of its newest snapshot.
    pub(crate) fn inspect(&self, machine: &str, read: impl FnOnce(&DurableLog, Option<LogPosition>)) {
        let known = self.views.lock();
        if let Some(known) = known.get(machine) {
            let snapshots = known.device.durable_names(SNAPSHOTS);
            let newest = snapshots.iter().filter_map(|name| snapshot_position(name)).max();
            read(&known.durable, newest);
        }
    }
}

/// Returns the number of unsynced bytes outside the journal, which nearly always has some.
pub(crate) fn unsynced_bytes(device: &Device) -> u64 {
    device.unsynced_bytes() - device.unsynced_bytes_in(RECORDS_DIR)
}

/// Returns the latency model of a sync: 1 to 3 ms, occasionally much more, plus the delay of a slow disk.
pub(super) fn sync_latency(clock: &SimClock, random: Arc<SeededRandom>, slow: Arc<Mutex<(u64, u64)>>) -> DiskLatency {
    let clock = clock.clone();
    Arc::new(move || {
        let ms = if random.chance(10_000) { random.between(20, 200) } else { random.between(1, 3) };
        let (low, high) = *slow.lock();
        let more = if high > 0 { random.between(low, high) } else { 0 };
        clock.sleep(Duration::from_millis(ms + more))
    })
}
