//! Cash of stored-value accounts: it is paid out only as far as it was paid in, so that money from a bank card, a recharge
//! card, a prize or another subscriber does not leave as cash (product §2: money goes back the way it came).
//!
//! ```text
//!  paid in at an agent   + amount                            an account without a row holds nothing but cash; the row
//!  paid out at closing   − amount                            is created when other money first arrives, and counts the
//!  spent                 other money first, then cash        balance at that moment as cash
//!  refunded              cash, as far as cash was spent
//! ```

use crate::accounts::Account;
use crate::base::ids::AccountId;
use crate::base::money::Money;
use crate::state::State;

impl State {
    /// What of an account's available balance may be paid out in cash, in fen.
    #[must_use]
    pub fn payable_in_cash(&self, account: &Account) -> Money {
        self.accounts.cash.get(&account.id).map_or(account.available, |cash| account.available.min(*cash))
    }
}

/// What a movement means for the cash of its account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CashFlow {
    /// It was spent, or comes back as what it was.
    Unchanged,
    /// Cash was paid in, or out when it is negative; in fen.
    Cash(Money),
    /// Other money came in.
    OtherMoney,
}

impl CashFlow {
    /// Keeps it, for an account that held `before` fen and holds `after`, set aside included.
    pub(crate) fn keep(self, state: &mut State, account: AccountId, before: Money, after: Money) {
        match self {
            Self::Unchanged => follow_spending(state, account, before, after),
            Self::Cash(amount) => {
                if let Some(cash) = state.accounts.cash.get_mut(&account) {
                    *cash += amount;
                    state.entry.digest.feed(&(account, *cash));
                }
            }
            Self::OtherMoney => {
                if state.accounts.cash.get(&account).is_none() {
                    state.entry.digest.feed(&(account, before));
                    state.accounts.cash.insert(account, before);
                }
            }
        }
    }
}

/// Other money is spent before cash, and cash is what comes back first: so a balance is of the same kinds again after a
/// refund, in whatever order money has come and gone.
fn follow_spending(state: &mut State, account: AccountId, before: Money, after: Money) {
    let spent = state.accounts.cash_spent.get(&account).copied().unwrap_or(Money::ZERO);
    let cash = state.accounts.cash.get(&account).copied();
    // Less than nothing when cash comes back.
    let more_spent = if after < before { cash.unwrap_or(before) - after } else { -spent.min(after - before) };
    if more_spent == Money::ZERO || after < before && more_spent.is_negative() {
        return;
    }
    let (spent, cash) = (spent + more_spent, cash.map(|cash| cash - more_spent));
    state.entry.digest.feed(&(account, spent, cash));
    if spent.is_positive() {
        state.accounts.cash_spent.insert(account, spent);
    } else {
        state.accounts.cash_spent.remove(&account);
    }
    if let Some(cash) = cash {
        state.accounts.cash.insert(account, cash);
    }
}

/// See [`State::check_all`].
pub(crate) fn check_cash(state: &State) -> Result<(), String> {
    for (id, cash) in state.accounts.cash.iter() {
        if cash.is_negative() || state.account(*id).is_none() {
            return Err(format!("{id} has paid out more cash than it took in, or does not exist: {cash}"));
        }
    }
    Ok(())
}
