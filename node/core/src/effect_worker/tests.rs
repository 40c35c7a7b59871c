//! Tests that kill and restart the effect worker at every step.

#![allow(clippy::unwrap_used, reason = "tests")]

use mpss_domain::fulfilment::lottery::awards::AwardStatus;
use mpss_domain::{
    AccountKind, Money, OrderId, OrderStatus, Outcome, Refusal, Scope, TransferId, TransferStatus, Verb, command,
};
use mpss_routing::wire::PaymentFate;

use crate::test_province::{Manner, RIGHT, Trial, local, password, visitor};

/// The effect under test.
#[derive(Debug, Clone, Copy)]
enum Work {
    Resolve(OrderId),
    Reverse(OrderId),
    Refund(OrderId),
    Credit(TransferId),
}

/// Creates an order whose requester died after the home province debited it.
async fn resolve(node: &Trial) -> Work {
    node.change_policy(|policy| policy.payment_takeover_ms = 1).await;
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    node.peers.knows(&node.order(order).payment.to_string(), PaymentFate::Captured, None);
    Work::Resolve(order)
}

/// Creates a debited order that must be reversed in the home province.
async fn reverse(node: &Trial) -> Work {
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    node.peers.knows(&node.order(order).payment.to_string(), PaymentFate::Captured, None);
    node.propose(Verb::GiveUpPayment(command::GiveUpPayment { order })).await;
    Work::Reverse(order)
}

/// Creates a delivered order, half of which must be refunded in the home province.
async fn refund(node: &Trial) -> Work {
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    node.propose(Verb::RecordPayment(command::RecordPayment { order, result: Ok(()) })).await;
    node.propose(Verb::RecordDeliveries(command::RecordDeliveries { answers: vec![(order, true)] })).await;
    let reply = node
        .propose(Verb::RefundOrder(command::RefundOrder { order, amount: Money::fen(50), note: String::new() }))
        .await;
    assert!(matches!(reply.outcome, Outcome::Refund(..)), "{reply:?}");
    Work::Refund(order)
}

/// Creates a transfer that must be credited in another province.
async fn credit(node: &Trial) -> Work {
    node.open(local(1), Money::yuan(10)).await;
    let sent = node.home.transfer(node.request(), local(1), visitor(1), Money::yuan(2), password(RIGHT)).await;
    match sent.unwrap().outcome {
        Outcome::Transfer(transfer) => Work::Credit(transfer),
        outcome => panic!("{outcome:?}"),
    }
}

impl Work {
    /// Waits for completion, and checks that money moved exactly the expected number of times.
    async fn ended(self, node: &Trial) {
        node.until("the end", |state| match self {
            Self::Resolve(id) => state.order(id).filter(|order| order.booked).map(|_| ()),
            Self::Reverse(id) => state.order(id).filter(|order| order.status == OrderStatus::Reversed).map(|_| ()),
            Self::Refund(id) => state.order(id).filter(|order| order.refunded == Money::fen(50)).map(|_| ()),
            Self::Credit(id) => {
                state.transfer(id).filter(|transfer| transfer.status == TransferStatus::Completed).map(|_| ())
            }
        })
        .await;
        let moved = match self {
            Self::Resolve(_) => 0,
            Self::Reverse(_) | Self::Refund(_) | Self::Credit(_) => 1,
        };
        assert_eq!(node.peers.books().movements, moved, "{self:?}");
    }
}

async fn prepare(node: &Trial, which: usize) -> Work {
    match which {
        0 => resolve(node).await,
        1 => reverse(node).await,
        2 => refund(node).await,
        _ => credit(node).await,
    }
}

