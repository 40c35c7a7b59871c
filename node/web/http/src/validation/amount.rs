//! Validation of amounts in requests.

use mpss_domain::Money;

use crate::Problem;

/// Parses an amount in yuan. The error names `field`.
pub fn amount(field: &'static str, text: &str) -> Result<Money, Problem> {
    super::field::parse_as::<mpss_values::Yuan>(field, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimal_yuan_amounts_are_parsed() {
        for (text, fen) in [
            ("0.00", 0),
            ("0", 0),
            ("0.01", 1),
            ("0.1", 10),
            ("12", 1_200),
            ("12.3", 1_230),
            ("12.30", 1_230),
            ("10000000.00", 1_000_000_000),
        ] {
            assert_eq!(amount("amount", text).map(Money::as_fen).ok(), Some(fen), "{text}");
        }
    }

    #[test]
    fn invalid_amount_error_names_the_field() {
        for text in [
            "",
            " ",
            "12.345",
            "12.340",
            "0.001",
            "-1.00",
            "+1.00",
            "-0.00",
            "1e3",
            "1E3",
            "12,30",
            "1_000.00",
            "1 000.00",
            " 12.30",
            "12.30 ",
            ".50",
            "12.",
            ".",
            "..",
            "1.2.3",
            "012.30",
            "00",
            "0x10",
            "NaN",
            "Infinity",
            "١٢.٣٠",
            "１２.３０",
            "¥12.30",
            "12.30元",
            "10000000.01",
            "99999999999",
            "92233720368547758.08",
            "340282366920938463463374607431768211456.00",
            "12.30\u{0}",
        ] {
            let problem = amount("daily_limit", text).expect_err(text);
            assert_eq!((problem.code(), problem.field_name()), ("invalid_amount", Some("daily_limit")), "{text}");
        }
    }
}
