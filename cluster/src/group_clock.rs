//! Group clock: the median of the voters' wall clocks. One machine's clock may be wrong by days. Written to the log, a
//! time in the future would prune request ids that are still in use, expire deadlines at once, and freeze log time
//! until real time caught up. Each replica therefore tracks the other clocks and uses the median if its own differs.
//!
//! ```text
//!  local clock within a second of the median    local clock
//!  otherwise                                    the median as last read, plus the time elapsed since
//! ```
//!
//! With an even number of clocks the lower median is used: log time that stalls recovers, but log time that ran ahead
//! cannot be taken back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use mpss_mutants::mutant;
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::RwLock;
use tokio::sync::watch;

use crate::Member;
use crate::network::link::LinkError;
use crate::network::wire::{ClockResponse, Kind};
use crate::replica_status::{ReplicaStatus, Role};
use crate::task_context::TaskContext;

/// Maximum offset at which a replica still uses its local clock, in ms.
const TOLERANCE_MS: i64 = 1_000;
/// Poll interval once all other voters have responded; the next constant applies until then.
const POLL_INTERVAL: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// A replica's clock, corrected by the clocks of its group.
pub(crate) struct GroupClock {
    own: Arc<dyn Clock>,
    /// Wall clock of each other replica minus the local monotonic time of the reading, in ms. Unaffected by jumps of
    /// the local wall clock.
    others: RwLock<BTreeMap<u64, i64>>,
    is_compared: AtomicBool,
}

fn ms(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}

/// Returns the lower median.
fn median(mut clocks: Vec<i64>) -> i64 {
    clocks.sort_unstable();
    clocks[(clocks.len() - 1) / 2]
}

impl GroupClock {
    pub(crate) fn new(own: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { own, others: RwLock::default(), is_compared: AtomicBool::new(false) })
    }

    /// Returns the uncorrected local time, in ms since the Unix epoch.
    pub(crate) fn own_wall_ms(&self) -> u64 {
        self.own.real_ms()
    }

    /// Returns `true` once a majority of the clocks has been read. Until then this replica timestamps no entries.
    pub(crate) fn is_compared(&self) -> bool {
        self.is_compared.load(Ordering::Acquire)
    }

    /// Returns the offset of the local clock from the group's clock, in ms; negative if it is behind.
    pub(crate) fn ahead_ms(&self) -> i64 {
        mutant!(OwnClockTrusted, return 0);
        let own = i64::try_from(self.own.real_ms()).unwrap_or(i64::MAX) - ms(self.own.monotonic());
        let others = self.others.read();
        if others.is_empty() {
            return 0;
        }
        own - median(others.values().copied().chain([own]).collect())
    }
}

impl Clock for GroupClock {
    fn monotonic(&self) -> Duration {
        self.own.monotonic()
    }

    fn wall_ms(&self) -> u64 {
        self.wall_ms_of(self.real_ms())
    }

    fn wall_ms_of(&self, real_ms: u64) -> u64 {
        self.own.wall_ms_of(real_ms)
    }

    fn moves(&self) -> Option<watch::Receiver<u64>> {
        self.own.moves()
    }

    // Compares machine time, not business time, so that older readings do not outvote a test that moves business time.
    fn real_ms(&self) -> u64 {
        let own = self.own.real_ms();
        let origin = i64::try_from(own).unwrap_or(i64::MAX) - ms(self.own.monotonic());
        // If all clocks are within the tolerance, so is their median.
        if self.others.read().values().all(|other| other.abs_diff(origin) <= TOLERANCE_MS.unsigned_abs()) {
            return own;
        }
        let ahead = self.ahead_ms();
        let own = self.own.real_ms();
        if ahead.abs() <= TOLERANCE_MS { own } else { own.saturating_add_signed(-ahead) }
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        self.own.sleep_until(deadline)
    }
}

/// Task that polls the other voters' clocks.
#[derive(Clone)]
pub(crate) struct ClockPoller {
    pub(crate) replica: TaskContext,
    pub(crate) rpc_timeout: Duration,
}

impl ClockPoller {
    pub(crate) async fn run(mut self) {
        let mut was_wrong = false;
        loop {
            let is_ready = |status: &ReplicaStatus| !status.voters.is_empty() || status.role == Role::Stopped;
            if self.replica.status.wait_for(is_ready).await.is_err()
                || self.replica.status.borrow().role == Role::Stopped
            {
                return;
            }
            let has_all = self.round().await;
            let ahead_ms = self.replica.clock.ahead_ms();
            let is_wrong = ahead_ms.abs() > TOLERANCE_MS;
            if is_wrong && !was_wrong {
                tracing::warn!(
                    ahead_ms,
                    "this machine's clock differs from the group's, which is used instead: set it"
                );
            }
            was_wrong = is_wrong;
            self.replica.clock.sleep(if has_all { POLL_INTERVAL } else { RETRY_INTERVAL }).await;
        }
    }

