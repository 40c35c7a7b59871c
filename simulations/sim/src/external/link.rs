//! The network path to an external system, with injected faults.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_gateways::NoResponse;
use mpss_gateways::rail::ExchangeError;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::world::SeededRandom;

/// Timeout of a request for which the node specifies none.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

/// Faults of an external system. Rates are per million requests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LinkFaults {
    /// Rate of lost requests and responses.
    pub lost: u32,
    /// Additional latency, in ms.
    pub late_ms: u64,
    /// Additional latency for each order in a request, in ms.
    pub each_ms: u64,
    /// Rate of requests that are executed twice, as when a proxy retries.
    pub twice: u32,
    /// Rate of requests that are rejected with an error.
    pub refused: u32,
}

/// What happens to one request on a payment rail.
pub(super) enum Transit {
    /// The request or its response is lost.
    Lost { executed: bool },
    /// The request arrives `times` times, and the round trip takes `latency`.
    Delivered { latency: Duration, times: u32, refused: bool },
}

/// The path to one external system.
#[derive(Debug)]
pub struct Link {
    pub(super) random: Arc<SeededRandom>,
    /// The last fault id issued, and the active faults by id.
    faults: Mutex<(u64, BTreeMap<u64, ActiveFault>)>,
}

#[derive(Debug)]
struct ActiveFault {
    profile: LinkFaults,
    has_met_request: bool,
}

impl Link {
    pub(super) fn new(random: Arc<SeededRandom>) -> Self {
        Self { random, faults: Mutex::default() }
    }

    /// Activates `profile` and returns an id for [`Link::heal`].
    pub fn inject(&self, profile: LinkFaults) -> u64 {
        let (last_id, active) = &mut *self.faults.lock();
        *last_id += 1;
        active.insert(*last_id, ActiveFault { profile, has_met_request: false });
        *last_id
    }

    /// Ends the fault `id`.
    pub fn heal(&self, id: u64) {
        self.faults.lock().1.remove(&id);
    }

    /// Returns `true` if the fault `id` is active and a request has been sent since it began.
    #[must_use]
    pub fn has_met_request(&self, id: u64) -> bool {
        self.faults.lock().1.get(&id).is_some_and(|fault| fault.has_met_request)
    }

    /// Returns the faults of a request: the worst value of each field among the active faults.
    pub(super) fn profile(&self) -> LinkFaults {
        let (_, active) = &mut *self.faults.lock();
        active.values_mut().for_each(|fault| fault.has_met_request = true);
        active.values().map(|fault| fault.profile).fold(LinkFaults::default(), |worst, profile| LinkFaults {
            lost: worst.lost.max(profile.lost),
            late_ms: worst.late_ms.max(profile.late_ms),
            each_ms: worst.each_ms.max(profile.each_ms),
            twice: worst.twice.max(profile.twice),
            refused: worst.refused.max(profile.refused),
        })
    }

    /// Carries a webhook or another HTTP request. `execute` runs each time the request arrives; its argument is `true`
    /// if that response reaches the node.
    pub(super) async fn post<R>(
        &self,
        profile: LinkFaults,
        latency_max_ms: u64,
        execute: impl Fn(bool) -> R,
    ) -> Result<R, NoResponse> {
        sleep(Duration::from_millis(self.random.between(1, latency_max_ms) + profile.late_ms)).await;
        if !self.random.chance(profile.lost) {
            if self.random.chance(profile.refused) {
                return Err(NoResponse::Status(503));
            }
            if self.random.chance(profile.twice) {
                execute(false);
            }
            if !self.random.chance(profile.lost) {
                return Ok(execute(true));
            }
            execute(false);
        }
        sleep(TIMEOUT).await;
        Err(NoResponse::Status(504))
    }

    pub(super) fn transit(&self, profile: LinkFaults, latency_max_ms: u64) -> Transit {
        if self.random.chance(profile.lost) {
            return Transit::Lost { executed: self.random.chance(500_000) };
        }
        let latency = Duration::from_millis(self.random.between(1, latency_max_ms) + profile.late_ms);
        let times = 1 + u32::from(self.random.chance(profile.twice));
        Transit::Delivered { latency, times, refused: self.random.chance(profile.refused) }
    }

    /// Carries a request whose outcome is unknown after `timeout`. `execute` runs each time the request arrives; its
    /// argument is `true` if the system should refuse it.
    pub(super) async fn call<R>(
        &self,
        profile: LinkFaults,
        latency_max_ms: u64,
        timeout: Duration,
        execute: impl Fn(bool) -> R,
    ) -> Result<R, ExchangeError> {
        match self.transit(profile, latency_max_ms) {
            Transit::Lost { executed } => {
                if executed {
                    execute(false);
                }
                sleep(timeout).await;
                Err(ExchangeError::Unknown)
            }
            Transit::Delivered { latency, times, refused } => {
                sleep((latency / 2).min(timeout)).await;
                let mut response = execute(refused);
                for _ in 1..times {
                    response = execute(false);
                }
                sleep((latency / 2).min(timeout)).await;
                if latency > timeout { Err(ExchangeError::Unknown) } else { Ok(response) }
            }
        }
    }
}
