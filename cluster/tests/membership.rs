//! Tests of membership changes: adding and replacing replicas, and rejecting those that lost their disk.

use std::assert_matches;
use std::time::Duration;

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{self, admit, member, open_account, propose, until, within};
use mpss_cluster::journal::{RECORDS_DIR, file_name};
use mpss_cluster::{Member, MembershipError, Role, StartError};
use mpss_runtime::memory::{Crash, Device};

#[tokio::test(start_paused = true)]
async fn dead_replica_is_replaced_under_new_node_id() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let sp = propose(group.replica(leader), admit("before")).await;
    let dead = leader % 3 + 1;
    group.crash(dead, Crash::Lost);
    group.devices.remove(&dead);
    group.start_node(4).await.expect("starts and waits");
    let early = group.replica(leader).change_voters(vec![leader, 4], None).await;
    assert_matches!(early, Err(MembershipError::Refused(_)), "4 is not known yet: {early:?}");
    group.replica(leader).add_learner(4, member(&address(4))).await.expect("added");
    until(group.replica(4), "to learn", |status| status.role == Role::Learner && status.learners.contains_key(&4))
        .await;
    let voters: Vec<u64> = [1, 2, 3, 4].into_iter().filter(|node| *node != dead).collect();
    group.replica(leader).change_voters(voters.clone(), None).await.expect("changed");
    // During the joint configuration, both the old and the new voters are listed.
    let status = until(group.replica(4), "its vote", |status| status.voters.keys().eq(&voters)).await;
    assert_eq!(status.voters[&4], member(&address(4)));
    assert!(group.replica(4).read_at(sp.index, |state| state.index()).await.expect("caught up") >= sp.index);
    // The new voter counts: it forms a quorum with one other replica.
    group.crash(leader, Crash::Lost);
    let rest: Vec<u64> = voters.into_iter().filter(|node| *node != leader).collect();
    let next = group.leader_among(&rest).await;
    propose(group.replica(next), admit("after")).await;
}

#[tokio::test(start_paused = true)]
async fn change_of_voters_from_an_outdated_list_is_refused() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    for node in [4, 5] {
        group.start_node(node).await.expect("starts and waits");
        group.replica(leader).add_learner(node, member(&address(node))).await.expect("added");
    }
    let promote = |node| group.replica(leader).change_voters(vec![1, 2, 3, node], Some(vec![1, 2, 3]));
    let (first, second) = tokio::join!(biased; promote(4), promote(5));
    assert_eq!(first, Ok(()));
    assert_matches!(second, Err(MembershipError::Refused(reason)) if reason.contains("changed to {1, 2, 3, 4}"));
    assert_eq!(promote(4).await, Ok(()), "a retry of the first change");
}

#[tokio::test(start_paused = true)]
async fn member_added_again_with_another_address_is_refused() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    group.start_node(4).await.expect("starts and waits");
    for node in [4, 2] {
        let known = member(&address(node));
        group.replica(leader).add_learner(node, known.clone()).await.expect("added");
        group.replica(leader).add_learner(node, known.clone()).await.expect("a repetition succeeds");
        let moved = Member { raft_address: address(9), ..known.clone() };
        for changed in [moved, Member { http_url: "http://other:80".into(), ..known.clone() }] {
            let result = group.replica(leader).add_learner(node, changed).await;
            assert_matches!(&result, Err(MembershipError::Refused(reason)) if reason.contains(&known.raft_address));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn change_that_depends_on_a_dead_replica_is_refused_and_writes_continue() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    propose(group.replica(leader), admit("before")).await;
    let (dead, live) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    for node in [4, 5] {
        group.start_node(node).await.expect("starts and waits");
        group.replica(leader).add_learner(node, member(&address(node))).await.expect("added");
    }
    group.crash(dead, Crash::Lost);
    group.crash(5, Crash::Lost);
    let replica = group.replica(leader);
    for (result, node) in [
        (replica.change_voters(vec![leader, dead], None).await, dead),
        (replica.change_voters(vec![leader, dead, 4], None).await, dead),
        (replica.change_voters(vec![leader, live, 5], None).await, 5),
        (replica.transfer_leadership(dead).await, dead),
    ] {
        let expected = format!("replica {node} does not respond");
        assert_matches!(&result, Err(MembershipError::Refused(reason)) if reason.contains(&expected));
    }
    propose(replica, admit("after")).await;
    replica.change_voters(vec![leader, live, dead, 4], None).await.expect("three of four respond");
}

#[tokio::test(start_paused = true)]
async fn group_shrinks_to_two_voters_only_after_the_third_has_stopped() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    propose(group.replica(leader), admit("before")).await;
    let (leaves, stays) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let early = group.replica(leader).change_voters(vec![leader, stays], None).await;
    assert_matches!(&early, Err(MembershipError::Refused(reason)) if reason.contains("two voters"));
    group.crash(leaves, Crash::Kept);
    group.replica(leader).change_voters(vec![leader, stays], None).await.expect("it already depends on both");
}

