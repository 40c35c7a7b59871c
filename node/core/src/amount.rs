//! Parsing and formatting of amounts in yuan.

use mpss_domain::Money;
use mpss_values::{InvalidValue, Value, Yuan};

pub use mpss_formats::amount::{parse_yuan, plain_yuan, yuan};

/// Parses an amount in yuan by the rules of the API. [`plain_yuan`] prepares what a person has written.
///
/// # Errors
/// Returns the rule that `text` violates.
pub fn parse_amount(text: &str) -> Result<Money, InvalidValue> {
    Yuan::parse_input(text)
}
