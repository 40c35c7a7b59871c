//! Bill payment (缴费): pays an SP's bill exactly and at most once (source §4.4).
//!
//! ```text
//!  queried at the SP ─▶ ordered: being paid ─▶ delivered: paid
//!                            ▲   │                 │ reversed, refunded
//!                            │   └ declined, ──────┤
//!                            │     reversed        ▼
//!                            └───────────── may be paid again
//! ```
//!
//! The amount is queried from the SP before the command is proposed, and is part of the command. Log order decides
//! between concurrent payers: the first order holds the bill until it is declined, reversed or fully refunded. The
//! product's price is the maximum amount of one bill.

pub(crate) mod allowance;
pub(crate) mod check;
pub(crate) mod count;
pub(crate) mod queries;

use serde::{Deserialize, Serialize};

use crate::accounts::policy::AMOUNT_SUM_MAX;
use crate::accounts::{AccountKind, Tier};
use crate::base::ids::{BillNumber, Msisdn, OrderId, PaymentId, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// A bill as reported by its SP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bill {
    /// Bill number; issued by the SP.
    pub number: BillNumber,
    /// Amount due, in fen.
    pub amount: Money,
    /// The billed customer; `None` if the SP reports none.
    pub customer: Option<BillCustomer>,
}

/// Tables of the bills that are paid or being paid in this province.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Bills {
    /// The bill of each retained bill-payment order.
    pub(crate) of_order: Table<OrderId, Bill, 32>,
    /// The order that is paying or has paid each bill.
    pub(crate) held: Table<(SpId, BillNumber), OrderId, 32>,
    /// Limits for bills, and their usage.
    pub(crate) allowances: Allowances,
}

/// Maximum number of known customers per subscriber, whose bills need no password. The least recently paid is evicted.
pub const CUSTOMERS_MAX: usize = 20;

/// Identifier of a billed customer (缴费户号): the first 16 bytes of a digest of the SP and its customer number,
/// computed before proposal. It is the same on all of the customer's bills.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct BillCustomer(u128);

impl BillCustomer {
    /// The lowest value, where a range scan begins.
    const FIRST: Self = Self(0);

    /// Creates the identifier from a digest.
    #[must_use]
    pub const fn new(digest: u128) -> Self {
        Self(digest)
    }

    /// Returns the digest.
    #[must_use]
    pub const fn digest(self) -> u128 {
        self.0
    }
}

/// Per-payment and daily limits for bills.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillLimits {
    /// Maximum amount of one bill, in fen.
    pub per_payment: Money,
    /// Maximum total of one business day's bills, in fen.
    pub daily: Money,
}

/// Configurable limits for bill payment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillPolicy {
    /// Policy version; each new policy must have a higher one.
    pub version: u64,
    /// Limits by account kind (communication, stored value, bank) and tier (anonymous, basic, full).
    pub limits: [[BillLimits; 3]; 3],
    /// Limits for payments without the password, across all accounts of a subscriber.
    pub without_password: BillLimits,
    /// How long a customer stays known after a payment with the password, in ms.
    pub known_for_ms: u64,
}

const fn yuan(per_payment: i64, daily: i64) -> BillLimits {
    BillLimits { per_payment: Money::yuan(per_payment), daily: Money::yuan(daily) }
}

impl Default for BillPolicy {
    /// Returns limits at least twice those for purchases, with up to 200 yuan per bill without the password for 400
    /// days.
    fn default() -> Self {
        Self {
            version: 0,
            limits: [
                [yuan(200, 400), yuan(500, 1_000), yuan(1_000, 2_000)],
                [yuan(500, 2_000), yuan(3_000, 10_000), yuan(10_000, 40_000)],
                [yuan(2_000, 5_000), yuan(10_000, 50_000), yuan(100_000, 400_000)],
            ],
            without_password: yuan(200, 500),
            known_for_ms: 400 * 86_400_000,
        }
    }
}

impl BillPolicy {
    /// Returns the limits for an account kind and tier.
    #[must_use]
    pub fn limits(&self, kind: AccountKind, tier: Tier) -> &BillLimits {
        &self.limits[kind as usize][tier as usize]
    }

    /// Returns `true` if all limits are positive and in range, and no per-payment limit exceeds its daily limit. The
    /// limits without the password may be zero.
    #[must_use]
    pub fn is_consistent(&self) -> bool {
        let nests = |limits: &BillLimits| {
            limits.per_payment <= limits.daily
                && limits.per_payment <= Money::REQUEST_MAX
                && limits.daily <= AMOUNT_SUM_MAX
        };
        let positive = self.limits.iter().flatten().all(|limits| limits.per_payment.is_positive());
        positive
            && !self.without_password.per_payment.is_negative()
            && self.limits.iter().flatten().chain([&self.without_password]).all(nests)
    }
}

/// A subscriber's bill usage on one business day.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillUsage {
    /// Total paid, in fen.
    pub all: Money,
    /// The part paid without the password, in fen.
    pub without_password: Money,
}

/// Bill-specific data of a payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BillPayment {
    kind: AccountKind,
    without_password: bool,
}

/// A customer whose bills a subscriber pays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownCustomer {
    /// Log time of the last bill paid with the password.
    paid_at: LogTime,
    /// Version of the password used for that bill.
    verifier_version: u32,
}

/// The bill policy and usage tables.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Allowances {
    policy: BillPolicy,
    /// All retained payments for bills.
    pub(crate) payments: Table<PaymentId, BillPayment, 64>,
    /// Bill usage on the most recent day with a bill, by subscriber and account kind.
    used: Table<(Msisdn, AccountKind), (BusinessDay, BillUsage), 64>,
    known: Table<(Msisdn, BillCustomer), KnownCustomer, 64>,
}

/// The customer and authentication of a bill payment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BillPayer {
    /// The billed customer; `None` if the SP reports none.
    pub(crate) customer: Option<BillCustomer>,
    /// Version of the password that approved the payment; `None` if no password was given.
    pub(crate) verifier_version: Option<u32>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bill_numbers_round_trip_and_reject_invalid_input() {
        for text in ["1", "E-2026-10-008650", "12345678901234567890123456789012"] {
            assert_eq!(text.parse::<BillNumber>().map(|number| number.to_string()), Ok(text.to_owned()));
        }
        for text in ["", "with space", "账单", "123456789012345678901234567890123"] {
            assert!(text.parse::<BillNumber>().is_err(), "{text}");
        }
    }
}
