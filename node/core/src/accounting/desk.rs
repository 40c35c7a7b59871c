//! What a node knows of accounting's work besides the state: how far its matching is, and its own alarms.

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_domain::LogTime;
use mpss_domain::accounting::{Alarm, AlarmCode};
use mpss_domain::base::ids::RunId;
use parking_lot::Mutex;

use super::cdr_files::RenderedFile;

/// A step of matching.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// Our lines are read from the journal.
    Reading,
    /// Their lines are held against ours.
    Matching,
    /// The result goes into the log, part by part.
    Recording,
}

impl Phase {
    /// Its word.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Reading => "reading",
            Self::Matching => "matching",
            Self::Recording => "recording",
        }
    }
}

/// How far a run is (accounting 3.4).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// The step.
    pub phase: Phase,
    /// Lines or parts that are done in this step.
    pub done: u64,
    /// How many there are.
    pub of: u64,
}

/// Shared by a node's workers and doors. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Desk(Arc<Parts>);

#[derive(Debug, Default)]
struct Parts {
    /// Gone with the matching that holds it.
    matching: Mutex<std::sync::Weak<Mutex<(RunId, Progress)>>>,
    /// By who has raised them.
    alarms: Mutex<BTreeMap<(AlarmCode, &'static str), Vec<Alarm>>>,
    /// The file rendered last: writer, leader and doors all want a new file at the same moment.
    rendered: tokio::sync::Mutex<Option<RenderedFile>>,
}

impl Desk {
    /// How far `run` is, while this node matches it.
    #[must_use]
    pub fn progress_of(&self, run: RunId) -> Option<Progress> {
        let (matched, progress) = *self.0.matching.lock().upgrade()?.lock();
        (matched == run).then_some(progress)
    }

    /// Shows the progress of `run` for as long as the result is held.
    pub(super) fn begin(&self, run: RunId) -> Arc<Mutex<(RunId, Progress)>> {
        let meter = Arc::new(Mutex::new((run, Progress { phase: Phase::Reading, done: 0, of: 0 })));
        *self.0.matching.lock() = Arc::downgrade(&meter);
        meter
    }

    /// Says what the alarms of `code` by `source` are about now; those that held before keep their time.
    pub(super) fn hold(
        &self,
        code: AlarmCode,
        source: &'static str,
        about: impl IntoIterator<Item = String>,
        now: LogTime,
    ) {
        let mut alarms = self.0.alarms.lock();
        let held = alarms.entry((code, source)).or_default();
        let since = |about: &str| held.iter().find(|alarm| alarm.about == about).map_or(now, |alarm| alarm.since);
        *held = about.into_iter().map(|about| Alarm { code, since: since(&about), about }).collect();
    }

    pub(super) fn alarms(&self) -> Vec<Alarm> {
        self.0.alarms.lock().values().flatten().cloned().collect()
    }

    pub(super) fn rendered(&self) -> &tokio::sync::Mutex<Option<RenderedFile>> {
        &self.0.rendered
    }
}
