//! Per-province circuit breaker. While a province is unreachable, purchases that need it fail immediately instead of
//! waiting for another timeout.
//!
//! ```text
//!          consecutive failures               open period ends: one call probes
//!  closed ────────────────────▶ open ───────────────────────────────────────▶ half open
//!    ▲                            ▲                                               │
//!    └──────── any response ──────┼───────────────────────────────────────────────┤
//!                                 └─────────────── no response ───────────────────┘
//! ```
//!
//! Only reachability counts: a refusal is a response from a healthy province. A call's failure does not count if a
//! later call has had a response, because a batch that times out at one node says nothing about the other nodes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use parking_lot::Mutex;

/// Whether a caller is waiting for a call, which decides whether it may probe an open circuit early.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Urgency {
    /// A caller waits.
    Waiting,
    /// A long poll. It never is the probe, because all other calls would be refused for as long as it waits.
    LongPoll,
    /// A store-and-forward call. It is retried anyway, so it may probe before the open period ends.
    Stored,
}

/// The circuits of all provinces.
#[derive(Debug)]
pub(crate) struct Circuits {
    failures_max: u32,
    open_for: Duration,
    provinces: Mutex<BTreeMap<ProvinceId, Circuit>>,
}

#[derive(Debug, Default)]
struct Circuit {
    failures: u32,
    /// End of the open period, after which the circuit is half open. `None` while closed.
    open_until: Option<Duration>,
    probing: bool,
    /// Number of calls so far.
    calls: u64,
    /// The highest number of a call that has had a response.
    last_answered: u64,
}

/// Permit for one call. Dropping it without a result (the call was cancelled) counts as neither success nor failure.
#[derive(Debug)]
pub(crate) struct Permit {
    circuits: Arc<Circuits>,
    province: ProvinceId,
    probe: bool,
    /// Position among the calls to the province, from 1.
    number: u64,
}

impl Circuits {
    pub(crate) fn new(failures_max: u32, open_for: Duration) -> Self {
        Self { failures_max: failures_max.max(1), open_for, provinces: Mutex::default() }
    }

    /// Returns a permit to call `province`, or `None` while its circuit is open.
    pub(crate) fn admit(self: &Arc<Self>, province: ProvinceId, urgency: Urgency, now: Duration) -> Option<Permit> {
        let mut provinces = self.provinces.lock();
        let circuit = provinces.entry(province).or_default();
        let probe = match circuit.open_until {
            None => false,
            Some(until) => {
                if circuit.probing || (now < until && urgency != Urgency::Stored) {
                    return None;
                }
                circuit.probing = urgency != Urgency::LongPoll;
                circuit.probing
            }
        };
        circuit.calls += 1;
        Some(Permit { circuits: Arc::clone(self), province, probe, number: circuit.calls })
    }

    /// Returns the provinces whose circuits are open or half open.
    pub(crate) fn open(&self) -> Vec<ProvinceId> {
        let provinces = self.provinces.lock();
        provinces.iter().filter(|(_, circuit)| circuit.open_until.is_some()).map(|(province, _)| *province).collect()
    }
}

impl Permit {
    /// Records a response and closes the circuit.
    pub(crate) fn succeeded(self) {
        let mut provinces = self.circuits.provinces.lock();
        let circuit = provinces.entry(self.province).or_default();
        circuit.failures = 0;
        circuit.open_until = None;
        circuit.last_answered = circuit.last_answered.max(self.number);
    }

