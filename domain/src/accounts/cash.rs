//! Tracks the cash share of stored-value balances. Only money paid in as cash can be paid out in cash; money from a
//! bank card, a recharge card, a prize or a transfer cannot (source §5.2).
//!
//! ```text
//!  paid in at an agent   + amount                            an account without a row holds only cash; the row is
//!  paid out at closing   − amount                            created when other money first arrives, and counts the
//!  spent                 other money first, then cash        balance at that moment as cash
//!  refunded              other money first, then cash, each up to the amount spent
//! ```

use crate::accounts::Account;
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::base::time::LogTime;
use crate::state::State;

/// The time by which the clock of an order's province may be ahead of this one's, in ms.
const CLOCK_MARGIN_MS: u64 = 3_600_000;

impl State {
    /// Returns the part of the available balance that may be paid out in cash, in fen.
    #[must_use]
    pub fn payable_in_cash(&self, account: &Account) -> Money {
        self.accounts.cash.get(&account.id).map_or(account.available, |cash| account.available.min(cash))
    }
}

/// The effect of a movement on the cash share of its account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CashFlow {
    /// Money was spent, or spent money other than an order's is returned.
    Unchanged,
    /// Money of an order that was placed at this time is returned.
    Returned(LogTime),
    /// Cash was paid in, or paid out if negative; in fen.
    Cash(Money),
    /// Non-cash money was credited.
    OtherMoney,
}

impl CashFlow {
    /// Updates the cash share of an account whose balance, including holds, went from `before` to `after`.
    pub(crate) fn apply(self, state: &mut State, account: AccountId, before: Money, after: Money) {
        match self {
            Self::Unchanged => track_spending(state, account, before, after, LogTime(0)),
            Self::Returned(placed_at) => track_spending(state, account, before, after, placed_at),
            Self::Cash(amount) => {
                state.accounts.cash.update(&account, |cash| {
                    *cash += amount;
                    state.entry.digest.feed(&(account, *cash));
                });
            }
            Self::OtherMoney => {
                if !state.accounts.cash.contains(&account) {
                    state.entry.digest.feed(&(account, before));
                    state.accounts.cash.insert(account, &before);
                }
            }
        }
    }
}

/// Tracks spending and returns. Non-cash money is spent first and returned first, so that a purchase and its refund
/// turn none of it into cash. An order that was placed after the last non-cash spending has spent only cash.
fn track_spending(state: &mut State, account: AccountId, before: Money, after: Money, placed_at: LogTime) {
    let spent = state.accounts.cash_spent.get(&account).unwrap_or(Money::ZERO);
    let cash = state.accounts.cash.get(&account);
    let (other_spent, last_at) = state.accounts.other_spent.get(&account).unwrap_or_default();
    let returnable = if placed_at > last_at.plus_ms(CLOCK_MARGIN_MS) { Money::ZERO } else { other_spent };
    // Both are negative for a return.
    let more_other = (before - after).clamp(-returnable, (before - cash.unwrap_or(before)).max(Money::ZERO));
    let more_spent = (before - after - more_other).max(-spent);
    if more_other != Money::ZERO {
        state.entry.digest.feed(&(account, more_other));
        let at = if more_other.is_positive() { state.now } else { last_at };
        state.accounts.other_spent.insert(account, &(other_spent + more_other, at));
    }
    if more_spent == Money::ZERO {
        return;
    }
    let (spent, cash) = (spent + more_spent, cash.map(|cash| cash - more_spent));
    state.entry.digest.feed(&(account, spent, cash));
    if spent.is_positive() {
        state.accounts.cash_spent.insert(account, &spent);
    } else {
        state.accounts.cash_spent.remove(&account);
    }
    if let Some(cash) = cash {
        state.accounts.cash.insert(account, &cash);
    }
}

/// Checks that every cash row belongs to an account and is not negative.
pub(crate) fn check_cash(state: &State) -> Result<(), String> {
    for (id, cash) in state.accounts.cash.iter() {
        if cash.is_negative() || state.account(id).is_none() {
            return Err(format!("{id} has paid out more cash than it received, or does not exist: {cash}"));
        }
    }
    Ok(())
}
