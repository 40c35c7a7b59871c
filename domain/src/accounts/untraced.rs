//! Tracks the share of a wallet that came from recharge cards, transfers and the UPP. A recharge card is anonymous, and
//! a transfer can pass its value on, so a subscriber withdraws only a limited amount of this share without a checker.

use crate::accounts::cash::CashFlow;
use crate::accounts::withdrawal::Shares;
use crate::accounts::{Account, UntracedShare};
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::state::State;

/// The effect of a movement on the untraced share.
#[derive(Clone, Copy)]
pub(super) enum UntracedFlow {
    /// Untraced money arrives.
    Received,
    /// Untraced money leaves first and returns first, so that a purchase and its refund launder nothing.
    SpentOrReturned,
    /// Other money arrives, or leaves first.
    Traced,
}

impl UntracedFlow {
    /// Updates the share of a wallet whose balance, including holds, went from `before` to `after`.
    pub(super) fn apply(self, state: &mut State, wallet: AccountId, before: Money, after: Money) {
        let rows = &mut state.accounts.untraced;
        let is_received = matches!(self, Self::Received);
        let Some(mut row) = rows.get(&wallet).or_else(|| is_received.then(UntracedShare::default)) else { return };
        if is_received {
            row.present += after - before;
        }
        let leaving = match self {
            Self::SpentOrReturned => (before - after).clamp(-row.spent, row.present),
            Self::Received | Self::Traced => (row.present - after).max(Money::ZERO),
        };
        row.present -= leaving;
        row.spent += leaving;
        rows.insert(wallet, &row);
        state.entry.digest.feed(&(wallet, row));
    }
}

/// Sets the shares of an imported balance. Its money that is not cash has an unknown source.
pub(crate) fn set_opening_shares(state: &mut State, wallet: AccountId, balance: Money, cash: Money) {
    if cash < balance {
        CashFlow::OtherMoney.apply(state, wallet, cash, balance);
        UntracedFlow::Received.apply(state, wallet, cash, balance);
    }
}

/// Returns the untraced part of a withdrawal of `amount`, in fen.
pub(super) fn part_of(state: &State, wallet: &Account, amount: Money) -> Money {
    let present = state.accounts.untraced.get(&wallet.id).map_or(Money::ZERO, |row| row.present);
    (amount - (wallet.available - present)).clamp(Money::ZERO, amount)
}

/// Removes a withdrawal from the wallet's shares, before its debit. Cash leaves before untraced money, which would
/// otherwise remain in the wallet and be paid out as cash.
pub(super) fn take_shares(state: &mut State, id: AccountId, amount: Money) -> Shares {
    let wallet = state.known_account(id);
    let total = wallet.available + wallet.held;
    let untraced = part_of(state, &wallet, amount);
    let all_cash = state.accounts.cash.get(&id).unwrap_or(total);
    let all_untraced = state.accounts.untraced.get(&id).map_or(Money::ZERO, |row| row.present);
    let traced_after = total - amount - (all_untraced - untraced);
    let cash = (all_cash - traced_after).clamp(Money::ZERO, amount.min(all_cash));
    CashFlow::OtherMoney.apply(state, id, total, total);
    add_shares(state, id, Shares { cash: -cash, untraced: -untraced });
    Shares { cash, untraced }
}

/// Restores the shares of a withdrawal, after `amount` of it has returned.
pub(super) fn restore_shares(state: &mut State, id: AccountId, taken: Shares, amount: Money) {
    add_shares(state, id, Shares { cash: taken.cash.min(amount), untraced: taken.untraced.min(amount) });
}

fn add_shares(state: &mut State, id: AccountId, change: Shares) {
    state.accounts.cash.update(&id, |cash| *cash += change.cash);
    state.accounts.untraced.update(&id, |row| row.present += change.untraced);
    state.entry.digest.feed(&(id, change));
}
