//! Disconnection of a province (断开, source §11), an emergency stop of new business between two provinces.
//!
//! Every rule that starts a debit or a credit between provinces calls [`State::check_connected`]. It does so after it
//! has looked for a stored decision, and the receiving side stores the refusal, so that a duplicate gets the same
//! response before and after a reconnection. Rules that finish or undo accepted business do not call it.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::ProvinceId;
use crate::base::refusal::Refusal;
use crate::compliance::blocklist::national;
use crate::directory::{Disconnection, Disconnections};
use crate::nation::{Subject, Version, feed};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Disconnects this province from another, or connects it again. The national platform's decision applies in every
/// province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SetProvinceConnected {
    /// The other province, or the national platform.
    pub province: ProvinceId,
    /// `false` to disconnect, `true` to connect again.
    pub connected: bool,
    /// The reason.
    pub reason: String,
}

impl StaffCommand for SetProvinceConnected {
    fn case(&self, state: &State) -> Case {
        let permission = if self.connected { Permission::ProvinceConnect } else { Permission::ProvinceDisconnect };
        let before = match state.own_disconnections().get(&self.province) {
            Some(row) => json!({ "connected": false, "reason": row.reason }),
            None => json!({ "connected": true }),
        };
        Case { reason: Some(self.reason.clone()), ..Case::new(permission, format!("province:{}", self.province)) }
            .before(before)
            .after(json!({ "connected": self.connected }))
    }
}

/// Records or removes this province's own disconnection. A repeated disconnection keeps the first record.
///
/// # Errors
/// [`Refusal::OwnProvince`]; for a connection, [`Refusal::ProvinceNotDisconnected`], and [`Refusal::ApprovalExpired`]
/// if it was requested before the current disconnection.
pub(crate) fn set_province_connected(state: &mut State, command: &SetProvinceConnected) -> Result<Outcome, Refusal> {
    if command.province == state.province {
        return Err(Refusal::OwnProvince);
    }
    if command.connected {
        let current = state.own_disconnections().get(&command.province).ok_or(Refusal::ProvinceNotDisconnected)?;
        let request = state.entry.approval.and_then(|(id, _)| state.approval_request(id));
        if request.is_some_and(|request| request.at < current.at) {
            return Err(Refusal::ApprovalExpired);
        }
        if command.province.is_national() {
            national::renew_notices(state, current.at);
        }
    }
    state.entry.digest.feed(command);
    let row = Disconnection {
        at: state.now,
        by: state.entry.actor_name(),
        reason: command.reason.clone(),
        is_removal: false,
    };
    let own: &mut Disconnections = if state.province.is_national() {
        &mut Arc::make_mut(&mut state.directory).disconnected
    } else {
        Arc::make_mut(&mut state.disconnections)
    };
    if command.connected {
        own.remove(&command.province);
    } else {
        own.entry(command.province).or_insert(row);
    }
    feed::publish(state, Subject::Directory);
    if command.connected && command.province.is_national() {
        // Staff may have removed national blocklist entries in the meantime.
        state.nation.version = Version::default();
    }
    Ok(Outcome::Done)
}

impl State {
    /// Returns the disconnections that this province's staff have made, and can undo.
    #[must_use]
    pub fn own_disconnections(&self) -> &Disconnections {
        if self.province.is_national() { &self.directory.disconnected } else { self.disconnections.as_ref() }
    }

    /// Checks that new business with `other` may start. Business within this province always may.
    ///
    /// # Errors
    /// [`Refusal::ProvinceDisconnected`] if this province has disconnected `other`, or if the national platform has
    /// disconnected either of the two.
    pub fn check_connected(&self, other: ProvinceId) -> Result<(), Refusal> {
        let national = &self.directory.disconnected;
        let is_disconnected = self.disconnections.contains_key(&other)
            || national.contains_key(&other)
            || national.contains_key(&self.province);
        if is_disconnected && other != self.province { Err(Refusal::ProvinceDisconnected) } else { Ok(()) }
    }
}
