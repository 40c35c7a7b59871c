//! Conversion between the API's values and what a person types and reads. Nothing is rounded.

use std::ops::RangeInclusive;

use mpss_core::amount::{parse_yuan, plain_yuan, yuan};
use mpss_domain::base::notation::plain_chars;
use mpss_domain::policy::PolicyType;
use mpss_domain::{BusinessDay, LogTime, Money, Msisdn};
use mpss_http::ErrorCode;
use mpss_values::{Timestamp, YuanSum};
use serde_json::Value;

use super::document::{elements, plain};
use super::input::{Input, Kind};
use crate::lang::Lang;
use crate::layout::{self, FormError, china_time};

/// The name of each unit of time in a form, its length in ms, and its Chinese and English label.
const TIME_UNITS: [(&str, i128, &str, &str); 5] = [
    ("d", 86_400_000, "天", "days"),
    ("h", 3_600_000, "小时", "hours"),
    ("min", 60_000, "分钟", "minutes"),
    ("s", 1_000, "秒", "seconds"),
    ("ms", 1, "毫秒", "ms"),
];
const PPM_PER_CENT: i128 = 10_000;
const MIB: i128 = 1 << 20;
/// An upper bound from which a range is described as having none.
const UNBOUNDED: i64 = i32::MAX as i64;

/// Returns `true` if the end of `range` is only the limit of a type.
fn is_unbounded(range: &RangeInclusive<i64>) -> bool {
    [UNBOUNDED, u32::MAX.into(), PolicyType::NUMBER_MAX, i64::MAX].contains(range.end())
}

/// Returns `value / scale` as a decimal. The only prime factors of `scale` must be 2 and 5.
fn decimal(value: i128, scale: i128) -> String {
    let scale = scale.unsigned_abs();
    let mut text = format!("{}{}.", if value < 0 { "-" } else { "" }, value.unsigned_abs() / scale);
    let mut rest = value.unsigned_abs() % scale;
    while rest > 0 {
        text += &(rest * 10 / scale).to_string();
        rest = rest * 10 % scale;
    }
    text.trim_end_matches('.').to_owned()
}

/// Returns the decimal `text` times `scale`, if that is an integer.
fn scaled(text: &str, scale: i128) -> Option<i128> {
    let text = plain_yuan(text);
    let (sign, unsigned) = text.strip_prefix('-').map_or((1, text.as_str()), |rest| (-1, rest));
    let (whole, places) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let digits = Some(format!("{whole}{places}")).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()))?;
    let product = digits.parse::<i128>().ok()?.checked_mul(scale)?;
    let divisor = 10_i128.checked_pow(places.len().try_into().ok()?)?;
    (product % divisor == 0).then(|| sign * product / divisor)
}

fn half_width(text: &str) -> String {
    plain_chars(text).collect::<String>().trim().to_owned()
}

/// Returns `text` without the first of `units` that it ends with.
fn without_unit<'a>(text: &'a str, units: &[impl AsRef<str>]) -> &'a str {
    units.iter().find_map(|unit| text.strip_suffix(unit.as_ref())).unwrap_or(text).trim()
}

/// Returns the ms of a number followed by the name of the selected unit. A unit that is typed after the number counts
/// instead, as in `90 天 min`.
fn parse_duration(text: &str) -> Option<i128> {
    let (typed, selected) = text.rsplit_once(' ')?;
    let own = TIME_UNITS
        .into_iter()
        .find_map(|(_, size, zh, en)| scaled(typed.strip_suffix(zh).or_else(|| typed.strip_suffix(en))?.trim(), size));
    own.or_else(|| scaled(typed, TIME_UNITS.into_iter().find(|(known, ..)| *known == selected)?.1))
}

/// Returns a date such as `2027/1/5` or `2027年1月5日` as the API writes it.
fn parse_day(text: &str) -> Option<String> {
    let parts: Vec<_> = text.trim_end_matches('日').split(['-', '/', '.', '年', '月']).collect();
    let [year, month, day] = parts[..] else { return None };
    Some(format!("{year}-{month:0>2}-{day:0>2}")).filter(|day| day.parse::<BusinessDay>().is_ok())
}

