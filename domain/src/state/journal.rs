//! The transaction journal, the source of statements, timelines and audits. Each applied batch emits immutable records,
//! which the journal store keeps outside the state machine.

use serde::{Deserialize, Serialize};

use crate::accounting;
use crate::accounting::balancing::Adjustment;
use crate::accounting::cdrs::{Cdr, CdrFile};
use crate::accounting::clearing::ClearingEntry;
use crate::accounting::clearing::memos::Memo;
use crate::accounting::days::DayCut;
use crate::accounting::general_ledger::DayBalances;
use crate::accounting::settlement::Settlement;
use crate::accounts::Tier;
use crate::audit;
use crate::base::ids::{
    AccountId, AdjustmentId, AnyId, ApprovalId, AwardId, CallId, DifferenceId, IssuedId, Msisdn, OrderId, PayerId,
    ProductId, ProvinceId, RecordPosition, RefundId, RunId, SettlementId, SpId, TopUpId, TransferId,
};
use crate::base::money::Money;
use crate::base::order_reference::OrderReference;
use crate::base::time::{BusinessDay, LogTime};
use crate::cold::ColdRecord;
use crate::ledger::LedgerAccount;
use crate::orders::OrderEvent;
use crate::rails::call::{CallStep, Phase};
use crate::sps::events::SpEvent;
use crate::statistics::bookmarks::Bookmark;
use crate::statistics::totals::{DAY_TOTALS, DayTotals};
use crate::statistics::{self, StatisticsBatch};

/// One record of the journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalRecord {
    /// Log index and offset within the entry.
    pub position: RecordPosition,
    /// Log time of the entry.
    pub at: LogTime,
    /// The previous record of the same account; statements follow this chain backwards.
    pub previous: Option<RecordPosition>,
    /// The event recorded.
    pub body: JournalBody,
}

