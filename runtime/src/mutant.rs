//! Deliberate bugs in the runtime that the simulations must detect. Compiled only with the `mutants` feature.

use std::sync::OnceLock;

/// A deliberate bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutant {
    /// Frames between replicas are accepted even if their checksum is wrong.
    CorruptMessageAccepted,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Self; 1] = [Self::CorruptMessageAccepted];

    /// Returns the mutant's command-line name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::CorruptMessageAccepted => "corrupt-message-accepted",
        }
    }

    /// Returns `true` if this mutant is enabled.
    #[must_use]
    pub fn is_planted(self) -> bool {
        PLANTED.get() == Some(&self)
    }
}

static PLANTED: OnceLock<Mutant> = OnceLock::new();

/// Enables a mutant for all nodes in this process. Only the first call has an effect.
pub fn plant(mutant: Mutant) {
    let _ = PLANTED.set(mutant);
}
