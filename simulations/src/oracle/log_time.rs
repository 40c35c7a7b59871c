//! Time in the log is the group's, not one machine's: request ids, deadlines and limits follow it, and it never goes back. So
//! it is never ahead of real time by more than the clocks that are a little off.

use super::{Property, Seen};
use crate::world::clock::BEGIN_MS;

/// How far ahead a clock of a group may be, and what a group does not look at, in ms.
const AHEAD_MAX_MS: u64 = 5_000 + 1_000;

/// See the module.
#[derive(Default)]
pub(super) struct LogTimes;

impl Property for LogTimes {
    fn name(&self) -> &'static str {
        "time in the log is right"
    }

    fn clause(&self) -> &'static str {
        "product §4: identity; deadlines are log time"
    }

    fn see(&mut self, seen: &Seen<'_>) -> Vec<String> {
        let Seen::Applied { at_ms, moved_ms, province, entry, first: true, .. } = seen else { return Vec::new() };
        let real_ms = BEGIN_MS.unsigned_abs() + at_ms + moved_ms;
        let ahead_ms = entry.state.now().0.saturating_sub(real_ms);
        if ahead_ms <= AHEAD_MAX_MS {
            return Vec::new();
        }
        vec![format!("{province}: entry {} is stamped {ahead_ms} ms ahead of real time", entry.index)]
    }
}
