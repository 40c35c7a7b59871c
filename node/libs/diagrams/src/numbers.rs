//! Human-readable formatting of numbers and times.

use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};

/// Groups digits with narrow no-break spaces: `1 234 567`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push('\u{202F}');
        }
        text.push(digit);
    }
    text
}

/// Formats a time as seconds without a unit, for columns: `12.345`.
pub fn clock(ms: u64) -> String {
    format!("{}.{:03}", ms / 1_000, ms % 1_000)
}

/// Formats a duration: `840 ms`, `12.3 s`, `3 min 20 s`, `2 h 5 min`.
pub fn length(ms: u64) -> String {
    match ms {
        0..1_000 => format!("{ms} ms"),
        1_000..120_000 => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
        120_000..3_600_000 if (ms / 1_000).is_multiple_of(60) => format!("{} min", ms / 60_000),
        120_000..3_600_000 => format!("{} min {} s", ms / 60_000, ms / 1_000 % 60),
        _ => format!("{} h {} min", ms / 3_600_000, ms / 60_000 % 60),
    }
}

/// Formats a tick of a time axis with the precision that `step_ms` needs: `15 s`, `2:30`, `1:05 h`.
pub fn mark(ms: u64, step_ms: u64) -> String {
    let seconds = ms / 1_000;
    if step_ms < 1_000 {
        format!("{}.{} s", seconds, ms % 1_000 / 100)
    } else if step_ms < 60_000 && seconds < 600 {
        format!("{seconds} s")
    } else if step_ms < 3_600_000 && seconds < 7_200 {
        format!("{}:{:02}", seconds / 60, seconds % 60)
    } else {
        format!("{}:{:02} h", seconds / 3_600, seconds / 60 % 60)
    }
}

/// Formats the ratio `one / other`: `25×`, `3.4×`.
pub fn times(one: u64, other: u64) -> String {
    let tenths = one.saturating_mul(10) / other.max(1);
    if tenths >= 100 { format!("{}×", grouped(tenths / 10)) } else { format!("{}.{}×", tenths / 10, tenths % 10) }
}

/// Formats a percentage: `12.5 %`. A nonzero share is never shown as `0 %`.
pub fn share(part: u64, whole: u64) -> String {
    if part == 0 || whole == 0 {
        return "0 %".to_owned();
    }
    let tenths = part.saturating_mul(1_000) / whole;
    if tenths == 0 { "< 0.1 %".to_owned() } else { format!("{}.{} %", tenths / 10, tenths % 10) }
}

/// Formats a time in ms since the Unix epoch as China time (UTC+8).
pub fn wall_clock(at_ms: i64) -> String {
    china_time(at_ms, "%Y-%m-%d %H:%M:%S %:z")
}

/// Formats a time in ms since the Unix epoch as China time, without the year: `11-18 19:06:40.045`.
pub fn day_and_time(at_ms: u64) -> String {
    format!("{}.{:03}", china_time(at_ms.cast_signed(), "%m-%d %H:%M:%S"), at_ms % 1_000)
}

fn china_time(at_ms: i64, format: &str) -> String {
    let Ok(at) = Timestamp::from_millisecond(at_ms) else { return at_ms.to_string() };
    let china = TimeZone::fixed(Offset::constant(8));
    at.to_zoned_datetime(china).strftime(format).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_times_are_formatted() {
        assert_eq!(grouped(999), "999");
        assert_eq!(grouped(1_234_567), "1\u{202F}234\u{202F}567");
        assert_eq!(clock(12_045), "12.045");
        assert_eq!(length(999), "999 ms");
        assert_eq!(length(12_345), "12.3 s");
        assert_eq!(length(200_000), "3 min 20 s");
        assert_eq!(length(120_000), "2 min");
        assert_eq!(length(7_500_000), "2 h 5 min");
        assert_eq!(times(60_000, 2_400), "25×");
        assert_eq!(times(60_000, 17_000), "3.5×");
        assert_eq!(times(1, 0), "1.0×");
        assert_eq!(share(1, 8), "12.5 %");
        assert_eq!(share(1, 100_000), "< 0.1 %");
        assert_eq!(wall_clock(1_795_000_000_000), "2026-11-18 19:06:40 +08:00");
    }
}
