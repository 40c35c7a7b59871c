//! Seeded randomness. Each consumer has its own stream, so that an extra draw in one does not change the others.

use std::sync::Arc;

use mpss_runtime::Random;
use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A seeded random number generator.
#[derive(Debug)]
pub struct SeededRandom {
    seed: u64,
    draws: Mutex<SmallRng>,
}

impl SeededRandom {
    /// Creates the root generator of a run.
    #[must_use]
    pub fn new(seed: u64) -> Arc<Self> {
        Arc::new(Self { seed, draws: Mutex::new(SmallRng::seed_from_u64(seed)) })
    }

    /// Derives an independent generator from this one's seed and `label`.
    #[must_use]
    pub fn named(&self, label: &str) -> Arc<Self> {
        Self::new(xxh3_64_with_seed(label.as_bytes(), self.seed))
    }

    /// Returns a number in `low..=high`.
    #[must_use]
    pub fn between(&self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low) + 1)
    }

    /// Returns `true` with a probability of `parts` per million.
    #[must_use]
    pub fn chance(&self, parts: u32) -> bool {
        self.below(1_000_000) < u64::from(parts)
    }

    /// Returns a random element of `from`.
    ///
    /// # Panics
    /// If `from` is empty.
    #[must_use]
    pub fn pick<'a, T>(&self, from: &'a [T]) -> &'a T {
        &from[usize::try_from(self.below(from.len() as u64)).expect("an index")]
    }
}

impl Random for SeededRandom {
    fn fill(&self, bytes: &mut [u8]) {
        self.draws.lock().fill_bytes(bytes);
    }

    fn fork(&self, label: &str) -> Arc<dyn Random> {
        self.named(label)
    }
}
