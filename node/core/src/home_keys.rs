//! Cache of other provinces' public keys for encrypting payment passwords.
//!
//! ```text
//!  cached and fresh ─▶ used
//!  otherwise        ─▶ one request for all waiting callers ─┬─ success ─▶ cached
//!                                                           └─ failure ─▶ the stale key, if any
//! ```
//!
//! A stale key stays usable, because the home province decrypts with old key versions for as long as they are
//! configured.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_routing::{Dispatch, PeerError};
use mpss_runtime::Clock;
use mpss_secrets::password_encryption::HomeKey;
use parking_lot::Mutex;

/// Lifetime of a cached key, and therefore the longest delay before a rotated key is picked up.
const KEY_TTL: Duration = Duration::from_secs(600);

/// Cached keys of other provinces. Cheap to clone.
#[derive(Clone, Default)]
pub struct HomeKeys {
    slots: Arc<Mutex<BTreeMap<ProvinceId, Arc<Slot>>>>,
}

/// The cache entry of one province.
#[derive(Default)]
struct Slot {
    /// Held during a fetch, so that concurrent callers share its result.
    fetch_lock: tokio::sync::Mutex<()>,
    cached: Mutex<CachedKey>,
}

/// The cached key and the time until which it is used without a new request.
#[derive(Default)]
struct CachedKey {
    key: Option<HomeKey>,
    fresh_until: Duration,
    /// Time and error of the last failed request.
    failed: Option<(Duration, PeerError)>,
}

impl HomeKeys {
    /// Returns the key of `home`, fetching it unless a fresh one is cached.
    ///
    /// # Errors
    /// Fails if the fetch fails and no key is cached.
    pub async fn key_of(&self, home: ProvinceId, dispatch: &Dispatch, clock: &dyn Clock) -> Result<HomeKey, PeerError> {
        let slot = Arc::clone(self.slots.lock().entry(home).or_default());
        let started = clock.monotonic();
        if let Some(key) = slot.fresh(started) {
            return Ok(key);
        }
        let _guard = slot.fetch_lock.lock().await;
        if let Some(key) = slot.fresh(clock.monotonic()) {
            return Ok(key);
        }
        // A caller that waited for a failed fetch shares that failure instead of fetching again.
        if let Some(error) = slot.failed_since(started) {
            return slot.cached.lock().key.clone().ok_or(error);
        }
        let response = dispatch.encryption_key(home).await;
        slot.update(home, response, clock.monotonic())
    }

    /// Marks the key of `home` as stale, after that province failed to decrypt a password encrypted with it.
    pub fn mark_stale(&self, home: ProvinceId) {
        if let Some(slot) = self.slots.lock().get(&home) {
            slot.cached.lock().fresh_until = Duration::ZERO;
        }
    }
}

impl Slot {
    fn fresh(&self, now: Duration) -> Option<HomeKey> {
        let cached = self.cached.lock();
        cached.key.clone().filter(|_| now < cached.fresh_until)
    }

    fn failed_since(&self, started: Duration) -> Option<PeerError> {
        let cached = self.cached.lock();
        cached.failed.clone().filter(|(at, _)| *at > started).map(|(_, error)| error)
    }

    fn update(
        &self,
        home: ProvinceId,
        response: Result<mpss_routing::wire::EncryptionKeyMessage, PeerError>,
        now: Duration,
    ) -> Result<HomeKey, PeerError> {
        let mut cached = self.cached.lock();
        let read = response.and_then(|message| {
            HomeKey::read(&message).ok_or_else(|| {
                tracing::error!(%home, version = message.version, "the province returned an invalid key");
                PeerError::Unknown(home)
            })
        });
        match read {
            Ok(key) => {
                cached.fresh_until = now + KEY_TTL;
                cached.key = Some(key.clone());
                Ok(key)
            }
            Err(error) => {
                cached.failed = Some((now, error.clone()));
                cached.key.clone().ok_or(error)
            }
        }
    }
}

impl std::fmt::Debug for HomeKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("HomeKeys")
    }
}
