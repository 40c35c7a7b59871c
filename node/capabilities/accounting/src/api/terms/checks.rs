//! Field types and validation shared by several kinds of terms.

use mpss_domain::Refusal;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem};
use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive as _;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A rate.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(untagged, expecting = "parts per million, or a text such as \"0.60 %\"")]
pub(super) enum Rate {
    /// In parts per million.
    #[schema(example = 6000)]
    Ppm(i64),
    /// In per cent, with at most four decimal places: `0.60 %`.
    #[schema(example = "0.60 %")]
    PerCent(String),
}

impl Rate {
    /// Returns the rate in parts per million. An out-of-range value becomes `u32::MAX`, which the domain refuses.
    pub(super) fn ppm(&self, name: &'static str) -> Result<u32, Problem> {
        let ppm = match self {
            Self::Ppm(ppm) => Some(*ppm),
            Self::PerCent(text) => text
                .trim_end()
                .strip_suffix(['%', '％'])
                .and_then(|number| Decimal::from_str_exact(number.trim()).ok()?.checked_mul(Decimal::from(10_000)))
                .filter(|ppm| ppm.fract().is_zero())
                .and_then(|ppm| ppm.to_i64()),
        };
        let expected = "parts per million, or per cent with at most four places, such as \"0.60 %\"";
        let ppm = ppm.ok_or_else(|| Problem::field(ErrorCode::InvalidValue, name, expected))?;
        Ok(u32::try_from(ppm).unwrap_or(u32::MAX))
    }
}

/// Parses a time such as `23:00` into the minute of the day.
pub(super) fn minute(name: &'static str, text: &str) -> Result<u16, Problem> {
    let part = |part: &str, end: u16| {
        part.parse::<u16>().ok().filter(|number| part.len() == 2 && !part.starts_with('+') && *number < end)
    };
    let minute = text.split_once(':').and_then(|(hours, minutes)| Some(part(hours, 24)? * 60 + part(minutes, 60)?));
    minute.ok_or_else(|| {
        Problem::field(ErrorCode::InvalidTime, name, "a time of day from 00:00 to 23:59")
            .in_chinese("请输入 00:00 至 23:59 之间的时间")
    })
}

/// A field that repeats the path must agree with it.
pub(super) fn as_in_path(name: &'static str, given: Option<&str>, in_path: &impl ToString) -> Result<(), Problem> {
    if given.is_some_and(|given| given != in_path.to_string()) {
        return Err(Problem::field(ErrorCode::ConflictingFields, name, "must match the path"));
    }
    Ok(())
}

/// Refuses the terms if there is an invalid field.
pub(super) fn check_valid(invalid_field: Option<&'static str>) -> Result<(), Problem> {
    invalid_field.map_or(Ok(()), |name| Err(Problem::refused(Refusal::TermsInvalid).with_field(name)))
}

/// Validates a name that may be empty.
pub(super) fn optional_name(name: &'static str, value: &str) -> Result<String, Problem> {
    if value.is_empty() { Ok(String::new()) } else { text::text(name, value, text::NAME_CHARS_MAX) }
}

/// Validates a taxpayer or merchant number, which may be empty.
pub(super) fn registration_number(name: &'static str, value: &str) -> Result<String, Problem> {
    let is_valid = value.len() <= 32 && value.bytes().all(|byte| byte.is_ascii_alphanumeric());
    check_valid((!is_valid).then_some(name)).map(|()| value.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_in_per_cent_is_exact_or_rejected() {
        let ppm = |text: &str| Rate::PerCent(text.to_owned()).ppm("ppm").ok();
        assert_eq!(["0.60 %", "0.0001%", "100％", "-1%"].map(ppm), [6_000, 1, 1_000_000, u32::MAX].map(Some));
        assert_eq!(["0.60", "0.00001 %", "%", "1e3 %", "79228162514264337593543950335%"].map(ppm), [None; 5]);
    }
}
