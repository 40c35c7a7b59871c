//! Strict JSON parsing: unknown fields, duplicate fields and trailing data are rejected, and errors name the field.

pub use mpss_client::{Secret, Str};
use mpss_domain::base::notation::without_byte_order_mark;
use serde::Deserialize;

use crate::{ErrorCode, Problem};

/// Parses one JSON object. Valid input takes one pass; after a failure a second pass finds the invalid field.
pub fn parse<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Result<T, Problem> {
    // Some editors and spreadsheets write a byte order mark.
    let body = without_byte_order_mark(body);
    // serde would also accept an array, and assign its values to the fields in order.
    if body.iter().find(|byte| !byte.is_ascii_whitespace()) != Some(&b'{') {
        return Err(not_an_object(body));
    }
    match serde_json::from_slice(body) {
        Ok(value) => Ok(value),
        Err(_) => Err(diagnose::<T>(body)),
    }
}

#[cold]
fn not_an_object(body: &[u8]) -> Problem {
    if body.iter().all(u8::is_ascii_whitespace) {
        return Problem::detailed(ErrorCode::MalformedJson, "the body is empty; a JSON object is expected");
    }
    match serde_json::from_slice::<serde::de::IgnoredAny>(body) {
        Ok(_) => Problem::detailed(ErrorCode::WrongType, "expected a JSON object"),
        Err(_) => ErrorCode::MalformedJson.into(),
    }
}

#[cold]
fn diagnose<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Problem {
    let mut deserializer = serde_json::Deserializer::from_slice(body);
    let Err(error) = serde_path_to_error::deserialize::<_, T>(&mut deserializer) else {
        return Problem::detailed(ErrorCode::MalformedJson, "unexpected data after the JSON object");
    };
    to_problem(error.path().to_string(), &error.into_inner())
}

/// Maps a JSON error to a problem that names the field.
fn to_problem(path: String, error: &serde_json::Error) -> Problem {
    if !error.is_data() {
        let position = format!("not JSON at line {}, column {}", error.line(), error.column());
        return Problem::detailed(ErrorCode::MalformedJson, position);
    }
    // Classify the error by serde's message. Never echo the value, which may be a password.
    let message = error.to_string();
    let within = |name: &str| match path.as_str() {
        "." => name.to_owned(),
        parent if parent == name || parent.ends_with(&format!(".{name}")) => parent.to_owned(),
        parent => format!("{parent}.{name}"),
    };
    if let Some(name) = between(&message, "missing field `", "`") {
        return Problem::field(ErrorCode::MissingField, within(name), "this field is required");
    }
    if let Some(name) = between(&message, "duplicate field `", "`") {
        return Problem::field(ErrorCode::DuplicateField, within(name), "this field is given twice");
    }
    if let Some(rest) = message.strip_prefix("unknown field `") {
        let (name, known) = rest.rsplit_once("`, expected ").unwrap_or((rest, ""));
        // The caller's field name may itself contain the separator; keep only the part before it.
        let (name, known) = match name.split_once("`, expected ") {
            Some((name, more)) => (name.to_owned(), format!("{more}`, {known}")),
            None => (name.to_owned(), known.to_owned()),
        };
        let known = known.rsplit_once(" at line ").map_or(known.as_str(), |(known, _)| known);
        return Problem::field(ErrorCode::UnknownField, within(&name), format!("expected {known}"));
    }
    let expected = message
        .rsplit_once(", expected ")
        .map(|(_, expected)| expected.rsplit_once(" at line ").map_or(expected, |(expected, _)| expected));
    let detail = expected.map_or_else(|| "unexpected value".to_owned(), |reason| format!("expected {reason}"));
    if path == "." {
        Problem::detailed(ErrorCode::WrongType, detail)
    } else {
        Problem::field(ErrorCode::WrongType, path, detail)
    }
}

