//! SMPP 3.4 connection to the SMSC (short message service centre).

use serde::Deserialize;
use zeroize::{Zeroize, Zeroizing};

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "smpp.address", kind: Kind::PartnerAddressOrEmpty },
    Key { path: "smpp.system_id", kind: Kind::AnyText },
    Key { path: "smpp.password", kind: Kind::SecretText },
    Key { path: "smpp.system_type", kind: Kind::AnyText },
    Key { path: "smpp.service_type", kind: Kind::AnyText },
    Key { path: "smpp.source", kind: Kind::Digits { min: 3, max: 18 } },
    number("smpp.source_extension_digits", 0, 2, "digits"),
    number("smpp.source_ton", 0, 6, ""),
    number("smpp.source_npi", 0, 18, ""),
    number("smpp.destination_ton", 0, 6, ""),
    number("smpp.destination_npi", 0, 18, ""),
    Key { path: "smpp.destination_prefix", kind: Kind::OneOf(&["", "86", "+86"]) },
    Key { path: "smpp.alphabet", kind: Kind::OneOf(&["gsm", "ucs2"]) },
    number("smpp.binds", 1, 32, "sessions"),
    number("smpp.window", 1, 1_000, "PDUs"),
    number("smpp.validity_s", 0, 2_592_000, "s"),
    number("smpp.response_timeout_ms", 10, 300_000, "ms"),
    number("smpp.connect_timeout_ms", 10, 60_000, "ms"),
    number("smpp.enquire_link_ms", 100, 3_600_000, "ms"),
    number("smpp.reconnect_min_ms", 1, 60_000, "ms"),
    number("smpp.reconnect_max_ms", 1, 3_600_000, "ms"),
    number("smpp.receipt_wait_ms", 100, 3_600_000, "ms"),
    number("smpp.give_up_ms", 100, 604_800_000, "ms"),
    number("smpp.receipt_overdue_ms", 100, 2_592_000_000, "ms"),
];

/// The SMPP connection to the SMSC.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SmppSettings {
    /// `[tls://]host:port` of the SMSC (SMPP 3.4); empty if SMS are sent another way. Only the leader connects.
    pub address: String,
    /// The `system_id` for binding.
    pub system_id: String,
    /// The password for binding: up to 8 ASCII characters.
    pub password: String,
    /// The `system_type` for binding; may be empty.
    pub system_type: String,
    /// The `service_type` of every message; may be empty.
    pub service_type: String,
    /// Service number: the sender of outbound SMS and the recipient of inbound SMS.
    pub source: String,
    /// Number of digits (0 to 2) appended to the service number.
    pub source_extension_digits: u8,
    /// Type of number of the service number.
    pub source_ton: u8,
    /// Numbering plan indicator of the service number.
    pub source_npi: u8,
    /// Type of number of subscribers' numbers.
    pub destination_ton: u8,
    /// Numbering plan indicator of subscribers' numbers.
    pub destination_npi: u8,
    /// Prefix of subscribers' numbers: "", "86" or "+86".
    pub destination_prefix: String,
    /// Encoding of messages without Chinese characters: "gsm" (if the SMSC's default alphabet is GSM 03.38) or "ucs2".
    pub alphabet: String,
    /// Maximum number of sessions.
    pub binds: usize,
    /// Maximum number of PDUs that await a response in one session.
    pub window: usize,
    /// Validity period of a message, in s; 0 for the SMSC's default.
    pub validity_s: u64,
    /// Response timeout, in ms.
    pub response_timeout_ms: u64,
    /// Timeout for connecting, and again for binding, in ms.
    pub connect_timeout_ms: u64,
    /// Idle time after which `enquire_link` is sent, in ms.
    pub enquire_link_ms: u64,
    /// Initial reconnect backoff, in ms; it doubles with each attempt.
    pub reconnect_min_ms: u64,
    /// Maximum reconnect backoff, in ms.
    pub reconnect_max_ms: u64,
    /// Time to wait for the receipt of a message whose response was lost, in ms.
    pub receipt_wait_ms: u64,
    /// Time after which the outcome of such a message is recorded as unknown, in ms.
    pub give_up_ms: u64,
    /// Age at which the SMSC is queried about an accepted message without a receipt, in ms; longer than the validity
    /// period.
    pub receipt_overdue_ms: u64,
}

impl std::fmt::Debug for SmppSettings {
    /// Omits the password.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SmppSettings")
            .field("address", &self.address)
            .field("system_id", &self.system_id)
            .field("source", &self.source)
            .field("window", &self.window)
            .finish_non_exhaustive()
    }
}

impl Drop for SmppSettings {
    fn drop(&mut self) {
        self.password.zeroize();
    }
}

impl SmppSettings {
    /// The password, wiped when it is dropped.
    #[must_use]
    pub fn password(&self) -> Zeroizing<String> {
        Zeroizing::new(self.password.clone())
    }
}

pub(crate) fn check(checked: &mut CheckedValues) {
    let is_enabled = checked.text("smpp.address").is_some_and(|address| !address.is_empty());
    if is_enabled && checked.text("outbox.sms_url").is_some_and(|url| !url.is_empty()) {
        let other = checked.shown("outbox.sms_url");
        checked.add("smpp.address", format!("only one SMS transport may be set: clear this or {other}"));
    }
    for (key, letters_max, needed) in
        [("smpp.system_id", 15, true), ("smpp.system_type", 12, false), ("smpp.service_type", 5, false)]
    {
        let Some(text) = checked.text(key) else { continue };
        if is_enabled && needed && text.is_empty() {
            checked.add(key, "needed with smpp.address".to_owned());
        } else if text.len() > letters_max || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            checked.add(key, format!("must be up to {letters_max} letters of ASCII"));
        }
    }
    let is_short = |text: &str| text.len() <= 8 && text.bytes().all(|byte| byte.is_ascii_graphic());
    if checked.text("smpp.password").is_some_and(|text| !is_short(text)) {
        checked.add_secret("smpp.password", "must be up to 8 letters of ASCII".to_owned());
    }
}
