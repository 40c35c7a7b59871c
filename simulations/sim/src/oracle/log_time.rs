//! Log time is the group's time, not one machine's. Request ids, deadlines and limits depend on it and it never
//! decreases, so it must not run ahead of real time by more than the tolerated skew.

use super::{Observation, Property};
use crate::world::clock::BEGIN_MS;

/// Maximum injected clock skew plus the skew that a group ignores, in ms.
const AHEAD_MAX_MS: u64 = 5_000 + 1_000;

#[derive(Default)]
pub(super) struct LogTimes;

impl Property for LogTimes {
    fn name(&self) -> &'static str {
        "log time stays near real time"
    }

    fn clause(&self) -> &'static str {
        "source §5.3: idempotency; deadlines are log time"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { at_ms, moved_ms, province, entry, first: true, .. } = seen else {
            return Vec::new();
        };
        let real_ms = BEGIN_MS.unsigned_abs() + at_ms + moved_ms;
        let ahead_ms = entry.state.now().0.saturating_sub(real_ms);
        if ahead_ms <= AHEAD_MAX_MS {
            return Vec::new();
        }
        vec![format!("{province}: entry {} is stamped {ahead_ms} ms ahead of real time", entry.index)]
    }
}