/// The event that a record describes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum JournalBody {
    /// One balanced set of ledger postings.
    Posted {
        /// The business reason of the posting.
        reason: PostingReason,
        /// Postings in fen: positive debits, negative credits; they sum to zero.
        postings: Vec<(LedgerAccount, Money)>,
        /// The entry for the subscriber's statement; `None` if no subscriber account is involved.
        statement: Option<StatementLine>,
    },
    /// An account changed without money moving.
    AccountChanged {
        /// The account changed.
        account: AccountId,
        /// The change.
        change: AccountChange,
    },
    /// An event in an order's life cycle.
    OrderMoved {
        /// The order.
        order: OrderId,
        /// The event.
        event: OrderEvent,
    },
    /// A call to an external system changed its phase.
    CallMoved {
        /// The call.
        call: CallId,
        /// The operation that the call requests.
        step: CallStep,
        /// Its phase after the change.
        phase: Phase,
    },
    /// An event in an SP's event stream.
    SpEventPublished {
        /// The SP.
        sp: SpId,
        /// The event's sequence number within the SP's stream, without gaps.
        number: u64,
        /// The event.
        event: SpEvent,
        /// The SP's reference of the order, for an event of an order or a dispute.
        reference: Option<Box<OrderReference>>,
    },
    /// The source of a top-up's funds, for settlement.
    TopUpFrom {
        /// The top-up.
        top_up: TopUpId,
        /// The agent or bank that accounting settles the money with.
        source: TopUpSource,
    },
    /// The date on which a rail's external system settles a call that it approved.
    CallSettles {
        /// The call.
        call: CallId,
        /// The peer's reference; may be empty.
        reference: String,
        /// The peer's settlement date.
        on: BusinessDay,
    },
    /// The agent who paid out the balance of a closed account and must be reimbursed.
    PaidOutBy {
        /// The account closed.
        account: AccountId,
        /// The agent's name.
        agent: String,
    },
    /// The initiator and the reason of a manual change, for audits and complaints.
    ChangeInitiated {
        /// The change.
        change: ManualChange,
        /// Name of the authenticated actor; empty for refunds and reversals.
        by: String,
        /// The stated reason; may be empty.
        reason: String,
    },
    /// An audit record.
    Audited {
        /// Its sequence number, starting at 1.
        number: u64,
        /// Canonical JSON, as it is hashed.
        record: String,
    },
    /// A signed checkpoint of the audit log.
    Checkpointed {
        /// Its sequence number, starting at 1.
        number: u64,
        /// The signed note and its keys.
        checkpoint: Box<audit::Checkpoint>,
    },
    /// A debit request signed by another province.
    DebitSigned(Box<audit::SignedDebit>),
    /// A charging record (话单).
    Charged(Box<Cdr>),
    /// A clearing entry with a counterparty (往来流水).
    Cleared(Box<ClearingEntry>),
    /// A day was cut (日切).
    DayCut(Box<DayCut>),
    /// A CDR file was closed.
    CdrFileClosed(Box<CdrFile>),
    /// An adjustment after it was proposed, posted, rejected or reversed, with its maker and checker.
    Adjusted(Box<Adjustment>),
    /// A settlement after a status change.
    SettledFor(Box<Settlement>),
    /// A day's certificate, as JWS.
    DayCertified(BusinessDay, String),
    /// Rows evicted from memory.
    Cold(Box<ColdRecord>),
    /// The ledger at a cut. The postings before this record belong to the day that has ended.
    DayBalances(Box<DayBalances>),
    /// The users responsible for the postings of a staff command. Follows them in the same log entry.
    PostedBy {
        /// The command's first posting.
        from: RecordPosition,
        /// The user or channel that issued the command.
        maker: String,
        /// The user who approved it; empty if it needed no approval.
        checker: String,
    },
    /// A debit or credit memo, with its number among those of its counterparty.
    MemoIssued(u64, Box<Memo>),
    /// A batch of business statistics.
    Counted(Box<StatisticsBatch>),
    /// The totals of a day that is being cut.
    DayTotalled(Box<DayTotals>),
    /// The rare records of one topic in this log entry.
    Bookmarked(Box<Bookmark>),
}

/// A manual change that is recorded with its initiator or reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ManualChange {
    /// An order was reversed.
    Reversal(OrderId),
    /// Part or all of an order was refunded.
    Refund(OrderId, RefundId),
    /// A product was approved or rejected.
    Review(ProductId),
    /// Money was deposited into or withdrawn from a prize pool.
    PoolFunded(SpId),
    /// The bank or customer service froze an account.
    Frozen(AccountId),
    /// The bank or customer service unfroze an account.
    Unfrozen(AccountId),
}

/// The external source of a top-up to a stored-value account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum TopUpSource {
    /// Cash paid to the agent with this name.
    Agent(String),
    /// A top-up pushed by a bank, with the bank's reference number.
    Bank(String),
}

