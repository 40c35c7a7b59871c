//! Queries for top-ups by bank card.

use crate::base::ids::{AccountId, TopUpId};
use crate::base::money::Money;
use crate::rails::bank_top_up::BankTopUp;
use crate::state::State;

impl State {
    /// Returns the top-up by bank card with this id.
    #[must_use]
    pub fn bank_top_up(&self, id: TopUpId) -> Option<&BankTopUp> {
        self.rails.bank_top_ups.rows.get(&id)
    }

    /// Returns the top-ups by bank card in memory, oldest first.
    pub fn bank_top_ups(&self) -> impl Iterator<Item = &BankTopUp> {
        self.rails.bank_top_ups.rows.iter().map(|(_, row)| row)
    }
}

/// Returns the sum of an account's open top-ups by bank card, in fen.
pub(crate) fn pending_from_bank(state: &State, account: AccountId) -> Money {
    use crate::base::ids::IssuedId;
    let first = (account, TopUpId::from_bits(0));
    let open = state.rails.bank_top_ups.open.iter_from(first).take_while(|((owner, _), ())| *owner == account);
    open.filter_map(|((_, id), ())| state.bank_top_up(*id)).map(|row| row.amount).sum()
}
