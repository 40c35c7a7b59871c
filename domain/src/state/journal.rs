//! The transaction journal: what happened, for statements, timelines and audit. Records leave the state machine
//! with each applied batch and are kept on the read side; they are never edited.

use serde::{Deserialize, Serialize};

use crate::accounting;
use crate::accounting::balancing::Adjustment;
use crate::accounting::cdrs::{Cdr, CdrFile};
use crate::accounting::days::DayCut;
use crate::accounting::lines::ClearingLine;
use crate::accounting::settlement::Settlement;
use crate::accounts::Tier;
use crate::audit;
use crate::base::ids::{
    AccountId, AdjustmentId, AwardId, CallId, DifferenceId, IssuedId, Msisdn, OrderId, ProductId, ProvinceId,
    RecordPosition, RefundId, SettlementId, SpId, TopUpId, TransferId,
};
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};
use crate::cold::ColdRecord;
use crate::ledger::LedgerAccount;
use crate::orders::OrderEvent;
use crate::rails::call::{CallStep, Phase};
use crate::sps::events::SpEvent;

/// One record of the journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalRecord {
    /// Log index and place inside the entry.
    pub position: RecordPosition,
    /// Log time of the entry.
    pub at: LogTime,
    /// The record before this one of the same account, so that a statement is a walk back.
    pub previous: Option<RecordPosition>,
    /// The event recorded.
    pub body: JournalBody,
}

/// The event that a record is about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum JournalBody {
    /// Money moved in the books; one balanced set of postings.
    Posted {
        /// The business reason of the posting.
        reason: PostingReason,
        /// Postings in fen: positive debits, negative credits; they sum to zero.
        postings: Vec<(LedgerAccount, Money)>,
        /// The line in a subscriber's statement; `None` when no subscriber account is concerned.
        statement: Option<StatementLine>,
    },
    /// An account changed without money moving.
    AccountChanged {
        /// The account changed.
        account: AccountId,
        /// The change.
        change: AccountChange,
    },
    /// An order moved on.
    OrderMoved {
        /// The order that moved on.
        order: OrderId,
        /// The event.
        event: OrderEvent,
    },
    /// A call to an external system moved on.
    CallMoved {
        /// The call that moved on.
        call: CallId,
        /// The operation that it asks for.
        step: CallStep,
        /// Its phase after the change.
        phase: Phase,
    },
    /// An event for an SP, under the next number of the SP's own.
    SpTold {
        /// The SP that it concerns.
        sp: SpId,
        /// Event number: one more than that of the SP's event before.
        number: u64,
        /// The event.
        event: SpEvent,
    },
    /// Who brought the money of a top-up: accounting settles it with them.
    TopUpFrom {
        /// The top-up.
        top_up: TopUpId,
        /// The agent or bank that accounting settles the money with.
        source: TopUpSource,
    },
    /// The day on which the system behind a rail settles a call that it has approved.
    CallSettles {
        /// The call.
        call: CallId,
        /// The peer's reference; may be empty.
        reference: String,
        /// The peer's settlement date.
        on: BusinessDay,
    },
    /// The agent who paid out the balance of a closed account: accounting gives it back to them.
    PaidOutBy {
        /// The account closed.
        account: AccountId,
        /// The agent's name, as the caller gives it.
        agent: String,
    },
    /// Name and reason behind a change that somebody ordered, for audit and complaints.
    Ordered {
        /// The change.
        change: OrderedChange,
        /// Name of whoever ordered it, as the caller gave it; may be empty.
        by: String,
        /// The reason they gave; may be empty.
        reason: String,
    },
    /// A line of the audit log.
    Audited {
        /// Its number, from 1 on.
        number: u64,
        /// Canonical JSON, as it is hashed.
        line: String,
    },
    /// A signed head of the audit log.
    Checkpointed {
        /// Its number, from 1 on.
        number: u64,
        /// Note and keys.
        checkpoint: Box<audit::Checkpoint>,
    },
    /// Another province has signed its request for a debit.
    DebitSigned(Box<audit::SignedDebit>),
    /// A charging record (话单).
    Charged(Box<Cdr>),
    /// A line with a counterparty (往来流水).
    Cleared(Box<ClearingLine>),
    /// A day was cut (日切).
    DayCut(Box<DayCut>),
    /// A CDR file has ended.
    CdrFileClosed(Box<CdrFile>),
    /// An adjustment was proposed, posted, refused or reversed: as it is now, with both names.
    Adjusted(Box<Adjustment>),
    /// A settlement moved on: as it is now.
    SettledFor(Box<Settlement>),
    /// A day's certificate, as JWS.
    DayCertified(BusinessDay, String),
    /// Rows that have left memory.
    Cold(Box<ColdRecord>),
}

