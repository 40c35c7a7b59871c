//! The disk reserve, and starts on a full or failing disk.

use std::time::Duration;

use mpss_cluster::{ProposeError, Replica, ReplicaOptions};
use mpss_domain::{Command, CommandEnvelope, EffectId, command};
use mpss_runtime::memory::Crash;

use crate::support::memory_group::MemoryGroup;
use crate::support::{admit, open_account, propose, quick, tick, until, within};

/// Free space below the reserve of these groups, and below an eighth of it, in bytes.
const LOW_BYTES: u64 = 2 << 20;
const EXHAUSTED_BYTES: u64 = 256 << 10;

fn small_segments(options: &mut ReplicaOptions) {
    quick(options);
    options.segment_bytes = 64 << 10;
}

async fn serving_group(count: u64) -> MemoryGroup {
    let group = MemoryGroup::start_tuned(count, small_segments).await;
    let reply = propose(group.replica(1), open_account(0)).await;
    for node in 1..=count {
        group.replica(node).read_at(reply.index, |_| ()).await.expect("applies");
    }
    group
}

fn leave_free(group: &MemoryGroup, node: u64, bytes: u64) {
    group.devices[&node].set_capacity(Some(group.devices[&node].used() + bytes));
}

async fn wait_for(replica: &Replica, wanted: impl Fn(&Replica) -> bool) {
    within("a measurement of the free space", async {
        while !wanted(replica) {
            replica.clock().sleep(Duration::from_millis(50)).await;
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn group_below_reserve_rejects_new_writes_serves_reads_and_resumes() {
    let group = serving_group(3).await;
    for (free_bytes, fires_timers) in [(LOW_BYTES, true), (EXHAUSTED_BYTES, false)] {
        for node in 1..=3 {
            leave_free(&group, node, free_bytes);
        }
        for node in 1..=3 {
            let replica = group.replica(node);
            wait_for(replica, |replica| replica.disk_space().free_bytes < free_bytes * 2).await;
            assert!(replica.disk_space().is_low);
            assert_eq!(replica.propose(admit("rejected")).await, Err(ProposeError::DiskSpaceLow));
            assert_eq!(replica.propose(tick()).await.is_ok(), fires_timers);
            replica.read_linearizable(|_| ()).await.expect("reads");
        }
    }
    for device in group.devices.values() {
        device.set_capacity(None);
    }
    for node in 1..=3 {
        wait_for(group.replica(node), Replica::has_space_for_writes).await;
    }
    group.replica(1).propose(admit("accepted")).await.expect("commits");
}

#[tokio::test(start_paused = true)]
async fn leader_without_space_hands_over_stores_nothing_and_catches_up_later() {
    let group = serving_group(3).await;
    let old = group.leader().await;
    leave_free(&group, old, EXHAUSTED_BYTES);
    let new = group.leader_among(&[old % 3 + 1, (old + 1) % 3 + 1]).await;
    let reply = propose(group.replica(new), open_account(1)).await;
    group.replica(old).read_at(reply.index, |_| ()).await.expect_err("the entry is not stored");
    group.devices[&old].set_capacity(None);
    until(group.replica(old), "the entry", |status| status.applied >= reply.index).await;
}

#[tokio::test(start_paused = true)]
async fn replica_without_space_can_neither_lead_nor_complete_a_majority() {
    let group = serving_group(3).await;
    let leader = group.leader().await;
    let (replica, full) = (group.replica(leader), leader % 3 + 1);
    leave_free(&group, full, EXHAUSTED_BYTES);
    wait_for(group.replica(full), |replica| replica.disk_space().is_low).await;
    for result in [replica.transfer_leadership(full).await, replica.change_voters(vec![leader, full], None).await] {
        assert!(format!("{result:?}").contains("is low on disk space"), "{result:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn leader_with_space_rejects_writes_if_followers_have_none() {
    let group = serving_group(3).await;
    let leader = group.leader().await;
    for node in (1..=3).filter(|node| *node != leader) {
        leave_free(&group, node, EXHAUSTED_BYTES);
    }
    wait_for(group.replica(leader), |replica| !replica.has_space_for_writes()).await;
    assert!(!group.replica(leader).disk_space().is_low);
    assert_eq!(group.replica(leader).propose(admit("rejected")).await, Err(ProposeError::DiskSpaceLow));
}

#[tokio::test(start_paused = true)]
async fn replica_below_reserve_frees_its_log_and_resumes() {
    let group = serving_group(1).await;
    let replica = group.replica(1);
    // The effect does not exist, so this command fills the log but not the state.
    let effects = vec![EffectId(1 << 60); 1_000];
    let filler = CommandEnvelope::internal(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects }));
    for _ in 0..100 {
        propose(replica, filler.clone()).await;
    }
    leave_free(&group, 1, replica.disk_space().reserve_bytes - 1);
    wait_for(replica, |replica| replica.disk_space().is_low).await;
    wait_for(replica, Replica::has_space_for_writes).await;
    replica.propose(admit("accepted")).await.expect("commits");
}

/// Starts replica `node`, and kills it whether or not that succeeds. Returns the error.
async fn start_and_crash(group: &mut MemoryGroup, node: u64, crash: Crash) -> Option<String> {
    let error = group.start_node(node).await.err().map(|error| error.to_string());
    group.devices[&node].crash(crash);
    if let Some(started) = group.nodes.remove(&node) {
        started.kill();
    }
    error
}

#[tokio::test(start_paused = true)]
async fn starts_on_full_or_failing_disks_lose_nothing() {
    let mut group = serving_group(3).await;
    group.replica(1).snapshot_now().await.expect("takes a snapshot");
    let reply = propose(group.replica(1), open_account(1)).await;
    let digest = group.replica(1).read_at(reply.index, |state| state.digest_at(reply.index)).await.expect("applies");
    for node in 1..=3 {
        group.crash(node, Crash::Lost);
    }
    for node in 1..=3 {
        for crash in [Crash::Kept, Crash::Lost, Crash::Torn(9)] {
            for free_bytes in [0, 4 << 10, 64 << 10, 1 << 20] {
                leave_free(&group, node, free_bytes);
                if let Some(error) = start_and_crash(&mut group, node, crash).await {
                    assert!(error.contains("the disk is full"), "{error}");
                }
            }
            group.devices[&node].set_capacity(None);
            for syncs in 0..8 {
                group.devices[&node].fail_sync_after(syncs);
                start_and_crash(&mut group, node, crash).await;
            }
        }
    }
    for node in 1..=3 {
        group.start_node(node).await.expect("starts");
    }
    let last = propose(group.replica(1), tick()).await;
    for node in 1..=3 {
        until(group.replica(node), "all entries", |status| status.applied >= last.index).await;
        assert_eq!(group.replica(node).read(|state| state.digest_at(reply.index)), digest);
    }
}
