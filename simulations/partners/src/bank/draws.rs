//! The bank's random decisions.

use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A source of random decisions. Each depends only on the seed and its name, so that neither the order of requests nor
/// the rate of one behaviour changes another decision.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Draws(pub(super) u64);

impl Draws {
    /// Derives the source for one subject, such as a payout.
    pub(super) fn about(self, subject: &str) -> Self {
        Self(xxh3_64_with_seed(subject.as_bytes(), self.0))
    }

    /// Returns `true` with a probability of `rate` per million.
    pub(super) fn chance(self, name: &str, rate: u32) -> bool {
        self.about(name).0 % 1_000_000 < u64::from(rate)
    }

    /// Returns a number in `1..=max`, or 1 if `max` is 0.
    pub(super) fn up_to(self, name: &str, max: u8) -> u8 {
        1 + (self.about(name).0 % u64::from(max.max(1))) as u8
    }
}
