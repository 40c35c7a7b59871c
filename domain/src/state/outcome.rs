//! Outcomes: the result of each command. A refusal is an outcome like any other.

use serde::{Deserialize, Serialize};

use crate::base::ids::{
    AccountId, AdjustmentId, AwardId, BindingId, BindingRequestId, OrderId, PaymentId, PayoutFileId, ProductId,
    RefundId, RunId, SettlementId, SpApplicationId, SpId, TopUpId, TransferId,
};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::fulfilment::pin_cards::card::CardResult;
use crate::fulfilment::tickets::TicketId;
use crate::state::journal::JournalRecord;

/// The result of a command. It is stored under the request id, so that a retry gets the same response. Rows that it
/// refers to are rendered as of the reply's log index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The command was refused; no money has moved.
    Refused(Refusal),
    /// An order that was recorded and then declined.
    OrderDeclined(OrderId, Refusal),
    /// An account was opened, changed, closed, frozen or unfrozen; holds its new state.
    Account(Box<AccountView>),
    /// A top-up was credited.
    ToppedUp {
        /// Top-up id.
        top_up: TopUpId,
        /// The account credited.
        account: AccountId,
        /// Amount in fen.
        amount: Money,
        /// Available balance afterwards, in fen.
        balance: Money,
    },
    /// An SP was admitted, suspended or resumed.
    Sp(SpId),
    /// A product was uploaded or changed its status.
    Product(ProductId),
    /// An order was created or changed; read it as of the reply's log index.
    Order(OrderId),
    /// A refund was accepted; the order's timeline shows when it is final.
    Refund(OrderId, RefundId),
    /// A payment was captured.
    Paid(AccountId),
    /// A payment was reversed: the money was returned or will never be debited.
    Reversed,
    /// A payment was refunded.
    Refunded,
    /// A transfer was accepted or changed its status.
    Transfer(TransferId),
    /// A transfer from another province was credited.
    Credited(AccountId),
    /// Done; there is no result to return.
    Done,
    /// A binding was created or changed its status.
    Binding(BindingId),
    /// A payment is in progress at the bank, ISMP or UPP.
    PaymentPending(AccountId),
    /// The amount of a payment is on hold; it is captured once the order is delivered.
    Held(AccountId),
    /// An award was accepted or changed its status.
    Award(AwardId),
    /// Money was deposited into or withdrawn from a prize pool.
    Pool {
        /// The SP that owns the pool.
        sp: SpId,
        /// Balance of the pool afterwards, in fen.
        balance: Money,
    },
    /// A batch of cards was loaded; holds the result for each card.
    CardsLoaded(Vec<CardResult>),
    /// The cards of this order may be revealed to its buyer.
    CardsRevealed(OrderId),
    /// A ticket was accepted at a gate at the given log time.
    TicketChecked(TicketId, LogTime),
    /// A top-up by card was accepted for processing.
    TopUpAccepted(TopUpId),
    /// A UPP order changed or was requested again; holds its current state.
    Upp(Box<crate::rails::upp::UppView>),
    /// A binding request was created or changed its status.
    BindingRequest(BindingRequestId),
    /// A payment code was issued.
    PaymentCode(Box<crate::fulfilment::payment_codes::CodeView>),
    /// A purchase confirmation was sent to the subscriber.
    ConfirmationRequested(PaymentId),
    /// Result of a subscriber's reply to a purchase confirmation.
    ConfirmationReply(Box<crate::orders::confirmation::ConfirmationReply>),
    /// An inbound SMS was recorded.
    InboundSms {
        /// Number of the message; the idempotency key of any command that the message triggers.
        number: u64,
        /// How the message repeats the one with that number; `None` if it is new.
        repetition: Option<crate::sms::arrival::Repetition>,
        /// The time in the command, which a redelivery under the same request id may contradict.
        received_at: Option<crate::sms::arrival::ReceivedAt>,
    },
    /// A product has a new delivery deadline, which needs no review.
    DeadlineChanged {
        /// The product changed.
        product: ProductId,
        /// Whether the product is on sale; otherwise it is only approved.
        on_sale: bool,
    },
    /// An SP application was created or changed its status.
    SpApplication(SpApplicationId),
    /// SMS submitted by an SP were accepted.
    SmsAccepted(Box<crate::sms::SmsAccepted>),
    /// The command awaits a checker's approval and has not been executed.
    ApprovalPending(crate::ApprovalId),
    /// A counterparty's file was imported, now or earlier.
    FileImported {
        /// The reconciliation run.
        run: RunId,
        /// The file's version, starting at 1.
        version: u32,
        /// Whether an identical file was imported before; the newest version then stays active.
        repeated: bool,
    },
    /// An adjustment was created or changed its status.
    Adjustment(AdjustmentId),
    /// A settlement was created or changed its status.
    Settlement(SettlementId),
    /// A payout instruction file for the bank was created.
    PayoutFile(PayoutFileId),
    /// The CDR file with this number was closed, or its receipt was recorded.
    CdrFile(u64),
    /// The command refers to evicted rows and was not executed; propose it again after a [`crate::cold::Recall`]. As
    /// the outcome of a `Recall`, it means that a proof is invalid.
    NotInMemory,
    /// The orders of an incident were refunded; holds the result for each order, in the order of the command.
    IncidentRefunded(Vec<crate::orders::IncidentResult>),
    /// A work order was opened or changed.
    WorkOrder(Box<crate::support::work_orders::WorkOrderReceipt>),
    /// A call that asks for an agent was routed.
    CallRouted(Box<crate::support::work_orders::CallRouting>),
    /// A dispute was opened or changed.
    Dispute(crate::DisputeId),
    /// A payer account was opened, changed or closed.
    Payer(crate::PayerId),
    /// A prepayment was accepted; holds its payer account and its number.
    Prepayment(crate::PayerId, u32),
    /// A corporate customer was created.
    Corporate(crate::CorporateId),
    /// The lines of a member file were applied; holds the refusal of each line, if any, in the order of the command.
    MembersSet(Vec<Option<Refusal>>),
    /// Another province's payment has the right password, and awaits the code that was sent to the subscriber.
    StepUpRequested(PaymentId),
    /// A backtest was started; holds its number.
    Backtest(u32),
    /// A till or a sign was registered or blocked.
    Terminal(crate::base::ids::TerminalId),
    /// The caller's credential is no longer valid. The command had no effect, and this outcome is never stored.
    CredentialEnded,
    /// An open order by SMS or voice was given up for this reason.
    PhoneOrderRefused(Refusal),
}

