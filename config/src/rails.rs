//! Payment rails: connections to the ISMP (phone bills) and the bank (cards).

use serde::Deserialize;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "rails.ismp_url", kind: Kind::UrlOrEmpty },
    Key { path: "rails.ismp_inbound_key", kind: Kind::LongKeyOrEmpty },
    number("rails.ismp_in_flight_max", 1, 10_000, "calls"),
];

/// Declares the settings that every bank has.
macro_rules! bank_keys {
    ($prefix:literal) => {
        &[
            Key { path: concat!($prefix, "address"), kind: Kind::PartnerAddressOrEmpty },
            Key { path: concat!($prefix, "institution"), kind: Kind::Digits { min: 8, max: 11 } },
            Key { path: concat!($prefix, "destination"), kind: Kind::Digits { min: 8, max: 11 } },
            Key { path: concat!($prefix, "terminal"), kind: Kind::Letters { exactly: 8 } },
            Key { path: concat!($prefix, "merchant"), kind: Kind::Letters { exactly: 15 } },
            Key { path: concat!($prefix, "merchant_category"), kind: Kind::Digits { min: 4, max: 4 } },
            Key { path: concat!($prefix, "length"), kind: Kind::OneOf(&["ascii", "binary", "packed"]) },
            Key { path: concat!($prefix, "length_counts"), kind: Kind::OneOf(&["rest", "whole"]) },
            Key { path: concat!($prefix, "header"), kind: Kind::OneOf(&["none", "unionpay"]) },
            Key { path: concat!($prefix, "coding"), kind: Kind::OneOf(&["host", "packed", "text"]) },
            Key {
                path: concat!($prefix, "mac"),
                kind: Kind::OneOf(&["none", "x9_9", "x9_19", "ecb_des", "ecb_triple_des", "ecb_sm4"]),
            },
            Key { path: concat!($prefix, "mac_over"), kind: Kind::OneOf(&["bytes", "fields"]) },
            Key { path: concat!($prefix, "mac_key"), kind: Kind::KeyOrEmpty },
            Key { path: concat!($prefix, "inbound_key"), kind: Kind::LongKeyOrEmpty },
            Key { path: concat!($prefix, "webhook_url"), kind: Kind::UrlOrEmpty },
            number(concat!($prefix, "in_flight_max"), 1, 10_000, "messages"),
            number(concat!($prefix, "connect_timeout_ms"), 10, 60_000, "ms"),
            number(concat!($prefix, "echo_interval_ms"), 100, 3_600_000, "ms"),
            number(concat!($prefix, "reconnect_min_ms"), 1, 60_000, "ms"),
            number(concat!($prefix, "reconnect_max_ms"), 1, 3_600_000, "ms"),
        ]
    };
}

pub(crate) const FIRST_BANK_KEYS: &[Key] = bank_keys!("rails.bank_");
pub(crate) const NAMED_BANK_KEYS: &[Key] = bank_keys!("banks.*.");

