//! Acknowledgement of an alarm.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Acknowledgement, AlarmCode, Severity};
use crate::base::time::LogTime;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Maximum number of stored acknowledgements. The oldest is dropped first, which makes its alarm open again.
const STORED_MAX: usize = 2_000;

/// Command that records who is dealing with an alarm. It neither clears the alarm nor stops its delivery.
///
/// Alarms are not replicated, so the proposing node checks that this one is raised.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AcknowledgeAlarm {
    /// The alarm's cause.
    pub code: AlarmCode,
    /// The alarm's object.
    pub object: String,
    /// The alarm's current severity.
    pub severity: Severity,
    /// What is being done.
    pub note: String,
}

impl StaffCommand for AcknowledgeAlarm {
    fn case(&self, _: &State) -> Case {
        let case =
            Case { reason: Some(self.note.clone()), ..Case::new(Permission::AlarmAcknowledge, self.code.name()) };
        case.after(json!({ "object": self.object, "severity": self.severity.name() }))
    }
}

pub(crate) fn acknowledge_alarm(state: &mut State, command: &AcknowledgeAlarm) -> Outcome {
    state.entry.digest.feed(command);
    let AcknowledgeAlarm { code, object, severity, note } = command.clone();
    let row = Acknowledgement { at: state.now, by: state.entry.actor_name(), severity, note };
    let (all, key) = (Arc::make_mut(&mut state.acknowledgements), (code, object));
    if all.len() >= STORED_MAX
        && !all.contains_key(&key)
        && let Some(oldest) = all.iter().min_by_key(|(_, row)| row.at).map(|(key, _)| key.clone())
    {
        all.remove(&oldest);
    }
    all.insert(key, row);
    Outcome::Done
}

impl State {
    /// Returns the acknowledgement of an alarm that began at `since`. One that was made before that time, or at a lower
    /// severity, does not count.
    #[must_use]
    pub fn acknowledgement(
        &self,
        code: AlarmCode,
        object: &str,
        since: LogTime,
        severity: Severity,
    ) -> Option<&Acknowledgement> {
        self.acknowledgements.get(&(code, object.to_owned())).filter(|row| row.at >= since && row.severity >= severity)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: AlarmCode = AlarmCode::OutboxBacklog;

    fn acknowledge(state: &mut State, object: &str, at: u64) {
        state.now = LogTime(at);
        let (object, note) = (object.to_owned(), "called the SMSC".to_owned());
        acknowledge_alarm(state, &AcknowledgeAlarm { code: CODE, object, severity: Severity::Minor, note });
    }

    #[test]
    fn acknowledgement_ends_with_a_new_occurrence_or_a_higher_severity() {
        let mut state = State::new("44".parse().expect("a province"));
        acknowledge(&mut state, "queue:sms", 100);
        for (object, since, severity, counts) in [
            ("queue:sms", 100, Severity::Minor, true),
            ("queue:sms", 101, Severity::Minor, false),
            ("queue:sms", 100, Severity::Major, false),
            ("queue:call", 100, Severity::Minor, false),
        ] {
            let found = state.acknowledgement(CODE, object, LogTime(since), severity);
            assert_eq!(found.is_some(), counts, "{object} {since} {severity:?}");
        }
    }

    #[test]
    fn oldest_acknowledgement_is_dropped_at_the_limit() {
        let mut state = State::new("44".parse().expect("a province"));
        (0..=STORED_MAX).for_each(|at| acknowledge(&mut state, &(STORED_MAX - at).to_string(), at as u64));
        assert_eq!(state.acknowledgements.len(), STORED_MAX);
        assert!(state.acknowledgement(CODE, &STORED_MAX.to_string(), LogTime(0), Severity::Minor).is_none());
    }
}
