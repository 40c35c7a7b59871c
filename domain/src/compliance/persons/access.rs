//! Access to a person's name and ID number, for example for a suspicious transaction report. A checker grants it to one
//! officer, for a short time.

use serde::{Deserialize, Serialize};

use crate::base::ids::CustomerCode;
use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Time from the approval to the end of the access, in ms.
const ACCESS_MS: u64 = 2 * 3_600_000;

/// Lets its maker read a person's name and ID number. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct GrantIdentityAccess {
    /// The person's customer code.
    pub code: CustomerCode,
    /// The purpose, for the checker and the audit log.
    pub reason: String,
}

impl StaffCommand for GrantIdentityAccess {
    fn case(&self, state: &State) -> Case {
        let customers = state.person_with_code(self.code).map(|person| person.numbers).unwrap_or_default();
        let case = Case::new(Permission::PersonAccess, format!("person:{}", state.public_code(self.code)));
        Case { customers, reason: Some(self.reason.clone()), ..case }
    }
}

/// Applies [`GrantIdentityAccess`].
///
/// # Errors
/// In this order: [`Refusal::NotPermitted`] without a maker; [`Refusal::AccountNotFound`] for an unknown person.
pub(crate) fn grant_access(state: &mut State, command: &GrantIdentityAccess) -> Result<Outcome, Refusal> {
    let officer = state.entry.actor.ok_or(Refusal::NotPermitted)?;
    let now = state.now;
    let mut person = state.compliance.persons.by_code.get(&command.code).ok_or(Refusal::AccountNotFound)?;
    person.readers.retain(|(reader, until)| *reader != officer && now < *until);
    person.readers.push((officer, now.plus_ms(ACCESS_MS)));
    state.entry.digest.feed(&(command.code, &person.readers));
    state.compliance.persons.by_code.insert(command.code, &person);
    Ok(Outcome::Done)
}
