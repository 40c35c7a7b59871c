//! The general ledger (总账, accounting 7.4): balances of past days, the chart of accounts and manual journal entries.

pub mod bank_reconciliation;
pub mod chart;
pub(crate) mod closing;
pub mod entries;
pub(crate) mod periods;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::accounting::counterparty::Counterparty;
use crate::accounting::record_parts::RecordPart;
use crate::base::ids::{ApprovalId, LayoutName, RecordPosition};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::ledger::books::Turnover;
use crate::ledger::{LedgerAccount, TrialBalanceLine};

/// The ledger at the end of a day. It also applies to the following days that the clock skipped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayBalances {
    /// The day that has ended.
    pub day: BusinessDay,
    /// The part of the accounts that this record holds. Only the first has the suspense items.
    pub part: RecordPart,
    pub(crate) wallets: Turnover,
    pub(crate) others: Vec<(LedgerAccount, Turnover)>,
    /// The suspense items; `None` if too many differences were open to sum them during the cut.
    pub suspense: Option<Vec<SuspenseGroup>>,
}

impl DayBalances {
    /// Adds the accounts of a later part.
    pub fn append(&mut self, later: Self) {
        self.others.extend(later.others);
    }

    /// Returns the cumulative turnover of every account.
    #[must_use]
    pub fn lines(&self) -> Vec<TrialBalanceLine> {
        let others = self.others.iter().map(|(account, turnover)| (account.to_string(), *turnover));
        let all = std::iter::once(("wallets".to_owned(), self.wallets)).chain(others);
        all.map(|(name, Turnover { debit, credit })| TrialBalanceLine { name, debit, credit }).collect()
    }
}

/// The suspense items of one counterparty that have the same age.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuspenseGroup {
    /// The counterparty.
    pub counterparty: Counterparty,
    /// The age on the day of the balances, in days.
    pub age_days: u32,
    /// Number of items.
    pub items: u64,
    /// Sum of the debit items, in fen; never negative.
    pub debit: Money,
    /// Sum of the credit items, in fen.
    pub credit: Money,
}

named_enum! {
    /// The section of the financial statements to which an account belongs.
    AccountClass {
        /// 资产.
        Asset "asset",
        /// 负债.
        Liability "liability",
        /// 所有者权益.
        Equity "equity",
        /// 收入.
        Income "income",
        /// 费用.
        Expense "expense",
    }
}

/// One row of the chart of accounts (会计科目).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChartAccount {
    /// A ledger account such as `due_to:51`, or a kind of accounts such as `due_to`.
    pub account: String,
    /// Its code in the company's books (科目编码). Several rows may have the same.
    pub code: String,
    /// Its name there (科目名称).
    pub name: String,
    /// Its class.
    pub class: AccountClass,
}

/// A posted manual journal entry (手工凭证). Entries are never pruned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalEntry {
    /// The id of the request that was approved.
    pub id: ApprovalId,
    /// Log time of the approval, which determines the accounting day.
    pub at: LogTime,
    /// The explanation (摘要).
    pub memo: String,
    /// Postings in fen: positive debits, negative credits.
    pub lines: Vec<(LedgerAccount, Money)>,
    /// The user who requested it.
    pub maker: String,
    /// The user who approved it.
    pub checker: String,
    /// The entry that this one reverses.
    pub reverses: Option<ApprovalId>,
    /// The entry that has reversed this one.
    pub reversal: Option<ApprovalId>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct LedgerRows {
    /// The day and position of each [`DayBalances`], keyed by the last day to which they apply. Never pruned.
    pub(crate) cuts: Table<BusinessDay, (BusinessDay, RecordPosition), 64>,
    /// The rows that override the default chart, sorted by account.
    pub(crate) chart: Arc<Vec<ChartAccount>>,
    pub(crate) voucher_layouts: Table<LayoutName, String, 4>,
    pub(crate) entries: Table<ApprovalId, JournalEntry, 16>,
    /// The lines of the period-end entries of each day. Never pruned.
    pub(crate) period_ends: Table<BusinessDay, Vec<(LedgerAccount, Money)>, 16>,
    /// All fees earned before the current month, including VAT.
    pub(crate) fees_before_month: Money,
}
