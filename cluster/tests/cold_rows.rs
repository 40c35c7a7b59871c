//! Tests of cold rows in a group: any replica can recall them, a replica that lacks them returns an error, and their
//! last holders cannot be removed.

use std::assert_matches;

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{self, admit, open_account, propose, province, quick, tick, within};
use mpss_cluster::journal::{RECORDS_DIR, file_name};
use mpss_cluster::{MembershipError, ProposeError, Replica, ReplicaOptions};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdPolicy;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{
    AccountKind, AccountSelector, Channel, Command, CommandEnvelope, EffectId, Money, OrderId, Outcome, PasswordCheck,
    PaymentId, ProvinceId, Request, ReversalId, Scope, State, command,
};
use mpss_runtime::memory::Crash;

fn quick_eviction(options: &mut ReplicaOptions) {
    quick(options);
    options.cold_policy = Some(ColdPolicy { after_ms: 1_000, rows_max: 1_000 });
}

async fn until_state(replica: &Replica, what: &str, wanted: impl Fn(&State) -> bool) {
    support::until(replica, what, |_| replica.read(&wanted)).await;
}

#[tokio::test(start_paused = true)]
async fn replica_with_journal_gap_cannot_serve_cold_rows_or_be_sole_voter() {
    let mut group = MemoryGroup::start_tuned(3, quick_eviction).await;
    let leader = group.leader().await;
    let other = leader % 3 + 1;
    until_state(group.replica(leader), "the policy", |state| state.cold_policy().is_some()).await;
    let (now, sichuan) = (group.replica(leader).read(State::now), ProvinceId::new(51).expect("a province"));
    let payment = PaymentId::issue(now, sichuan, 1);
    let reversal = |serial| {
        let (reversal, order) = (ReversalId::issue(now, sichuan, serial), OrderId::issue(now, sichuan, 0));
        CommandEnvelope::internal(Command::ReversePayment(command::ReversePayment { payment, reversal, order }))
    };
    assert_eq!(propose(group.replica(leader), reversal(2)).await.outcome, Outcome::Reversed);
    let is_evicted = |state: &State| state.may_be_cold(payment.into());
    until_state(group.replica(other), "the payment to leave", is_evicted).await;

    group.replica(other).snapshot_now().await.expect("taken");
    group.crash(other, Crash::Kept);
    group.devices[&other].edit(RECORDS_DIR, &file_name(0), Vec::clear);
    let set_deaf = |group: &MemoryGroup, deaf| {
        (1..=3).for_each(|node| group.network.set_deaf(&address(other), &address(node), deaf))
    };
    set_deaf(&group, true);
    group.start_node(other).await.expect("starts again");
    let index = propose(group.replica(leader), tick()).await.index;
    within("the log", async { while group.replica(other).read_at(index, |_| ()).await.is_err() {} }).await;
    assert!(group.replica(other).journal_store().health().missing_bytes > 0);
    assert_eq!(group.replica(other).propose(reversal(3)).await, Err(ProposeError::Unavailable));
    assert!(group.replica(other).read_with_cold(&[payment.into()], |_| ()).await.is_err());
    let alone = group.replica(leader).change_voters(vec![other], None).await;
    assert_matches!(&alone, Err(MembershipError::Refused(reason)) if reason.contains("still copying"));

    set_deaf(&group, false);
    assert_eq!(propose(group.replica(other), reversal(3)).await.outcome, Outcome::Reversed);
    let (name, first) = ([payment.into()], |state: &State| state.payment(payment).and_then(|row| row.reversal));
    assert_eq!(group.replica(other).read_with_cold(&name, first).await, Ok(Some(ReversalId::issue(now, sichuan, 2))));
    assert_eq!(group.replica(leader).change_voters(vec![other], None).await, Ok(()));
}

/// Creates an SP, a product and a funded account, and returns a purchase command.
async fn purchase_at(replica: &Replica) -> CommandEnvelope {
    let apply = async |command| propose(replica, CommandEnvelope::internal(command)).await.outcome;
    let Outcome::Account(buyer) = propose(replica, open_account(1)).await.outcome else { panic!("not opened") };
    let (account, amount) = (buyer.account.id, Money::yuan(1));
    apply(Command::TopUpCash(command::TopUpCash { account, amount })).await;
    let Outcome::Sp(sp) = propose(replica, admit("shop")).await.outcome else { panic!("not admitted") };
    let title = "song".into();
    let application = Application::PayPerUse;
    let scope = Scope::Local;
    let terms =
        Terms { sp, title, application, scope, price: amount, has_open_amount: false, delivery_deadline_ms: 60_000 };
    let upload = Command::UploadProduct(command::UploadProduct { target: command::UploadTarget::New, terms });
    let Outcome::Product(product) = apply(upload).await else { panic!("not uploaded") };
    apply(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    apply(Command::PublishProduct(command::PublishProduct { product })).await;
    let command = Command::PlaceOrder(command::Purchase {
        msisdn: buyer.account.msisdn,
        home: province(),
        epoch: replica.read(|state| state.plan().epoch),
        location: province(),
        product,
        quantity: 1,
        amount: None,
        reference: None,
        account: AccountSelector::Kind(AccountKind::StoredValue),
        channel: Channel::App,
        password_check: Some(PasswordCheck { verifier_version: 1, matches: true, by_owner: false }),
        kind: command::PurchaseKind::Plain,
    });
    CommandEnvelope::new(Some(Request { key: 1, content: 1 }), command)
}

#[tokio::test(start_paused = true)]
async fn follower_replaying_old_reply_has_recalled_order() {
    let group = MemoryGroup::start_tuned(3, quick_eviction).await;
    let leader_id = group.leader().await;
    let follower_id = leader_id % 3 + 1;
    let (leader, follower) = (group.replica(leader_id), group.replica(follower_id));
    until_state(leader, "the policy", |state| state.cold_policy().is_some()).await;
    let purchase = purchase_at(leader).await;
    let first = propose(leader, purchase.clone()).await;
    let Outcome::Order(order) = first.outcome else { panic!("{first:?}") };
    let delivered = Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order, true)] });
    propose(leader, CommandEnvelope::internal(delivered)).await;
    let effects = leader.read(|state| state.effects_from(EffectId(0)).map(|row| row.id).collect());
    propose(leader, CommandEnvelope::internal(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects })))
        .await;
    until_state(follower, "the order to leave", |state| state.may_be_cold(order.into())).await;

    // The follower receives the leader's reply but not the entry that recalled the order.
    group.network.cut_one_way(&address(leader_id), &address(follower_id));
    propose(leader, purchase.clone()).await;
    assert_eq!(follower.propose(purchase.clone()).await, Err(ProposeError::Unknown));
    group.cut(follower_id, false);
    let again = propose(follower, purchase).await;
    assert_eq!((again.replayed, again.index), (true, first.index));
    assert_eq!(follower.read_at(again.index, |state| state.order(order).is_some()).await, Ok(true));
}
