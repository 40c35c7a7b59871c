//! Generation and parsing of one-time payment codes (付费).
//!
//! ```text
//!  51 44 0123456789012 8     China Telecom's wallet, two digits of the home province, thirteen random digits and a
//!                            check digit
//! ```
//!
//! Tills tell wallets apart by the first two digits: 10 to 15 is WeChat, 25 to 30 Alipay, 62 UnionPay.
//!
//! The check digit distinguishes a typo from a guess: a code that fails it is rejected as malformed and does not count
//! as a failed attempt.

use std::fmt;

use mpss_domain::{ProvinceId, half_width, without_grouping};
use mpss_runtime::Random;
use zeroize::Zeroizing;

/// Prefix by which a point of sale recognises our wallet.
const WALLET: &str = "51";

/// Number of digits in a code.
const LENGTH: usize = 18;

/// Number of possible values of the random part.
const DRAWN: u64 = 10_000_000_000_000;

/// The digits of a payment code. They are masked in `Debug` output, not serialisable, and zeroized on drop.
#[derive(Clone, PartialEq, Eq)]
pub struct CodeDigits(Zeroizing<String>);

impl CodeDigits {
    /// Draws a code of a province.
    #[must_use]
    pub fn draw(home: ProvinceId, random: &dyn Random) -> Self {
        let mut digits = format!("{WALLET}{home}{:013}", random.below(DRAWN));
        let check = check_digit(&digits);
        digits.push(char::from(b'0' + check));
        Self(Zeroizing::new(digits))
    }

    /// Parses a code, which may be grouped or follow a scanner's symbology identifier. Returns `None` if its format,
    /// province or check digit is invalid.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let bare = Zeroizing::new(without_grouping(text));
        let (before, code) = Self::split_from_end(&bare)?;
        before.is_empty().then_some(code)
    }

    /// Splits a scanned code from the end of `text`, and returns the text that was typed before the scan. Returns `None`
    /// unless `text` ends with a valid code.
    #[must_use]
    pub fn split_from_end(text: &str) -> Option<(&str, Self)> {
        let (before, digits) = split_last_chars(text, LENGTH)?;
        let code = Self::from_digits(&Zeroizing::new(without_grouping(digits)))?;
        // ISO/IEC 15424: `]`, a letter for the symbology, and a modifier. A Chinese input method types `】` for `]`.
        let identifier = split_last_chars(before, 3).filter(|(_, identifier)| {
            let letters: Vec<char> = identifier.chars().map(half_width).collect();
            matches!(letters[..], [']' | '】', symbology, modifier] if symbology.is_ascii_alphabetic() && modifier.is_ascii_alphanumeric())
        });
        Some((identifier.map_or(before, |(typed, _)| typed), code))
    }

    fn from_digits(text: &str) -> Option<Self> {
        if text.len() != LENGTH || !text.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let (body, check) = text.split_at(LENGTH - 1);
        let checks = check.as_bytes() == [b'0' + check_digit(body)];
        let is_home = text.strip_prefix(WALLET)?[..2].parse().is_ok_and(|home: ProvinceId| !home.is_national());
        (checks && is_home).then(|| Self(Zeroizing::new(text.to_owned())))
    }

    /// Returns the home province that issued the code.
    ///
    /// # Panics
    /// Never: the province was validated on construction.
    #[must_use]
    pub fn home(&self) -> ProvinceId {
        self.0[WALLET.len()..][..2].parse().expect("a code holds its province")
    }

    /// Returns the digits, which may go only to the payer and the home province.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

/// Splits `text` before its last `count` characters, of which there must be at least one.
fn split_last_chars(text: &str, count: usize) -> Option<(&str, &str)> {
    Some(text.split_at(text.char_indices().nth_back(count - 1)?.0))
}

impl fmt::Debug for CodeDigits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CodeDigits(******)")
    }
}

/// Returns the Luhn check digit of `digits`.
fn check_digit(digits: &str) -> u8 {
    let sum: u32 = digits
        .bytes()
        .rev()
        .enumerate()
        .map(|(at, byte)| {
            let digit = u32::from(byte - b'0');
            if at % 2 == 1 { digit } else { digit * 2 / 10 + digit * 2 % 10 }
        })
        .sum();
    ((10 - sum % 10) % 10) as u8
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    struct ConstantRandom;

    impl Random for ConstantRandom {
        fn fill(&self, bytes: &mut [u8]) {
            bytes.fill(0x77);
        }

        fn fork(&self, _: &str) -> Arc<dyn Random> {
            unreachable!("the test never forks")
        }
    }

    #[test]
    fn payment_code_encodes_province_and_detects_typos() {
        let home = ProvinceId::new(44).expect("Guangdong");
        let drawn = CodeDigits::draw(home, &ConstantRandom);
        assert_eq!((drawn.home(), drawn.reveal().len()), (home, 18));
        assert_eq!(CodeDigits::parse(drawn.reveal()), Some(drawn.clone()));
        assert_eq!(format!("{drawn:?}"), "CodeDigits(******)");
        for at in 0..LENGTH {
            let mut typo = drawn.reveal().as_bytes().to_vec();
            typo[at] = b'0' + (typo[at] - b'0' + 1) % 10;
            assert_eq!(CodeDigits::parse(std::str::from_utf8(&typo).expect("digits")), None, "digit {at} is another");
        }
    }

    #[test]
    fn payment_code_starts_with_wallet_prefix() {
        for code in ProvinceId::ALL {
            let drawn = CodeDigits::draw(ProvinceId::new(code).expect("a province"), &ConstantRandom);
            assert_eq!(&drawn.reveal()[..2], "51", "province {code}");
        }
    }

    #[test]
    fn scanned_code_is_read_after_a_symbology_identifier_or_typed_text() {
        let code = CodeDigits::draw(ProvinceId::new(44).expect("a province"), &ConstantRandom);
        let digits = code.reveal();
        for text in [format!("]C0{digits}"), format!("]Q1{digits}\r\n"), format!("{} {}", &digits[..4], &digits[4..])] {
            assert_eq!(CodeDigits::parse(&text), Some(code.clone()), "{text}");
        }
        for text in [format!("0{digits}"), format!("{digits}0"), format!("]{digits}"), format!("{digits}.0")] {
            assert_eq!(CodeDigits::parse(&text), None, "{text}");
        }
        for (typed, scanner) in [("12.50", ""), ("51", ""), ("12.5", "]C0"), ("12", "】Q1"), ("", "")] {
            let text = format!("{typed}{scanner}{digits}");
            assert_eq!(CodeDigits::split_from_end(&text), Some((typed, code.clone())), "{text}");
        }
    }

    #[test]
    fn malformed_payment_codes_are_rejected() {
        for text in [
            "",
            "4",
            "44",
            "62440000000000000000",
            "624400000000000008",
            "440000000000000",
            "44000000000000000",
            "99000000000000a0",
            "４４００００００００００",
        ] {
            assert_eq!(CodeDigits::parse(text), None, "{text}");
        }
        // The wallet prefix is required, there is no province 99, and the national platform is not a home province.
        for start in ["44", "51", "6244", "5199", "5100"] {
            let body = format!("{start}0000000000000");
            assert_eq!(CodeDigits::parse(&format!("{body}{}", check_digit(&body))), None, "{start}");
        }
    }
}
