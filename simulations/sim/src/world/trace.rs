//! The event trace: a hash of all events, for determinism checks, and a human-readable event log.

use std::sync::Arc;

use parking_lot::Mutex;
use xxhash_rust::xxh3::Xxh3;

use super::clock::SimClock;
use crate::record::Line;

/// Number of most recent lines kept if the run is not recorded, as context for a violation.
const LINES_MAX: usize = 2_000;

struct Inner {
    hash: Xxh3,
    events: u64,
    lines: std::collections::VecDeque<Line>,
    keep_all: bool,
    echo: bool,
}

/// The trace of a run. Cheap to clone.
#[derive(Clone)]
pub struct Trace {
    clock: SimClock,
    inner: Arc<Mutex<Inner>>,
}

impl Trace {
    /// Creates an empty trace. `echo` prints each line to stderr; `keep_all` keeps all lines, not only the most recent.
    #[must_use]
    pub fn new(clock: SimClock, echo: bool, keep_all: bool) -> Self {
        let inner = Inner { hash: Xxh3::new(), events: 0, lines: std::collections::VecDeque::new(), keep_all, echo };
        Self { clock, inner: Arc::new(Mutex::new(inner)) }
    }

    /// Adds an event to the log and to the hash.
    pub fn log(&self, what: impl Into<String>) {
        self.record(what.into(), None);
    }

    /// Adds `shown` to the log and `hashed` to the hash, for a text that depends on the layout of the scenario's file.
    pub fn log_as(&self, shown: String, hashed: &str) {
        self.record(shown, Some(hashed));
    }

    fn record(&self, what: String, hashed: Option<&str>) {
        let line = Line { at_ms: self.clock.elapsed_ms(), what };
        let mut inner = self.inner.lock();
        inner.hash.update(&line.at_ms.to_le_bytes());
        inner.hash.update(hashed.unwrap_or(line.what.as_str()).as_bytes());
        inner.events += 1;
        if inner.echo {
            eprintln!("{:>9} ms  {}", line.at_ms, line.what);
        }
        inner.lines.push_back(line);
        if !inner.keep_all && inner.lines.len() > LINES_MAX {
            inner.lines.pop_front();
        }
    }

    /// Adds an event to the hash only: it is too minor to log, but must be deterministic.
    pub fn mark(&self, kind: u8, what: &[u8]) {
        let at = self.clock.elapsed_ms();
        let mut inner = self.inner.lock();
        inner.hash.update(&[kind]);
        inner.hash.update(&at.to_le_bytes());
        inner.hash.update(&(what.len() as u64).to_le_bytes());
        inner.hash.update(what);
        inner.events += 1;
    }

    /// Returns the hash and the number of events so far.
    #[must_use]
    pub fn hash(&self) -> (u128, u64) {
        let inner = self.inner.lock();
        (inner.hash.digest128(), inner.events)
    }

    /// Returns the retained lines, oldest first.
    #[must_use]
    pub fn lines(&self) -> Vec<Line> {
        self.inner.lock().lines.iter().cloned().collect()
    }

    /// Returns up to `most` lines, oldest first: the last `most / 2`, and the latest earlier ones that contain any of
    /// `words`.
    #[must_use]
    pub fn around(&self, words: &[String], most: usize) -> Vec<Line> {
        let inner = self.inner.lock();
        let newest = inner.lines.len().saturating_sub(most / 2);
        let mut found: Vec<Line> = Vec::new();
        for (index, line) in inner.lines.iter().enumerate().rev() {
            if found.len() < most && (index >= newest || words.iter().any(|word| line.what.contains(word.as_str()))) {
                found.push(line.clone());
            }
        }
        found.reverse();
        found
    }
}

impl std::fmt::Debug for Trace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Trace")
    }
}
