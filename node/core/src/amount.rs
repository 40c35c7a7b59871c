//! Amounts that people type.

use mpss_domain::Money;
use mpss_values::{InvalidValue, Value, Yuan};

pub use mpss_formats::amount::{parse_yuan, yuan};

/// Parses an amount in yuan by the rules of the API.
///
/// # Errors
/// Returns the rule that `text` violates.
pub fn parse_amount(text: &str) -> Result<Money, InvalidValue> {
    Yuan::parse_input(text)
}

/// Returns `true` for `1,234.50`. A comma elsewhere could be a decimal separator.
#[must_use]
pub fn has_thousands(amount: &str) -> bool {
    let whole = amount.split('.').next().unwrap_or_default();
    let mut groups = whole.split(',');
    let first = groups.next().unwrap_or_default();
    (1..=3).contains(&first.len()) && whole.contains(',') && groups.all(|group| group.len() == 3)
}
