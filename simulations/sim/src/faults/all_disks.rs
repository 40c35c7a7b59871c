//! Faults that hit the disks of all replicas of a province at once.

use std::ops::Range;
use std::time::Duration;

use mpss_cluster::inspect::{is_segment, snapshot_position, used_bytes};
use mpss_cluster::journal::RECORDS_DIR;
use mpss_cluster::scrub::DataKind;
use mpss_domain::ProvinceId;
use mpss_domain::state::journal::JournalBody;
use mpss_runtime::Random;
use mpss_runtime::memory::{Crash, Damage, Device};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::Injector;
use crate::country::{LOG, SNAPSHOT_HEAD_BYTES, SNAPSHOTS};
use crate::oracle::expected_data::{DamagedFile, ExpectedData, ExpectedRecord};
use crate::scenario::{FaultKind, Injection, Target};

/// Number of records that one fault damages on each replica alone.
const FLIPS_PER_REPLICA: usize = 8;
/// Time for which a fault waits for a snapshot or a blob to be written.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);
const BLOBS: &str = "blobs";
const BLOB_BYTES: usize = 600;
/// Directories and names of the metadata files.
const METADATA: [(&str, &str); 5] =
    [("", "identity"), ("", "disks"), ("", "incarnations"), (LOG, "vote"), (LOG, "newest")];
/// Size of the smallest metadata frame, in bytes. Padding may follow it.
const METADATA_BYTES_MIN: usize = 10;

impl Injector {
    pub(super) async fn inject_on_all_disks(&mut self, injection: &Injection) {
        let Target::Province(province) = injection.target else { return self.skip(injection) };
        if self.supervisor.has_lost(province) {
            return self.skip(injection);
        }
        let names = self.country.names_of(province);
        let devices: Vec<Device> = names.iter().map(|name| self.country.device(name)).collect();
        let span = self.begin_span(injection, &province.to_string(), "");
        match injection.kind {
            FaultKind::AllDisksFull => self.fill_all_disks(injection, &names, &devices).await,
            FaultKind::PowerCut => {
                if self.below(100) < injection.strength {
                    self.take_snapshots(&names).await;
                }
                self.interrupt_power(injection, &names).await;
            }
            FaultKind::IndexLost => {
                devices.iter().for_each(Device::clear_store_substitute);
                self.interrupt_power(injection, &names).await;
            }
            kind => {
                if kind == FaultKind::BitFlipFiles {
                    self.damage_blob(province, &names).await;
                    for name in names.iter().filter(|name| self.country.is_running(name)) {
                        self.damage_replica_files(province, name);
                    }
                } else {
                    self.damage_journals(injection, province, &devices);
                }
                if injection.lasts_ms > 0 {
                    self.interrupt_power(injection, &names).await;
                }
                // On the other nodes, the damage stays until a read or a later pass finds it.
                for node in names.iter().filter(|_| self.below(2) == 0).filter_map(|name| self.country.context(name)) {
                    let _ = node.replica.scrub().request();
                }
            }
        }
        self.end_span(span);
    }

    fn index_in(&self, range: Range<usize>) -> usize {
        range.start + self.below(range.len() as u64) as usize
    }

    fn flipped_bit_in(&self, bytes: Range<usize>) -> Damage {
        Damage::FlippedBit(self.index_in(8 * bytes.start..8 * bytes.end))
    }

    /// Crashes all processes and drops or tears their unsynced writes. Returns each machine with its generation.
    fn cut_power(&self, names: &[String]) -> Vec<(String, u64)> {
        let mut stopped = Vec::new();
        for name in names {
            let unsynced = self.country.device(name).unsynced_bytes_in(RECORDS_DIR);
            self.country.tally().add("unsynced journal bytes at power cuts", unsynced);
            let crash = if self.below(2) == 0 { Crash::Lost } else { Crash::Torn(self.below(unsynced + 100) as usize) };
            stopped.extend(self.country.crash(name, crash).map(|exit| (name.clone(), exit.generation)));
        }
        stopped
    }

