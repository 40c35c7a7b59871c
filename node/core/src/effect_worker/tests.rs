//! Tests that kill and restart the effect worker at every step.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::assert_matches;

use mpss_domain::fulfilment::lottery::awards::AwardStatus;
use mpss_domain::{
    AccountKind, Command, Money, OrderId, OrderStatus, Outcome, Refusal, Scope, TransferId, TransferStatus, command,
};
use mpss_routing::wire::RemotePaymentStatus;

use crate::test_province::{HomeFaults, TEST_PASSWORD, TestNode, local, password, visitor};

mod backup;

/// The effect under test.
#[derive(Debug, Clone, Copy)]
enum Work {
    Resolve(OrderId),
    Reverse(OrderId),
    Refund(OrderId),
    Credit(TransferId),
}

/// Creates an order whose requester died after the home province debited it.
async fn resolve(node: &TestNode) -> Work {
    node.change_policy(|policy| policy.payment_takeover_ms = 1).await;
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    node.peers.insert_payment(&node.order(order).payment.to_string(), RemotePaymentStatus::Captured, None);
    Work::Resolve(order)
}

/// Creates a debited order that must be reversed in the home province.
async fn reverse(node: &TestNode) -> Work {
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    node.peers.insert_payment(&node.order(order).payment.to_string(), RemotePaymentStatus::Captured, None);
    node.propose(Command::AbandonPayment(command::AbandonPayment { order })).await;
    Work::Reverse(order)
}

/// Creates a delivered order, half of which must be refunded in the home province.
async fn refund(node: &TestNode) -> Work {
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    node.propose(Command::RecordPayment(command::RecordPayment { order, result: Ok(()) })).await;
    node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order, true)] })).await;
    let reply = node
        .propose(Command::RefundOrder(command::RefundOrder { order, amount: Money::fen(50), note: String::new() }))
        .await;
    assert_matches!(reply.outcome, Outcome::Refund(..), "{reply:?}");
    Work::Refund(order)
}

/// Creates a transfer that must be credited in another province.
async fn credit(node: &TestNode) -> Work {
    node.open(local(1), Money::yuan(10)).await;
    let sent = node.home.transfer(node.request(), local(1), visitor(1), Money::yuan(2), password(TEST_PASSWORD)).await;
    match sent.unwrap().outcome {
        Outcome::Transfer(transfer) => Work::Credit(transfer),
        outcome => panic!("{outcome:?}"),
    }
}

impl Work {
    /// Waits for completion, and checks that money moved exactly the expected number of times.
    async fn ended(self, node: &TestNode) {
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
        assert_eq!(node.peers.records().movements, moved, "{self:?}");
    }
}

async fn prepare(node: &TestNode, which: usize) -> Work {
    match which {
        0 => resolve(node).await,
        1 => reverse(node).await,
        2 => refund(node).await,
        _ => credit(node).await,
    }
}

