#![allow(clippy::unwrap_used, reason = "tests")]

use std::ops::Range;

use mpss_cluster::AppliedEntry;
use mpss_domain::command::{RecordDeliveries, RecordPayment, RecordRefund, RefundOrder};
use mpss_domain::orders::OrderEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{Command, JournalRecord, Money, OrderId, Outcome, RecordPosition, Refusal, Scope};

use super::history::{Durations, HOUR_MS, MINUTE_MS, PeriodFigures};
use super::recorder::Recorder;
use super::*;
use crate::request_error::RequestError;
use crate::test_province::{TEST_PASSWORD, TestNode, local, purchase};

const ALWAYS: Range<u64> = 0..u64::MAX;

fn totals(recorder: &Recorder) -> PeriodFigures {
    recorder.slice(&ALWAYS).hours.sum(&ALWAYS)
}

fn outages(history: &History, time: Range<u64>) -> Vec<(u64, u64)> {
    history.outages(&time).into_iter().map(|outage| (outage.start, outage.end)).collect()
}

/// Returns a visitor's paid order, which the SP may deliver within a minute.
async fn paid_order(node: &TestNode) -> OrderId {
    let order = node.paying_order(node.product(Scope::Roaming).await).await;
    node.propose(Command::RecordPayment(RecordPayment { order, result: Ok(()) })).await;
    order
}

async fn deliver(node: &TestNode, order: OrderId) {
    node.propose(Command::RecordDeliveries(RecordDeliveries { responses: vec![(order, true)] })).await;
}

#[test]
fn duration_on_a_bound_is_within_it_and_p99_ignores_one_in_a_hundred() {
    let mut durations = Durations::default();
    assert_eq!(durations.p99_ms(), None);
    (0..99).for_each(|_| durations.count(1_000));
    durations.count(1_001);
    assert_eq!((durations.within(750), durations.within(1_000), durations.p99_ms()), (0, 99, Some(1_000)));
    durations.count(u64::MAX);
    assert_eq!((durations.total(), durations.p99_ms()), (101, Some(1_500)));
}

#[test]
fn merge_adds_requests_but_counts_each_order_once() {
    let of_replica = |refused: u64, undelivered: u64| {
        let (mut history, mut figures) = (History::default(), PeriodFigures::default());
        (figures.requests.refused, figures.orders.undelivered) = (refused, undelivered);
        history.add(HOUR_MS + MINUTE_MS, &figures);
        history
    };
    let mut merged = of_replica(1, 3);
    merged.merge(of_replica(2, 5));
    merged.merge(of_replica(4, 4));
    for sum in [merged.minutes.sum(&ALWAYS), merged.hours.sum(&(HOUR_MS..HOUR_MS + 1))] {
        assert_eq!((sum.requests.refused, sum.orders.undelivered), (7, 5));
    }
}

#[test]
fn outage_is_the_time_in_which_no_replica_was_available() {
    // Each sample: availability, business time and monotonic time, in seconds.
    let sampled = |samples: &[(bool, u64, u64)]| {
        let recorder = Recorder::new(History::default());
        for &(is_available, wall, monotonic) in samples {
            recorder.sample(is_available, wall * 1_000, Duration::from_secs(monotonic));
        }
        recorder.slice(&ALWAYS)
    };
    // No leader at second 3, and a stalled process from 5 to 20.
    let mut merged = sampled(&[(true, 1, 1), (true, 2, 2), (false, 3, 3), (true, 4, 4), (true, 5, 5), (true, 20, 20)]);
    assert_eq!(outages(&merged, 1_000..20_000), [(2_000, 4_000), (5_000, 20_000)]);
    // The clock of this replica steps forward by eight seconds.
    merged.merge(sampled(&[(true, 10, 0), (true, 19, 1)]));
    assert_eq!(outages(&merged, 3_000..30_000), [(3_000, 4_000), (5_000, 10_000), (19_000, 30_000)]);
    assert_eq!((merged.since_ms, outages(&merged, 11_000..12_000)), (Some(1_000), vec![]));
}

