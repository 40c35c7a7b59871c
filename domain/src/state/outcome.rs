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

/// The result of a command. Kept with the request id so that the same request gets the same answer;
/// whoever renders it reads the named rows as they were at the reply's log position.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// Refused; nothing moved.
    Refused(Refusal),
    /// An order that was recorded and then declined.
    OrderDeclined(OrderId, Refusal),
    /// An account was opened, changed, closed, frozen or thawed: as it is now.
    Account(Box<AccountView>),
    /// A top-up was credited.
    ToppedUp {
        /// Top-up id.
        top_up: TopUpId,
        /// The account credited.
        account: AccountId,
        /// Amount in fen.
        amount: Money,
        /// Available balance after it, in fen.
        balance: Money,
    },
    /// An SP was admitted, suspended or resumed.
    Sp(SpId),
    /// A product moved on.
    Product(ProductId),
    /// An order was taken or moved on; see its row as of the reply's log position.
    Order(OrderId),
    /// A refund of an order was taken; it is final when the timeline says so.
    Refund(OrderId, RefundId),
    /// A payment was captured.
    Paid(AccountId),
    /// A payment is reversed: money went back, or will never be taken.
    Reversed,
    /// A payment was refunded.
    Refunded,
    /// A transfer was taken; see its row.
    Transfer(TransferId),
    /// A transfer from elsewhere was credited.
    Credited(AccountId),
    /// Done; there is no result to return.
    Done,
    /// A binding was asked for or moved on; see its row.
    Binding(BindingId),
    /// A payment is under way at the bank, ISMP or UPP; see its row.
    PaymentPending(AccountId),
    /// The bank, ISMP or UPP holds the money of a payment; it is captured once the order is delivered.
    Held(AccountId),
    /// An award was taken or moved on; see its row.
    Award(AwardId),
    /// A prize pool was funded, or money was taken out of it.
    Pool {
        /// The SP that owns the pool.
        sp: SpId,
        /// Balance of the pool after it, in fen.
        balance: Money,
    },
    /// A batch of cards was loaded: the result of each of its lines.
    CardsLoaded(Vec<CardResult>),
    /// The cards of an order may be shown to its buyer; see the order and its cards.
    CardsShown(OrderId),
    /// A ticket was checked, at that time.
    TicketChecked(TicketId, LogTime),
    /// A top-up by card was taken; see its row.
    TopUpTaken(TopUpId),
    /// An order of the UPP moved on, or was asked about again: as it is now.
    Upp(Box<crate::rails::upp::UppView>),
    /// A binding request moved on; see its row.
    BindingRequest(BindingRequestId),
    /// A payment code was issued.
    PaymentCode(Box<crate::fulfilment::payment_codes::CodeView>),
    /// The subscriber was asked to confirm the purchase.
    ConfirmationAsked(PaymentId),
    /// Result of a subscriber's reply to a purchase confirmation.
    ConfirmationReply(Box<crate::orders::confirmation::ConfirmationReply>),
    /// An inbound SMS was recorded.
    Heard {
        /// Number of the message: whatever is done because of it is done once under this number.
        number: u64,
        /// True for a repeated message.
        again: bool,
    },
    /// A product has a new delivery deadline, which needs no review.
    DeadlineChanged {
        /// The product changed.
        product: ProductId,
        /// True when it is on sale; else it is approved.
        on_sale: bool,
    },
    /// An SP's application moved on; see its row.
    SpApplication(SpApplicationId),
    /// Texts of an SP were accepted.
    TextsTaken(Box<crate::sms::TextsTaken>),
    /// The command waits for a second person; nothing has moved.
    ActWaits(crate::ActId),
    /// A counterparty's file was taken, now or before.
    FileTaken {
        /// Its run.
        run: RunId,
        /// Its version, from 1 on.
        version: u32,
        /// True when these bytes were taken before; the newest version stays in force.
        repeated: bool,
    },
    /// An adjustment was made or moved on; see its row.
    Adjustment(AdjustmentId),
    /// A settlement was drawn or moved on; see its row.
    Settlement(SettlementId),
    /// An instruction to the bank was made; see its row.
    PayoutFile(PayoutFileId),
    /// The CDR file of this number has ended, or has its receipt.
    CdrFile(u64),
    /// The command names rows that have left memory, and nothing has moved: it is proposed again behind a
    /// [`crate::cold::Recall`]. Of that one itself: a proof does not hold.
    NotInMemory,
}

/// An account as it was when a command had changed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountView {
    /// The account after the command.
    pub account: crate::accounts::Account,
    /// Amount paid out at its closing, in fen.
    pub paid_out: Money,
}

/// The answer to one command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// The result of the command.
    pub outcome: Outcome,
    /// Index of the log entry of its effect; of the first answer when this is a repetition.
    pub index: u64,
    /// True when the request id was known and this is the first answer again.
    pub replayed: bool,
}

/// The result of applying one log entry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Applied {
    /// One reply for each command, in order.
    pub replies: Vec<Reply>,
    /// Journal records of the entry, for the read side.
    pub journal: Vec<JournalRecord>,
    /// True when the outbox has new work.
    pub effects_added: bool,
    /// Set when the leader's digest differs from ours: this replica must stop.
    pub diverged: Option<Divergence>,
}

/// A replica that computed something else than its leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Divergence {
    /// Index of the log entry compared.
    pub index: u64,
    /// The leader's digest after that entry.
    pub leader: u128,
    /// Our digest after that entry.
    pub ours: u128,
}
