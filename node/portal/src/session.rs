//! Sessions: sealed into a cookie with a key that all nodes of the province have, so that any node serves any session and
//! none keeps one.

use data_encoding::HEXLOWER;
use mpss_config::PortalSettings;
use mpss_core::staff;
use mpss_runtime::Random;
use mpss_secrets::token::{TokenCipher, is_same, mac};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// Separate what is made of one key.
const SESSIONS: &[u8] = b"mpss-portal-session-v1";
const FORMS: &[u8] = b"mpss-portal-form-v1";
const REQUESTS: &[u8] = b"mpss-portal-request-v1";

/// The longest token that is opened, in bytes.
const TOKEN_BYTES_MAX: usize = 2_048;
/// Characters of a form's token and of a request id.
const DIGEST_CHARS: usize = 40;

/// The signed-in user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Identity {
    /// Nobody known yet: a form that was shown.
    Guest,
    /// A subscriber of this province, and the version of the password that was right.
    Subscriber { msisdn: u64, password: u32 },
    /// Whoever took this order without a session; `proved` when the number is surely theirs.
    Buyer { msisdn: u64, order: String, authenticated: bool },
    /// Somebody who signed in by name.
    Person { name: String },
    /// A person of the state, and the log index of signing in.
    Staff { name: String, begun: u64 },
}

/// A session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Session {
    pub(crate) who: Identity,
    /// Start of the session, in ms since 1970.
    pub(crate) begun_ms: u64,
    /// Time of last use, as far as the cookie says, in ms.
    pub(crate) used_ms: u64,
    nonce: [u8; 16],
}

impl Session {
    pub(crate) fn begin(who: Identity, now_ms: u64, random: &dyn Random) -> Self {
        let mut nonce = [0; 16];
        random.fill(&mut nonce);
        Self { who, begun_ms: now_ms, used_ms: now_ms, nonce }
    }

    /// Is it good at this time?
    pub(crate) fn is_valid(&self, now_ms: u64, settings: &PortalSettings) -> bool {
        let (idle_ms, whole_ms) = match self.who {
            Identity::Staff { .. } => (staff::Session::IDLE_MS, staff::Session::WHOLE_MS),
            _ => (settings.idle_ms, settings.session_ms),
        };
        // Clocks of two nodes differ a little: a session that begins in a moment has begun.
        now_ms.saturating_sub(self.used_ms) <= idle_ms && now_ms.saturating_sub(self.begun_ms) <= whole_ms
    }
}

/// Seals sessions, and marks forms and requests that belong to one.
pub(crate) struct SessionKeys {
    /// One for each version of the key; the first seals.
    ciphers: Vec<TokenCipher>,
    forms: Zeroizing<Vec<u8>>,
    requests: Zeroizing<Vec<u8>>,
}

impl SessionKeys {
    /// Sealing keys derived from `key`.
    pub(crate) fn new(key: &[u8]) -> Self {
        Self {
            ciphers: vec![TokenCipher::new(&mac(key, &[SESSIONS]))],
            forms: mac(key, &[FORMS]),
            requests: mac(key, &[REQUESTS]),
        }
    }

    /// With all versions of the key. Marks are the same under each, so a form outlasts a rotation and is carried out once.
    pub(crate) fn of(settings: &mpss_config::Settings) -> Option<Self> {
        let (key, name) = (settings.portal.key_bytes()?, mpss_config::VersionedKey::Portal);
        let ciphers =
            [&key].into_iter().chain(&settings.other_keys(name)).flat_map(|key| Self::new(key).ciphers).collect();
        Some(Self { ciphers, ..Self::new(&settings.digest_key(name).unwrap_or(key)) })
    }

    /// A session as the value of the cookie `name`.
    pub(crate) fn encrypt(&self, name: &str, session: &Session, random: &dyn Random) -> String {
        let text = Zeroizing::new(serde_json::to_vec(session).expect("a session can be written as JSON"));
        self.ciphers[0].seal(name, &text, random)
    }

    /// The session in the value of the cookie `name`; nothing when it was not sealed for it with this key.
    pub(crate) fn decrypt(&self, name: &str, value: &str) -> Option<Session> {
        let text = (value.len() <= TOKEN_BYTES_MAX)
            .then(|| self.ciphers.iter().find_map(|cipher| cipher.open(name, value)))??;
        serde_json::from_slice(&text).ok()
    }

    /// CSRF token of this session's forms.
    pub(crate) fn form_token(&self, session: &Session) -> String {
        short_mac(&self.forms, &[&session.nonce])
    }

    /// Does the form come from a page of this session?
    pub(crate) fn verify_form_token(&self, session: &Session, token: &str) -> bool {
        is_same(self.form_token(session).as_bytes(), token.as_bytes())
    }

    /// The request id under which a form is carried out: those of two people never meet, whatever they send.
    pub(crate) fn idempotency_key(&self, user: &str, form: &str) -> String {
        short_mac(&self.requests, &[user.as_bytes(), b"\n", form.as_bytes()])
    }
}

fn short_mac(key: &[u8], parts: &[&[u8]]) -> String {
    let mut text = HEXLOWER.encode(&mac(key, parts));
    text.truncate(DIGEST_CHARS);
    text
}

/// A request id for a form, drawn.
pub(crate) fn random_id(random: &dyn Random) -> String {
    let mut bytes = [0; 16];
    random.fill(&mut bytes);
    HEXLOWER.encode(&bytes)
}