/// Addresses and protocol settings of the ISMP and the bank.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RailSettings {
    /// Base URL of the ISMP (Integrated Service Management Platform), which holds phone bills. If it is empty,
    /// phone-bill accounts cannot be opened.
    pub ismp_url: String,
    /// HMAC key of the ISMP's line events: 32 bytes as 64 hex digits; empty to reject them.
    pub ismp_inbound_key: String,
    /// Maximum number of payment calls that await a response of the ISMP.
    pub ismp_in_flight_max: usize,
    /// `[tls://]host:port` of the bank's front-end or the card switch; empty for none.
    pub bank_address: String,
    /// Acquiring institution code (field 32).
    pub bank_institution: String,
    /// Destination in the switch's header.
    pub bank_destination: String,
    /// Terminal id (field 41).
    pub bank_terminal: String,
    /// Merchant id (field 42).
    pub bank_merchant: String,
    /// Merchant category code (field 18).
    pub bank_merchant_category: String,
    /// Encoding of the length prefix: "ascii" (4 digits), "binary" (2 bytes) or "packed" (4 BCD digits).
    pub bank_length: String,
    /// Whether the length counts the "rest" of the message or the "whole".
    pub bank_length_counts: String,
    /// Header after the length: "none", or "unionpay" (46 bytes).
    pub bank_header: String,
    /// Encoding of fields: "host" (ASCII digits, raw bytes), "packed" (two digits per byte) or "text" (all ASCII).
    pub bank_coding: String,
    /// MAC algorithm: "none", "x9_9", "x9_19", "ecb_des", "ecb_triple_des" or "ecb_sm4".
    pub bank_mac: String,
    /// Input of the MAC: all preceding "bytes", or the "fields" that the switch selects.
    pub bank_mac_over: String,
    /// MAC key: 16 hex digits for single DES, otherwise 32; empty without a MAC.
    pub bank_mac_key: String,
    /// HMAC key of the bank's HTTP requests (bindings, top-ups, freezes): 32 bytes as 64 hex digits; empty to reject
    /// them.
    pub bank_inbound_key: String,
    /// The bank's webhook URL for binding requests and their status; empty if the bank polls.
    pub bank_webhook_url: String,
    /// Maximum number of messages that await a response.
    pub bank_in_flight_max: usize,
    /// Connect timeout, in ms.
    pub bank_connect_timeout_ms: u64,
    /// Idle time after which an echo test is sent, in ms.
    pub bank_echo_interval_ms: u64,
    /// Initial reconnect backoff, in ms; it doubles with each attempt.
    pub bank_reconnect_min_ms: u64,
    /// Maximum reconnect backoff, in ms.
    pub bank_reconnect_max_ms: u64,
}

impl RailSettings {
    /// Returns the HMAC key of the ISMP's line events, if one is set.
    #[must_use]
    pub fn ismp_inbound_key_bytes(&self) -> Option<zeroize::Zeroizing<Vec<u8>>> {
        hex::decode(&self.ismp_inbound_key).ok().filter(|key| !key.is_empty()).map(zeroize::Zeroizing::new)
    }

    /// Returns the defaults, for tools that connect to a bank without a node.
    ///
    /// # Panics
    /// Never: the defaults are compiled into the binary.
    #[must_use]
    pub fn defaults() -> Self {
        #[derive(Deserialize)]
        struct RailsSection {
            rails: RailSettings,
        }
        let text = config::File::from_str(include_str!("../defaults/rails.toml"), config::FileFormat::Toml);
        let read = config::Config::builder().add_source(text).build();
        read.and_then(config::Config::try_deserialize::<RailsSection>).expect("the defaults are complete").rails
    }
}

impl std::fmt::Debug for RailSettings {
    /// Omits the key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RailSettings")
            .field("ismp_url", &self.ismp_url)
            .field("bank_address", &self.bank_address)
            .field("bank_institution", &self.bank_institution)
            .finish_non_exhaustive()
    }
}

/// Settings that identify the province to the bank, with their defaults, which are only examples.
const BANK_IDENTITY: [(&str, &str); 3] =
    [("institution", "00010000"), ("terminal", "MPSS0001"), ("merchant", "898110048140001")];

/// Checks the length of the MAC key, and that the province has its own identity at the bank whose settings begin
/// with `prefix`.
pub(crate) fn check(checked: &mut CheckedValues, prefix: &str) {
    let path = |name: &str| format!("{prefix}{name}");
    let has_bank = checked.text(&path("address")).is_some_and(|address| !address.is_empty());
    for (key, example) in BANK_IDENTITY {
        if has_bank && checked.text(&path(key)) == Some(example) {
            checked.add(&path(key), "must be the code this province is known by at the bank".to_owned());
        }
    }
    let (Some(mac), Some(key)) = (checked.text(&path("mac")), checked.text(&path("mac_key"))) else { return };
    let digits = match mac {
        "none" => return,
        "x9_9" | "ecb_des" => 16,
        _ => 32,
    };
    if key.len() != digits {
        // Reported for the MAC setting, because a key is never shown.
        let expected = format!("needs {prefix}mac_key to have {digits} hex digits");
        checked.add(&path("mac"), expected);
    }
}
