//! Notifications: sends a subscriber a text. Every change of an account is told (source §5.4).

use crate::accounts::Subscriber;
use crate::base::ids::Msisdn;
use crate::base::table::Slot;
use crate::sms::templates::SmsText;
use crate::state::State;
use crate::state::effect::Effect;

/// Sends a subscriber a text.
pub(crate) fn tell(state: &mut State, msisdn: Msisdn, text: SmsText) {
    tell_at(state, state.accounts.subscribers.find(&msisdn).expect("who is told something is a subscriber"), text);
}

/// As [`State::tell`], with the place of the subscriber's row.
pub(crate) fn tell_at(state: &mut State, subscriber: Slot, text: SmsText) {
    let &Subscriber { msisdn, language, .. } = state.accounts.subscribers.at(subscriber);
    state.add_effect(Effect::Sms { to: msisdn, language, text });
}

/// Sends a text to a number that may be no subscriber yet.
pub(crate) fn tell_number(state: &mut State, to: Msisdn, text: SmsText) {
    let language = state.subscriber(to).map(|subscriber| subscriber.language).unwrap_or_default();
    state.add_effect(Effect::Sms { to, language, text });
}
