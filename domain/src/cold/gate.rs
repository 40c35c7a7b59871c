//! The residency check that runs before every rule: all rows that a command refers to must be in memory. Ids are
//! discovered by serializing the command, so new commands need no code here.

use serde::Serialize;

use super::keys::{Age, is_cold, is_past_retention, keys_in};
use super::{Name, ShelfName};
#[cfg(feature = "mutants")]
use crate::base::mutant::Mutant;
use crate::fulfilment::lottery::cancellation;
use crate::machine::batch::Command;
use crate::machine::command::Verb;
use crate::state::State;
use crate::state::outcome::Outcome;

/// A row that must be recalled or proved not to exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Missing {
    pub(super) shelf: ShelfName,
    pub(super) key: u64,
    /// For [`ShelfName::Answers`], the request id to look up.
    pub(super) request: u128,
}

/// Returns `true` if all rows that `value` refers to are in memory, and then delays their eviction.
pub(crate) fn admits(state: &mut State, value: &impl Serialize) -> bool {
    let Some(policy) = state.cold.policy else { return true };
    let keys = keys_in(state, value, Age::Old);
    if keys.iter().any(|key| is_cold(state, *key)) {
        #[cfg(feature = "mutants")]
        if state.is_mutant(Mutant::ColdTakenForUnknown) {
            return true;
        }

        return false;
    }
    let until = state.now.plus_ms(policy.stay_ms());
    keys.into_iter().for_each(|key| state.cold.keep(key, until));
    true
}

fn cold_in(state: &State, value: &impl Serialize) -> impl Iterator<Item = Missing> {
    let keys = keys_in(state, value, Age::Old).into_iter();
    keys.filter(|key| is_cold(state, *key)).map(|key| Missing { shelf: ShelfName::Orders, key, request: 0 })
}

/// Returns the evicted rows that `name` needs. Recalling them may reveal further missing rows.
pub(super) fn missing(state: &State, name: Name) -> Vec<Missing> {
    match name {
        Name::Id(id) => cold_in(state, &id).collect(),
        Name::Serial(_) => Vec::new(),
        Name::Request(request) => match state.remembered(request) {
            Some(first) => cold_in(state, &first.outcome).collect(),
            None => {
                let rows = state.cold.answers.rows_with(request);
                rows.map(|key| Missing { shelf: ShelfName::Answers, key, request }).collect()
            }
        },
    }
}

/// Returns the evicted rows that a command needs. A tick is never refused, but cannot refund evicted bets.
fn missing_for_operation(state: &State, command: &Verb) -> Vec<Missing> {
    match command {
        Verb::Tick => cold_in(state, &cancellation::next_bets(state)).collect(),
        _ => cold_in(state, command).collect(),
    }
}

pub(super) fn missing_for(state: &State, command: &Command) -> Vec<Missing> {
    #[cfg(feature = "mutants")]
    if state.is_mutant(Mutant::ColdTakenForUnknown) {
        return command.request.map(|request| missing(state, Name::Request(request.key))).unwrap_or_default();
    }
    let mut all = missing_for_operation(state, &command.verb);
    if let Some(request) = command.request {
        all.extend(missing(state, Name::Request(request.key)));
    }
    all
}

impl State {
    /// Returns `true` if `command` refers to an evicted row.
    #[must_use]
    pub fn names_cold_rows(&self, command: &Verb) -> bool {
        self.cold.orders.passed > 0 && !missing_for_operation(self, command).is_empty()
    }

    /// Returns `true` if `outcome` refers to rows that are evicted, or old enough to be evicted before they are read.
    #[must_use]
    pub fn names_old_rows(&self, outcome: &Outcome) -> bool {
        self.cold.policy.is_some() && !keys_in(self, outcome, Age::Old).is_empty()
    }

    /// Returns `true` if the journal may hold rows of `name` that are not in memory.
    #[must_use]
    pub fn may_be_cold(&self, name: Name) -> bool {
        self.cold.policy.is_some()
            && match name {
                Name::Serial(serial) => serial <= self.rails.last_serial && self.call_with_serial(serial).is_none(),
                Name::Id(id)
                    if id.as_id().is_some_and(|id| is_past_retention(self, id) && self.order(id).is_none()) =>
                {
                    true
                }
                _ => !missing(self, name).is_empty(),
            }
    }
}
