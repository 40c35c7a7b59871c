//! Reads top-ups by recharge card.

use crate::base::ids::{AccountId, TopUpId};
use crate::base::money::Money;
use crate::rails::recharge::{Recharge, RechargeStatus};
use crate::state::State;

impl State {
    /// A top-up by card.
    #[must_use]
    pub fn recharge(&self, id: TopUpId) -> Option<&Recharge> {
        self.rails.recharges.rows.get(&id)
    }

    /// All top-ups by card that are kept, oldest first.
    pub fn recharges(&self) -> impl Iterator<Item = &Recharge> {
        self.rails.recharges.rows.iter().map(|(_, row)| row)
    }

    /// The top-ups by card of an account that are checking or using, oldest first.
    pub fn recharges_open(&self, account: AccountId) -> impl Iterator<Item = &Recharge> {
        use crate::base::ids::IssuedId;
        let first = (account, TopUpId::from_bits(0));
        let open = self.rails.recharges.open.iter_from(first).take_while(move |((whose, _), ())| *whose == account);
        open.filter_map(|((_, id), ())| self.recharge(*id))
    }
}

/// Sum that cards about to be used will bring into an account, in fen.
pub(crate) fn coming_by_card(state: &State, account: AccountId) -> Money {
    state.recharges_open(account).filter(|row| row.status == RechargeStatus::Using).map(|row| row.amount).sum()
}
