//! The alarms and the health of a node, as its workers, handlers and pages share them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use mpss_alarms::resources::ResourceHistory;
use mpss_alarms::windows::FailedAttempts;
use mpss_alarms::{AlarmInfo, AlarmTable, Moment, NodeHealth, Timing};
use mpss_config::Settings;
use mpss_domain::LogTime;
use mpss_domain::alarms::{Alarm, AlarmCode};
use mpss_runtime::Clock;
use parking_lot::Mutex;
use tokio::sync::watch;

/// Number of evaluations for which the condition of a test alarm holds.
const TEST_EVALUATIONS: u32 = 6;

/// Counters of the API's requests since the node started.
#[derive(Debug, Default)]
pub struct RequestCounts {
    pub(super) all: AtomicU64,
    pub(super) shed: AtomicU64,
}

impl RequestCounts {
    /// Counts a request.
    pub fn count(&self) {
        self.all.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a rejection because of overload.
    pub fn count_shed(&self) {
        self.shed.fetch_add(1, Ordering::Relaxed);
    }
}

/// The results of this node's calls to one external system.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LinkUse {
    pub(super) is_up: Option<bool>,
    pub(super) calls: u64,
    pub(super) unanswered: u64,
}

/// This node's use of CPU, memory and disk.
#[derive(Debug, Default)]
pub struct Resources {
    /// The samples.
    pub history: ResourceHistory,
    /// The CPU that the node may use, in thousandths of a core.
    pub cpu_limit_millicores: Option<u64>,
    /// Whether `history` includes what was saved before the node started.
    pub(crate) has_loaded: bool,
}

/// The alarms and the health of a node. Cheap to clone.
#[derive(Clone)]
pub struct Alarms(pub(super) Arc<Inner>);

pub(super) struct Inner {
    node: u64,
    clock: Arc<dyn Clock>,
    started: Duration,
    pub(super) started_at_ms: u64,
    pub(super) timing: Timing,
    table: Mutex<AlarmTable>,
    pub(super) open: Mutex<Arc<[AlarmInfo]>>,
    pub(super) health: Mutex<Arc<NodeHealth>>,
    resources: Mutex<Resources>,
    pub(super) evaluated: watch::Sender<()>,
    /// The conditions that workers have found, by code and source.
    reported: Mutex<BTreeMap<(AlarmCode, String), Vec<Alarm>>>,
    pub(super) links: Mutex<BTreeMap<String, LinkUse>>,
    requests: Arc<RequestCounts>,
    pub(super) failed_attempts: Mutex<FailedAttempts>,
    /// The limit and the monotonic time of the last refusal, for each named sender that has used up a budget.
    pub(super) exhausted_budgets: Mutex<BTreeMap<(AlarmCode, String), (String, Duration)>>,
    /// The object of the test alarm, and its remaining evaluations.
    pub(super) test: Mutex<Option<(String, u32)>>,
}

impl Alarms {
    pub(crate) fn new(settings: &Settings, clock: Arc<dyn Clock>) -> Self {
        let (node, timing) =
            (settings.node.number, Timing { interval: Duration::from_millis(settings.alarms.interval_ms) });
        Self(Arc::new(Inner {
            node,
            started: clock.monotonic(),
            started_at_ms: clock.real_ms(),
            clock,
            timing,
            table: Mutex::new(AlarmTable::new(node, timing)),
            open: Mutex::default(),
            health: Mutex::default(),
            resources: Mutex::default(),
            evaluated: watch::Sender::new(()),
            reported: Mutex::default(),
            links: Mutex::default(),
            requests: Arc::default(),
            failed_attempts: Mutex::default(),
            exhausted_budgets: Mutex::default(),
            test: Mutex::default(),
        }))
    }

    /// Returns the province's raised alarms as this node last knew them, most severe first. Acknowledged ones are
    /// included.
    #[must_use]
    pub fn open(&self) -> Arc<[AlarmInfo]> {
        self.0.open.lock().clone()
    }

    /// Returns the newest sample of this node's health.
    #[must_use]
    pub fn health(&self) -> Arc<NodeHealth> {
        self.0.health.lock().clone()
    }

    /// Calls `access` with this node's use of resources.
    pub fn with_resources<R>(&self, access: impl FnOnce(&mut Resources) -> R) -> R {
        access(&mut self.0.resources.lock())
    }

