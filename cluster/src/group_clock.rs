//! The group's time. One machine's clock may be wrong by days. Stamped into the log it would forget request ids that are
//! still used, let deadlines pass at once, and stop time for as long as it was ahead. So every replica knows the clocks
//! of the others and goes by the middle one when its own differs.
//!
//! ```text
//!  own clock within a second of the middle one    own clock
//!  else                                           the middle one, as it was read, and the time that has passed since
//! ```
//!
//! Of an even number the earlier of the two in the middle counts: time that stands still for a while can be mended, time
//! that ran ahead can not.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::RwLock;
use tokio::sync::watch;

use crate::Member;
use crate::network::link::{Link, LinkError};
use crate::network::wire::{ClockAnswer, Kind};
use crate::replica_status::{ReplicaStatus, Role};

/// Difference up to which a replica goes by its own clock, in ms.
const TOLERANCE_MS: i64 = 1_000;
/// Interval at which the others are asked once all of them have answered, and before.
const ASK_INTERVAL: Duration = Duration::from_secs(10);
const ASK_AGAIN_INTERVAL: Duration = Duration::from_secs(1);

/// A replica's clock, held to those of its group.
pub(crate) struct GroupClock {
    own: Arc<dyn Clock>,
    /// Wall clock of each other replica in ms, less this one's monotonic time when it was read. A jump of this machine's
    /// clock does not touch it.
    others: RwLock<BTreeMap<u64, i64>>,
    is_compared: AtomicBool,
}

fn ms(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}

/// The middle one of several clocks.
fn middle(mut clocks: Vec<i64>) -> i64 {
    clocks.sort_unstable();
    clocks[(clocks.len() - 1) / 2]
}

impl GroupClock {
    pub(crate) fn new(own: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { own, others: RwLock::default(), is_compared: AtomicBool::new(false) })
    }

    /// This machine's clock as it stands, in ms since 1970.
    pub(crate) fn own_wall_ms(&self) -> u64 {
        self.own.real_ms()
    }

    /// True when enough of the group has been asked for its time: before that this replica stamps nothing.
    pub(crate) fn is_compared(&self) -> bool {
        self.is_compared.load(Ordering::Acquire)
    }

    /// Offset of this machine's clock from the group's, in ms; negative when it is behind.
    pub(crate) fn ahead_ms(&self) -> i64 {
        #[cfg(feature = "mutants")]
        if crate::mutant::Mutant::OwnClockTrusted.is_planted() {
            return 0;
        }
        let own = i64::try_from(self.own.real_ms()).unwrap_or(i64::MAX) - ms(self.own.monotonic());
        let others = self.others.read();
        if others.is_empty() {
            return 0;
        }
        own - middle(others.values().copied().chain([own]).collect())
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

    // Machines' clocks are compared, not business time: a tester who moves that is not outvoted by older readings.
    fn real_ms(&self) -> u64 {
        let ahead = self.ahead_ms();
        let own = self.own.real_ms();
        if ahead.abs() <= TOLERANCE_MS { own } else { own.saturating_add_signed(-ahead) }
    }

    fn sleep_until(&self, deadline: Duration) -> BoxFuture<'static, ()> {
        self.own.sleep_until(deadline)
    }
}

/// Asks the other voters for their time.
pub(crate) struct Comparer {
    pub(crate) clock: Arc<GroupClock>,
    pub(crate) link: Arc<Link>,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    pub(crate) ask_deadline: Duration,
}

impl Comparer {
    pub(crate) async fn run(mut self) {
        let mut was_wrong = false;
        loop {
            let is_ready = |status: &ReplicaStatus| !status.voters.is_empty() || status.role == Role::Stopped;
            if self.status.wait_for(is_ready).await.is_err() || self.status.borrow().role == Role::Stopped {
                return;
            }
            let has_all = self.round().await;
            let ahead_ms = self.clock.ahead_ms();
            let is_wrong = ahead_ms.abs() > TOLERANCE_MS;
            if is_wrong && !was_wrong {
                tracing::warn!(
                    ahead_ms,
                    "this machine's clock differs from the group's, which is used instead: set it"
                );
            }
            was_wrong = is_wrong;
            self.clock.sleep(if has_all { ASK_INTERVAL } else { ASK_AGAIN_INTERVAL }).await;
        }
    }

