//! Tests of building, loading and transferring snapshots, and of the journal store throughout.

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{TcpGroup, member, open_account, propose, quick, until, within};
use mpss_cluster::{Replica, StartError};
use mpss_domain::RecordPosition;
use mpss_runtime::memory::Crash;
use mpss_runtime::real::TcpTransport;

fn small(options: &mut mpss_cluster::ReplicaOptions) {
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
    group.start_node(2, transport.into(), std::collections::BTreeMap::new()).await.expect("starts and waits");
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
        assert!(matches!(&refused, StartError::Damaged { file, .. } if *file == names[0]), "byte {offset}: {refused}");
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
    group.replica(1).clock().sleep(std::time::Duration::from_secs(5)).await;
    assert_eq!(group.replica(1).watch().borrow().snapshot, 0, "there is too little space for one");
    group.devices[&1].set_capacity(None);
    until(group.replica(1), "a snapshot once there is space", |status| status.snapshot > 0).await;
    assert_eq!(*group.nodes[&1].fatal.lock(), None);
    assert!(group.addresses().contains(&address(1)));
}
