//! Log time and business days. Time is an input of each batch; this crate never reads a clock.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::base::digits::{self, Digits};
use crate::base::notation::plain_date;

/// Unix time in milliseconds, as written into the log by the leader. Never decreases within one state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogTime(pub u64);

/// China has a single time zone, UTC+8, without daylight saving time.
const CHINA_OFFSET_MS: u64 = 8 * 3_600_000;

/// The length of a day, in ms.
pub const DAY_MS: u64 = 86_400_000;

impl LogTime {
    /// Returns this time plus `ms` milliseconds, saturating.
    #[must_use]
    pub const fn plus_ms(self, ms: u64) -> Self {
        Self(self.0.saturating_add(ms))
    }

    /// Returns the milliseconds since `earlier`, or zero if `earlier` is later.
    #[must_use]
    pub const fn ms_since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0)
    }

    /// Returns the business day (China time) that contains this time.
    #[must_use]
    pub const fn business_day(self) -> BusinessDay {
        BusinessDay(((self.0 + CHINA_OFFSET_MS) / DAY_MS) as u32)
    }

    /// Returns the date and time in China as the integer `yyyyMMddHHmmss`.
    #[must_use]
    pub fn digits_in_china(self) -> u64 {
        let (year, month, day, hour, minute, second, _) = civil(self.0.saturating_add(CHINA_OFFSET_MS));
        [month, day, hour, minute, second].into_iter().fold(year, |digits, part| digits * 100 + part)
    }

    /// Converts the integer `yyyyMMddHHmmss` in China time. Returns `None` if there is no such time.
    #[must_use]
    pub fn from_digits_in_china(digits: u64) -> Option<Self> {
        let pair = |position: u32| digits / 100_u64.pow(position) % 100;
        let ms = from_civil(digits / 100_u64.pow(5), pair(4), pair(3), pair(2), pair(1), pair(0), 0)?;
        ms.checked_sub(CHINA_OFFSET_MS).map(Self)
    }

    /// Returns the month, day, hour, minute and second in China, as used in bank messages.
    #[must_use]
    pub fn month_to_second_in_china(self) -> [u8; 5] {
        let (_, month, day, hour, minute, second, _) = civil(self.0.saturating_add(CHINA_OFFSET_MS));
        // Each is below 60.
        [month, day, hour, minute, second].map(|part| part as u8)
    }
}

/// A calendar day in China time, counted from 1970-01-01.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct BusinessDay(pub u32);

impl BusinessDay {
    /// Returns the first millisecond of this day.
    #[must_use]
    pub const fn start(self) -> LogTime {
        LogTime((self.0 as u64 * DAY_MS).saturating_sub(CHINA_OFFSET_MS))
    }

    /// Returns the following day.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Returns the day of the week: 1 is Monday, 7 is Sunday.
    #[must_use]
    pub const fn weekday(self) -> u8 {
        ((self.0 + 3) % 7) as u8 + 1
    }

    /// Returns the calendar month as the integer `yyyyMM`.
    #[must_use]
    pub fn month(self) -> u32 {
        let (year, month, ..) = civil(u64::from(self.0) * DAY_MS);
        (year * 100 + month) as u32
    }

    /// Resolves a date without a year to its occurrence nearest to this day. Returns `None` if the date exists in
    /// neither this year nor an adjacent one.
    #[must_use]
    pub fn nearest(self, month: u8, day: u8) -> Option<Self> {
        let (year, ..) = civil(u64::from(self.0) * DAY_MS);
        let of =
            |year: u64| from_civil(year, month.into(), day.into(), 0, 0, 0, 0).map(|ms| Self((ms / DAY_MS) as u32));
        let years = [year.saturating_sub(1), year, year + 1];
        years.into_iter().filter_map(of).min_by_key(|date| date.0.abs_diff(self.0))
    }
}

/// Appends the last `width` digits of a number, with leading zeros.
pub(crate) fn push_digits(out: &mut Vec<u8>, number: u64, width: usize) {
    let begin = out.len();
    out.resize(begin + width, b'0');
    digits::fill(&mut out[begin..], number);
}

/// Converts Unix ms to year, month, day, hour, minute, second and millisecond in UTC.
pub(crate) fn civil(ms: u64) -> (u64, u64, u64, u64, u64, u64, u64) {
    // Howard Hinnant's days-to-civil, for days since 1970-01-01.
    let (days, rest) = (ms / DAY_MS, ms % DAY_MS);
    let z = days + 719_468;
    let era = z / 146_097;
    let doe = z % 146_097;
    let yoe = (doe - doe / 1_460 + doe / 36_524 - doe / 146_096) / 365;
    let doy = doe - (365 * yoe + yoe / 4 - yoe / 100);
    let mp = (5 * doy + 2) / 153;
    let day = doy - (153 * mp + 2) / 5 + 1;
    let month = if mp < 10 { mp + 3 } else { mp - 9 };
    let year = yoe + era * 400 + u64::from(month <= 2);
    (year, month, day, rest / 3_600_000, rest / 60_000 % 60, rest / 1_000 % 60, rest % 1_000)
}

