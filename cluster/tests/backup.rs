//! Tests of restoring a lost group from a backup or from one surviving data directory.

use std::assert_matches;
use std::sync::Arc;
use std::time::Duration;

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{admit, open_account, propose, province, quick, tick, until, within};
use mpss_cluster::ReplicaOptions;
use mpss_cluster::backup::{BackupError, BackupOptions, BackupPosition, Point, Tolerance, log_end, restore, verify};
use mpss_cluster::journal::{RECORDS_DIR, file_name};
use mpss_cluster::scrub::{DataKind, ScrubStatus};
use mpss_cluster::verify as offline;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::ImportedFile;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdPolicy;
use mpss_domain::{Command, CommandEnvelope, LogTime, OrderId, PaymentId, ProvinceId, ReversalId, State, command};
use mpss_runtime::Disk;
use mpss_runtime::memory::{Crash, Device};

fn keep(group: &MemoryGroup, node: u64, to: &Device) -> tokio::sync::watch::Receiver<u64> {
    group.replica(node).start_backup(BackupOptions {
        disk: to.open(),
        snapshot_interval: Duration::ZERO,
        snapshots_retained: 2,
    })
}

async fn check(from: &Device, to: Point) -> Result<BackupPosition, BackupError> {
    let disk: Arc<dyn Disk> = from.open();
    verify(&disk, to, &mut |_| {}).await
}

/// Restores and starts all initial members of a group of the same size.
async fn restore_group(lost: MemoryGroup, from: &Device, to: Point) -> MemoryGroup {
    let mut group = MemoryGroup { devices: Default::default(), nodes: Default::default(), ..lost };
    let source: Arc<dyn Disk> = from.open();
    for node in group.initial_members.keys().copied().collect::<Vec<_>>() {
        let device = Device::default();
        device.set_store_substitute();
        let (env, _) = group.machine(node, &device, &address(node));
        let options = ReplicaOptions::new(node, province(), group.initial_members.clone());
        restore(&source, to, Tolerance::Nothing, &options, &env, &mut |_| {}).await.expect("restored");
        group.devices.insert(node, device);
    }
    for node in group.initial_members.keys().copied().collect::<Vec<_>>() {
        group.start_node(node).await.expect("starts");
    }
    group
}

fn crash_all(mut group: MemoryGroup) -> MemoryGroup {
    for node in group.initial_members.keys().copied().collect::<Vec<_>>() {
        group.crash(node, Crash::Kept);
    }
    group
}

fn sps(state: &State) -> Vec<String> {
    state.sps().map(|sp| sp.name.clone()).collect()
}

#[tokio::test(start_paused = true)]
async fn lost_group_is_restored_from_follower_backup() {
    let group = MemoryGroup::start_tuned(3, quick).await;
    let leader = group.leader().await;
    let (follower, backup) = (leader % 3 + 1, Device::default());
    let mut reached = keep(&group, follower, &backup);
    let mut last = 0;
    for round in 0..3 {
        for number in 0..5 {
            last = propose(group.replica(leader), admit(&format!("sp {round}-{number}"))).await.index;
        }
        until(group.replica(follower), "the entry", |status| status.applied >= last).await;
        group.replica(follower).snapshot_now().await.expect("a snapshot");
        within("the backup", reached.wait_for(|reached| *reached >= last)).await.expect("it is kept");
    }
    let before = group.replica(follower).read(sps);
    let group = restore_group(crash_all(group), &backup, Point::Newest).await;
    let leader = group.leader().await;
    let after = propose(group.replica(leader), admit("afterwards")).await.index;
    assert!(after > last + (1 << 31), "index {after} may have been used before");
    for node in 1..=3 {
        until(group.replica(node), "the new entry", |status| status.applied >= after).await;
        let now = group.replica(node).read(sps);
        assert_eq!((&now[..before.len()], now.len()), (&before[..], before.len() + 1), "replica {node}");
    }
    // The restored group survives an ordinary restart.
    let mut group = crash_all(group);
    for node in 1..=3 {
        group.start_node(node).await.expect("starts again");
    }
    let leader = group.leader().await;
    propose(group.replica(leader), admit("after another start")).await;
}

