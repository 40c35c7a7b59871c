//! Percent-encoding (RFC 3986 §2.1).

use std::borrow::Cow;

pub use mpss_client::encoded;
use percent_encoding::percent_decode_str;

/// Percent-decodes `text`, leaving `+` unchanged.
///
/// Returns `None` for a malformed escape or invalid UTF-8. `form_urlencoded::parse` accepts both and alters the value.
#[must_use]
pub fn decode_percent(text: &str) -> Option<String> {
    let is_escape =
        |rest: &str| matches!(rest.as_bytes(), [high, low, ..] if high.is_ascii_hexdigit() && low.is_ascii_hexdigit());
    if !text.split('%').skip(1).all(is_escape) {
        return None;
    }
    percent_decode_str(text).decode_utf8().ok().map(Cow::into_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unreserved_characters_stay_unescaped() {
        let (text, escaped) = ("aZ9-_.~ +/%&双", "aZ9-_.~%20%2B%2F%25%26%E5%8F%8C");
        assert_eq!(encoded(text), escaped);
        assert_eq!(decode_percent(escaped).as_deref(), Some(text));
    }

    #[test]
    fn malformed_escapes_and_invalid_utf8_are_rejected() {
        for text in ["%", "%4", "%zz", "%%41", "%+1", "%双", "%ff", "%E5%8F"] {
            assert_eq!(decode_percent(text), None, "{text}");
        }
    }
}
