//! Orders of the unified payment platform (UPP, 统一支付平台). The UPP is an external platform that takes orders for
//! national products and has its own SPs deliver them; the payer's home province makes the payment
//! (source §6.3.4 and 6.5.4).
//!
//! ```text
//!  payment ─▶ paid or declined immediately            reversal ─▶ money returned; recorded even if order unknown
//!         └─▶ pending ─▶ decided ─▶ UPP notified      refund   ─▶ money returned in full or in part
//!                                                     confirmation ─▶ delivered: the hold is captured
//! ```
//!
//! | step | debit | credit |
//! |---|---|---|
//! | paid from stored value, or by a rail | the wallet, `rail_held`, `rail_clearing` | `due_to:upp` |
//! | reversed, refunded | `due_to:upp` | the wallet, `rail_held`, `rail_returning` |
//!
//! The UPP plays the role of a serving province, but uses its own order numbers, which serve as idempotency keys. Each
//! number maps to an ordinary payment, so rails, reversals and refunds work as for any purchase. A refusal that
//! concerns the payer is stored with the number; a refusal for a wrong home province or an invalid amount is not.

pub(crate) mod check;
pub(crate) mod commands;
pub(crate) mod notify;
pub(crate) mod queries;

use serde::{Deserialize, Serialize};

use crate::accounts::AccountKind;
use crate::accounts::password::PasswordCheck;
use crate::base::ids::{EffectId, Msisdn, OrderId, PaymentId, RefundId, UppNumber};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::orders::payment::PaymentStatus;

/// Command to pay for a UPP order ([`crate::Command::PayUpp`]).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayUpp {
    /// Order number; issued by the UPP, the same on every retry.
    pub number: UppNumber,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// The kind of account to debit; `None` for the default account.
    pub kind: Option<AccountKind>,
    /// Amount in fen.
    pub amount: Money,
    /// The product's title, for the SMS.
    pub title: String,
    /// Result of verifying the payment password in this province.
    pub password_check: PasswordCheck,
}

/// Content of a payment request, stored to detect an order number reused with different content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UppRequest {
    /// The kind of account to debit; `None` for the default account.
    pub kind: Option<AccountKind>,
    /// Amount in fen.
    pub amount: Money,
    /// The product's title.
    pub title: String,
}

/// Status of the notification that gives the UPP the result of a pending payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UppNotification {
    /// Not needed: the response contained the result.
    NotNeeded,
    /// Awaited: the payment is still pending.
    Awaited,
    /// Cancelled: the UPP has reversed the payment itself.
    Cancelled,
    /// Queued or delivered by this effect.
    Queued(EffectId),
}

/// Result of a payment that was pending.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UppResult {
    /// Captured, or held for the UPP.
    Paid,
    /// Declined, for this reason.
    Declined(Refusal),
    /// Reversed because the result stayed unknown; the order can never be paid.
    Reversed,
}

impl UppResult {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Paid => "paid",
            Self::Declined(_) => "declined",
            Self::Reversed => "reversed",
        }
    }
}

/// A UPP order, stored beside its payment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UppOrder {
    /// Order number; issued by the UPP.
    pub number: UppNumber,
    /// The order's payment. It also exists if a reversal came first, so that a late payment request is refused.
    pub payment: PaymentId,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// Content of the payment request; `None` when a reversal came first.
    pub request: Option<UppRequest>,
    /// Reversal number, issued by the UPP; `None` when it was not reversed.
    pub reversal: Option<UppNumber>,
    /// Refund numbers, issued by the UPP, and our refund ids, oldest first.
    pub refunds: Vec<(UppNumber, RefundId)>,
    /// Log time of the UPP's first delivery confirmation.
    pub confirmed_at: Option<LogTime>,
    /// Status of the result notification to the UPP.
    pub notification: UppNotification,
}

impl UppOrder {
    /// Creates an order with only its payment set.
    const fn new(number: UppNumber, payment: PaymentId, msisdn: Msisdn) -> Self {
        Self {
            number,
            payment,
            msisdn,
            request: None,
            reversal: None,
            refunds: Vec::new(),
            confirmed_at: None,
            notification: UppNotification::NotNeeded,
        }
    }

    /// Returns the order if it belongs to `msisdn`, and [`Refusal::UppOrderMismatch`] otherwise.
    fn of(&self, msisdn: Msisdn) -> Result<&Self, Refusal> {
        if self.msisdn == msisdn { Ok(self) } else { Err(Refusal::UppOrderMismatch) }
    }
}

/// A UPP order with its payment's status, as returned in responses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UppView {
    /// Order number; issued by the UPP.
    pub number: UppNumber,
    /// The order's payment.
    pub payment: PaymentId,
    /// The order id shown to the subscriber; `None` if a reversal came first.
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

/// Tables of UPP orders.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct UppOrders {
    pub(crate) rows: Table<UppNumber, UppOrder, 32>,
    /// The UPP's order number of each payment.
    pub(crate) numbers: Table<PaymentId, UppNumber, 64>,
    /// Amount owed to the UPP for the orders that are not in memory, in fen.
    pub(crate) absent: Money,
}
