//! Queries for top-ups by recharge card.

use crate::base::ids::{AccountId, TopUpId};
use crate::base::money::Money;
use crate::rails::recharge::{Recharge, RechargeStatus};
use crate::state::State;

impl State {
    /// Returns the top-up by recharge card with this id.
    #[must_use]
    pub fn recharge(&self, id: TopUpId) -> Option<&Recharge> {
        self.rails.recharges.rows.get(&id)
    }

    /// Returns the top-ups by recharge card in memory, oldest first.
    pub fn recharges(&self) -> impl Iterator<Item = &Recharge> {
        self.rails.recharges.rows.iter().map(|(_, row)| row)
    }

    /// Returns an account's open top-ups by recharge card, oldest first.
    pub fn recharges_open(&self, account: AccountId) -> impl Iterator<Item = &Recharge> {
        use crate::base::ids::IssuedId;
        let first = (account, TopUpId::from_bits(0));
        let open = self.rails.recharges.open.iter_from(first).take_while(move |((owner, _), ())| *owner == account);
        open.filter_map(|((_, id), ())| self.recharge(*id))
    }
}

/// Returns the total value of the cards being redeemed for an account, in fen.
pub(crate) fn pending_by_card(state: &State, account: AccountId) -> Money {
    state.recharges_open(account).filter(|row| row.status == RechargeStatus::Using).map(|row| row.amount).sum()
}
