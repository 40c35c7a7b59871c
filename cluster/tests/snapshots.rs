//! Tests of building, loading and transferring snapshots, and of the journal store throughout.

use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{TcpGroup, member, open_account, propose, province, quick, tick, until, within};
use mpss_cluster::backup::{BackupOptions, Point, verify};
use mpss_cluster::{MembershipError, Replica, ReplicaOptions, StartError};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Command, CommandEnvelope, RecordPosition, SpId, command};
use mpss_runtime::memory::{Crash, Device};
use mpss_runtime::real::TcpTransport;
use parking_lot::Mutex;

fn small(options: &mut ReplicaOptions) {
    quick(options);
    options.segment_bytes = 64 << 10;
    options.snapshot_log_bytes = 8 << 10;
    options.digest_interval_entries = 10;
}

/// Waits until a replica's journal store has no gaps and covers `index`.
async fn until_journal_complete(replica: &Replica, index: u64) {
    let mut changed = replica.journal_store().watch();
    within("the journal", async {
        loop {
            if replica.journal_store().cursor() >= index && replica.journal_store().gaps().is_empty() {
                return;
            }
            changed.changed().await.expect("the journal store is open");
        }
    })
    .await;
}

/// Returns all records of a replica's journal store.
fn records(replica: &Replica) -> Vec<mpss_domain::JournalRecord> {
    replica.journal_store().page(RecordPosition::from_number(0), usize::MAX).expect("whole").records
}

#[tokio::test(start_paused = true)]
async fn replica_restarts_from_snapshot_and_later_log() {
    let mut group = TcpGroup::start(1).await;
    group.leader().await;
    for number in 0..20 {
        propose(group.replica(1), open_account(number)).await;
    }
    group.replica(1).snapshot_now().await.expect("taken");
    let snapshot = group.replica(1).watch().borrow().snapshot;
    assert!(snapshot >= 20);
    let mut last = 0;
    for number in 20..30 {
        last = propose(group.replica(1), open_account(number)).await.index;
    }
    let before = group.replica(1).view();
    group.kill(1);
    group.restart(1).await.expect("starts again");
    let replica = group.replica(1);
    within("everything", async { while replica.read_at(last, |_| ()).await.is_err() {} }).await;
    let after = replica.view();
    assert_eq!(after.row_counts(), before.row_counts());
    assert_eq!(after.content_digest(), before.content_digest());
    until_journal_complete(replica, last).await;
    assert_eq!(records(replica).len(), 30);
}

#[tokio::test(start_paused = true)]
async fn snapshots_are_automatic_and_purge_log() {
    let group = MemoryGroup::start_tuned(1, small).await;
    group.leader().await;
    let mut number = 0;
    within("a purged log", async {
        loop {
            propose(group.replica(1), open_account(number)).await;
            number += 1;
            let status = group.replica(1).watch().borrow().clone();
            if status.snapshot > 0 && status.first_log > 1 {
                assert!(status.first_log <= status.snapshot + 1, "only what a snapshot holds may go");
                break;
            }
        }
    })
    .await;
    let snapshots = group.devices[&1].names("snapshots");
    assert!(snapshots.len() <= 2, "old snapshots are removed: {snapshots:?}");
}

#[tokio::test(start_paused = true)]
async fn lagging_replica_receives_snapshot_and_journal() {
    let mut group = MemoryGroup::start_tuned(3, small).await;
    let leader = group.leader().await;
    let lagging = leader % 3 + 1;
    propose(group.replica(leader), open_account(0)).await;
    group.crash(lagging, Crash::Lost);
    let mut number = 1;
    let mut last = 0;
    within("the log to be gone", async {
        loop {
            last = propose(group.replica(leader), open_account(number)).await.index;
            number += 1;
            if group.replica(leader).watch().borrow().first_log > 20 {
                break;
            }
        }
    })
    .await;
    group.start_node(lagging).await.expect("starts again");
    let replica = group.replica(lagging);
    until(replica, "the snapshot", |status| status.snapshot > 0).await;
    within("everything", async { while replica.read_at(last, |_| ()).await.is_err() {} }).await;
    let leader_view = group.replica(leader).view();
    if leader_view.index() == replica.view().index() {
        assert_eq!(leader_view.content_digest(), replica.view().content_digest());
    }
    until_journal_complete(replica, last).await;
    until_journal_complete(group.replica(leader), last).await;
    let (ours, theirs) = (records(replica), records(group.replica(leader)));
    assert_eq!(ours, theirs[..ours.len()], "the read side is the same everywhere");
    assert!(ours.len() as u64 >= number);
    assert_eq!(*group.nodes[&lagging].fatal.lock(), None);
}

