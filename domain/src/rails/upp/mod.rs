//! 统一支付平台, UPP: a platform beside the federation that takes orders for national goods and has its own SPs
//! deliver them; the payer's home province pays (product §5, 6.3.4 and 6.5.4).
//!
//! ```text
//!  payment ─▶ decided at once: paid, or declined          reversal ─▶ money back, or: never seen, remembered
//!         └─▶ pending ─▶ decided ─▶ notice to the UPP     refund   ─▶ part or all of it back
//!                                                         confirmation ─▶ delivered: what is held is taken
//! ```
//!
//! | step | debit | credit |
//! |---|---|---|
//! | paid from stored value, or by a rail | the wallet, `rail_held`, `rail_clearing` | `due_to:upp` |
//! | reversed, refunded | `due_to:upp` | the wallet, `rail_held`, `rail_returning` |
//!
//! The UPP is a serving party like another province, but it has no identities of ours: an order is known
//! by the UPP's own number, and whatever is asked again under it is answered as before. What is kept under
//! a number is a payment like any other, so its rails, its reversal and its refunds are those of every
//! purchase. A refusal that concerns the payer is kept with the number; one that says the number plan
//! leads elsewhere, or that an amount is none, tried nothing and is not.

pub(crate) mod ask;
pub(crate) mod check;
pub(crate) mod notify;
pub(crate) mod queries;

use serde::{Deserialize, Serialize};

use crate::accounts::AccountKind;
use crate::accounts::password::PasswordVerdict;
use crate::base::ids::{EffectId, Msisdn, OrderId, PaymentId, RefundId, UppNumber};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::orders::payment::PaymentStatus;

/// Payment for an order of the UPP. See [`crate::Verb::PayUpp`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayUpp {
    /// Order number; issued by the UPP, the same on every retry.
    pub number: UppNumber,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// The kind of account to debit.
    pub kind: AccountKind,
    /// Amount in fen.
    pub amount: Money,
    /// The product's title, for the text message.
    pub title: String,
    /// Result of checking the password, reached here.
    pub verdict: PasswordVerdict,
}

/// Content of the payment request under an order number, to recognise a repeated one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UppAsked {
    /// The kind of account to debit.
    pub kind: AccountKind,
    /// Amount in fen.
    pub amount: Money,
    /// The product's title.
    pub title: String,
}

/// Whether the UPP still has to be told the result of a payment that was pending.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UppWait {
    /// No: the result was in the answer.
    Never,
    /// Yes: the payment is still pending.
    Open,
    /// No: the UPP has reversed the payment itself.
    CalledOff,
    /// This effect tells it, or has told it.
    Told(EffectId),
}

/// Result of a payment that was pending.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UppEnd {
    /// Captured, or held for the UPP.
    Paid,
    /// Declined, for this reason.
    Declined(Refusal),
    /// Reversed: the result stayed unknown past the bound, and it can never be paid any more.
    Reversed,
}

impl UppEnd {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Paid => "paid",
            Self::Declined(_) => "declined",
            Self::Reversed => "reversed",
        }
    }
}

/// An order of the UPP, beside its payment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UppOrder {
    /// Order number; issued by the UPP.
    pub number: UppNumber,
    /// Its payment; also when a reversal came first, so that the late one is refused.
    pub payment: PaymentId,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// Content of the payment request; `None` when a reversal came first.
    pub asked: Option<UppAsked>,
    /// Reversal number, issued by the UPP; `None` when it was not reversed.
    pub reversal: Option<UppNumber>,
    /// Refund numbers, issued by the UPP, and our refund ids, oldest first.
    pub refunds: Vec<(UppNumber, RefundId)>,
    /// Log time of the UPP's first delivery confirmation.
    pub confirmed_at: Option<LogTime>,
    /// Whether the UPP still has to be told the payment's result.
    pub wait: UppWait,
}

impl UppOrder {
    /// An order of which nothing is known but its payment.
    const fn new(number: UppNumber, payment: PaymentId, msisdn: Msisdn) -> Self {
        Self {
            number,
            payment,
            msisdn,
            asked: None,
            reversal: None,
            refunds: Vec::new(),
            confirmed_at: None,
            wait: UppWait::Never,
        }
    }

    /// The order, when it is this subscriber's.
    fn of(&self, msisdn: Msisdn) -> Result<&Self, Refusal> {
        if self.msisdn == msisdn { Ok(self) } else { Err(Refusal::UppOrderMismatch) }
    }
}

/// An order of the UPP as it is answered for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UppView {
    /// Order number; issued by the UPP.
    pub number: UppNumber,
    /// Its payment.
    pub payment: PaymentId,
    /// The number the subscriber knows it by; `None` when a reversal came first.
    pub order: Option<OrderId>,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// Amount in fen; zero when a reversal came first.
    pub amount: Money,
    /// Sum of its refunds, in fen.
    pub refunded: Money,
    /// Status of its payment.
    pub status: PaymentStatus,
    /// Reversal number, issued by the UPP; `None` when it was not reversed.
    pub reversal: Option<UppNumber>,
    /// Log time of the UPP's first delivery confirmation.
    pub confirmed_at: Option<LogTime>,
}

/// The orders of the UPP.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct UppOrders {
    pub(crate) rows: Table<UppNumber, UppOrder, 32>,
    /// The UPP's order number of each payment.
    pub(crate) numbers: Table<PaymentId, UppNumber, 64>,
    /// Sum owed to the UPP by rows that are forgotten, in fen.
    pub(crate) forgotten: Money,
}
