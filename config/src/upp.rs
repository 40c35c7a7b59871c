//! Connection to the UPP (unified payment platform, 统一支付平台).

use serde::Deserialize;
use zeroize::Zeroizing;

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "upp.inbound_key", kind: Kind::LongKeyOrEmpty },
    Key { path: "upp.webhook_url", kind: Kind::UrlOrEmpty },
    Key { path: "upp.account_url", kind: Kind::UrlOrEmpty },
    number("upp.in_flight_max", 1, 10_000, "calls"),
    Key { path: "upp.virtual_accounts", kind: Kind::OneOf(&["here", "upp"]) },
];

/// The unified payment platform (UPP).
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UppSettings {
    /// HMAC key of requests from and to the UPP (unified payment platform, 统一支付平台): 32 bytes as 64 hex digits; empty to
    /// reject its requests. It is the same in all provinces and at the national platform, because requests are
    /// forwarded unchanged.
    pub inbound_key: String,
    /// The UPP's webhook URL for the results of pending payments; empty if it polls.
    pub webhook_url: String,
    /// Base URL of the UPP's virtual accounts; empty if it holds none.
    pub account_url: String,
    /// Maximum number of calls to those accounts that await a response.
    pub in_flight_max: usize,
    /// Holder of newly opened virtual accounts: "here" or "upp". Existing accounts do not move.
    pub virtual_accounts: String,
}

impl UppSettings {
    /// Returns `true` if the UPP holds newly opened virtual accounts.
    #[must_use]
    pub fn keeps_virtual_accounts(&self) -> bool {
        self.virtual_accounts == "upp"
    }

    /// The key as bytes; `None` without one.
    ///
    /// # Panics
    /// If the settings were built by hand with an invalid value. Loaded settings are always valid.
    #[must_use]
    pub fn inbound_key_bytes(&self) -> Option<Zeroizing<Vec<u8>>> {
        let key = || Zeroizing::new(hex::decode(&self.inbound_key).expect("loaded settings have a key in hex"));
        (!self.inbound_key.is_empty()).then(key)
    }
}

impl std::fmt::Debug for UppSettings {
    /// Omits the key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UppSettings")
            .field("webhook_url", &self.webhook_url)
            .field("account_url", &self.account_url)
            .field("virtual_accounts", &self.virtual_accounts)
            .finish_non_exhaustive()
    }
}

impl Drop for UppSettings {
    fn drop(&mut self) {
        zeroize::Zeroize::zeroize(&mut self.inbound_key);
    }
}

/// Checks that the key is set if a URL is, because unsigned requests could be forged.
pub(crate) fn check(checked: &mut CheckedValues) {
    let has_webhook = checked.text("upp.webhook_url").is_some_and(|url| !url.is_empty());
    if has_webhook && checked.text("upp.inbound_key") == Some("") {
        checked.add("upp.webhook_url", "needs upp.inbound_key, which signs webhooks".to_owned());
    }
    let is_authorization = checked.text("upp.account_url").is_some_and(|url| !url.is_empty());
    if is_authorization && checked.text("upp.inbound_key") == Some("") {
        checked.add("upp.account_url", "needs upp.inbound_key, which requests are signed with".to_owned());
    }
    if checked.text("upp.virtual_accounts") == Some("upp") && checked.text("upp.account_url") == Some("") {
        checked.add("upp.virtual_accounts", "needs upp.account_url".to_owned());
    }
}
