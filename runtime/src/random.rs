//! The randomness abstraction.

use std::sync::Arc;

/// A source of random bytes: cryptographically secure in production, seeded in the simulator.
pub trait Random: Send + Sync + 'static {
    /// Fills `bytes` with random data.
    fn fill(&self, bytes: &mut [u8]);

    /// Returns an independent source for `label`, so that one consumer's draws do not affect another's sequence.
    fn fork(&self, label: &str) -> Arc<dyn Random>;

    /// Returns a random number below `limit`, or 0 if `limit` is 0.
    fn below(&self, limit: u64) -> u64 {
        let mut bytes = [0_u8; 8];
        self.fill(&mut bytes);
        // The modulo bias of limit / 2^64 is negligible for jitter.
        u64::from_le_bytes(bytes).checked_rem(limit).unwrap_or(0)
    }
}
