//! IVR (interactive voice response) interface, and the gateways that may use it.

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "ivr.state_key", kind: Kind::LongKeyOrEmpty },
    Key { path: "ivr.languages", kind: Kind::OneOf(&["both", "chinese", "english"]) },
    Key { path: "ivr.operator", kind: Kind::AnyText },
    number("ivr.entry_attempts_max", 1, 9, "attempts"),
    number("ivr.entry_timeout_ms", 1_000, 60_000, "ms"),
    number("ivr.call_lifetime_ms", 10_000, 3_600_000, "ms"),
    number("ivr.call_steps_max", 2, 1_000, "steps"),
    Key { path: "ivr_gateways.*.key", kind: Kind::Pepper },
];

/// Maximum number of gateways. A request is verified against each gateway's key.
const GATEWAYS_MAX: usize = 16;

/// Maximum length of a gateway's name, in bytes.
pub(crate) const NAME_BYTES_MAX: usize = 32;

/// Maximum number of digits in the operator's number.
const OPERATOR_DIGITS_MAX: usize = 20;

/// The IVR interface.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IvrSettings {
    /// Key that signs the call state which the voice gateway stores: 32 bytes as 64 hex digits, the same on all nodes
    /// of a province; empty to disable IVR.
    pub state_key: String,
    /// Languages of the menus: "chinese", "english", or "both" to let the caller choose.
    pub languages: String,
    /// Number to which callers are transferred for a human operator; empty for none.
    pub operator: String,
    /// Maximum number of attempts for one input.
    pub entry_attempts_max: u8,
    /// Timeout for one input, in ms.
    pub entry_timeout_ms: u64,
    /// Maximum duration of a call, in ms.
    pub call_lifetime_ms: u64,
    /// Maximum number of steps in a call.
    pub call_steps_max: u32,
}

impl IvrSettings {
    /// The key that states of calls are signed with; `None` without voice menus.
    ///
    /// # Panics
    /// If the settings were built by hand with an invalid value. Loaded settings are always valid.
    #[must_use]
    pub fn state_key_bytes(&self) -> Option<Zeroizing<Vec<u8>>> {
        let key = || Zeroizing::new(hex::decode(&self.state_key).expect("loaded settings have a key in hex"));
        (!self.state_key.is_empty()).then(key)
    }
}

impl std::fmt::Debug for IvrSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IvrSettings")
            .field("state_key", &!self.state_key.is_empty())
            .field("languages", &self.languages)
            .field("operator", &self.operator)
            .field("entry_attempts_max", &self.entry_attempts_max)
            .field("call_lifetime_ms", &self.call_lifetime_ms)
            .finish_non_exhaustive()
    }
}

impl Drop for IvrSettings {
    fn drop(&mut self) {
        zeroize::Zeroize::zeroize(&mut self.state_key);
    }
}

/// A voice gateway.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IvrGatewaySettings {
    /// HMAC key of the gateway: 64 hex digits.
    pub key: String,
}

impl IvrGatewaySettings {
    /// The key as bytes.
    ///
    /// # Panics
    /// If the settings were built by hand with an invalid value. Loaded settings are always valid.
    #[must_use]
    pub fn key_bytes(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new(hex::decode(&self.key).expect("loaded settings have a key in hex"))
    }
}

impl std::fmt::Debug for IvrGatewaySettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("IvrGatewaySettings")
    }
}

impl Drop for IvrGatewaySettings {
    fn drop(&mut self) {
        zeroize::Zeroize::zeroize(&mut self.key);
    }
}

/// Checks that gateways have a state key and distinct HMAC keys, and that the operator's number is valid.
pub(crate) fn check(checked: &mut CheckedValues) {
    let names: Vec<String> = checked.names("ivr_gateways").into_iter().map(str::to_owned).collect();
    if !names.is_empty() && checked.text("ivr.state_key").is_some_and(str::is_empty) {
        checked.add_secret("ivr.state_key", "needed with gateways in ivr_gateways".to_owned());
    }
    let mut keys: Vec<(String, String)> = Vec::new();
    for (index, name) in names.into_iter().enumerate() {
        let path = format!("ivr_gateways.{name}.key");
        if index == GATEWAYS_MAX {
            checked.add_secret(&path, format!("there may be {GATEWAYS_MAX} gateways"));
        }
        let Some(key) = checked.text(&path).map(str::to_ascii_lowercase) else { continue };
        match keys.iter().find(|(_, earlier)| *earlier == key) {
            Some((other, _)) => checked.add_secret(&path, format!("must differ from {other}")),
            None => keys.push((path, key)),
        }
    }
    let is_number = |text: &str| text.len() <= OPERATOR_DIGITS_MAX && text.bytes().all(|byte| byte.is_ascii_digit());
    if checked.text("ivr.operator").is_some_and(|text| !is_number(text)) {
        checked.add("ivr.operator", format!("must be up to {OPERATOR_DIGITS_MAX} digits, or empty"));
    }
}
