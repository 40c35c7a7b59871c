//! A node's sampler, its queue of ended spans, and its table of recent traces.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use mpss_domain::ProvinceId;
use mpss_runtime::{Clock, Random};
use opentelemetry::TraceId;
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use opentelemetry_proto::tonic::common::v1::InstrumentationScope;
use opentelemetry_proto::tonic::resource::v1::Resource;
use opentelemetry_proto::tonic::trace::v1 as otlp;
use parking_lot::Mutex;
use prost::Message;

use crate::attributes::{self, Attribute, Operation};
use crate::context::{Origin, TraceContext, TraceParent};
use crate::span::Span;
use crate::table::{Subject, Table};

/// Maximum number of ended spans per origin that wait for export.
pub(crate) const QUEUE_MAX: usize = 2_048;
/// Maximum number of spans in one export request.
const BATCH_MAX: usize = 512;

/// The tracing state of one node. Cheap to clone.
#[derive(Clone)]
pub struct Tracer(Arc<Shared>);

struct Shared {
    resource: Resource,
    one_in: u64,
    clock: Arc<dyn Clock>,
    random: Arc<dyn Random>,
    requests: AtomicU64,
    /// Indexed by origin.
    queues: Mutex<[VecDeque<otlp::Span>; 2]>,
    table: Mutex<Table>,
}

impl Tracer {
    /// Creates the tracer of a node, which samples one in `one_in` requests, or none if that is 0.
    #[must_use]
    pub fn new(province: ProvinceId, node: u64, one_in: u64, clock: Arc<dyn Clock>, random: Arc<dyn Random>) -> Self {
        Self(Arc::new(Shared {
            resource: Resource { attributes: attributes::of_node(province, node), ..Resource::default() },
            one_in,
            clock,
            random,
            requests: AtomicU64::new(0),
            queues: Mutex::default(),
            table: Mutex::default(),
        }))
    }

    /// Counts a request, and starts its span if it is in the sample. The span keeps the ids of an unsampled `parent`,
    /// so that it matches the caller's logs.
    #[must_use]
    pub fn sample(&self, parent: Option<TraceParent>, operation: Operation<'_>) -> Option<Span> {
        let count = self.0.requests.fetch_add(1, Ordering::Relaxed).wrapping_add(1);
        if count.checked_rem(self.0.one_in) != Some(0) {
            return None;
        }
        let trace_id = parent.map_or_else(|| TraceId::from_bytes(self.random_id()), |parent| parent.trace_id);
        Some(Span::root(self, trace_id, parent.map(|parent| parent.span_id), Origin::Node, operation))
    }

    /// Starts a span that continues a trace.
    #[must_use]
    pub fn start(&self, TraceContext { parent, origin }: TraceContext, operation: Operation<'_>) -> Span {
        Span::root(self, parent.trace_id, Some(parent.span_id), origin, operation)
    }

    /// Makes `context` the trace of the later steps of `subject`. The oldest entry of the same origin may be evicted.
    pub fn remember(&self, subject: Subject, context: TraceContext) {
        self.0.table.lock().insert(subject, context, self.0.clock.monotonic());
    }

    /// Replaces each [`Subject::Request`] with what it has created. `created_by` returns `None` for a key whose request
    /// has not been applied.
    pub fn resolve(&self, created_by: &dyn Fn(u128) -> Option<Vec<Subject>>) {
        self.0.table.lock().resolve(self.0.clock.monotonic(), created_by);
    }

    /// Starts the span of a later step of `subject`, if that was traced in the last ten minutes.
    #[must_use]
    pub fn resume(&self, subject: Subject, operation: Operation<'_>) -> Option<Span> {
        let context = self.0.table.lock().context_of(subject, self.0.clock.monotonic())?;
        let span = self.start(context, operation);
        match subject {
            Subject::Order(order) => span.set(Attribute::Order(order)),
            Subject::Payment(payment) => span.set(Attribute::Payment(payment)),
            Subject::Request(_) => {}
        }
        Some(span)
    }

    /// Returns the orders and payments of a trace that have not been evicted. Scans the table.
    #[must_use]
    pub fn subjects_of(&self, trace_id: TraceId) -> Vec<Subject> {
        self.0.table.lock().subjects_of(trace_id)
    }

    /// Removes the next spans from the queue, those of the node's own sample first. Returns `None` if it is empty.
    #[must_use]
    pub fn take_batch(&self) -> Option<Batch> {
        let mut spans: Vec<otlp::Span> = Vec::new();
        for queue in self.0.queues.lock().iter_mut() {
            let count = queue.len().min(BATCH_MAX - spans.len());
            spans.extend(queue.drain(..count));
        }
        if spans.is_empty() {
            return None;
        }
        let count = spans.len() as u64;
        let scope = InstrumentationScope { name: "mpss".to_owned(), ..InstrumentationScope::default() };
        let of_node = otlp::ResourceSpans {
            resource: Some(self.0.resource.clone()),
            scope_spans: vec![otlp::ScopeSpans { scope: Some(scope), spans, schema_url: String::new() }],
            schema_url: String::new(),
        };
        Some(Batch { body: ExportTraceServiceRequest { resource_spans: vec![of_node] }.encode_to_vec(), spans: count })
    }

    pub(crate) fn enqueue(&self, origin: Origin, span: otlp::Span) {
        let mut queues = self.0.queues.lock();
        let queue = &mut queues[origin as usize];
        if queue.len() < QUEUE_MAX {
            queue.push_back(span);
        } else {
            metrics::counter!("mpss_trace_spans_dropped_total", "reason" => "queue_full").increment(1);
        }
    }

    pub(crate) fn clock(&self) -> &dyn Clock {
        &*self.0.clock
    }

    /// Returns random bytes that are not all zero, because that is the invalid id.
    pub(crate) fn random_id<const N: usize>(&self) -> [u8; N] {
        let mut id = [0; N];
        while id == [0; N] {
            self.0.random.fill(&mut id);
        }
        id
    }
}

impl std::fmt::Debug for Tracer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tracer").field("one_in", &self.0.one_in).finish_non_exhaustive()
    }
}

/// One OTLP export request.
#[derive(Debug)]
pub struct Batch {
    /// The request, encoded as Protocol Buffers.
    pub body: Vec<u8>,
    /// Number of spans in it.
    pub spans: u64,
}

impl Batch {
    /// Returns the number of spans that a collector has rejected, given the body of its successful response.
    #[must_use]
    pub fn rejected_spans(response: &[u8]) -> u64 {
        let partial = ExportTraceServiceResponse::decode(response).ok().and_then(|response| response.partial_success);
        partial.and_then(|partial| u64::try_from(partial.rejected_spans).ok()).unwrap_or(0)
    }
}