#[tokio::test(start_paused = true)]
async fn new_replica_receives_snapshot_over_tcp() {
    let mut group = TcpGroup::start_tuned(1, small).await;
    group.leader().await;
    let mut number = 0;
    within("the log to be gone", async {
        while group.replica(1).watch().borrow().first_log < 30 {
            propose(group.replica(1), open_account(number)).await;
            number += 1;
        }
    })
    .await;
    let transport = TcpTransport::bind("127.0.0.1:0").await.expect("binds");
    let new = transport.local_addr().to_string();
    group.start_node(2, transport.into(), BTreeMap::new()).await.expect("starts and waits");
    group.replica(1).add_learner(2, member(&new)).await.expect("added");
    let last = propose(group.replica(1), open_account(number)).await.index;
    group.replica(2).read_at(last, |_| ()).await.expect("caught up");
    until_journal_complete(group.replica(2), last).await;
    until_journal_complete(group.replica(1), last).await;
    assert_eq!(records(group.replica(2)), records(group.replica(1)));
    assert_eq!(group.replica(2).read(|state| state.row_counts()), group.replica(1).read(|state| state.row_counts()));
}

#[tokio::test(start_paused = true)]
async fn lost_journal_store_is_rebuilt_from_another_replica() {
    let mut group = TcpGroup::start_tuned(3, small).await;
    let leader = group.leader().await;
    let mut last = 0;
    for number in 0..60 {
        last = propose(group.replica(leader), open_account(number)).await.index;
    }
    let lost = leader % 3 + 1;
    group.replica(lost).read_at(last, |_| ()).await.expect("has everything");
    group.replica(lost).snapshot_now().await.expect("taken");
    group.replica(lost).shutdown().await;
    drop(group.nodes.remove(&lost));
    std::fs::remove_dir_all(group.path(lost).join("journal")).expect("removed");
    group.restart(lost).await.expect("starts again");
    within("everything", async { while group.replica(lost).read_at(last, |_| ()).await.is_err() {} }).await;
    until_journal_complete(group.replica(lost), last).await;
    until_journal_complete(group.replica(leader), last).await;
    assert_eq!(records(group.replica(lost)), records(group.replica(leader)));
}

#[tokio::test(start_paused = true)]
async fn corrupt_snapshot_fails_startup_with_file_name() {
    let mut group = MemoryGroup::start_tuned(1, quick).await;
    group.leader().await;
    for number in 0..20 {
        propose(group.replica(1), open_account(number)).await;
    }
    group.replica(1).snapshot_now().await.expect("taken");
    group.replica(1).shutdown().await;
    drop(group.nodes.remove(&1));
    let names = group.devices[&1].names("snapshots");
    assert_eq!(names.len(), 1);
    let whole = group.devices[&1].clone();
    let length = whole.edit("snapshots", &names[0], |bytes| bytes.len());
    // The header and the content. Padding and chunk lengths are known, so any damage to them is corrected.
    for offset in (0..48).chain(((64 << 10) + 4..length).step_by(97)) {
        let copy = whole.copy();
        copy.edit("snapshots", &names[0], |bytes| bytes[offset] ^= 3 << (offset % 7));
        group.devices.insert(1, copy);
        let refused = group.start_node(1).await.expect_err("two bits are flipped");
        assert_matches!(&refused, StartError::Damaged { file, .. } if *file == names[0], "byte {offset}: {refused}");
    }
}