    /// Asks everybody once; true when all have answered.
    async fn round(&self) -> bool {
        let (voters, others): (usize, BTreeMap<u64, Member>) = {
            let status = self.status.borrow();
            let others = status.voters.iter().filter(|(node, _)| **node != status.node);
            (status.voters.len(), others.map(|(node, member)| (*node, member.clone())).collect())
        };
        let asking = others.iter().map(|(node, member)| async move { (*node, self.ask(*node, member).await) });
        let answers = join_all(asking).await;
        let answered = answers.iter().filter(|(_, answer)| answer.is_ok()).count();
        {
            let mut clocks = self.clock.others.write();
            // The clock of one that is silent goes on: it was right, or it was not.
            clocks.retain(|node, _| others.contains_key(node));
            clocks.extend(answers.into_iter().filter_map(|(node, answer)| Some((node, answer.ok()?))));
        }
        if (answered + 1) * 2 > voters {
            self.clock.is_compared.store(true, Ordering::Release);
        }
        answered == others.len()
    }

    /// Returns the wall clock of `node` minus the local monotonic time, in milliseconds.
    async fn ask(&self, node: u64, member: &Member) -> Result<i64, LinkError> {
        let asked_at = self.clock.monotonic();
        let answer = self.link.ask::<_, ClockAnswer>(node, member, Kind::Clock, &(), self.ask_deadline).await?;
        let between = (asked_at + self.clock.monotonic()) / 2;
        Ok(i64::try_from(answer.wall_ms).unwrap_or(i64::MAX) - ms(between))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use super::*;

    const DAY_MS: u64 = 86_400_000;
    const NOON: u64 = 1_782_000_000_000;

    /// A clock that is set by hand; its monotonic time stands at an hour.
    struct Set(AtomicU64);

    impl Clock for Set {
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
        let clock = GroupClock::new(Arc::new(Set(AtomicU64::new(own))));
        let read = |wall: u64| i64::try_from(wall).expect("a time") - ms(clock.monotonic());
        *clock.others.write() = (2..).zip(others.iter().map(|wall| read(*wall))).collect();
        clock.wall_ms()
    }

    #[test]
    fn one_wrong_clock_moves_no_time() {
        for wrong in [NOON + DAY_MS, NOON + 100 * DAY_MS, NOON - DAY_MS / 24, 0] {
            assert_eq!(group_time(wrong, &[NOON, NOON]), NOON, "its own");
            assert_eq!(group_time(NOON, &[wrong, NOON]), NOON, "another one's");
            assert_eq!(group_time(wrong, &[NOON, NOON, wrong, NOON]), NOON, "two of five");
        }
    }

    #[test]
    fn business_time_that_a_tester_moves_is_not_outvoted() {
        let own = mpss_runtime::MovableClock::new(Arc::new(Set(AtomicU64::new(NOON))), 0);
        let clock = GroupClock::new(own.clone());
        let read = NOON.cast_signed() - ms(clock.monotonic());
        *clock.others.write() = BTreeMap::from([(2, read), (3, read)]);
        own.advance(DAY_MS.cast_signed());
        own.advance(0);
        assert_eq!((clock.wall_ms(), clock.real_ms()), (NOON + DAY_MS, NOON));
    }

    #[test]
    fn clocks_that_differ_a_little_are_left_alone() {
        assert_eq!(group_time(NOON + 900, &[NOON, NOON - 50]), NOON + 900);
        assert_eq!(group_time(NOON, &[]), NOON, "nobody else");
    }

    #[test]
    fn of_two_clocks_the_earlier_counts() {
        assert_eq!(group_time(NOON + DAY_MS, &[NOON]), NOON);
        assert_eq!(group_time(NOON, &[NOON + DAY_MS]), NOON);
    }
}
