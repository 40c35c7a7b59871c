//! What others may read of cold rows.

use super::keys::time_of;
use super::{ColdCounts, ColdPolicy, Sales, rows};
use crate::base::ids::{IssuedId, SpId};
use crate::base::time::{BusinessDay, LogTime};
use crate::state::State;

impl State {
    /// The policy in force; `None` while nothing leaves memory.
    #[must_use]
    pub fn cold_policy(&self) -> Option<ColdPolicy> {
        self.cold.policy
    }

    /// Index of the log entry from which on the journal has rows that the state has not; `None` while nothing leaves memory.
    #[must_use]
    pub fn cold_since(&self) -> Option<u64> {
        self.cold.policy.map(|_| self.cold.since)
    }

    /// Orders issued after this log time are all in memory; `None` when every order is.
    #[must_use]
    pub fn cold_until(&self) -> Option<LogTime> {
        (self.cold.orders.passed > 0).then(|| time_of(self.cold.orders.passed))
    }

    /// Sizes, in rows, of the indexes that stay in memory for cold rows.
    #[must_use]
    pub fn cold_counts(&self) -> ColdCounts {
        let cold = &self.cold;
        let pages = cold.orders.pages() + cold.answers.shelf.pages();
        ColdCounts {
            pages,
            late: cold.late.len(),
            requests: cold.answers.fingerprints(),
            hot_answers: cold.answers.len(),
        }
    }

    /// The orders taken on `day`, cold or not, of one SP or of all. For the last 31 days; it walks those that are in memory.
    #[must_use]
    pub fn sales_on(&self, day: BusinessDay, of: Option<SpId>) -> Sales {
        let cold = self.cold.sales.iter_from((day, of.unwrap_or(SpId::from_bits(0))));
        let cold = cold.take_while(|((on, sp), _)| *on == day && of.is_none_or(|of| of == *sp));
        let hot = self.orders_since(day.start()).take_while(|order| order.id.issued_at() < day.next().start());
        let hot = hot.filter(|order| of.is_none_or(|of| of == order.sp)).map(rows::sales_of);
        cold.map(|(_, sales)| *sales)
            .chain(hot)
            .fold(Sales::default(), |sum, one| Sales { orders: sum.orders + one.orders, sold: sum.sold + one.sold })
    }
}
