//! Fault injection for simulated peers: latency, loss, refusals, duplicates and crashes. All simulators share these
//! settings, which are set at run time, globally or for one card or phone number.
//!
//! ```text
//!  request ─▶ [lost] ─▶ executed or refused ─▶ [response lost] ─▶ [late] ─▶ response, once or twice
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::routing::put;
use axum::{Json, Router};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde::{Deserialize, Serialize};

/// Denominator of fault rates.
const MILLION: u32 = 1_000_000;

/// Fault profile of a simulated peer. Rates are per million requests.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct FaultProfile {
    /// Latency of every response, in ms.
    pub latency_ms: u64,
    /// Rate of requests that are lost.
    pub lost: u32,
    /// Rate of requests that are executed but whose response is lost.
    pub response_lost: u32,
    /// Rate of responses that are delayed by `late_ms`.
    pub late: u32,
    /// Delay of late responses, in ms.
    pub late_ms: u64,
    /// Rate of responses that are sent twice.
    pub twice: u32,
    /// Rate of requests that are refused.
    pub refused: u32,
    /// Refusal code in the peer's protocol; empty selects its default.
    pub refusal: String,
    /// Rate of requests after which the peer crashes, dropping connections but keeping its state.
    pub crash: u32,
    /// If `true`, all requests are lost.
    pub dead: bool,
    /// Scripted faults for the next requests, after which the rates apply again.
    pub next: Vec<ScriptedFault>,
}

/// Fault of one request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ScriptedFault {
    /// No fault.
    None,
    /// The request is lost.
    Lost,
    /// The request is executed, but the response is lost.
    ResponseLost,
    /// The request is executed, and the response is delayed.
    Late,
    /// The response is sent twice.
    Twice,
    /// The request is refused.
    Refused,
    /// The request is executed, and the peer crashes before responding.
    Crash,
}

/// Faults that apply to one request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RequestFaults {
    /// `true` if the request is lost.
    pub lost: bool,
    /// Refusal code, if the request is refused.
    pub refused: Option<String>,
    /// `true` if the response is lost.
    pub response_lost: bool,
    /// Delay of the response, in ms.
    pub after_ms: u64,
    /// Number of times the response is sent.
    pub times: u32,
    /// `true` if the peer crashes before responding.
    pub crash: bool,
}

/// Fault injector: a default fault profile, overrides per card or phone number, and a seeded random generator.
pub struct FaultInjector {
    inner: Mutex<Inner>,
}

struct Inner {
    default_profile: ProfileState,
    /// Overrides by card or phone number.
    overrides: BTreeMap<String, ProfileState>,
    rng: StdRng,
}

/// A fault profile with its remaining scripted faults.
#[derive(Default)]
struct ProfileState {
    profile: FaultProfile,
    next: VecDeque<ScriptedFault>,
}

impl std::fmt::Debug for FaultInjector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FaultInjector")
            .field("faults", &self.inner.lock().default_profile.profile)
            .finish_non_exhaustive()
    }
}

impl FaultInjector {
    /// Creates an injector without faults. The same seed yields the same sequence of draws.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let default_profile = ProfileState::default();
        let overrides = BTreeMap::new();
        let rng = StdRng::seed_from_u64(seed);
        Self { inner: Mutex::new(Inner { default_profile, overrides, rng }) }
    }

    /// Sets the default fault profile.
    pub fn set_profile(&self, profile: FaultProfile) {
        self.inner.lock().default_profile = ProfileState::of(profile);
    }

    /// Sets the fault profile for one card or phone number, overriding the default.
    pub fn set_profile_for(&self, subject: &str, profile: FaultProfile) {
        self.inner.lock().overrides.insert(subject.to_owned(), ProfileState::of(profile));
    }

    /// Returns the default fault profile.
    #[must_use]
    pub fn profile(&self) -> FaultProfile {
        self.inner.lock().default_profile.current()
    }

    /// Returns the fault profile that applies to a card or phone number.
    #[must_use]
    pub fn profile_for(&self, subject: &str) -> FaultProfile {
        let inner = self.inner.lock();
        inner.overrides.get(subject).unwrap_or(&inner.default_profile).current()
    }

    /// Draws the faults of the next request.
    #[must_use]
    pub fn draw(&self) -> RequestFaults {
        let Inner { default_profile, rng, .. } = &mut *self.inner.lock();
        default_profile.draw(rng)
    }

    /// Draws the faults of the next request for a card or phone number.
    #[must_use]
    pub fn draw_for(&self, subject: &str) -> RequestFaults {
        let Inner { default_profile, overrides, rng } = &mut *self.inner.lock();
        overrides.get_mut(subject).unwrap_or(default_profile).draw(rng)
    }
}

