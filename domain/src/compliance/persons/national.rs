//! National customer codes. Each province derives them itself with the platform's key, so no ID number leaves it.

use serde::{Deserialize, Serialize};

use crate::base::customer_code::{NationalCode, PublicCode};
use crate::base::ids::CustomerCode;
use crate::compliance::persons::queries::person_head;
use crate::compliance::persons::{NationalKey, Person, PersonKey};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Stores a new key. The leader then assigns the codes of the persons who are already verified.
pub(crate) fn set_key(state: &mut State, key: &NationalKey) -> Outcome {
    if !state.distrusts_platform() && state.national_key().is_none_or(|known| known.id != key.id) {
        state.entry.digest.feed(key);
        let rows = &mut state.compliance.persons;
        rows.national_key = Some(key.clone());
        rows.uncoded_from = rows.by_code.first_key();
    }
    Outcome::Done
}

/// Command that assigns the next page of national codes. Only the leader proposes it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AssignNationalCodes {
    /// The id of the key that was used.
    pub key: u64,
    /// The codes of the first [uncoded persons](State::uncoded_persons), in their order.
    pub codes: Vec<(PersonKey, NationalCode)>,
}

/// Assigns codes for as long as they belong to the next person. The leader proposes the rest again.
pub(crate) fn assign_codes(state: &mut State, command: &AssignNationalCodes) -> Outcome {
    if state.national_key().is_none_or(|key| key.id != command.key) {
        return Outcome::Done;
    }
    state.entry.digest.feed(command);
    for &(key, national) in &command.codes {
        let next = state.uncoded_persons().next().filter(|person| person.identity.key == key);
        let Some(code) = next.map(|person| person.code) else { break };
        let following = state.uncoded_persons().nth(1).map(|person| person.code);
        let rows = &mut state.compliance.persons;
        let mut person = rows.by_code.get(&code).expect("just found");
        let identity = &mut person.identity;
        if let Some(old) = identity.national_code.take() {
            rows.by_national_code.remove(&old);
        }
        // A person whose code another one has keeps the provincial code.
        if !rows.by_national_code.contains(&national) {
            identity.national_code = Some(national);
            rows.by_national_code.insert(national, &code);
        }
        rows.by_code.insert(code, &person);
        rows.uncoded_from = following;
    }
    Outcome::Done
}

impl State {
    /// Returns the platform's key for national codes, if this province has received it.
    #[must_use]
    pub const fn national_key(&self) -> Option<&NationalKey> {
        self.compliance.persons.national_key.as_ref()
    }

    /// Returns the persons whose national codes are still to be assigned.
    pub fn uncoded_persons(&self) -> impl Iterator<Item = Person> {
        let rows = &self.compliance.persons;
        rows.uncoded_from.into_iter().flat_map(|first| rows.by_code.iter_from(first)).map(|(_, person)| person)
    }

    /// Returns the code to show for a customer: the national one if there is one.
    #[must_use]
    pub fn public_code(&self, code: CustomerCode) -> PublicCode {
        let national = person_head(self, code).and_then(|person| person.national_code);
        national.map_or(PublicCode::Provincial(code), PublicCode::National)
    }

    /// Returns the code under which this province stores a customer, or `None` for an unknown national code.
    #[must_use]
    pub fn provincial_code(&self, code: PublicCode) -> Option<CustomerCode> {
        match code {
            PublicCode::Provincial(code) => Some(code),
            PublicCode::National(code) => self.compliance.persons.by_national_code.get(&code),
        }
    }
}
