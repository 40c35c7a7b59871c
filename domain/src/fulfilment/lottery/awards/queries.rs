//! Queries for awards and prizes.

use crate::base::ids::{AwardId, IssuedId, Msisdn, OrderId, SpId};
use crate::base::money::Money;
use crate::fulfilment::lottery::awards::{Award, AwardPolicy, Prize};
use crate::state::State;

impl State {
    /// Returns the active award policy.
    #[must_use]
    pub fn award_policy(&self) -> &AwardPolicy {
        &self.lottery.awards.policy
    }

    /// Returns an award made by an SP of this province.
    #[must_use]
    pub fn award(&self, id: AwardId) -> Option<&Award> {
        self.lottery.awards.awards.get(&id)
    }

    /// Returns the awards in memory, oldest first.
    pub fn awards(&self) -> impl Iterator<Item = &Award> {
        self.lottery.awards.awards.iter().map(|(_, award)| award)
    }

    /// Returns `true` if a bet has an award that was not rejected or returned.
    #[must_use]
    pub fn is_awarded(&self, order: OrderId) -> bool {
        self.lottery.awards.bets.get(&order).is_some()
    }

    /// Returns a local subscriber's prize by its award id.
    #[must_use]
    pub fn prize(&self, id: AwardId) -> Option<&Prize> {
        self.lottery.awards.prizes.get(&id)
    }

    /// Returns the prizes in memory, oldest first.
    pub fn prizes(&self) -> impl Iterator<Item = &Prize> {
        self.lottery.awards.prizes.iter().map(|(_, prize)| prize)
    }

    /// Returns a subscriber's waiting prizes, oldest first.
    pub fn prizes_waiting(&self, msisdn: Msisdn) -> impl Iterator<Item = &Prize> {
        let first = (msisdn, AwardId::from_bits(0));
        let waiting = self.lottery.awards.waiting.iter_from(first).take_while(move |((owner, _), ())| *owner == msisdn);
        waiting.filter_map(|((_, id), ())| self.prize(*id))
    }

    /// Returns the balance of an SP's prize pool, in fen.
    #[must_use]
    pub fn prize_pool(&self, sp: SpId) -> Money {
        let pool = self.books.turnover(crate::ledger::LedgerAccount::PrizePool(sp));
        Money::fen(i64::try_from(pool.credit - pool.debit).expect("a pool holds no more than was put in"))
    }
}