/// HTTP control interface for testers.
impl FaultInjector {
    /// Returns the route `PUT {path}`, which sets the default fault profile.
    pub fn router(self: &Arc<Self>, path: &str) -> Router {
        Router::new().route(path, put(put_profile)).with_state(self.clone())
    }

    /// Returns the routes `PUT` and `GET {path}` for the fault profile of the card or phone number in the path.
    pub(super) fn router_for(self: &Arc<Self>, path: &str) -> Router {
        Router::new().route(path, put(put_profile_for).get(get_profile_for)).with_state(self.clone())
    }
}

async fn put_profile(
    State(injector): State<Arc<FaultInjector>>,
    Json(profile): Json<FaultProfile>,
) -> Json<FaultProfile> {
    injector.set_profile(profile);
    Json(injector.profile())
}

async fn put_profile_for(
    State(injector): State<Arc<FaultInjector>>,
    Path(subject): Path<String>,
    Json(profile): Json<FaultProfile>,
) -> Json<FaultProfile> {
    injector.set_profile_for(&subject, profile);
    Json(injector.profile_for(&subject))
}

async fn get_profile_for(
    State(injector): State<Arc<FaultInjector>>,
    Path(subject): Path<String>,
) -> Json<FaultProfile> {
    Json(injector.profile_for(&subject))
}

impl ProfileState {
    fn of(mut profile: FaultProfile) -> Self {
        let next = std::mem::take(&mut profile.next).into();
        Self { profile, next }
    }

    fn current(&self) -> FaultProfile {
        FaultProfile { next: self.next.iter().copied().collect(), ..self.profile.clone() }
    }

    fn draw(&mut self, rng: &mut StdRng) -> RequestFaults {
        let Self { profile, next } = self;
        let mut faults = RequestFaults { after_ms: profile.latency_ms, times: 1, ..RequestFaults::default() };
        if profile.dead {
            faults.lost = true;
            return faults;
        }
        let fault = next.pop_front().unwrap_or_else(|| {
            let rates = [
                (profile.lost, ScriptedFault::Lost),
                (profile.response_lost, ScriptedFault::ResponseLost),
                (profile.late, ScriptedFault::Late),
                (profile.twice, ScriptedFault::Twice),
                (profile.refused, ScriptedFault::Refused),
                (profile.crash, ScriptedFault::Crash),
            ];
            let mut roll = rng.random_range(0..MILLION);
            for (rate, fault) in rates {
                if roll < rate {
                    return fault;
                }
                roll -= rate.min(roll);
            }
            ScriptedFault::None
        });
        match fault {
            ScriptedFault::None => {}
            ScriptedFault::Lost => faults.lost = true,
            ScriptedFault::ResponseLost => faults.response_lost = true,
            ScriptedFault::Late => faults.after_ms += profile.late_ms,
            ScriptedFault::Twice => faults.times = 2,
            ScriptedFault::Refused => faults.refused = Some(profile.refusal.clone()),
            ScriptedFault::Crash => faults.crash = true,
        }
        faults
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripted_faults_precede_rates_and_rates_hold() {
        let injector = FaultInjector::new(7);
        assert_eq!(injector.draw(), RequestFaults { times: 1, ..RequestFaults::default() }, "no faults by default");
        let profile = FaultProfile {
            next: vec![ScriptedFault::Lost, ScriptedFault::Twice],
            twice: 250_000,
            ..FaultProfile::default()
        };
        injector.set_profile(profile.clone());
        assert_eq!(injector.profile(), profile);
        assert!(injector.draw().lost);
        assert_eq!(injector.draw().times, 2);
        let twice = (0..4_000).filter(|_| injector.draw().times == 2).count();
        assert!((800..1_200).contains(&twice), "a quarter of 4000, and it was {twice}");
        injector.set_profile(FaultProfile { dead: true, ..FaultProfile::default() });
        assert!(injector.draw().lost);
    }

    #[test]
    fn override_is_independent_of_default_profile() {
        let injector = FaultInjector::new(7);
        injector.set_profile_for(
            "a",
            FaultProfile { next: vec![ScriptedFault::None, ScriptedFault::Lost], ..FaultProfile::default() },
        );
        injector.set_profile(FaultProfile { dead: true, ..FaultProfile::default() });
        assert!(!injector.draw_for("a").lost);
        assert!(injector.draw().lost && injector.draw_for("b").lost);
        assert_eq!(
            injector.profile_for("a").next,
            [ScriptedFault::Lost],
            "other requests do not consume the scripted fault"
        );
        assert!(injector.draw_for("a").lost);
        assert!(!injector.draw_for("a").lost, "the override persists after its scripted faults");
    }
}
