//! The totals of each payer account's statements (对账单). The lines are its clearing entries in the journal.

use serde::{Deserialize, Serialize};

use crate::base::ids::{PayerId, SettlementId};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::corporate::coverages::ItemAmounts;
use crate::corporate::payers::{Funding, collection_time};

/// Number of cycles before its newest statement for which a payer account keeps its statements.
pub const CYCLES_KEPT: u32 = 36;
/// Maximum number of clearing entries of one bill: its items, prepaid money and bonus.
pub const BILL_ENTRIES_MAX: u64 = 8;
/// Days from the first attempt to collect until the last.
const COLLECTION_DAYS: u32 = 7;

/// The days of a cycle's statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CycleDays {
    /// The first day whose entries it lists: the 5th.
    pub from_day: BusinessDay,
    /// The last such day: the 4th of the next month.
    pub upto_day: BusinessDay,
    /// The day of the last attempt to collect. An amount that is unpaid at its end is overdue.
    pub due_on: BusinessDay,
}

impl CycleDays {
    /// Returns the days of `cycle`.
    #[must_use]
    pub fn of(cycle: Month) -> Self {
        let drawn_on = collection_time(cycle).business_day();
        Self {
            from_day: collection_time(cycle.minus(1)).business_day(),
            upto_day: BusinessDay(drawn_on.0 - 1),
            due_on: BusinessDay(drawn_on.0 + COLLECTION_DAYS),
        }
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct StatementRows {
    /// A cycle without bills and adjustments has no row.
    pub(crate) rows: Table<(PayerId, Month), PayerStatement, 32>,
}

/// The totals of one cycle of a payer account. Amounts are in fen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayerStatement {
    /// Number of bills and corrections.
    pub bills: u32,
    /// The covered amount of each item.
    pub items: ItemAmounts,
    /// The sources that have paid the items.
    pub funding: Funding,
    /// Chargebacks and other adjustments; positive if they raise the amount due.
    pub adjustments: Money,
    /// Numbers of the first and the last clearing entry, if there are any.
    pub entries: Option<(u64, u64)>,
    /// Numbers of the first and the last memo that explain `adjustments`, if there are any.
    pub memos: Option<(u64, u64)>,
    /// The settlement; `None` while the statement is provisional. A final settlement is pruned before its statement.
    pub settlement: Option<SettlementId>,
}

impl PayerStatement {
    /// Returns the amount to collect, in fen; negative if it is paid out to the customer.
    #[must_use]
    pub fn amount_due(&self) -> Money {
        self.funding.credit + self.adjustments
    }
}
