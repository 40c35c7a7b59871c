//! The parsers of values on the command line, one for each kind (`docs/reference/input.md`).

use std::ops::RangeInclusive;
use std::time::Duration;

use jiff::{Span, SpanRelativeTo, Timestamp};
use mpss_domain::base::notation::plain_chars;
use mpss_domain::{BusinessDay, Msisdn, ProvinceId};
use mpss_formats::amount::plain_yuan;
use mpss_values::{InvalidValue, Value as _, Yuan};

fn plain(text: &str) -> String {
    plain_chars(text).collect::<String>().trim().to_owned()
}

/// Parses the code of a province.
///
/// # Errors
/// The message says what is accepted.
pub fn province(text: &str) -> Result<ProvinceId, &'static str> {
    plain(text).parse().map_err(|_| "two digits of GB/T 2260, such as 44 for Guangdong")
}

/// Parses a mobile number in any notation.
///
/// # Errors
/// The message says what is accepted.
pub fn msisdn(text: &str) -> Result<Msisdn, &'static str> {
    Msisdn::parse_lenient(text).ok_or("a mobile number has 11 digits and starts with 1")
}

/// Parses an amount in yuan, and returns it with two decimals.
pub(crate) fn yuan(text: &str) -> Result<String, InvalidValue> {
    Yuan::parse_input(&plain_yuan(text)).map(|amount| amount.to_string())
}

/// Parses a date whose year comes first.
pub(crate) fn day(text: &str) -> Result<BusinessDay, &'static str> {
    BusinessDay::parse_lenient(text).ok_or("a date such as 2026-11-23, 2026/11/23 or 20261123")
}

/// Parses a time. The UTC offset is required, because a server's zone is often not that of its operator.
pub(crate) fn time(text: &str) -> Result<Timestamp, &'static str> {
    let time = plain(text).parse().ok().filter(|time| *time >= Timestamp::UNIX_EPOCH);
    time.ok_or("a time from 1970 with its UTC offset, such as 2026-12-01T10:00:00+08:00")
}

/// Parses a duration with its unit. A day has 24 hours.
pub(crate) fn duration(text: &str) -> Result<Duration, &'static str> {
    let span = plain(text).parse::<Span>().ok();
    let signed = span.and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()).ok());
    signed
        .and_then(|signed| Duration::try_from(signed).ok())
        .ok_or("a duration with its unit, such as 500ms, 30s, 5m, 1h30m or 90d")
}

/// Returns a parser of a duration of whole milliseconds within `range`.
pub fn milliseconds(range: RangeInclusive<u64>) -> impl Fn(&str) -> Result<u64, String> + Clone + Send + Sync {
    multiple_of(Duration::from_millis(1), "ms", range)
}

/// Returns a parser of a duration of whole seconds within `range`.
pub fn seconds(range: RangeInclusive<u64>) -> impl Fn(&str) -> Result<u64, String> + Clone + Send + Sync {
    multiple_of(Duration::from_secs(1), "s", range)
}

fn multiple_of(
    unit: Duration,
    symbol: &'static str,
    range: RangeInclusive<u64>,
) -> impl Fn(&str) -> Result<u64, String> + Clone + Send + Sync {
    move |text| {
        let nanos = duration(text)?.as_nanos();
        let count = u64::try_from(nanos / unit.as_nanos()).ok().filter(|_| nanos.is_multiple_of(unit.as_nanos()));
        count
            .filter(|count| range.contains(count))
            .ok_or_else(|| format!("from {}{symbol} to {}{symbol}, in steps of 1{symbol}", range.start(), range.end()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_needs_a_unit_and_is_never_rounded() {
        let parse = seconds(1..=200_000);
        for (text, expected) in [("30s", 30), ("1h30m", 5_400), ("2d", 172_800), ("５ｍ", 300), ("2000ms", 2)] {
            assert_eq!(parse(text), Ok(expected), "{text}");
        }
        for text in ["30", "1500ms", "0s", "3d", "-5s", "5s ago", "1mo", ""] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn time_without_offset_or_before_1970_is_refused() {
        assert_eq!(time("2026-12-01 10:00+08:00"), time("2026-12-01T02:00:00Z"));
        assert!(time("2026-12-01T02:00:00Z").is_ok());
        assert!(time("2026-12-01T10:00:00").is_err() && time("1969-12-31T00:00:00Z").is_err());
    }
}
