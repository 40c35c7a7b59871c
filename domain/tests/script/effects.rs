//! Script steps for the outbox: SMS to subscribers and other pending effects.

use mpss_domain::{Effect, EffectId};

use super::Runner;
use super::step::{ScriptStep, same};

impl Runner {
    fn texts_to(&self, step: &ScriptStep<'_>) -> Result<Vec<String>, String> {
        let to = self.msisdn(step.name(0)?)?;
        let sms = self.state.effects_from(EffectId(0)).filter_map(|row| match &row.effect {
            Effect::Sms { to: recipient, language, content } if *recipient == to => Some(content.render(*language)),
            _ => None,
        });
        Ok(sms.collect())
    }

    /// Checks `count-sms alice "string" 2`: the number of the subscriber's SMS that contain the string.
    pub(super) fn count_sms(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let wanted = step.name(1)?;
        let count = self.texts_to(step)?.iter().filter(|sms| sms.contains(wanted)).count();
        same("the number of SMS", count.to_string().as_str(), step.name(2)?)
    }

    /// Checks `see-sms alice "string"`: the subscriber's latest SMS contains the string.
    pub(super) fn see_sms(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let last = self.texts_to(step)?.pop().unwrap_or_else(|| "(nothing)".into());
        let expected = step.name(1)?;
        if last.contains(expected) { Ok(()) } else { Err(format!("the newest SMS is {last}")) }
    }

    /// Checks `waiting deliver=1 cancel=0`: the number of pending effects of each kind.
    pub(super) fn see_effects(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        for (kind, value) in &step.values {
            if !Effect::NAMES.contains(kind) {
                return Err(format!("no effect is called {kind}"));
            }
            let count = self.state.effects_from(EffectId(0)).filter(|row| row.effect.name() == *kind).count();
            same(kind, count.to_string().as_str(), value)?;
        }
        Ok(())
    }
}