    fn restart_all(&self, stopped: Vec<(String, u64)>) -> JoinSet<()> {
        let mut restarts = JoinSet::new();
        for (name, generation) in stopped {
            let supervisor = self.supervisor.clone();
            restarts.spawn(async move { supervisor.restart(&name, generation).await });
        }
        restarts
    }

    async fn interrupt_power(&mut self, injection: &Injection, names: &[String]) {
        let stopped = self.cut_power(names);
        self.wait(injection.lasts_ms).await;
        self.restart_all(stopped).join_all().await;
    }

    async fn take_snapshots(&self, names: &[String]) {
        let mut snapshots = JoinSet::new();
        for name in names {
            let Some(replica) = self.country.context(name).map(|node| node.replica) else { continue };
            snapshots.spawn(async move { matches!(timeout(WRITE_TIMEOUT, replica.snapshot_now()).await, Ok(Ok(()))) });
        }
        let taken = snapshots.join_all().await;
        self.country.tally().add("snapshots before power cuts", taken.into_iter().map(u64::from).sum());
    }

    async fn fill_all_disks(&mut self, injection: &Injection, names: &[String], devices: &[Device]) {
        for (name, device) in names.iter().zip(devices) {
            self.supervisor.expect_disk_errors(name);
            device.set_capacity(Some(device.used() + *self.random.pick(&[0, 4_096, injection.strength])));
        }
        self.wait(injection.lasts_ms / 2).await;
        let restarts = self.restart_all(self.cut_power(names));
        self.country.tally().add("starts on full disks", restarts.len() as u64);
        self.wait(injection.lasts_ms / 2).await;
        for device in devices {
            device.set_capacity(None);
        }
        restarts.join_all().await;
    }

    fn damage_journals(&self, injection: &Injection, province: ProvinceId, devices: &[Device]) {
        let is_same_place = self.below(100) < injection.strength;
        let (destroyed, excused) = self.country.oracles().expected(province, |data| {
            data.damage_journal(devices, |data| match injection.kind {
                _ if data.records.is_empty() => {}
                FaultKind::BitFlipJournal => self.flip_record_bits(&data.records, devices, is_same_place),
                FaultKind::BadSectors => self.break_sectors(&data.records, devices, is_same_place),
                _ => self.lose_record_files(data, devices, is_same_place),
            })
        });
        self.country.trace().log(format!("{province}: {destroyed} copies of records destroyed, {excused} last ones"));
        self.country.tally().add(&format!("records hit by {}", injection.kind), destroyed);
        self.country.tally().add("records left without a copy", excused);
    }

    fn flip_record_bits(&self, records: &[ExpectedRecord], devices: &[Device], is_same_place: bool) {
        let flip = |device: &Device, record: &ExpectedRecord| {
            device.damage(RECORDS_DIR, &record.file(), self.flipped_bit_in(record.place()));
        };
        for (position, device) in devices.iter().enumerate() {
            for _ in 0..FLIPS_PER_REPLICA {
                flip(device, self.random.pick(records));
            }
            // Only this replica keeps its copy of one record.
            let record = self.random.pick(records);
            for other in devices[..position].iter().chain(&devices[position + 1..]) {
                flip(other, record);
            }
        }
        if is_same_place {
            // A recent CDR is probably in no CDR file yet.
            let cdr = records.iter().rev().filter(|one| matches!(one.record.body, JournalBody::Charged(_))).nth(2);
            for record in cdr.into_iter().chain([self.random.pick(records), self.random.pick(records)]) {
                for device in devices {
                    flip(device, record);
                }
            }
        }
    }

    fn break_sectors(&self, records: &[ExpectedRecord], devices: &[Device], is_same_place: bool) {
        let common = self.random.pick(records);
        for device in devices {
            let record = if is_same_place { common } else { self.random.pick(records) };
            device.damage(RECORDS_DIR, &record.file(), Damage::UnreadableSector(record.place().start));
        }
    }

