//! Admission of SPs by application (source §7.1: SPs are reviewed like products, with documents, a risk grade and
//! a settlement account).
//!
//! ```text
//!  submitted, with documents ─▶ in review ─┬─ another user assigns a risk grade ─▶ admitted: the SP is created
//!                                          └─ another user gives a reason ───────▶ rejected
//! ```
//!
//! The SP does not exist until it is admitted, so it cannot upload or sell products. [`crate::Command::AdmitSp`] admits an
//! SP directly, without documents or a grade. [`AdmissionPolicy`] sets the price limit of each grade.

pub(crate) mod check;
pub mod documents;
pub(crate) mod first_sale;
pub(crate) mod grade;
pub(crate) mod queries;
pub mod review;

use serde::{Deserialize, Serialize};

use crate::base::credit_code::CreditCode;
use crate::base::encrypted::EncryptedBankAccount;
use crate::base::ids::{OrderId, SpApplicationId, SpId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Maximum number of documents in one application.
pub const DOCUMENTS_MAX: usize = 20;

named_enum! {
    /// Kind of document.
    DocumentKind {
        /// Business licence (营业执照), or the registration certificate of a government body or an institution.
        BusinessLicence "business_licence",
        /// Licence for value-added telecom services (增值电信业务经营许可证).
        TelecomLicence "telecom_licence",
        /// Tax registration (税务登记证).
        TaxRegistration "tax_registration",
        /// Permit for a corporate bank account (开户许可证).
        AccountPermit "account_permit",
        /// Identity document of the legal representative (法定代表人身份证明).
        RepresentativeIdentity "representative_identity",
        /// Trade permit (行业许可), such as for lotteries or tickets.
        TradePermit "trade_permit",
        /// Cooperation agreement (合作协议).
        Agreement "agreement",
    }
}

/// A document of an SP or a corporate customer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    /// Kind of document; an SP has at most one of each.
    pub kind: DocumentKind,
    /// Document number, assigned by the issuing authority.
    pub number: String,
    /// Name of the file.
    pub file: String,
    /// SHA-256 of the file; `None` when it was not given. An SP's file is the blob with this digest; that of a
    /// corporate customer is kept elsewhere.
    pub sha256: Option<[u8; 32]>,
    /// Last day on which it is valid, in China time.
    pub valid_until: BusinessDay,
}

/// Contact person at an SP.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    /// The person's name.
    pub name: String,
    /// The person's telephone number.
    pub phone: String,
}

impl std::fmt::Debug for Contact {
    /// Omits the personal data, because debug output may be logged.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Contact")
    }
}

/// Bank account of an SP, another payee or a corporate customer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettlementAccount {
    /// Name of the bank.
    pub bank: String,
    /// Last four digits of the account number.
    pub last_four: String,
    /// Account number, encrypted for the holder's name.
    pub number: EncryptedBankAccount,
}

/// The business of an applicant (compliance 4.1). The policy can require all fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BusinessProfile {
    /// Unified social credit code (统一社会信用代码).
    pub credit_code: Option<CreditCode>,
    /// The trade (所属行业).
    pub trade: Option<String>,
    /// Expected sales per month, in fen.
    pub expected_monthly_sales: Option<Money>,
    /// The submitter's assessment of the risks. The SP does not see it.
    pub risk_assessment: Option<String>,
}

named_enum! {
    /// Risk grade of an SP, assigned by its reviewer. It limits the SP's prices.
    RiskGrade {
        /// Low risk.
        A "a",
        /// Normal risk.
        B "b",
        /// High risk.
        C "c",
    }
}

/// Life cycle of an SP's application.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdmissionStatus {
    /// Awaiting review by a user other than the submitter.
    InReview,
    /// Rejected by the reviewer. Final.
    Rejected {
        /// The reviewer's reason.
        reason: String,
        /// The reviewer.
        by: String,
        /// Log time of the rejection.
        at: LogTime,
    },
    /// Admitted: the SP exists. Final.
    Admitted {
        /// Id of the new SP.
        sp: SpId,
        /// Risk grade given by the reviewer; [`crate::State::grade_of`] returns the current one.
        grade: RiskGrade,
        /// The reviewer.
        by: String,
        /// Log time of the admission.
        at: LogTime,
    },
}

impl AdmissionStatus {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::InReview => "in_review",
            Self::Rejected { .. } => "rejected",
            Self::Admitted { .. } => "admitted",
        }
    }
}

/// Application for the admission of an SP.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpApplication {
    /// Application id; issued by the province that received it.
    pub id: SpApplicationId,
    /// The SP's name.
    pub name: String,
    /// The SP's webhook URL (HTTP).
    pub webhook_url: String,
    /// Contact person at the SP.
    pub contact: Contact,
    /// Its documents, in the order of their kinds.
    pub documents: Vec<Document>,
    /// The documents that renewals have replaced, oldest first. They remain evidence of earlier reviews.
    pub replaced_documents: Vec<Document>,
    /// Bank account for its settlement.
    pub account: SettlementAccount,
    /// The applicant's business.
    pub profile: BusinessProfile,
    /// Current status.
    pub status: AdmissionStatus,
    /// The staff user who submitted the application, and who cannot review it.
    pub by: String,
    /// Log time of the application.
    pub at: LogTime,
}

/// Configurable price limits by risk grade.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdmissionPolicy {
    /// Policy version; each new policy must have a higher one. 0 is the built-in default.
    pub version: u64,
    /// Maximum unit price for grades A to C, in fen; `None` means unlimited.
    pub price_max: [Option<Money>; 3],
}

/// Tables of SP applications, and the admission policy.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Admissions {
    pub(crate) rows: Table<SpApplicationId, SpApplication, 16>,
    /// The application of each SP.
    pub(crate) of_sp: Table<SpId, SpApplicationId, 64>,
    /// The first delivered order of each SP that has an application. The order may have been pruned.
    first_sales: Table<SpId, OrderId, 64>,
    /// The credit codes of the applications that are not rejected.
    credit_codes: Table<CreditCode, (), 64>,
    pub(crate) policy: AdmissionPolicy,
}
