//! Validation of request fields, one function per value type. Each error names the invalid field.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use mpss_domain::base::time::IdError;
use mpss_domain::{LogTime, Msisdn, ProvinceId, without_grouping};
use mpss_secrets::password::PaymentPassword;
use mpss_values::{Input, InvalidValue, Value, ValueKind};
use serde::{Serialize, Serializer};
use zeroize::Zeroizing;

use crate::{ErrorCode, Problem};

const UNKNOWN_FORMAT: &str = "格式不正确，请核对是否完整、有无多余字符";

/// Parses a field of a request.
pub fn parse<T: Value>(field: &'static str, input: &Input<T>) -> Result<T::Parsed, Problem> {
    parse_as::<T>(field, input)
}

/// Parses an optional field of a request.
pub fn optional<T: Value>(field: &'static str, input: &Option<Input<T>>) -> Result<Option<T::Parsed>, Problem> {
    input.as_ref().map(|input| parse(field, input)).transpose()
}

/// Parses a `T` that has no field in a request type, such as a path parameter or a cell of a file.
pub fn parse_as<T: Value>(field: &'static str, text: &str) -> Result<T::Parsed, Problem> {
    T::parse_input(text).map_err(|error| invalid(field, error))
}

fn invalid(field: &'static str, InvalidValue { kind, detail }: InvalidValue) -> Problem {
    let (code, zh) = match kind {
        ValueKind::Amount => (ErrorCode::InvalidAmount, "请输入不超过 1000 万元的金额，最多两位小数，如 12.50"),
        ValueKind::Time => (ErrorCode::InvalidTime, "请输入有效的日期或时间"),
        ValueKind::Id => (ErrorCode::InvalidId, UNKNOWN_FORMAT),
        ValueKind::PhoneNumber => (ErrorCode::InvalidMsisdn, "请输入 11 位手机号码"),
        ValueKind::Choice => (ErrorCode::InvalidChoice, "请从可选项中选择"),
    };
    Problem::field(code, field, detail).in_chinese(zh)
}

/// Parses a subscriber number, removing the prefixes `+86`, `86` and `tel:`.
pub fn msisdn(field: &'static str, text: &str) -> Result<Msisdn, Problem> {
    parse_as::<mpss_values::PhoneNumber>(field, text)
}

/// Parses a subscriber number in a file or from a network, in any notation.
pub fn lenient_msisdn(field: &'static str, text: &str) -> Result<Msisdn, Problem> {
    Msisdn::parse_lenient(text).map_or_else(|| msisdn(field, text), Ok)
}

/// Parses a SHA-256 digest, in any form that common tools print.
pub fn sha256(field: &'static str, text: &str) -> Result<[u8; 32], Problem> {
    mpss_domain::base::hex_digest::parse_sha256(text).ok_or_else(|| {
        Problem::field(ErrorCode::InvalidValue, field, "a SHA-256 digest as 64 hexadecimal digits")
            .in_chinese("请输入 64 位十六进制的 SHA-256 摘要")
    })
}

/// Parses an id.
pub fn id<T: FromStr<Err = IdError>>(field: &'static str, text: &str) -> Result<T, Problem> {
    text.parse()
        .map_err(|IdError(detail)| Problem::field(ErrorCode::InvalidId, field, detail).in_chinese(UNKNOWN_FORMAT))
}

/// Parses a province code.
pub fn province(field: &'static str, text: &str) -> Result<ProvinceId, Problem> {
    parse_as::<mpss_values::ProvinceId>(field, text)
}

/// Parses a six-digit code from an SMS. The error never echoes the input.
pub fn sms_code(field: &'static str, text: &str) -> Result<u32, Problem> {
    let text = ungrouped(text);
    let is_six_digits = text.len() == 6 && text.bytes().all(|byte| byte.is_ascii_digit());
    let code = text.parse::<u32>().ok().filter(|_| is_six_digits);
    code.ok_or_else(|| Problem::field(ErrorCode::InvalidValue, field, "six digits").in_chinese("请输入 6 位数字"))
}

/// Parses a payment password. The error never echoes the input.
pub fn password(field: &'static str, text: &str) -> Result<PaymentPassword, Problem> {
    PaymentPassword::parse(text)
        .ok_or_else(|| Problem::field(ErrorCode::InvalidPassword, field, "a payment password has six digits"))
}

/// Removes the grouping from a code or number that a person has copied from a card, a screen or a letter.
#[must_use]
pub fn ungrouped(text: &str) -> Zeroizing<String> {
    Zeroizing::new(without_grouping(text))
}

/// Parses a bank account number of 8 to 32 digits, which may be grouped. The error never echoes the input.
pub fn bank_account(field: &'static str, text: &str) -> Result<Zeroizing<String>, Problem> {
    let digits = ungrouped(text);
    if (8..=32).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit()) {
        Ok(digits)
    } else {
        Err(Problem::field(ErrorCode::InvalidValue, field, "an account number has 8 to 32 digits")
            .in_chinese("账号应为 8 至 32 位数字"))
    }
}

