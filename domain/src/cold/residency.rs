//! The residency check that runs before every rule: all rows that a command refers to must be in memory. Ids are
//! discovered by serializing the command, so a new command needs code here only if it has a natural key.

use mpss_mutants::mutant;
use serde::Serialize;

use super::keys::{Age, is_cold, is_past_retention, keys_in, keys_of_natural};
use super::{ColdRef, ColdStoreKind, NaturalKey};
use crate::fulfilment::lottery::cancellation;
use crate::machine::batch::CommandEnvelope;
use crate::machine::command::Command;
use crate::state::State;
use crate::state::outcome::Outcome;

/// A row that must be recalled or proved not to exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MissingRow {
    pub(super) store: ColdStoreKind,
    pub(super) key: u64,
    /// For [`ColdStoreKind::Replies`], the request id to look up.
    pub(super) request: u128,
}

/// Returns the natural key by which the rule of `command` looks for an earlier transaction.
fn natural_key_of(state: &State, command: &Command) -> Option<NaturalKey> {
    Some(match command {
        Command::PlaceOrder(purchase) => {
            let number = purchase.kind.bill()?.number;
            NaturalKey::Bill(state.product(purchase.product)?.terms().sp, number)
        }
        Command::TopUpByCard(top_up) => NaturalKey::RechargeCard(top_up.card),
        Command::PayUpp(order) => NaturalKey::UppOrder(order.number),
        Command::ReverseUpp(order) => NaturalKey::UppOrder(order.number),
        Command::RefundUpp(order) => NaturalKey::UppOrder(order.number),
        Command::ConfirmUpp(order) => NaturalKey::UppOrder(order.number),
        Command::RequestAward(award) => NaturalKey::Award(award.key),
        Command::DecideApproval(decision) => {
            return natural_key_of(state, &state.approval_request(decision.approval)?.command()?);
        }
        _ => return None,
    })
}

/// Returns the SP's reference by which the rule of `command` looks for an order.
fn reference_in(state: &State, command: &Command) -> Option<NaturalKey> {
    Some(match command {
        Command::PlaceOrder(purchase) => {
            let reference = **purchase.reference.as_ref()?;
            NaturalKey::Reference(state.product(purchase.product)?.terms().sp, reference)
        }
        Command::ChargeReservation(charge) => {
            NaturalKey::Reference(state.order(charge.order)?.sp, **charge.reference.as_ref()?)
        }
        Command::ReverseSale(sale) => NaturalKey::Reference(state.terminal(sale.terminal)?.terms.sp, sale.reference),
        _ => return None,
    })
}

fn keys_of_command(state: &State, command: &Command) -> Vec<u64> {
    let mut keys = keys_in(state, command, Age::Old);
    for natural in natural_key_of(state, command).into_iter().chain(reference_in(state, command)) {
        keys.extend(keys_of_natural(state, natural));
    }
    keys
}

/// Returns `true` if all rows that `command` needs are in memory, and then delays their eviction.
pub(crate) fn has_rows_of_command(state: &mut State, command: &Command) -> bool {
    keep_resident(state, |state| keys_of_command(state, command))
}

/// Likewise for the rows that `outcome` refers to.
pub(crate) fn has_rows_of_outcome(state: &mut State, outcome: &Outcome) -> bool {
    keep_resident(state, |state| keys_in(state, outcome, Age::Old))
}

fn keep_resident(state: &mut State, keys: impl FnOnce(&State) -> Vec<u64>) -> bool {
    let Some(policy) = state.cold.policy else { return true };
    let keys = keys(state);
    if keys.iter().any(|key| is_cold(state, *key)) {
        mutant!(ColdTreatedAsMissing, return true);

        return false;
    }
    let until = state.now.plus_ms(policy.stay_ms());
    keys.into_iter().for_each(|key| state.cold.keep_resident(key, until));
    true
}

fn cold_among(state: &State, keys: Vec<u64>) -> Vec<MissingRow> {
    let cold = keys.into_iter().filter(|key| is_cold(state, *key));
    cold.map(|key| MissingRow { store: ColdStoreKind::Transactions, key, request: 0 }).collect()
}

fn cold_in(state: &State, value: &impl Serialize) -> Vec<MissingRow> {
    cold_among(state, keys_in(state, value, Age::Old))
}

/// Returns the evicted rows that `name` needs. Recalling them may reveal further missing rows.
pub(super) fn missing(state: &State, name: ColdRef) -> Vec<MissingRow> {
    match name {
        ColdRef::Id(id) => cold_in(state, &id),
        ColdRef::Natural(natural) => cold_among(state, keys_of_natural(state, natural)),
        ColdRef::Serial(_) => Vec::new(),
        ColdRef::Request(request) => match state.find_reply(request) {
            Some(first) => cold_in(state, &first.outcome),
            None => {
                let rows = state.cold.replies.rows_with(request);
                rows.map(|key| MissingRow { store: ColdStoreKind::Replies, key, request }).collect()
            }
        },
    }
}

/// Returns the evicted rows that a command needs. A tick is never refused, but cannot refund evicted bets.
fn missing_for_operation(state: &State, command: &Command) -> Vec<MissingRow> {
    match command {
        Command::Tick => cold_in(state, &cancellation::next_bets(state)),
        _ => cold_among(state, keys_of_command(state, command)),
    }
}

pub(super) fn missing_for(state: &State, command: &CommandEnvelope) -> Vec<MissingRow> {
    let mut all = missing_for_operation(state, &command.command);
    mutant!(ColdTreatedAsMissing, all.clear());
    if let Some(request) = command.request {
        all.extend(missing(state, ColdRef::Request(request.key)));
    }
    all
}

impl State {
    /// Returns `true` if `command` refers to an evicted row.
    #[must_use]
    pub fn refers_to_cold_rows(&self, command: &Command) -> bool {
        !self.cold.transactions.is_empty() && !missing_for_operation(self, command).is_empty()
    }

    /// Returns `true` if `outcome` refers to rows that are evicted, or old enough to be evicted before they are read.
    #[must_use]
    pub fn refers_to_old_rows(&self, outcome: &Outcome) -> bool {
        self.cold.policy.is_some() && !keys_in(self, outcome, Age::Old).is_empty()
    }

    /// Returns `true` if the journal may hold rows of `name` that are not in memory.
    #[must_use]
    pub fn may_be_cold(&self, name: ColdRef) -> bool {
        self.cold.policy.is_some()
            && match name {
                ColdRef::Serial(serial) => serial <= self.rails.last_serial && self.call_with_serial(serial).is_none(),
                ColdRef::Id(id)
                    if id.as_id().is_some_and(|id| is_past_retention(self, id) && self.order(id).is_none()) =>
                {
                    true
                }
                _ => !missing(self, name).is_empty(),
            }
    }
}
