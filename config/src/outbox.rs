//! Outbox: delivery of webhooks to SPs and of SMS to subscribers.

use std::time::Duration;

use mpss_domain::sms::SIGNATURE_CHARS_MAX;
use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "outbox.sms_url", kind: Kind::UrlOrEmpty },
    Key { path: "outbox.sms_inbound_key", kind: Kind::LongKeyOrEmpty },
    Key { path: "outbox.sms_signature", kind: Kind::AnyText },
    number("outbox.sms_inbound_age_max_ms", 0, 172_800_000, "ms"),
    number("outbox.sms_batch_max", 1, 10_000, "messages"),
    number("outbox.webhook_batch_max", 1, 10_000, "webhooks"),
    number("outbox.request_timeout_ms", 10, 300_000, "ms"),
    number("outbox.backoff_min_ms", 1, 60_000, "ms"),
    number("outbox.backoff_max_ms", 1, 3_600_000, "ms"),
];

/// Delivery of webhooks and SMS.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutboxSettings {
    /// URL of the HTTP SMS gateway. If it is empty and no other SMS transport is configured, messages stay in the
    /// outbox.
    pub sms_url: String,
    /// HMAC key with which the gateway signs inbound SMS: 32 bytes as 64 hex digits; empty to reject inbound SMS over
    /// HTTP.
    pub sms_inbound_key: String,
    /// The text with which every SMS begins, in both languages; may be empty.
    pub sms_signature: String,
    /// Age from which an inbound SMS that would change something is refused, in ms; 0 for no limit.
    pub sms_inbound_age_max_ms: u64,
    /// Maximum number of SMS per request.
    pub sms_batch_max: usize,
    /// Maximum number of webhook events per request to an SP.
    pub webhook_batch_max: usize,
    /// Timeout of a request to an SP or the SMS gateway, in ms.
    pub request_timeout_ms: u64,
    /// Initial retry backoff, in ms; it doubles with each attempt.
    pub backoff_min_ms: u64,
    /// Maximum retry backoff, in ms.
    pub backoff_max_ms: u64,
}

impl std::fmt::Debug for OutboxSettings {
    /// Omits the key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OutboxSettings")
            .field("sms_url", &self.sms_url)
            .field("sms_batch_max", &self.sms_batch_max)
            .finish_non_exhaustive()
    }
}

impl Drop for OutboxSettings {
    fn drop(&mut self) {
        zeroize::Zeroize::zeroize(&mut self.sms_inbound_key);
    }
}

impl OutboxSettings {
    /// Returns the HMAC key of inbound SMS, if it is set.
    ///
    /// # Panics
    /// If the settings were built by hand with an invalid value. Loaded settings are always valid.
    #[must_use]
    pub fn sms_inbound_key_bytes(&self) -> Option<Zeroizing<Vec<u8>>> {
        let key = || Zeroizing::new(hex::decode(&self.sms_inbound_key).expect("loaded settings have a key in hex"));
        (!self.sms_inbound_key.is_empty()).then(key)
    }

    /// Returns [`Self::request_timeout_ms`] as a duration.
    #[must_use]
    pub const fn request_timeout(&self) -> Duration {
        Duration::from_millis(self.request_timeout_ms)
    }
}

pub(crate) fn check(checked: &mut CheckedValues) {
    const SIGNATURE: &str = "outbox.sms_signature";
    let is_unfit = |text: &str| text.encode_utf16().count() > SIGNATURE_CHARS_MAX || text.contains(char::is_control);
    if checked.text(SIGNATURE).is_some_and(is_unfit) {
        checked.add(SIGNATURE, format!("must be one line of at most {SIGNATURE_CHARS_MAX} characters"));
    }
}
