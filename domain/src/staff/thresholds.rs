//! Running totals of what each user has moved without a checker, so that splitting an amount does not avoid approval.

use mpss_mutants::mutant;

use crate::base::money::Money;
use crate::base::time::DAY_MS;
use crate::staff::{Name, UncheckedAmount, UncheckedKind};
use crate::state::State;

/// Amounts within one such period share a row, which bounds the number of rows, in ms. An amount therefore counts for
/// 24 to 25 hours.
const PERIOD_MS: u64 = 3_600_000;

/// Returns `true` if the current command may move `amount` without a checker, and then counts it. Only users and their
/// tokens have a total: a quota limits the small prizes of an SP's server.
pub(crate) fn try_spend(state: &mut State, kind: UncheckedKind, amount: Money, threshold: Money) -> bool {
    match state.entry.actor.filter(|_| state.entry.staff.is_some()) {
        Some(maker) => try_spend_as(state, maker, kind, amount, threshold),
        None => amount < threshold,
    }
}

/// Adds `amount` to the user's total of the last day and returns `true`, unless that would reach `threshold`.
pub(crate) fn try_spend_as(
    state: &mut State,
    user: Name,
    kind: UncheckedKind,
    amount: Money,
    threshold: Money,
) -> bool {
    mutant!(ThresholdPerCommand, return amount < threshold);
    let at = state.now;
    let total = spent(state, user, kind) + amount;
    if total >= threshold {
        return false;
    }
    let rows = state.staff.unchecked.get_or_insert_with(user, Vec::new);
    rows.retain(|row| at.ms_since(row.at) < DAY_MS);
    match rows.iter_mut().find(|row| row.kind == kind && row.at.0 / PERIOD_MS == at.0 / PERIOD_MS) {
        Some(row) => *row = UncheckedAmount { kind, at, amount: row.amount + amount },
        None => rows.push(UncheckedAmount { kind, at, amount }),
    }
    state.entry.digest.feed(&(user, kind, total));
    true
}

/// Returns the user's total of the last day, in fen.
pub(crate) fn spent(state: &State, user: Name, kind: UncheckedKind) -> Money {
    let rows = state.staff.unchecked.get(&user).into_iter().flatten();
    rows.filter(|row| row.kind == kind && state.now.ms_since(row.at) < DAY_MS).map(|row| row.amount).sum()
}
