//! Queries for SP event numbers.

use crate::base::ids::{EffectId, SpId};
use crate::state::State;

impl State {
    /// Returns the number of an SP's last event, or 0 if it has none.
    #[must_use]
    pub fn last_sp_event(&self, sp: SpId) -> u64 {
        self.sps.events.last.get(&sp).copied().unwrap_or(0)
    }

    /// Returns the event number of a pending webhook, or `None` if it predates event numbering.
    #[must_use]
    pub fn sp_event_of(&self, webhook: EffectId) -> Option<u64> {
        self.sps.events.webhooks.get(&webhook).copied()
    }
}
