//! A reconciliation file line in canonical form, independent of the file's layout (accounting 3.2).

use mpss_domain::{BusinessDay, LogTime};

use crate::Fault;

/// The valid line kinds. Amounts are never negative: the kind determines the direction.
pub const KINDS: &[&str] = &[
    "sale",
    "reversal",
    "refund",
    "prize",
    "pool_in",
    "pool_out",
    "share_in",
    "share_out",
    "debit",
    "capture",
    "void",
    "credit",
    "push",
    "chargeback",
    "chargeback_reversal",
    "purchase",
    "transfer",
    "payment",
    "cash_in",
    "cash_out",
    "payout",
    "expected_in",
    "charge",
    "interest",
];

/// One transaction as recorded by a counterparty.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Line<'a> {
    /// The `line` column of a canonical file; in other layouts, the one-based position among the emitted lines.
    pub number: u64,
    /// One of [`KINDS`], unless the line is unreadable.
    pub kind: &'a str,
    /// The platform's transaction id; empty if the file has none.
    pub our_id: &'a str,
    /// The counterparty's transaction id; empty if the file has none.
    pub their_id: &'a str,
    /// Transaction time, if the file gives more than a date.
    pub time: Option<LogTime>,
    /// Amount in fen. The sum over all lines of a file fits in `i64`.
    pub amount_fen: u64,
    /// Fee in fen. The sum over all lines of a file fits in `i64`.
    pub fee_fen: u64,
    /// Outcome of the transaction.
    pub status: Status,
    /// The counterparty's accounting day for the transaction, which may differ from the file's day.
    pub day: BusinessDay,
    /// In a bank statement, the other party's name and the remittance information.
    pub party: &'a str,
    /// Set if the line is well-formed but has an unknown kind or status, an unexpected sign, or no id at all.
    pub unreadable: Option<&'a Fault>,
}

/// Outcome of a transaction according to the counterparty.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Status {
    /// Succeeded. Only these lines count in sums.
    #[default]
    Done,
    /// Failed; in a bank statement, returned.
    Failed,
    /// Still pending at the counterparty.
    Open,
    /// An unrecognized status, which makes the line unreadable.
    Unknown,
}

impl Status {
    /// Returns the status as written in files.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Failed => "failed",
            Self::Open => "open",
            Self::Unknown => "unknown",
        }
    }

    /// Parses `done`, `failed` or `open`.
    #[must_use]
    pub fn from_name(word: &str) -> Option<Self> {
        [Self::Done, Self::Failed, Self::Open].into_iter().find(|status| status.name() == word)
    }
}
