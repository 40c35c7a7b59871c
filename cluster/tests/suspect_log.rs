//! Tests of suspect logs: a replica with an invalid last batch consults its peers before it votes or acknowledges, and
//! no acknowledged write is lost even if all replicas are suspect.

use crate::support::memory_group::MemoryGroup;
use crate::support::{admit, propose, within};
use mpss_domain::{Outcome, SpId};
use mpss_runtime::memory::Crash;

fn is_suspect(group: &MemoryGroup, node: u64) -> bool {
    group.devices[&node].names("log").iter().any(|name| name == "suspect")
}

async fn until_recovered(group: &MemoryGroup, node: u64) {
    let mut names = group.devices[&node].names_changed();
    within("the suspect log to be confirmed", async {
        while is_suspect(group, node) {
            names.changed().await.expect("the device is there");
        }
    })
    .await;
}

/// Corrupts the last record of a replica's log beyond correction.
fn damage_last_batch(group: &MemoryGroup, node: u64) {
    let name = group.devices[&node].names("log").into_iter().rfind(|name| name.starts_with("segment-"));
    group.devices[&node].edit("log", &name.expect("there is a log"), |bytes| {
        // The log ends at the last nonzero byte.
        let end = bytes.iter().rposition(|byte| *byte != 0).expect("not empty");
        bytes[end] ^= 0x30;
    });
}

fn admitted(outcome: Outcome) -> SpId {
    match outcome {
        Outcome::Sp(sp) => sp,
        other => panic!("admitting an SP came to {other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn suspect_follower_is_repaired_by_leader() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let follower = leader % 3 + 1;
    let mut last = 0;
    for number in 0..10 {
        last = propose(group.replica(leader), admit(&format!("{number}"))).await.index;
    }
    group.replica(follower).read_at(last, |_| ()).await.expect("it has acknowledged everything");
    group.crash(follower, Crash::Lost);
    damage_last_batch(&group, follower);
    group.start_node(follower).await.expect("starts as suspect");
    assert!(is_suspect(&group, follower));
    until_recovered(&group, follower).await;
    group.replica(follower).read_at(last, |_| ()).await.expect("the log is complete again");
    // The leader was notified that the log may have shrunk, and did not fail.
    assert_eq!(*group.nodes[&leader].fatal.lock(), None);
    propose(group.replica(leader), admit("after")).await;
}

#[tokio::test(start_paused = true)]
async fn suspect_replica_does_not_elect_candidate_missing_acknowledged_entry() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let (acknowledged, behind) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let last = propose(group.replica(leader), admit("before")).await.index;
    group.replica(behind).read_at(last, |_| ()).await.expect("has it");
    // With one follower down, every entry depends on the other's acknowledgement.
    group.crash(behind, Crash::Lost);
    let sp = admitted(propose(group.replica(leader), admit("only on two")).await.outcome);
    group.crash(leader, Crash::Lost);
    group.crash(acknowledged, Crash::Lost);
    damage_last_batch(&group, acknowledged);
    // The replica that lost the entry and the one that never had it form a majority, but must not elect a leader.
    group.start_node(acknowledged).await.expect("starts as suspect");
    group.start_node(behind).await.expect("starts");
    let both = [acknowledged, behind];
    // No leader may emerge within several election timeouts.
    let together = tokio::time::timeout(std::time::Duration::from_secs(3), group.leader_among(&both)).await;
    assert!(together.is_err(), "an entry that was acknowledged would be lost");
    assert!(is_suspect(&group, acknowledged));
    group.start_node(leader).await.expect("starts");
    for node in [1, 2, 3] {
        within("the entry", async {
            while !matches!(group.replica(node).read_linearizable(|state| state.sp(sp).is_some()).await, Ok(true)) {}
        })
        .await;
    }
    until_recovered(&group, acknowledged).await;
}

#[tokio::test(start_paused = true)]
async fn group_recovers_when_all_replicas_have_torn_tails() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let mut kept = Vec::new();
    for number in 0..20 {
        kept.push(admitted(propose(group.replica(leader), admit(&format!("{number}"))).await.outcome));
    }
    let last = group.replica(leader).read(|state| state.index());
    for node in [1, 2, 3] {
        group.replica(node).read_at(last, |_| ()).await.expect("everyone has everything");
    }
    // Every replica crashes in the middle of an unacknowledged write.
    for node in [1, 2, 3] {
        group.crash(node, Crash::Lost);
        tear(&group, node);
    }
    for node in [1, 2, 3] {
        group.start_node(node).await.expect("starts as suspect");
    }
    assert!([1, 2, 3].into_iter().all(|node| is_suspect(&group, node)));
    for node in [1, 2, 3] {
        within("everything", async {
            loop {
                let query =
                    group.replica(node).read_linearizable(|state| kept.iter().all(|sp| state.sp(*sp).is_some()));
                if let Ok(all) = query.await {
                    break assert!(all, "replica {node}");
                }
            }
        })
        .await;
        until_recovered(&group, node).await;
    }
    let leader = group.leader().await;
    propose(group.replica(leader), admit("after")).await;
}

