//! Acknowledgement of effects, which removes them from the outbox.

use crate::base::ids::EffectId;
use crate::rails::binding_request;
use crate::sms;
use crate::state::State;
use crate::state::effect::Effect;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Acknowledges effects that were sent and expect no response.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AcknowledgeEffects {
    /// Ids of the effects to remove.
    pub effects: Vec<EffectId>,
}

/// Removes the acknowledged effects. An effect that expects a response is kept until that response is recorded.
pub(crate) fn acknowledge_effects(
    state: &mut State,
    AcknowledgeEffects { effects: ids }: &AcknowledgeEffects,
) -> Outcome {
    for &id in ids {
        let Some(row) = state.outbox.effects.get(&id) else { continue };
        if !row.effect.ends_when_acknowledged() {
            continue;
        }
        match row.effect {
            Effect::Sms { .. } => sms::parts::sms_acknowledged(state, id),
            Effect::RequestBinding { binding_request, .. } => {
                binding_request::commands::acknowledge_binding_request(state, binding_request)
            }
            _ => {}
        }
        state.remove_effect(id);
    }
    sms::backlog::queue_summaries(state, sms::backlog::QUEUED_MAX);
    Outcome::Done
}
