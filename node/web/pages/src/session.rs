//! Stateless sessions, encrypted into a cookie with a key shared by all nodes of the province.

use data_encoding::HEXLOWER;
use mpss_config::PortalSettings;
use mpss_core::staff;
use mpss_domain::{Msisdn, State};
use mpss_runtime::Random;
use mpss_secrets::token::{TokenCipher, is_same, mac};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// Labels for deriving independent keys from the session key.
const SESSIONS: &[u8] = b"mpss-portal-session-v1";
const FORMS: &[u8] = b"mpss-portal-form-v1";
const REQUESTS: &[u8] = b"mpss-portal-request-v1";

/// Maximum length of a session cookie, in bytes.
const TOKEN_BYTES_MAX: usize = 2_048;
/// Length of a CSRF token and of an idempotency key, in characters.
const DIGEST_CHARS: usize = 40;

/// The user of a session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Identity {
    /// An anonymous visitor, who needs a session for CSRF tokens.
    Guest,
    /// A subscriber of this province.
    Subscriber {
        /// The subscriber's number.
        msisdn: u64,
        /// The session version at the time of the sign-in. A later one revokes the session.
        version: u32,
    },
    /// A guest who placed an order.
    Buyer {
        /// The buyer's number.
        msisdn: u64,
        /// The id of the order.
        order: String,
        /// True once the payment password or SMS code was given.
        authenticated: bool,
    },
    /// A staff user.
    Staff {
        /// The user's name.
        name: String,
        /// The log index of the sign-in.
        sign_in_index: u64,
    },
}

/// Contents of a session cookie.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub(crate) identity: Identity,
    /// Start of the session, in ms since 1970.
    pub(crate) begun_ms: u64,
    /// Time of last use recorded in the cookie, in ms since 1970.
    pub used_ms: u64,
    /// The session version of an authenticated buyer who is a subscriber of this province.
    pub(crate) buyer_version: Option<u32>,
    nonce: [u8; 16],
}

impl Session {
    /// Starts a session at `now_ms`, in ms since 1970.
    pub fn begin(identity: Identity, now_ms: u64, random: &dyn Random) -> Self {
        let mut nonce = [0; 16];
        random.fill(&mut nonce);
        Self { identity, begun_ms: now_ms, used_ms: now_ms, buyer_version: None, nonce }
    }

    /// Returns the number and session version of an authenticated subscriber of this province.
    pub(crate) fn holder(&self) -> Option<(Msisdn, u32)> {
        match self.identity {
            Identity::Subscriber { msisdn, version } => Some((Msisdn::new(msisdn)?, version)),
            Identity::Buyer { msisdn, .. } => Msisdn::new(msisdn).zip(self.buyer_version),
            Identity::Guest | Identity::Staff { .. } => None,
        }
    }

    /// Returns true if neither the idle nor the absolute timeout has passed.
    pub(crate) fn is_valid(&self, now_ms: u64, settings: &PortalSettings) -> bool {
        let (idle_ms, whole_ms) = match self.identity {
            Identity::Staff { .. } => (staff::Session::IDLE_MS, staff::Session::LIFETIME_MS),
            _ => (settings.idle_ms, settings.session_ms),
        };
        // Saturates because the issuing node's clock may be slightly ahead.
        now_ms.saturating_sub(self.used_ms) <= idle_ms && now_ms.saturating_sub(self.begun_ms) <= whole_ms
    }
}

/// Returns true if a sign-out, a password change or a line event has revoked the sessions of this version.
pub(crate) fn is_revoked(state: &State, (msisdn, version): (Msisdn, u32)) -> bool {
    // A lagging replica may have an older version than the session.
    state.subscriber(msisdn).map_or_else(|| state.password_version(msisdn), |row| row.credential.session_version())
        > version
}

/// Keys for session cookies, CSRF tokens and idempotency keys.
pub struct SessionKeys {
    /// One cipher per key version. The first encrypts.
    ciphers: Vec<TokenCipher>,
    forms: Zeroizing<Vec<u8>>,
    requests: Zeroizing<Vec<u8>>,
}

impl SessionKeys {
    /// Derives the keys from `key`.
    pub fn new(key: &[u8]) -> Self {
        Self {
            ciphers: vec![TokenCipher::new(&mac(key, &[SESSIONS]))],
            forms: mac(key, &[FORMS]),
            requests: mac(key, &[REQUESTS]),
        }
    }

    /// Loads all key versions. CSRF tokens and idempotency keys do not depend on the version, so open forms survive a
    /// rotation.
    pub fn of(settings: &mpss_config::Settings) -> Option<Self> {
        let (key, name) = (settings.portal.key_bytes()?, mpss_config::VersionedKey::Portal);
        let ciphers =
            [&key].into_iter().chain(&settings.other_keys(name)).flat_map(|key| Self::new(key).ciphers).collect();
        Some(Self { ciphers, ..Self::new(&settings.digest_key(name).unwrap_or(key)) })
    }

    /// Encrypts a session as the value of the cookie `name`.
    pub fn encrypt(&self, name: &str, session: &Session, random: &dyn Random) -> String {
        let text = Zeroizing::new(serde_json::to_vec(session).expect("a session can be written as JSON"));
        self.ciphers[0].encrypt(name, &text, random)
    }

    /// Decrypts the value of the cookie `name`. Returns `None` if it was made for another cookie or with an unknown
    /// key.
    pub fn decrypt(&self, name: &str, value: &str) -> Option<Session> {
        let text = (value.len() <= TOKEN_BYTES_MAX)
            .then(|| self.ciphers.iter().find_map(|cipher| cipher.decrypt(name, value)))??;
        serde_json::from_slice(&text).ok()
    }

    /// CSRF token of this session's forms.
    pub(crate) fn form_token(&self, session: &Session) -> String {
        short_mac(&self.forms, &[&session.nonce])
    }

    /// Returns true if `token` is this session's CSRF token.
    pub(crate) fn verify_form_token(&self, session: &Session, token: &str) -> bool {
        is_same(self.form_token(session).as_bytes(), token.as_bytes())
    }

    /// Returns the MAC of `values` that a form of `task` carries in a hidden field.
    pub(crate) fn values_mac(&self, task: &str, values: &str) -> String {
        short_mac(&self.forms, &[b"values\n", task.as_bytes(), b"\n", values.as_bytes()])
    }

    /// Returns true if `mac` is the [`Self::values_mac`] of `values`.
    pub(crate) fn verify_values(&self, task: &str, values: &str, mac: &str) -> bool {
        is_same(self.values_mac(task, values).as_bytes(), mac.as_bytes())
    }

    /// Derives the idempotency key of a form submission. Keys of different users never collide.
    pub fn idempotency_key(&self, user: &str, form: &str) -> String {
        short_mac(&self.requests, &[user.as_bytes(), b"\n", form.as_bytes()])
    }
}

fn short_mac(key: &[u8], parts: &[&[u8]]) -> String {
    let mut text = HEXLOWER.encode(&mac(key, parts));
    text.truncate(DIGEST_CHARS);
    text
}

/// Generates a random id.
pub fn random_id(random: &dyn Random) -> String {
    let mut bytes = [0; 16];
    random.fill(&mut bytes);
    HEXLOWER.encode(&bytes)
}
