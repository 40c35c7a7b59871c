//! Sampling, propagation, and the bounds of the queue and the table.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{LogTime, OrderId, PaymentId, ProvinceId};
use mpss_runtime::testing::{TestRandom, VirtualClock};
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTracePartialSuccess, ExportTraceServiceRequest, ExportTraceServiceResponse,
};
use opentelemetry_proto::tonic::trace::v1 as otlp;
use prost::Message;

use crate::span::DESCENDANTS_MAX;
use crate::table::{ENTRIES_MAX, FOLLOW_TIME};
use crate::tracer::QUEUE_MAX;
use crate::{Attribute, Batch, Operation, Origin, Span, Subject, TraceContext, TraceParent, Tracer, in_span};

const HEADER: &str = "00-0bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
const REQUEST: Operation<'static> = Operation::Request("POST", None);
const STEP: Operation<'static> = Operation::Effect("call");

fn tracer(one_in: u64) -> Tracer {
    Tracer::new(ProvinceId::NATIONAL, 1, one_in, Arc::new(VirtualClock::default()), Arc::new(TestRandom::default()))
}

fn context(origin: Origin) -> TraceContext {
    TraceContext { parent: TraceParent::parse(HEADER).expect("well formed"), origin }
}

fn order(number: usize) -> Subject {
    Subject::Order(OrderId::issue(LogTime(VirtualClock::START_MS + number as u64), ProvinceId::NATIONAL, 0))
}

/// Empties the queue, and decodes its spans.
fn exported(tracer: &Tracer) -> Vec<otlp::Span> {
    let decode = |batch: Batch| ExportTraceServiceRequest::decode(batch.body.as_slice()).expect("valid OTLP");
    let nodes = std::iter::from_fn(|| tracer.take_batch()).flat_map(|batch| decode(batch).resource_spans);
    nodes.flat_map(|node| node.scope_spans).flat_map(|scope| scope.spans).collect()
}

#[test]
fn malformed_traceparent_is_ignored() {
    assert_eq!(context(Origin::Node).parent.to_string(), HEADER);
    for (text, is_sampled) in [
        ("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-03", Some(true)),
        ("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-02", Some(false)),
        ("01-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-more", Some(true)),
        ("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-more", None),
        ("ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", None),
        ("00-00000000000000000000000000000000-00f067aa0ba902b7-01", None),
        ("00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01", None),
        ("00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01", None),
        ("00-+bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", None),
        ("00-4bf92f35-00f067aa0ba902b7-01", None),
        ("", None),
    ] {
        assert_eq!(TraceParent::parse(text).map(|parent| parent.is_sampled), is_sampled, "{text}");
    }
}

#[test]
fn subject_is_parsed_from_its_text() {
    let payment = Subject::Payment(PaymentId::issue(LogTime(VirtualClock::START_MS), ProvinceId::NATIONAL, 7));
    for subject in [Subject::Request(7), order(1), payment] {
        assert_eq!(Subject::parse(&subject.to_string()), Some(subject));
    }
    assert_eq!(Subject::parse("18922000001"), None);
}

#[tokio::test(start_paused = true)]
async fn one_in_n_requests_is_sampled() {
    for (one_in, expected) in [(1_000, 3), (1, 3_000), (0, 0)] {
        let tracer = tracer(one_in);
        assert_eq!((0..3_000).filter_map(|_| tracer.sample(None, REQUEST)).count(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn child_has_the_current_span_as_its_parent_and_ends_when_dropped() {
    let tracer = tracer(0);
    let request = tracer.start(context(Origin::Caller), REQUEST);
    let work = async {
        let commit = Span::child(Operation::Commit("Pay")).expect("there is a current span");
        tokio::time::advance(Duration::from_millis(7)).await;
        commit.set(Attribute::Error("unknown"));
    };
    in_span(Some(&request), work).await;
    assert!(in_span(None, async { Span::child(STEP) }).await.is_none());
    drop(request);

    let [commit, request] = <[otlp::Span; 2]>::try_from(exported(&tracer)).expect("two spans");
    let parent = context(Origin::Caller).parent;
    assert_eq!((commit.name.as_str(), &commit.parent_span_id), ("commit Pay", &request.span_id));
    assert_eq!(request.parent_span_id, parent.span_id.to_bytes());
    assert_eq!(commit.trace_id, parent.trace_id.to_bytes());
    assert_eq!(commit.end_time_unix_nano - commit.start_time_unix_nano, 7_000_000);
    assert_eq!((commit.status.is_some(), request.status.is_some()), (true, false));
}

#[tokio::test(start_paused = true)]
async fn spans_of_one_request_are_bounded() {
    let request = tracer(0).start(context(Origin::Caller), REQUEST);
    let children = request.wrap(async { (0..1_000).filter_map(|_| Span::child(STEP)).count() }).await;
    assert_eq!(children, DESCENDANTS_MAX as usize);
}

#[tokio::test(start_paused = true)]
async fn flood_of_callers_displaces_neither_spans_nor_orders_of_the_sample() {
    let tracer = tracer(1);
    tracer.remember(order(0), context(Origin::Node));
    for number in 1..=ENTRIES_MAX + 1 {
        tracer.remember(order(number), context(Origin::Caller));
    }
    for _ in 0..=QUEUE_MAX {
        drop(tracer.start(context(Origin::Caller), REQUEST));
    }
    drop(tracer.sample(None, STEP));
    let spans = exported(&tracer);
    assert_eq!((spans.len(), spans[0].name.as_str()), (QUEUE_MAX + 1, "effect call"));
    assert_eq!([0, 1, 2].map(|number| tracer.resume(order(number), STEP).is_some()), [true, false, true]);
}

#[tokio::test(start_paused = true)]
async fn order_joins_the_trace_of_its_request_for_a_limited_time() {
    let (tracer, trace) = (tracer(0), context(Origin::Node));
    tracer.remember(Subject::Request(1), trace);
    tracer.remember(Subject::Request(2), trace);
    tracer.resolve(&|_| None);
    assert!(tracer.resume(order(1), STEP).is_none());
    tracer.resolve(&|key| (key == 1).then(|| vec![order(1)]));
    let step = tracer.resume(order(1), STEP).expect("the request has been applied");
    assert_eq!(step.context().parent.trace_id, trace.parent.trace_id);

    tokio::time::advance(FOLLOW_TIME).await;
    assert!(tracer.resume(order(1), STEP).is_none());
    tracer.resolve(&|_| None);
    tracer.resolve(&|_| Some(vec![order(2)]));
    assert_eq!(tracer.subjects_of(trace.parent.trace_id), [order(1)], "the second request has expired");
}

#[test]
fn rejected_spans_are_read_from_a_partial_success() {
    let partial_success = Some(ExportTracePartialSuccess { rejected_spans: 3, error_message: String::new() });
    assert_eq!(Batch::rejected_spans(&ExportTraceServiceResponse { partial_success }.encode_to_vec()), 3);
    assert_eq!(Batch::rejected_spans(b""), 0);
}
