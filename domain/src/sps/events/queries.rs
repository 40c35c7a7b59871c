//! Queries for SP event numbers.

use crate::base::ids::{EffectId, SpId};
use crate::restore::SkippedNumbers;
use crate::state::State;

impl State {
    /// Returns the number of an SP's last event, or 0 if it has none.
    #[must_use]
    pub fn last_sp_event(&self, sp: SpId) -> u64 {
        self.sps.events.last.get(&sp).copied().unwrap_or(0)
    }

    /// Returns the event numbers of an SP that restores have skipped. The journal and [`State::last_sp_event`] use
    /// ordinals, which have no gaps; the SP sees [`SkippedNumbers::number`] of each.
    #[must_use]
    pub fn skipped_sp_events(&self, sp: SpId) -> SkippedNumbers {
        self.restore.sp_events.get(&sp).cloned().unwrap_or_default()
    }

    /// Returns the event number of a pending webhook, or `None` if it predates event numbering.
    #[must_use]
    pub fn sp_event_of(&self, webhook: EffectId) -> Option<u64> {
        self.sps.events.webhooks.get(&webhook).copied()
    }
}
