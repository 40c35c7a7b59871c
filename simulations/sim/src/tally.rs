//! Event counters, and the coverage that a sweep must reach.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// Coverage items that every sweep must reach at least once. They are rare situations in which bugs hide; a sweep that
/// misses one proves nothing about it.
pub const REQUIRED_COVERAGE: &[&str] = &[
    "leader died with unsynced tail",
    "whole province down",
    "torn tail marked a log as suspect",
    "damaged log detected",
    "damaged snapshot detected",
    "snapshot installed on a lagging replica",
    "disk full stopped a replica",
    "failed sync stopped a replica",
    "new leader while the old one was paused",
    "request replayed after a restart",
    "duplicate request replayed",
    "reversal arrived before its payment",
    "reversal during the payment",
    "payment response after the reversal",
    "SP acceptance after the reversal",
    "payment taken over from a crashed node",
    "payment abandoned at its deadline",
    "delivery deadline passed",
    "home province cut off during a purchase",
    "national platform cut off",
    "group changed under faults",
    "province replaced machine by machine",
    "mixed binaries applied the old state version",
    "state version raised during the workload",
    "refused as not home under a newer plan",
    "ported number refused",
    "account unfrozen at its end date",
    "password locked",
    "daily limit reached",
    "transfer returned",
    "refund across provinces",
];

/// Prefix of an attack's name as a coverage item and as a workload turn.
pub(crate) const ATTACK_PREFIX: &str = "attack:";
/// Prefix of the coverage items of a simulated month.
pub(crate) const MONTH_PREFIX: &str = "month:";
/// Prefix of the coverage items of customer service.
pub(crate) const SERVICE_PREFIX: &str = "service:";
/// Counter of the faults of external systems during which no request was sent to that system.
pub(crate) const IDLE_FAULTS: &str = "faults that met no request";

/// Prefix of the counters of the log entries in which a command has moved money. The command's name follows.
pub(crate) const MOVED_PREFIX: &str = "moved money: ";
/// Prefix of the counters of the runs that have left out a check. A description of the check follows.
pub(crate) const OMITTED_PREFIX: &str = "not compared: ";
/// Counter of the log entries that the reference model compared.
pub(crate) const MODEL_COMPARED: &str = "model entries compared";
/// Prefix of the counters of the log entries that the reference model did not compare. The command or the reason follows.
pub(crate) const MODEL_SKIPPED_PREFIX: &str = "model did not compare ";
/// Prefix of the counters of the purchases, reversals, refunds and awards that the model skipped without a reason.
pub(crate) const MODEL_UNEXPLAINED_PREFIX: &str = "model has no rule for ";

/// Counters by name. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Tally {
    counts: Arc<Mutex<BTreeMap<String, u64>>>,
    coverage: Arc<Mutex<BTreeMap<String, u64>>>,
}

impl Tally {
    /// Creates a tally with all counts at zero.
    #[must_use]
    pub fn new() -> Self {
        let tally = Self::default();
        REQUIRED_COVERAGE.iter().for_each(|name| tally.require(name));
        tally
    }

    /// Adds a coverage item that a sweep must reach.
    pub(crate) fn require(&self, name: &str) {
        self.coverage.lock().insert(name.to_owned(), 0);
    }

    /// Increments the counter `name`.
    pub fn count(&self, name: &str) {
        self.add(name, 1);
    }

    /// Adds `times` to the counter `name`.
    pub fn add(&self, name: &str, times: u64) {
        let mut counts = self.counts.lock();
        match counts.get_mut(name) {
            Some(count) => *count += times,
            None => {
                counts.insert(name.to_owned(), times);
            }
        }
    }

    /// Records one occurrence of the coverage item `name`.
    ///
    /// # Panics
    /// If `name` is not a required item, because a sweep would not detect that it was missed.
    pub fn cover(&self, name: &str) {
        let mut seen = self.coverage.lock();
        *seen.get_mut(name).unwrap_or_else(|| panic!("{name:?} is not a required coverage item")) += 1;
    }

    /// Returns all counters.
    #[must_use]
    pub fn counts(&self) -> BTreeMap<String, u64> {
        self.counts.lock().clone()
    }

    /// Returns the number of occurrences of each required coverage item.
    #[must_use]
    pub fn coverage(&self) -> BTreeMap<String, u64> {
        self.coverage.lock().clone()
    }
}