#[tokio::test(start_paused = true)]
async fn backup_replays_to_any_point_since_oldest_snapshot() {
    let group = MemoryGroup::start(1).await;
    let backup = Device::default();
    let mut reached = keep(&group, 1, &backup);
    let mut states = Vec::new();
    for number in 0..40 {
        let index = propose(group.replica(1), admit(&format!("sp {number}"))).await.index;
        states.push(group.replica(1).read(|state| (index, state.now(), state.digest())));
        if number % 10 == 9 {
            within("the backup", reached.wait_for(|reached| *reached >= index)).await.expect("it is kept");
            group.replica(1).snapshot_now().await.expect("a snapshot");
        }
    }
    // The next backup round copies the last snapshot and keeps two.
    let index = propose(group.replica(1), admit("last")).await.index;
    within("the backup", reached.wait_for(|reached| *reached >= index)).await.expect("it is kept");

    for (index, at, digest) in &states[30..] {
        let by_index = check(&backup, Point::Entry(*index)).await.expect("it is in the backup");
        assert_eq!((by_index.entry, by_index.at, by_index.digest), (*index, *at, *digest));
        let by_time = check(&backup, Point::Time(*at)).await.expect("it is in the backup");
        assert!(by_time.entry >= *index && by_time.at == *at, "{by_time:?}, not {at} and entry {index}");
    }
    let error = check(&backup, Point::Entry(states[3].0)).await.expect_err("it was pruned");
    assert_matches!(error, BackupError::Incompatible(_), "{error}");
    for to in [Point::Entry(index + 1_000), Point::Time(LogTime(1)), Point::Time(LogTime(states[39].1.0 + 3_600_000))] {
        let error = check(&backup, to).await.expect_err("it is outside");
        assert!(error.to_string().contains("outside the backup: it has entries"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn journal_gap_in_backup_is_replayed_and_copied_later() {
    let mut group = MemoryGroup::start_tuned(3, |options| {
        quick(options);
        options.cold_policy = Some(ColdPolicy { after_ms: 1_000, rows_max: 1_000 });
    })
    .await;
    let leader = group.leader().await;
    let (backup_node, backup) = (leader % 3 + 1, Device::default());
    let replica = group.replica(backup_node);
    until(replica, "the policy", |_| replica.read(State::cold_policy).is_some()).await;
    let (now, sichuan) = (replica.read(State::now), ProvinceId::new(51).expect("a province"));
    let (order, payment) = (OrderId::issue(now, sichuan, 0), PaymentId::issue(now, sichuan, 1));
    let reversal = ReversalId::issue(now, sichuan, 2);
    propose(
        replica,
        CommandEnvelope::internal(Command::ReversePayment(command::ReversePayment { payment, reversal, order })),
    )
    .await;
    until(replica, "the payment to leave", |_| replica.read(|state| state.may_be_cold(payment.into()))).await;

    // The replica restarts without its record files. Drop all responses to it.
    replica.snapshot_now().await.expect("taken");
    group.crash(backup_node, Crash::Kept);
    damage(&group.devices[&backup_node], RECORDS_DIR, &file_name(0), Fault::Delete).await;
    let set_deaf = |group: &MemoryGroup, deaf| {
        (1..=3).for_each(|node| group.network.set_deaf(&address(backup_node), &address(node), deaf));
    };
    set_deaf(&group, true);
    group.start_node(backup_node).await.expect("starts again");
    let mut reached = keep(&group, backup_node, &backup);
    let mut advance = async |group: &MemoryGroup| {
        let index = propose(group.replica(leader), tick()).await.index;
        within("the backup", reached.wait_for(|reached| *reached >= index)).await.expect("it is kept");
    };
    advance(&group).await;
    let with_gap = backup.copy();
    let has_first_record = |backup: &Device| records(backup).iter().take(8).any(|byte| *byte != 0);
    assert!(!has_first_record(&with_gap));

    set_deaf(&group, false);
    group.replica(backup_node).read_with_cold(&[payment.into()], |_| ()).await.expect("the gap is filled");
    group.replica(backup_node).snapshot_now().await.expect("taken");
    advance(&group).await;
    advance(&group).await;
    check(&backup, Point::Newest).await.expect("it is complete");
    assert!(has_first_record(&backup));
    let group = restore_group(crash_all(group), &with_gap, Point::Newest).await;
    let first = |state: &State| state.payment(payment).and_then(|row| row.reversal);
    assert_eq!(group.replica(group.leader().await).read_with_cold(&[payment.into()], first).await, Ok(Some(reversal)));
}

#[tokio::test(start_paused = true)]
async fn group_is_restored_from_one_data_directory() {
    let group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let left = leader % 3 + 1;
    for number in 0..20 {
        propose(group.replica(leader), admit(&format!("sp {number}"))).await;
        if number == 10 {
            group.replica(left).snapshot_now().await.expect("a snapshot");
        }
    }
    let last = propose(group.replica(leader), admit("last")).await.index;
    until(group.replica(left), "the entry", |status| status.applied >= last).await;
    let before = group.replica(left).read(sps);
    let group = crash_all(group);
    let survivor = group.devices[&left].copy();
    let group = restore_group(group, &survivor, Point::Newest).await;
    let leader = group.leader().await;
    assert_eq!(group.replica(leader).read(sps), before);
}

#[derive(Debug, Clone, Copy)]
enum Fault {
    Flip(usize),
    Cut(usize),
    Zero,
    Delete,
}

async fn damage(device: &Device, dir: &str, name: &str, fault: Fault) {
    match fault {
        Fault::Flip(at) => device.edit(dir, name, |bytes| bytes[at] ^= 0x40),
        Fault::Cut(length) => device.edit(dir, name, |bytes| bytes.truncate(length)),
        Fault::Zero => device.edit(dir, name, |bytes| bytes.fill(0)),
        Fault::Delete => device.open().subdir(dir).await.expect("a directory").remove(name).await.expect("removed"),
    }
}

/// Returns the directory, name and length of each file.
fn files(backup: &Device) -> Vec<(&'static str, String, usize)> {
    let mut files = Vec::new();
    for dir in ["", RECORDS_DIR, "blobs"] {
        for name in backup.names(dir) {
            let length = backup.edit(dir, &name, |bytes| bytes.len());
            files.push((dir, name, length));
        }
    }
    files
}

/// Returns the first record file, which is the whole journal in these tests.
fn records(device: &Device) -> Vec<u8> {
    device
        .names(RECORDS_DIR)
        .first()
        .map(|name| device.edit(RECORDS_DIR, name, |bytes| bytes.clone()))
        .unwrap_or_default()
}

/// Returns a group and the backup of replica 1. It has two snapshots, a blob, and records before its oldest log file.
async fn backed_up_group(size: u64) -> (MemoryGroup, Device) {
    let (group, backup) = (MemoryGroup::start(size).await, Device::default());
    let leader = group.replica(group.leader().await);
    let mut reached = keep(&group, 1, &backup);
    group.replica(1).blobs().put(b"a blob").await.expect("kept");
    for round in 0..7 {
        let index = propose(leader, if round < 5 { open_account(round) } else { tick() }).await.index;
        within("the backup", reached.wait_for(|reached| *reached >= index)).await.expect("it is kept");
        if round < 3 {
            group.replica(1).snapshot_now().await.expect("a snapshot");
        }
    }
    (group, backup)
}

async fn restore_into(
    group: &MemoryGroup,
    from: &Device,
    to: Point,
    tolerance: Tolerance,
    target: &Device,
) -> Result<BackupPosition, BackupError> {
    let (env, _) = group.machine(1, target, &address(1));
    let options = ReplicaOptions::new(1, province(), group.initial_members.clone());
    Ok(restore(&from.open(), to, tolerance, &options, &env, &mut |_| {}).await?.position)
}

async fn until_scrub(group: &MemoryGroup, wanted: impl Fn(&ScrubStatus) -> bool) -> ScrubStatus {
    let mut status = group.replica(1).scrub().status();
    let seen = within("the scrub", status.wait_for(|all| all.get(&DataKind::Backup).is_some_and(&wanted))).await;
    seen.expect("it runs")[&DataKind::Backup].clone()
}

#[tokio::test(start_paused = true)]
async fn any_damage_to_any_backup_file_is_rejected() {
    let (group, backup) = backed_up_group(1).await;
    let backup = backup.copy();
    let group = crash_all(group);
    let target = Device::default();
    let end = check(&backup, Point::Newest).await.expect("it is intact");
    assert!(files(&backup).len() >= 9, "{:?}", files(&backup));
    for (dir, name, length) in files(&backup) {
        let mut faults = vec![Fault::Zero, Fault::Delete];
        faults.extend([0, length / 2, length - 1].into_iter().flat_map(|at| [Fault::Flip(at), Fault::Cut(at)]));
        if name.starts_with("log-") {
            // The boundary after the first record.
            let payload = backup.edit(dir, &name, |bytes| usize::from(u16::from_le_bytes([bytes[0], bytes[1]])));
            faults.push(Fault::Cut((64 + payload).next_multiple_of(8) % length));
        }
        for fault in faults {
            let copy = backup.copy();
            damage(&copy, dir, &name, fault).await;
            let error = check(&copy, Point::Newest).await.expect_err(&name).to_string();
            assert!(error.contains(&name), "{name}, {fault:?}: {error}");
            restore_into(&group, &copy, Point::Newest, Tolerance::Nothing, &target).await.expect_err(&name);
        }
    }
    target.fail_sync_after(2);
    restore_into(&group, &backup, Point::Newest, Tolerance::Nothing, &target).await.expect_err("the disk fails");
    target.crash(Crash::Kept);
    assert_eq!(restore_into(&group, &backup, Point::Newest, Tolerance::Nothing, &target).await.expect("restored"), end);
}

#[tokio::test(start_paused = true)]
async fn backup_of_a_later_release_is_refused_with_any_tolerance() {
    let (group, backup) = backed_up_group(1).await;
    let group = crash_all(group);
    for name in ["backup", "manifest", "blob-list"] {
        let copy = backup.copy();
        copy.edit("", name, |bytes| {
            // The version follows the checksum and the length.
            bytes[8] = 9;
            let checksum = crc32c::crc32c(&bytes[4..]);
            bytes[..4].copy_from_slice(&checksum.to_le_bytes());
        });
        let error =
            restore_into(&group, &copy, Point::Newest, Tolerance::Loss, &Device::default()).await.expect_err(name);
        assert_matches!(error, BackupError::Io { source, .. } if source.to_string().contains("version 9"), "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn damaged_backup_is_restored_only_with_enough_tolerance() {
    let (group, backup) = backed_up_group(1).await;
    let (backup, group) = (backup.copy(), crash_all(group));
    let (end, journal) = (check(&backup, Point::Newest).await.expect("it is intact"), records(&backup));
    let attempt = async |to: Point, tolerance: Tolerance| {
        let target = Device::default();
        restore_into(&group, &backup, to, tolerance, &target).await.map(|_| records(&target))
    };

    let snapshot = backup.names("").pop().expect("the newest snapshot");
    damage(&backup, "", &snapshot, Fault::Delete).await;
    damage(&backup, RECORDS_DIR, &file_name(0), Fault::Cut(journal.len() - 1)).await;
    assert!(attempt(Point::Newest, Tolerance::Damage).await.expect("replayed").starts_with(&journal));

    let (_, log, length) = files(&backup).into_iter().rfind(|file| file.1.starts_with("log-")).expect("a log");
    damage(&backup, "", &log, Fault::Flip(length - 1)).await;
    attempt(Point::Newest, Tolerance::Loss).await.expect_err("the last entry is lost");
    let earlier = Point::Entry(end.entry - 1);
    attempt(earlier, Tolerance::Damage).await.expect("it is not affected");

    damage(&backup, RECORDS_DIR, &file_name(0), Fault::Flip(0)).await;
    attempt(earlier, Tolerance::Damage).await.expect_err("the first record is lost");
    attempt(earlier, Tolerance::Loss).await.expect("the loss is allowed");
}

#[tokio::test(start_paused = true)]
async fn scrub_repairs_every_backup_file() {
    let (group, backup) = backed_up_group(1).await;
    for fault in [Fault::Flip(3), Fault::Cut(3), Fault::Delete] {
        for (dir, name, _) in files(&backup) {
            damage(&backup, dir, &name, fault).await;
        }
        let request = group.replica(1).scrub().request();
        let status = until_scrub(&group, |status| status.served_request >= request).await;
        assert!(status.unrepaired.is_empty(), "{fault:?}: {status:?}");
        check(&backup, Point::Newest).await.expect("it is repaired");
    }
}

#[tokio::test(start_paused = true)]
async fn interrupted_backup_is_reported_valid_and_resumed() {
    let (mut group, backup) = backed_up_group(1).await;
    // A round syncs the log, the journal, and the manifest after each.
    for syncs in 0..4 {
        backup.fail_sync_after(syncs);
        let index = propose(group.replica(1), open_account(100 + syncs)).await.index;
        until_scrub(&group, |status| !status.unrepaired.is_empty()).await;
        group.crash(1, Crash::Kept);
        backup.crash(Crash::Torn(20));
        check(&backup, Point::Newest).await.expect("a torn write is not damage");
        group.start_node(1).await.expect("starts again");
        group.leader().await;
        let mut reached = keep(&group, 1, &backup);
        within("the backup", reached.wait_for(|reached| *reached >= index)).await.expect("it is kept");
        check(&backup, Point::Entry(index)).await.expect("it has resumed");
    }
}

#[tokio::test(start_paused = true)]
async fn merge_repairs_directories_of_one_group() {
    let (group, backup) = backed_up_group(3).await;
    let (backup, group) = (backup.copy(), crash_all(group));
    let devices: Vec<Device> = group.devices.values().map(Device::copy).collect();
    let journals: Vec<_> = devices.iter().map(records).collect();
    let is_intact =
        async |device: &Device| offline::check(&device.open(), &mut |_| {}).await.expect("read").damage.is_empty();
    // Only replica 1 has a snapshot.
    for (device, fault) in devices.iter().zip([Fault::Flip(0), Fault::Delete, Fault::Flip(journals[2].len() - 9)]) {
        assert!(is_intact(device).await);
        damage(device, RECORDS_DIR, &file_name(0), fault).await;
        assert!(!is_intact(device).await, "{fault:?}");
    }
    let stranger = Device::default();
    restore_into(&group, &backup, Point::Newest, Tolerance::Nothing, &stranger).await.expect("restored");
    let refused = offline::merge(&[devices[1].open(), stranger.open()], &mut |_| {}).await;
    assert_matches!(refused, Err(BackupError::Incompatible(_)));

    let disks: Vec<_> = devices.iter().chain([&backup]).map(Device::open).collect();
    offline::merge(&disks, &mut |_| {}).await.expect("merged");
    for (device, journal) in devices.iter().zip(&journals) {
        assert!(is_intact(device).await && journal.starts_with(&records(device)));
    }
}

#[tokio::test(start_paused = true)]
async fn blobs_are_backed_up_restored_and_verified() {
    let group = MemoryGroup::start(1).await;
    let backup = Device::default();
    let mut names = backup.names_changed();
    let mut ids = vec![group.replica(1).blobs().put(b"before the backup").await.expect("kept")];
    let mut reached = keep(&group, 1, &backup);
    let last = propose(group.replica(1), admit("sp")).await.index;
    within("the backup", reached.wait_for(|reached| *reached >= last)).await.expect("it is kept");
    ids.push(group.replica(1).blobs().put(b"while it is kept").await.expect("kept"));
    while !ids.iter().all(|id| backup.names("blobs").contains(&hex::encode(id))) {
        within("the blobs", names.changed()).await.expect("the device is there");
    }
    let group = restore_group(crash_all(group), &backup, Point::Newest).await;
    for id in &ids {
        group.replica(1).blobs().open(*id).await.expect("it is restored");
    }
    check(&backup, Point::Newest).await.expect("it is complete");
    let name = hex::encode(ids[0]);
    backup.edit("blobs", &name, |bytes| bytes[0] ^= 1);
    let error = check(&backup, Point::Newest).await.expect_err("a blob is corrupt");
    assert!(error.to_string().contains(&name), "{error}");
}

#[tokio::test(start_paused = true)]
async fn backup_without_a_blob_that_its_log_refers_to_is_rejected() {
    let (group, backup) = (MemoryGroup::start(1).await, Device::default());
    let mut reached = keep(&group, 1, &backup);
    let before = propose(group.replica(1), admit("sp")).await.index;
    let (layout, sum) = ("canonical".parse().expect("a layout"), mpss_domain::Money::ZERO);
    let file = ImportedFile {
        sha256: [7; 32],
        layout,
        layout_version: 0,
        lines: 0,
        sum,
        balances: None,
        scope: Default::default(),
    };
    let day = group.replica(1).read(State::open_day);
    let import = Command::ImportFile(Box::new(command::ImportFile { counterparty: Counterparty::Bank, day, file }));
    let last = propose(group.replica(1), CommandEnvelope::internal(import)).await.index;
    within("the backup", reached.wait_for(|reached| *reached >= last)).await.expect("it is kept");
    check(&backup, Point::Entry(1)).await.expect_err("it precedes the first command");
    check(&backup, Point::Entry(before)).await.expect("the blob is not needed yet");
    let error = check(&backup, Point::Newest).await.expect_err("the blob was never copied").to_string();
    assert!(error.contains(&hex::encode([7_u8; 32])) && error.contains("--allow-loss"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn extra_bytes_are_reported_and_removed_by_merge() {
    let group = crash_all(backed_up_group(1).await.0);
    let first = file_name(0);
    for (dir, name) in [("", "identity"), ("", "disks"), ("log", "newest"), (RECORDS_DIR, first.as_str())] {
        let device = group.devices[&1].copy();
        device.edit(dir, name, |bytes| bytes.extend([7_u8; 5_000]));
        let found = offline::check(&device.open(), &mut |_| {}).await.expect("read").damage;
        assert!(found.iter().any(|what| what.contains(name)), "{name}: {found:?}");
        offline::merge(&[device.open()], &mut |_| {}).await.expect("merged");
        assert!(!device.contents(dir, name).ends_with(&[7; 8]), "{name}");
        assert!(offline::check(&device.open(), &mut |_| {}).await.expect("read").damage.is_empty(), "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn lost_identities_are_rewritten_by_merge() {
    let mut group = crash_all(backed_up_group(3).await.0);
    // A restarted replica takes part only after a peer has recorded its incarnation.
    for node in 1..=3 {
        group.start_node(node).await.expect("starts again");
    }
    let last = propose(group.replica(group.leader().await), tick()).await.index;
    for node in 1..=3 {
        until(group.replica(node), "the entry", |status| status.applied >= last).await;
    }
    let group = crash_all(group);
    let devices: Vec<Device> = group.devices.values().map(Device::copy).collect();
    let identities = || devices.iter().map(|device| device.contents("", "identity")).collect::<Vec<_>>();
    let intact = identities();
    for (device, fault) in devices.iter().zip([Fault::Zero, Fault::Delete, Fault::Cut(9)]) {
        damage(device, "", "identity", fault).await;
    }
    let disks: Vec<_> = devices.iter().map(Device::open).collect();
    offline::merge(&disks[..1], &mut |_| {}).await.expect_err("no peer knows the owner");
    offline::merge(&disks, &mut |_| {}).await.expect("merged");
    assert_eq!(identities(), intact);
}

#[tokio::test(start_paused = true)]
async fn end_of_a_backup_with_a_lost_log_file_shows_that_entries_are_missing() {
    let (group, backup) = backed_up_group(1).await;
    crash_all(group);
    let end = async || {
        let disk: Arc<dyn Disk> = backup.open();
        log_end(&disk, &mut |_| {}).await.expect("it is readable")
    };
    let intact = end().await;
    let verified = check(&backup, Point::Newest).await.expect("it is valid");
    assert_eq!((intact.entry, intact.at, intact.written), (verified.entry, verified.at, Some(verified.entry)));
    for (dir, name, _) in files(&backup).into_iter().filter(|(_, name, _)| name.starts_with("log-")) {
        damage(&backup, dir, &name, Fault::Delete).await;
    }
    let damaged = end().await;
    assert!(damaged.entry < intact.entry && damaged.written > Some(damaged.entry), "{damaged:?}");
}

#[tokio::test(start_paused = true)]
async fn outdated_manifest_does_not_hide_later_entries() {
    let (group, backup) = (MemoryGroup::start(1).await, Device::default());
    let mut reached = keep(&group, 1, &backup);
    let mut manifests = Vec::new();
    let mut last = 0;
    for number in 0..3 {
        last = propose(group.replica(1), open_account(number)).await.index;
        within("the backup", reached.wait_for(|reached| *reached >= last)).await.expect("it is kept");
        manifests.push(backup.edit("", "manifest", |bytes| bytes.clone()));
    }
    let copy = backup.copy();
    copy.edit("", "manifest", |bytes| bytes.clone_from(&manifests[0]));
    assert!(check(&copy, Point::Newest).await.expect("it is intact").entry >= last, "entries are hidden");
}

#[tokio::test(start_paused = true)]
async fn record_file_of_another_group_is_rejected() {
    let (other, other_backup) = (MemoryGroup::start(1).await, Device::default());
    let mut reached = keep(&other, 1, &other_backup);
    // Shifts the positions of the records, which would otherwise be the same in both groups.
    propose(other.replica(1), tick()).await;
    for number in 100..115 {
        let index = propose(other.replica(1), open_account(number)).await.index;
        within("the backup", reached.wait_for(|reached| *reached >= index)).await.expect("it is kept");
    }
    let (group, backup) = backed_up_group(1).await;
    let backup = backup.copy();
    let group = crash_all(group);
    let foreign = records(&other_backup);
    assert!(foreign.len() >= records(&backup).len() && !foreign.starts_with(&records(&backup)));
    backup.edit(RECORDS_DIR, &file_name(0), |bytes| *bytes = foreign);
    let result = restore_into(&group, &backup, Point::Newest, Tolerance::Loss, &Device::default()).await;
    let error = result.expect_err("the records are foreign").to_string();
    assert!(error.contains("another group"), "{error}");
}

/// Each mutant fails the test of its mechanism, at the assertion that is meant for it.
mod mutants {
    use mpss_mutants::Mutant;

    #[test]
    #[should_panic(expected = "log-0")]
    fn log_damage_taken_for_end_is_detected() {
        Mutant::LogDamageTakenForEnd.plant();
        super::any_damage_to_any_backup_file_is_rejected();
    }

    #[test]
    #[should_panic(expected = "0000000000000000")]
    fn journal_damage_taken_for_end_is_detected() {
        Mutant::JournalDamageTakenForEnd.plant();
        super::any_damage_to_any_backup_file_is_rejected();
    }

    #[test]
    #[should_panic(expected = "snapshot-")]
    fn snapshot_damage_ignored_is_detected() {
        Mutant::SnapshotDamageIgnored.plant();
        super::any_damage_to_any_backup_file_is_rejected();
    }

    #[test]
    #[should_panic(expected = "a blob is corrupt")]
    fn blobs_not_verified_is_detected() {
        Mutant::BlobsNotVerified.plant();
        super::blobs_are_backed_up_restored_and_verified();
    }

    #[test]
    #[should_panic(expected = "entries are hidden")]
    fn unlisted_entries_ignored_is_detected() {
        Mutant::UnlistedEntriesIgnored.plant();
        super::outdated_manifest_does_not_hide_later_entries();
    }

    #[test]
    #[should_panic(expected = "the records are foreign")]
    fn foreign_records_accepted_is_detected() {
        Mutant::ForeignRecordsAccepted.plant();
        super::record_file_of_another_group_is_rejected();
    }

    #[test]
    #[should_panic(expected = "it is outside")]
    fn outside_point_accepted_is_detected() {
        Mutant::OutsidePointAccepted.plant();
        super::backup_replays_to_any_point_since_oldest_snapshot();
    }

    #[test]
    #[should_panic(expected = "the first record is lost")]
    fn rejected_source_restored_is_detected() {
        Mutant::RejectedSourceRestored.plant();
        super::damaged_backup_is_restored_only_with_enough_tolerance();
    }

    #[test]
    #[should_panic(expected = "replayed: ")]
    fn gap_not_replayed_is_detected() {
        Mutant::GapNotReplayed.plant();
        super::damaged_backup_is_restored_only_with_enough_tolerance();
    }

    #[test]
    #[should_panic(expected = "has_first_record(&backup)")]
    fn journal_not_copied_is_detected() {
        Mutant::JournalNotCopied.plant();
        super::journal_gap_in_backup_is_replayed_and_copied_later();
    }

    #[test]
    #[should_panic(expected = "it is repaired")]
    fn not_scrubbed_is_detected() {
        Mutant::NotScrubbed.plant();
        super::scrub_repairs_every_backup_file();
    }
}

#[tokio::test(start_paused = true)]
async fn backup_that_starts_late_is_reported_until_it_has_caught_up() {
    let group = MemoryGroup::start(1).await;
    let replica = group.replica(group.leader().await);
    let index = propose(replica, admit("before")).await.index;
    assert_eq!(replica.backup_status(), None);
    replica.expect_backup();
    replica.report_backup_failure("not mounted".to_owned());
    tokio::time::advance(Duration::from_secs(301)).await;
    let failing = replica.backup_status().expect("configured");
    assert_eq!((failing.age, failing.errors, failing.stale_for.as_secs() > 300), (None, 1, true));
    let findings = || replica.scrub().status().borrow()[&DataKind::Backup].unrepaired.len();
    assert_eq!(findings(), 1);

    let device = Device::default();
    let mut reached = keep(&group, 1, &device);
    let is_current =
        || replica.backup_status().is_some_and(|status| status.stale_for.as_secs() < 300 && status.lag_entries == 0);
    within("a current backup", async {
        while !is_current() || findings() > 0 {
            reached.changed().await.expect("the backup runs");
        }
    })
    .await;
    assert!(*reached.borrow() >= index);
}

#[tokio::test(start_paused = true)]
async fn awaited_backup_has_every_applied_entry_before_its_next_round() {
    let group = MemoryGroup::start(1).await;
    let replica = group.replica(group.leader().await);
    let device = Device::default();
    within("no backup to wait for", replica.wait_for_backup()).await;
    drop(keep(&group, 1, &device));
    let start = tokio::time::Instant::now();
    for number in 0..5 {
        let index = propose(replica, admit(&format!("sp {number}"))).await.index;
        within("the backup", replica.wait_for_backup()).await;
        assert!(check(&device.copy(), Point::Newest).await.expect("valid").entry >= index);
    }
    // Virtual time. A round is due only once a second.
    assert!(start.elapsed() < Duration::from_secs(1), "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn requested_backup_has_everything_applied_and_keeps_older_restore_points() {
    let group = MemoryGroup::start(1).await;
    let (replica, device) = (group.replica(group.leader().await), Device::default());
    assert_eq!(replica.request_backup(), None);
    let options =
        BackupOptions { disk: device.open(), snapshot_interval: Duration::from_secs(3_600), snapshots_retained: 1 };
    let mut reached = replica.start_backup(options);
    let mut entries = Vec::new();
    for number in 0..3 {
        let index = propose(replica, admit(&format!("sp {number}"))).await.index;
        let entry = replica.request_backup().expect("a backup is configured");
        assert!(entry >= index, "{entry} < {index}");
        within("the requested backup", async {
            while replica.backup_status().is_some_and(|status| status.served_entry < entry) {
                reached.changed().await.expect("the backup runs");
            }
        })
        .await;
        assert!(check(&device, Point::Newest).await.expect("valid").entry >= entry);
        entries.push(replica.backup_status().expect("configured").served_entry);
    }
    for entry in entries {
        check(&device, Point::Entry(entry)).await.expect("the restore point is not pruned");
    }
    let names = device.names("");
    assert_eq!(names.iter().filter(|name| name.starts_with("snapshot-")).count(), 2, "{names:?}");
}
