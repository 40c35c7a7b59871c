//! The operator's details, the standard fees and the thresholds of the regulator's report.

use crate::accounting::fees::{FeeRule, RefundFee};
use crate::base::money::Money;
use crate::base::policy_problem::{PolicyProblem, Relation};
use crate::base::policy_section::policy_section;
use crate::products::Application;

policy_section! {
    /// Disclosures, agreements and the regulator's report.
    pub struct DisclosurePolicy {
        /// The minimum number of full days between the publication of a service agreement and its first day.
        agreement_notice_days: u16 = 30 => 30..=365,
        /// The operator's details. They are public, and an empty one is not shown.
        operator: OperatorDetails = OperatorDetails::default(),
        /// The public fee schedule. It applies to every merchant without a fee plan.
        fees: StandardFees = StandardFees::default(),
        /// The thresholds of large amounts (大额交易) in the regulator's report.
        reporting: ReportingPolicy = ReportingPolicy::default(),
    }
}

policy_section! {
    /// The public details of the company that operates the platform.
    pub struct OperatorDetails {
        /// The registered name.
        name: String = String::new() => 0..=100,
        /// The name in English.
        name_en: String = String::new() => 0..=200,
        /// The number of the payment licence (支付业务许可证).
        licence: String = String::new() => 0..=64,
        /// The registered address.
        address: String = String::new() => 0..=200,
        /// The address in English.
        address_en: String = String::new() => 0..=400,
        /// The telephone number for service and complaints.
        hotline: String = "10000".to_owned() => 0..=32,
        /// The email address or telephone number for questions about personal data.
        privacy_contact: String = String::new() => 0..=200,
        /// The supervising authority and its telephone number.
        regulator: String = String::new() => 0..=200,
    }
}

policy_section! {
    /// The fees of a merchant that has no fee plan.
    pub struct StandardFees {
        /// Whether these fees are charged. Otherwise a merchant without a fee plan pays none.
        enabled: bool = false,
        /// Whether a refund returns its part of the fee.
        returned_on_refund: bool = true,
        /// The fee for bill payments.
        bill_payment: StandardFee = StandardFee::default(),
        /// The fee for lottery bets.
        lottery: StandardFee = StandardFee::default(),
        /// The fee for card sales.
        card_sale: StandardFee = StandardFee::default(),
        /// The fee for shopping.
        shopping: StandardFee = StandardFee::default(),
        /// The fee for pay-per-use.
        pay_per_use: StandardFee = StandardFee::default(),
        /// The fee for tickets.
        ticketing: StandardFee = StandardFee::default(),
    }
}

policy_section! {
    /// The standard fee for each delivered order of one application.
    pub struct StandardFee {
        /// The rate, in parts per million.
        ppm: u32 = 0 => 0..=1_000_000,
        /// The fixed fee, which is added.
        fixed: Money = Money::ZERO => Money::ZERO..=Money::REQUEST_MAX,
        /// The minimum fee.
        min: Money = Money::ZERO => Money::ZERO..=Money::REQUEST_MAX,
        /// The maximum fee.
        max: Option<Money> = None => Money::ZERO..=Money::REQUEST_MAX,
    }
}

policy_section! {
    /// The thresholds of large amounts. A month's report uses those at its end.
    pub struct ReportingPolicy {
        /// The cash that one customer pays in, or receives, in one day, from which the day is reported.
        cash_daily: Money = Money::yuan(50_000) => Money::yuan(1_000)..=Money::yuan(100_000_000),
        /// The transfers that one customer sends, or receives, in one day, from which the day is reported.
        transfers_daily: Money = Money::yuan(500_000) => Money::yuan(1_000)..=Money::yuan(100_000_000),
    }
}

impl DisclosurePolicy {
    /// Returns the fields that contradict other fields.
    #[must_use]
    pub fn problems(&self) -> Vec<PolicyProblem> {
        let fees = &self.fees;
        let all = [
            (&fees.bill_payment, "fees.bill_payment.max"),
            (&fees.lottery, "fees.lottery.max"),
            (&fees.card_sale, "fees.card_sale.max"),
            (&fees.shopping, "fees.shopping.max"),
            (&fees.pay_per_use, "fees.pay_per_use.max"),
            (&fees.ticketing, "fees.ticketing.max"),
        ];
        PolicyProblem::failed(
            all.map(|(fee, key)| (fee.max.is_none_or(|max| max >= fee.min), key, Relation::NotBelow("min"))),
        )
    }
}

impl StandardFees {
    /// Returns the rule by which orders of `application` are charged, or `None` if the standard fees are disabled.
    #[must_use]
    pub fn rule(&self, application: Application) -> Option<FeeRule> {
        let &StandardFee { ppm, fixed, min, max } = match application {
            Application::BillPayment => &self.bill_payment,
            Application::Lottery => &self.lottery,
            Application::CardSale => &self.card_sale,
            Application::Shopping => &self.shopping,
            Application::PayPerUse => &self.pay_per_use,
            Application::Ticketing => &self.ticketing,
        };
        self.enabled.then(|| FeeRule { application: Some(application), ppm, fixed, min, max, ..FeeRule::default() })
    }

    /// Returns the treatment of the fee on a refund.
    #[must_use]
    pub const fn refund_fee(&self) -> RefundFee {
        if self.returned_on_refund { RefundFee::Returned } else { RefundFee::Kept }
    }
}
