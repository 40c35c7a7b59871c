//! Validation of human-readable strings such as names, titles and reasons. They appear on screens, in SMS and in
//! statements, so characters that hide, reorder or overprint text are rejected.

use std::collections::BTreeSet;

use crate::{ErrorCode, Problem};

/// Maximum number of combining marks on one character. Real scripts need two or three.
const COMBINING_MARKS_MAX: usize = 4;
/// Minimum number of different letters in the reason for a look at personal data.
const REASON_LETTERS_MIN: usize = 4;

/// Validates a string of 1 to `chars_max` characters (not bytes).
pub fn text(field: &'static str, value: &str, chars_max: usize) -> Result<String, Problem> {
    let reject =
        |detail: String, zh: &str| Err(Problem::field(ErrorCode::InvalidText, field, detail).in_chinese(zh.to_owned()));
    let unusual = "含有换行、不可见字符或特殊符号，请删除后重新输入";
    // A character has at most four bytes, so the first test also limits the work below.
    if value.len() > chars_max * 4 || value.chars().count() > chars_max {
        return reject(format!("at most {chars_max} characters"), &format!("最多 {chars_max} 个字"));
    }
    if value.trim().is_empty() {
        return reject("must not be empty".to_owned(), "请填写此项");
    }
    if value.trim() != value {
        return reject("must not begin or end with white space".to_owned(), "首尾不能有空格");
    }
    let mut marks = 0;
    for char in value.chars() {
        if let Some(reason) = forbidden_reason(char) {
            return reject(format!("contains U+{:04X}, {reason}", u32::from(char)), unusual);
        }
        marks = if is_combining(char) { marks + 1 } else { 0 };
        if marks > COMBINING_MARKS_MAX {
            return reject(format!("contains more than {COMBINING_MARKS_MAX} combining marks in a row"), unusual);
        }
    }
    if value.chars().next().is_some_and(is_combining) {
        return reject("begins with a combining mark".to_owned(), unusual);
    }
    Ok(value.to_owned())
}

/// Validates the reason for a look at personal data. An auditor learns nothing from a placeholder such as `.` or `1111`.
pub fn unmasking_reason(field: &'static str, value: &str) -> Result<String, Problem> {
    let reason = text(field, value, REASON_CHARS_MAX)?;
    let letters: BTreeSet<char> = reason.chars().filter(|char| char.is_alphabetic()).collect();
    if letters.len() < REASON_LETTERS_MIN {
        let detail = format!(
            "give the reason in words, with at least {REASON_LETTERS_MIN} different letters or Chinese characters"
        );
        let zh = format!("请用文字说明事由，至少包含 {REASON_LETTERS_MIN} 个不同的汉字或字母");
        return Err(Problem::field(ErrorCode::InvalidText, field, detail).in_chinese(zh));
    }
    Ok(reason)
}

/// Validates a short code, such as an agent's, as a string of at most [`CODE_CHARS_MAX`] characters.
pub fn code(field: &'static str, value: &str) -> Result<String, Problem> {
    text(field, value, CODE_CHARS_MAX)
}

/// Maximum length of a short code, in characters.
pub const CODE_CHARS_MAX: usize = 64;
/// Maximum length of an SP's name, in characters.
pub const NAME_CHARS_MAX: usize = 64;
/// Maximum length of a product title, in characters.
pub const TITLE_CHARS_MAX: usize = 100;
/// Maximum length of a reason, in characters.
pub const REASON_CHARS_MAX: usize = 200;
/// Maximum length of a URL, in bytes.
const URL_BYTES_MAX: usize = 1_024;

/// Validates an HTTP or HTTPS URL that has a host and no user name, such as a webhook target.
pub fn url(field: &'static str, value: &str) -> Result<String, Problem> {
    let zh = "请输入以 https:// 或 http:// 开头的完整网址，不含空格、汉字和用户名";
    let reject = |detail: &'static str| Err(Problem::field(ErrorCode::InvalidUrl, field, detail).in_chinese(zh));
    if value.len() > URL_BYTES_MAX || !value.bytes().all(|byte| byte.is_ascii_graphic()) {
        return reject("a URL has at most 1024 visible ASCII characters");
    }
    let Ok(uri) = value.parse::<axum::http::Uri>() else { return reject("not a URL") };
    if !matches!(uri.scheme_str(), Some("http" | "https")) {
        return reject("must start with http:// or https://");
    }
    let Some(authority) = uri.authority() else { return reject("must name a host") };
    if authority.host().is_empty() || authority.as_str().contains('@') || authority.as_str().ends_with(':') {
        return reject("must name a host, and no user");
    }
    Ok(value.to_owned())
}

