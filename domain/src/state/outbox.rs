//! The outbox: effects as rows of state, added when they are decided and taken out when they are
//! done.

use crate::base::ids::EffectId;
use crate::base::time::LogTime;
use crate::sps::events;
use crate::state::State;
use crate::state::effect::{Effect, EffectRow};

impl State {
    /// Goes on in a new group after the end of the old one's log was lost: what is numbered here goes on above any number that was given out
    /// since, so that nobody outside takes a new message for one they have seen.
    pub fn begin_again(&mut self) {
        self.outbox.last_effect.0 += 1 << 32;
    }

    /// Adds an effect that may be done at once.
    pub(crate) fn add_effect(&mut self, effect: Effect) -> EffectId {
        self.add_effect_not_before(self.now, effect)
    }

    /// Adds an effect that must not be done before a time.
    pub(crate) fn add_effect_not_before(&mut self, not_before: LogTime, effect: Effect) -> EffectId {
        let id = EffectId(self.outbox.last_effect.0 + 1);
        self.outbox.last_effect = id;
        let row = EffectRow { id, at: self.now, not_before, effect };
        self.entry.digest.feed(&row);
        self.entry.effects_added = true;
        self.outbox.effects.insert(id, row);
        id
    }

    /// Takes out an effect that is done; nothing when it was taken out before.
    pub(crate) fn end_effect(&mut self, id: EffectId) {
        if self.outbox.effects.remove(&id).is_some() {
            self.entry.digest.feed(&id);
            events::notify::forget_notice(self, id);
        }
    }
}
