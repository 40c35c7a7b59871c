//! The traces of recent orders and payments, for the steps that follow their request. Kept in memory only.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::time::Duration;

use mpss_domain::{OrderId, PaymentId};
use opentelemetry::TraceId;

use crate::context::{TraceContext, hex};

/// Maximum number of entries per origin. A purchase has two in its serving province.
pub(crate) const ENTRIES_MAX: usize = 32_768;
/// Maximum number of unresolved requests per origin.
const PENDING_MAX: usize = 256;
/// Time after which a request without a stored reply is taken to have failed.
const PENDING_TIME: Duration = Duration::from_secs(30);
/// Time for which later steps join a trace. It bounds the spans of an effect that is retried for days.
pub(crate) const FOLLOW_TIME: Duration = Duration::from_secs(600);

/// The record that a trace is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The order that the request with this idempotency key is about to create.
    Request(u128),
    /// An order.
    Order(OrderId),
    /// A payment.
    Payment(PaymentId),
}

impl Subject {
    /// Parses the form that `Display` writes.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let order = text.parse().ok().map(Self::Order);
        order.or_else(|| text.parse().ok().map(Self::Payment)).or_else(|| hex(text, 32).map(Self::Request))
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(key) => write!(f, "{key:032x}"),
            Self::Order(order) => write!(f, "{order}"),
            Self::Payment(payment) => write!(f, "{payment}"),
        }
    }
}

/// A trace, and the monotonic time at which it was remembered.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Entry {
    context: TraceContext,
    at: Duration,
}

/// The arrays are indexed by origin, and their queues are oldest first.
#[derive(Default)]
pub(crate) struct Table {
    pending: [VecDeque<(u128, Entry)>; 2],
    history: [VecDeque<(Subject, Entry)>; 2],
    latest: BTreeMap<Subject, Entry>,
}

impl Table {
    pub(crate) fn insert(&mut self, subject: Subject, context: TraceContext, at: Duration) {
        let (entry, origin) = (Entry { context, at }, context.origin as usize);
        if let Subject::Request(key) = subject {
            if self.pending[origin].len() == PENDING_MAX {
                self.pending[origin].pop_front();
            }
            self.pending[origin].push_back((key, entry));
            return;
        }
        if self.history[origin].len() == ENTRIES_MAX
            && let Some((oldest, evicted)) = self.history[origin].pop_front()
            && self.latest.get(&oldest) == Some(&evicted)
        {
            self.latest.remove(&oldest);
        }
        self.history[origin].push_back((subject, entry));
        self.latest.insert(subject, entry);
    }

    pub(crate) fn resolve(&mut self, now: Duration, created_by: &dyn Fn(u128) -> Option<Vec<Subject>>) {
        let mut resolved = Vec::new();
        for pending in &mut self.pending {
            pending.retain(|&(key, entry)| match created_by(key) {
                Some(subjects) => {
                    resolved.extend(subjects.into_iter().map(|subject| (subject, entry)));
                    false
                }
                None => now < entry.at + PENDING_TIME,
            });
        }
        for (subject, entry) in resolved {
            self.insert(subject, entry.context, entry.at);
        }
    }

    pub(crate) fn context_of(&self, subject: Subject, now: Duration) -> Option<TraceContext> {
        self.latest.get(&subject).filter(|entry| now < entry.at + FOLLOW_TIME).map(|entry| entry.context)
    }

    pub(crate) fn subjects_of(&self, trace_id: TraceId) -> Vec<Subject> {
        let entries = self.history.iter().flatten().filter(|(_, entry)| entry.context.parent.trace_id == trace_id);
        entries.map(|(subject, _)| *subject).collect()
    }
}