#[tokio::test(start_paused = true)]
async fn snapshot_is_deferred_while_disk_is_full() {
    let group = MemoryGroup::start_tuned(1, small).await;
    group.leader().await;
    // Write far more than the size that triggers a snapshot.
    for number in 0..120 {
        propose(group.replica(1), open_account(number)).await;
    }
    group.devices[&1].set_capacity(Some(group.devices[&1].used() + (500 << 10)));
    group.replica(1).clock().sleep(Duration::from_secs(5)).await;
    assert_eq!(group.replica(1).watch().borrow().snapshot, 0, "there is too little space for one");
    group.devices[&1].set_capacity(None);
    until(group.replica(1), "a snapshot once there is space", |status| status.snapshot > 0).await;
    assert_eq!(*group.nodes[&1].fatal.lock(), None);
    assert!(group.addresses().contains(&address(1)));
}

/// Time alone would trigger a snapshot at every check.
fn proportionate(options: &mut ReplicaOptions) {
    small(options);
    // A quarter of it outlasts a purge, and must cover the second by which the backup lags.
    options.snapshot_log_bytes = 40 << 10;
    options.snapshot_interval = Duration::from_secs(1);
    options.snapshot_log_percent = ReplicaOptions::new(1, province(), BTreeMap::new()).snapshot_log_percent;
}

/// Returns the number of bytes that are synced to `device` from now on, by the directory and first name of each file.
fn count_writes(device: &Device) -> Arc<Mutex<BTreeMap<String, u64>>> {
    let written = Arc::new(Mutex::new(BTreeMap::<String, u64>::new()));
    let counts = written.clone();
    device.set_observer(Arc::new(move |dir: &str, name: &str, bytes: &[u8]| {
        *counts.lock().entry(format!("{dir}/{name}")).or_default() += bytes.len() as u64;
    }));
    written
}

fn sum_of(written: &Mutex<BTreeMap<String, u64>>, part_of_name: &str) -> u64 {
    written.lock().iter().filter(|(name, _)| name.contains(part_of_name)).map(|(_, bytes)| bytes).sum()
}

/// Returns a command of about 4 KB that is refused, so that the log grows and the state does not.
fn filler() -> CommandEnvelope {
    let unknown = command::SetWebhookUrl { sp: SpId::from_bits(1), webhook_url: "x".repeat(4_000) };
    CommandEnvelope::internal(Command::SetWebhookUrl(unknown))
}

#[tokio::test(start_paused = true)]
async fn snapshots_and_their_backups_take_at_most_twice_the_log_at_any_size() {
    for accounts in [0, 500] {
        let group = MemoryGroup::start_tuned(1, proportionate).await;
        let replica = group.replica(group.leader().await);
        futures::future::join_all((0..accounts).map(|number| propose(replica, open_account(number)))).await;
        propose(replica, tick()).await;
        replica.snapshot_now().await.expect("taken");
        let backup = Device::default();
        let options = BackupOptions { disk: backup.open(), snapshot_interval: Duration::ZERO, snapshots_retained: 48 };
        let mut reached = replica.start_backup(options);
        replica.clock().sleep(Duration::from_secs(3)).await;
        let own = count_writes(&group.devices[&1]);
        let copied = count_writes(&backup);
        let name = &group.devices[&1].names("snapshots")[0];
        let snapshot_bytes = group.devices[&1].contents("snapshots", name).len() as u64;
        let mut last = 0;
        while sum_of(&copied, "/log-") < 8 * snapshot_bytes {
            last = propose(replica, filler()).await.index;
            replica.clock().sleep(Duration::from_secs(1)).await;
            assert!(replica.log_size().bytes < snapshot_bytes, "a restart replays less than the size of a snapshot");
        }
        let in_backup = sum_of(&copied, "/unfinished");
        let written = sum_of(&own, "snapshots/") + in_backup;
        let log_bytes = sum_of(&copied, "/log-");
        assert!(written <= 2 * log_bytes, "{written} bytes of snapshots for {log_bytes} of log");
        assert!(in_backup >= 3 * snapshot_bytes, "a restore replays a bounded log: {in_backup}");
        within("the backup", reached.wait_for(|index| *index >= last)).await.expect("it runs");
        assert!(verify(&backup.open(), Point::Newest, &mut |_| {}).await.expect("intact").entry >= last);
        let kept = backup.names("").into_iter().filter(|name| name.starts_with("snapshot-")).count();
        assert_eq!(kept, 2, "older snapshots are outside the period of 48 intervals");
    }
}

