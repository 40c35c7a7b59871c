//! HTML forms and query strings: `application/x-www-form-urlencoded`.

use mpss_core::amount::plain_yuan;
use mpss_domain::{Msisdn, without_grouping};
use zeroize::Zeroizing;

/// Maximum number of fields in a form.
const FIELDS_MAX: usize = 64;
/// Maximum number of fields in a staff user's form, which may have rows.
pub(crate) const STAFF_FIELDS_MAX: usize = 2_048;

/// Form fields by name. If a name repeats, [`Fields::get`] returns the first value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fields(Vec<(String, String)>);

/// Returns true for a path, with any query, that a browser cannot read as the URL of another site.
pub(crate) fn is_local_path(path: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_graphic() && letter != '\\';
    path.starts_with('/') && !path.starts_with("//") && path.chars().all(is_plain)
}

impl Fields {
    /// Parses a form, skipping fields that are not percent-encoded UTF-8.
    pub fn read(text: &str) -> Self {
        Self::read_at_most(text, FIELDS_MAX)
    }

    pub(crate) fn read_at_most(text: &str, fields_max: usize) -> Self {
        let pairs = text.split('&').filter(|part| !part.is_empty()).take(fields_max);
        Self(
            pairs
                .filter_map(|part| {
                    let (name, value) = part.split_once('=').unwrap_or((part, ""));
                    let name = decoded(name)?;
                    let value = normalize(&name, decoded(value)?);
                    Some((name, value))
                })
                .collect(),
        )
    }

    /// Returns the trimmed value of a field; empty if it is absent.
    pub fn get(&self, name: &str) -> &str {
        self.verbatim(name).trim()
    }

    /// Like [`Fields::get`], without trimming.
    pub(crate) fn verbatim(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// Returns `true` if the form has this field, even if it is empty.
    pub fn has(&self, name: &str) -> bool {
        self.0.iter().any(|(known, _)| known == name)
    }

    pub(crate) fn push(&mut self, name: String, value: String) {
        self.0.push((name, value));
    }

    /// Returns a field as a normalized phone number, or unchanged if it is not one.
    pub fn number(&self, name: &str) -> String {
        plain_number(self.get(name))
    }

    /// Returns the trimmed value of a field unless it is empty.
    pub fn non_empty(&self, name: &str) -> Option<&str> {
        Some(self.get(name)).filter(|text| !text.is_empty())
    }

    /// Returns a field that holds a path of this site, unless it could lead to another site.
    pub fn local_path(&self, name: &str) -> Option<&str> {
        self.non_empty(name).filter(|path| is_local_path(path))
    }

    /// Returns all values of a repeated field.
    pub fn all(&self, name: &str) -> Vec<&str> {
        self.0.iter().filter(|(known, _)| known == name).map(|(_, value)| value.trim()).collect()
    }

    /// Iterates over all fields except `name`, in order.
    pub fn without<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0.iter().filter(move |(known, _)| known != name).map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

impl FromIterator<(String, String)> for Fields {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(fields: I) -> Self {
        Self(fields.into_iter().collect())
    }
}

impl Drop for Fields {
    fn drop(&mut self) {
        // Forms contain passwords.
        for (_, value) in &mut self.0 {
            zeroize::Zeroize::zeroize(value);
        }
    }
}

/// Digit-only fields.
const DIGITS: [&str; 8] =
    ["payment_password", "new_payment_password", "again", "card_pin", "card_number", "code", "sms_code", "quantity"];

/// Returns `true` if a field of this name has an amount in yuan.
fn is_amount(name: &str) -> bool {
    ["amount", "price", "_limit"].iter().any(|end| name.ends_with(end)) || name.starts_with("cap_")
}

/// Normalizes full-width digits, digit grouping and currency signs. Other input is left for validation to reject.
fn normalize(name: &str, value: String) -> String {
    if DIGITS.contains(&name) {
        let bare = Zeroizing::new(without_grouping(&value));
        // The SMS says "reply Y123456".
        let bare = if name.ends_with("code") { bare.trim_start_matches(['Y', 'y']) } else { &bare };
        if !bare.is_empty() && bare.bytes().all(|byte| byte.is_ascii_digit()) {
            return bare.to_owned();
        }
    } else if is_amount(name) {
        return plain_yuan(&value);
    }
    value
}

/// Returns a phone number as the API writes it, or `text` if it is not one.
pub(crate) fn plain_number(text: &str) -> String {
    Msisdn::parse_lenient(text).map_or_else(|| text.to_owned(), |number| number.to_string())
}

fn decoded(text: &str) -> Option<String> {
    mpss_http::percent::decode_percent(&Zeroizing::new(text.replace('+', " ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phone_numbers_are_normalized() {
        for (given, expected) in [
            ("18922001100", "18922001100"),
            ("189+2200+1100", "18922001100"),
            ("189-2200-1100", "18922001100"),
            ("%2B86+189+2200+1100", "18922001100"),
            ("0086+18922001100", "18922001100"),
            ("(%2B86)189.2200.1100", "18922001100"),
            ("%E2%80%AD189%202200%201100%E2%80%AC", "18922001100"),
            ("%EF%BC%91%EF%BC%98922001100", "18922001100"),
            ("189%E2%80%912200%E2%80%931100", "18922001100"),
            ("somebody", "somebody"),
            ("0086", "0086"),
        ] {
            assert_eq!(Fields::read(&format!("msisdn={given}")).number("msisdn"), expected, "{given}");
        }
    }

    #[test]
    fn digits_and_amounts_are_normalized() {
        for (name, given, expected) in [
            ("card_pin", "1234 5678-9012", "123456789012"),
            ("payment_password", "４８２９１３", "482913"),
            ("code", "Y898417", "898417"),
            ("code", "260 253。", "260253"),
            ("code", "N123456", "N123456"),
            ("payment_password", "48291a", "48291a"),
            ("amount", "¥1,234.50元", "1234.50"),
            ("amount", "１２．５", "12.5"),
            ("amount", "1,5", "1,5"),
            ("amount", "12 50", "12 50"),
            ("price", "¥3.50", "3.50"),
            ("cap_voice", "15元", "15"),
            ("card_pin", "12345678.0", "12345678.0"),
            ("reason", "1 2", "1 2"),
        ] {
            assert_eq!(normalize(name, given.to_owned()), expected, "{name} {given}");
        }
    }

    #[test]
    fn fields_are_decoded_once() {
        let fields = Fields::read("title=%E5%8F%8C+%2B%26&empty=&title=second&bad=%zz&half=%4&noname");
        assert_eq!(fields.get("title"), "双 +&");
        for missing in ["empty", "bad", "half", "nothing"] {
            assert_eq!(fields.non_empty(missing), None, "{missing}");
        }
        assert_eq!(fields.without("title").count(), 2);
    }
}
