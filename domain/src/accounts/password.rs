//! Payment passwords in the state machine, which sees only an HMAC tag and the result of the proposer's verification,
//! never the password itself.

use serde::{Deserialize, Serialize};

use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::time::{BusinessDay, LogTime};

/// The stored form of a payment password: `HMAC-SHA-256(pepper, domain ‖ subscriber ‖ salt ‖ password)`. The pepper is
/// not part of the state, so a leaked snapshot cannot be brute-forced.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordVerifier {
    /// Number of the pepper that the tag was made with.
    pub pepper: u16,
    /// Random salt, new for each password.
    pub salt: [u8; 16],
    /// The HMAC-SHA-256 tag.
    pub tag: [u8; 32],
    /// The old system's hash function, if the tag covers an imported hash in place of the password.
    pub legacy: Option<Box<LegacyHashing>>,
}

named_enum! {
    /// The way in which an old system has hashed a password's digits.
    LegacyScheme {
        /// MD5, with the salt first.
        Md5SaltFirst "md5(salt+password)",
        /// MD5, with the salt last.
        Md5SaltLast "md5(password+salt)",
        /// SHA-256, with the salt first.
        Sha256SaltFirst "sha256(salt+password)",
        /// SHA-256, with the salt last.
        Sha256SaltLast "sha256(password+salt)",
        /// SM3, with the salt first.
        Sm3SaltFirst "sm3(salt+password)",
        /// SM3, with the salt last.
        Sm3SaltLast "sm3(password+salt)",
    }
}

/// The parameters of an imported password hash. The hash itself is not stored.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LegacyHashing {
    /// The hash function, and the position of the salt.
    pub scheme: LegacyScheme,
    /// The old system's salt; may be empty.
    pub salt: Box<[u8]>,
}

impl std::fmt::Debug for PasswordVerifier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PasswordVerifier").field("pepper", &self.pepper).finish_non_exhaustive()
    }
}

/// The result of the proposer's comparison of a password with the subscriber's verifier. It is proposed even if the
/// password is wrong: only `apply` counts failures and locks, so parallel guesses gain nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordCheck {
    /// The version of the verifier that was compared; 0 if the proposer found no subscriber.
    pub verifier_version: u32,
    /// Whether the password matched that verifier.
    pub matches: bool,
    /// Whether the sender has the subscriber's phone or session. Wrong passwords of other senders do not lock it out.
    pub by_owner: bool,
}

/// A subscriber's verifier and the count of wrong attempts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credential {
    /// Starts at 1 and increases with each change of password, SIM or owner.
    pub version: u32,
    /// The current verifier.
    pub verifier: PasswordVerifier,
    /// Number of wrong passwords on `failures_day`.
    pub failures: u8,
    /// The business day that `failures` refers to.
    pub failures_day: BusinessDay,
    /// Log time at which the lock for senders without the phone or a session ends; in the past if the password is not locked.
    pub locked_until: LogTime,
    /// Number of wrong passwords on `failures_day` from senders with the phone or a session.
    pub owner_failures: u8,
    /// Whether the subscriber has moved to this number, and its phone has not sent the password since. Only the ISMP
    /// then connects the two, so neither authorizes anything alone.
    pub has_unproven_number: bool,
    /// Number of times that the subscriber has signed out.
    pub sign_outs: u32,
    /// End of the restriction of payments after a reset, an unlock or a change of owner; in the past if there is none.
    pub restricted_until: LogTime,
    /// Sum of the debits since that restriction began, in fen.
    pub spent_while_restricted: Money,
}

impl Credential {
    /// Returns the end of the lock that applies at `now` to the owner, or to any other sender.
    #[must_use]
    pub fn lock_end(&self, by_owner: bool, now: LogTime, failures_max: u8) -> Option<LogTime> {
        (self.locked_until > now && (!by_owner || self.owner_failures >= failures_max)).then_some(self.locked_until)
    }

    /// Returns the version of valid sessions. It increases with each password change and each sign-out.
    #[must_use]
    pub const fn session_version(&self) -> u32 {
        self.version.saturating_add(self.sign_outs)
    }
}
