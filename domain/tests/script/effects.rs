//! Script steps for the outbox: SMS to subscribers and other pending effects.

use mpss_domain::{Effect, EffectId};

use super::Stage;
use super::words::{Words, same};

impl Stage {
    /// Checks `told alice "words"`: the subscriber's latest SMS contains the string.
    pub(super) fn see_text(&self, words: &Words<'_>) -> Result<(), String> {
        let to = self.msisdn(words.name(0)?)?;
        let texts = self.state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
            Effect::Sms { to: whom, language, text } if *whom == to => Some(text.render(*language)),
            _ => None,
        });
        let last = texts.last().unwrap_or_else(|| "(nothing)".into());
        let expected = words.name(1)?;
        if last.contains(expected) { Ok(()) } else { Err(format!("the newest SMS is {last}")) }
    }

    /// Checks `waiting deliver=1 cancel=0`: the number of pending effects of each kind.
    pub(super) fn see_effects(&self, words: &Words<'_>) -> Result<(), String> {
        for (kind, value) in &words.values {
            if !Effect::NAMES.contains(kind) {
                return Err(format!("no effect is called {kind}"));
            }
            let count = self.state.effects_from(EffectId(0)).filter(|row| row.effect.name() == *kind).count();
            same(kind, count.to_string().as_str(), value)?;
        }
        Ok(())
    }
}