fn parse_time_of_day(text: &str) -> Option<String> {
    let (hour, minute) = text.split_once(':').filter(|(_, minute)| minute.len() == 2)?;
    let hour = hour.parse::<u8>().ok().filter(|hour| *hour < 24)?;
    Some(format!("{hour:02}:{:02}", minute.parse::<u8>().ok().filter(|minute| *minute < 60)?))
}

fn parse_time(text: &str) -> Option<String> {
    let (day, time) = text.split_once(['T', ' '])?;
    let time = parse_time_of_day(time).map_or_else(|| time.to_owned(), |minute| format!("{minute}:00"));
    Some(format!("{}T{time}+08:00", parse_day(day)?)).filter(|time| time.parse::<Timestamp>().is_ok())
}

fn timestamp(text: &str) -> Option<Timestamp> {
    text.parse().ok().or_else(|| Some(LogTime(text.parse().ok()?).into()))
}

impl Input {
    /// Returns a quantity in the API's unit, or an amount in fen. An amount without decimals is in fen, because the
    /// API writes yuan with two.
    fn quantity(&self, text: &str) -> Option<i128> {
        text.parse().ok().or_else(|| match self.kind {
            Kind::Yuan => parse_yuan(text),
            Kind::Percent => scaled(text.strip_suffix('%')?.trim(), PPM_PER_CENT),
            _ => None,
        })
    }

    /// Returns the text of the control that shows `value`. That of a duration ends with a space and its unit.
    pub(super) fn text_of(&self, value: &Value) -> String {
        let text = plain(value);
        match (&self.kind, self.quantity(&text)) {
            (Kind::Switch, _) => (!value.is_null()).to_string(),
            (Kind::Lines(line), _) => {
                let all = value.as_array().into_iter().flatten();
                all.map(|value| line.text_of(value)).collect::<Vec<_>>().join("\n")
            }
            (Kind::Checkboxes(_), _) => elements(value).join(","),
            (Kind::Yuan, Some(fen)) => yuan(fen),
            (Kind::Percent, Some(ppm)) => decimal(ppm, PPM_PER_CENT),
            (Kind::Megabytes, Some(bytes)) => decimal(bytes, MIB),
            (Kind::Duration, Some(0)) => "0 s".to_owned(),
            (Kind::Duration, Some(ms)) => {
                let (unit, size, ..) = TIME_UNITS.into_iter().find(|unit| ms % unit.1 == 0).unwrap_or(TIME_UNITS[4]);
                format!("{} {unit}", ms / size)
            }
            (Kind::Time, _) => timestamp(&text).map_or(text, |time| china_time(time, 16).replace(' ', "T")),
            _ => text,
        }
    }

    /// Returns the [plain](plain) `text` of a single value in words, with its unit.
    pub(super) fn words(&self, lang: Lang, text: &str) -> String {
        match (&self.kind, self.quantity(text)) {
            (Kind::Yuan, Some(fen)) => layout::yuan(YuanSum(fen)),
            (Kind::Percent, Some(ppm)) => format!("{}%", decimal(ppm, PPM_PER_CENT)),
            (Kind::Megabytes, Some(bytes)) => format!("{} MB", decimal(bytes, MIB)),
            (Kind::Duration, Some(ms)) => u64::try_from(ms).map_or_else(|_| text.into(), |ms| lang.exact_duration(ms)),
            (Kind::Number, Some(_)) => {
                format!("{text} {}", self.unit.as_ref().map_or("", |unit| unit.get(lang))).trim_end().to_owned()
            }
            (Kind::Time, _) => timestamp(text).map_or_else(|| text.into(), |time| china_time(time, 19)),
            (Kind::YesNo | Kind::Switch, _) if text == "true" => lang.t("是", "Yes").into(),
            (Kind::YesNo | Kind::Switch, _) if text == "false" => lang.t("否", "No").into(),
            _ => text.into(),
        }
    }

    /// Says that the value must be in `range`, in the user's units.
    pub(super) fn range_rule(&self, lang: Lang, range: &RangeInclusive<i64>) -> String {
        let [min, max] = [range.start(), range.end()].map(|bound| self.words(lang, &bound.to_string()));
        if is_unbounded(range) {
            lang.t(format!("不能小于 {min}。"), format!("Enter at least {min}."))
        } else {
            lang.t(format!("应在 {min} 至 {max} 之间。"), format!("Enter a value from {min} to {max}."))
        }
    }

