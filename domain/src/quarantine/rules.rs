//! The commands that begin and end a quarantine, and its alarm.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::alarms::{Alarm, AlarmCode};
use crate::audit::NODE_EVENT;
use crate::audit::record::{self, AuditOutcome, AuditRecord};
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::quarantine::{Quarantine, Work};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

pub(crate) fn quarantine(state: &mut State, command: &Quarantine) -> Outcome {
    Arc::make_mut(&mut state.quarantine).0.insert(command.0.clone(), state.now);
    state.entry.digest.feed(command);
    let line = AuditRecord {
        action: format!("{NODE_EVENT}quarantine"),
        actor: state.entry.actor_name(),
        reason: command.to_string(),
        ..AuditRecord::default()
    };
    let line = line.about(format!("entry:{}", state.index));
    record::append(state, line, AuditOutcome::Done);
    Outcome::Done
}

/// Command that ends all quarantines, once the nodes run a release without the bug.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseQuarantine {
    /// Why the work is safe again.
    pub reason: String,
}

impl StaffCommand for ReleaseQuarantine {
    fn case(&self, state: &State) -> Case {
        let work: Vec<_> = state.quarantine.0.keys().map(Work::to_string).collect();
        let case = Case::new(Permission::QuarantineRelease, format!("province:{}", state.province));
        Case { reason: Some(self.reason.clone()), before: json!(work), ..case }.undoes(&state.quarantine.0)
    }
}

/// Lets parked timers fire, and accepts the refused commands again.
///
/// # Errors
/// [`Refusal::NothingQuarantined`].
pub(crate) fn release(state: &mut State, command: &ReleaseQuarantine) -> Result<Outcome, Refusal> {
    if state.quarantine.0.is_empty() {
        return Err(Refusal::NothingQuarantined);
    }
    state.quarantine = Arc::default();
    state.entry.digest.feed(command);
    Ok(Outcome::Done)
}

impl State {
    /// Returns an alarm for each quarantined command, timer or other work.
    #[must_use]
    pub fn quarantine_alarms(&self) -> Vec<Alarm> {
        let alarm = |(work, since): (&Work, &LogTime)| {
            Alarm::new(
                AlarmCode::Quarantine,
                format!("province:{}", self.province),
                format!("{work} is skipped"),
                *since,
            )
        };
        self.quarantine.0.iter().map(alarm).collect()
    }
}
