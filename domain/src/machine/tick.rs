//! Timers and expiry: what is due fires (product §4: no order stays open for ever).

use crate::accounting::days::cut;
use crate::base::time::LogTime;
use crate::cold::leave;
use crate::machine::capabilities::fire;
use crate::machine::forget;
use crate::state::State;
use crate::state::outcome::Outcome;

/// Timers one tick fires at most; the rest wait for the next.
const TIMERS_PER_TICK_MAX: usize = 1_024;

impl State {
    /// The earliest moment at which a [`crate::Verb::Tick`] has something to do.
    #[must_use]
    pub fn next_timer(&self) -> Option<LogTime> {
        let first = self.timers.first().map(|(timer, ())| timer.due);
        [first, forget::prune_due(self)].into_iter().flatten().min()
    }

    /// The earliest moment at which a quiet province needs a log entry: for a timer, for midnight, to end a CDR file, or for rows
    /// to leave memory.
    #[must_use]
    pub fn next_tick(&self) -> Option<LogTime> {
        [self.next_timer(), cut::next_due(self), leave::next_due(self)].into_iter().flatten().min()
    }
}

/// Fires what is due, oldest first, and forgets what has been kept long enough.
pub(crate) fn tick(state: &mut State) -> Outcome {
    for _ in 0..TIMERS_PER_TICK_MAX {
        let Some((&timer, ())) = state.timers.first().filter(|(timer, ())| timer.due <= state.now) else { break };
        if !state.entry.has_room() {
            break;
        }
        fire(state, timer);
    }
    forget::prune(state);
    Outcome::Done
}