#[tokio::test(start_paused = true)]
async fn effect_completes_once_when_the_worker_dies_before_or_after_the_peer_acts() {
    for which in 0..4 {
        for dies_while in [Manner::HoldsBefore, Manner::HoldsAfter, Manner::LosesAnswers, Manner::Unreachable] {
            let node = Trial::start().await;
            let work = prepare(&node, which).await;
            let calls_before = node.peers.books().calls.len();
            node.peers.behave(dies_while);
            let actors = node.actors().await;
            node.peers.until("the home province gets a request", |books| books.calls.len() > calls_before).await;
            actors.kill();
            node.peers.behave(Manner::Answers);
            let successors = node.actors().await;
            work.ended(&node).await;
            successors.stop().await;
            // A third worker finds nothing left to do.
            let calls = node.peers.books().calls.len();
            let third = node.actors().await;
            node.open(local(9), Money::yuan(1)).await;
            let is_drained = |state: &mpss_domain::State| (state.row_counts().effects == 0).then_some(());
            node.until("every effect is done", is_drained).await;
            assert_eq!(node.peers.books().calls.len(), calls, "{work:?}, {dies_while:?}");
            third.stop().await;
            node.stop().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn payment_declined_or_reversed_at_home_declines_the_order() {
    let cases = [
        (PaymentFate::Declined, Some(Refusal::InsufficientFunds.number()), Refusal::InsufficientFunds),
        (PaymentFate::Reversed, None, Refusal::AlreadyReversed),
    ];
    let node = Trial::start().await;
    node.change_policy(|policy| policy.payment_takeover_ms = 1).await;
    let product = node.product(Scope::Roaming).await;
    let _actors = node.actors().await;
    for (fate, number, refusal) in cases {
        node.peers.behave(Manner::Unreachable);
        let order = node.paying_order(product).await;
        node.peers.knows(&node.order(order).payment.to_string(), fate, number);
        node.peers.behave(Manner::Answers);
        let declined = |state: &mpss_domain::State| {
            state.order(order)?.timeline.iter().find_map(|entry| match entry.event {
                mpss_domain::orders::OrderEvent::Declined(why) => Some(why),
                _ => None,
            })
        };
        assert_eq!(node.until("declined", declined).await, refusal);
    }
}

#[tokio::test(start_paused = true)]
async fn unknown_payment_is_reversed_at_its_deadline() {
    let node = Trial::start().await;
    node.change_policy(|policy| {
        policy.payment_takeover_ms = 1;
        policy.payment_bound_ms = 200;
    })
    .await;
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    let _actors = node.actors().await;
    let reversed =
        |state: &mpss_domain::State| state.order(order).filter(|order| order.status == OrderStatus::Reversed).cloned();
    let order = node.until("reversed", reversed).await;
    let given_up = order.timeline.iter().find(|entry| entry.event.name() == "reversal_asked").unwrap();
    assert!(given_up.at.ms_since(order.timeline[0].at) >= 200, "not before the deadline");
    let books = node.peers.books();
    assert_eq!(books.payments[&order.payment.to_string()], (PaymentFate::Reversed, None));
    assert_eq!(books.movements, 0);
}

#[tokio::test(start_paused = true)]
async fn payment_before_takeover_is_not_queried_and_blocks_nothing() {
    let node = Trial::start().await;
    node.change_policy(|policy| policy.payment_takeover_ms = policy.payment_bound_ms).await;
    let product = node.product(Scope::Roaming).await;
    let pending = node.paying_order(product).await;
    let work = reverse(&node).await;
    let actors = node.actors().await;
    work.ended(&node).await;
    actors.stop().await;
    assert_eq!(node.order(pending).status, OrderStatus::Paying);
    let calls = node.peers.books().calls;
    assert!(calls.iter().all(|call| call.starts_with("POST")), "the payment is not queried: {calls:?}");
}

#[tokio::test(start_paused = true)]
async fn refused_transfer_is_returned() {
    let node = Trial::start().await;
    let Work::Credit(transfer) = credit(&node).await else { unreachable!() };
    node.peers.behave(Manner::Refuses(Refusal::PayeeNotFound.number()));
    let _actors = node.actors().await;
    let returned = |state: &mpss_domain::State| match state.transfer(transfer)?.status {
        TransferStatus::Returned(why) => Some(why),
        _ => None,
    };
    assert_eq!(node.until("returned", returned).await, Refusal::PayeeNotFound);
}

/// A duplicate still in flight would be accepted after the home province's upgrade, so the refusal is not final.
#[tokio::test(start_paused = true)]
async fn award_is_retried_until_the_home_province_is_upgraded() {
    let node = Trial::start().await;
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    node.propose(Verb::RecordPayment(command::RecordPayment { order, result: Ok(()) })).await;
    node.propose(Verb::RecordDeliveries(command::RecordDeliveries { answers: vec![(order, true)] })).await;
    let sp = node.order(order).sp;
    node.propose(Verb::FundPool(command::FundPool { sp, amount: Money::yuan(100), out: false })).await;
    let request = Verb::AskAward(command::AskAward {
        sp,
        reference: "L-1".into(),
        key: 1,
        order,
        msisdn: visitor(1),
        prize: Money::yuan(5),
        wanted: AccountKind::StoredValue,
    });
    let Outcome::Award(award) = node.propose(request).await.outcome else { panic!("no award") };
    node.peers.behave(Manner::Refuses(Refusal::NotYet.number()));
    let _actors = node.actors().await;
    node.peers.until("two requests were sent", |books| books.calls.len() >= 2).await;
    let status = node.context.replica.read(|state| state.award(award).map(|award| award.status));
    assert_eq!(status, Some(AwardStatus::Crediting));
    node.peers.behave(Manner::Answers);
    let accepted = |state: &mpss_domain::State| (state.award(award)?.status == AwardStatus::Accepted).then_some(());
    node.until("accepted", accepted).await;
    assert_eq!(node.peers.books().movements, 1);
}

#[tokio::test(start_paused = true)]
async fn backlog_beyond_lane_capacity_completes() {
    let node = Trial::start().await;
    let product = node.product(Scope::Roaming).await;
    let mut orders = Vec::new();
    for _ in 0..super::DEQUEUED_MAX + 40 {
        let order = node.paying_order(product).await;
        node.propose(Verb::GiveUpPayment(command::GiveUpPayment { order })).await;
        orders.push(order);
    }
    let _actors = node.actors().await;
    for order in orders {
        let reversed = |state: &mpss_domain::State| {
            state.order(order).filter(|order| order.status == OrderStatus::Reversed).map(|_| ())
        };
        node.until("reversed", reversed).await;
    }
}
