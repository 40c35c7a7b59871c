//! Amounts in responses: yuan with exactly two decimal places.

use mpss_formats::amount::parse_yuan;
pub use mpss_formats::amount::yuan;

/// Converts an amount in a response to fen. Returns `None` unless `text` has exactly two decimal places.
#[must_use]
pub fn fen(text: &str) -> Option<i128> {
    parse_yuan(text).filter(|fen| yuan(*fen) == text)
}

/// Like [`fen`], for tests.
///
/// # Panics
/// Panics if `text` is not an amount.
#[must_use]
pub fn expect_fen(text: &str) -> i64 {
    fen(text).and_then(|fen| fen.try_into().ok()).unwrap_or_else(|| panic!("{text:?} is not yuan with two places"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_amounts_with_two_decimal_places_are_parsed() {
        for (amount, text) in [(0, "0.00"), (5, "0.05"), (1_230, "12.30"), (-5, "-0.05"), (-1_230, "-12.30")] {
            assert_eq!((yuan(amount).as_str(), expect_fen(text)), (text, amount));
        }
        for text in ["", "1", "1.2", "1.234", ".50", "-.50", "1e3.00", "１.00", "1.+0"] {
            assert_eq!(fen(text), None, "{text}");
        }
    }
}
