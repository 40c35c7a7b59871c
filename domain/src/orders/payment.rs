//! Payments and their life cycle, kept in the payer's home province (source §5.3).

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, Msisdn, OrderId, PaymentId, ProvinceId, RefundId, ReversalId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::{BusinessDay, LogTime};

/// Minimum time for which a hold that was requested as such stays open, in ms.
pub(crate) const HOLD_MIN_MS: u64 = 2 * 3_600_000;

/// The status of a payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PaymentStatus {
    /// Held, not captured yet.
    Reserved,
    /// Captured.
    Captured,
    /// The hold was released. Final.
    Released,
    /// Declined: never debited, and never will be. Final.
    Declined(Refusal),
    /// Reversed, possibly before it arrived; it can never debit again. Final.
    Reversed,
    /// Partly refunded.
    PartlyRefunded,
    /// Fully refunded. Final.
    Refunded,
    /// Awaiting the response of the bank, ISMP or UPP.
    Pending,
    /// Captured; the reversal is in progress at the bank, ISMP or UPP.
    Reversing,
}

impl PaymentStatus {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Reserved => "reserved",
            Self::Captured => "captured",
            Self::Released => "released",
            Self::Declined(_) => "declined",
            Self::Reversed => "reversed",
            Self::PartlyRefunded => "partly_refunded",
            Self::Refunded => "refunded",
            Self::Pending => "pending",
            Self::Reversing => "reversing",
        }
    }
}

/// A payment, kept in the home province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payment {
    /// Payment id; issued by the serving province.
    pub id: PaymentId,
    /// The order being paid; `None` if the reversal arrived before the payment.
    pub order: Option<OrderId>,
    /// The payer's number; `None` if the reversal arrived before the payment.
    pub msisdn: Option<Msisdn>,
    /// The account debited; `None` if the payment was declined or reversed before an account was charged.
    pub account: Option<AccountId>,
    /// The serving province, which is owed the money.
    pub serving: ProvinceId,
    /// Amount in fen.
    pub amount: Money,
    /// Sum of its refunds, in fen.
    pub refunded: Money,
    /// The current status.
    pub status: PaymentStatus,
    /// Epoch of the number plan used for routing.
    pub epoch: u64,
    /// The business day whose limit the payment counts against.
    pub day: BusinessDay,
    /// Log time of the decision.
    pub at: LogTime,
    /// Index of the log entry that decided it.
    pub index: u64,
    /// The reversal that undid or pre-empted the payment.
    pub reversal: Option<ReversalId>,
    /// The id and amount of each refund, to detect duplicates.
    pub refunds: Vec<(RefundId, Money)>,
    /// The version of this province's policy at the decision.
    pub policy_version: u32,
    /// Whether a partial charge has reduced `amount` after the hold was captured.
    pub is_rest_returned: bool,
}

impl Payment {
    /// Returns the amount that can still be refunded, in fen; zero unless the payment was captured.
    #[must_use]
    pub fn refundable(&self) -> Money {
        match self.status {
            PaymentStatus::Captured | PaymentStatus::PartlyRefunded => self.amount - self.refunded,
            _ => Money::ZERO,
        }
    }
}
