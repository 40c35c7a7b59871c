//! Cache of other provinces' public keys, to which payment passwords are sealed.
//!
//! ```text
//!  known and fresh ─▶ used
//!  else            ─▶ home is asked, once however many buyers wait ─┬─ answers     ─▶ kept
//!                                                                   └─ does not    ─▶ the old one, when there is one
//! ```
//!
//! A key that is known outlives its home province's silence: old versions are opened there for as long as they are
//! configured.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_routing::{Dispatch, PeerError};
use mpss_runtime::Clock;
use mpss_secrets::seal::HomeKey;
use parking_lot::Mutex;

/// How long a key is used without asking again: the longest until a new one is taken up.
const FRESH_FOR: Duration = Duration::from_secs(600);

/// Keys of other provinces. Cheap to clone.
#[derive(Clone, Default)]
pub struct HomeKeys {
    places: Arc<Mutex<BTreeMap<ProvinceId, Arc<Place>>>>,
}

/// Cached seal keys of one province.
#[derive(Default)]
struct Place {
    /// Whoever holds it asks; the others wait for what comes of it.
    asking: tokio::sync::Mutex<()>,
    known: Mutex<Known>,
}

/// The cached key and the time until which it is used without a new request.
#[derive(Default)]
struct Known {
    key: Option<HomeKey>,
    fresh_until: Duration,
    /// Time and error of the last failed request.
    failed: Option<(Duration, PeerError)>,
}

impl HomeKeys {
    /// The key of `home`, asked for when it is not known.
    ///
    /// # Errors
    /// When it is not known and can not be had.
    pub async fn key_of(&self, home: ProvinceId, dispatch: &Dispatch, clock: &dyn Clock) -> Result<HomeKey, PeerError> {
        let place = Arc::clone(self.places.lock().entry(home).or_default());
        let began = clock.monotonic();
        if let Some(key) = place.fresh(began) {
            return Ok(key);
        }
        let _turn = place.asking.lock().await;
        if let Some(key) = place.fresh(clock.monotonic()) {
            return Ok(key);
        }
        // Whoever waited while another asked in vain does not ask once more.
        if let Some(error) = place.failed_since(began) {
            return place.known.lock().key.clone().ok_or(error);
        }
        let answer = dispatch.seal_key(home).await;
        place.learn(home, answer, clock.monotonic())
    }

    /// Asks again before the key of `home` is used the next time: home did not take what was sealed to it.
    pub fn doubt(&self, home: ProvinceId) {
        if let Some(place) = self.places.lock().get(&home) {
            place.known.lock().fresh_until = Duration::ZERO;
        }
    }
}

impl Place {
    fn fresh(&self, now: Duration) -> Option<HomeKey> {
        let known = self.known.lock();
        known.key.clone().filter(|_| now < known.fresh_until)
    }

    fn failed_since(&self, began: Duration) -> Option<PeerError> {
        let known = self.known.lock();
        known.failed.clone().filter(|(at, _)| *at > began).map(|(_, error)| error)
    }

    fn learn(
        &self,
        home: ProvinceId,
        answer: Result<mpss_routing::wire::SealKeyMessage, PeerError>,
        now: Duration,
    ) -> Result<HomeKey, PeerError> {
        let mut known = self.known.lock();
        let read = answer.and_then(|message| {
            HomeKey::read(&message).ok_or_else(|| {
                tracing::error!(%home, version = message.version, "what the province gave is no key");
                PeerError::Unknown(home)
            })
        });
        match read {
            Ok(key) => {
                known.fresh_until = now + FRESH_FOR;
                known.key = Some(key.clone());
                Ok(key)
            }
            Err(error) => {
                known.failed = Some((now, error.clone()));
                known.key.clone().ok_or(error)
            }
        }
    }
}

impl std::fmt::Debug for HomeKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("HomeKeys")
    }
}
