//! Fault injection. Each fault runs as its own task that injects the fault, waits, and heals it. At the end of the
//! fault phase all remaining faults are healed at once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::ProvinceId;
use mpss_runtime::{Clock, Random};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use crate::country::Country;
use crate::record::FaultSpan;
use crate::scenario::{FaultKind, Injection, Target};
use crate::workload::{ApiSession, SimSubscriber};
use crate::world::SeededRandom;

mod all_disks;
mod disasters;
mod disks;
mod external;
mod impostors;
mod machines;
mod network;
mod operator;
mod repairs;
mod supervisor;

pub use supervisor::Supervisor;

/// Maximum duration of a fault, including one that lasts until the end of the run.
const FOREVER: Duration = Duration::from_secs(7 * 86_400);

/// Runs and tracks the faults of a run.
pub struct Faults {
    injector: Injector,
    running: JoinSet<()>,
    healed: watch::Sender<bool>,
}

/// Shared state and helpers of a fault task. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Injector {
    country: Country,
    session: ApiSession,
    supervisor: Supervisor,
    random: Arc<SeededRandom>,
    healed: watch::Receiver<bool>,
    spans: Arc<Mutex<Vec<FaultSpan>>>,
    /// One subscriber of each province, whose block a new number plan tries to move.
    subscribers: Arc<Vec<SimSubscriber>>,
    /// For each province, the one machine whose clock may be wrong by days.
    wrong_clocks: Arc<Mutex<BTreeMap<ProvinceId, String>>>,
    /// Whether the duration of a fault of a link counts from its first request.
    awaits_requests: bool,
    /// Gets a message when the fault takes effect.
    begun: Option<mpsc::UnboundedSender<()>>,
}

impl Faults {
    /// Creates an injector with no faults. In each province, the last subscriber is moved by new number plans and the
    /// first is used for number portability.
    #[must_use]
    pub fn new(session: &ApiSession, supervisor: Supervisor, subscribers: &[SimSubscriber]) -> Self {
        let country = session.country().clone();
        let (healed, healed_receiver) = watch::channel(false);
        let homes: BTreeSet<ProvinceId> = subscribers.iter().map(|subscriber| subscriber.home).collect();
        let of = |home: &ProvinceId| {
            subscribers.iter().filter(|subscriber| subscriber.home == *home).cloned().collect::<Vec<_>>()
        };
        let movers = homes.iter().filter_map(|home| of(home).pop()).collect();
        let injector = Injector {
            random: country.random().named("strikes"),
            country,
            session: session.clone(),
            supervisor,
            healed: healed_receiver,
            spans: Arc::default(),
            subscribers: Arc::new(movers),
            wrong_clocks: Arc::default(),
            awaits_requests: false,
            begun: None,
        };
        Self { injector, running: JoinSet::new(), healed }
    }

    /// Makes the duration of each later fault of a partner's link count from the first request that meets it.
    pub fn await_requests(&mut self) {
        self.injector.awaits_requests = true;
    }

    /// Starts a fault in its own task. `number` selects its random stream.
    pub fn inject(&mut self, number: usize, injection: Injection) {
        let injector = Injector { random: self.injector.random.named(&number.to_string()), ..self.injector.clone() };
        self.running.spawn(async move { Box::pin(injector.inject(injection)).await });
    }

    /// Returns an empty group of faults that is healed separately, and recorded in the same [spans](Self::spans).
    pub(crate) fn new_group(&self) -> Self {
        let (healed, receiver) = watch::channel(false);
        Self { injector: Injector { healed: receiver, ..self.injector.clone() }, running: JoinSet::new(), healed }
    }

    /// Starts a fault after `delay_ms`, unless the group is healed by then. `stream` names its random stream. `begun` gets a
    /// message when the fault takes effect, and none if it is skipped.
    pub(crate) fn inject_after(
        &mut self,
        delay_ms: u64,
        stream: &str,
        injection: Injection,
        begun: Option<mpsc::UnboundedSender<()>>,
    ) {
        let random = self.injector.random.named(stream);
        let mut injector = Injector { random, begun, ..self.injector.clone() };
        self.running.spawn(async move {
            injector.wait(delay_ms).await;
            let is_healed = *injector.healed.borrow();
            if !is_healed {
                Box::pin(injector.inject(injection)).await;
            }
        });
    }

    /// Heals the faults of this group and waits for their tasks to finish.
    pub(crate) async fn heal_group(&mut self) {
        self.healed.send_replace(true);
        while self.running.join_next().await.is_some() {}
    }

    /// Ends the fault phase: heals the faults of this group, and makes the silent SPs respond.
    pub async fn heal_all(&mut self) {
        self.heal_group().await;
        self.injector.country.sps().wake();
        self.injector.country.trace().log("all faults are healed");
    }

    /// Returns the faults injected so far, in order of start time.
    #[must_use]
    pub fn spans(&self) -> Vec<FaultSpan> {
        let mut spans = self.injector.spans.lock().clone();
        spans.sort_by(|one, other| {
            (one.from_ms, &one.kind, &one.target).cmp(&(other.from_ms, &other.kind, &other.target))
        });
        spans
    }
}

/// Index of an active fault in the recorded spans. [`Injector::end_span`] records its end.
struct Span(usize);

