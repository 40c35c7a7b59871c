//! The split of a phone bill between a company and its member.
//!
//! The company pays the least of three amounts: what its rule covers, what the expiring credit leaves of the bill, and
//! what its payer account grants. Expiring credit therefore pays the member's part first. Each reduction is taken from
//! the last items.

use crate::base::billed_number::BilledNumber;
use crate::base::money::Money;
use crate::corporate::bills::PhoneBill;
use crate::corporate::coverages::{CoverageRule, FeeItem, ItemAmounts};

/// Returns the company's part of each item, in fen, before the payer account's limits.
///
/// `uncoverable` is the part of the value-added fee that the member must pay under every rule.
///
/// # Examples
///
/// ```
/// use mpss_domain::Money;
/// use mpss_domain::corporate::{bills::PhoneBill, coverages::CoverageRule, split::covered_by_rule};
///
/// let bill = PhoneBill {
///     number: "18900000001".parse().unwrap(),
///     period: "2026-10".parse().unwrap(),
///     fees: [5_900, 1_240, 0, 2_100, 0, 600].map(Money::fen),
///     expiring_credit: Money::fen(2_000),
/// };
/// assert_eq!(covered_by_rule(&CoverageRule::Full, &bill, Money::ZERO), [5_900, 1_240, 0, 700, 0, 0].map(Money::fen));
/// ```
#[must_use]
pub fn covered_by_rule(rule: &CoverageRule, bill: &PhoneBill, uncoverable: Money) -> ItemAmounts {
    let mut fees = bill.fees;
    let value_added = &mut fees[FeeItem::ValueAdded as usize];
    *value_added = (*value_added - uncoverable).max(Money::ZERO);
    let covered = match rule {
        CoverageRule::Full => fees,
        CoverageRule::Fixed(amount) => limited_to(fees, *amount),
        CoverageRule::ByItem(items) => {
            let mut covered = [Money::ZERO; 6];
            for item in items {
                let fee = fees[item.item as usize];
                covered[item.item as usize] = item.cap.map_or(fee, |cap| cap.min(fee));
            }
            covered
        }
    };
    limited_to(covered, bill.payable())
}

/// Returns the part of `wanted` that a payer account pays if it can pay at most `most`. A corporate product is covered
/// wholly or not at all (必须全额代付).
pub(crate) fn granted(number: BilledNumber, wanted: Money, most: Money) -> Money {
    match number {
        BilledNumber::Product(_) if most < wanted => Money::ZERO,
        _ => wanted.min(most),
    }
}

/// Returns `amounts` reduced to a sum of at most `limit` fen, which must not be negative. Earlier items are kept first.
#[must_use]
pub fn limited_to(mut amounts: ItemAmounts, mut limit: Money) -> ItemAmounts {
    for amount in &mut amounts {
        *amount = (*amount).min(limit);
        limit -= *amount;
    }
    amounts
}
