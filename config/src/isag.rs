//! Parlay X interface for SPs that are connected through the ISAG (Integrated Service Access Gateway), and the
//! directory of those SPs.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_domain::SpId;
use serde::Deserialize;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "isag.header_check", kind: Kind::OneOf(&["md5", "none"]) },
    number("isag.time_stamp_window_ms", 1_000, 3_600_000, "ms"),
    number("isag.replays_max", 1, 10_000_000, "messages"),
    number("isag.confirm_timeout_ms", 100, 600_000, "ms"),
    number("isag.requests_in_flight_max", 1, 100_000, "requests"),
    number("isag.message_bytes_max", 1_024, 1_048_576, "bytes"),
    number("isag.sms_requests_per_second", 0, 10_000, "requests"),
    Key { path: "isag_sps.*.sp_id", kind: Kind::Sp },
    Key { path: "isag_sps.*.webhook_url", kind: Kind::UrlOrEmpty },
];

/// Digits of an SP's number at the ISAG.
pub(crate) const NUMBER_DIGITS: usize = 8;

/// Minimum length of a secret for the ISAG's digests, in characters: 128 bits in Base64. All callers behind an ISAG
/// have its address, so a limit on guesses would lock out the secret's owner.
pub const ISAG_SECRET_CHARS_MIN: usize = 22;

/// The Parlay X interface for SPs that connect through the ISAG.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IsagSettings {
    /// Authentication of SPs that connect through the ISAG: "md5" or "none".
    pub header_check: String,
    /// Maximum difference between a message's time stamp and the current time, in ms.
    pub time_stamp_window_ms: u64,
    /// Capacity of the replay cache, in messages. While it is full, further messages are rejected.
    pub replays_max: usize,
    /// Time for which a charge request waits for the subscriber's confirmation, in ms. After it, the SP gets an unknown
    /// outcome and retries.
    pub confirm_timeout_ms: u64,
    /// Maximum number of concurrent requests, most of which wait for a subscriber.
    pub requests_in_flight_max: usize,
    /// Maximum size of a message, in bytes.
    pub message_bytes_max: usize,
    /// Rate limit of sendSms per SP and node, in requests per second; 0 for no limit.
    pub sms_requests_per_second: u32,
}

impl IsagSettings {
    /// Returns `true` if SPs must authenticate.
    #[must_use]
    pub fn checks_headers(&self) -> bool {
        self.header_check == "md5"
    }

    /// Returns [`Self::time_stamp_window_ms`] as a duration.
    #[must_use]
    pub const fn time_stamp_window(&self) -> Duration {
        Duration::from_millis(self.time_stamp_window_ms)
    }

    /// Returns [`Self::confirm_timeout_ms`] as a duration.
    #[must_use]
    pub const fn confirm_timeout(&self) -> Duration {
        Duration::from_millis(self.confirm_timeout_ms)
    }
}

/// An SP that is connected through the ISAG.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IsagSpSettings {
    /// Id of the SP, as admitted here.
    pub sp_id: String,
    /// Webhook URL; empty for the SP's usual one.
    pub webhook_url: String,
}

/// Returns `true` if `text` is an SP id.
pub(crate) fn is_sp(text: &str) -> bool {
    text.parse::<SpId>().is_ok()
}

/// Checks that no SP has two numbers, which would make its webhook URL ambiguous.
pub(crate) fn check(checked: &mut CheckedValues) {
    let numbers: Vec<String> = checked.names("isag_sps").into_iter().map(str::to_owned).collect();
    let mut seen: BTreeMap<String, String> = BTreeMap::new();
    for number in numbers {
        let key = format!("isag_sps.{number}.sp_id");
        let Some(sp) = checked.text(&key).map(str::to_owned) else { continue };
        match seen.get(&sp).map(|earlier| checked.shown(earlier)) {
            Some(other) => checked.add(&key, format!("must differ from {other}")),
            None => drop(seen.insert(sp, key)),
        }
    }
}
