//! Tests that a group tolerates one faulty machine.

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{self, admit, open_account, propose, quick, until};
use mpss_domain::LogTime;
use mpss_runtime::memory::Crash;
use mpss_runtime::{Clock, NodeName};

const DAY_MS: u64 = 86_400_000;

fn compares_often(options: &mut mpss_cluster::ReplicaOptions) {
    quick(options);
    options.digest_interval_entries = 30;
}

#[tokio::test(start_paused = true)]
async fn diverged_leader_stops_and_group_continues() {
    let group = MemoryGroup::start_tuned(3, compares_often).await;
    let leader = group.leader().await;
    let wrong = leader % 3 + 1;
    let others: Vec<u64> = (1..=3).filter(|node| *node != wrong).collect();
    let number = |last: u64| (18_900_000_000 + last).to_le_bytes();
    group.network.set_damaged(&address(wrong), &number(7), &number(8));
    propose(group.replica(leader), open_account(7)).await;
    group.replica(leader).transfer_leadership(wrong).await.expect("handed over");

    let mut count = 0;
    while group.nodes[&wrong].fatal.lock().is_none() {
        count += 1;
        assert!(count < 1_000, "divergence undetected after {count} entries");
        propose(group.replica(others[0]), admit(&format!("sp {count}"))).await;
    }
    let reason = group.nodes[&wrong].fatal.lock().clone().expect("just seen");
    assert!(reason.contains("diverged from most of the group"), "{reason}");
    let next = group.leader_among(&others).await;
    propose(group.replica(next), admit("after")).await;
    for node in others {
        assert_eq!(*group.nodes[&node].fatal.lock(), None, "replica {node} is right");
    }
}

#[tokio::test(start_paused = true)]
async fn fast_clock_does_not_advance_log_time() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let ahead = leader % 3 + 1;
    propose(group.replica(leader), admit("before")).await;
    group.crash(ahead, Crash::Kept);
    group.ahead_ms.insert(ahead, 100 * DAY_MS);
    group.start_node(ahead).await.expect("starts again");
    let applied = propose(group.replica(leader), admit("while it follows")).await.index;
    until(group.replica(ahead), "the entry", |status| status.applied >= applied).await;
    group.replica(leader).transfer_leadership(ahead).await.expect("handed over");
    propose(group.replica(ahead), admit("while it leads")).await;
    let now = group.replica(ahead).read(|state| state.now());
    let right = group.clock.wall_ms();
    assert!(now < LogTime(right + DAY_MS), "{now} is log time, {} is right", LogTime(right));
    assert!(group.replica(ahead).contact().clock_ahead_ms > 99 * 86_400_000);
}

#[tokio::test(start_paused = true)]
async fn rolled_back_data_directory_is_rejected_without_leader() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let (back, lagging) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    propose(group.replica(leader), admit("before")).await;
    group.crash(back, Crash::Kept);
    let copy = group.devices[&back].copy();
    group.start_node(back).await.expect("starts again");
    let applied = propose(group.replica(leader), admit("both hear of the start")).await.index;
    until(group.replica(back), "the entry", |status| status.applied >= applied).await;
    until(group.replica(lagging), "the entry", |status| status.applied >= applied).await;
    group.crash(lagging, Crash::Kept);
    propose(group.replica(leader), admit("acknowledged by the two")).await;
    group.crash(leader, Crash::Kept);
    group.crash(back, Crash::Kept);
    group.devices.insert(back, copy);
    group.start_node(back).await.expect("passes the local checks");
    group.start_node(lagging).await.expect("starts again");
    let reason = group.nodes[&back].reason().await;
    assert!(reason.contains("knows an incarnation of another copy of this data directory"), "{reason}");

    group.start_node(leader).await.expect("starts again");
    let next = group.leader_among(&[leader, lagging]).await;
    let sps = group.replica(next).read_linearizable(|state| state.sps().count()).await.expect("two of three");
    assert_eq!(sps, 3, "nothing that was acknowledged is gone");
}