#[tokio::test(start_paused = true)]
async fn last_complete_journals_cannot_leave_a_group_without_evicted_rows() {
    let mut group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let other = leader % 3 + 1;
    let index = propose(group.replica(leader), open_account(1)).await.index;
    assert_eq!(group.replica(other).read_at(index, |state| state.cold_until()).await, Ok(None));
    group.replica(other).snapshot_now().await.expect("taken");
    group.crash(other, Crash::Kept);
    group.devices[&other].edit(RECORDS_DIR, &file_name(0), Vec::clear);
    // The replica follows the log, but cannot fetch records.
    (1..=3).for_each(|node| group.network.set_deaf(&address(other), &address(node), true));
    group.start_node(other).await.expect("starts again");
    let index = propose(group.replica(leader), support::tick()).await.index;
    within("the log", async { while group.replica(other).read_at(index, |_| ()).await.is_err() {} }).await;
    assert!(group.replica(other).journal_store().health().missing_bytes > 0);

    let alone = group.replica(leader).change_voters(vec![other], None).await;
    assert_matches!(&alone, Err(MembershipError::Refused(reason)) if reason.contains("still copying"));
}

#[tokio::test(start_paused = true)]
async fn replica_that_is_far_behind_cannot_become_leader() {
    let group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let (replica, slow) = (group.replica(leader), leader % 3 + 1);
    let index = propose(replica, admit("before")).await.index;
    until(replica, "replication", |status| status.replicated.get(&slow) >= Some(&index)).await;
    let hang = || -> mpss_runtime::BoxFuture<'static, ()> { Box::pin(std::future::pending()) };
    group.devices[&slow].set_latency(std::sync::Arc::new(hang));
    for _ in 0..1_010 {
        propose(replica, support::tick()).await;
    }
    let refused = replica.transfer_leadership(slow).await;
    assert_matches!(&refused, Err(MembershipError::Refused(reason)) if reason.contains("behind"));
}

/// Options under which a leader times out in the first step of a membership change and leaves it incomplete.
fn short_propose_timeout(options: &mut mpss_cluster::ReplicaOptions) {
    support::quick(options);
    options.propose_timeout = Duration::from_millis(200);
    // The leader stays in office while it gets no responses.
    options.election_min = Duration::from_secs(3);
    options.election_max = Duration::from_secs(4);
}

#[tokio::test(start_paused = true)]
async fn membership_change_that_times_out_is_completed_by_the_leader() {
    let mut group = MemoryGroup::start_tuned(3, short_propose_timeout).await;
    let leader = group.leader().await;
    propose(group.replica(leader), admit("before")).await;
    let (gone, stays) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    group.start_node(4).await.expect("starts and waits");
    group.replica(leader).add_learner(4, member(&address(4))).await.expect("added");
    // Slow enough for the change to time out, but not its probes.
    group.network.set_round_trip(Duration::from_millis(500));
    let half_done = group.replica(leader).change_voters(vec![leader, stays, 4], None).await;
    assert_eq!(half_done, Err(MembershipError::Unknown));
    assert_eq!(group.replica(leader).pending_voters(), Some([leader, stays, 4].into()));
    group.network.set_round_trip(Duration::ZERO);
    until(group.replica(leader), "the delayed responses", |status| status.committed == status.last_log).await;
    let leader = group.leader_among(&[leader, stays]).await;
    // Adding a learner needs such a read, which times out while a delayed heartbeat is still in flight.
    within("a read", async { while group.replica(leader).read_linearizable(|_| ()).await.is_err() {} }).await;
    let completed = until(group.replica(leader), "the new voters", |status| !status.voters.contains_key(&gone)).await;
    assert!(completed.voters.contains_key(&4) && completed.learners.is_empty(), "{completed:?}");
    group.start_node(5).await.expect("starts and waits");
    propose(group.replica(leader), admit("between")).await;
    group.replica(leader).add_learner(5, member(&address(5))).await.expect("the next change");
    let ended = group.replica(leader).watch().borrow().clone();
    assert!(!ended.voters.contains_key(&gone) && !ended.learners.contains_key(&gone), "{ended:?}");
    // A learner can be removed directly, but a voter cannot.
    group.replica(leader).remove_learner(5).await.expect("removed");
    group.replica(leader).remove_learner(5).await.expect("it is not there any more");
    until(group.replica(leader), "no learner", |status| status.learners.is_empty()).await;
    let refused = group.replica(leader).remove_learner(4).await;
    assert_matches!(&refused, Err(MembershipError::Refused(reason)) if reason.contains("replica 4 is a voter"));
}

