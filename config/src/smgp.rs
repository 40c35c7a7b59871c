//! SMGP 3.0.3 connection to China Telecom's short message gateway.

use serde::Deserialize;
use zeroize::{Zeroize, Zeroizing};

use crate::check::{CheckedValues, number};
use crate::key::{Key, Kind};

pub(crate) const KEYS: &[Key] = &[
    Key { path: "smgp.address", kind: Kind::PartnerAddressOrEmpty },
    Key { path: "smgp.client_id", kind: Kind::AnyText },
    Key { path: "smgp.pads_client_id", kind: Kind::Boolean },
    Key { path: "smgp.secret", kind: Kind::SecretText },
    Key { path: "smgp.accepts_any_authenticator", kind: Kind::Boolean },
    Key { path: "smgp.service_id", kind: Kind::AnyText },
    Key { path: "smgp.enterprise_code", kind: Kind::AnyText },
    Key { path: "smgp.alphabet", kind: Kind::OneOf(&["gb18030", "ucs2"]) },
    number("smgp.give_up_ms", 100, 604_800_000, "ms"),
];

/// The SMGP connection to the SMSC. Its service number, window and timeouts are those of [`crate::SmppSettings`].
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SmgpSettings {
    /// `[tls://]host:port` of the gateway; empty if SMS are sent another way. Only the leader connects.
    pub address: String,
    /// The `ClientID` for logging in: up to 8 ASCII characters.
    pub client_id: String,
    /// Whether the login's authenticator covers the zero bytes that fill a short `ClientID` to 8.
    pub pads_client_id: bool,
    /// The secret with which both ends authenticate: up to 15 ASCII characters.
    pub secret: String,
    /// Whether a gateway without TLS is trusted although its `AuthenticatorServer` is wrong.
    pub accepts_any_authenticator: bool,
    /// The `ServiceID` of every message; may be empty.
    pub service_id: String,
    /// The `MsgSrc` of every message; omitted if empty.
    pub enterprise_code: String,
    /// Encoding of an SMS that fits one message: "gb18030" or "ucs2".
    pub alphabet: String,
    /// Time after which a message with neither a response nor a report is recorded as unknown, in ms.
    pub give_up_ms: u64,
}

impl std::fmt::Debug for SmgpSettings {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SmgpSettings")
            .field("address", &self.address)
            .field("client_id", &self.client_id)
            .finish_non_exhaustive()
    }
}

impl Drop for SmgpSettings {
    fn drop(&mut self) {
        self.secret.zeroize();
    }
}

impl SmgpSettings {
    /// Returns `true` if SMS are sent over SMGP.
    #[must_use]
    pub const fn is_used(&self) -> bool {
        !self.address.is_empty()
    }

    /// Returns the `ClientID` as the login's authenticator covers it.
    #[must_use]
    pub fn hashed_client_id(&self) -> String {
        if self.pads_client_id { format!("{:\0<8}", self.client_id) } else { self.client_id.clone() }
    }

    /// Returns `true` if only the gateway's `AuthenticatorServer` can show that it is genuine.
    #[must_use]
    pub fn needs_authenticator(&self) -> bool {
        !self.accepts_any_authenticator && !self.address.starts_with("tls://")
    }

    /// The secret, wiped when it is dropped.
    #[must_use]
    pub fn secret(&self) -> Zeroizing<String> {
        Zeroizing::new(self.secret.clone())
    }
}

pub(crate) fn check(checked: &mut CheckedValues) {
    const ADDRESS: &str = "smgp.address";
    let is_set = |checked: &CheckedValues, key| checked.text(key).is_some_and(|text| !text.is_empty());
    if !is_set(checked, ADDRESS) {
        return;
    }
    for other in ["outbox.sms_url", "smpp.address", "isag_sms.url"] {
        if is_set(checked, other) {
            let other = checked.shown(other);
            checked.add(ADDRESS, format!("only one SMS transport may be set: clear this or {other}"));
        }
    }
    for (key, min, max) in
        [("smgp.client_id", 1, 8), ("smgp.secret", 1, 15), ("smgp.service_id", 0, 10), ("smgp.enterprise_code", 0, 8)]
    {
        let fits = |text: &str| (min..=max).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic());
        if checked.text(key).is_none_or(fits) {
            continue;
        }
        let expected = format!("must be {min} to {max} ASCII characters without spaces, with {ADDRESS}");
        if key == "smgp.secret" {
            checked.add_secret(key, expected);
        } else {
            checked.add(key, expected);
        }
    }
}
