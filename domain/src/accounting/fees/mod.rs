//! Fees (手续费) and revenue shares (分成) of SPs (accounting 5.1). The fee is computed once, on delivery, in integer
//! arithmetic.

pub mod accrue;
pub mod channel;

use serde::{Deserialize, Serialize};

use crate::base::ids::{OrderId, ProductId, SpId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::products::Application;

/// Maximum number of SPs that share the revenue of one order.
pub const SHARES_MAX: usize = 8;
/// Maximum number of rules in one plan.
pub const RULES_MAX: usize = 1_000;
const MILLION: i128 = 1_000_000;

/// Returns `amount` × `times` / `by`, rounded half up to the fen, as all fees are. No argument may be negative.
///
/// # Panics
/// Panics if `by` is zero or the result overflows 64 bits.
#[must_use]
pub fn part_of(amount: Money, times: i128, by: i128) -> Money {
    rounded(i128::from(amount.as_fen()) * times, by)
}

/// Returns the VAT that `fees` include at a rate of `ppm`, rounded half away from zero.
pub(crate) fn vat_in(fees: Money, ppm: u32) -> Money {
    let vat = part_of(fees.abs(), ppm.into(), (1_000_000 + ppm).into());
    if fees.is_negative() { -vat } else { vat }
}

fn rounded(parts: i128, by: i128) -> Money {
    Money::fen(i64::try_from((2 * parts + by) / (2 * by)).expect("a part does not exceed the whole"))
}

named_enum! {
    /// The treatment of the fee when an order is refunded.
    RefundFee {
        /// The fee is returned pro rata.
        Returned "returned",
        /// The platform keeps the fee.
        Kept "kept",
    }
}

/// A fee rate for the part of a month's sales up to a threshold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tier {
    /// The threshold, in fen; `None` for the last tier only.
    pub upto: Option<Money>,
    /// The rate, in parts per million.
    pub ppm: u32,
}

/// The fee rule for a product, an application, or all sales.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeeRule {
    /// The product that the rule is restricted to.
    pub product: Option<ProductId>,
    /// The application that the rule is restricted to; mutually exclusive with `product`.
    pub application: Option<Application>,
    /// Rate in parts per million; zero with tiers.
    pub ppm: u32,
    /// Rates by the SP's delivered volume in the calendar month, in ascending order.
    pub tiers: Vec<Tier>,
    /// Fixed fee per order, in fen.
    pub fixed: Money,
    /// Minimum fee per order, in fen.
    pub min: Money,
    /// Maximum fee per order, in fen.
    pub max: Option<Money>,
    /// The treatment of the fee on refund; `None` uses the plan's default.
    pub refund_fee: Option<RefundFee>,
}

impl FeeRule {
    /// Returns the fee for an order of `amount`, given the month's earlier volume `before`. It never exceeds `amount`.
    #[must_use]
    pub fn fee(&self, amount: Money, before: Money) -> Money {
        let mut parts = i128::from(amount.as_fen()) * i128::from(self.ppm);
        let (mut from, end) = (before, before + amount);
        for tier in &self.tiers {
            let upto = tier.upto.map_or(end, |upto| upto.clamp(from, end));
            parts += i128::from((upto - from).as_fen()) * i128::from(tier.ppm);
            from = upto;
        }
        (rounded(parts, MILLION) + self.fixed).max(self.min).min(self.max.unwrap_or(amount)).min(amount)
    }

    /// Returns `true` if the rates and amounts are consistent and within their limits.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        let bounded = |amount: Money| !amount.is_negative() && amount <= Money::REQUEST_MAX;
        let ascending = self.tiers.windows(2).all(|pair| {
            pair[0].upto.is_some_and(|upto| upto.is_positive() && pair[1].upto.is_none_or(|next| next > upto))
        });
        (self.product.is_none() || self.application.is_none())
            && self.tiers.iter().map(|tier| tier.ppm).chain([self.ppm]).all(|ppm| i128::from(ppm) <= MILLION)
            && self.tiers.last().is_none_or(|last| last.upto.is_none() && self.ppm == 0 && ascending)
            && bounded(self.fixed)
            && bounded(self.min)
            && self.max.is_none_or(|max| max >= self.min)
            && self.tiers.iter().filter_map(|tier| tier.upto).chain(self.max).all(Money::is_valid_limit)
    }
}

/// An SP's fees and revenue shares, effective from a given day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeePlan {
    /// The seller.
    pub sp: SpId,
    /// First effective day; must be later than the day of approval.
    pub valid_from: BusinessDay,
    /// The default for rules without their own `refund_fee`.
    pub refund_fee: RefundFee,
    /// The rules. The most specific match applies; without a match there is no fee.
    pub rules: Vec<FeeRule>,
    /// Each recipient's share of the revenue after fees, in ppm, summing to 1,000,000; empty if the seller keeps all.
    pub shares: Vec<(SpId, u32)>,
}

impl FeePlan {
    /// Returns the most specific rule for a product.
    #[must_use]
    pub fn rule_for(&self, product: ProductId, application: Application) -> Option<&FeeRule> {
        let covering = |selector| self.rules.iter().find(|rule| (rule.product, rule.application) == selector);
        covering((Some(product), None))
            .or_else(|| covering((None, Some(application))))
            .or_else(|| covering((None, None)))
    }

    /// Splits `whole` into shares, in plan order, by the largest remainder method. Ties go to the first recipient. The
    /// shares sum to `whole`.
    #[must_use]
    pub fn divide(&self, whole: Money) -> Vec<Money> {
        let exact: Vec<i64> = self.shares.iter().map(|(_, ppm)| whole.as_fen() * i64::from(*ppm)).collect();
        let mut parts: Vec<Money> = exact.iter().map(|part| Money::fen(part / 1_000_000)).collect();
        let left = (whole - parts.iter().copied().sum()).as_fen();
        let mut indexes: Vec<usize> = (0..parts.len()).collect();
        indexes.sort_by_key(|index| std::cmp::Reverse(exact[*index] % 1_000_000));
        for index in indexes.into_iter().take(left as usize) {
            parts[index] += Money::fen(1);
        }
        parts
    }

    /// Returns `true` if the rules and shares are consistent and within their limits.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        let scopes: std::collections::BTreeSet<_> =
            self.rules.iter().map(|rule| (rule.product, rule.application.map(Application::name))).collect();
        let sharers: std::collections::BTreeSet<_> = self.shares.iter().map(|(sp, _)| sp).collect();
        let whole: i128 = self.shares.iter().map(|(_, ppm)| i128::from(*ppm)).sum();
        self.rules.len() <= RULES_MAX
            && self.rules.iter().all(FeeRule::is_valid)
            && scopes.len() == self.rules.len()
            && sharers.len() == self.shares.len()
            && (self.shares.is_empty() || self.shares.len() <= SHARES_MAX && whole == MILLION)
    }
}

/// The fee terms applied to an order. Stored only if a plan or the standard fees applied, and retained as long as the
/// order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AppliedFee {
    pub(crate) fee: Money,
    /// Index of the plan among the SP's plans, or [`Self::STANDARD_PLAN`].
    pub(crate) plan: u32,
    pub(crate) refund_fee: RefundFee,
}

impl AppliedFee {
    /// Stands for the standard fees of the policy, which have no revenue shares.
    const STANDARD_PLAN: u32 = u32::MAX;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct FeeRows {
    /// All plans of each SP, in order of approval.
    pub(crate) plans: Table<SpId, Vec<FeePlan>, 16>,
    pub(crate) applied: Table<OrderId, AppliedFee, 128>,
}
