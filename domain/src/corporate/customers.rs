//! Corporate customers (集团客户) and their direct-debit mandates (托收协议).
//!
//! ```text
//!  approved by a checker ─▶ in_review ─┬─ the bank confirms the mandate ─▶ active ⇄ suspended ─▶ closed
//!                                      └─ the bank declines it or never answers ─▶ rejected
//! ```

use serde::{Deserialize, Serialize};

use crate::base::bank_name::BankName;
use crate::base::credit_code::CreditCode;
use crate::base::ids::{CallId, CorporateId, Msisdn, RailName};
use crate::base::named_enum::named_enum;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::sps::admission::{Document, SettlementAccount};

/// Time after the replacement of a mandate during which no prepaid money is returned, in ms. The contact is told of the
/// replacement, and has this long to object.
pub const RETURN_DELAY_MS: u64 = 7 * 86_400_000;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct CustomerRows {
    /// Customers are never removed, because ledger accounts and the audit log name them.
    pub(crate) rows: Table<CorporateId, Customer, 32>,
    /// The customers that are neither rejected nor closed, and those whose mandate is still being ended.
    pub(crate) by_credit_code: Table<CreditCode, CorporateId, 32>,
}

named_enum! {
    /// Kind of organization.
    CustomerKind {
        /// A government body (政府机关).
        Government "government",
        /// An enterprise (企业).
        Enterprise "enterprise",
        /// A public institution (事业单位).
        Institution "institution",
    }
}

named_enum! {
    /// Life cycle of a corporate customer.
    CustomerStatus {
        /// Approved by a checker, and awaiting the bank's confirmation of its mandate.
        InReview "in_review",
        /// Admitted, with a confirmed mandate.
        Active "active",
        /// No bill is covered and no member is added. Collections continue.
        Suspended "suspended",
        /// Closed. Final.
        Closed "closed",
        /// The bank declined the mandate or never answered. Final.
        Rejected "rejected",
    }
}

named_enum! {
    /// Life cycle of a mandate.
    MandateStatus {
        /// Not confirmed by the bank yet.
        Pending "pending",
        /// Confirmed: the account may be debited.
        Confirmed "confirmed",
        /// Declined by the bank.
        Declined "declined",
        /// No longer used; the bank has not acknowledged its end yet.
        Ending "ending",
        /// Ended.
        Ended "ended",
    }
}

/// The terms of a mandate that the bank is asked to confirm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MandateTerms {
    /// The bank account. Its number is encrypted for the customer's name.
    pub account: SettlementAccount,
    /// The bank that receives the calls; `None` for the first bank.
    pub bank_name: Option<BankName>,
    /// The number of the signed agreement.
    pub reference: String,
}

/// A direct-debit mandate for a corporate bank account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mandate {
    /// The bank account. Its number is encrypted for the customer's name.
    pub account: SettlementAccount,
    /// The bank that receives the calls; `None` for the first bank.
    pub bank_name: Option<BankName>,
    /// The number of the signed agreement.
    pub reference: String,
    /// Current status.
    pub status: MandateStatus,
}

impl Mandate {
    pub(crate) fn pending(terms: &MandateTerms) -> Self {
        let MandateTerms { account, bank_name, reference } = terms.clone();
        Self { account, bank_name, reference, status: MandateStatus::Pending }
    }

    /// Returns the rail that carries the mandate's calls.
    #[must_use]
    pub fn rail(&self) -> RailName {
        self.bank_name.map_or(RailName::BankRealTime, RailName::NamedBankRealTime)
    }
}

/// A corporate customer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Customer {
    /// Customer id.
    pub id: CorporateId,
    /// Registered name, which is also the holder of the bank account.
    pub name: String,
    /// Kind of organization.
    pub kind: CustomerKind,
    /// Unified social credit code.
    pub credit_code: CreditCode,
    /// The mobile number that receives the customer's SMS.
    pub contact: Msisdn,
    /// Its documents, in the order of their kinds.
    pub documents: Vec<Document>,
    /// Current status.
    pub status: CustomerStatus,
    /// The mandate that bank calls use.
    pub mandate: Mandate,
    /// During a replacement, the confirmed mandate, which becomes `mandate` when the open call has ended.
    pub standby: Option<Mandate>,
    /// The reason why the bank did not confirm the latest mandate, if it did not.
    pub mandate_refusal: Option<Refusal>,
    /// Log time at which the bank last confirmed a replacement of the mandate.
    pub mandate_replaced_at: Option<LogTime>,
    /// The calls of the latest admission, replacement or closure.
    pub(crate) calls: Vec<CallId>,
}

impl Customer {
    /// Returns `true` if a debit may start: the mandate is confirmed, and is not being replaced or ended.
    #[must_use]
    pub fn can_debit(&self) -> bool {
        self.mandate.status == MandateStatus::Confirmed
    }

    /// Returns the log time before which no prepaid money is returned, if the mandate was ever replaced.
    #[must_use]
    pub fn returns_held_until(&self) -> Option<LogTime> {
        self.mandate_replaced_at.map(|at| at.plus_ms(RETURN_DELAY_MS))
    }

    /// Returns `true` if prepaid money may be returned to the bank account at `now`.
    #[must_use]
    pub fn can_return_money(&self, now: LogTime) -> bool {
        self.can_debit() && self.returns_held_until().is_none_or(|until| until <= now)
    }

    /// Returns the confirmed mandate, or the last one if none is confirmed.
    #[must_use]
    pub fn current_mandate(&self) -> &Mandate {
        self.standby.as_ref().unwrap_or(&self.mandate)
    }

    /// Returns the mandate, followed by the standby mandate if there is one.
    pub fn mandates(&self) -> impl Iterator<Item = &Mandate> {
        std::iter::once(&self.mandate).chain(&self.standby)
    }
}
