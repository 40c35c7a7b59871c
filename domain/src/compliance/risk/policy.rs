//! The thresholds of the suspicious patterns, and the deadlines of risk cases.

use serde::{Deserialize, Serialize};

use crate::base::money::Money;
use crate::base::policy_problem::{PolicyProblem, Relation};
use crate::base::policy_section::policy_section;

const HOUR_MS: u64 = 3_600_000;
/// Maximum length of a pattern's window, in ms.
pub(super) const WINDOW_MS_MAX: u64 = 48 * HOUR_MS;

policy_section! {
    /// Suspicious patterns (可疑交易) and risk cases.
    pub struct RiskPolicy {
        /// Whether the journal is searched for the patterns. Transactions from before the activation open no case.
        enabled: bool = false,
        /// The time that a transaction waits for its reversal before it is examined, in ms.
        settle_ms: u64 = 600_000 => 0..=HOUR_MS,
        /// The number of days in which a case must be decided.
        deadline_days: u8 = 5 => 1..=30,
        /// The maximum number of days for which a subject can be ignored.
        ignore_days_max: u8 = 90 => 0..=90,
        /// The number of days for which a decided case is kept.
        retention_days: u16 = 1_830 => 400..=7_320,
        /// The number of open cases at which the search pauses. It continues when cases have been decided.
        open_cases_max: u32 = 10_000 => 1..=50_000,
        /// Structuring (化整为零): several debits to one payee, each just within a limit.
        structuring: StructuringPolicy = StructuringPolicy::default(),
        /// Pass-through (快进快出): money from several payers that leaves the wallet at once.
        pass_through: PassThroughPolicy = PassThroughPolicy::default(),
        /// Many to one (分散转入): transfers from many payers to one wallet.
        many_to_one: ManyToOnePolicy = ManyToOnePolicy::default(),
        /// A merchant with many refunds.
        merchant_refunds: MerchantRefundsPolicy = MerchantRefundsPolicy::default(),
        /// A merchant whose sales of one day are far above its average.
        merchant_spike: MerchantSpikePolicy = MerchantSpikePolicy::default(),
        /// Fake trade (虚假交易): many equal orders at one merchant by very few buyers.
        fake_trade: FakeTradePolicy = FakeTradePolicy::default(),
    }
}

impl RiskPolicy {
    /// Returns the relations between fields that do not hold.
    #[must_use]
    pub fn problems(&self) -> Vec<PolicyProblem> {
        let (spike, fake) = (&self.merchant_spike, &self.fake_trade);
        PolicyProblem::failed([
            (
                spike.history_days <= spike.average_days,
                "merchant_spike.history_days",
                Relation::NotAbove("average_days"),
            ),
            (fake.buyers < fake.orders, "fake_trade.buyers", Relation::Below("orders")),
        ])
    }
}

policy_section! {
    /// The thresholds of structuring.
    pub struct StructuringPolicy {
        /// Whether this pattern is searched for.
        enabled: bool = true,
        /// The minimum number of debits.
        debits: u16 = 3 => 2..=100,
        /// The length of the window, in ms.
        window_ms: u64 = HOUR_MS => 60_000..=WINDOW_MS_MAX,
        /// The percentage of the step-up limit or the tier's per-payment limit from which a debit counts.
        percent: u8 = 80 => 1..=100,
    }
}

policy_section! {
    /// The thresholds of pass-through.
    pub struct PassThroughPolicy {
        /// Whether this pattern is searched for.
        enabled: bool = true,
        /// The minimum amount received by transfers.
        amount: Money = Money::yuan(5_000),
        /// The minimum number of payers.
        payers: u16 = 3 => 1..=100,
        /// The length of the window of the incoming transfers, in ms.
        window_ms: u64 = 24 * HOUR_MS => 60_000..=WINDOW_MS_MAX,
        /// The minimum percentage that is sent, spent or paid out.
        out_percent: u8 = 90 => 1..=100,
        /// The time after the last incoming transfer by which it has left, in ms.
        out_ms: u64 = 2 * HOUR_MS => 60_000..=WINDOW_MS_MAX,
    }
}

policy_section! {
    /// The thresholds of many to one.
    pub struct ManyToOnePolicy {
        /// Whether this pattern is searched for.
        enabled: bool = true,
        /// The minimum number of payers.
        payers: u16 = 20 => 2..=500,
        /// The length of the window, in ms.
        window_ms: u64 = 24 * HOUR_MS => 60_000..=WINDOW_MS_MAX,
    }
}

policy_section! {
    /// The thresholds of a merchant's refunds.
    pub struct MerchantRefundsPolicy {
        /// Whether this pattern is searched for.
        enabled: bool = true,
        /// The minimum number of refunds.
        refunds: u32 = 20 => 1..=1_000_000,
        /// The number of business days that count, including the current one.
        days: u8 = 7 => 1..=31,
        /// The minimum number of refunds, as a percentage of the orders of those days.
        percent: u8 = 20 => 1..=100,
    }
}

policy_section! {
    /// The thresholds of a spike in a merchant's sales.
    pub struct MerchantSpikePolicy {
        /// Whether this pattern is searched for.
        enabled: bool = true,
        /// The minimum sales of the day.
        amount: Money = Money::yuan(10_000),
        /// The minimum sales of the day, as a multiple of the average.
        factor: u8 = 5 => 2..=100,
        /// The number of earlier days in the average. Days before the merchant's admission are left out.
        average_days: u8 = 30 => 1..=60,
        /// The number of days after its admission from which a merchant has an average.
        history_days: u8 = 7 => 1..=60,
    }
}

policy_section! {
    /// The thresholds of fake trade.
    pub struct FakeTradePolicy {
        /// Whether this pattern is searched for.
        enabled: bool = true,
        /// The minimum number of orders of one amount. They must be among the latest twice as many of that amount, so
        /// that the regular buyers of a popular product do not count.
        orders: u16 = 10 => 2..=100,
        /// The maximum number of buyers who have placed them.
        buyers: u16 = 2 => 1..=20,
        /// The length of the window, in ms.
        window_ms: u64 = 24 * HOUR_MS => 60_000..=WINDOW_MS_MAX,
    }
}

/// The parts of the policy that a search for patterns depends on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Thresholds {
    /// The thresholds of the patterns.
    pub policy: RiskPolicy,
    /// The amount above which a payment needs an SMS code, in fen; `None` without step-up authentication.
    pub step_up_limit: Option<Money>,
}
