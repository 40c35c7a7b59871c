//! Adding effects to the outbox and removing them.

use crate::base::ids::EffectId;
use crate::base::time::LogTime;
use crate::sps::events;
use crate::state::State;
use crate::state::effect::{Effect, EffectRow};

impl State {
    /// Adds an effect that may be executed immediately.
    pub(crate) fn add_effect(&mut self, effect: Effect) -> EffectId {
        self.add_effect_not_before(self.now, effect)
    }

    /// Adds an effect that must not be executed before `not_before`.
    pub(crate) fn add_effect_not_before(&mut self, not_before: LogTime, effect: Effect) -> EffectId {
        let id = EffectId(self.outbox.last_effect.0 + 1);
        self.outbox.last_effect = id;
        self.outbox.sms_count += usize::from(matches!(effect, Effect::Sms { .. }));
        let row = EffectRow { id, at: self.now, not_before, effect };
        self.entry.digest.feed(&row);
        self.entry.effects_added = true;
        self.outbox.effects.insert(id, row);
        id
    }

    /// Removes a completed effect. Does nothing if it was already removed.
    pub(crate) fn remove_effect(&mut self, id: EffectId) {
        let Some(row) = self.outbox.effects.remove(&id) else { return };
        self.entry.digest.feed(&id);
        if matches!(row.effect, Effect::Sms { .. }) {
            self.outbox.sms_count -= 1;
        } else {
            events::notify::unlink_webhook(self, id);
        }
    }
}
