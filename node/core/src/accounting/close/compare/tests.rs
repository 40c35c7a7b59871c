//! Tests in which a real replica compares a day with a fake peer province.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::Arc;

use mpss_domain::accounting::notes::{ClearingDays, Note};
use mpss_domain::base::ids::{AnyId, IssuedId};
use mpss_domain::{Money, OrderId, Scope, command};
use mpss_routing::peer::PeerApi;
use mpss_routing::wire::{self, PeerResponse, PeerResult};
use mpss_routing::{Dispatch, DispatchOptions, PeerCall, PeerError, PeerReply, PeerTransport};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;

use super::*;
use crate::actors::leadership::LeadershipTerm;
use crate::context::Context;
use crate::test_province::{TestNode, guangdong, sichuan};

/// The responding province.
#[derive(Default)]
struct FakePeer {
    lines: Mutex<Vec<Event>>,
    /// Payments that the peer has captured although it has no entry for them on this day.
    captured: Mutex<Vec<AnyId>>,
    requests: Mutex<usize>,
}

impl PeerTransport for FakePeer {
    fn call(
        &self,
        _: ProvinceId,
        _: PeerApi,
        call: PeerCall,
        _: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        let lines = self.lines.lock().clone();
        *self.requests.lock() += usize::from(call.path.contains("/clearing/"));
        let body = if let Some(id) = call.path.strip_prefix("/peer/v1/payments/") {
            let is_captured = self.captured.lock().contains(&id.parse().unwrap());
            let status = if is_captured { RemotePaymentStatus::Captured } else { RemotePaymentStatus::Unknown };
            wire::encode(&PeerResponse { result: PeerResult::status(status, None), log_index: 1 })
        } else if let Some((_, list)) = call.path.split_once("/buckets/") {
            let wanted = lines.iter().filter(|line| list.split(',').any(|bucket| bucket == line.bucket().to_string()));
            wire::encode(&BucketEntries { lines: wanted.map(Event::to_string).collect() })
        } else {
            let mut all = Buckets::new();
            lines.into_iter().for_each(|line| all.add(line));
            let buckets = all.each.into_iter().map(Into::into).collect();
            wire::encode(&DayDigests { total: all.total.into(), buckets, by_sums: false, open_days: Vec::new() })
        };
        Box::pin(async move { Ok(PeerReply { status: 200, headers: Vec::new(), body }) })
    }
}

fn closer(node: &TestNode, peer: Arc<FakePeer>) -> Closer {
    let (context, long) = (&node.context, Duration::from_secs(60));
    let options = DispatchOptions {
        here: guangdong(),
        attempt_timeout: long,
        payment_timeout: long,
        backoff_min: long,
        backoff_max: long,
        circuit_failures: 1,
        circuit_open: long,
    };
    let dispatch = Dispatch::new(peer, context.env.clock.clone(), context.env.random.clone(), options);
    let status = context.replica.watch().borrow().clone();
    let term = LeadershipTerm::of(&context.replica, &status).unwrap();
    Closer {
        context: Context { dispatch, ..context.clone() },
        term,
        compared: Default::default(),
        notify: tokio::sync::watch::Sender::new(()),
    }
}

async fn record_payment(node: &TestNode, order: OrderId, day: BusinessDay) {
    let command = Command::RecordPayment(command::RecordPayment { order, result: Ok(()) });
    let note = Note::Days(ClearingDays { purchase: Some(day), event: None });
    let origin = mpss_domain::Origin::Province { note: Some(Box::new(note)), evidence: None };
    node.context.replica.propose(mpss_domain::CommandEnvelope { request: None, origin, command }).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn one_sided_entries_are_repaired_once_within_three_requests() {
    let node = TestNode::start().await;
    let day = node.context.replica.read(mpss_domain::State::open_day);
    let (product, mut ours) = (node.product(Scope::Roaming).await, Vec::new());
    for _ in 0..3 {
        let order = node.order(node.paying_order(product).await);
        record_payment(&node, order.id, day).await;
        ours.push(Event { kind: ClearingKind::Purchase, id: AnyId::of(order.payment), amount: order.amount });
    }
    node.advance_time(86_400_000).await;
    let theirs = |serial| {
        let id = AnyId::of(PaymentId::issue(day.start(), guangdong(), serial));
        Event { kind: ClearingKind::Purchase, id, amount: Money::fen(700) }
    };
    let peer = Arc::new(FakePeer::default());
    let closer = closer(&node, peer.clone());
    // Starts without cached progress, like a new leader.
    let compare = async || {
        Peer::default().catch_up(&closer, sichuan()).await.unwrap();
        let parked = |state: &State| {
            let side =
                |row: &mpss_domain::accounting::balancing::Difference| row.ours.clone().or(row.theirs.clone()).unwrap();
            state.suspense_items().map(|row| (side(row).our_id, row.class)).collect::<BTreeSet<_>>()
        };
        (closer.read(parked), std::mem::take(&mut *peer.requests.lock()))
    };

    peer.lines.lock().clone_from(&ours);
    assert_eq!(compare().await, (BTreeSet::new(), 1));

    *peer.lines.lock() = vec![ours[0], ours[1], theirs(1)];
    let mut parked =
        BTreeSet::from([(ours[2].id.to_string(), Class::OursOnly), (theirs(1).id.to_string(), Class::TheirsOnly)]);
    assert_eq!(
        compare().await,
        (parked.clone(), 2 + 1),
        "two requests find the differences, a third confirms the repair"
    );

    *peer.lines.lock() = vec![ours[0], theirs(1), theirs(2)];
    peer.captured.lock().push(ours[1].id);
    parked.insert((theirs(2).id.to_string(), Class::TheirsOnly));
    assert_eq!(compare().await.0, parked, "a payment captured by the peer is not reversed");
    assert_eq!(closer.read(|state| (state.suspense_items().count(), state.check_all())), (3, Ok(())));
}

#[tokio::test(start_paused = true)]
async fn reversal_or_capture_of_a_payment_that_the_home_has_lost_is_repaired() {
    for is_held in [false, true] {
        let node = TestNode::start().await;
        let day = node.context.replica.read(State::open_day);
        let order = node.order(node.paying_order(node.product(Scope::Roaming).await).await);
        let id = order.id;
        let peer = Arc::new(FakePeer::default());
        let delivery = Command::RecordDeliveries(command::RecordDeliveries { responses: vec![(id, is_held)] });
        if is_held {
            node.propose(Command::RecordHold(command::RecordHold { order: id })).await;
            node.propose(delivery).await;
            node.propose(Command::RecordCapture(command::RecordCapture { order: id })).await;
        } else {
            record_payment(&node, id, day).await;
            peer.lines.lock().push(Event {
                kind: ClearingKind::Purchase,
                id: AnyId::of(order.payment),
                amount: order.amount,
            });
            node.propose(delivery).await;
            node.propose(Command::RecordReversal(command::RecordReversal { order: id })).await;
        }
        node.advance_time(86_400_000).await;
        let closer = closer(&node, peer);
        Peer::default().catch_up(&closer, sichuan()).await.unwrap();
        assert_eq!(closer.read(|state| (state.suspense_items().count(), state.check_all())), (1, Ok(())), "{is_held}");
    }
}

#[test]
fn buckets_are_split_into_at_most_two_requests_within_the_size_limit() {
    assert_eq!(pages((0..=u8::MAX).map(|bucket| (bucket, 250))), [(0..=u8::MAX).collect::<Vec<_>>()]);
    assert_eq!(pages((0..=u8::MAX).map(|bucket| (bucket, LINES_MAX / 2))), [[0, 1], [2, 3]]);
}