    /// Polls every other voter once and returns `true` if all responded.
    async fn round(&self) -> bool {
        let (voters, others): (usize, BTreeMap<u64, Member>) = {
            let status = self.replica.status.borrow();
            let others = status.voters.iter().filter(|(node, _)| **node != status.node);
            (status.voters.len(), others.map(|(node, member)| (*node, member.clone())).collect())
        };
        let requests = others.iter().map(|(node, member)| async move { (*node, self.read_clock(*node, member).await) });
        let responses = join_all(requests).await;
        let responded = responses.iter().filter(|(_, response)| response.is_ok()).count();
        {
            let mut clocks = self.replica.clock.others.write();
            // A voter that did not respond keeps its last reading.
            clocks.retain(|node, _| others.contains_key(node));
            clocks.extend(responses.into_iter().filter_map(|(node, response)| Some((node, response.ok()?))));
        }
        if (responded + 1) * 2 > voters {
            self.replica.clock.is_compared.store(true, Ordering::Release);
        }
        responded == others.len()
    }

    /// Returns the wall clock of `node` minus the local monotonic time, in milliseconds.
    async fn read_clock(&self, node: u64, member: &Member) -> Result<i64, LinkError> {
        let sent_at = self.replica.clock.monotonic();
        let response =
            self.replica.link.call::<_, ClockResponse>(node, member, Kind::Clock, &(), self.rpc_timeout).await?;
        let midpoint = (sent_at + self.replica.clock.monotonic()) / 2;
        Ok(i64::try_from(response.wall_ms).unwrap_or(i64::MAX) - ms(midpoint))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use super::*;

    const DAY_MS: u64 = 86_400_000;
    const NOON: u64 = 1_782_000_000_000;

    /// A manually set clock whose monotonic time is fixed at one hour.
    struct FixedClock(AtomicU64);

    impl Clock for FixedClock {
        fn monotonic(&self) -> Duration {
            Duration::from_secs(3_600)
        }

        fn wall_ms(&self) -> u64 {
            self.0.load(Ordering::Relaxed)
        }

        fn sleep_until(&self, _: Duration) -> BoxFuture<'static, ()> {
            Box::pin(std::future::ready(()))
        }
    }

    fn group_time(own: u64, others: &[u64]) -> u64 {
        let clock = GroupClock::new(Arc::new(FixedClock(AtomicU64::new(own))));
        let read = |wall: u64| i64::try_from(wall).expect("a time") - ms(clock.monotonic());
        *clock.others.write() = (2..).zip(others.iter().map(|wall| read(*wall))).collect();
        clock.wall_ms()
    }

    #[test]
    fn wrong_minority_clock_does_not_affect_group_time() {
        for wrong in [NOON + DAY_MS, NOON + 100 * DAY_MS, NOON - DAY_MS / 24, 0] {
            assert_eq!(group_time(wrong, &[NOON, NOON]), NOON, "its own");
            assert_eq!(group_time(NOON, &[wrong, NOON]), NOON, "another one's");
            assert_eq!(group_time(wrong, &[NOON, NOON, wrong, NOON]), NOON, "two of five");
        }
    }

    #[test]
    fn moved_business_time_is_not_outvoted() {
        let own = mpss_runtime::MovableClock::new(Arc::new(FixedClock(AtomicU64::new(NOON))), 0);
        let clock = GroupClock::new(own.clone());
        let read = NOON.cast_signed() - ms(clock.monotonic());
        *clock.others.write() = BTreeMap::from([(2, read), (3, read)]);
        own.advance(DAY_MS.cast_signed());
        own.advance(0);
        assert_eq!((clock.wall_ms(), clock.real_ms()), (NOON + DAY_MS, NOON));
    }

    #[test]
    fn local_clock_within_tolerance_is_used() {
        assert_eq!(group_time(NOON + 900, &[NOON, NOON - 50]), NOON + 900);
        assert_eq!(group_time(NOON, &[]), NOON, "no other clocks");
    }

    #[test]
    fn two_clocks_use_the_earlier() {
        assert_eq!(group_time(NOON + DAY_MS, &[NOON]), NOON);
        assert_eq!(group_time(NOON, &[NOON + DAY_MS]), NOON);
    }
}
