//! State shared by all hosts of a run: randomness, trace, counters and link conditions.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use xxhash_rust::xxh3::Xxh3;

use super::clock::ms;
use crate::world::SeededRandom;

/// Number of trace lines kept for the report of a violation.
const TRACE_LINES_MAX: usize = 300;
/// Recovery time after a fault, in which damaged connections time out, circuit breakers close and effects are retried.
const RECOVERY_TIME: Duration = Duration::from_secs(4);

/// Shared state of a run. Cheap to clone.
#[derive(Clone)]
pub struct RunContext {
    /// The root random generator.
    pub random: Arc<SeededRandom>,
    inner: Arc<Inner>,
}

struct Inner {
    text: Mutex<TraceLog>,
    counts: Mutex<BTreeMap<&'static str, u64>>,
    violations: Mutex<Vec<(String, String)>>,
    /// End of the workload, in ms; 0 during setup.
    until_ms: AtomicU64,
    /// Rate of broken connections, per million.
    breaks: AtomicU32,
    /// Number of faults so far, and the time at which the last one ends.
    faults: AtomicU64,
    fault_until_ms: AtomicU64,
    stormy: AtomicBool,
    echo: bool,
}

struct TraceLog {
    hash: Xxh3,
    events: u64,
    last: Vec<String>,
}

/// Marker of a moment at which no fault was active.
#[derive(Debug, Clone, Copy)]
pub struct FaultFreeMark {
    faults: u64,
}

impl RunContext {
    /// Creates the state of a new run.
    #[must_use]
    pub fn new(random: Arc<SeededRandom>, echo: bool) -> Self {
        let inner = Inner {
            text: Mutex::new(TraceLog { hash: Xxh3::new(), events: 0, last: Vec::new() }),
            counts: Mutex::default(),
            violations: Mutex::default(),
            until_ms: AtomicU64::new(0),
            breaks: AtomicU32::new(0),
            faults: AtomicU64::new(0),
            fault_until_ms: AtomicU64::new(0),
            stormy: AtomicBool::new(false),
            echo,
        };
        Self { random, inner: Arc::new(inner) }
    }

    /// Adds an event to the trace.
    pub fn log(&self, now: Duration, what: &str) {
        let mut line = String::new();
        let _ = write!(line, "{:>9} ms  {what}", ms(now));
        let mut text = self.inner.text.lock();
        text.hash.update(line.as_bytes());
        text.events += 1;
        if self.inner.echo {
            eprintln!("{line}");
        }
        if text.last.len() == TRACE_LINES_MAX {
            text.last.remove(0);
        }
        text.last.push(line);
    }

    /// Returns the hash and the number of all events.
    #[must_use]
    pub fn trace(&self) -> (u128, u64) {
        let text = self.inner.text.lock();
        (text.hash.digest128(), text.events)
    }

    /// Returns the most recent events.
    #[must_use]
    pub fn last(&self) -> Vec<String> {
        self.inner.text.lock().last.clone()
    }

    /// Increments a counter.
    pub fn count(&self, what: &'static str) {
        self.count_many(what, 1);
    }

    /// Adds `times` to a counter.
    pub fn count_many(&self, what: &'static str, times: u64) {
        *self.inner.counts.lock().entry(what).or_default() += times;
    }

    /// Returns all counters.
    #[must_use]
    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        self.inner.counts.lock().clone()
    }

    /// Records a violation.
    pub fn violated(&self, property: &str, what: impl Into<String>) {
        self.inner.violations.lock().push((property.to_owned(), what.into()));
    }

    /// Returns all violations.
    #[must_use]
    pub fn violations(&self) -> Vec<(String, String)> {
        self.inner.violations.lock().clone()
    }

    /// Starts the workload, which lasts until `until`.
    pub fn begin(&self, until: Duration) {
        self.inner.until_ms.store(ms(until), Ordering::Relaxed);
    }

    /// Returns the end of the workload, or `None` during setup.
    #[must_use]
    pub fn until(&self) -> Option<Duration> {
        let until = self.inner.until_ms.load(Ordering::Relaxed);
        (until > 0).then(|| Duration::from_millis(until))
    }

    /// Sets the rate of broken connections, per million.
    pub fn set_breaks(&self, parts: u32) {
        self.inner.breaks.store(parts, Ordering::Relaxed);
    }

    /// Returns the rate of broken connections, per million.
    #[must_use]
    pub fn breaks(&self) -> u32 {
        self.inner.breaks.load(Ordering::Relaxed)
    }

    /// Starts or ends a storm.
    pub fn set_stormy(&self, stormy: bool) {
        self.inner.stormy.store(stormy, Ordering::Relaxed);
    }

    /// Returns `true` during a storm, the phase in which faults are injected.
    #[must_use]
    pub fn stormy(&self) -> bool {
        self.inner.stormy.load(Ordering::Relaxed)
    }

    /// Records a fault that lasts until `until`, during which clients may have to retry.
    pub fn record_fault(&self, until: Duration) {
        self.inner.faults.fetch_add(1, Ordering::Relaxed);
        self.inner.fault_until_ms.fetch_max(ms(until), Ordering::Relaxed);
    }

    /// Returns a marker if the recovery time of the last fault has passed.
    #[must_use]
    pub fn fault_free_mark(&self, now: Duration) -> Option<FaultFreeMark> {
        let recovered_at = Duration::from_millis(self.inner.fault_until_ms.load(Ordering::Relaxed)) + RECOVERY_TIME;
        (now > recovered_at).then(|| FaultFreeMark { faults: self.inner.faults.load(Ordering::Relaxed) })
    }

    /// Returns `true` if no fault has occurred since `mark` was taken.
    #[must_use]
    pub fn is_fault_free_since(&self, mark: FaultFreeMark) -> bool {
        mark.faults == self.inner.faults.load(Ordering::Relaxed)
    }
}

impl std::fmt::Debug for RunContext {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("RunContext")
    }
}
