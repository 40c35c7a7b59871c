//! Sign-out of a subscriber. Sessions are not stored, so it revokes all of them by raising their version.

use serde::{Deserialize, Serialize};

use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command to revoke all sessions of a subscriber. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RevokeSessions {
    /// The subscriber's number.
    pub msisdn: Msisdn,
}

/// Revokes the sessions. A number that is not a subscriber here has none, so this never fails.
pub(crate) fn revoke_sessions(state: &mut State, command: &RevokeSessions) -> Result<Outcome, Refusal> {
    state.accounts.subscribers.update(&command.msisdn, |subscriber| {
        subscriber.credential.sign_outs = subscriber.credential.sign_outs.saturating_add(1);
        state.entry.digest.feed(&(command.msisdn, subscriber.credential.sign_outs));
    });
    Ok(Outcome::Done)
}
