//! The supervision of merchants after their admission (compliance 4): licences, periodic reviews, risk grades and the
//! limits that follow from them.
//!
//! ```text
//!  valid ─ notices ─▶ expired: no new products ─ grace period ─▶ suspended
//!    ▲                   │                                          │
//!    └───────────────────┴──── renewal, with a checker ─────────────┘
//! ```
//!
//! All rules run where the SP was admitted, which is also where all its orders are placed. Prohibited words never
//! change a decision, so they are matched outside the state machine.

pub(crate) mod check;
pub(crate) mod grade;
pub(crate) mod history;
pub mod licence;
pub(crate) mod limits;
pub(crate) mod reviews;

use serde::{Deserialize, Serialize};

use crate::base::ids::{OrderId, SpId, WorkOrderId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::policy_problem::{PolicyProblem, Relation};
use crate::base::policy_section::policy_section;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::sps::admission::{DocumentKind, RiskGrade};

/// Maximum number of entries in an SP's history. Older entries remain in the audit log if staff made them.
pub const HISTORY_MAX: usize = 100;

const PROHIBITED_WORDS: [&str; 12] =
    ["枪支", "弹药", "管制刀具", "毒品", "冰毒", "假币", "赌博", "六合彩", "代开发票", "套现", "洗钱", "窃听器"];

policy_section! {
    /// The supervision of merchants (商户).
    pub struct MerchantPolicy {
        /// Whether an application must state the unified social credit code, the trade, the expected sales and a risk
        /// assessment. If so, no merchant is added without an application.
        profile_required: bool = false,
        /// Words that flag a product's title for its reviewer (违禁品). Width, case and separators are ignored. A flag
        /// never rejects a product.
        prohibited_words: Vec<String> = PROHIBITED_WORDS.map(str::to_owned).to_vec() => 1..=64,
        /// The expiry of licences.
        licences: LicencePolicy = LicencePolicy::default(),
        /// Periodic reviews.
        reviews: MerchantReviewPolicy = MerchantReviewPolicy::default(),
        /// Limits on sales, by risk grade.
        limits: SalesLimitPolicy = SalesLimitPolicy::default(),
        /// The settlement terms that a risk grade proposes. Only a merchant's agreement makes them binding.
        proposed_terms: ProposedTermsPolicy = ProposedTermsPolicy::default(),
    }
}

policy_section! {
    /// The expiry of merchants' licences.
    pub struct LicencePolicy {
        /// Whether an expired licence blocks new products and suspends the merchant.
        enabled: bool = false,
        /// Whether a telecom licence and a trade permit count like the business licence.
        includes_permits: bool = true,
        /// The days before the expiry on which the merchant is notified.
        notice_days: Vec<u16> = vec![30, 7] => 1..=366,
        /// The days from the expiry to the suspension. They count from the day on which the rule was enabled, if that
        /// is later.
        grace_days: u16 = 15 => 0..=366,
    }
}

policy_section! {
    /// Periodic reviews of merchants.
    pub struct MerchantReviewPolicy {
        /// Whether reviews become due. The review of a merchant without a grade is due at once.
        enabled: bool = false,
        /// The days between two reviews, for the risk grades A, B and C.
        interval_days: [u16; 3] = [365, 180, 90] => 1..=3_650,
    }
}

policy_section! {
    /// Limits on a merchant's sales.
    pub struct SalesLimitPolicy {
        /// Whether each order is checked against `daily_max` and `admission.price_max`.
        enabled: bool = false,
        /// The maximum sales per day, for the risk grades A, B and C.
        daily_max: [Option<Money>; 3] = [None, Some(Money::yuan(200_000)), Some(Money::yuan(20_000))],
    }
}

policy_section! {
    /// The settlement terms that each risk grade proposes.
    pub struct ProposedTermsPolicy {
        /// The part of net sales that is kept as a reserve, in parts per million, for the risk grades A, B and C.
        reserve_ppm: [u32; 3] = [0, 50_000, 100_000] => 0..=1_000_000,
        /// The days after which a reserve is released, for the risk grades A, B and C.
        reserve_days: [u16; 3] = [30, 30, 90] => 0..=3_650,
        /// The working days from the end of a settlement period to its payout, for the risk grades A, B and C.
        delay_days: [u16; 3] = [1, 3, 7] => 0..=366,
    }
}

impl MerchantPolicy {
    /// Returns the keys that contradict other keys.
    #[must_use]
    pub fn problems(&self) -> Vec<PolicyProblem> {
        let [a, b, c] = self.limits.daily_max.map(|max| max.unwrap_or(Money::fen(i64::MAX)));
        let [rare, normal, often] = self.reviews.interval_days;
        let has_letters = self.prohibited_words.iter().all(|word| word.chars().any(char::is_alphanumeric));
        PolicyProblem::failed([
            (
                has_letters,
                "prohibited_words",
                Relation::Other("每个词须至少包含一个文字或数字", "must have a letter or a digit in every word"),
            ),
            (
                rare >= normal && normal >= often,
                "reviews.interval_days",
                Relation::Other("风险较高的等级，间隔不能更长", "must not be longer for a riskier grade"),
            ),
            (
                a >= b && b >= c,
                "limits.daily_max",
                Relation::Other("风险较高的等级，限额不能更高", "must not give a riskier grade a higher limit"),
            ),
        ])
    }
}

/// The tables of the supervision of merchants.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct MerchantRows {
    /// An SP has a row from the first event of its supervision on.
    by_sp: Table<SpId, Supervision, 16>,
    /// The sales of each SP on the day of its latest order. Empty unless the limits are enabled.
    sales: Table<SpId, DaySales, 64>,
    /// The day on which the rule for licences was enabled; `None` while it is disabled.
    licences_enforced_since: Option<BusinessDay>,
    scan: Option<LicenceScan>,
}

