//! The tick command: fires due timers, so that no order stays open indefinitely (source §5.3).

use crate::accounting::balancing::suspense;
use crate::accounting::days::cut;
use crate::base::time::LogTime;
use crate::cold::evict;
use crate::machine::hooks::fire;
use crate::machine::prune;
use crate::quarantine::{Step, Work};
use crate::restore::gate;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::Timer;

/// Maximum number of timers fired per tick; the rest wait for the next tick.
const TIMERS_PER_TICK_MAX: usize = 1_024;

impl State {
    /// Returns the earliest log time at which a [`crate::Command::Tick`] has work.
    #[must_use]
    pub fn next_timer(&self) -> Option<LogTime> {
        let pruning = if self.quarantine.has(&Work::Pruning) { None } else { prune::prune_due(self) };
        let grace_end = Some(self.restore.grace_until).filter(|end| *end > self.now);
        [first_timer(self).map(|timer| timer.due), pruning, grace_end].into_iter().flatten().min()
    }

    /// Returns `true` if `timer` does not fire although it is due.
    pub(crate) fn is_parked(&self, timer: Timer) -> bool {
        self.quarantine.has_timer(timer) || gate::delays_timer(self, timer)
    }

    /// Returns the earliest log time at which an idle province needs a log entry: for a timer, the day cut, closing a
    /// CDR file, evicting rows, fencing numbers after a restore, or a scheduled change of the policy.
    #[must_use]
    pub fn next_tick(&self) -> Option<LogTime> {
        [
            self.next_timer(),
            cut::next_due(self),
            if self.quarantine.has(&Work::Eviction) { None } else { evict::next_due(self) },
            self.restore.unfenced,
            self.policy_rows.next_due(),
        ]
        .into_iter()
        .flatten()
        .min()
    }
}

/// Returns the earliest timer that is not parked. A closed province has none.
fn first_timer(state: &State) -> Option<Timer> {
    if state.closed_at().is_some() {
        return None;
    }
    state.timers.iter().map(|(timer, ())| *timer).find(|timer| !state.is_parked(*timer))
}

/// Fires due timers, oldest first, and prunes expired rows.
pub(crate) fn tick(state: &mut State) -> Outcome {
    for _ in 0..TIMERS_PER_TICK_MAX {
        let Some(timer) = first_timer(state).filter(|timer| timer.due <= state.now) else { break };
        if !state.entry.has_capacity() {
            break;
        }
        state.entry.step = Step::Timer(timer);
        fire(state, timer);
        // Checked here, so that a broken invariant names its timer.
        state.books.check();
        suspense::check(state);
    }
    state.entry.step = Step::Pruning;
    if !state.quarantine.has(&Work::Pruning) {
        prune::prune(state);
    }
    Outcome::Done
}
