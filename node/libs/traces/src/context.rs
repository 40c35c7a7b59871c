//! Trace context, and its form in the headers of W3C Trace Context.

use std::fmt;

use opentelemetry::{SpanId, TraceId};

/// Name of the header that carries a [`TraceParent`].
pub const TRACEPARENT: &str = "traceparent";
/// Name of the header that carries an [`Origin`] between nodes. A caller's value is never passed on.
pub const TRACESTATE: &str = "tracestate";

/// The content of a `traceparent` header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceParent {
    /// Id of the trace.
    pub trace_id: TraceId,
    /// Id of the sender's span.
    pub span_id: SpanId,
    /// `true` if the sender records the trace.
    pub is_sampled: bool,
}

impl TraceParent {
    /// Parses a header. Returns `None` if it is malformed.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('-');
        let (version, trace_id) = (hex(parts.next()?, 2)?, hex(parts.next()?, 32)?);
        let (span_id, flags) = (u64::try_from(hex(parts.next()?, 16)?).ok()?, hex(parts.next()?, 2)?);
        // A later version may append fields.
        let is_valid = version != 0xff && (version != 0 || parts.next().is_none()) && trace_id != 0 && span_id != 0;
        is_valid.then(|| Self { trace_id: trace_id.into(), span_id: span_id.into(), is_sampled: flags & 1 == 1 })
    }
}

impl fmt::Display for TraceParent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{}-{}-0{}", self.trace_id, self.span_id, u8::from(self.is_sampled))
    }
}

/// Parses a trace id of 32 lower-case hexadecimal digits.
#[must_use]
pub fn parse_trace_id(text: &str) -> Option<TraceId> {
    hex(text, 32).map(TraceId::from)
}

pub(crate) fn hex(text: &str, digits: usize) -> Option<u128> {
    let is_hex = text.len() == digits && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    u128::from_str_radix(text, 16).ok().filter(|_| is_hex)
}

/// The party that chose to record a trace. Each has its own queue and table, so callers cannot displace the sample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// A node's sampler.
    Node,
    /// A caller, with a sampled `traceparent`.
    Caller,
}

impl Origin {
    /// Returns the value of `tracestate` that stands for this origin.
    #[must_use]
    pub const fn trace_state(self) -> &'static str {
        match self {
            Self::Node => "mpss=node",
            Self::Caller => "mpss=caller",
        }
    }

    /// Inverts [`Self::trace_state`].
    #[must_use]
    pub fn from_trace_state(text: &str) -> Option<Self> {
        [Self::Node, Self::Caller].into_iter().find(|origin| origin.trace_state() == text)
    }
}

/// The data with which another task or node continues a trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceContext {
    /// The span to continue from.
    pub parent: TraceParent,
    /// The party that chose to record the trace.
    pub origin: Origin,
}