impl JournalBody {
    /// Returns the stream id and the sequence number of a record that belongs to a stream. Sequence numbers start at 1
    /// and have no gaps, except in the streams of evicted rows and daily totals, and where a restore skips CDR and CDR file numbers.
    #[must_use]
    pub fn stream(&self) -> Option<(u64, u64)> {
        match self {
            Self::SpEventPublished { sp, number, .. } => Some((sp.bits(), *number)),
            // A single-record stream. Another province's payment id cannot collide with a local SP id.
            Self::DebitSigned(debit) => Some((debit.payment.bits(), 1)),
            Self::Audited { number, .. } => Some((audit::RECORDS, *number)),
            Self::Checkpointed { number, .. } => Some((audit::CHECKPOINTS, *number)),
            Self::Charged(cdr) => Some((accounting::CDRS, cdr.number)),
            Self::Cleared(line) => Some((line.counterparty.key().0, line.number)),
            Self::MemoIssued(number, memo) => Some((memo.counterparty.memo_stream(), *number)),
            Self::CdrFileClosed(file) => Some((accounting::CDR_FILES, file.number)),
            Self::DayCertified(day, _) => Some((accounting::certificate_stream(*day), 1)),
            Self::Counted(batch) => Some((statistics::BATCHES, batch.number)),
            Self::DayTotalled(totals) if totals.part.is_first() => Some((DAY_TOTALS, totals.day.0.into())),
            Self::Bookmarked(bookmark) => Some((bookmark.topic.stream(), bookmark.number)),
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
    /// The serving province posted a payment made in the home province.
    Clearing(OrderId),
    /// A purchase was reversed.
    Reversal(OrderId),
    /// Part or all of a purchase was refunded.
    Refund(OrderId, RefundId),
    /// A top-up was credited.
    TopUp(TopUpId),
    /// A balance was paid out when the account was closed.
    PayOut(AccountId),
    /// A transfer was sent or received.
    Transfer(TransferId),
    /// A transfer that could not be credited was returned.
    TransferReturned(TransferId),
    /// An external system completed or definitively declined an operation that was posted as pending.
    Settled(CallId),
    /// An award was debited from its pool or credited to the winner.
    Award(AwardId),
    /// Money was deposited into or withdrawn from a prize pool.
    PoolFunded(SpId),
    /// A manual journal entry was posted.
    JournalEntry(ApprovalId),
    /// A difference was posted to suspense, or its suspense amount changed.
    Parked(DifferenceId),
    /// An adjustment was posted.
    Adjustment(AdjustmentId),
    /// A settlement was approved, paid or returned.
    Settlement(SettlementId),
    /// The fee of the clearing entry with this id was charged or returned.
    Fee(AnyId),
    /// A channel's file has fees other than those accrued.
    FileFees(RunId),
    /// Revenue shares of an order moved between SPs.
    Share(OrderId),
    /// A day's net positions with other provinces were posted.
    Positions(BusinessDay),
    /// The cut of this day posted its month's output VAT. The posting belongs to that day, though its log time is later.
    OutputVat(BusinessDay),
    /// The cut of this day closed its year's income and expenses. The posting belongs to that day too.
    YearEnd(BusinessDay),
    /// A payer account was charged for the credit to a phone bill.
    BillCredit(CallId),
    /// A payer account's amount due was collected.
    Collection(CallId),
    /// A payer account was prepaid, or its prepaid money was returned.
    Prepayment(CallId),
    /// A payer account's bonus was granted or has lapsed.
    Bonus(PayerId),
    /// The import with this number brought a balance from the old system.
    OpeningBalance(u32),
}

/// One entry of a subscriber's statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatementLine {
    /// The subscriber's account.
    pub account: AccountId,
    /// Change of the balance in fen; negative for a debit.
    pub amount: Money,
    /// Available balance afterwards, in fen.
    pub balance: Money,
    /// The other subscriber's number, if the counterparty is a subscriber.
    pub counterparty: Option<Msisdn>,
    /// The SP, if one is involved.
    pub sp: Option<SpId>,
    /// The other province, if one is involved.
    pub province: Option<ProvinceId>,
}

/// A change of an account that moves no money.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountChange {
    /// Opened.
    Opened,
    /// Limits or password changed.
    Changed {
        /// Whether a new payment password was set.
        password: bool,
        /// Limits after the change, in fen: per payment, per day.
        limits: (Money, Money),
    },
    /// Frozen.
    Frozen {
        /// Log time at which the account is unfrozen automatically, if any.
        until: Option<LogTime>,
    },
    /// Unfrozen, on request or automatically.
    Unfrozen,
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
        /// The new real-name tier.
        tier: Tier,
        /// Name of the authenticated actor who recorded the identity check.
        checked_by: String,
    },
    /// The account became the subscriber's default account, other than by being opened.
    MadeDefault,
    /// The wallet has moved to the UPP.
    MovedToUpp,
}
