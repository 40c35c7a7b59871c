//! Fees (手续费) and revenue shares (分成) of SPs (accounting 5.1). An order is priced once, when it is delivered, in integers.

pub mod accrue;

use serde::{Deserialize, Serialize};

use crate::accounting::words::words;
use crate::base::ids::{OrderId, ProductId, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::products::Application;

/// Most SPs that share in one order.
pub const SHARES_MAX: usize = 8;
/// Most rules in one plan.
pub const RULES_MAX: usize = 1_000;
const MILLION: i128 = 1_000_000;

/// `amount` × `times` / `by`, half a fen and more rounded up: the one rounding rule. Nothing of it is negative.
///
/// # Panics
/// When `by` is zero, or the result is past 64 bits.
#[must_use]
pub fn part_of(amount: Money, times: i128, by: i128) -> Money {
    rounded(i128::from(amount.as_fen()) * times, by)
}

fn rounded(parts: i128, by: i128) -> Money {
    Money::fen(i64::try_from((2 * parts + by) / (2 * by)).expect("a part is no more than its whole"))
}

words! {
    /// What becomes of the fee of an order that is refunded.
    RefundFee {
        /// It is given back in proportion.
        Returned "returned",
        /// It stays ours.
        Kept "kept",
    }
}

/// A rate for the part of a month's sales up to an amount.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tier {
    /// In fen; `None` for the last tier, and for no other.
    pub upto: Option<Money>,
    /// In parts per million.
    pub ppm: u32,
}

/// The fee of a product, of an application, or of all.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeeRule {
    /// The one product that it is for.
    pub product: Option<ProductId>,
    /// The one application that it is for; not together with a product.
    pub application: Option<Application>,
    /// Rate in parts per million; zero with tiers.
    pub ppm: u32,
    /// Rates by what the SP has delivered in the calendar month, ascending.
    pub tiers: Vec<Tier>,
    /// Added for each order, in fen.
    pub fixed: Money,
    /// Least fee of an order, in fen.
    pub min: Money,
    /// Highest fee of an order, in fen.
    pub max: Option<Money>,
    /// `None`: as the plan says.
    pub refund_fee: Option<RefundFee>,
}

impl FeeRule {
    /// The fee of an order of `amount`, when `before` was delivered in the month already; never more than the amount.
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

    fn is_sound(&self) -> bool {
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
    }
}

/// What an SP pays, and with whom it shares, from a day on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeePlan {
    /// The seller.
    pub sp: SpId,
    /// First day that it counts for; tomorrow at the earliest when it is approved.
    pub valid_from: BusinessDay,
    /// For rules that do not say it.
    pub refund_fee: RefundFee,
    /// The most special one that fits is taken; without one there is no fee.
    pub rules: Vec<FeeRule>,
    /// Who has how much of what the fee leaves, in parts that sum to a million; empty when the seller has all.
    pub shares: Vec<(SpId, u32)>,
}

impl FeePlan {
    /// The rule for a product.
    #[must_use]
    pub fn rule_for(&self, product: ProductId, application: Application) -> Option<&FeeRule> {
        let covering = |wanted| self.rules.iter().find(|rule| (rule.product, rule.application) == wanted);
        covering((Some(product), None))
            .or_else(|| covering((None, Some(application))))
            .or_else(|| covering((None, None)))
    }

    /// The shares of `whole`, in the plan's order. Each is rounded down; the fen that remain go to the largest remainders,
    /// ties to the first named. They sum to `whole`.
    #[must_use]
    pub fn divide(&self, whole: Money) -> Vec<Money> {
        let exact: Vec<i64> = self.shares.iter().map(|(_, ppm)| whole.as_fen() * i64::from(*ppm)).collect();
        let mut parts: Vec<Money> = exact.iter().map(|part| Money::fen(part / 1_000_000)).collect();
        let left = (whole - parts.iter().copied().sum()).as_fen();
        let mut places: Vec<usize> = (0..parts.len()).collect();
        places.sort_by_key(|place| std::cmp::Reverse(exact[*place] % 1_000_000));
        for place in places.into_iter().take(left as usize) {
            parts[place] += Money::fen(1);
        }
        parts
    }

    /// False when its rules or shares contradict themselves.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        let scopes: std::collections::BTreeSet<_> =
            self.rules.iter().map(|rule| (rule.product, rule.application.map(Application::name))).collect();
        let sharers: std::collections::BTreeSet<_> = self.shares.iter().map(|(sp, _)| sp).collect();
        let whole: i128 = self.shares.iter().map(|(_, ppm)| i128::from(*ppm)).sum();
        self.rules.len() <= RULES_MAX
            && self.rules.iter().all(FeeRule::is_sound)
            && scopes.len() == self.rules.len()
            && sharers.len() == self.shares.len()
            && (self.shares.is_empty() || self.shares.len() <= SHARES_MAX && whole == MILLION)
    }
}

/// How an order was priced; kept as long as the order, and only when a plan was in force.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Priced {
    pub(crate) fee: Money,
    /// Place of the plan among its SP's.
    pub(crate) plan: u32,
    pub(crate) refund_fee: RefundFee,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct FeeRows {
    /// Every plan, in the order of their approval.
    pub(crate) plans: Table<SpId, Vec<FeePlan>, 16>,
    pub(crate) priced: Table<OrderId, Priced, 128>,
}
