//! Tests of leader failure, recovery and transfer. No acknowledged write may be lost.

use std::assert_matches;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{self, TcpGroup, admit, propose, until, within};
use mpss_cluster::{MembershipError, Readiness, Role};
use mpss_domain::{Command, CommandEnvelope, CredentialVersion, Msisdn, Origin, Outcome, SpId, command};
use mpss_runtime::memory::Crash;
use parking_lot::Mutex;

fn admitted(outcome: Outcome) -> SpId {
    match outcome {
        Outcome::Sp(sp) => sp,
        other => panic!("admitting an SP came to {other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn dead_leader_is_replaced_and_catches_up_after_restart() {
    let mut group = TcpGroup::start(3).await;
    let first = group.leader().await;
    let before = admitted(propose(group.replica(first), admit("before")).await.outcome);
    group.kill(first);
    let second = group.leader().await;
    assert_ne!(first, second);
    let during = propose(group.replica(second), admit("during")).await;
    group.restart(first).await.expect("starts again");
    let replica = group.replica(first);
    within("the old leader to catch up", async {
        loop {
            match replica.read_at(during.index, |state| state.index()).await {
                Ok(_) => break,
                Err(error) => eprintln!("waiting again after: {error}"),
            }
        }
    })
    .await;
    let during = admitted(during.outcome);
    replica.read(|state| assert!(state.sp(before).is_some() && state.sp(during).is_some()));
    assert_eq!(group.fatal(first), None);
}

#[tokio::test(start_paused = true)]
async fn acknowledged_writes_survive_killing_all_replicas() {
    let mut group = TcpGroup::start(3).await;
    let leader = group.leader().await;
    let acknowledged = Arc::new(Mutex::new(BTreeSet::new()));
    let clients: Vec<_> = (0..16)
        .map(|client| {
            let replica = group.replica(1 + client % 3).clone();
            let acknowledged = acknowledged.clone();
            tokio::spawn(async move {
                for number in 0.. {
                    if let Ok(reply) = replica.propose(admit(&format!("{client}-{number}"))).await {
                        acknowledged.lock().insert(admitted(reply.outcome));
                    } else {
                        return;
                    }
                }
            })
        })
        .collect();
    within("enough acknowledgements", async {
        while acknowledged.lock().len() < 500 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    })
    .await;
    for node in [leader, leader % 3 + 1, (leader + 1) % 3 + 1] {
        group.kill(node);
    }
    for client in clients {
        // The aborted tasks of a killed node never respond to their callers.
        client.abort();
    }
    let expected = acknowledged.lock().clone();
    for node in [1, 2, 3] {
        group.restart(node).await.expect("starts again");
    }
    for node in [1, 2, 3] {
        let missing = within("a confirmed read", async {
            loop {
                let query = group
                    .replica(node)
                    .read_linearizable(|state| expected.iter().filter(|sp| state.sp(**sp).is_none()).count());
                if let Ok(missing) = query.await {
                    return missing;
                }
            }
        })
        .await;
        assert_eq!(missing, 0, "of {} acknowledged", expected.len());
    }
}

#[tokio::test(start_paused = true)]
async fn acknowledged_writes_survive_power_failure_of_all_replicas() {
    let mut group = MemoryGroup::start(3).await;
    for round in 0..4 {
        let leader = group.leader().await;
        let mut kept = Vec::new();
        for number in 0..30 {
            let reply = propose(group.replica(leader), admit(&format!("{round}-{number}"))).await;
            kept.push(admitted(reply.outcome));
        }
        for node in [1, 2, 3] {
            group.crash(node, if round % 2 == 0 { Crash::Lost } else { Crash::Kept });
        }
        for node in [1, 2, 3] {
            group.start_node(node).await.expect("starts again");
        }
        for node in [1, 2, 3] {
            within("recovery", async { while group.replica(node).wait_recovered(support::TIMEOUT).await.is_err() {} })
                .await;
            group.replica(node).read(|state| {
                assert!(kept.iter().all(|sp| state.sp(*sp).is_some()), "round {round}, replica {node}");
            });
        }
    }
}

#[tokio::test(start_paused = true)]
async fn leadership_is_transferred_on_request() {
    let group = MemoryGroup::start(3).await;
    let first = group.leader().await;
    propose(group.replica(first), admit("first")).await;
    let to = first % 3 + 1;
    let refused = group.replica(to).transfer_leadership(first).await;
    assert_matches!(refused, Err(MembershipError::NotLeader(Some(_))));
    let refused = group.replica(first).transfer_leadership(9).await;
    assert_matches!(refused, Err(MembershipError::Refused(_)));
    group.replica(first).transfer_leadership(to).await.expect("handed over");
    until(group.replica(to), "the new leader", |status| status.role == Role::Leader).await;
    propose(group.replica(first), admit("second")).await;
}

#[tokio::test(start_paused = true)]
async fn partitioned_leader_confirms_no_stale_read_and_majority_continues() {
    let group = MemoryGroup::start_tuned(3, |options| {
        support::quick(options);
        options.propose_timeout = Duration::from_millis(1_500);
    })
    .await;
    let old = group.leader().await;
    let others: Vec<u64> = [1, 2, 3].into_iter().filter(|node| *node != old).collect();
    propose(group.replica(old), admit("before")).await;
    group.cut(old, true);
    let new = group.leader_among(&others).await;
    let after = admitted(propose(group.replica(new), admit("after")).await.outcome);
    // The old leader may still consider itself the leader, but must not confirm a stale read.
    let read = group.replica(old).read_linearizable(|state| state.sp(after).is_some()).await;
    assert!(!matches!(read, Ok(false)), "a stale read was confirmed");
    group.cut(old, false);
    within("the old leader to see it", async {
        loop {
            if let Ok(seen) = group.replica(old).read_linearizable(|state| state.sp(after).is_some()).await {
                break assert!(seen);
            }
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn credential_that_a_lagging_follower_still_accepts_is_refused_in_the_log() {
    let group = MemoryGroup::start_tuned(3, support::quick).await;
    let leader = group.leader().await;
    let (follower, msisdn) = (leader % 3 + 1, Msisdn::new(18_900_000_001).expect("a mobile number"));
    let opened = propose(group.replica(leader), support::open_account(1)).await;
    let version = group
        .replica(follower)
        .read_at(opened.index, |state| state.subscriber(msisdn).map(|row| row.credential.session_version()))
        .await;
    let session = CredentialVersion::Session(msisdn, version.expect("catches up").expect("the account is open"));
    group.cut(follower, true);
    propose(group.replica(leader), Command::RevokeSessions(command::RevokeSessions { msisdn }).into()).await;
    assert!(group.replica(follower).read(|state| session.is_current(state)));
    group.cut(follower, false);
    let request = CommandEnvelope { origin: Origin::Credential(Box::new(session)), ..admit("late") };
    assert_eq!(propose(group.replica(follower), request).await.outcome, Outcome::CredentialEnded);
}

/// The leader's heartbeats and entries still arrive, so the followers would never start an election.
#[tokio::test(start_paused = true)]
async fn leader_without_responses_steps_aside() {
    let group = MemoryGroup::start_tuned(3, support::quick).await;
    let old = group.leader().await;
    let others: Vec<u64> = [1, 2, 3].into_iter().filter(|node| *node != old).collect();
    propose(group.replica(old), admit("before")).await;
    let contact = group.replica(old).contact();
    assert!(contact.has_leader && others.iter().all(|node| contact.is_connected(*node) == Some(true)), "{contact:?}");
    let set_deaf = |deaf| {
        for other in &others {
            group.network.set_deaf(&support::memory_group::address(old), &support::memory_group::address(*other), deaf);
        }
    };
    set_deaf(true);
    // Entries in flight suppress elections just as heartbeats do.
    let (_, new) = futures::join!(group.replica(old).propose(admit("on its way")), group.leader_among(&others));
    assert!(group.replica(new).contact().has_leader);
    admitted(propose(group.replica(new), admit("after")).await.outcome);
    set_deaf(false);
    until(group.replica(old), "the old leader to follow", |status| status.leader == Some(new)).await;
}

/// A follower that retracts an acknowledgement makes openraft's core panic. The leader must report that and stop;
/// otherwise it would keep serving without replicating anything.
#[tokio::test(start_paused = true)]
async fn raft_core_panic_is_fatal() {
    let group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    propose(group.replica(leader), admit("before")).await;
    let liar = [1, 2, 3].into_iter().find(|node| *node != leader).expect("there are three");
    group.network.set_lying(&support::memory_group::address(leader), &support::memory_group::address(liar));
    // The outcome is irrelevant: the leader is about to stop.
    let _ = group.replica(leader).propose(admit("lied about")).await;
    let stopped = until(group.replica(leader), "the leader to stop", |status| status.role == Role::Stopped).await;
    assert_eq!(stopped.leader, None, "a stopped replica does not lead");
    let reason = group.nodes[&leader].fatal.lock().clone().expect("it said why before it stopped");
    assert!(reason.contains("replication"), "{reason}");
}

#[tokio::test(start_paused = true)]
async fn follower_that_lacks_committed_entries_is_not_ready_until_it_has_applied_them() {
    let group = MemoryGroup::start_tuned(3, |options| {
        support::quick(options);
        // The follower keeps its leader while it gets no entries.
        options.election_min = Duration::from_secs(5);
        options.election_max = Duration::from_secs(6);
    })
    .await;
    let leader = group.leader().await;
    let follower = leader % 3 + 1;
    let before = propose(group.replica(leader), admit("before")).await.index;
    until(group.replica(follower), "the follower", |status| status.applied >= before).await;
    group.network.cut_one_way(&address(leader), &address(follower));
    propose(group.replica(leader), admit("missing")).await;
    assert_eq!(group.replica(follower).readiness().await, Readiness::CatchingUp);
    assert_eq!(group.replica(leader).readiness().await, Readiness::Ready);
    group.cut(follower, false);
    // The last result is reused for a moment.
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(group.replica(follower).readiness().await, Readiness::Ready);
}

#[tokio::test(start_paused = true)]
async fn follower_whose_disk_hangs_counts_as_disconnected_and_is_not_ready() {
    let group = MemoryGroup::start(3).await;
    let leader = group.leader().await;
    let follower = leader % 3 + 1;
    let replica = group.replica(leader);
    let before = propose(replica, admit("before")).await.index;
    until(replica, "the follower", |status| status.replicated.get(&follower) >= Some(&before)).await;
    group.devices[&follower].set_latency(Arc::new(|| Box::pin(std::future::pending())));
    propose(replica, admit("meanwhile")).await;
    tokio::time::sleep(3 * replica.contact().timeout).await;
    assert_eq!(replica.contact().is_connected(follower), Some(false));
    assert!(replica.contact().has_leader);
    assert_eq!(group.replica(follower).readiness().await, Readiness::CatchingUp);
}