    fn lose_record_files(&self, data: &ExpectedData, devices: &[Device], is_same_place: bool) {
        let files: Vec<_> = data.files().collect();
        // While there is only one file, some replicas keep it.
        let choices = if is_same_place { files.len() } else { files.len().max(2) };
        let first = self.index_in(0..choices);
        for (position, device) in devices.iter().enumerate() {
            let index = if is_same_place { first } else { (first + position) % choices };
            let Some(&records) = files.get(index) else { continue };
            let record = self.random.pick(records);
            if self.below(2) == 0 {
                device.remove(RECORDS_DIR, &record.file());
            } else {
                device.damage(RECORDS_DIR, &record.file(), Damage::Truncation(self.index_in(record.place())));
            }
        }
    }

    /// Flips one bit in the newest log segment, in the snapshot and in a metadata file of a running replica.
    fn damage_replica_files(&self, province: ProvinceId, machine: &str) {
        let device = self.country.device(machine);
        let file = |dir: &'static str, name: String| DamagedFile {
            machine: machine.to_owned(),
            dir,
            bytes: device.durable_contents(dir, &name),
            name,
        };
        if let Some(name) = device.names(LOG).into_iter().rfind(|name| is_segment(name)) {
            let mut segment = file(LOG, name);
            let used = used_bytes(&segment.bytes);
            segment.bytes.truncate(used);
            self.flip_file_bit(province, DataKind::Log, 0..used, segment);
        }
        if let Some(name) = device.names(SNAPSHOTS).into_iter().rfind(|name| snapshot_position(name).is_some()) {
            let snapshot = file(SNAPSHOTS, name);
            self.flip_file_bit(province, DataKind::Snapshot, SNAPSHOT_HEAD_BYTES..snapshot.bytes.len(), snapshot);
        }
        let (dir, name) = *self.random.pick(&METADATA);
        self.flip_file_bit(province, DataKind::Metadata, 0..METADATA_BYTES_MIN, file(dir, name.to_owned()));
    }

    /// Stores a new blob on all replicas and flips a bit of a different byte in each copy.
    async fn damage_blob(&self, province: ProvinceId, names: &[String]) {
        // The repair needs a majority for each byte.
        if names.len() < 3 {
            return;
        }
        let mut bytes = vec![0; BLOB_BYTES];
        self.random.fill(&mut bytes);
        for name in names {
            let Some(replica) = self.country.context(name).map(|node| node.replica) else { return };
            let stored = timeout(WRITE_TIMEOUT, Box::pin(replica.blobs().put(&bytes))).await;
            if !matches!(stored, Ok(Ok(_))) {
                return;
            }
        }
        let share = BLOB_BYTES / names.len();
        for (position, machine) in names.iter().enumerate() {
            let device = self.country.device(machine);
            if let Some(name) = device.names(BLOBS).into_iter().find(|name| device.contents(BLOBS, name) == bytes) {
                let file = DamagedFile { machine: machine.clone(), dir: BLOBS, name, bytes: bytes.clone() };
                self.flip_file_bit(province, DataKind::Blobs, position * share..(position + 1) * share, file);
            }
        }
    }

    /// Flips a bit in `place` of `file`, unless the file is being rewritten or already has a flipped bit: a starting
    /// replica corrects only one.
    fn flip_file_bit(&self, province: ProvinceId, kind: DataKind, place: Range<usize>, mut file: DamagedFile) {
        let device = self.country.device(&file.machine);
        if place.is_empty() || place.end > file.bytes.len() || !file.is_on(&device) {
            return;
        }
        self.country.oracles().expected(province, |data| {
            let mut earlier = data.damaged_files.iter();
            if earlier.any(|other| other.machine == file.machine && other.name == file.name && other.is_on(&device)) {
                return;
            }
            let damage = self.flipped_bit_in(place);
            device.damage(file.dir, &file.name, damage);
            damage.apply(&mut file.bytes);
            self.country.trace().log(format!("{}: {damage:?} in {}/{}", file.machine, file.dir, file.name));
            self.country.tally().count(&format!("bits flipped in {}", kind.name()));
            data.damaged_kinds.insert(kind);
            data.damaged_files.push(file);
        });
    }
}
