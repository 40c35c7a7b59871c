//! The outbox: effects numbered in the order of events (product §4). An SMS or cancellation completes when it is sent,
//! a request when it gets its response.

use mpss_domain::{Effect, EffectId, EffectRow, LogTime, Msisdn, OrderId, Outcome, SmsText};

use super::Reference;
use super::orders::asks_about;

impl Reference {
    /// Sends an SMS in the subscriber's language.
    pub(super) fn text(&mut self, to: Msisdn, text: SmsText) {
        let language = self.people[&to].language;
        self.effect(Effect::Sms { to, language, text });
    }

    /// Sends an SMS to a number that may be of another province, and then in the default language.
    pub(super) fn text_number(&mut self, to: Msisdn, text: SmsText) {
        let language = self.people.get(&to).map(|person| person.language).unwrap_or_default();
        self.effect(Effect::Sms { to, language, text });
    }

    pub(super) fn effect(&mut self, effect: Effect) {
        self.effect_not_before(self.now, effect);
    }

    pub(super) fn effect_not_before(&mut self, not_before: LogTime, effect: Effect) {
        self.outbox.last += 1;
        let id = EffectId(self.outbox.last);
        let only_told = matches!(effect, Effect::Sms { .. } | Effect::CancelNotice { .. });
        let rows = if only_told { &mut self.outbox.told } else { &mut self.outbox.asked };
        rows.insert(id, EffectRow { id, at: self.now, not_before, effect });
    }

    /// Removes the matching requests, which have a response or no longer need one.
    pub(super) fn answered(&mut self, question: impl Fn(&Effect) -> bool) {
        self.outbox.asked.retain(|_, row| !question(&row.effect));
    }

    /// Returns the effect that an order waits for.
    pub(super) fn question_of(&self, id: OrderId) -> Option<&EffectRow> {
        self.outbox.asked.values().find(|row| asks_about(&row.effect, id))
    }

    /// Completes notifications. Requests stay until they have a response.
    pub(super) fn acknowledge(&mut self, effects: &[EffectId]) -> Outcome {
        for effect in effects {
            self.outbox.told.remove(effect);
        }
        Outcome::Done
    }
}
