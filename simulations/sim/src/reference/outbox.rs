//! The outbox: effects numbered in the order of events (source §5.3). An SMS or cancellation completes when it is
//! sent, a request when it gets its response.

use mpss_domain::{Effect, EffectId, EffectRow, LogTime, Msisdn, OrderId, Outcome, SmsContent};

use super::Reference;
use super::orders::is_request_for;

impl Reference {
    /// Sends an SMS in the subscriber's language.
    pub(super) fn send_sms(&mut self, to: Msisdn, content: SmsContent) {
        let language = self.subscribers[&to].language;
        self.effect(Effect::Sms { to, language, content });
    }

    /// Sends an SMS to a number that may be of another province, and then in the default language.
    pub(super) fn send_sms_to_number(&mut self, to: Msisdn, content: SmsContent) {
        let language = self.subscribers.get(&to).map(|subscriber| subscriber.language).unwrap_or_default();
        self.effect(Effect::Sms { to, language, content });
    }

    pub(super) fn effect(&mut self, effect: Effect) {
        self.effect_not_before(self.now, effect);
    }

    pub(super) fn effect_not_before(&mut self, not_before: LogTime, effect: Effect) {
        self.outbox.last += 1;
        let id = EffectId(self.outbox.last);
        let is_notification = matches!(effect, Effect::Sms { .. } | Effect::CancelWebhook { .. });
        let rows = if is_notification { &mut self.outbox.notifications } else { &mut self.outbox.requests };
        rows.insert(id, EffectRow { id, at: self.now, not_before, effect });
    }

    /// Removes the matching requests, which have a response or no longer need one.
    pub(super) fn complete_requests(&mut self, request: impl Fn(&Effect) -> bool) {
        self.outbox.requests.retain(|_, row| !request(&row.effect));
    }

    /// Returns the effect that an order waits for.
    pub(super) fn pending_request_of(&self, id: OrderId) -> Option<&EffectRow> {
        self.outbox.requests.values().find(|row| is_request_for(&row.effect, id))
    }

    /// Completes notifications. Requests stay until they have a response.
    pub(super) fn acknowledge(&mut self, effects: &[EffectId]) -> Outcome {
        for effect in effects {
            self.outbox.notifications.remove(effect);
        }
        Outcome::Done
    }
}
