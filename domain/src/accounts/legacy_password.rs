//! The replacement of an imported password hash at the password's first correct entry.

use serde::{Deserialize, Serialize};

use crate::accounts::password::PasswordVerifier;
use crate::base::ids::Msisdn;
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that replaces the verifier of an imported hash with an ordinary one for the same password. Only a node
/// proposes it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReplaceLegacyPassword {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The version of the verifier that the password has matched.
    pub verifier_version: u32,
    /// The new verifier.
    pub verifier: PasswordVerifier,
}

/// Replaces the verifier, unless the password or the owner has changed meanwhile. The version stays, so that sessions
/// and concurrent payments remain valid.
pub(crate) fn replace(state: &mut State, command: &ReplaceLegacyPassword) -> Outcome {
    if let Some(mut subscriber) = state.subscriber(command.msisdn)
        && subscriber.credential.version == command.verifier_version
        && subscriber.credential.verifier.legacy.is_some()
    {
        subscriber.credential.verifier = command.verifier.clone();
        state.accounts.subscribers.insert(command.msisdn, &subscriber);
        state.entry.digest.feed(command);
    }
    Outcome::Done
}
