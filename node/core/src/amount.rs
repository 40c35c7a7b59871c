//! Parsing and formatting of amounts: decimal strings in yuan on the wire, integer fen internally, never floats.

use std::fmt;

use mpss_domain::Money;
pub use mpss_formats::amount::{parse_yuan, yuan};
use serde::{Serialize, Serializer};

/// An error parsing an amount, with a message for the caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidAmount(pub &'static str);

/// Parses an amount in yuan such as `12.30`, `12.3` or `12`. Rejects signs, exponents, separators, a third decimal
/// place and values above [`Money::REQUEST_MAX`]. Zero is accepted; the domain decides whether it is valid.
///
/// # Errors
/// [`InvalidAmount`] names the rule that `text` violates.
pub fn parse_amount(text: &str) -> Result<Money, InvalidAmount> {
    let (yuan, decimals) = text.split_once('.').map_or((text, None), |(yuan, decimals)| (yuan, Some(decimals)));
    let digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if !digits(yuan) || decimals.is_some_and(|decimals| !digits(decimals)) || (yuan.len() > 1 && yuan.starts_with('0'))
    {
        return Err(InvalidAmount(
            "an amount must be a decimal string in yuan such as \"12.30\", without sign, exponent or separators",
        ));
    }
    if decimals.is_some_and(|decimals| decimals.len() > 2) {
        return Err(InvalidAmount("an amount must have at most two decimal places"));
    }
    let money = parse_yuan(text).and_then(|fen| i64::try_from(fen).ok()).map(Money::fen);
    money
        .filter(|money| *money <= Money::REQUEST_MAX)
        .ok_or(InvalidAmount("the amount exceeds the maximum for one request"))
}

/// Returns `true` for `1,234.50`. A comma elsewhere could be a decimal separator.
#[must_use]
pub fn has_thousands(amount: &str) -> bool {
    let whole = amount.split('.').next().unwrap_or_default();
    let mut groups = whole.split(',');
    let first = groups.next().unwrap_or_default();
    (1..=3).contains(&first.len()) && whole.contains(',') && groups.all(|group| group.len() == 3)
}

/// An amount in wire format: yuan with two decimal places.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Yuan(pub Money);

impl Serialize for Yuan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl fmt::Display for Yuan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

/// A ledger total in wire format. May exceed 64 bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct YuanSum(pub i128);

impl Serialize for YuanSum {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl fmt::Display for YuanSum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&yuan(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_beyond_64_bits_are_formatted_exactly() {
        assert_eq!(YuanSum(i128::from(i64::MAX) * 100 + 7).to_string(), "9223372036854775807.07");
        assert_eq!(YuanSum(-5).to_string(), "-0.05");
        assert_eq!(serde_json::to_string(&Yuan(Money::fen(1_230))).expect("a string"), "\"12.30\"");
    }
}
