//! Cash application by staff, under maker-checker.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::cash::{ALLOCATION_AMOUNT_MAX, ALLOCATIONS_MAX, Allocation, StatementEntry, allocate, schedule};
use crate::base::ids::DifferenceId;
use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that applies a statement entry, or undoes its application. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ApplyCash {
    /// The statement entry.
    pub entry: DifferenceId,
    /// The version of the entry that the maker saw.
    pub version: u32,
    /// `true` to undo the entry's allocations first.
    pub undo: bool,
    /// The new allocations. Their sum must be between zero and the unapplied amount.
    pub allocations: Vec<Allocation>,
    /// The reason, for the checker and the audit trail.
    pub note: String,
}

impl StaffCommand for ApplyCash {
    fn case(&self, state: &State) -> Case {
        let describe = |allocations: &[Allocation]| -> Vec<String> {
            allocations.iter().map(|(target, amount)| format!("{target} {amount}")).collect()
        };
        let entry = state.statement_entry(self.entry);
        let line = entry.map(StatementEntry::summary);
        let undone = entry.filter(|_| self.undo).map(|row| describe(&row.allocations));
        Case { reason: Some(self.note.clone()), ..Case::new(Permission::CashApply, self.entry) }
            .after(json!({ "allocations": describe(&self.allocations), "statement_entry": line, "undone": undone }))
    }
}

/// Posts all allocations or none, and excludes the entry from automatic application.
///
/// # Errors
/// In this order: [`Refusal::StatementEntryNotFound`], [`Refusal::StatementEntryChanged`],
/// [`Refusal::AllocationNotPossible`], [`Refusal::AllocationsExceedEntry`].
pub(crate) fn apply_cash(state: &mut State, command: &ApplyCash) -> Result<Outcome, Refusal> {
    let entry = state.statement_entry(command.entry).ok_or(Refusal::StatementEntryNotFound)?;
    if entry.version != command.version {
        return Err(Refusal::StatementEntryChanged);
    }
    let undone = if command.undo { entry.allocations.len() } else { 0 };
    if !(1..=ALLOCATIONS_MAX).contains(&(undone + command.allocations.len())) {
        return Err(Refusal::AllocationNotPossible);
    }
    // Each allocation depends on those before it, so they are tried on a copy, which shares all rows.
    let mut copy = state.clone();
    (copy.entry.index, copy.entry.at) = (state.entry.index, state.entry.at);
    post(&mut copy, command)?;
    post(state, command).expect("it has succeeded on a copy");
    schedule::request_pass(state);
    Ok(Outcome::Done)
}

fn post(state: &mut State, command: &ApplyCash) -> Result<(), Refusal> {
    let (id, maker) = (command.entry, state.entry.actor_name());
    let entry = allocate::entry_mut(state, id);
    entry.applied_by = Some(maker);
    entry.version += 1;
    if command.undo {
        allocate::undo_all(state, id);
    }
    let before = state.unapplied(id);
    for (target, amount) in &command.allocations {
        let is_in_range = (-ALLOCATION_AMOUNT_MAX..=ALLOCATION_AMOUNT_MAX).contains(amount);
        if !(is_in_range && allocate::is_applicable(state, id) && allocate::fits(state, id, target, *amount)) {
            return Err(Refusal::AllocationNotPossible);
        }
        allocate::apply(state, id, target, *amount);
    }
    if allocate::is_part_of(state.unapplied(id), before) { Ok(()) } else { Err(Refusal::AllocationsExceedEntry) }
}