/// Parses an RFC 3339 time, truncated to milliseconds.
pub fn time(field: &'static str, text: &str) -> Result<LogTime, Problem> {
    parse_as::<mpss_values::Timestamp>(field, text)
}

/// Returns the value that `choices` has for `text`.
pub fn choice<T: Copy>(field: &'static str, text: &str, choices: &[(&'static str, T)]) -> Result<T, Problem> {
    choices.iter().find(|(name, _)| *name == text).map(|(_, value)| *value).ok_or_else(|| {
        let choices: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
        Problem::field(ErrorCode::InvalidChoice, field, format!("must be one of: {}", choices.join(", ")))
    })
}

/// Largest integer in the API. Most client languages have signed 64-bit integers.
pub const NUMBER_MAX: u64 = i64::MAX as u64;

/// Maximum quantity of one order.
pub const QUANTITY_MAX: u32 = 1_000;

/// Checks that `value` is within `range`.
pub fn within<T: PartialOrd + fmt::Display>(
    field: &'static str,
    value: T,
    range: RangeInclusive<T>,
) -> Result<T, Problem> {
    if range.contains(&value) {
        Ok(value)
    } else {
        let detail = format!("from {} to {}", range.start(), range.end());
        let zh = format!("应在 {} 至 {} 之间", range.start(), range.end());
        Err(Problem::field(ErrorCode::OutOfRange, field, detail).in_chinese(zh))
    }
}

/// Serializes a value as its [`Display`](fmt::Display) string.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AsString<T>(pub T);

impl<T: fmt::Display> Serialize for AsString<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mpss_domain::{AccountId, OrderId};

    fn rejection<T: std::fmt::Debug>(result: Result<T, Problem>) -> (&'static str, String) {
        let problem = result.expect_err("refused");
        (problem.code(), problem.field_name().expect("a field").to_owned())
    }

    #[test]
    fn each_value_type_has_its_error_code() {
        assert_eq!(rejection(msisdn("msisdn", "1891234567")), ("invalid_msisdn", "msisdn".into()));
        assert_eq!(rejection(msisdn("payee_msisdn", "028-1234567")), ("invalid_msisdn", "payee_msisdn".into()));
        assert_eq!(rejection(id::<AccountId>("id", "O20260101120000000-44-00001")), ("invalid_id", "id".into()));
        assert_eq!(rejection(id::<OrderId>("id", "../../etc/passwd")), ("invalid_id", "id".into()));
        assert_eq!(rejection(province("location", "99")), ("invalid_choice", "location".into()));
        assert_eq!(
            rejection(parse_as::<mpss_values::AccountKind>("kind", "Virtual")),
            ("invalid_choice", "kind".into())
        );
        assert_eq!(rejection(within("quantity", 0, 1..=100)), ("out_of_range", "quantity".into()));
    }

    #[test]
    fn invalid_password_is_rejected_and_not_echoed() {
        for text in ["", "12345", "1234567", "12345a", "１２３４５６", "12 456", "-12345"] {
            let problem = password("payment_password", text).expect_err(text);
            assert_eq!(problem.code(), "invalid_password");
            assert!(text.is_empty() || !format!("{problem:?}").contains(text), "{text}");
        }
        assert!(password("payment_password", "000000").is_ok());
    }

    #[test]
    fn bank_account_may_be_grouped_but_has_no_decimals() {
        for text in ["6222 0202 0011", "6222-0202-0011\n", "\u{202d}６２２２\u{a0}0202\u{3000}0011"] {
            assert_eq!(bank_account("number", text).expect(text).as_str(), "622202020011");
        }
        for text in ["622202020011.00", "6.22202E+11", "6222 020", "6222 **** 0011"] {
            assert_eq!(rejection(bank_account("number", text)), ("invalid_value", "number".into()), "{text}");
        }
    }

    #[test]
    fn times_are_rfc_3339() {
        for (text, ms) in [
            ("1970-01-01T00:00:00Z", 0),
            ("2026-11-23T12:34:56.789Z", 1_795_437_296_789),
            ("2026-11-23T20:34:56.789+08:00", 1_795_437_296_789),
            ("2026-11-23t12:34:56.7891234z", 1_795_437_296_789),
        ] {
            assert_eq!(time("until", text).map(|at| at.0).ok(), Some(ms), "{text}");
        }
        for text in [
            "",
            "2026-11-23",
            "2026-11-23 12:34:56Z",
            "2026-11-23T12:34:56",
            "2026-02-29T00:00:00Z",
            "2026-11-23T25:00:00Z",
            "1969-12-31T23:59:59Z",
            "+010000-01-01T00:00:00Z",
            "2026-11-23T12:34:56+08:00[Asia/Shanghai]",
            "1795437296",
            "tomorrow",
            "２０２６-11-23T12:34:56Z",
        ] {
            assert_eq!(rejection(time("until", text)), ("invalid_time", "until".into()), "{text}");
        }
    }
}