/// Delays the first sync of `device` at which its directory `dir` has a file whose name starts with `prefix`.
fn delay_while_present(device: &Device, (dir, prefix): (&'static str, &'static str), delay: Duration) {
    let seen = device.clone();
    let is_first = Arc::new(Mutex::new(true));
    device.set_latency(Arc::new(move || {
        let is_present = seen.names(dir).iter().any(|name| name.starts_with(prefix));
        let is_slow = is_present && std::mem::take(&mut *is_first.lock());
        Box::pin(tokio::time::sleep(if is_slow { delay } else { Duration::ZERO }))
    }));
}

#[tokio::test(start_paused = true)]
async fn backup_copies_the_log_while_it_copies_a_snapshot() {
    let group = MemoryGroup::start(1).await;
    let replica = group.replica(group.leader().await);
    let backup = Device::default();
    let options = BackupOptions { disk: backup.open(), snapshot_interval: Duration::ZERO, snapshots_retained: 2 };
    let mut reached = replica.start_backup(options);
    let first = propose(replica, open_account(0)).await.index;
    within("the first entry", reached.wait_for(|index| *index >= first)).await.expect("it runs");
    replica.clock().sleep(Duration::from_secs(3)).await;
    delay_while_present(&backup, ("", "unfinished"), Duration::from_secs(600));
    replica.snapshot_now().await.expect("taken");
    replica.clock().sleep(Duration::from_secs(3)).await;
    let second = propose(replica, open_account(1)).await.index;
    within("the second entry", reached.wait_for(|index| *index >= second)).await.expect("it runs");
    assert!(backup.names("").contains(&"unfinished".to_owned()), "the snapshot is still being copied");
}

#[tokio::test(start_paused = true)]
async fn replica_that_takes_long_to_install_a_snapshot_receives_it_once() {
    for is_interrupted in [false, true] {
        let mut group = MemoryGroup::start_tuned(1, small).await;
        group.leader().await;
        group.start_node(2).await.expect("starts and waits");
        let leader = group.replica(1);
        while leader.watch().borrow().first_log < 30 {
            propose(leader, filler()).await;
            leader.clock().sleep(Duration::from_millis(100)).await;
        }
        leader.snapshot_now().await.expect("taken");
        // Longer than the timeout of a chunk.
        delay_while_present(&group.devices[&2], ("snapshots", "receiving-"), Duration::from_secs(55));
        let written = count_writes(&group.devices[&2]);
        leader.add_learner(2, member(&address(2))).await.expect("it is catching up");
        let progress = leader.snapshot_progress(2).expect("the leader shows the transfer");
        assert_eq!((progress.received_bytes, progress.loaded_bytes), (progress.total_bytes, 0));
        let refused = leader.change_voters(vec![1, 2], None).await;
        assert_matches!(&refused, Err(MembershipError::Refused(why)) if why.contains("snapshot"));
        if is_interrupted {
            group.cut(2, true);
            leader.clock().sleep(Duration::from_secs(5)).await;
            group.cut(2, false);
        } else {
            // The leader's next snapshot must not take away the entries that the learner needs.
            for _ in 0..5 {
                propose(leader, filler()).await;
            }
            leader.snapshot_now().await.expect("taken");
        }
        let last = propose(leader, tick()).await.index;
        until(group.replica(2), "the learner to catch up", |status| status.applied >= last).await;
        let received: BTreeSet<_> = written.lock().keys().filter(|name| name.contains("receiving-")).cloned().collect();
        assert_eq!(received.len(), 1, "{received:?}");
        assert_eq!(leader.snapshot_progress(2), None);
        leader.change_voters(vec![1, 2], None).await.expect("it has caught up");
    }
}