    /// Returns the health that the other replica `node` has last reported.
    pub(crate) fn health_of(&self, node: u64) -> Option<NodeHealth> {
        self.0.table.lock().health_of(node).cloned()
    }

    /// Returns a channel that changes after each evaluation.
    #[must_use]
    pub fn evaluations(&self) -> watch::Receiver<()> {
        self.0.evaluated.subscribe()
    }

    /// Calls `access` with the table of alarms and the current time.
    pub fn with_table<R>(&self, access: impl FnOnce(&mut AlarmTable, Moment) -> R) -> R {
        let Inner { clock, started, table, .. } = &*self.0;
        access(
            &mut table.lock(),
            Moment { uptime: clock.monotonic().saturating_sub(*started), wall_ms: clock.wall_ms() },
        )
    }

    /// Returns the conditions that workers have reported.
    #[must_use]
    pub fn reported(&self) -> Vec<Alarm> {
        self.0.reported.lock().values().flatten().cloned().collect()
    }

    /// Replaces the conditions of `code` that `source` has reported. Each item is an object and a description.
    pub(crate) fn report(&self, code: AlarmCode, source: &str, found: impl IntoIterator<Item = (String, String)>) {
        let found: Vec<_> = found.into_iter().map(|(object, about)| self.condition(code, object, about)).collect();
        let (key, mut reported) = ((code, source.to_owned()), self.0.reported.lock());
        if found.is_empty() {
            reported.remove(&key);
        } else {
            reported.insert(key, found);
        }
    }

    /// Reports descriptions of what is wrong with a `part` of this node, such as its inbox.
    pub fn report_part(&self, code: AlarmCode, part: &str, about: impl IntoIterator<Item = String>) {
        self.report(code, part, about.into_iter().map(|about| self.describe_part(part, &about)));
    }

    /// Returns the object and the full description of a condition of a part of this node.
    pub(super) fn describe_part(&self, part: &str, about: &str) -> (String, String) {
        let node = self.0.node;
        (format!("node:{node}/{}", part.to_lowercase().replace(' ', "_")), format!("node {node}, {part}: {about}"))
    }

    /// Returns a condition that is observed now.
    pub(super) fn condition(&self, code: AlarmCode, object: String, about: String) -> Alarm {
        Alarm::new(code, object, about, LogTime(self.0.clock.wall_ms()))
    }

    /// Records whether the last attempt to reach `link` has succeeded. Returns `true` if the link has gone down or come
    /// back, which is when the caller should log a line.
    pub(crate) fn set_link(&self, link: &str, is_up: bool) -> bool {
        self.0.links.lock().entry(link.to_owned()).or_default().is_up.replace(is_up).unwrap_or(true) != is_up
    }

    /// Counts a call to a payment rail.
    pub(crate) fn count_call(&self, link: String, is_answered: bool) {
        let mut links = self.0.links.lock();
        let LinkUse { is_up, calls, unanswered } = links.entry(link).or_default();
        (*is_up, *calls, *unanswered) = (Some(is_answered), *calls + 1, *unanswered + u64::from(!is_answered));
    }

    /// Returns the counters of the API's requests.
    #[must_use]
    pub fn requests(&self) -> &Arc<RequestCounts> {
        &self.0.requests
    }

    /// Counts a wrong password, code or token from the address with this
    /// [`address_key`](mpss_runtime::real::handshake::address_key).
    pub fn count_failed_attempt(&self, key: u64) {
        self.0.failed_attempts.lock().add(key, self.0.clock.monotonic());
    }

    /// Raises an alarm for a sender whose budget has refused a request. The number of possible senders must be small:
    /// channels, partners, SPs or provinces.
    pub fn note_exhausted_budget(&self, code: AlarmCode, sender: String, limit: &str) {
        self.0.exhausted_budgets.lock().insert((code, sender), (limit.to_owned(), self.0.clock.monotonic()));
    }

    /// Makes the condition of the alarm `test` hold for a minute, unless it does already. Returns the alarm's object.
    #[must_use]
    pub fn start_test(&self) -> String {
        let object = format!("node:{}/test:{}", self.0.node, self.0.clock.wall_ms());
        self.0.test.lock().get_or_insert((object, TEST_EVALUATIONS)).0.clone()
    }
}

impl std::fmt::Debug for Alarms {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Alarms").field("node", &self.0.node).finish_non_exhaustive()
    }
}
