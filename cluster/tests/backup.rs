//! Tests of restoring a lost group from a backup or from one surviving data directory.

use std::sync::Arc;
use std::time::Duration;

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{admit, propose, province, quick, tick, until, within};
use mpss_cluster::ReplicaOptions;
use mpss_cluster::backup::{BackupError, BackupOptions, BackupPosition, Point, restore, verify};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdPolicy;
use mpss_domain::{Command, CommandEnvelope, OrderId, PaymentId, ProvinceId, ReversalId, State, command};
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
        restore(&source, to, &options, &env, &mut |_| {}).await.expect("restored");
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
    assert!(matches!(error, BackupError::Incompatible(_)), "{error}");
}

#[tokio::test(start_paused = true)]
async fn backup_reports_missing_cold_rows_and_restores_them_once_copied() {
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

    // The journal store is in memory, so the replica restarts with only its snapshot. Drop all responses to it.
    replica.snapshot_now().await.expect("taken");
    group.crash(backup_node, Crash::Kept);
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
    let error = check(&backup, Point::Newest).await.expect_err("the payment is nowhere in it");
    assert!(error.to_string().contains("lacks the journal"), "{error}");

    set_deaf(&group, false);
    group.replica(backup_node).read_with_cold(&[payment.into()], |_| ()).await.expect("the gap is filled");
    group.replica(backup_node).snapshot_now().await.expect("taken");
    advance(&group).await;
    advance(&group).await;
    check(&backup, Point::Newest).await.expect("it is complete");
    let group = restore_group(crash_all(group), &backup, Point::Newest).await;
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

#[tokio::test(start_paused = true)]
async fn backup_tolerates_torn_tail_but_reports_earlier_corruption() {
    let group = MemoryGroup::start(1).await;
    let backup = Device::default();
    let mut reached = keep(&group, 1, &backup);
    let mut last = 0;
    for number in 0..10 {
        last = propose(group.replica(1), admit(&format!("sp {number}"))).await.index;
    }
    within("the backup", reached.wait_for(|reached| *reached >= last)).await.expect("it is kept");
    // The leader keeps appending its own entries, so corrupt a copy of the backup.
    let backup = backup.copy();
    let last = check(&backup, Point::Newest).await.expect("it is complete").entry;
    let disk = backup.open();
    let names = disk.list().await.expect("a directory");
    let log = names.iter().rfind(|name| name.starts_with("log-")).expect("a log");
    let file = disk.open(log).await.expect("a file");
    let length = file.len().await.expect("a length");
    file.set_len(length - 3).await.expect("cut");
    let torn = check(&backup, Point::Newest).await.expect("the rest is valid");
    assert_eq!(torn.entry, last - 1);

    // With a later file present, the torn end is corruption.
    let next = disk.open(&format!("log-{:016x}", last + 1)).await.expect("a file");
    next.set_len(0).await.expect("made");
    let error = check(&backup, Point::Newest).await.expect_err("an entry is missing");
    assert!(matches!(&error, BackupError::Damaged { file, .. } if file == log), "{error}");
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
    assert!(matches!(&error, BackupError::Damaged { file, .. } if file.ends_with(&name)), "{error}");
}
