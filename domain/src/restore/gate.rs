//! The gate of a restored province. No rule can know what a restore has lost, so the province starts closed: it serves
//! only staff, sends nothing and fires no timer, until two users open it.
//!
//! The lost group may have revoked any credential. While the province is closed, it therefore accepts only users who
//! were invited again after the restore, which takes a node's certificate at first.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::alarms::{Alarm, AlarmCode};
use crate::base::ids::IssuedId;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::staff::case::{Case, StaffCommand};
use crate::staff::{Actor, Name, Permission};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};

/// Time after the opening in which SPs and provinces can still report the result of an earlier order, in ms.
const RESULT_GRACE_MS: u64 = 3_600_000;

/// Closes a state that is restored into a new group. Does nothing before the province's first entry.
pub fn close(state: &mut State) {
    state.restore.closed_at = Some(state.now).filter(|point| *point != LogTime(0));
}

/// Command that opens a restored province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenProvince {
    /// What has been repeated and checked.
    pub reason: String,
}

impl StaffCommand for OpenProvince {
    fn case(&self, state: &State) -> Case {
        let case = Case::new(Permission::ProvinceOpen, format!("province:{}", state.province));
        let before = json!({ "restore_point": state.closed_at().map(|point| point.to_string()) });
        Case { reason: Some(self.reason.clone()), before, ..case }
    }
}

/// Opens the province.
///
/// # Errors
/// In this order: [`Refusal::ProvinceNotClosed`]; [`Refusal::ProvinceClosed`] for a request from before the restore.
pub(crate) fn open(state: &mut State, command: &OpenProvince) -> Result<Outcome, Refusal> {
    state.closed_at().ok_or(Refusal::ProvinceNotClosed)?;
    if !state.entry.actor.is_some_and(|maker| admits_user(state, maker)) {
        return Err(Refusal::ProvinceClosed);
    }
    state.restore.closed_at = None;
    state.restore.grace_until = state.now.plus_ms(RESULT_GRACE_MS);
    state.entry.digest.feed(command);
    Ok(Outcome::Done)
}

/// Returns `true` if `timer` would decide an order whose result was lost, or could not be reported while the province
/// was closed. Reversing it at the opening would refund goods that were delivered.
pub(crate) fn delays_timer(state: &State, timer: Timer) -> bool {
    state.now < state.restore.grace_until
        && match timer.kind {
            TimerKind::DeliveryDeadline(id) | TimerKind::ReservationExpiry(id) => {
                state.precedes_restore(id.issued_at())
            }
            TimerKind::HoldTimeout(id) => state.precedes_restore(id.issued_at()),
            _ => false,
        }
}

/// Returns `true` if the province is open, or the user was invited after its restore.
pub(crate) fn admits_user(state: &State, name: Name) -> bool {
    state.closed_at().is_none_or(|point| state.staff_user(name).is_some_and(|user| user.is_invited_after(point)))
}

/// Like [`admits_user`]. A closed province accepts no token, delegate or till.
pub(crate) fn admits(state: &State, actor: &Actor) -> bool {
    if let Actor::User(name) = actor { admits_user(state, *name) } else { state.closed_at().is_none() }
}

impl State {
    /// Returns the restore point while the province is closed after a restore.
    #[must_use]
    pub fn closed_at(&self) -> Option<LogTime> {
        self.restore.closed_at
    }

    /// Returns the alarm of a closed province.
    #[must_use]
    pub fn gate_alarm(&self) -> Option<Alarm> {
        let point = self.closed_at()?;
        let about = format!(
            "restored to {point}; `mpss finance clearing --since` lists what other provinces know of the lost period"
        );
        Some(Alarm::new(AlarmCode::ProvinceClosed, format!("province:{}", self.province), about, point))
    }
}