#[tokio::test(start_paused = true)]
async fn membership_change_whose_leader_dies_is_completed_by_the_next_leader() {
    let mut group = MemoryGroup::start(5).await;
    let leader = group.leader().await;
    propose(group.replica(leader), admit("before")).await;
    let others: Vec<u64> = (1..=5).filter(|node| *node != leader).collect();
    let voters = &others[..3];
    group.network.set_round_trip(Duration::from_millis(10));
    let has_first_step = async {
        for node in &others {
            let replica = group.replica(*node);
            until(replica, "the joint configuration", |_| replica.pending_voters().is_some()).await;
        }
    };
    tokio::select! {
        biased;
        () = has_first_step => {}
        ended = group.replica(leader).change_voters(voters.to_vec(), None) => panic!("ended: {ended:?}"),
    }
    group.crash(leader, Crash::Kept);
    until(group.replica(voters[0]), "the new voters", |status| status.voters.keys().eq(voters)).await;
}

#[tokio::test(start_paused = true)]
async fn membership_change_on_follower_returns_not_leader() {
    let group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    propose(group.replica(leader), admit("before")).await;
    let follower = leader % 3 + 1;
    until(group.replica(follower), "the leader", |status| status.leader == Some(leader)).await;
    let refused = group.replica(follower).change_voters(vec![1, 2], None).await;
    assert_eq!(refused, Err(MembershipError::NotLeader(Some(member(&address(leader))))));
}

#[tokio::test(start_paused = true)]
async fn initial_member_with_wiped_disk_is_rejected() {
    for wiped in [1, 2] {
        let mut group = MemoryGroup::start(3).await;
        let leader = group.leader().await;
        propose(group.replica(leader), admit("before")).await;
        for node in [1, 2, 3] {
            let index = group.replica(leader).read(|state| state.index());
            group.replica(node).read_at(index, |_| ()).await.expect("everyone has met everyone");
        }
        group.crash(wiped, Crash::Lost);
        group.devices.insert(wiped, Device::default());
        group.start_node(wiped).await.expect("an empty disk can be started with");
        let reason = group.nodes[&wiped].reason().await;
        assert!(reason.contains(&format!("replica {wiped} ")) && reason.contains("new number"), "{reason}");
        let others: Vec<u64> = [1, 2, 3].into_iter().filter(|node| *node != wiped).collect();
        let next = group.leader_among(&others).await;
        propose(group.replica(next), admit("after")).await;
        for node in others {
            assert_eq!(*group.nodes[&node].fatal.lock(), None);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn data_directory_of_another_replica_is_rejected() {
    let mut group = MemoryGroup::start(1).await;
    group.leader().await;
    propose(group.replica(1), admit("before")).await;
    group.replica(1).shutdown().await;
    group.nodes.remove(&1);
    let device = group.devices[&1].clone();
    group.devices.insert(2, device);
    let refused = group.start_node(2).await.expect_err("another number");
    assert_matches!(&refused, StartError::Foreign(what) if what.contains("replica 1"), "{refused}");
}

#[tokio::test(start_paused = true)]
async fn single_replica_grows_to_three() {
    let mut group = MemoryGroup::start(1).await;
    group.leader().await;
    let mut last = propose(group.replica(1), admit("alone")).await.index;
    for node in [2, 3] {
        group.start_node(node).await.expect("starts and waits");
        group.replica(1).add_learner(node, member(&address(node))).await.expect("added");
        last = last.max(propose(group.replica(1), admit(&format!("with {node}"))).await.index);
    }
    group.replica(1).change_voters(vec![1, 2, 3], None).await.expect("changed");
    for node in [1, 2, 3] {
        until(group.replica(node), "three voters", |status| status.voters.len() == 3).await;
        group.replica(node).read_at(last, |_| ()).await.expect("everything is there");
    }
}