#[tokio::test(start_paused = true)]
async fn delivery_and_refund_are_timed_by_the_orders_timeline() {
    let node = TestNode::start().await;
    let order = paid_order(&node).await;
    node.advance_time(12_000).await;
    deliver(&node, order).await;
    let refund = RefundOrder { order, amount: Money::fen(10), note: String::new() };
    let Outcome::Refund(_, refund) = node.propose(Command::RefundOrder(refund)).await.outcome else {
        panic!("refused")
    };
    node.advance_time(130_000).await;
    node.propose(Command::RecordRefund(RecordRefund { order, refund, result: Ok(()) })).await;

    let orders = totals(&node.context.service_levels).orders;
    assert_eq!((orders.delivered, orders.amount_fen, orders.undelivered), (1, 100, 0));
    assert_eq!((orders.delivery.within(10_000), orders.delivery.within(60_000)), (0, 1));
    assert_eq!((orders.refund.within(120_000), orders.refund.within(300_000)), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn delivery_that_times_out_misses_the_target() {
    let node = TestNode::start().await;
    node.open(local(1), Money::yuan(5)).await;
    let order = purchase(local(1), node.product(Scope::Local).await, TEST_PASSWORD);
    node.serving.place_order(node.request(), order).await.unwrap();
    node.advance_time(61_000).await;
    let PeriodFigures { requests, orders } = totals(&node.context.service_levels);
    assert_eq!((requests.latency.total(), requests.latency.failed), (1, 0));
    assert_eq!((orders.delivered, orders.undelivered, orders.delivery.failed, orders.refund.total()), (0, 1, 1, 1));
}

#[tokio::test(start_paused = true)]
async fn request_counts_once_however_it_ends() {
    let (recorder, clock) = (Recorder::new(History::default()), mpss_runtime::testing::VirtualClock::default());
    let replayed = RequestError::Refused { refusal: Refusal::AccountFrozen, order: None, replayed: true };
    for error in [RequestError::refused(Refusal::AccountFrozen), replayed, RequestError::Unknown] {
        recorder.time_purchase(&clock).finish(&Err(error));
    }
    let abandoned = recorder.time_purchase(&clock);
    tokio::time::advance(Duration::from_secs(4)).await;
    drop(abandoned);
    let requests = totals(&recorder).requests;
    assert_eq!((requests.refused, requests.latency.failed, requests.latency.total()), (1, 1, 4));
    assert_eq!((requests.latency.within(3_000), requests.latency.within(5_000)), (2, 3));
}

#[tokio::test(start_paused = true)]
async fn saved_days_are_loaded_and_a_replayed_entry_is_not_counted_again() {
    let node = TestNode::start().await;
    let (context, first) = (&node.context, paid_order(&node).await);
    deliver(&node, first).await;
    let state = context.replica.view();
    node.advance_time(24 * HOUR_MS).await;
    deliver(&node, paid_order(&node).await).await;
    save(context).await.unwrap();

    let restarted = Recorder::new(files::load(&*context.env.disk).await);
    assert_eq!(totals(&restarted), totals(&context.service_levels));
    let journal = [JournalRecord {
        position: RecordPosition::new(state.index(), 0),
        at: state.now(),
        previous: None,
        body: JournalBody::OrderMoved { order: first, event: OrderEvent::Delivered },
    }];
    let batch = mpss_domain::Batch { at: state.now(), commands: Vec::new() };
    let entry =
        AppliedEntry { index: state.index(), term: 1, batch: &batch, replies: &[], journal: &journal, state: &state };
    for (recorder, delivered) in [(restarted, 2), (Recorder::new(History::default()), 1)] {
        recorder.observer(None).applied(&entry);
        assert_eq!(totals(&recorder).orders.delivered, delivered);
    }

    // A damaged file costs only its own day.
    std::fs::write(node.dir.path().join(files::DIR).join(state.now().business_day().to_string()), "{").unwrap();
    assert_eq!(files::load(&*context.env.disk).await.hours.sum(&ALWAYS).orders.delivered, 1);
}

#[tokio::test(start_paused = true)]
async fn saved_use_of_resources_is_loaded_once_after_a_restart() {
    use mpss_alarms::resources::{ResourceSpan, ResourceUse};

    let node = TestNode::start().await;
    let context = &node.context;
    let now = LogTime(context.env.clock.wall_ms());
    let sample = ResourceUse { cpu_ms: 7, ..ResourceUse::default() };
    resources::synchronize(context).await.unwrap();
    context.alarms.with_resources(|resources| resources.history.record(now, sample));
    resources::synchronize(context).await.unwrap();

    context.alarms.with_resources(std::mem::take);
    for _ in 0..2 {
        resources::synchronize(context).await.unwrap();
        let periods = context.alarms.with_resources(|resources| resources.history.periods(ResourceSpan::Day, now));
        assert_eq!(periods.last().map(|period| period.used), Some(sample));
    }
}