fn forbidden_reason(char: char) -> Option<&'static str> {
    Some(match char {
        _ if char.is_control() => "a control character",
        '\u{200E}' | '\u{200F}' | '\u{061C}' | '\u{202A}'..='\u{202E}' | '\u{2066}'..='\u{2069}' => {
            "a bidirectional control character"
        }
        '\u{200B}' | '\u{2060}'..='\u{2065}' | '\u{206A}'..='\u{206F}' | '\u{FEFF}' | '\u{00AD}' | '\u{180E}' => {
            "an invisible character"
        }
        '\u{115F}' | '\u{1160}' | '\u{3164}' | '\u{FFA0}' => "an invisible character",
        '\u{2028}' | '\u{2029}' => "a line separator",
        '\u{FFF9}'..='\u{FFFD}' => "a replacement or annotation character",
        '\u{E000}'..='\u{F8FF}' | '\u{F0000}'..='\u{10FFFF}' => "a private-use character",
        '\u{E0000}'..='\u{E007F}' => "a tag character",
        '\u{FDD0}'..='\u{FDEF}' => "a noncharacter",
        _ if u32::from(char) & 0xFFFE == 0xFFFE => "a noncharacter",
        _ => return None,
    })
}

const fn is_combining(char: char) -> bool {
    matches!(char,
        '\u{0300}'..='\u{036F}' | '\u{0483}'..='\u{0489}' | '\u{0591}'..='\u{05BD}' | '\u{064B}'..='\u{065F}'
        | '\u{0E31}' | '\u{0E34}'..='\u{0E3A}' | '\u{0E47}'..='\u{0E4E}' | '\u{1AB0}'..='\u{1AFF}'
        | '\u{1DC0}'..='\u{1DFF}' | '\u{20D0}'..='\u{20FF}' | '\u{302A}'..='\u{302F}' | '\u{3099}'..='\u{309A}'
        | '\u{FE00}'..='\u{FE0F}' | '\u{FE20}'..='\u{FE2F}' | '\u{E0100}'..='\u{E01EF}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chinese_and_international_names_are_accepted() {
        for value in ["双色球", "Bus ticket (一日)", "Cà phê sữa đá", "Ⅷ №5 ½", "👨‍👩‍👧 票", "a", &"票".repeat(100)]
        {
            assert_eq!(text("title", value, 100).ok().as_deref(), Some(value), "{value}");
        }
    }

    #[test]
    fn length_is_counted_in_characters() {
        assert!(text("title", &"票".repeat(101), 100).is_err());
        assert!(text("title", &"𠮷".repeat(100), 100).is_ok());
        assert!(text("title", &"a".repeat(401), 100).is_err());
    }

    #[test]
    fn invisible_bidi_and_stacked_characters_are_rejected() {
        for value in [
            "",
            " ",
            "\t",
            "\u{3000}",
            " a",
            "a ",
            "a\u{0}b",
            "a\nb",
            "a\u{7f}",
            "a\u{85}b",
            "a\u{1b}[31m",
            "\u{202E}tset",
            "a\u{2066}b",
            "a\u{200F}b",
            "a\u{200B}b",
            "a\u{FEFF}b",
            "\u{3164}",
            "a\u{2028}b",
            "a\u{FFFD}",
            "a\u{E000}",
            "a\u{10FFFF}",
            "a\u{E0041}",
            "a\u{FDD0}",
            "a\u{1FFFE}",
            "\u{0301}a",
            "Z\u{0300}\u{0301}\u{0302}\u{0303}\u{0304}",
        ] {
            let problem = text("title", value, 100).expect_err(value);
            assert_eq!((problem.code(), problem.field_name()), ("invalid_text", Some("title")), "{value:?}");
        }
    }

    #[test]
    fn url_requires_http_scheme_and_host() {
        for value in ["http://127.0.0.1:8080/webhooks", "https://sp.example/a?b=c", "http://[::1]:1/"] {
            assert_eq!(url("webhook_url", value).ok().as_deref(), Some(value));
        }
        for value in [
            "",
            "/relative",
            "ftp://host/",
            "http://",
            "http:///path",
            "javascript:alert(1)",
            "http://user:pass@host/",
            "http://host:/",
            "http://ho st/",
            "http://主机/",
            &format!("http://host/{}", "a".repeat(2_000)),
        ] {
            let problem = url("webhook_url", value).expect_err(value);
            assert_eq!((problem.code(), problem.field_name()), ("invalid_url", Some("webhook_url")), "{value}");
        }
    }
}
