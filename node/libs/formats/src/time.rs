//! Parsing and formatting of dates and times in files.

use std::fmt;

use mpss_domain::{BusinessDay, LogTime};

use crate::amount::digits;

/// China's offset from UTC in seconds; there is no daylight saving time.
pub(crate) const CHINA_OFFSET_S: i64 = 8 * 3_600;

/// Formats a time as in the platform's files: `2026-11-23T15:42:10+08:00`. Milliseconds are truncated.
#[must_use]
pub fn china_time(time: LogTime) -> impl fmt::Display {
    fmt::from_fn(move |f| {
        let second = (time.0 / 1_000 + CHINA_OFFSET_S.unsigned_abs()) % 86_400;
        write!(f, "{}T{:02}:{:02}:{:02}+08:00", time.business_day(), second / 3_600, second / 60 % 60, second % 60)
    })
}

/// Parses an RFC 3339 time. A missing offset defaults to `offset_s`, and is an error if that is `None`.
pub(crate) fn rfc3339(text: &str, offset_s: Option<i64>) -> Option<LogTime> {
    let &[b'T', _, _, b':', _, _, b':', _, _] = text.as_bytes().get(10..19)? else { return None };
    let part = |from: usize| digits(text.get(from..from + 2)?);
    let (mut rest, mut ms) = (text.get(19..)?, 0);
    if let Some(fraction) = rest.strip_prefix('.') {
        let positions = fraction.bytes().take_while(u8::is_ascii_digit).count();
        let stored = positions.min(3);
        ms = digits(&fraction[..stored])? * [0, 100, 10, 1][stored];
        rest = &fraction[positions..];
    }
    let offset_s = match rest.as_bytes() {
        [] => offset_s?,
        [b'Z'] => 0,
        // The platform's CDRs use the basic form, `+0800`.
        [sign @ (b'+' | b'-'), _, _, b':', _, _] | [sign @ (b'+' | b'-'), _, _, _, _] => {
            let hours = digits(rest.get(1..3)?).filter(|hours| *hours < 24)?;
            let minutes = digits(rest.get(rest.len() - 2..)?).filter(|minutes| *minutes < 60)?;
            (hours * 3_600 + minutes * 60).cast_signed() * if *sign == b'-' { -1 } else { 1 }
        }
        _ => return None,
    };
    Some(moment(text.get(..10)?.parse().ok()?, [part(11)?, part(14)?, part(17)?], offset_s)?.plus_ms(ms))
}

/// Parses a China time and returns it with the remaining text. In `pattern`, each `Y`, `M`, `D`, `h`, `m` and `s`
/// matches one digit and other characters are literals. Without a year, picks the date nearest to `around`.
pub(crate) fn by_pattern<'a>(text: &'a str, pattern: &str, around: BusinessDay) -> Option<(LogTime, &'a str)> {
    let mut parts = [0_u64; 6];
    let mut rest = text.chars();
    for letter in pattern.chars() {
        let found = rest.next()?;
        match "YMDhms".find(letter) {
            Some(at) => parts[at] = parts[at].checked_mul(10)?.checked_add(found.to_digit(10)?.into())?,
            None if found == letter => {}
            None => return None,
        }
    }
    let [year, month, day, hour, minute, second] = parts;
    let date = match pattern.matches('Y').count() {
        0 => around.nearest(month.try_into().ok()?, day.try_into().ok()?)?,
        // SWIFT's two-digit year.
        2 => format!("{}-{month:02}-{day:02}", year + if year < 80 { 2000 } else { 1900 }).parse().ok()?,
        _ => format!("{year:04}-{month:02}-{day:02}").parse().ok()?,
    };
    Some((moment(date, [hour, minute, second], CHINA_OFFSET_S)?, rest.as_str()))
}

/// Parses all of `text` like [`by_pattern`]. Separated numbers may also be as a spreadsheet saves them: with other
/// separators, and without leading zeros or seconds. A fraction of a second is ignored.
pub(crate) fn printed(text: &str, pattern: &str, around: BusinessDay) -> Option<LogTime> {
    if let Some((time, "")) = by_pattern(text, pattern, around) {
        return Some(time);
    }
    let fraction = text.rsplit_once('.').filter(|(time, fraction)| time.contains(':') && digits(fraction).is_some());
    let numbers = fraction.map_or(text, |(time, _)| time).split(|letter| "-/.:： T年月日时分秒".contains(letter));
    let mut numbers = numbers.filter(|number| !number.is_empty());
    let (mut padded, mut letters) = (String::new(), String::new());
    for group in pattern.split(|letter| !"YMDhms".contains(letter)).filter(|group| !group.is_empty()) {
        let number = numbers.next().or((group == "ss").then_some("00"))?;
        match (group.len(), number.len()) {
            (2, 1) => padded.push('0'),
            (wanted, found) if wanted == found => {}
            _ => return None,
        }
        padded.push_str(number);
        letters.push_str(group);
    }
    by_pattern(&padded, &letters, around).filter(|_| numbers.next().is_none()).map(|(time, _)| time)
}

fn moment(date: BusinessDay, [hour, minute, second]: [u64; 3], offset_s: i64) -> Option<LogTime> {
    if hour > 23 || minute > 59 || second > 59 {
        return None;
    }
    let local_s = u64::from(date.0) * 86_400 + hour * 3_600 + minute * 60 + second;
    Some(LogTime(local_s.checked_add_signed(-offset_s)? * 1_000))
}
