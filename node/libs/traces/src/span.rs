//! Spans, and the current span of a task.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures::future::Either;
use opentelemetry::{SpanId, TraceId};
use opentelemetry_proto::tonic::trace::v1 as otlp;
use parking_lot::Mutex;
use tokio::task::futures::TaskLocalFuture;
use tracing::Instrument;
use tracing::instrument::Instrumented;

use crate::attributes::{Attribute, Operation};
use crate::context::{Origin, TraceContext, TraceParent};
use crate::tracer::Tracer;

/// Maximum number of spans below one request or step on one node. A batch of purchases would have thousands.
pub(crate) const DESCENDANTS_MAX: u32 = 64;

tokio::task_local! {
    static CURRENT: Span;
}

/// A future that is polled with a current span.
pub type Traced<F> = Instrumented<TaskLocalFuture<Span, F>>;

/// A span that is being recorded. It ends when its last clone is dropped, so cancelled work is recorded too.
#[derive(Clone)]
pub struct Span(Arc<Recording>);

struct Recording {
    root: Arc<Root>,
    id: SpanId,
    data: Mutex<otlp::Span>,
}

/// The state that the spans of one request or step share.
struct Root {
    tracer: Tracer,
    trace_id: TraceId,
    origin: Origin,
    /// Unix time at which the monotonic clock was zero. The real clock counts only milliseconds, and may jump.
    epoch: Duration,
    descendants: AtomicU32,
    /// Adds `trace_id` and `order_id` to log lines.
    log: tracing::Span,
}

impl Root {
    fn now_ns(&self) -> u64 {
        u64::try_from((self.epoch + self.tracer.clock().monotonic()).as_nanos()).unwrap_or(u64::MAX)
    }
}

impl Span {
    pub(crate) fn root(
        tracer: &Tracer,
        trace_id: TraceId,
        parent: Option<SpanId>,
        origin: Origin,
        operation: Operation<'_>,
    ) -> Self {
        let clock = tracer.clock();
        let epoch = Duration::from_millis(clock.real_ms()).saturating_sub(clock.monotonic());
        // At the highest level, so that no filter shows a line without these fields.
        let log = tracing::error_span!("trace", %trace_id, order_id = tracing::field::Empty);
        let root = Root { tracer: tracer.clone(), trace_id, origin, epoch, descendants: AtomicU32::new(0), log };
        Self::new(Arc::new(root), parent, operation)
    }

    fn new(root: Arc<Root>, parent: Option<SpanId>, operation: Operation<'_>) -> Self {
        let id = SpanId::from_bytes(root.tracer.random_id());
        let (name, kind, attributes) = operation.describe();
        let data = otlp::Span {
            trace_id: root.trace_id.to_bytes().to_vec(),
            span_id: id.to_bytes().to_vec(),
            parent_span_id: parent.map_or_else(Vec::new, |parent| parent.to_bytes().to_vec()),
            name,
            kind: kind as i32,
            start_time_unix_nano: root.now_ns(),
            attributes,
            ..otlp::Span::default()
        };
        Self(Arc::new(Recording { root, id, data: Mutex::new(data) }))
    }

    /// Returns the current span, or `None` if the work is not traced.
    #[must_use]
    pub fn current() -> Option<Self> {
        CURRENT.try_with(Self::clone).ok()
    }

    /// Starts a child of the current span. Returns `None` if the work is not traced or has too many spans.
    #[must_use]
    pub fn child(operation: Operation<'_>) -> Option<Self> {
        let parent = Self::current()?;
        let root = &parent.0.root;
        if root.descendants.fetch_add(1, Ordering::Relaxed) >= DESCENDANTS_MAX {
            metrics::counter!("mpss_trace_spans_dropped_total", "reason" => "too_many_spans").increment(1);
            return None;
        }
        Some(Self::new(Arc::clone(root), Some(parent.0.id), operation))
    }

    /// Adds an attribute.
    pub fn set(&self, attribute: Attribute) {
        if let Attribute::Order(order) = attribute {
            self.0.root.log.record("order_id", tracing::field::display(order));
        }
        let mut data = self.0.data.lock();
        data.attributes.push(attribute.key_value());
        if attribute.is_failure() {
            data.status = Some(otlp::Status { message: String::new(), code: otlp::status::StatusCode::Error as i32 });
        }
    }

    /// Returns the context with which other work becomes a child of this span.
    #[must_use]
    pub fn context(&self) -> TraceContext {
        let parent = TraceParent { trace_id: self.0.root.trace_id, span_id: self.0.id, is_sampled: true };
        TraceContext { parent, origin: self.0.root.origin }
    }

    /// Makes this the current span while `work` is polled.
    pub fn wrap<F: Future>(&self, work: F) -> Traced<F> {
        CURRENT.scope(self.clone(), work).instrument(self.0.root.log.clone())
    }
}

impl std::fmt::Debug for Span {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Span").field(&self.context()).finish()
    }
}

/// Like [`Span::wrap`] if there is a span. Otherwise `work` runs as it is, without an allocation.
pub fn in_span<F: Future>(span: Option<&Span>, work: F) -> Either<F, Pin<Box<Traced<F>>>> {
    match span {
        None => Either::Left(work),
        Some(span) => Either::Right(Box::pin(span.wrap(work))),
    }
}

impl Drop for Recording {
    fn drop(&mut self) {
        let data = otlp::Span { end_time_unix_nano: self.root.now_ns(), ..std::mem::take(self.data.get_mut()) };
        self.root.tracer.enqueue(self.root.origin, data);
    }
}