    /// Records that the province was unreachable or timed out.
    pub(crate) fn failed(self, now: Duration) {
        let mut provinces = self.circuits.provinces.lock();
        let circuit = provinces.entry(self.province).or_default();
        if self.number < circuit.last_answered {
            return;
        }
        circuit.failures = circuit.failures.saturating_add(1);
        // A call that began before the circuit opened adds no information, so it does not extend the open period.
        let opens = circuit.open_until.is_none() && circuit.failures >= self.circuits.failures_max;
        if opens || self.probe {
            circuit.open_until = Some(now + self.circuits.open_for);
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if self.probe
            && let Some(circuit) = self.circuits.provinces.lock().get_mut(&self.province)
        {
            circuit.probing = false;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPEN_FOR: Duration = Duration::from_secs(2);

    fn seconds(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn long_poll_does_not_keep_other_calls_from_probing() {
        let circuits = Arc::new(Circuits::new(1, OPEN_FOR));
        let admit = |urgency, now| circuits.admit(ProvinceId::NATIONAL, urgency, now);
        admit(Urgency::Waiting, seconds(0)).expect("closed").failed(seconds(0));
        assert!(admit(Urgency::LongPoll, seconds(1)).is_none());
        let _waiting = admit(Urgency::LongPoll, OPEN_FOR).expect("half open");
        assert!(admit(Urgency::Waiting, OPEN_FOR).is_some());
    }

    fn opened() -> (Arc<Circuits>, ProvinceId) {
        let circuits = Arc::new(Circuits::new(3, OPEN_FOR));
        let province = ProvinceId::new(51).expect("Sichuan");
        for second in 0..3 {
            let permit = circuits.admit(province, Urgency::Waiting, seconds(second)).expect("still closed");
            permit.failed(seconds(second));
        }
        (circuits, province)
    }

    #[test]
    fn consecutive_failures_open_only_that_province() {
        let (circuits, province) = opened();
        assert!(circuits.admit(province, Urgency::Waiting, seconds(3)).is_none());
        assert_eq!(circuits.open(), [province]);
        let other = ProvinceId::new(44).expect("Guangdong");
        assert!(circuits.admit(other, Urgency::Waiting, seconds(3)).is_some());
    }

    #[test]
    fn response_resets_failure_count() {
        let circuits = Arc::new(Circuits::new(2, OPEN_FOR));
        let province = ProvinceId::new(51).expect("Sichuan");
        for turn in 0..10 {
            let permit = circuits.admit(province, Urgency::Waiting, seconds(turn)).expect("never open");
            if turn % 2 == 0 { permit.failed(seconds(turn)) } else { permit.succeeded() }
        }
        assert!(circuits.open().is_empty());
    }

    #[test]
    fn timeouts_of_a_batch_count_only_if_no_later_call_has_a_response() {
        for (answered, opens) in [(0, true), (3, false)] {
            let circuits = Arc::new(Circuits::new(3, OPEN_FOR));
            let province = ProvinceId::new(51).expect("Sichuan");
            let admit = |_| circuits.admit(province, Urgency::Waiting, seconds(0)).expect("closed");
            let mut permits: Vec<_> = (0..4).map(admit).collect();
            permits.remove(answered).succeeded();
            for permit in permits {
                permit.failed(seconds(2));
            }
            assert_eq!(circuits.open().contains(&province), opens);
        }
    }

    #[test]
    fn single_probe_after_open_period_closes_circuit() {
        let (circuits, province) = opened();
        assert!(circuits.admit(province, Urgency::Waiting, seconds(3)).is_none());
        let probe = circuits.admit(province, Urgency::Waiting, seconds(4)).expect("half open");
        assert!(circuits.admit(province, Urgency::Waiting, seconds(4)).is_none(), "one probe at a time");
        assert!(circuits.admit(province, Urgency::Stored, seconds(4)).is_none(), "one probe at a time");
        probe.succeeded();
        assert!(circuits.admit(province, Urgency::Waiting, seconds(4)).is_some());
        assert!(circuits.open().is_empty());
    }

    #[test]
    fn failed_probe_reopens_circuit() {
        let (circuits, province) = opened();
        circuits.admit(province, Urgency::Waiting, seconds(4)).expect("half open").failed(seconds(5));
        assert!(circuits.admit(province, Urgency::Waiting, seconds(6)).is_none());
        assert!(circuits.admit(province, Urgency::Waiting, seconds(7)).is_some());
    }

    #[test]
    fn stored_call_may_probe_during_open_period() {
        let (circuits, province) = opened();
        let probe = circuits.admit(province, Urgency::Stored, seconds(3)).expect("may probe");
        probe.succeeded();
        assert!(circuits.admit(province, Urgency::Waiting, seconds(3)).is_some());
    }

    #[test]
    fn cancelled_probe_allows_next_probe() {
        let (circuits, province) = opened();
        drop(circuits.admit(province, Urgency::Waiting, seconds(4)).expect("half open"));
        assert!(circuits.admit(province, Urgency::Waiting, seconds(4)).is_some());
    }

    #[test]
    fn late_failures_do_not_extend_open_period() {
        let circuits = Arc::new(Circuits::new(1, OPEN_FOR));
        let province = ProvinceId::new(51).expect("Sichuan");
        let early = circuits.admit(province, Urgency::Waiting, seconds(0)).expect("closed");
        let late = circuits.admit(province, Urgency::Waiting, seconds(0)).expect("closed");
        early.failed(seconds(1));
        late.failed(seconds(2));
        assert!(circuits.admit(province, Urgency::Waiting, seconds(3)).is_some(), "open from the first one on");
    }
}
