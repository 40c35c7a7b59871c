//! Cold rows in a group: any replica recalls them, one that lacks them says so, and none of them is let go too early.

mod support;

use mpss_cluster::{MembershipError, ProposeError, Replica, ReplicaOptions};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdPolicy;
use mpss_domain::{Command, OrderId, Outcome, PaymentId, ProvinceId, ReversalId, State, Verb, command};
use mpss_runtime::memory::Crash;
use support::memory_group::{MemoryGroup, address};
use support::{propose, quick, tick, within};

fn forgetful(options: &mut ReplicaOptions) {
    quick(options);
    options.cold_policy = Some(ColdPolicy { after_ms: 1_000, rows_max: 1_000 });
}

async fn until_state(replica: &Replica, what: &str, wanted: impl Fn(&State) -> bool) {
    support::until(replica, what, |_| replica.read(&wanted)).await;
}

#[tokio::test(start_paused = true)]
async fn a_replica_without_its_journal_decides_nothing_about_cold_rows_and_is_not_left_alone() {
    let mut group = MemoryGroup::start_tuned(3, forgetful).await;
    let leader = group.leader().await;
    let other = leader % 3 + 1;
    until_state(group.replica(leader), "the policy", |state| state.cold_policy().is_some()).await;
    let (now, sichuan) = (group.replica(leader).read(State::now), ProvinceId::new(51).expect("a province"));
    let payment = PaymentId::issue(now, sichuan, 1);
    let reversal = |serial| {
        let (reversal, order) = (ReversalId::issue(now, sichuan, serial), OrderId::issue(now, sichuan, 0));
        Command::internal(Verb::ReversePayment(command::ReversePayment { payment, reversal, order }))
    };
    assert_eq!(propose(group.replica(leader), reversal(2)).await.outcome, Outcome::Reversed);
    let has_left = |state: &State| state.may_be_cold(payment.into());
    until_state(group.replica(other), "the payment to leave", has_left).await;

    // Its journal is in memory, so it begins with its snapshot and nothing else.
    group.replica(other).snapshot_now().await.expect("taken");
    group.crash(other, Crash::Kept);
    let set_deaf = |group: &MemoryGroup, deaf| {
        (1..=3).for_each(|node| group.network.set_deaf(&address(other), &address(node), deaf))
    };
    set_deaf(&group, true);
    group.start_node(other).await.expect("starts again");
    let index = propose(group.replica(leader), tick()).await.index;
    within("the log", async { while group.replica(other).read_at(index, |_| ()).await.is_err() {} }).await;
    assert!(group.replica(other).history().missing_entries() > 0);
    assert_eq!(group.replica(other).propose(reversal(3)).await, Err(ProposeError::Unavailable));
    assert!(group.replica(other).read_about(&[payment.into()], |_| ()).await.is_err());
    let alone = group.replica(leader).change_voters(vec![other]).await;
    assert!(matches!(&alone, Err(MembershipError::Refused(why)) if why.contains("still copying")), "{alone:?}");

    set_deaf(&group, false);
    assert_eq!(propose(group.replica(other), reversal(3)).await.outcome, Outcome::Reversed);
    let (name, first) = ([payment.into()], |state: &State| state.payment(payment).and_then(|row| row.reversal));
    assert_eq!(group.replica(other).read_about(&name, first).await, Ok(Some(ReversalId::issue(now, sichuan, 2))));
    assert_eq!(group.replica(leader).change_voters(vec![other]).await, Ok(()));
}
