//! Cold rows in a group: any replica recalls them, one that lacks them says so, and none of them is let go too early.

use crate::support::memory_group::{MemoryGroup, address};
use crate::support::{self, admit, open_account, propose, province, quick, tick, within};
use mpss_cluster::{MembershipError, ProposeError, Replica, ReplicaOptions};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdPolicy;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{
    AccountKind, AccountSelector, Channel, Command, EffectId, Money, OrderId, Outcome, PasswordVerdict, PaymentId,
    ProvinceId, Request, ReversalId, Scope, State, Verb, command,
};
use mpss_runtime::memory::Crash;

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

/// Opens a shop and an account; returns a purchase there.
async fn purchase_at(replica: &Replica) -> Command {
    let ask = async |verb| propose(replica, Command::internal(verb)).await.outcome;
    let Outcome::Account(buyer) = propose(replica, open_account(1)).await.outcome else { panic!("not opened") };
    let (account, amount) = (buyer.account.id, Money::yuan(1));
    ask(Verb::TopUpCash(command::TopUpCash { account, amount, agent: "agent".into() })).await;
    let Outcome::Sp(sp) = propose(replica, admit("shop")).await.outcome else { panic!("not admitted") };
    let (title, application, scope) = ("goods".into(), Application::PayPerUse, Scope::Local);
    let terms = Terms { sp, title, application, scope, price: amount, delivery_deadline_ms: 60_000 };
    let upload =
        Verb::UploadProduct(command::UploadProduct { target: command::UploadTarget::New, terms, by: "u".into() });
    let Outcome::Product(product) = ask(upload).await else { panic!("not uploaded") };
    ask(Verb::ReviewProduct(command::ReviewProduct { product, rejected: None, by: "r".into() })).await;
    ask(Verb::PublishProduct(command::PublishProduct { product })).await;
    let verb = Verb::PlaceOrder(command::Purchase {
        msisdn: buyer.account.msisdn,
        home: province(),
        epoch: replica.read(|state| state.plan().epoch),
        location: province(),
        product,
        quantity: 1,
        account: AccountSelector::Kind(AccountKind::StoredValue),
        channel: Channel::App,
        verdict: Some(PasswordVerdict { verifier_version: 1, matches: true }),
        kind: command::PurchaseKind::Plain,
    });
    Command::new(Some(Request { key: 1, content: 1 }), verb)
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_repeats_an_old_answer_has_the_order_that_it_names() {
    let group = MemoryGroup::start_tuned(3, forgetful).await;
    let leads = group.leader().await;
    let follows = leads % 3 + 1;
    let (leader, follower) = (group.replica(leads), group.replica(follows));
    until_state(leader, "the policy", |state| state.cold_policy().is_some()).await;
    let purchase = purchase_at(leader).await;
    let first = propose(leader, purchase.clone()).await;
    let Outcome::Order(order) = first.outcome else { panic!("{first:?}") };
    let delivered = Verb::RecordDeliveries(command::RecordDeliveries { answers: vec![(order, true)] });
    propose(leader, Command::internal(delivered)).await;
    let effects = leader.read(|state| state.effects_from(EffectId(0)).map(|row| row.id).collect());
    propose(leader, Command::internal(Verb::AcknowledgeEffects(command::AcknowledgeEffects { effects }))).await;
    until_state(follower, "the order to leave", |state| state.may_be_cold(order.into())).await;

    // The leader's reply reaches it, and the entry that has brought the order back does not.
    group.network.cut_one_way(&address(leads), &address(follows));
    propose(leader, purchase.clone()).await;
    assert_eq!(follower.propose(purchase.clone()).await, Err(ProposeError::Unknown));
    group.cut(follows, false);
    let again = propose(follower, purchase).await;
    assert_eq!((again.replayed, again.index), (true, first.index));
    assert_eq!(follower.read_at(again.index, |state| state.order(order).is_some()).await, Ok(true));
}
