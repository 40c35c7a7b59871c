//! SMS to subscribers through the ISAG (Integrated Service Access Gateway).

use serde::Deserialize;
use zeroize::{Zeroize, Zeroizing};

use crate::check::{CheckedValues, number};
use crate::isag::{ISAG_SECRET_CHARS_MIN, NUMBER_DIGITS};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "isag_sms.url", kind: Kind::UrlOrEmpty },
    Key { path: "isag_sms.sp_number", kind: Kind::AnyText },
    Key { path: "isag_sms.secret", kind: Kind::SecretText },
    Key { path: "isag_sms.product_id", kind: Kind::AnyText },
    Key { path: "isag_sms.source", kind: Kind::Digits { min: 3, max: 18 } },
    Key { path: "isag_sms.names", kind: Kind::OneOf(&["ctcc", "parlayx"]) },
    Key { path: "isag_sms.notify_url", kind: Kind::UrlOrEmpty },
    Key { path: "isag_sms.refuses_known_correlators", kind: Kind::Boolean },
    number("isag_sms.response_timeout_ms", 10, 300_000, "ms"),
];

/// SMS through the ISAG.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IsagSmsSettings {
    /// URL of the ISAG's Parlay X `SendSms` interface; empty if SMS are sent another way.
    pub url: String,
    /// This platform's number at the ISAG: 8 digits.
    pub sp_number: String,
    /// Secret shared with the ISAG; authenticates both sides.
    pub secret: String,
    /// Product to which the ISAG attributes the messages; may be empty.
    pub product_id: String,
    /// Service number: the sender of outbound SMS and the recipient of inbound SMS.
    pub source: String,
    /// XML namespaces: "ctcc" (China Telecom) or "parlayx" (ETSI).
    pub names: String,
    /// Callback URL for delivery receipts and inbound SMS.
    pub notify_url: String,
    /// Whether the ISAG rejects a repeated correlator (SVC0005), as Parlay X requires.
    pub refuses_known_correlators: bool,
    /// Response timeout, in ms.
    pub response_timeout_ms: u64,
}

impl std::fmt::Debug for IsagSmsSettings {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IsagSmsSettings")
            .field("url", &self.url)
            .field("sp_number", &self.sp_number)
            .field("source", &self.source)
            .field("names", &self.names)
            .finish_non_exhaustive()
    }
}

impl Drop for IsagSmsSettings {
    fn drop(&mut self) {
        self.secret.zeroize();
    }
}

impl IsagSmsSettings {
    /// Returns `true` if SMS are sent through the ISAG.
    #[must_use]
    pub const fn is_used(&self) -> bool {
        !self.url.is_empty()
    }

    /// The secret, wiped when it is dropped.
    #[must_use]
    pub fn secret(&self) -> Zeroizing<String> {
        Zeroizing::new(self.secret.clone())
    }
}

pub(crate) fn check(checked: &mut CheckedValues) {
    const URL: &str = "isag_sms.url";
    let is_set = |checked: &CheckedValues, key| checked.text(key).is_some_and(|text| !text.is_empty());
    if !is_set(checked, URL) {
        return;
    }
    for other in ["outbox.sms_url", "smpp.address"] {
        if is_set(checked, other) {
            let other = checked.shown(other);
            checked.add(URL, format!("only one SMS transport may be set: clear this or {other}"));
        }
    }
    let is_number = |text: &str| text.len() == NUMBER_DIGITS && text.bytes().all(|byte| byte.is_ascii_digit());
    if checked.text("isag_sms.sp_number").is_some_and(|text| !is_number(text)) {
        checked.add("isag_sms.sp_number", format!("must be {NUMBER_DIGITS} digits, with {URL}"));
    }
    if checked.text("isag_sms.secret").is_some_and(|text| text.chars().count() < ISAG_SECRET_CHARS_MIN) {
        let expected = format!("must have at least {ISAG_SECRET_CHARS_MIN} random characters, with {URL}");
        checked.add_secret("isag_sms.secret", expected);
    }
    if !is_set(checked, "isag_sms.notify_url") {
        checked.add("isag_sms.notify_url", format!("needed with {URL}"));
    }
}
