//! Daily totals of CDRs, clearing entries and postings, so that a report of a month reads one record for each day
//! (decision 0520).

use serde::{Deserialize, Serialize};

use crate::accounting::PartyKey;
use crate::accounting::cdrs::{Cdr, CdrKind};
use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail};
use crate::accounting::counterparty::Counterparty;
use crate::accounts::AccountKind;
use crate::base::ids::{IssuedId, ProvinceId, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::orders::{Channel, OrderEvent};
use crate::products::Application;
use crate::state::journal::{JournalBody, PostingReason};

/// The journal stream of [`DayTotals`], numbered by day. A day without totals has no record.
pub const DAY_TOTALS: u64 = u64::MAX - 33;
/// Number of days, including the open one, for which the state has each SP's net sales.
pub const SALES_DAYS: u32 = 14;

/// The records that a [`Total`] sums.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TotalKey {
    /// The CDRs of purchases, or of their reversals and refunds.
    Charges {
        /// The product's application; `None` if the CDR has no product details.
        application: Option<Application>,
        /// The sales channel, likewise.
        channel: Option<Channel>,
        /// `true` for UPP orders.
        is_upp: bool,
        /// The province that took the order.
        serving: ProvinceId,
        /// Kind of the account that pays.
        account: AccountKind,
        /// `true` for reversals and refunds.
        is_return: bool,
    },
    /// The postings to `channel_fees`, without the year-end closing.
    ChannelFees {
        /// The contra account.
        contra: LedgerAccount,
        /// `true` for the fees accrued with each transaction, `false` for corrections.
        is_accrued: bool,
    },
    /// A counterparty's clearing entries, without those of its prize pool. Amounts are signed by their kind.
    Entries {
        /// The counterparty.
        party: PartyKey,
        /// The day in the entries, which another province may have assigned.
        day: BusinessDay,
        /// Their kind.
        kind: ClearingKind,
    },
    /// An SP's sales less their reversals.
    Sales {
        /// The seller.
        sp: SpId,
        /// The day of the sale. It is an earlier one if only the reversal belongs to this day.
        sold_on: BusinessDay,
    },
}

/// The sums of the records of one [`TotalKey`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Total {
    /// Number of records. For [`TotalKey::Sales`], a reversal counts as -1.
    pub count: i64,
    /// Sum of their amounts.
    pub amount: Money,
    /// For [`TotalKey::Entries`], the sum of [`ClearingEntry::owed`]; otherwise zero.
    pub owed: Money,
}

impl Total {
    const fn one(amount: Money) -> Self {
        Self { count: 1, amount, owed: Money::ZERO }
    }
}

/// The totals of the records that were written on one day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayTotals {
    /// The accounting day.
    pub day: BusinessDay,
    /// The totals, in ascending order of their keys.
    pub totals: Vec<(TotalKey, Total)>,
}

/// The totals of the open day, and the recent sales.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct TotalRows {
    pub(super) open: Table<TotalKey, Total, 32>,
    /// The amount delivered and not returned, by the day on which the orders were placed.
    pub(super) sold: Table<(BusinessDay, SpId), Money, 64>,
    /// The sum of `sold` for the open day.
    pub(super) sold_today: Money,
    /// Number of orders placed on the open day.
    pub(super) orders_today: u64,
}

/// Adds without overflow, because a sum for a report must not stop the province.
const fn add_to(sum: &mut Money, more: Money) {
    *sum = Money::fen(sum.as_fen().saturating_add(more.as_fen()));
}

impl TotalRows {
    /// Adds a record of the open day, `today`.
    pub(super) fn add(&mut self, body: &JournalBody, today: BusinessDay) {
        match body {
            JournalBody::OrderMoved { event: OrderEvent::Created, .. } => self.orders_today += 1,
            JournalBody::Charged(cdr) => self.add_cdr(cdr),
            JournalBody::Cleared(entry) => self.add_entry(entry, today),
            JournalBody::Posted { reason, postings, .. } => self.add_postings(reason, postings),
            _ => {}
        }
    }

    /// Removes and returns the totals of `day`, which has ended.
    pub(super) fn end_day(&mut self, day: BusinessDay) -> DayTotals {
        while let Some((&key, _)) = self.sold.first().filter(|((sold_on, _), _)| sold_on.0 + SALES_DAYS <= day.next().0)
        {
            self.sold.remove(&key);
        }
        self.sold_today = Money::ZERO;
        self.orders_today = 0;
        DayTotals { day, totals: std::mem::take(&mut self.open).iter().map(|(key, total)| (*key, *total)).collect() }
    }

    fn sum(&mut self, key: TotalKey, more: Total) {
        let total = self.open.get_or_insert_with(key, Total::default);
        total.count += more.count;
        add_to(&mut total.amount, more.amount);
        add_to(&mut total.owed, more.owed);
    }

    fn add_cdr(&mut self, cdr: &Cdr) {
        let is_return = matches!(cdr.kind, CdrKind::Reversal | CdrKind::Refund);
        if is_return || matches!(cdr.kind, CdrKind::Charge | CdrKind::Free) {
            let key = TotalKey::Charges {
                application: cdr.product_details.map(|details| details.application),
                channel: cdr.product_details.map(|details| details.channel),
                is_upp: cdr.is_upp,
                serving: cdr.serving,
                account: cdr.account,
                is_return,
            };
            self.sum(key, Total::one(cdr.amount));
        }
    }

    fn add_entry(&mut self, entry: &ClearingEntry, today: BusinessDay) {
        if entry.kind.is_of_pool() {
            return;
        }
        let amount = entry.kind.signed(entry.amount);
        let key = TotalKey::Entries { party: entry.counterparty.key(), day: entry.day, kind: entry.kind };
        self.sum(key, Total { owed: entry.owed(), ..Total::one(amount) });
        let (&Counterparty::Sp(sp), Detail::Order { order, sold_on, .. }) = (&entry.counterparty, entry.detail) else {
            return;
        };
        match entry.kind {
            ClearingKind::Sale => self.sum(TotalKey::Sales { sp, sold_on: today }, Total::one(amount)),
            ClearingKind::Reversal => {
                self.sum(TotalKey::Sales { sp, sold_on }, Total { count: -1, ..Total::one(amount) })
            }
            ClearingKind::Refund => {}
            _ => return,
        }
        let placed_on = order.issued_at().business_day();
        if placed_on.0 + SALES_DAYS > today.0 {
            add_to(self.sold.get_or_insert_with((placed_on, sp), Money::default), amount);
        }
        if placed_on == today {
            add_to(&mut self.sold_today, amount);
        }
    }

    fn add_postings(&mut self, reason: &PostingReason, postings: &[(LedgerAccount, Money)]) {
        let is_fee = |(account, _): &&(LedgerAccount, Money)| *account == LedgerAccount::ChannelFees;
        if let Some(fee) = postings.iter().filter(is_fee).map(|(_, amount)| *amount).reduce(|sum, fee| sum + fee)
            && let Some(&(contra, _)) = postings.iter().find(|posting| !is_fee(posting))
            && !matches!(reason, PostingReason::YearEnd(_))
        {
            let is_accrued = matches!(reason, PostingReason::Fee(_));
            self.sum(TotalKey::ChannelFees { contra, is_accrued }, Total::one(fee));
        }
    }
}
