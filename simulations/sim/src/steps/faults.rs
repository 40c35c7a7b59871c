//! The faults that steps start, and the random faults that start during steps.
//!
//! Both depend only on the scenario and the seed, so a run with them can be repeated and shrunk like any other.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use mpss_runtime::Clock;
use mpss_steps::{Fault, FaultPeriod, NodeTarget, RunResult};
use parking_lot::Mutex;
use tokio::sync::mpsc;

use crate::country::Country;
use crate::faults::Faults;
use crate::record::FaultSpan;
use crate::scenario::{FaultKind, Injection, Target};

/// Number of attempts, `RETRY_INTERVAL` apart, to start a fault whose target is down or has no leader.
const ATTEMPTS_MAX: u32 = 300;
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The faults of a script.
pub(super) struct StepFaults {
    scripted: Mutex<Faults>,
    /// Number of scripted faults so far, which names their random streams.
    scripted_count: AtomicUsize,
    random: Mutex<Faults>,
    /// The random faults, each with its step.
    injections: Vec<Injection>,
}

impl StepFaults {
    pub(super) fn new(group: Faults, injections: Vec<Injection>) -> Self {
        let scripted = Mutex::new(group.new_group());
        Self { scripted, scripted_count: AtomicUsize::new(0), random: Mutex::new(group), injections }
    }

    /// Starts the random faults of the step on this line of the steps.
    pub(super) fn start_random(&self, step: usize) {
        for injection in self.injections.iter().filter(|injection| injection.step == Some(step)) {
            // The stream does not depend on the other faults, so that shrinking can remove them.
            let stream = format!("{} {step} {}", injection.kind, injection.at_ms);
            self.random.lock().inject_after(injection.at_ms, &stream, injection.clone(), None);
        }
    }

    /// Starts the fault of a step, and returns once it is in effect.
    pub(super) async fn start_scripted(
        &self,
        country: &Country,
        fault: Fault,
        lasts: Option<Duration>,
    ) -> Result<(), String> {
        let injection = injection_of(fault, lasts);
        let stream = format!("scripted {}", self.scripted_count.fetch_add(1, Ordering::Relaxed));
        for _ in 0..ATTEMPTS_MAX {
            let (sender, mut begun) = mpsc::unbounded_channel();
            self.scripted.lock().inject_after(0, &stream, injection.clone(), Some(sender));
            if begun.recv().await.is_some() {
                return Ok(());
            }
            country.clock().sleep(RETRY_INTERVAL).await;
        }
        Err(format!("{} is down or paused, so the fault cannot start", injection.target))
    }

    /// Ends the faults that steps have started.
    pub(super) async fn heal_scripted(&self) {
        take(&self.scripted).heal_group().await;
    }

    /// Ends the scripted and the random faults.
    pub(super) async fn heal_all(&self) {
        let (mut scripted, mut random) = (take(&self.scripted), take(&self.random));
        tokio::join!(scripted.heal_group(), random.heal_group());
    }
}

/// Replaces a group by an empty one.
fn take(group: &Mutex<Faults>) -> Faults {
    let mut group = group.lock();
    let empty = group.new_group();
    std::mem::replace(&mut *group, empty)
}

fn injection_of(fault: Fault, lasts: Option<Duration>) -> Injection {
    let machine = |node: NodeTarget| match node {
        NodeTarget::Leader(province) => Target::Leader(province),
        NodeTarget::Replica(province, number) => Target::Machine(province, number),
    };
    let (kind, target, strength) = match fault {
        Fault::Cut(province) => (FaultKind::ProvinceCut, Target::Province(province), 0),
        Fault::Crash(node) => (FaultKind::Crash, machine(node), FaultKind::Crash.default_strength()[1]),
        Fault::Pause(node) => (FaultKind::Pause, machine(node), 0),
    };
    let lasts_ms = lasts.and_then(|lasts| u64::try_from(lasts.as_millis()).ok()).unwrap_or(u64::MAX);
    Injection { step: None, at_ms: 0, kind, target, lasts_ms, strength }
}

/// Adds the spans of the simulator's faults to the result of a script.
pub(crate) fn with_faults(mut result: RunResult, spans: &[FaultSpan]) -> RunResult {
    let period = |span: &FaultSpan| FaultPeriod {
        from_ms: span.from_ms,
        to_ms: Some(span.to_ms),
        text: format!("{} {}", span.kind, span.target),
    };
    result.faults.extend(spans.iter().map(period));
    result.faults.sort_by_key(|fault| fault.from_ms);
    result
}