#[tokio::test(start_paused = true)]
async fn disk_image_of_running_replica_is_rejected() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let back = leader % 3 + 1;
    let applied = propose(group.replica(leader), admit("before")).await.index;
    until(group.replica(back), "the entry", |status| status.applied >= applied).await;
    let copy = group.devices[&back].copy();
    let applied = propose(group.replica(leader), admit("after")).await.index;
    until(group.replica(leader), "the entry there", |status| status.replicated[&back] >= applied).await;
    group.crash(back, Crash::Kept);
    group.devices.insert(back, copy);
    group.start_node(back).await.expect("passes the local checks");
    let reason = group.nodes[&back].reason().await;
    assert!(reason.contains("and its log ends at"), "{reason}");
    propose(group.replica(leader), admit("the others go on")).await;
}

#[tokio::test(start_paused = true)]
async fn clone_at_other_address_stops_and_original_continues() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let original = leader % 3 + 1;
    propose(group.replica(leader), admit("before")).await;
    group.crash(original, Crash::Kept);
    let copy = group.devices[&original].copy();
    let twin = group.start_on(original, &copy, "elsewhere").await.expect("passes the local checks");
    group.start_node(original).await.expect("starts again");
    let reason = twin.reason().await;
    assert!(reason.contains("was started from a copy"), "{reason}");
    let applied = propose(group.replica(leader), admit("after")).await.index;
    until(group.replica(original), "the entry", |status| status.applied >= applied).await;
    assert_eq!(*group.nodes[&original].fatal.lock(), None);
}

#[tokio::test(start_paused = true)]
async fn log_without_vote_file_fails_to_open() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    propose(group.replica(leader), admit("before")).await;
    group.crash(leader, Crash::Kept);
    let log = group.devices[&leader].open().subdir("log").await.expect("a directory");
    log.remove("vote").await.expect("it was there");
    log.sync_dir().await.expect("removed");
    let error = group.start_node(leader).await.expect_err("it would vote twice");
    assert!(error.to_string().starts_with("vote is damaged"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn impersonating_node_cannot_stop_replica() {
    let group = MemoryGroup::start(3).await;
    // A vote request in province 44 without a group id, from replica 2 to replica 1, with wrong disk ids for both.
    let mut envelope = vec![1, 2, 44];
    envelope.extend([0_u64, 2, 7, 1, 7].into_iter().flat_map(u64::to_le_bytes));
    let send = async |province, number| {
        let transport = group.network.transport(NodeName { province, number }, "elsewhere");
        transport.call(1, &address(1), envelope.clone().into(), support::TIMEOUT).await
    };
    for (province, number) in [(44, 3), (51, 2)] {
        send(province, number).await.expect_err("a response would reveal the disk id");
    }
    assert_eq!(*group.nodes[&1].fatal.lock(), None);
}

#[tokio::test(start_paused = true)]
async fn false_disk_ids_from_a_member_do_not_stop_replica() {
    let group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let follower = leader % 3 + 1;
    for name in ["the leader learns the disk id", "and uses it"] {
        let index = propose(group.replica(leader), admit(name)).await.index;
        until(group.replica(leader), "the entry there", |status| status.replicated[&follower] >= index).await;
    }
    // Sends a vote request with a wrong disk id for `to`, and returns the disk id in the refusal.
    let send = async |from: u64, from_disk: u64, to: u64| {
        let mut envelope = vec![1_u8, 2, 44];
        envelope.extend([0, from, from_disk, to, 7].into_iter().flat_map(u64::to_le_bytes));
        let transport = group.network.transport(NodeName { province: 44, number: from }, "elsewhere");
        let response = transport.call(to, &address(to), envelope.into(), support::TIMEOUT).await.expect("a response");
        assert_eq!(response[1], 1, "a refusal");
        assert_eq!(*group.nodes[&to].fatal.lock(), None);
        u64::from_le_bytes(response[2..10].try_into().expect("8 bytes"))
    };
    let leader_disk = send(follower, 7, leader).await;
    send(leader, leader_disk, follower).await;
    propose(group.replica(follower), admit("after")).await;
}
