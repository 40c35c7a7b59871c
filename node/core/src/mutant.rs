//! Deliberate bugs (mutants) that the simulation must detect. Compiled only with the `mutants` feature.

use std::sync::OnceLock;

/// A deliberate bug in a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// An SMS is marked as sent before the SMSC has accepted it.
    SmsDroppedOnCrash,
    /// A new leader ignores reversals that its predecessor had started to forward.
    ReversalLostOnLeaderChange,
    /// The province named in a message is not checked against the certificate.
    ClaimedProvinceTrusted,
    /// The first CDR file that a replica writes after a leader change lacks a record.
    CdrLostAtLeaderChange,
    /// A stored reply is returned even if the repetition has another password.
    ReplayWithoutPassword,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Self; 5] = [
        Self::SmsDroppedOnCrash,
        Self::ReversalLostOnLeaderChange,
        Self::ClaimedProvinceTrusted,
        Self::CdrLostAtLeaderChange,
        Self::ReplayWithoutPassword,
    ];

    /// Returns the name used on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::SmsDroppedOnCrash => "sms-dropped-on-crash",
            Self::ReversalLostOnLeaderChange => "reversal-lost-on-leader-change",
            Self::ClaimedProvinceTrusted => "claimed-province-trusted",
            Self::CdrLostAtLeaderChange => "cdr-lost-at-leader-change",
            Self::ReplayWithoutPassword => "replay-without-password",
        }
    }

    /// Returns `true` if this mutant is enabled.
    #[must_use]
    pub fn is_enabled(self) -> bool {
        ENABLED.get() == Some(&self)
    }
}

static ENABLED: OnceLock<Mutant> = OnceLock::new();

/// Enables a mutant in every node of this process. Only the first call has an effect.
pub fn enable(mutant: Mutant) {
    let _ = ENABLED.set(mutant);
}
