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
pub struct Manner {
    /// Latency of every response, in ms.
    pub latency_ms: u64,
    /// Rate of requests that are lost.
    pub lost: u32,
    /// Rate of requests that are executed but whose response is lost.
    pub answer_lost: u32,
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
    pub next: Vec<Trouble>,
}

/// Fault of one request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trouble {
    /// No fault.
    None,
    /// The request is lost.
    Lost,
    /// The request is executed, but the response is lost.
    AnswerLost,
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
pub struct Fate {
    /// `true` if the request is lost.
    pub lost: bool,
    /// Refusal code, if the request is refused.
    pub refused: Option<String>,
    /// `true` if the response is lost.
    pub answer_lost: bool,
    /// Delay of the response, in ms.
    pub after_ms: u64,
    /// Number of times the response is sent.
    pub times: u32,
    /// `true` if the peer crashes before responding.
    pub crash: bool,
}

/// Fault injector: a default fault profile, overrides per card or phone number, and a seeded random generator.
pub struct Temper {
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
    manner: Manner,
    next: VecDeque<Trouble>,
}

impl std::fmt::Debug for Temper {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Temper").field("manner", &self.inner.lock().default_profile.manner).finish_non_exhaustive()
    }
}

impl Temper {
    /// Creates an injector without faults. The same seed yields the same sequence of draws.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let (default_profile, overrides, rng) = (ProfileState::default(), BTreeMap::new(), StdRng::seed_from_u64(seed));
        Self { inner: Mutex::new(Inner { default_profile, overrides, rng }) }
    }

    /// Sets the default fault profile.
    pub fn behave(&self, manner: Manner) {
        self.inner.lock().default_profile = ProfileState::of(manner);
    }

    /// Sets the fault profile for one card or phone number, overriding the default.
    pub fn behave_to(&self, subject: &str, manner: Manner) {
        self.inner.lock().overrides.insert(subject.to_owned(), ProfileState::of(manner));
    }

    /// Returns the default fault profile.
    #[must_use]
    pub fn manner(&self) -> Manner {
        self.inner.lock().default_profile.now()
    }

    /// Returns the fault profile that applies to a card or phone number.
    #[must_use]
    pub fn manner_to(&self, subject: &str) -> Manner {
        let inner = self.inner.lock();
        inner.overrides.get(subject).unwrap_or(&inner.default_profile).now()
    }

    /// Draws the faults of the next request.
    #[must_use]
    pub fn fate(&self) -> Fate {
        let Inner { default_profile, rng, .. } = &mut *self.inner.lock();
        default_profile.fate(rng)
    }

    /// Draws the faults of the next request for a card or phone number.
    #[must_use]
    pub fn fate_to(&self, subject: &str) -> Fate {
        let Inner { default_profile, overrides, rng } = &mut *self.inner.lock();
        overrides.get_mut(subject).unwrap_or(default_profile).fate(rng)
    }
}

/// HTTP control interface for testers.
impl Temper {
    /// Returns the route `PUT {path}`, which sets the default fault profile.
    pub fn router(self: &Arc<Self>, path: &str) -> Router {
        Router::new().route(path, put(behave)).with_state(self.clone())
    }

    /// Returns the routes `PUT` and `GET {path}` for the fault profile of the card or phone number in the path.
    pub(super) fn router_to(self: &Arc<Self>, path: &str) -> Router {
        Router::new().route(path, put(behave_to).get(show_to)).with_state(self.clone())
    }
}

async fn behave(State(temper): State<Arc<Temper>>, Json(manner): Json<Manner>) -> Json<Manner> {
    temper.behave(manner);
    Json(temper.manner())
}

async fn behave_to(
    State(temper): State<Arc<Temper>>,
    Path(subject): Path<String>,
    Json(manner): Json<Manner>,
) -> Json<Manner> {
    temper.behave_to(&subject, manner);
    Json(temper.manner_to(&subject))
}

async fn show_to(State(temper): State<Arc<Temper>>, Path(subject): Path<String>) -> Json<Manner> {
    Json(temper.manner_to(&subject))
}

impl ProfileState {
    fn of(mut manner: Manner) -> Self {
        let next = std::mem::take(&mut manner.next).into();
        Self { manner, next }
    }

    fn now(&self) -> Manner {
        Manner { next: self.next.iter().copied().collect(), ..self.manner.clone() }
    }

    fn fate(&mut self, rng: &mut StdRng) -> Fate {
        let Self { manner, next } = self;
        let mut fate = Fate { after_ms: manner.latency_ms, times: 1, ..Fate::default() };
        if manner.dead {
            fate.lost = true;
            return fate;
        }
        let fault = next.pop_front().unwrap_or_else(|| {
            let rates = [
                (manner.lost, Trouble::Lost),
                (manner.answer_lost, Trouble::AnswerLost),
                (manner.late, Trouble::Late),
                (manner.twice, Trouble::Twice),
                (manner.refused, Trouble::Refused),
                (manner.crash, Trouble::Crash),
            ];
            let mut roll = rng.random_range(0..MILLION);
            for (rate, fault) in rates {
                if roll < rate {
                    return fault;
                }
                roll -= rate.min(roll);
            }
            Trouble::None
        });
        match fault {
            Trouble::None => {}
            Trouble::Lost => fate.lost = true,
            Trouble::AnswerLost => fate.answer_lost = true,
            Trouble::Late => fate.after_ms += manner.late_ms,
            Trouble::Twice => fate.times = 2,
            Trouble::Refused => fate.refused = Some(manner.refusal.clone()),
            Trouble::Crash => fate.crash = true,
        }
        fate
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripted_faults_precede_rates_and_rates_hold() {
        let temper = Temper::new(7);
        assert_eq!(temper.fate(), Fate { times: 1, ..Fate::default() }, "no faults by default");
        let manner = Manner { next: vec![Trouble::Lost, Trouble::Twice], twice: 250_000, ..Manner::default() };
        temper.behave(manner.clone());
        assert_eq!(temper.manner(), manner);
        assert!(temper.fate().lost);
        assert_eq!(temper.fate().times, 2);
        let twice = (0..4_000).filter(|_| temper.fate().times == 2).count();
        assert!((800..1_200).contains(&twice), "a quarter of 4000, and it was {twice}");
        temper.behave(Manner { dead: true, ..Manner::default() });
        assert!(temper.fate().lost);
    }

    #[test]
    fn override_is_independent_of_default_profile() {
        let temper = Temper::new(7);
        temper.behave_to("a", Manner { next: vec![Trouble::None, Trouble::Lost], ..Manner::default() });
        temper.behave(Manner { dead: true, ..Manner::default() });
        assert!(!temper.fate_to("a").lost);
        assert!(temper.fate().lost && temper.fate_to("b").lost);
        assert_eq!(temper.manner_to("a").next, [Trouble::Lost], "other requests do not consume the scripted fault");
        assert!(temper.fate_to("a").lost);
        assert!(!temper.fate_to("a").lost, "the override persists after its scripted faults");
    }
}