    /// States the range of a quantity before it is entered; `None` if nobody would expect a wider one.
    pub(super) fn range_hint(&self, lang: Lang) -> Option<String> {
        let widest = match &self.kind {
            Kind::Lines(line) => return line.range_hint(lang),
            Kind::Yuan => Money::REQUEST_MAX.as_fen(),
            Kind::Percent => 1_000_000,
            Kind::Number | Kind::Duration | Kind::Megabytes => i64::MAX,
            _ => return None,
        };
        let range = self.range.as_ref()?;
        let has_min = *range.start() > 1;
        if is_unbounded(range) || *range.end() >= widest {
            return has_min.then(|| self.range_rule(lang, &(*range.start()..=i64::MAX)));
        }
        if has_min || matches!(self.kind, Kind::Number) {
            return Some(self.range_rule(lang, range));
        }
        // A minimum of one millisecond or one byte is not worth stating.
        Some(self.maximum_rule(lang, *range.end()))
    }

    fn maximum_rule(&self, lang: Lang, max: i64) -> String {
        let max = self.words(lang, &max.to_string());
        lang.t(format!("不能大于 {max}。"), format!("Enter at most {max}."))
    }

    /// Returns `true` if a unit of `size` ms is neither longer than the longest duration, nor finer than the shortest
    /// one needs.
    fn suits(&self, size: i128) -> bool {
        let (min, max) = self.range.clone().map_or((0, i64::MAX), RangeInclusive::into_inner);
        let shortest = i128::from(min.max(1_000).min(max));
        size <= i128::from(max) && TIME_UNITS.into_iter().all(|(_, other, ..)| other <= size || other > shortest)
    }

    /// Returns the name and the label of each unit that suits this duration, and of the `selected` one.
    pub(super) fn offered_units(&self, lang: Lang, selected: &str) -> Vec<(&'static str, &'static str)> {
        let offered = TIME_UNITS.into_iter().filter(|(name, size, ..)| *name == selected || self.suits(*size));
        offered.map(|(name, _, zh, en)| (name, lang.t(zh, en))).collect()
    }

