//! Notifications to the service manager (`sd_notify`). Without `NOTIFY_SOCKET`, nothing is sent.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use mpss_cluster::{Replica, ReplicaStatus, Role};
use mpss_core::actors::worker::worker;
use mpss_core::context::Context;
use mpss_runtime::Supervised;
use mpss_server::telemetry::ProcessUsage;
use sd_notify::NotifyState;

/// Interval between extensions of the start timeout.
const START_INTERVAL: Duration = Duration::from_secs(5);
/// Length of each extension, in µs.
const START_EXTENSION_US: u32 = 90_000_000;
/// CPU time per interval from which a start counts as making progress. Even a replay that waits for its disk uses more.
const START_CPU_MIN: Duration = Duration::from_millis(20);
/// Maximum interval between checks of a running node.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Time for which committed entries may wait while none is applied and the process does little work.
const APPLY_STALL_MAX: Duration = Duration::from_secs(300);
/// CPU time that counts as progress while no entry is applied, as during the installation of a large snapshot. It is 2%
/// of a core over [`APPLY_STALL_MAX`], because heartbeats use some even if the disk hangs.
const APPLY_CPU_MIN: Duration = Duration::from_secs(6);

fn cpu() -> Option<Duration> {
    ProcessUsage::of_self().map(|usage| usage.cpu)
}

fn is_supervised() -> bool {
    std::env::var_os("NOTIFY_SOCKET").is_some()
}

fn notify(states: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(states) {
        tracing::warn!(%error, "cannot notify the service manager: check NOTIFY_SOCKET");
    }
}

/// Extends the start timeout for as long as the process works, until it is dropped.
pub(super) struct Starting(Option<(mpsc::Sender<()>, JoinHandle<()>)>);

impl Starting {
    pub(super) fn begin() -> Self {
        if !is_supervised() {
            return Self(None);
        }
        let extension = NotifyState::ExtendTimeoutUsec(START_EXTENSION_US);
        notify(&[NotifyState::Status("starting: reading the snapshot and the log"), extension.clone()]);
        let (stop, stopped) = mpsc::channel::<()>();
        // A thread, because the replay may occupy the only worker of the runtime.
        let thread = std::thread::spawn(move || {
            let mut before = cpu();
            while stopped.recv_timeout(START_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let now = cpu();
                if now.zip(before).is_none_or(|(now, before)| now >= before + START_CPU_MIN) {
                    notify(std::slice::from_ref(&extension));
                }
                before = now;
            }
        });
        Self(Some((stop, thread)))
    }
}

impl Drop for Starting {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            // The result is an error only after a panic, which has been printed.
            let _ = thread.join();
        }
    }
}

/// Reports a started node as ready, then its role, and keeps the watchdog from firing while the node makes progress.
pub(super) struct Running(Option<Supervised>);

impl Running {
    /// Reports that the log and the listeners are open. It does not wait for a leader: the first node of a group would
    /// never finish starting.
    pub(super) fn begin(context: &Context) -> Self {
        notify(&[NotifyState::Ready]);
        // A task on the node's workers, so that it falls silent if they are all blocked.
        Self(is_supervised().then(|| worker("watchdog", context, |context| report(context.replica))))
    }

    /// Reports that the node is shutting down.
    pub(super) async fn stop(self) {
        if let Some(task) = self.0 {
            // No earlier status may arrive after the last one.
            task.stop().await;
        }
        notify(&[NotifyState::Stopping, NotifyState::Status("stopping")]);
    }
}

async fn report(replica: Replica) {
    let watchdog = sd_notify::watchdog_enabled();
    let interval = watchdog.map_or(CHECK_INTERVAL, |timeout| CHECK_INTERVAL.min(timeout / 4));
    let (changes, mut reported) = (replica.watch(), String::new());
    let mut progress = ApplyProgress { applied: 0, at: Instant::now(), cpu: None };
    while replica.is_responsive().await {
        let status = changes.borrow().clone();
        let is_applying = progress.observe(status.committed, status.applied, Instant::now(), cpu);
        let text = if is_applying { role_text(&status, replica.contact().has_leader) } else { "stalled".to_owned() };
        if text != reported {
            if !is_applying {
                tracing::error!(status.committed, status.applied, "committed entries are not applied: check the disk");
            }
            notify(&[NotifyState::Status(&text)]);
            reported = text;
        }
        if is_applying && watchdog.is_some() {
            notify(&[NotifyState::Watchdog]);
        }
        tokio::time::sleep(interval).await;
    }
}

fn role_text(status: &ReplicaStatus, has_leader: bool) -> String {
    match (status.role, status.leader.filter(|_| has_leader)) {
        (_, None) => "running, without a leader".to_owned(),
        (Role::Leader, _) => "leader".to_owned(),
        (Role::Learner, Some(leader)) => format!("learner; node {leader} is the leader"),
        (_, Some(leader)) => format!("follower; node {leader} is the leader"),
    }
}

/// The last time at which the state machine advanced, worked or had nothing to do. Without a quorum nothing is
/// committed, so it has nothing to do.
struct ApplyProgress {
    applied: u64,
    at: Instant,
    /// The CPU time of the process at about that time; read only while entries wait.
    cpu: Option<Duration>,
}

impl ApplyProgress {
    /// Records the log positions at `now`. Returns `false` if the state machine has stalled.
    fn observe(&mut self, committed: u64, applied: u64, now: Instant, cpu: impl FnOnce() -> Option<Duration>) -> bool {
        if applied != self.applied || applied >= committed {
            *self = Self { applied, at: now, cpu: None };
        } else if let Some(used) = cpu() {
            let before = *self.cpu.get_or_insert(used);
            if used >= before + APPLY_CPU_MIN {
                *self = Self { applied, at: now, cpu: Some(used) };
            }
        }
        now.duration_since(self.at) < APPLY_STALL_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_machine_stalls_only_while_committed_entries_wait_and_none_is_applied() {
        let start = Instant::now();
        let mut progress = ApplyProgress { applied: 0, at: start, cpu: None };
        let mut observe = |step: u32, committed, applied| {
            progress.observe(committed, applied, start + APPLY_STALL_MAX * step, || None)
        };
        assert!(observe(1, 5, 5) && observe(2, 5, 5), "idle, or without a quorum");
        assert!(observe(2, 900, 5), "entries have just been committed");
        assert!(observe(3, 900, 6) && observe(4, 900, 7), "slow");
        assert!(!observe(5, 901, 7), "stalled");
        assert!(observe(6, 901, 8), "resumed");
    }

    #[test]
    fn long_snapshot_installation_is_no_stall_while_it_uses_the_cpu() {
        let start = Instant::now();
        let mut progress = ApplyProgress { applied: 5, at: start, cpu: None };
        let mut observe = |step: u32, used| progress.observe(900, 5, start + APPLY_STALL_MAX * step, || Some(used));
        assert!((0..10).all(|step| observe(step, APPLY_CPU_MIN * step)), "working");
        assert!(!observe(10, APPLY_CPU_MIN * 9 + APPLY_CPU_MIN / 2), "only heartbeats");
    }
}