/// Appends the beginning of an incomplete record.
fn tear(group: &MemoryGroup, node: u64) {
    let name = group.devices[&node].names("log").into_iter().rfind(|name| name.starts_with("segment-"));
    group.devices[&node].edit("log", &name.expect("there is a log"), |bytes| {
        let mut end = 0;
        // Skip the valid records by their length field, recognizing them by their kind byte.
        while bytes.len() >= end + 64 && (1..=7).contains(&bytes[end + 56]) {
            let length = u32::from_le_bytes(bytes[end..end + 4].try_into().expect("four bytes")) as usize;
            end += (64 + length).next_multiple_of(8);
        }
        bytes[end..end + 40].fill(0x5a);
    });
}

#[tokio::test(start_paused = true)]
async fn single_replica_with_torn_tail_continues() {
    let mut group = MemoryGroup::start(1).await;
    group.leader().await;
    let sp = admitted(propose(group.replica(1), admit("kept")).await.outcome);
    group.crash(1, Crash::Lost);
    tear(&group, 1);
    group.start_node(1).await.expect("starts");
    assert!(!is_suspect(&group, 1), "a single replica is never suspect");
    group.leader().await;
    within("the entry", async {
        while !matches!(group.replica(1).read_linearizable(|state| state.sp(sp).is_some()).await, Ok(true)) {}
    })
    .await;
}

/// Stops all replicas, and zeroes everything that `nodes` have written to their logs since before the returned SP.
async fn stop_and_zero_log_ends(group: &mut MemoryGroup, nodes: &[u64]) -> SpId {
    let leader = group.leader().await;
    let all: Vec<u64> = group.devices.keys().copied().collect();
    let before = propose(group.replica(leader), admit("before")).await.index;
    let mut earlier = Vec::new();
    for node in nodes {
        group.replica(*node).read_at(before, |_| ()).await.expect("applied");
        let device = &group.devices[node];
        let name = device.names("log").into_iter().rfind(|name| name.starts_with("segment-")).expect("there is a log");
        earlier.push((node, device.durable_contents("log", &name), name));
    }
    let reply = propose(group.replica(leader), admit("acknowledged")).await;
    for node in &all {
        group.replica(*node).read_at(reply.index, |_| ()).await.expect("applied");
    }
    // Virtual time, in which the journals are flushed.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    for node in all {
        group.crash(node, Crash::Kept);
    }
    for (node, contents, name) in earlier {
        group.devices[node].edit("log", &name, |bytes| *bytes = contents);
    }
    admitted(reply.outcome)
}

#[tokio::test(start_paused = true)]
async fn quorum_with_zeroed_log_ends_elects_only_the_intact_replica() {
    for damaged in [vec![1, 2], vec![1, 2, 3]] {
        let mut group = MemoryGroup::start(3).await;
        let sp = stop_and_zero_log_ends(&mut group, &damaged).await;
        for node in &damaged {
            group.start_node(*node).await.expect("starts as suspect");
        }
        let elected = tokio::time::timeout(std::time::Duration::from_secs(3), group.leader_among(&damaged)).await;
        assert!(elected.is_err(), "an entry that was acknowledged would be lost");
        if damaged.len() == 2 {
            group.start_node(3).await.expect("starts");
            until_recovered(&group, 1).await;
            assert!(group.replica(1).read(|state| state.sp(sp).is_some()));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn single_replica_with_zeroed_log_end_or_no_log_refuses_to_start() {
    let mut group = MemoryGroup::start(1).await;
    stop_and_zero_log_ends(&mut group, &[1]).await;
    assert!(group.start_node(1).await.expect_err("refused").to_string().contains("was committed"));
    for name in group.devices[&1].names("log") {
        group.devices[&1].remove("log", &name);
    }
    assert!(group.start_node(1).await.expect_err("refused").to_string().contains("all segments are missing"));
}
