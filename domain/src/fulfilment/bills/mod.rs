//! 缴费, bill payment: what an SP has billed is paid to the fen, once (product §3).
//!
//! ```text
//!  asked at the SP ─▶ taken: being paid ─▶ delivered: paid
//!                          ▲   │                 │ reversed, refunded
//!                          │   └ declined, ──────┤
//!                          │     reversed        ▼
//!                          └───────────── may be paid again
//! ```
//!
//! What a bill comes to is said by its SP and asked at the edge; here the amount is part of the request.
//! Two who pay the same bill race each other through the log: the first order has it until it comes to
//! nothing. The price of the product is the most that one bill may come to.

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

/// A bill as its SP says it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bill {
    /// Bill number; issued by the SP.
    pub number: BillNumber,
    /// Amount due, in fen.
    pub amount: Money,
    /// The customer who is billed; `None` when the SP does not say.
    pub customer: Option<BillCustomer>,
}

/// The bills that were paid here, or are being paid.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Bills {
    /// The bill of each order that is for one, for as long as the order is kept.
    pub(crate) of_order: Table<OrderId, Bill, 32>,
    /// The order that holds a bill: it is paying it, or has paid it.
    pub(crate) held: Table<(SpId, BillNumber), OrderId, 32>,
    /// Ceilings for bills, and what was used of them.
    pub(crate) allowances: Allowances,
}

/// Customers that one subscriber pays bills for without the password; of more, the one paid for longest ago is forgotten.
pub const CUSTOMERS_MAX: usize = 20;

/// A customer as the SP knows it: the first 16 bytes of a digest of the SP and its number of the customer,
/// made at the edge. It stays the same from bill to bill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct BillCustomer(u128);

impl BillCustomer {
    /// The lowest value, where a range scan begins.
    const FIRST: Self = Self(0);

    /// The customer with this digest.
    #[must_use]
    pub const fn new(digest: u128) -> Self {
        Self(digest)
    }

    /// The digest.
    #[must_use]
    pub const fn digest(self) -> u128 {
        self.0
    }
}

/// Ceilings for one payment and for one business day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillCeilings {
    /// Highest amount of one bill, in fen.
    pub per_payment: Money,
    /// Highest sum of a day's bills, in fen.
    pub daily: Money,
}

/// Policy for bills: ceilings that are data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillPolicy {
    /// Rises with each policy.
    pub version: u64,
    /// By account kind (communication, stored value, bank) and tier (anonymous, basic, full).
    pub ceilings: [[BillCeilings; 3]; 3],
    /// Ceilings without the password, for all accounts of a subscriber together.
    pub without_password: BillCeilings,
    /// How long a customer stays known after a payment with the password, in ms.
    pub known_for_ms: u64,
}

const fn yuan(per_payment: i64, daily: i64) -> BillCeilings {
    BillCeilings { per_payment: Money::yuan(per_payment), daily: Money::yuan(daily) }
}

impl Default for BillPolicy {
    /// Twice and more what purchases may come to; 200 yuan without the password, for 400 days.
    fn default() -> Self {
        Self {
            version: 0,
            ceilings: [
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
    /// The ceilings for an account.
    #[must_use]
    pub fn ceilings(&self, kind: AccountKind, tier: Tier) -> &BillCeilings {
        &self.ceilings[kind as usize][tier as usize]
    }

    /// Checks the policy itself. Ceilings are positive amounts that one request may name, the one per payment not
    /// above the one per day; nothing at all may go without the password.
    #[must_use]
    pub fn is_consistent(&self) -> bool {
        let nests = |ceilings: &BillCeilings| {
            ceilings.per_payment <= ceilings.daily
                && ceilings.per_payment <= Money::REQUEST_MAX
                && ceilings.daily <= AMOUNT_SUM_MAX
        };
        let positive = self.ceilings.iter().flatten().all(|ceilings| ceilings.per_payment.is_positive());
        positive
            && !self.without_password.per_payment.is_negative()
            && self.ceilings.iter().flatten().chain([&self.without_password]).all(nests)
    }
}

/// What a subscriber's bills have used of one business day.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BillUse {
    /// In all, in fen.
    pub all: Money,
    /// The part paid without the password, in fen.
    pub without_password: Money,
}

/// A bill's payment, beside its row.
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
    /// Version of the password that paid it.
    verifier_version: u32,
}

/// Rows of the ceilings for bills.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Allowances {
    policy: BillPolicy,
    /// Payments for bills, for as long as the payment is kept.
    pub(crate) payments: Table<PaymentId, BillPayment, 64>,
    /// What bills have used of the newest day on which there was one.
    used: Table<(Msisdn, AccountKind), (BusinessDay, BillUse), 64>,
    known: Table<(Msisdn, BillCustomer), KnownCustomer, 64>,
}

/// How the payer of a bill is known.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BillPayer {
    /// The customer who is billed; `None` when the SP does not say.
    pub(crate) customer: Option<BillCustomer>,
    /// Version of the password that approved it; `None` without the password.
    pub(crate) verifier_version: Option<u32>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_read_as_written() {
        for text in ["1", "E-2026-10-008650", "12345678901234567890123456789012"] {
            assert_eq!(text.parse::<BillNumber>().map(|number| number.to_string()), Ok(text.to_owned()));
        }
        for text in ["", "with space", "账单", "123456789012345678901234567890123"] {
            assert!(text.parse::<BillNumber>().is_err(), "{text}");
        }
    }
}
