//! Queries for counterparty balances.

use crate::accounting::clearing::{InFlightPosting, PairDay, Party, Sums};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::notes::ClearingDays;
use crate::base::ids::{AnyId, IssuedId, PaymentId, ProvinceId};
use crate::base::time::BusinessDay;
use crate::state::State;

impl State {
    /// Returns the balances of a counterparty, or `None` before its first clearing entry or posting.
    #[must_use]
    pub fn party(&self, counterparty: &Counterparty) -> Option<&Party> {
        self.accounting.clearing.parties.get(&counterparty.key()).filter(|party| party.counterparty == *counterparty)
    }

    /// Returns the balances of all counterparties.
    pub fn parties(&self) -> impl Iterator<Item = &Party> {
        self.accounting.clearing.parties.iter().map(|(_, party)| party)
    }

    /// Returns the totals of a counterparty's unsettled days, oldest first.
    pub fn unsettled(&self, counterparty: &Counterparty) -> impl Iterator<Item = (BusinessDay, &Sums)> + use<'_> {
        self.accounting.clearing.unsettled_of(counterparty.key())
    }

    /// Returns the inter-province totals whose positions are not posted, by province and day.
    pub fn pair_days(&self) -> impl Iterator<Item = (ProvinceId, BusinessDay, &PairDay)> {
        self.accounting.clearing.pairs.iter().map(|((peer, day), sums)| (*peer, *day, sums))
    }

    /// Returns the unposted totals with `peer` for `day`.
    #[must_use]
    pub fn pair_day(&self, peer: ProvinceId, day: BusinessDay) -> Option<&PairDay> {
        self.accounting.clearing.pairs.get(&(peer, day))
    }

    /// Returns the inter-province postings that are not final, by payment or transfer id.
    pub fn in_flight(&self) -> impl Iterator<Item = (AnyId, InFlightPosting)> {
        self.accounting.clearing.in_flight.iter().map(|(id, row)| (*id, *row))
    }

    /// Returns the clearing days for a response to another province: those of `payment` and of the requested reversal,
    /// refund, transfer or prize. Retried requests get the same days.
    #[must_use]
    pub fn clearing_days(&self, payment: Option<PaymentId>, event: Option<AnyId>) -> ClearingDays {
        let day = |bits: u64| self.accounting.clearing.response_days.get(&bits).copied();
        ClearingDays { purchase: payment.and_then(|id| day(id.bits())), event: event.and_then(|id| day(id.bits())) }
    }

    /// Returns the id of the entry by which this province has returned the uncharged rest of a captured hold, if any.
    #[must_use]
    pub fn returned_rest(&self, payment: PaymentId) -> Option<AnyId> {
        self.payment(payment).filter(|row| row.is_rest_returned)?.order.map(AnyId::of)
    }
}
