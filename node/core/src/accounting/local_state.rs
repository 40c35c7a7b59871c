//! Node-local accounting state that is not replicated: matching progress, and caches of large files.

use std::sync::Arc;

use mpss_domain::base::ids::RunId;
use mpss_formats::phone_bills::PhoneBillFile;
use parking_lot::Mutex;

use super::cdr_files::RenderedFile;

/// A phase of matching.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// Reading our clearing entries from the journal.
    Reading,
    /// Matching the counterparty's lines against our entries.
    Matching,
    /// Proposing the result to the log, in parts.
    Recording,
}

impl Phase {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Reading => "reading",
            Self::Matching => "matching",
            Self::Recording => "recording",
        }
    }
}

/// Progress of a reconciliation run (accounting 3.4).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// The current phase.
    pub phase: Phase,
    /// Lines or parts completed in this phase.
    pub done: u64,
    /// Total lines or parts in this phase.
    pub of: u64,
}

/// Node-local accounting state, shared by workers and request handlers. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct LocalAccountingState(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    /// Expires when the matcher drops its handle.
    matching: Mutex<std::sync::Weak<Mutex<(RunId, Progress)>>>,
    /// Cache of the last rendered file. The workers and request handlers all need a new file at the same
    /// time.
    rendered: tokio::sync::Mutex<Option<RenderedFile>>,
    phone_bills: tokio::sync::Mutex<Option<Arc<PhoneBillFile>>>,
}

impl LocalAccountingState {
    /// Returns the progress of `run` if this node is matching it.
    #[must_use]
    pub fn progress_of(&self, run: RunId) -> Option<Progress> {
        let (matched, progress) = *self.0.matching.lock().upgrade()?.lock();
        (matched == run).then_some(progress)
    }

    /// Publishes the progress of `run` until the returned handle is dropped.
    pub(super) fn begin(&self, run: RunId) -> Arc<Mutex<(RunId, Progress)>> {
        let meter = Arc::new(Mutex::new((run, Progress { phase: Phase::Reading, done: 0, of: 0 })));
        *self.0.matching.lock() = Arc::downgrade(&meter);
        meter
    }

    /// Returns the cache of the last phone bill file that was read, which its job and each page of its results need.
    #[must_use]
    pub fn phone_bills(&self) -> &tokio::sync::Mutex<Option<Arc<PhoneBillFile>>> {
        &self.0.phone_bills
    }

    pub(super) fn rendered(&self) -> &tokio::sync::Mutex<Option<RenderedFile>> {
        &self.0.rendered
    }
}