    /// Returns the unit with which an empty duration starts: minutes, or else the longest unit that suits it.
    pub(super) fn default_unit(&self) -> &'static str {
        let suitable = TIME_UNITS.into_iter().filter(|(_, size, ..)| self.suits(*size));
        suitable.map(|(name, ..)| name).min_by_key(|name| *name != "min").unwrap_or("min")
    }

    pub(super) fn error(&self, code: ErrorCode, text: &str) -> FormError {
        FormError::new(&self.key, text, code.code())
    }

    /// Returns the error for a text that is not a value of this kind.
    fn malformed(&self, lang: Lang) -> FormError {
        use ErrorCode::{InvalidAmount, InvalidMsisdn, InvalidTime, InvalidValue};
        let (code, zh, en) = match self.kind {
            Kind::Yuan => (
                InvalidAmount,
                "请输入金额，最多两位小数，如 12.50。",
                "Enter an amount with at most two decimals, such as 12.50.",
            ),
            Kind::Percent => (
                InvalidValue,
                "请输入百分数，最多四位小数，如 0.6。",
                "Enter a percentage with at most four decimals, such as 0.6.",
            ),
            Kind::Duration => (
                InvalidValue,
                "请输入数字并选择单位，如 30 分钟。",
                "Enter a number and select its unit, such as 30 minutes.",
            ),
            Kind::Megabytes => {
                (InvalidValue, "请输入以 MB 计的整数，如 10。", "Enter a whole number of MB, such as 10.")
            }
            Kind::Day => (InvalidTime, "请输入日期，如 2027-01-31。", "Enter a date, such as 2027-01-31."),
            Kind::Time => (
                InvalidTime,
                "请输入日期和时间，如 2027-01-31 20:00。",
                "Enter a date and a time, such as 2027-01-31 20:00.",
            ),
            Kind::Month => {
                (InvalidTime, "请输入年份和月份，如 2027-01。", "Enter a year and a month, such as 2027-01.")
            }
            Kind::TimeOfDay => (InvalidTime, "请输入 00:00 至 23:59 之间的时间。", "Enter a time from 00:00 to 23:59."),
            Kind::Phone => (InvalidMsisdn, "请输入 11 位手机号码。", "Enter a mobile number of 11 digits."),
            Kind::YesNo | Kind::Switch => (InvalidValue, "请选择“是”或“否”。", "Select yes or no."),
            _ => (InvalidValue, "请输入整数。", "Enter a whole number."),
        };
        let range = self.range.as_ref().map(|range| self.range_rule(lang, range));
        let sentences: Vec<_> = [lang.t(zh, en)].into_iter().chain(range.as_deref()).collect();
        self.error(code, &sentences.join(lang.t("", " ")))
    }

    /// Converts the `text` of a single value, which is not empty. It does not check that a choice is offered.
    ///
    /// # Errors
    /// The error says what is allowed.
    pub fn parse(&self, lang: Lang, text: &str) -> Result<Value, FormError> {
        let narrow = half_width(text);
        let quantity = match self.kind {
            Kind::Yuan => parse_yuan(&plain_yuan(text)),
            Kind::Percent => scaled(narrow.trim_end_matches('%').trim(), PPM_PER_CENT),
            Kind::Megabytes => scaled(without_unit(&narrow, &["MB", "MiB"]), MIB),
            Kind::Duration => parse_duration(&narrow),
            Kind::Number => {
                let number = without_unit(&narrow, self.unit.as_ref().map_or(&[][..], |unit| &unit.0[..]));
                scaled(number.to_ascii_uppercase().trim_start_matches(self.prefix).trim(), 1)
            }
            _ => return self.parse_text(lang, text, &narrow),
        };
        let quantity = quantity.ok_or_else(|| self.malformed(lang))?;
        let range =
            self.range.clone().unwrap_or(0..=if matches!(self.kind, Kind::Percent) { 1_000_000 } else { i64::MAX });
        match i64::try_from(quantity) {
            Ok(fen) if range.contains(&fen) && matches!(self.kind, Kind::Yuan) && !self.is_integer => {
                Ok(yuan(fen).into())
            }
            Ok(quantity) if range.contains(&quantity) => Ok(quantity.into()),
            _ if quantity > (*range.end()).into()
                && *range.end() >= UNBOUNDED
                && !matches!(self.kind, Kind::Yuan | Kind::Duration) =>
            {
                Err(self.error(ErrorCode::OutOfRange, &self.maximum_rule(lang, *range.end())))
            }
            _ => Err(self.error(ErrorCode::OutOfRange, &self.range_rule(lang, &range))),
        }
    }

    fn parse_text(&self, lang: Lang, text: &str, narrow: &str) -> Result<Value, FormError> {
        let length = text.chars().count();
        if let Some(max) = self.chars_max.filter(|max| length > *max && !matches!(self.kind, Kind::Phone)) {
            let rule = lang.t(
                format!("最多 {max} 个字，现有 {length} 个。"),
                format!("Enter at most {max} characters. This text has {length}."),
            );
            return Err(self.error(ErrorCode::InvalidText, &rule));
        }
        let value = match self.kind {
            Kind::Day => parse_day(narrow).map(Value::from),
            Kind::Time => parse_time(narrow).map(Value::from),
            Kind::Month => parse_day(&format!("{}-01", narrow.replace(' ', "").trim_end_matches('月')))
                .and_then(|day| Some(day.get(..7)?.into())),
            Kind::TimeOfDay => parse_time_of_day(narrow).map(Value::from),
            Kind::Phone => Msisdn::parse_lenient(text).map(|number| number.to_string().into()),
            Kind::YesNo | Kind::Switch => text.parse::<bool>().ok().map(Value::from),
            _ if self.is_integer => text.parse::<i64>().ok().map(Value::from),
            _ => Some(text.into()),
        };
        value.ok_or_else(|| self.malformed(lang))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::task::input::{day, duration, megabytes, month, number, percent, phone, time, time_of_day, yuan};

    proptest! {
        #[test]
        fn quantity_survives_a_round_trip(base in 0..1_000_000_i64, factor in prop::sample::select(vec![1, 100, 60_000, 86_400_000])) {
            let value = json!(base * factor);
            for input in [yuan("a_fen", "", ""), percent("a", "", "").range(0..=i64::MAX), duration("a", "", ""), megabytes("a", "", ""), number("a", "", "")] {
                prop_assert_eq!(input.parse(Lang::Chinese, &input.text_of(&value)).ok(), Some(value.clone()));
            }
        }

        #[test]
        fn different_quantities_never_read_the_same(a in 0..1_i64 << 50, step in 1..1_000_i64) {
            for input in [yuan("a", "", ""), percent("a", "", ""), duration("a", "", ""), megabytes("a", "", "")] {
                let [first, second] = [a, a + step].map(|value| input.words(Lang::Chinese, &value.to_string()));
                prop_assert_ne!(first, second);
            }
        }

        #[test]
        fn any_text_is_a_value_or_an_error_in_chinese(text in "[-0-9.,%:T 万e]{1,45}( d| ms)?") {
            for input in [yuan("a", "", ""), percent("a", "", ""), duration("a", "", ""), time("a", "", ""), day("a", "", "")] {
                prop_assert!(input.parse(Lang::Chinese, &text).err().is_none_or(|error| error.text.ends_with('。')));
            }
        }
    }

    #[test]
    fn smallest_integer_is_shown_without_overflow() {
        let text = i128::MIN.to_string();
        for input in [yuan("a", "", ""), percent("a", "", ""), duration("a", "", ""), megabytes("a", "", "")] {
            assert!(input.text_of(&json!(text)).starts_with('-'));
            assert!(input.words(Lang::Chinese, &text).contains('-'));
        }
    }

    #[test]
    fn typed_values_are_converted_exactly() {
        for (input, text, expected) in [
            (percent("a", "", ""), "0.6", json!(6_000)),
            (percent("a", "", ""), "０．６％", json!(6_000)),
            (percent("a", "", ""), "0.60 %", json!(6_000)),
            (percent("a", "", ""), "0.0001", json!(1)),
            (yuan("a_fen", "", ""), "¥1,234.5元", json!(123_450)),
            (yuan("a", "", ""), "12", json!("12.00")),
            (duration("a", "", ""), "90 d", json!(7_776_000_000_i64)),
            (duration("a", "", ""), "1.5 h", json!(5_400_000)),
            (number("a", "", ""), "1,000", json!(1_000)),
            (number("a", "", "").prefix("T+"), "t＋1", json!(1)),
            (number("a", "", "").unit("天", "days"), "90 天", json!(90)),
            (number("a", "", "").unit("天", "days"), "90days", json!(90)),
            (megabytes("a", "", ""), "2 MB", json!(2 << 20)),
            (duration("a", "", ""), "90 天 min", json!(7_776_000_000_i64)),
            (duration("a", "", ""), "5毫秒 s", json!(5)),
            (month("a", "", ""), "2026 年 12 月", json!("2026-12")),
            (day("a", "", ""), "2026年12月6日", json!("2026-12-06")),
            (time("a", "", ""), "2026-12-26T20:00", json!("2026-12-26T20:00:00+08:00")),
            (time_of_day("a", "", ""), "9：30", json!("09:30")),
            (phone("a", "", ""), "+86 189 2200 1100", json!("18922001100")),
        ] {
            assert_eq!(input.parse(Lang::Chinese, text).ok(), Some(expected), "{text}");
        }
        assert_eq!(time("a", "", "").text_of(&json!("2026-12-26T16:30:00.000Z")), "2026-12-27T00:30");
    }

    #[test]
    fn error_says_what_is_allowed_in_the_users_units() {
        for (input, text, expected) in [
            (percent("a", "", "").range(0..=1_000_000), "101", "应在 0% 至 100% 之间。"),
            (percent("a", "", ""), "0.00001", "请输入百分数，最多四位小数，如 0.6。"),
            (duration("a", "", "").range(60_000..=86_400_000), "2 d", "应在 1 分钟 至 1 天 之间。"),
            (yuan("a", "", ""), "-1", "不能小于 ¥0.00。"),
            (yuan("a", "", ""), "0.001", "请输入金额，最多两位小数，如 12.50。"),
            (number("a", "", "").unit("天", "days").range(1..=31), "32", "应在 1 天 至 31 天 之间。"),
            (number("a", "", "").unit("天", "days").range(1..=31), "3 月", "请输入整数。应在 1 天 至 31 天 之间。"),
            (day("a", "", ""), "2027-02-30", "请输入日期，如 2027-01-31。"),
        ] {
            assert_eq!(input.parse(Lang::Chinese, text).expect_err(text).text, expected);
        }
    }
}
