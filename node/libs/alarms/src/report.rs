//! What replicas tell each other about alarms. Names are strings, so that a replica can forward those of a newer binary.

use mpss_domain::alarms::{AlarmCode, Severity};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Time for which a cleared alarm is kept, in ms.
const HISTORY_MS: u64 = 86_400_000;
/// Maximum number of cleared alarms per node.
const HISTORY_MAX: usize = 500;

/// The alarms of one replica. Times are in ms since the Unix epoch.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = AlarmReport)]
pub struct Report {
    /// The replica's number.
    #[schema(example = 1)]
    pub node: u64,
    /// Time since it started, in ms.
    pub uptime_ms: u64,
    /// Whether it has a backup.
    pub has_backup: bool,
    /// The destinations that it can notify.
    pub targets: Vec<String>,
    /// Those of them at which its last attempt has failed.
    pub failing_targets: Vec<String>,
    /// Its raised and recently cleared alarms.
    pub alarms: Vec<AlarmRecord>,
    /// The notifications that any replica is known to have delivered.
    pub notices: Vec<Notice>,
    /// Its newest sample of its health, for the topology.
    pub health: Option<crate::NodeHealth>,
}

/// An alarm at one replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AlarmRecord {
    /// The cause.
    pub name: String,
    /// The affected object.
    pub object: String,
    /// The severity.
    #[schema(value_type = mpss_values::Severity)]
    pub severity: Severity,
    /// Details.
    pub description: String,
    /// Time at which the condition last began.
    pub since_ms: u64,
    /// Time at which the alarm was last raised.
    pub raised_ms: u64,
    /// Time at which it was cleared; null while it is raised.
    pub cleared_ms: Option<u64>,
    /// Number of times that it was raised.
    pub count: u32,
    /// Whether it was raised three times in ten minutes.
    pub flapping: bool,
}

impl AlarmRecord {
    /// Returns the name and the object, which identify the alarm.
    #[must_use]
    pub fn key(&self) -> (&str, &str) {
        (&self.name, &self.object)
    }

    /// Returns `true` unless the alarm has been cleared.
    #[must_use]
    pub const fn is_raised(&self) -> bool {
        self.cleared_ms.is_none()
    }

    /// Returns `true` if the object is node `node` or a part of it. No other node can observe such an object.
    pub(crate) fn is_about(&self, node: u64) -> bool {
        let number = self.object.strip_prefix("node:").and_then(|rest| rest.split('/').next());
        number.is_some_and(|number| number.parse() == Ok(node))
    }

    pub(crate) fn is_leader_only(&self) -> bool {
        AlarmCode::from_name(&self.name).is_some_and(|code| code.rule().is_leader_only)
    }
}

/// The last notification about one alarm that one destination has received.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = AlarmNotice)]
pub struct Notice {
    /// The destination.
    pub target: String,
    /// The alarm's name.
    pub name: String,
    /// The alarm's object.
    pub object: String,
    /// The severity that was sent.
    #[schema(value_type = mpss_values::Severity)]
    pub severity: Severity,
    /// Whether the notification was a clear.
    pub is_cleared: bool,
    /// Time of the delivery.
    pub at_ms: u64,
}

impl Notice {
    pub(crate) fn key(&self) -> (String, String, String) {
        (self.name.clone(), self.object.clone(), self.target.clone())
    }
}

/// Returns the time before which cleared alarms are forgotten, given the times at which they were cleared.
pub(crate) fn history_start(cleared: impl Iterator<Item = u64>, now_ms: u64) -> u64 {
    let mut newest_first: Vec<u64> = cleared.collect();
    newest_first.sort_unstable_by(|one, other| other.cmp(one));
    newest_first.get(HISTORY_MAX).map_or(0, |ms| ms + 1).max(now_ms.saturating_sub(HISTORY_MS))
}
