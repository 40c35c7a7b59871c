//! SMS notifications, sent to a subscriber for every account change (source §5.4).

use crate::accounts::Subscriber;
use crate::base::ids::Msisdn;
use crate::base::table::Slot;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::effect::Effect;

/// Queues an SMS to a subscriber, in the subscriber's language.
pub(crate) fn notify(state: &mut State, msisdn: Msisdn, sms: SmsContent) {
    notify_at(state, state.accounts.subscribers.find(&msisdn).expect("the recipient is a subscriber"), sms);
}

/// Like [`notify`], but takes the slot of the subscriber's row.
pub(crate) fn notify_at(state: &mut State, subscriber: Slot, sms: SmsContent) {
    let &Subscriber { msisdn, language, .. } = state.accounts.subscribers.at(subscriber);
    state.add_effect(Effect::Sms { to: msisdn, language, content: sms });
}

/// Queues an SMS to a number that may not be a subscriber yet.
pub(crate) fn notify_number(state: &mut State, to: Msisdn, sms: SmsContent) {
    let language = state.subscriber(to).map(|subscriber| subscriber.language).unwrap_or_default();
    state.add_effect(Effect::Sms { to, language, content: sms });
}