impl MerchantRows {
    /// Returns an SP's risk grade if it has changed since the admission.
    pub(crate) fn changed_grade(&self, sp: SpId) -> Option<RiskGrade> {
        self.by_sp.get(&sp)?.grade
    }
}

/// The next page of the daily check of all licences.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct LicenceScan {
    due: LogTime,
    /// The first SP of the page and the day of the first page; `None` for the first page.
    resume: Option<(SpId, BusinessDay)>,
}

/// The supervision of one SP.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Supervision {
    /// The risk grade, if it has changed since the admission.
    grade: Option<RiskGrade>,
    /// The day of the latest review or change of the grade by staff.
    reviewed_on: Option<BusinessDay>,
    /// The last valid day of the licence in the latest notice, and the notice's days before the expiry.
    notified: Option<(BusinessDay, u16)>,
    /// Whether an expired licence is the only reason for the SP's suspension.
    is_suspended_for_licence: bool,
    /// The latest entries, oldest first.
    history: Vec<SupervisionEntry>,
}

/// The sales of an SP on one day.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct DaySales {
    day: BusinessDay,
    /// The first order that is counted. All later orders of the SP are counted too.
    first: OrderId,
    /// The sum of the orders that are not declined, expired or reversed, in fen.
    total: Money,
    /// The part of `total` that awaits confirmation, in fen.
    unconfirmed: Money,
}

named_enum! {
    /// An event in the supervision of an SP.
    SupervisionEvent {
        /// A periodic review that has left the grade unchanged.
        Reviewed "reviewed",
        /// A change of the grade by staff.
        Graded "graded",
        /// A confirmed risk case, which lowers the grade unless it is the lowest.
        CaseConfirmed "case_confirmed",
        /// The suspension for an expired licence.
        Suspended "suspended",
        /// The end of that suspension.
        Resumed "resumed",
    }
}

/// An entry in the history of an SP's supervision. Only staff see it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SupervisionEntry {
    /// Log time of the event.
    pub at: LogTime,
    /// The event.
    pub event: SupervisionEvent,
    /// The SP's grade after the event.
    pub grade: Option<RiskGrade>,
    /// The staff user and their finding or reason; `None` if a rule has caused the event.
    pub note: Option<(String, String)>,
    /// The confirmed risk case.
    pub case: Option<WorkOrderId>,
}

/// A notice to an SP about its supervision, sent as an event and as an SMS to its contact.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MerchantNotice {
    /// A licence expires soon, after this day.
    LicenceExpiring(DocumentKind, BusinessDay),
    /// A licence has expired, and the SP will be suspended on this day.
    LicenceExpired(DocumentKind, BusinessDay),
    /// The SP was suspended because this licence has expired.
    Suspended(DocumentKind),
    /// That suspension has ended.
    Resumed,
    /// The SP has this risk grade now.
    GradeChanged(RiskGrade),
}

impl MerchantNotice {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::LicenceExpiring(..) => "licence_expiring",
            Self::LicenceExpired(..) => "licence_expired",
            Self::Suspended(_) => "licence_suspended",
            Self::Resumed => "licence_resumed",
            Self::GradeChanged(_) => "grade_changed",
        }
    }
}
