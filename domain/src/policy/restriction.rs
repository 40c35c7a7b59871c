//! The test whether a new value may restrict a province's sales. A key that is not listed here is assumed to.

use std::cmp::Ordering;

use crate::base::policy_value::PolicyValue;

/// The beginnings of the keys that no purchase depends on.
const UNRELATED: [&str; 8] = [
    "accounts.closing_refund_max",
    "awards.",
    "disclosures.operator.",
    "disclosures.reporting.",
    "merchants.proposed_terms.",
    "persons.untraced_withdrawal_max",
    "risk.",
    "service.",
];

/// The endings of the keys that are upper limits.
const LIMITS: [&str; 7] = ["per_payment", "daily", "balance", "_above", "_total", "_yearly", "exempt_up_to"];

pub(super) fn may_restrict(key: &str, old: &PolicyValue, new: &PolicyValue) -> bool {
    match compare(new, old) {
        _ if UNRELATED.iter().any(|start| key.starts_with(start)) => false,
        Some(Ordering::Equal) => false,
        Some(Ordering::Greater) => !LIMITS.iter().any(|end| key.ends_with(end)),
        Some(Ordering::Less) => key.rsplit('.').next() != Some("enabled"),
        None => true,
    }
}

/// Compares two flags, numbers or amounts. Any other two values are equal or have no order.
pub(super) fn compare(one: &PolicyValue, other: &PolicyValue) -> Option<Ordering> {
    // A valid amount has exactly two decimals.
    let number = |value: &PolicyValue| value.plain().replace('.', "").parse::<i64>().ok();
    match (one, other) {
        _ if one == other => Some(Ordering::Equal),
        (PolicyValue::Flag(one), PolicyValue::Flag(other)) => Some(one.cmp(other)),
        _ => Some(number(one)?.cmp(&number(other)?)),
    }
}