fn between<'a>(text: &'a str, before: &str, after: &str) -> Option<&'a str> {
    text.strip_prefix(before)?.split_once(after).map(|(name, _)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    #[expect(dead_code, reason = "only read")]
    struct Inner {
        deep: u8,
    }

    #[derive(serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    #[expect(dead_code, reason = "only read")]
    struct Sample<'a> {
        #[serde(borrow)]
        name: Str<'a>,
        count: u32,
        inner: Option<Inner>,
    }

    fn rejection(body: &[u8]) -> (&'static str, Option<String>) {
        let problem = parse::<Sample<'_>>(body).err().expect("refused");
        assert_eq!(problem.status(), 400);
        (problem.code(), problem.field_name().map(str::to_owned))
    }

    #[test]
    fn error_names_the_invalid_field() {
        let deep = format!("{{\"name\":{}1{},\"count\":1}}", "[".repeat(10_000), "]".repeat(10_000));
        let deeper = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
        for (body, code, field) in [
            ("", "malformed_json", None),
            ("  \n", "malformed_json", None),
            ("{", "malformed_json", None),
            ("nul", "malformed_json", None),
            ("{\"name\":\"a\",\"count\":1} {}", "malformed_json", None),
            ("{\"name\":\"a\",\"count\":1,}", "malformed_json", None),
            ("{name:\"a\"}", "malformed_json", None),
            ("{\"name\":\"\\ud800\",\"count\":1}", "malformed_json", None),
            ("{\"name\":\"a\nb\",\"count\":1}", "malformed_json", None),
            ("\u{FEFF}{}", "missing_field", Some("name")),
            ("null", "wrong_type", None),
            ("[1]", "wrong_type", None),
            ("\"text\"", "wrong_type", None),
            ("[\"a\",1,null]", "wrong_type", None),
            (&deeper, "wrong_type", None),
            (&deep, "wrong_type", Some("name")),
            ("{}", "missing_field", Some("name")),
            ("{\"name\":\"a\"}", "missing_field", Some("count")),
            ("{\"name\":5,\"count\":1}", "wrong_type", Some("name")),
            ("{\"name\":null,\"count\":1}", "wrong_type", Some("name")),
            ("{\"name\":\"a\",\"count\":\"1\"}", "wrong_type", Some("count")),
            ("{\"name\":\"a\",\"count\":-1}", "wrong_type", Some("count")),
            ("{\"name\":\"a\",\"count\":1.5}", "wrong_type", Some("count")),
            ("{\"name\":\"a\",\"count\":4294967296}", "wrong_type", Some("count")),
            ("{\"name\":\"a\",\"count\":1,\"more\":1}", "unknown_field", Some("more")),
            ("{\"name\":\"a\",\"name\":\"b\",\"count\":1}", "duplicate_field", Some("name")),
            ("{\"name\":\"a\",\"count\":1,\"inner\":{\"deep\":\"x\"}}", "wrong_type", Some("inner.deep")),
            ("{\"name\":\"a\",\"count\":1,\"inner\":{}}", "missing_field", Some("inner.deep")),
            ("{\"name\":\"a\",\"count\":1,\"inner\":{\"wide\":1}}", "unknown_field", Some("inner.wide")),
            ("{\"name\":\"a\",\"count\":1,\"inner\":{\"deep\":1,\"deep\":1}}", "duplicate_field", Some("inner.deep")),
        ] {
            let shown: String = body.chars().take(80).collect();
            assert_eq!(rejection(body.as_bytes()), (code, field.map(str::to_owned)), "{shown}");
        }
        assert_eq!(rejection(b"{\"name\":\"\xff\",\"count\":1}").0, "malformed_json");
    }

    #[test]
    fn unknown_field_name_is_sanitized() {
        let body = "{\"name\":\"a\",\"count\":1,\"x`, expected <b>\\u202e`\":1}";
        let (code, field) = rejection(body.as_bytes());
        assert_eq!(code, "unknown_field");
        assert!(field.expect("a field").is_ascii());
    }

    #[test]
    fn error_does_not_echo_the_value() {
        let problem = parse::<Sample<'_>>(b"{\"name\":908172,\"count\":1}").err().expect("refused");
        assert!(!format!("{problem:?}").contains("908172"));
    }
}
