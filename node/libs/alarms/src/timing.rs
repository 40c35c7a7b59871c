//! The durations of alarms, which scale with the evaluation interval.

use std::time::Duration;

use mpss_domain::alarms::AlarmCode;

/// The default interval, at which all durations have their documented values, in seconds.
const DEFAULT_INTERVAL_S: u32 = 10;
/// Time for which a condition must be absent before its alarm is cleared, in seconds.
const CLEAR_S: u32 = 30;

/// A point in time.
#[derive(Debug, Clone, Copy)]
pub struct Moment {
    /// Time since the node started.
    pub uptime: Duration,
    /// The group's time, in ms since the Unix epoch.
    pub wall_ms: u64,
}

/// The scale of all durations.
#[derive(Debug, Clone, Copy)]
pub struct Timing {
    /// Time between two evaluations.
    pub interval: Duration,
}

impl Timing {
    /// Scales a documented duration.
    #[must_use]
    pub fn seconds(self, seconds: u32) -> Duration {
        self.interval * seconds / DEFAULT_INTERVAL_S
    }

    pub(crate) fn clear(self) -> Duration {
        self.seconds(CLEAR_S)
    }

    /// Returns the time in which a node that has just started, or become the leader, raises an alarm again.
    pub(crate) fn handover(self, name: &str) -> Duration {
        self.seconds(AlarmCode::from_name(name).map_or(0, |code| code.rule().hold_s) + CLEAR_S)
    }
}
