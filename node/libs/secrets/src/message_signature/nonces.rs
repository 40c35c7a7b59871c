//! Replay protection: a per-node cache of the nonces of accepted signatures.
//!
//! A nonce is kept until its signature is too old to be accepted anyway. Only verified signatures are recorded, so an
//! attacker without a key cannot fill the cache. A full cache rejects new signatures, because evicting a nonce early
//! would allow its replay.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;
use sha2::{Digest, Sha256};

use super::parsed::WINDOW_S;

/// Why a nonce is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NonceFault {
    /// The nonce was already used.
    #[error("the nonce was used before")]
    Used,
    /// The cache is full.
    #[error("the nonce cache is full")]
    Full,
}

/// Cache of the nonces of accepted signatures.
#[derive(Debug)]
pub struct Nonces {
    max: usize,
    cache: Mutex<Cache>,
}

#[derive(Debug, Default)]
struct Cache {
    nonces: BTreeSet<u128>,
    /// Nonces by the last second in which their signature is acceptable.
    by_expiry_s: BTreeMap<u64, Vec<u128>>,
}

impl Nonces {
    /// Creates a cache that holds at most `max` nonces.
    #[must_use]
    pub fn new(max: usize) -> Self {
        Self { max, cache: Mutex::default() }
    }

    /// Records the nonce of a signature by `key_id`, created at `created_s` and received at `now_s` (both in seconds
    /// since the Unix epoch).
    ///
    /// # Errors
    /// [`NonceFault::Used`] for a replay, [`NonceFault::Full`] if the cache is full.
    pub fn consume(&self, key_id: &str, nonce: &str, created_s: u64, now_s: u64) -> Result<(), NonceFault> {
        let mut digest = Sha256::new();
        for part in [key_id, nonce] {
            digest.update((part.len() as u64).to_be_bytes());
            digest.update(part.as_bytes());
        }
        let digest = digest.finalize();
        let entry = u128::from_be_bytes(digest[..16].try_into().expect("SHA-256 has 32 bytes"));
        let mut cache = self.cache.lock();
        cache.prune(now_s);
        if cache.nonces.contains(&entry) {
            return Err(NonceFault::Used);
        }
        if cache.nonces.len() >= self.max {
            return Err(NonceFault::Full);
        }
        cache.nonces.insert(entry);
        cache.by_expiry_s.entry(created_s.saturating_add(WINDOW_S)).or_default().push(entry);
        Ok(())
    }
}

impl Cache {
    fn prune(&mut self, now_s: u64) {
        while let Some(oldest) = self.by_expiry_s.first_entry().filter(|oldest| *oldest.key() < now_s) {
            for entry in oldest.remove() {
                self.nonces.remove(&entry);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nonce_is_single_use_while_signature_is_valid() {
        let nonces = Nonces::new(1_000);
        let take = |key, nonce, created, now| nonces.consume(key, nonce, created, now);
        assert_eq!(take("a", "n1", 1_000, 1_000), Ok(()));
        assert_eq!(take("a", "n1", 1_000, 1_300), Err(NonceFault::Used));
        assert_eq!(take("a", "n2", 1_000, 1_000), Ok(()));
        assert_eq!(take("b", "n1", 1_000, 1_000), Ok(()), "another key's");
        assert_eq!(take("an", "1", 1_000, 1_000), Ok(()), "key id and nonce are delimited");
        // By then the original signature has expired.
        assert_eq!(take("a", "n1", 1_301, 1_301), Ok(()));
        // The nonce of a future-dated signature is kept longer.
        assert_eq!(take("a", "n3", 1_600, 1_301), Ok(()));
        assert_eq!(take("a", "n3", 1_600, 1_900), Err(NonceFault::Used));
    }

    #[test]
    fn full_cache_never_evicts_unexpired_nonces() {
        let nonces = Nonces::new(2);
        assert_eq!(nonces.consume("a", "n1", 1_000, 1_000), Ok(()));
        assert_eq!(nonces.consume("a", "n2", 1_100, 1_100), Ok(()));
        assert_eq!(nonces.consume("a", "n3", 1_100, 1_100), Err(NonceFault::Full));
        assert_eq!(nonces.consume("a", "n1", 1_000, 1_100), Err(NonceFault::Used));
        assert_eq!(nonces.consume("a", "n3", 1_301, 1_301), Ok(()), "the first is too old by now");
        assert_eq!(nonces.consume("a", "n2", 1_100, 1_301), Err(NonceFault::Used));
    }
}
