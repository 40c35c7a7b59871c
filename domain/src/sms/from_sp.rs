//! Text messages from SPs to subscribers (下行). Each is an effect like any other text, and what becomes of it is in
//! the same rows; the SP's name, as it was admitted under, stands in front of its words.

use crate::base::ids::EffectId;
use crate::base::refusal::Refusal;
use crate::number_plan::home_check;
use crate::sms::templates::SmsText;
use crate::sms::{SendText, SmsStatus, TextsTaken};
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;

/// Most letters of such a text, as UTF-16 counts them: with the longest name in front they fit into the parts of one text.
pub const SP_WORDS_CHARS_MAX: usize = 300;

/// Most numbers in one request.
pub const SP_NUMBERS_MAX: usize = 10;

/// Delivery status of a text, as far as it is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextStanding {
    /// Still in the outbox.
    Waiting,
    /// Delivery status reported by the SMS centre.
    Is(SmsStatus),
    /// No longer in the outbox, and nothing more is known of it.
    Gone,
}

impl State {
    /// The texts that a request of an SP was taken for, as long as its answer is remembered.
    #[must_use]
    pub fn texts_of_request(&self, key: u128) -> Option<&TextsTaken> {
        match self.outcome_of_request(key)? {
            Outcome::TextsTaken(taken) => Some(taken),
            _ => None,
        }
    }

    /// Delivery status of a text.
    #[must_use]
    pub fn text_standing(&self, id: EffectId) -> TextStanding {
        match self.text(id) {
            Some(text) => TextStanding::Is(text.fate),
            None if self.effect(id).is_some() => TextStanding::Waiting,
            None => TextStanding::Gone,
        }
    }
}

/// An SP sends a text: to all it names, or to none.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`]; [`Refusal::SpSuspended`]; the numbers ([`State::check_home_is_here`]).
pub(crate) fn send_text(state: &mut State, ask: &SendText) -> Result<Outcome, Refusal> {
    let sp = state.sp(ask.sp).ok_or(Refusal::SpNotFound)?;
    if sp.suspended {
        return Err(Refusal::SpSuspended);
    }
    let sender = sp.name.clone();
    for to in &ask.to {
        home_check::check_home_is_here(state, *to)?;
    }

    // From here it must succeed.
    let first = EffectId(state.outbox.last_effect.0 + 1);
    for &to in &ask.to {
        let language = state.subscriber(to).map(|subscriber| subscriber.language).unwrap_or_default();
        let text = SmsText::FromSp { sender: sender.clone(), words: ask.words.clone() };
        state.add_effect(Effect::Sms { to, language, text });
    }
    Ok(Outcome::TextsTaken(Box::new(TextsTaken { sp: ask.sp, first, to: ask.to.clone() })))
}
