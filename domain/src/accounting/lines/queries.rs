//! Reads the standing of counterparties.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::lines::{InFlight, PairDay, Party, Sums};
use crate::accounting::noted::ClearingDays;
use crate::base::ids::{AnyId, IssuedId, PaymentId, ProvinceId};
use crate::base::time::BusinessDay;
use crate::state::State;

impl State {
    /// The standing of a counterparty; `None` before its first line or posting.
    #[must_use]
    pub fn party(&self, counterparty: &Counterparty) -> Option<&Party> {
        self.accounting.lines.parties.get(&counterparty.key()).filter(|party| party.counterparty == *counterparty)
    }

    /// All counterparties that have a standing.
    pub fn parties(&self) -> impl Iterator<Item = &Party> {
        self.accounting.lines.parties.iter().map(|(_, party)| party)
    }

    /// The sums of a counterparty's days that are not settled, the oldest first.
    pub fn unsettled(&self, counterparty: &Counterparty) -> impl Iterator<Item = (BusinessDay, &Sums)> + use<'_> {
        let key = counterparty.key();
        let rows = self.accounting.lines.unsettled.iter_from((key, BusinessDay(0)));
        rows.take_while(move |((of, _), _)| *of == key).map(|((_, day), sums)| (*day, sums))
    }

    /// The days with other provinces whose positions are not posted, by province and day.
    pub fn pair_days(&self) -> impl Iterator<Item = (ProvinceId, BusinessDay, &PairDay)> {
        self.accounting.lines.pairs.iter().map(|((peer, day), sums)| (*peer, *day, sums))
    }

    /// One of them.
    #[must_use]
    pub fn pair_day(&self, peer: ProvinceId, day: BusinessDay) -> Option<&PairDay> {
        self.accounting.lines.pairs.get(&(peer, day))
    }

    /// What is posted to other provinces and not firm yet, by payment or transfer.
    pub fn in_flight(&self) -> impl Iterator<Item = (AnyId, InFlight)> {
        self.accounting.lines.in_flight.iter().map(|(id, row)| (*id, *row))
    }

    /// The days that an answer to another province names: of its `payment`, and of the reversal, refund, transfer or prize
    /// that it asked for. The same however often it asks.
    #[must_use]
    pub fn clearing_days(&self, payment: Option<PaymentId>, event: Option<AnyId>) -> ClearingDays {
        let day = |bits: u64| self.accounting.lines.named_days.get(&bits).copied();
        ClearingDays { purchase: payment.and_then(|id| day(id.bits())), event: event.and_then(|id| day(id.bits())) }
    }
}