/// A change that somebody orders by name or with a reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrderedChange {
    /// An order was reversed.
    Reversal(OrderId),
    /// Part or all of an order was refunded.
    Refund(OrderId, RefundId),
    /// A product was approved or rejected.
    Review(ProductId),
    /// A prize pool was funded, or money was taken out of it.
    PoolFunded(SpId),
    /// The bank or customer service froze an account.
    Frozen(AccountId),
    /// The bank or customer service unfroze an account.
    Unfrozen(AccountId),
}

/// Who brings money into a stored-value account from outside.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum TopUpSource {
    /// An agent, in cash: the agent's name.
    Agent(String),
    /// A bank, of its own accord: the bank's number of it.
    Bank(String),
}

impl JournalBody {
    /// Of records that are numbered for whoever reads on from a number: whose stream it is, and the number in it.
    /// Numbers of one stream begin with 1 and have no gap, but for those of cold rows.
    #[must_use]
    pub fn stream(&self) -> Option<(u64, u64)> {
        match self {
            Self::SpTold { sp, number, .. } => Some((sp.bits(), *number)),
            // A stream of one record; the bits of another province's id are those of no SP of ours.
            Self::DebitSigned(debit) => Some((debit.payment.bits(), 1)),
            Self::Audited { number, .. } => Some((audit::LINES, *number)),
            Self::Checkpointed { number, .. } => Some((audit::CHECKPOINTS, *number)),
            Self::Charged(cdr) => Some((accounting::CDRS, cdr.number)),
            Self::Cleared(line) => Some((line.counterparty.key().0, line.number)),
            Self::CdrFileClosed(file) => Some((accounting::CDR_FILES, file.number)),
            Self::DayCertified(day, _) => Some((accounting::certificate_stream(*day), 1)),
            Self::Cold(record) => record.stream(),
            _ => None,
        }
    }
}

/// The business reason of a posting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PostingReason {
    /// A purchase was paid.
    Purchase(OrderId),
    /// The serving side booked what a home province paid.
    Clearing(OrderId),
    /// A purchase was reversed.
    Reversal(OrderId),
    /// Part or all of a purchase was given back.
    Refund(OrderId, RefundId),
    /// A top-up was credited.
    TopUp(TopUpId),
    /// A balance was paid out when the account was closed.
    PayOut(AccountId),
    /// A transfer went out or came in.
    Transfer(TransferId),
    /// A transfer that could not be credited came back.
    TransferReturned(TransferId),
    /// An external system did, or will never do, what was booked as its to do.
    Settled(CallId),
    /// An award went on its way, or to the winner.
    Award(AwardId),
    /// A prize pool was funded, or money was taken out of it.
    PoolFunded(SpId),
    /// A difference was parked, or its parking changed.
    Parked(DifferenceId),
    /// An adjustment was posted.
    Adjustment(AdjustmentId),
    /// A settlement was approved, paid or returned.
    Settlement(SettlementId),
    /// Revenue shares of an order moved between SPs.
    Share(OrderId),
    /// The positions of a day with other provinces were posted.
    Positions(BusinessDay),
}

/// One line of a subscriber's statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatementLine {
    /// The account whose statement it is in.
    pub account: AccountId,
    /// Change of the balance in fen; negative for a debit.
    pub amount: Money,
    /// Available balance after it, in fen.
    pub balance: Money,
    /// Number of the other subscriber; `None` when the other side is none.
    pub counterparty: Option<Msisdn>,
    /// The SP paid; `None` when none is concerned.
    pub sp: Option<SpId>,
    /// The other province; `None` when none is concerned.
    pub province: Option<ProvinceId>,
}

/// A change of an account that moves no money.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountChange {
    /// Opened.
    Opened,
    /// Limits or password changed.
    Changed {
        /// True when a new payment password was set.
        password: bool,
        /// Limits after the change, in fen: per payment, per day.
        limits: (Money, Money),
    },
    /// Frozen.
    Frozen {
        /// Log time at which it thaws by itself; `None`: until unfrozen.
        until: Option<LogTime>,
    },
    /// Thawed, by the subscriber or on its date.
    Thawed,
    /// Closed.
    Closed,
    /// The payment password was locked.
    PasswordLocked {
        /// Log time at which the lock ends.
        until: LogTime,
    },
    /// The account has a new bank card, or the bank debits it in another mode.
    CardChanged,
    /// The subscriber's identity was checked.
    TierRecorded {
        /// The real-name tier from here on.
        tier: Tier,
        /// Name of whoever checked the documents, as the caller gave it.
        checked_by: String,
    },
}