/// An account as of the command that changed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountView {
    /// The account after the command.
    pub account: crate::accounts::Account,
    /// Amount paid out when the account was closed, in fen.
    pub paid_out: Money,
    /// The per-payment and daily limit that applied after the command, in fen; see [`crate::State::limits_of`].
    pub limits: (Money, Money),
    /// The withdrawal from the account that this log entry has started, if any.
    pub withdrawal: Option<crate::accounts::withdrawal::WithdrawalSummary>,
}

/// The reply to one command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// The result of the command.
    pub outcome: Outcome,
    /// Index of the log entry that executed the command; for a replayed reply, that of the original execution.
    pub index: u64,
    /// Whether this is the stored reply to an earlier request with the same id.
    pub replayed: bool,
}

/// The result of applying one log entry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ApplyResult {
    /// One reply for each command, in order.
    pub replies: Vec<Reply>,
    /// The entry's journal records, for the journal store.
    pub journal: Vec<JournalRecord>,
    /// Whether the entry added effects to the outbox.
    pub effects_added: bool,
    /// Set when the leader's digest differs from ours: this replica must stop.
    pub diverged: Option<Divergence>,
}

/// A mismatch between this replica's digest and the leader's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Divergence {
    /// Index of the log entry compared.
    pub index: u64,
    /// The leader's digest after that entry.
    pub leader: u128,
    /// Our digest after that entry.
    pub ours: u128,
}