impl Injector {
    async fn inject(mut self, injection: Injection) {
        match injection.kind {
            FaultKind::Crash
            | FaultKind::Restart
            | FaultKind::Blackout
            | FaultKind::Pause
            | FaultKind::SlowNode
            | FaultKind::ClockJump
            | FaultKind::WrongClock => self.inject_machine_fault(&injection).await,
            FaultKind::SlowDisk
            | FaultKind::StalledSync
            | FaultKind::FullDisk
            | FaultKind::SyncError
            | FaultKind::BitFlipLog
            | FaultKind::BitFlipSnapshot
            | FaultKind::OlderDisk
            | FaultKind::SecondCopy => self.inject_disk_fault(&injection).await,
            FaultKind::BitFlipJournal
            | FaultKind::BadSectors
            | FaultKind::JournalFileLost
            | FaultKind::BitFlipFiles
            | FaultKind::IndexLost
            | FaultKind::AllDisksFull
            | FaultKind::PowerCut => self.inject_on_all_disks(&injection).await,
            FaultKind::Cut
            | FaultKind::Isolation
            | FaultKind::DeafLeader
            | FaultKind::ProvinceCut
            | FaultKind::Loss
            | FaultKind::Delay
            | FaultKind::Duplication
            | FaultKind::Reordering
            | FaultKind::BitFlipMessage => self.inject_network_fault(&injection).await,
            FaultKind::SpLoses
            | FaultKind::SpLate
            | FaultKind::SpBusy
            | FaultKind::SpTwice
            | FaultKind::SpRefuses
            | FaultKind::SmscLoses
            | FaultKind::SmscLate
            | FaultKind::SmscTwice
            | FaultKind::SmscRefuses
            | FaultKind::IsmpLoses
            | FaultKind::IsmpLate
            | FaultKind::IsmpTwice
            | FaultKind::IsmpRefuses
            | FaultKind::BankLoses
            | FaultKind::BankLate
            | FaultKind::BankTwice
            | FaultKind::BankRefuses
            | FaultKind::RechargeLoses
            | FaultKind::RechargeLate
            | FaultKind::RechargeTwice
            | FaultKind::RechargeRefuses
            | FaultKind::UppLoses
            | FaultKind::UppLate
            | FaultKind::UppTwice
            | FaultKind::UppRefuses => self.inject_external_fault(&injection).await,
            FaultKind::MachineReplaced
            | FaultKind::ProvinceReplaced
            | FaultKind::NewPlan
            | FaultKind::PortedNumber
            | FaultKind::RollingUpgrade
            | FaultKind::LeadershipHandedOver => Box::pin(self.run_operator_action(&injection)).await,
            FaultKind::TaskPanic => self.panic_in_task(&injection),
            FaultKind::SiteLost => Box::pin(self.lose_site(&injection)).await,
            FaultKind::Restore => Box::pin(self.restore(&injection)).await,
            FaultKind::LongCut => Box::pin(self.cut_for_a_week(&injection)).await,
            FaultKind::PositionsCorrected => Box::pin(self.correct_positions(&injection)).await,
            FaultKind::CrashAtWork => self.crash_at_work(&injection).await,
            FaultKind::LyingProvince => self.forge_peer_requests(&injection).await,
            FaultKind::StolenCertificate => self.forge_proposals(&injection).await,
        }
    }

    /// Returns the machine that `target` currently refers to, if any.
    fn machine(&self, target: &Target) -> Option<String> {
        match target {
            Target::Machine(province, position) => Some(crate::country::name_of(*province, *position)),
            Target::Leader(province) => self.country.leader(*province),
            _ => None,
        }
    }

    fn begin_span(&self, injection: &Injection, target: &str, detail: impl Into<String>) -> Span {
        let detail = detail.into();
        let (kind, now) = (injection.kind.name(), self.country.clock().elapsed_ms());
        self.country.trace().log(format!("{kind} injected at {target} {detail}").trim_end().to_owned());
        self.country.tally().count(&format!("fault: {kind}"));
        if let Some(begun) = &self.begun {
            // The receiver is gone once a step has seen its fault begin.
            let _ = begun.send(());
        }
        let span = FaultSpan { kind: kind.to_owned(), target: target.to_owned(), detail, from_ms: now, to_ms: now };
        let mut spans = self.spans.lock();
        spans.push(span);
        Span(spans.len() - 1)
    }

    fn end_span(&self, span: Span) {
        self.spans.lock()[span.0].to_ms = self.country.clock().elapsed_ms();
    }

    /// Counts a fault that was skipped because its target was unavailable or it would have exceeded the fault model.
    fn skip(&self, injection: &Injection) {
        self.country.tally().count(&format!("skipped: {}", injection.kind.name()));
    }

    /// Waits for `ms`, or until all faults are healed.
    async fn wait(&mut self, ms: u64) {
        let lasts = self.country.clock().sleep(Duration::from_millis(ms).min(FOREVER));
        tokio::select! {
            biased;
            _ = self.healed.wait_for(|healed| *healed) => {}
            () = lasts => {}
        }
    }

    fn below(&self, bound: u64) -> u64 {
        self.random.below(bound)
    }
}

impl std::fmt::Debug for Faults {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Faults")
    }
}
