//! A line of a reconciliation file in canonical form, whatever its layout was (accounting 3.2).

use mpss_domain::{BusinessDay, LogTime};

use crate::Fault;

/// The kinds a line may have. Amounts are never negative: the kind gives the direction.
pub const KINDS: &[&str] = &[
    "sale",
    "reversal",
    "refund",
    "prize",
    "pool_in",
    "pool_out",
    "share_in",
    "share_out",
    "take",
    "capture",
    "void",
    "credit",
    "push",
    "purchase",
    "transfer",
    "payment",
    "cash_in",
    "cash_out",
    "payout",
    "expected_in",
];

/// One thing that a counterparty has in its books.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Line<'a> {
    /// The column `line` of a canonical file; in other layouts 1, 2, 3 … as the lines are handed over.
    pub number: u64,
    /// One of [`KINDS`], unless the line is unreadable.
    pub kind: &'a str,
    /// What we call it; empty when the file does not say.
    pub our_id: &'a str,
    /// What they call it; empty when the file does not say.
    pub their_id: &'a str,
    /// When it happened, where the file has more than a date.
    pub time: Option<LogTime>,
    /// The amount. The sum over all lines of a file fits `i64`.
    pub amount_fen: u64,
    /// The fee, likewise.
    pub fee_fen: u64,
    /// Whether it happened.
    pub status: Status,
    /// The day they count it to, which need not be the file's.
    pub day: BusinessDay,
    /// Of a bank statement: the other side's name and the remittance text.
    pub party: &'a str,
    /// Set when the line is well-formed but a word in it means nothing here, or it has no id at all.
    pub unreadable: Option<&'a Fault>,
}

/// Whether a line happened.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Status {
    /// It did. Only these lines count in sums.
    #[default]
    Done,
    /// It did not; on a bank statement: it came back.
    Failed,
    /// They do not know yet.
    Open,
    /// A word that means nothing here; the line is unreadable.
    Unknown,
}

impl Status {
    /// The word in files.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Failed => "failed",
            Self::Open => "open",
            Self::Unknown => "unknown",
        }
    }

    /// The status that `done`, `failed` or `open` stands for.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        [Self::Done, Self::Failed, Self::Open].into_iter().find(|status| status.word() == word)
    }
}