#[tokio::test(start_paused = true)]
async fn effect_completes_once_when_the_worker_dies_before_or_after_the_peer_applies_it() {
    for which in 0..4 {
        for dies_while in
            [HomeFaults::HoldsBefore, HomeFaults::HoldsAfter, HomeFaults::LosesResponses, HomeFaults::Unreachable]
        {
            let node = TestNode::start().await;
            let work = prepare(&node, which).await;
            let calls_before = node.peers.records().calls.len();
            node.peers.behave(dies_while);
            let actors = node.actors().await;
            node.peers.until("the home province gets a request", |books| books.calls.len() > calls_before).await;
            drop(actors);
            node.peers.behave(HomeFaults::Responds);
            let successors = node.actors().await;
            work.ended(&node).await;
            successors.stop().await;
            // A third worker finds nothing left to do.
            let calls = node.peers.records().calls.len();
            let third = node.actors().await;
            node.open(local(9), Money::yuan(1)).await;
            let is_drained = |state: &mpss_domain::State| (state.row_counts().effects == 0).then_some(());
            node.until("every effect is done", is_drained).await;
            assert_eq!(node.peers.records().calls.len(), calls, "{work:?}, {dies_while:?}");
            third.stop().await;
            node.stop().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn payment_that_awaits_a_step_up_code_at_home_is_polled_instead_of_abandoned() {
    let node = TestNode::start().await;
    node.change_policy(|policy| policy.payment_takeover_ms = 1).await;
    let order = node.paying_order(node.product(Scope::Roaming).await).await;
    node.peers.insert_payment(&node.order(order).payment.to_string(), RemotePaymentStatus::AwaitingCode, None);
    let _actors = node.actors().await;
    let awaits = |state: &mpss_domain::State| {
        let mut timeline = state.order(order)?.timeline.iter();
        timeline.any(|entry| entry.event == mpss_domain::orders::OrderEvent::ConfirmationRequested).then_some(())
    };
    node.until("the order awaits its confirmation", awaits).await;
}

#[tokio::test(start_paused = true)]
async fn payment_declined_or_reversed_at_home_declines_the_order() {
    let cases = [
        (RemotePaymentStatus::Declined, Some(Refusal::InsufficientFunds.number()), Refusal::InsufficientFunds),
        (RemotePaymentStatus::Reversed, None, Refusal::AlreadyReversed),
    ];
    let node = TestNode::start().await;
    node.change_policy(|policy| policy.payment_takeover_ms = 1).await;
    let product = node.product(Scope::Roaming).await;
    let _actors = node.actors().await;
    for (status, number, refusal) in cases {
        node.peers.behave(HomeFaults::Unreachable);
        let order = node.paying_order(product).await;
        node.peers.insert_payment(&node.order(order).payment.to_string(), status, number);
        node.peers.behave(HomeFaults::Responds);
        let declined = |state: &mpss_domain::State| {
            state.order(order)?.timeline.iter().find_map(|entry| match entry.event {
                mpss_domain::orders::OrderEvent::Declined(reason) => Some(reason),
                _ => None,
            })
        };
        assert_eq!(node.until("declined", declined).await, refusal);
    }
}

#[tokio::test(start_paused = true)]
async fn unknown_payment_is_reversed_at_its_deadline() {
    let node = TestNode::start().await;
    node.change_policy(|policy| {
        policy.payment_takeover_ms = 1;
        policy.payment_timeout_ms = 200;
    })
    .await;
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    let _actors = node.actors().await;
    let reversed =
        |state: &mpss_domain::State| state.order(order).filter(|order| order.status == OrderStatus::Reversed).cloned();
    let order = node.until("reversed", reversed).await;
    let abandoned = order.timeline.iter().find(|entry| entry.event.name() == "reversal_requested").unwrap();
    assert!(abandoned.at.ms_since(order.timeline[0].at) >= 200, "not before the deadline");
    let books = node.peers.records();
    assert_eq!(books.payments[&order.payment.to_string()], (RemotePaymentStatus::Reversed, None));
    assert_eq!(books.movements, 0);
}

#[tokio::test(start_paused = true)]
async fn payment_before_takeover_is_not_queried_and_blocks_nothing() {
    let node = TestNode::start().await;
    node.change_policy(|policy| policy.payment_takeover_ms = policy.payment_timeout_ms).await;
    let product = node.product(Scope::Roaming).await;
    let pending = node.paying_order(product).await;
    let work = reverse(&node).await;
    let actors = node.actors().await;
    work.ended(&node).await;
    actors.stop().await;
    assert_eq!(node.order(pending).status, OrderStatus::Paying);
    let calls = node.peers.records().calls;
    assert!(calls.iter().all(|call| call.starts_with("POST")), "the payment is not queried: {calls:?}");
}

#[tokio::test(start_paused = true)]
async fn refused_transfer_is_returned() {
    let node = TestNode::start().await;
    let Work::Credit(transfer) = credit(&node).await else { unreachable!() };
    node.peers.behave(HomeFaults::Refuses(Refusal::PayeeNotFound.number()));
    let _actors = node.actors().await;
    let returned = |state: &mpss_domain::State| match state.transfer(transfer)?.status {
        TransferStatus::Returned(reason) => Some(reason),
        _ => None,
    };
    assert_eq!(node.until("returned", returned).await, Refusal::PayeeNotFound);
}

#[tokio::test(start_paused = true)]
async fn transfer_waits_for_the_quota_of_the_payees_province_while_reversals_continue() {
    let node = TestNode::start().await;
    let transfer = credit(&node).await;
    node.peers.behave(HomeFaults::CreditsExceeded);
    let _actors = node.actors().await;
    node.peers.until("the transfer was sent", |books| !books.calls.is_empty()).await;
    reverse(&node).await.ended(&node).await;
    node.peers.behave(HomeFaults::Responds);
    let Work::Credit(id) = transfer else { unreachable!() };
    node.until("credited", |state| (state.transfer(id)?.status == TransferStatus::Completed).then_some(())).await;
}

/// A duplicate still in flight would be accepted after the home province's upgrade, so the refusal is not final.
#[tokio::test(start_paused = true)]
async fn award_is_retried_until_the_home_province_is_upgraded() {
    let node = TestNode::start().await;
    let product = node.product(Scope::Roaming).await;
    let order = node.paying_order(product).await;
    node.propose(Command::RecordPayment(command::RecordPayment { order, result: Ok(()) })).await;
    node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(order, true)] })).await;
    let sp = node.order(order).sp;
    node.propose(Command::FundPool(command::FundPool { sp, amount: Money::yuan(100), out: false })).await;
    let request = Command::RequestAward(command::RequestAward {
        sp,
        reference: "L-1".into(),
        key: 1,
        order,
        msisdn: visitor(1),
        prize: Money::yuan(5),
        requested_kind: AccountKind::StoredValue,
    });
    let Outcome::Award(award) = node.propose(request).await.outcome else { panic!("no award") };
    node.peers.behave(HomeFaults::Refuses(Refusal::UpgradeInProgress.number()));
    let _actors = node.actors().await;
    node.peers.until("two requests were sent", |books| books.calls.len() >= 2).await;
    let status = node.context.replica.read(|state| state.award(award).map(|award| award.status));
    assert_eq!(status, Some(AwardStatus::Crediting));
    node.peers.behave(HomeFaults::Responds);
    let accepted = |state: &mpss_domain::State| (state.award(award)?.status == AwardStatus::Accepted).then_some(());
    node.until("accepted", accepted).await;
    assert_eq!(node.peers.records().movements, 1);
}

#[tokio::test(start_paused = true)]
async fn backlog_beyond_lane_capacity_completes() {
    let node = TestNode::start().await;
    let product = node.product(Scope::Roaming).await;
    let mut orders = Vec::new();
    for _ in 0..super::DEQUEUED_MAX + 40 {
        let order = node.paying_order(product).await;
        node.propose(Command::AbandonPayment(command::AbandonPayment { order })).await;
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

#[tokio::test(start_paused = true)]
async fn reversals_of_lost_payments_do_not_block_the_lane() {
    let node = &TestNode::start().await;
    let product = node.product(Scope::Roaming).await;
    let abandon = |_| async move {
        let order = node.paying_order(product).await;
        node.propose(Command::AbandonPayment(command::AbandonPayment { order })).await;
        order
    };
    let mut orders = Vec::new();
    while orders.len() < super::DEQUEUED_MAX {
        orders.extend(futures::future::join_all((0..32).map(abandon)).await);
    }
    let later = credit(node).await;
    node.peers.behave(HomeFaults::LostPayments);
    let _actors = node.actors().await;
    later.ended(node).await;
    assert!(orders.into_iter().all(|order| node.order(order).status == OrderStatus::Reversing));
}
