//! Calendar months in China time.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::base::notation::plain_date;
use crate::base::time::{BusinessDay, IdError, LogTime, civil, from_civil};

/// A calendar month in China time, written `2026-11`. `202611` is parsed too.
///
/// # Examples
///
/// ```
/// use mpss_domain::Month;
///
/// let december: Month = "2026-12".parse().unwrap();
/// assert_eq!(december.next().to_string(), "2027-01");
/// assert_eq!(december.last_day().to_string(), "2026-12-31");
/// assert_eq!(Month::of(december.first_day()), december);
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Month(u32);

impl Month {
    /// The first month that log time can represent, for the start of a range.
    pub const MIN: Self = Self(1970 * 12);

    /// Returns the month that contains `day`.
    #[must_use]
    pub fn of(day: BusinessDay) -> Self {
        let (year, month, ..) = civil(u64::from(day.0) * 86_400_000);
        Self((year * 12 + month - 1) as u32)
    }

    /// Returns the month that contains `time`.
    #[must_use]
    pub fn at(time: LogTime) -> Self {
        Self::of(time.business_day())
    }

    /// Returns the following month.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Returns the month that is `months` earlier, but not before [`Self::MIN`].
    #[must_use]
    pub fn minus(self, months: u32) -> Self {
        Self(self.0.saturating_sub(months)).max(Self::MIN)
    }

    /// Returns the year, and the month of the year from 1 to 12.
    #[must_use]
    pub const fn year_and_month(self) -> (u32, u32) {
        (self.0 / 12, self.0 % 12 + 1)
    }

    /// Returns the first day.
    ///
    /// # Panics
    /// Never for a month that was parsed or derived from a day.
    #[must_use]
    pub fn first_day(self) -> BusinessDay {
        let (year, month) = self.year_and_month();
        let ms = from_civil(year.into(), month.into(), 1, 0, 0, 0, 0).expect("every month has a first day");
        BusinessDay((ms / 86_400_000) as u32)
    }

    /// Parses a month from a person or a file, such as `2026-11`, `2026/1`, `202611` or `2026年11月`.
    #[must_use]
    pub fn parse_lenient(text: &str) -> Option<Self> {
        // A spreadsheet writes the number 2026.10 as 2026.1.
        let is_ambiguous = text.trim().ends_with(".1");
        text.parse().ok().or_else(|| plain_date(text).parse().ok().filter(|_| !is_ambiguous))
    }

    /// Returns the last day.
    #[must_use]
    pub fn last_day(self) -> BusinessDay {
        BusinessDay(self.next().first_day().0 - 1)
    }
}

impl fmt::Display for Month {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (year, month) = self.year_and_month();
        write!(f, "{year:04}-{month:02}")
    }
}

impl FromStr for Month {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let number = |digits: &str, width| {
            digits
                .parse::<u32>()
                .ok()
                .filter(|_| digits.len() == width && digits.bytes().all(|byte| byte.is_ascii_digit()))
        };
        let parts = text.split_once('-').or_else(|| text.split_at_checked(4));
        match parts.and_then(|(year, month)| number(year, 4).zip(number(month, 2))) {
            Some((year @ 2020..=2088, month @ 1..=12)) => Ok(Self(year * 12 + month - 1)),
            _ => Err(IdError("a month looks like 2026-11 or 202611, from 2020 to 2088")),
        }
    }
}
