//! Reads events of SPs.

use crate::base::ids::{EffectId, SpId};
use crate::state::State;

impl State {
    /// The number of the last event of an SP; 0 before the first.
    #[must_use]
    pub fn last_sp_event(&self, sp: SpId) -> u64 {
        self.sps.events.last.get(&sp).copied().unwrap_or(0)
    }

    /// The number of the event that an open notice to an SP is about; `None` for one from before there were numbers.
    #[must_use]
    pub fn sp_event_of(&self, notice: EffectId) -> Option<u64> {
        self.sps.events.notices.get(&notice).copied()
    }
}