/// Converts a UTC date and time to Unix ms, or returns `None` if it is invalid.
pub(crate) fn from_civil(year: u64, month: u64, day: u64, hour: u64, minute: u64, second: u64, ms: u64) -> Option<u64> {
    if !(1970..=9999).contains(&year)
        || !(1..=12).contains(&month)
        || day == 0
        || hour > 23
        || minute > 59
        || second > 59
        || ms > 999
    {
        return None;
    }
    let y = if month <= 2 { year - 1 } else { year };
    let era = y / 400;
    let yoe = y % 400;
    let mp = (month + 9) % 12;
    let doy = (153 * mp + 2) / 5 + day - 1;
    let doe = yoe * 365 + yoe / 4 - yoe / 100 + doy;
    let days = (era * 146_097 + doe).checked_sub(719_468)?;
    let total = days * DAY_MS + hour * 3_600_000 + minute * 60_000 + second * 1_000 + ms;
    // A day past the month's end would have rolled over into the next month.
    (civil(total).2 == day).then_some(total)
}

impl fmt::Display for LogTime {
    /// Formats as RFC 3339 in UTC with milliseconds.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (y, mo, d, h, mi, s, ms) = civil(self.0);
        let mut text = Digits::default();
        text.number::<4>(y).letter(b'-').number::<2>(mo).letter(b'-').number::<2>(d).letter(b'T');
        text.number::<2>(h)
            .letter(b':')
            .number::<2>(mi)
            .letter(b':')
            .number::<2>(s)
            .letter(b'.')
            .number::<3>(ms)
            .letter(b'Z')
            .write(f)
    }
}

impl fmt::Display for BusinessDay {
    /// Formats as `2026-11-23`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (y, mo, d, ..) = civil(u64::from(self.0) * DAY_MS);
        Digits::default().number::<4>(y).letter(b'-').number::<2>(mo).letter(b'-').number::<2>(d).write(f)
    }
}

impl BusinessDay {
    /// Parses a date from a person or a file, such as `2027-01-05`, `2027/1/5`, `20270105` or `2027年1月5日`. The year
    /// must come first and have four digits.
    #[must_use]
    pub fn parse_lenient(text: &str) -> Option<Self> {
        text.parse().ok().or_else(|| {
            let mut date = plain_date(text);
            if date.len() == 8 && date.bytes().all(|byte| byte.is_ascii_digit()) {
                date.insert(6, '-');
                date.insert(4, '-');
            }
            date.parse().ok()
        })
    }
}

impl FromStr for BusinessDay {
    type Err = IdError;
    /// Parses a date such as `2026-11-23`.
    fn from_str(text: &str) -> Result<Self, IdError> {
        const WHAT: IdError = IdError("a date looks like 2026-11-23");
        let bytes = text.as_bytes();
        if bytes.len() != 10 || bytes[4] != b'-' || bytes[7] != b'-' {
            return Err(WHAT);
        }
        let digits = |from: usize, to: usize| -> Option<u64> {
            bytes[from..to].iter().try_fold(0_u64, |n, b| b.is_ascii_digit().then(|| n * 10 + u64::from(b - b'0')))
        };
        let date = || from_civil(digits(0, 4)?, digits(5, 7)?, digits(8, 10)?, 0, 0, 0, 0);
        // The day count of a year below 10000 fits in `u32`.
        date().map(|ms| Self((ms / DAY_MS) as u32)).ok_or(WHAT)
    }
}

/// An error from parsing an id or a date.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct IdError(pub &'static str);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn business_day_starts_at_16_00_utc() {
        let before = LogTime(from_civil(2026, 11, 22, 15, 59, 59, 999).expect("exists"));
        let after = before.plus_ms(1);
        assert_eq!(before.business_day().to_string(), "2026-11-22");
        assert_eq!(after.business_day().to_string(), "2026-11-23");
        assert_eq!(after.business_day().start(), after);
    }

    #[test]
    fn date_round_trips_through_string() {
        for text in ["1970-01-01", "2024-02-29", "2026-11-23", "9999-12-31"] {
            assert_eq!(text.parse::<BusinessDay>().map(|day| day.to_string()), Ok(text.to_owned()));
        }
        for text in ["", "2026-11-31", "2026-1-1", "26-11-2300", "2026/11/23", "2026-11-2３", "1969-12-31"] {
            assert!(text.parse::<BusinessDay>().is_err(), "{text}");
        }
    }

    #[test]
    fn civil_time_round_trips_and_refuses_days_that_do_not_exist() {
        for day in (0..40_000).step_by(7) {
            let ms = day * DAY_MS + 12_345_678;
            let (y, mo, d, h, mi, s, milli) = civil(ms);
            assert_eq!(from_civil(y, mo, d, h, mi, s, milli), Some(ms));
        }
        assert_eq!(from_civil(2025, 2, 29, 0, 0, 0, 0), None);
        assert_eq!(
            from_civil(2024, 2, 29, 0, 0, 0, 0).map(LogTime).map(|t| t.to_string()).as_deref(),
            Some("2024-02-29T00:00:00.000Z")
        );
    }

    #[test]
    fn date_without_year_resolves_to_nearest() {
        let day = |text: &str| text.parse::<BusinessDay>().expect("a date");
        for (around, month, date, found) in [
            ("2026-12-31", 1, 1, "2027-01-01"),
            ("2027-01-01", 12, 31, "2026-12-31"),
            ("2026-06-30", 6, 30, "2026-06-30"),
            ("2027-02-28", 2, 29, "2028-02-29"),
            ("1970-01-01", 1, 2, "1970-01-02"),
        ] {
            assert_eq!(day(around).nearest(month, date), Some(day(found)), "{month}-{date} around {around}");
        }
        assert_eq!(day("2026-06-30").nearest(2, 29), None, "no year around it has that day");
    }
}
