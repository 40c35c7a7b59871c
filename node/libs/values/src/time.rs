//! Times, days and months.

use std::fmt;
use std::str::FromStr;

use mpss_domain::{BusinessDay, LogTime};
use serde::{Serialize, Serializer};

use crate::textual::{TextForm, Textual};
use crate::value::{Format, InvalidValue, Syntax, Value, ValueKind, string_value};

/// Maximum length of a time, in characters.
const TIME_CHARS_MAX: usize = 40;
/// 9999-12-31T23:59:59.999Z, the latest time that RFC 3339 can express.
const TIME_MS_MAX: u64 = 253_402_300_799_999;

/// A time in RFC 3339, to the millisecond. A request may use any offset; a response uses UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timestamp(pub LogTime);

impl Value for Timestamp {
    type Parsed = LogTime;
    const FORMAT: Format = Format { name: "Timestamp", example: "2026-01-01T12:00:00+08:00", syntax: Syntax::DateTime };

    fn parse_input(text: &str) -> Result<LogTime, InvalidValue> {
        const DETAIL: &str = "a time is written as in RFC 3339, such as 2026-01-31T16:00:00+08:00, from 1970 on";
        let reject = || ValueKind::Time.invalid(DETAIL);
        // `jiff` also accepts looser formats, but the API specifies RFC 3339.
        let shape = text.len() <= TIME_CHARS_MAX
            && text.is_ascii()
            && text.as_bytes().get(10).is_some_and(|byte| matches!(byte, b'T' | b't'))
            && !text.contains('[');
        let at = shape.then(|| text.parse::<jiff::Timestamp>().ok()).flatten().ok_or_else(reject)?;
        u64::try_from(at.as_millisecond()).ok().filter(|ms| *ms <= TIME_MS_MAX).map(LogTime).ok_or_else(reject)
    }
}

string_value!(Timestamp);

impl FromStr for Timestamp {
    type Err = InvalidValue;
    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        Self::parse_input(text).map(Self)
    }
}

impl From<LogTime> for Timestamp {
    fn from(time: LogTime) -> Self {
        Self(time)
    }
}

/// Templates pass their arguments by reference.
impl<T: Copy + Into<Self>> From<&T> for Timestamp {
    fn from(time: &T) -> Self {
        (*time).into()
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Declares a time that is read like a [`Timestamp`] and written by the function `$format`.
macro_rules! formatted_timestamp {
    ($(#[$doc:meta])* $name:ident, $format:path) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub struct $name(pub LogTime);

        impl Value for $name {
            type Parsed = LogTime;
            const FORMAT: Format = Timestamp::FORMAT;

            fn parse_input(text: &str) -> Result<LogTime, InvalidValue> {
                Timestamp::parse_input(text)
            }
        }

        string_value!($name);

        impl FromStr for $name {
            type Err = InvalidValue;
            fn from_str(text: &str) -> Result<Self, InvalidValue> {
                Self::parse_input(text).map(Self)
            }
        }

        impl From<$name> for Timestamp {
            fn from(time: $name) -> Self {
                Self(time.0)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                $format(self.0).fmt(f)
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }
    };
}

formatted_timestamp! {
    /// A [`Timestamp`] in China Standard Time, to the second, as in documents for the public and the regulator.
    ChinaTimestamp, mpss_formats::china_time
}

formatted_timestamp! {
    /// A [`Timestamp`] in China Standard Time, to the millisecond, as in the audit log.
    AuditTimestamp, audit_time
}

fn audit_time(time: LogTime) -> String {
    mpss_formats::china_time(time).to_string().replace('+', &format!(".{:03}+", time.0 % 1_000))
}

/// A business day, such as `2026-11-23`.
pub type Day = Textual<BusinessDay>;

impl TextForm for BusinessDay {
    const KIND: ValueKind = ValueKind::Time;
    const FORMAT: Format = Format { name: "Day", example: "2026-11-23", syntax: Syntax::Date };
}

/// A month, such as `2026-11`. A request may omit the hyphen.
pub type Month = Textual<mpss_domain::Month>;

impl TextForm for mpss_domain::Month {
    const KIND: ValueKind = ValueKind::Time;
    const FORMAT: Format = Format {
        name: "Month",
        example: "2026-11",
        syntax: Syntax::Pattern(|| "20([2-7][0-9]|8[0-8])-?(0[1-9]|1[0-2])".to_owned()),
    };
}
