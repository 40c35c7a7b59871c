//! Cold rows: what is over leaves memory for the journal, and comes back with a proof when a command names it (decision 0113).
//!
//! ```text
//!  in memory ── over for a while ──▶ a record of the journal, on every replica's disk; the state keeps a digest
//!      ▲                                             │
//!      └── Recall: the row with its proof ◀──────────┘ read by whoever proposes
//! ```
//!
//! A rule never meets a cold row: before it runs, `gate` finds the ids in its command, and the command is answered with
//! [`crate::Outcome::NotInMemory`] until each is in memory or proved not to exist. So `apply` reads nothing but its input and
//! its state, and a missing row is never taken for a new one.

pub(crate) mod answers;
pub(crate) mod check;
pub(crate) mod gate;
pub(crate) mod keys;
pub(crate) mod leave;
pub(crate) mod pins;
mod prove;
mod queries;
pub(crate) mod recall;
pub(crate) mod rows;
mod shelf;

use serde::{Deserialize, Serialize};

pub use self::prove::{ColdJournal, NotOnDisk};
pub use self::recall::{Proof, Recall};
pub use self::shelf::{Block, ColdRecord, Digest, ShelfName};
use crate::base::ids::{ActId, AnyId, BillNumber, DifferenceId, EffectId, IssuedId, OrderId, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Age at which rows leave while there are more than [`ColdPolicy::rows_max`], in ms. Repetitions of a message come sooner.
const CROWDED_AFTER_MS: u64 = 30_000;

/// Time for which rows stay after a command has named them, in ms: whoever asked reads them for the answer.
const STAY_MS: u64 = 15_000;

/// When rows leave memory. Until the first policy is set, none does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ColdPolicy {
    /// Time for which what is over stays in memory, in ms of log time.
    pub after_ms: u64,
    /// With more orders, payments or remembered answers than this in memory, they leave after 30 s.
    pub rows_max: u64,
}

impl ColdPolicy {
    /// Age at which the rows of a table leave that has so many, in ms.
    fn age_ms(self, rows: usize) -> u64 {
        if rows as u64 > self.rows_max { self.after_ms.min(CROWDED_AFTER_MS) } else { self.after_ms }
    }

    /// Well below every age at which rows leave, in ms.
    fn stay_ms(self) -> u64 {
        STAY_MS.min(self.after_ms / 2)
    }
}

/// Something that may be cold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Name {
    /// An order, a payment or a call; other ids are never cold.
    Id(AnyId),
    /// The call with this serial.
    Serial(u64),
    /// The first answer under a request id, and what it names.
    Request(u128),
}

impl<I: IssuedId> From<I> for Name {
    fn from(id: I) -> Self {
        Self::Id(AnyId::of(id))
    }
}

/// Keeps an order in memory for as long as this row is in the state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Pin {
    /// A notice that is written from the order when it is sent.
    Effect(EffectId),
    /// An act whose command runs when it is approved.
    Act(ActId),
    /// A difference whose money may go back by the payment's call.
    Difference(DifferenceId),
}

/// Orders of one SP and day.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sales {
    /// Number of orders taken, whatever came of them.
    pub orders: u64,
    /// Delivered and not given back, in fen.
    pub sold: Money,
}

/// The eviction policy and the commitments to evicted rows.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ColdRows {
    pub(crate) policy: Option<ColdPolicy>,
    /// Index of the log entry with the first policy.
    since: u64,
    orders: shelf::Shelf,
    /// Keys whose block does not have their newest rows: the digest of their late record, or `None` while they are in memory.
    late: Table<u64, Option<Digest>, 64>,
    /// Keys of which memory knows all there is, even that there is nothing; each with the time of its next review.
    kept: Table<u64, LogTime, 64>,
    /// The same by time.
    reviews: Table<(LogTime, u64), (), 128>,
    /// Calls that have left with their payment, until the shelf says so: the payment's key, and the call's serial.
    signposts: Table<u64, (u64, u64), 64>,
    pins: Table<u64, Vec<Pin>, 32>,
    /// Cold orders that have paid a bill, which stays marked as paid.
    pub(crate) paid_bills: Table<OrderId, (SpId, BillNumber), 64>,
    /// Of the orders that are cold, for the last [`rows::SALES_DAYS`] days.
    sales: Table<(BusinessDay, SpId), Sales, 64>,
    pub(crate) answers: answers::Answers,
}

impl ColdRows {
    /// Sets the next review of a key.
    fn keep(&mut self, key: u64, until: LogTime) {
        if let Some(before) = self.kept.insert(key, until) {
            self.reviews.remove(&(before, key));
        }
        self.reviews.insert((until, key), ());
    }

    fn shelf(&self, name: ShelfName) -> &shelf::Shelf {
        match name {
            ShelfName::Orders => &self.orders,
            ShelfName::Answers => &self.answers.shelf,
        }
    }
}

/// Sizes, in rows, of the indexes that stay in memory for cold rows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ColdCounts {
    /// Pages whose digest is kept.
    pub pages: usize,
    /// Orders and payments that have a digest of their own.
    pub late: usize,
    /// Fingerprints of request ids whose answer is cold.
    pub requests: usize,
    /// Answers in memory that are going to leave; those from before the first policy are not.
    pub hot_answers: usize,
}
