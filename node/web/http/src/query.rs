//! Strict parsing of query strings: unknown and duplicate parameters are rejected.

use mpss_values::Value;

use crate::percent::decode_percent;
use crate::{ErrorCode, Problem};

/// The decoded query parameters of a request.
#[derive(Debug, Default)]
pub struct Query(Vec<(&'static str, String)>);

impl Query {
    /// Parses `query`, in which each parameter must be one of `known` and occur once.
    pub fn read(query: &str, known: &'static [&'static str]) -> Result<Self, Problem> {
        let mut given = Vec::new();
        for part in query.split('&').filter(|part| !part.is_empty()) {
            let (name, value) = part.split_once('=').unwrap_or((part, ""));
            let Some(name) = known.iter().copied().find(|known| *known == name) else {
                let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
                return Err(Problem::field(
                    ErrorCode::UnknownField,
                    name.to_owned(),
                    format!("allowed parameters: {known}"),
                ));
            };
            if given.iter().any(|(before, _)| *before == name) {
                return Err(Problem::field(ErrorCode::DuplicateField, name, "this parameter is given twice"));
            }
            let value = decode(name, value)
                .ok_or_else(|| Problem::field(ErrorCode::InvalidText, name, "not percent-encoded UTF-8"))?;
            given.push((name, value));
        }
        Ok(Self(given))
    }

    /// Returns the value of an optional parameter.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(known, _)| *known == name).map(|(_, value)| value.as_str())
    }

    /// Returns the value of a required parameter.
    pub fn required(&self, name: &'static str) -> Result<&str, Problem> {
        self.get(name).ok_or_else(|| Problem::field(ErrorCode::MissingField, name, "this parameter is required"))
    }

    /// Parses an optional parameter.
    pub fn value<T: Value>(&self, name: &'static str) -> Result<Option<T::Parsed>, Problem> {
        self.get(name).map(|text| crate::validation::field::parse_as::<T>(name, text)).transpose()
    }

    /// Parses a boolean parameter, which defaults to `false`.
    pub fn flag(&self, name: &'static str) -> Result<bool, Problem> {
        self.get(name)
            .map_or(Ok(false), |text| crate::validation::field::choice(name, text, &[("true", true), ("false", false)]))
    }

    /// Parses an integer parameter from 1 to `max`, which defaults to `default`.
    pub fn limit(&self, name: &'static str, default: usize, max: usize) -> Result<usize, Problem> {
        let Some(text) = self.get(name) else { return Ok(default) };
        text.parse()
            .ok()
            .filter(|limit| (1..=max).contains(limit))
            .ok_or_else(|| Problem::field(ErrorCode::OutOfRange, name, format!("a whole number from 1 to {max}")))
    }
}

/// Parameters that hold a phone number, which may begin with `+`.
const PHONE_PARAMETERS: [&str; 3] = ["msisdn", "caller", "called"];

/// Percent-decodes `value`. A `+` becomes a space, except at the start of a phone number and in the UTC offset of a
/// time.
fn decode(name: &str, value: &str) -> Option<String> {
    let is_digits = |digits: &str| !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    if PHONE_PARAMETERS.contains(&name) && value.strip_prefix('+').is_some_and(is_digits) {
        return Some(value.to_owned());
    }
    let is_time = |time: &str| time.contains(':') && time.bytes().all(|byte| matches!(byte, b'0'..=b':' | b'.'));
    let mut parts = value.split('+');
    let mut text = decode_percent(parts.next()?)?;
    for part in parts {
        let begins_offset = text.rsplit_once(['T', 't']).is_some_and(|(_, time)| is_time(time));
        text.push(if begins_offset { '+' } else { ' ' });
        text.push_str(&decode_percent(part)?);
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KNOWN: &[&str] = &["msisdn", "explain", "limit"];

    #[test]
    fn known_parameters_are_parsed() {
        let query = Query::read("msisdn=%2B8618912345678&explain=true&limit=7", KNOWN).expect("valid");
        assert_eq!(query.get("msisdn"), Some("+8618912345678"));
        assert_eq!(query.flag("explain"), Ok(true));
        assert_eq!(query.limit("limit", 10, 100), Ok(7));
        assert_eq!(Query::read("msisdn=+8618912345678", KNOWN).expect("valid").get("msisdn"), Some("+8618912345678"));
    }

    #[test]
    fn plus_decodes_to_space_except_in_utc_offsets() {
        for (given, expected) in [
            ("li+hua", "li hua"),
            ("li%2Bhua", "li+hua"),
            ("E+2026-10", "E 2026-10"),
            ("+1001", " 1001"),
            ("2026-12-22t08:00:00+08:00", "2026-12-22t08:00:00+08:00"),
            ("2026-12-22T08:00:00+08:00", "2026-12-22T08:00:00+08:00"),
            ("2026-12-22T08:00:00.5+0800", "2026-12-22T08:00:00.5+0800"),
            ("2026-12-22T08:00+08%3A00", "2026-12-22T08:00+08:00"),
            ("Tom+Lee", "Tom Lee"),
            ("T1+hua", "T1 hua"),
            ("T1+2", "T1 2"),
            ("+", " "),
        ] {
            assert_eq!(decode("from", given).as_deref(), Some(expected), "{given}");
        }
    }

    #[test]
    fn errors_name_the_parameter() {
        for (query, code, field) in [
            ("who=1", "unknown_field", "who"),
            ("msisdn=1&msisdn=2", "duplicate_field", "msisdn"),
            ("msisdn=%f", "invalid_text", "msisdn"),
            ("msisdn=%ff", "invalid_text", "msisdn"),
        ] {
            let problem = Query::read(query, KNOWN).expect_err(query);
            assert_eq!((problem.code(), problem.field_name()), (code, Some(field)), "{query}");
        }
        let query = Query::read("explain=maybe&limit=0", KNOWN).expect("read");
        assert_eq!(query.flag("explain").expect_err("no").code(), "invalid_choice");
        assert_eq!(query.limit("limit", 10, 100).expect_err("no").code(), "out_of_range");
        assert_eq!(query.required("msisdn").expect_err("no").code(), "missing_field");
    }
}
