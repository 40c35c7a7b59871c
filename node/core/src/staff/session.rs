//! Sessions as bearer tokens: sealed, so that any node of the province serves any of them and none keeps one.

use mpss_domain::Msisdn;
use mpss_secrets::staff_keys::issuer_of;
use serde::{Deserialize, Serialize};

use super::Staff;

const PURPOSE: &str = "session";

/// The holder of a session.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum SessionOf {
    /// A person by name, and the log index of signing in.
    Person(String, u64),
    /// A subscriber, and the version of the password that was right.
    Subscriber(Msisdn, u32),
}

/// A session.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Session {
    /// Its holder.
    pub of: SessionOf,
    begun_ms: u64,
    used_ms: u64,
}

impl Session {
    /// A session ends when it is not used for so long, in ms.
    pub const IDLE_MS: u64 = 900_000;
    /// It ends in any case after so long, in ms.
    pub const WHOLE_MS: u64 = 8 * 3_600_000;
}

impl Staff {
    /// The token of a new session.
    #[must_use]
    pub fn begin_session(&self, of: SessionOf) -> String {
        self.renew_session(Session { of, begun_ms: self.real_ms(), used_ms: 0 })
    }

    /// The token of `session`, used just now.
    #[must_use]
    pub fn renew_session(&self, session: Session) -> String {
        let text = serde_json::json!(Session { used_ms: self.real_ms(), ..session }).to_string();
        format!(
            "mpss_{}_{}",
            self.context.province,
            self.keys.seal(PURPOSE, text.as_bytes(), &*self.context.seams.random)
        )
    }

    /// The session of a token of this province, while its time lasts. The state may have ended it before.
    #[must_use]
    pub fn open_session(&self, token: &str) -> Option<Session> {
        let session: Session = serde_json::from_slice(&self.keys.open(PURPOSE, issuer_of(token)?.1)?).ok()?;
        let age = |since| self.real_ms().saturating_sub(since);
        (age(session.used_ms) <= Session::IDLE_MS && age(session.begun_ms) <= Session::WHOLE_MS).then_some(session)
    }
}
