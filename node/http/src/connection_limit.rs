//! Places of a listener, one for each connection. While all are taken, connections on which nobody asks give theirs to
//! whoever comes next, longest idle first.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use mpss_runtime::Clock;
use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

/// Idle time from which a connection may have to make room: a first request comes right behind its connection.
const MAKES_ROOM_AFTER: Duration = Duration::from_millis(200);
/// Pause before idle connections are looked for again: those that were found may still be closing.
const PAUSE: Duration = Duration::from_millis(20);
/// One in so many places is freed at once, so that a crowd does not cost a look at all connections for each caller.
const FREED_AT_ONCE: usize = 32;

/// The places of one listener.
pub(super) struct Places {
    free: Arc<Semaphore>,
    all: usize,
    clock: Arc<dyn Clock>,
    next: AtomicU64,
    /// Monotonic time at which idle connections were looked for last, in ms.
    looked_at_ms: AtomicU64,
    taken: Mutex<BTreeMap<u64, Arc<Progress>>>,
    /// Standing connections without a credential, by address.
    strangers: Mutex<BTreeMap<u64, usize>>,
}

/// A place without a connection.
pub(super) struct Free(OwnedSemaphorePermit);

/// The place of one connection, until it is dropped.
pub(super) struct Place {
    places: Arc<Places>,
    number: u64,
    progress: Arc<Progress>,
    /// The address whose share it takes up.
    stranger: Option<u64>,
    _permit: OwnedSemaphorePermit,
}

impl Places {
    pub(super) fn new(all: usize, clock: Arc<dyn Clock>) -> Arc<Self> {
        let (next, looked_at_ms, taken, strangers) = Default::default();
        Arc::new(Self { free: Arc::new(Semaphore::new(all)), all, clock, next, looked_at_ms, taken, strangers })
    }

    /// Waits until a place is free, and keeps it for the next connection.
    pub(super) async fn free(&self) -> Free {
        loop {
            if let Ok(permit) = Arc::clone(&self.free).try_acquire_owned() {
                return Free(permit);
            }
            self.make_room();
            tokio::select! {
                biased;
                permit = Arc::clone(&self.free).acquire_owned() => {
                    return Free(permit.expect("the semaphore is never closed"));
                }
                () = self.clock.sleep(PAUSE) => {}
            }
        }
    }

    /// Gives a free place to a connection, which is idle from now on.
    pub(super) fn take(self: &Arc<Self>, Free(permit): Free) -> Place {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let progress = Arc::new(Progress::new(Arc::clone(&self.clock)));
        self.taken.lock().insert(number, Arc::clone(&progress));
        Place { places: Arc::clone(self), number, progress, stranger: None, _permit: permit }
    }

    /// Completes when all places are free.
    pub(super) async fn empty(&self) {
        let all = u32::try_from(self.all).unwrap_or(u32::MAX);
        let _ = self.free.acquire_many(all).await;
    }

    fn make_room(&self) {
        let now = self.clock.monotonic();
        let looked_at = Duration::from_millis(self.looked_at_ms.load(Ordering::Relaxed));
        if now.saturating_sub(looked_at) < PAUSE {
            return;
        }
        self.looked_at_ms.store(now_ms(self.clock.as_ref()), Ordering::Relaxed);
        let taken = self.taken.lock();
        let mut idle: Vec<_> = taken
            .values()
            .filter_map(|progress| Some((progress.idle_since()?, progress)))
            .filter(|(since, _)| now.saturating_sub(*since) >= MAKES_ROOM_AFTER)
            .collect();
        let freed = (self.all / FREED_AT_ONCE).max(1);
        if idle.len() > freed {
            idle.select_nth_unstable_by_key(freed, |(since, _)| *since);
            idle.truncate(freed);
        }
        for (_, progress) in idle {
            progress.makes_room.notify_one();
        }
    }
}

impl Place {
    /// False for a connection without a credential whose address has `share` others of the kind.
    pub(super) fn may_stay(&mut self, address: u64, share: usize) -> bool {
        if self.progress.is_proved.load(Ordering::Relaxed) {
            self.leave_share();
        } else if self.stranger.is_none() {
            let mut strangers = self.places.strangers.lock();
            let count = strangers.entry(address).or_default();
            if *count >= share {
                return false;
            }
            *count += 1;
            self.stranger = Some(address);
        }
        true
    }

    fn leave_share(&mut self) {
        let Some(address) = self.stranger.take() else { return };
        let mut strangers = self.places.strangers.lock();
        if let Some(count @ 2..) = strangers.remove(&address) {
            strangers.insert(address, count - 1);
        }
    }

    pub(super) fn progress(&self) -> Arc<Progress> {
        Arc::clone(&self.progress)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.leave_share();
        self.places.taken.lock().remove(&self.number);
    }
}

/// Progress of a connection, for its timeouts.
pub(super) struct Progress {
    clock: Arc<dyn Clock>,
    /// Monotonic time of its beginning, or of the end of its last answer, in ms.
    idle_from_ms: AtomicU64,
    makes_room: Notify,
    is_proved: AtomicBool,
    bytes_since_answer: AtomicU64,
    answers_begun: AtomicU64,
    answers_ended: AtomicU64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Looked {
    pub(super) bytes_since_answer: u64,
    pub(super) answers_begun: u64,
    pub(super) answers_ended: u64,
}

impl Progress {
    fn new(clock: Arc<dyn Clock>) -> Self {
        let idle_from_ms = AtomicU64::new(now_ms(clock.as_ref()));
        let (bytes_since_answer, answers_begun, answers_ended) = Default::default();
        Self {
            clock,
            idle_from_ms,
            makes_room: Notify::new(),
            is_proved: false.into(),
            bytes_since_answer,
            answers_begun,
            answers_ended,
        }
    }

    pub(super) fn look(&self) -> Looked {
        Looked {
            bytes_since_answer: self.bytes_since_answer.load(Ordering::Relaxed),
            answers_begun: self.answers_begun.load(Ordering::Relaxed),
            answers_ended: self.answers_ended.load(Ordering::Relaxed),
        }
    }

    /// Counts what has been read from the caller.
    pub(super) fn read(&self, bytes: u64) {
        self.bytes_since_answer.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Completes when somebody else needs the place more.
    pub(super) async fn must_make_room(&self) {
        self.makes_room.notified().await;
    }

    /// Monotonic time since which nothing is asked; `None` while something is, or begins to be.
    fn idle_since(&self) -> Option<Duration> {
        let now = self.look();
        let is_idle = now.answers_begun == now.answers_ended && now.bytes_since_answer == 0;
        is_idle.then(|| Duration::from_millis(self.idle_from_ms.load(Ordering::Relaxed)))
    }
}

/// A request that is being answered.
pub(super) struct Begun(Arc<Progress>);

impl Begun {
    /// Its caller has shown a credential.
    pub(super) fn proved(&self) {
        self.0.is_proved.store(true, Ordering::Relaxed);
    }

    pub(super) fn new(progress: &Arc<Progress>) -> Self {
        progress.answers_begun.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(progress))
    }
}

impl Drop for Begun {
    fn drop(&mut self) {
        self.0.idle_from_ms.store(now_ms(self.0.clock.as_ref()), Ordering::Relaxed);
        self.0.bytes_since_answer.store(0, Ordering::Relaxed);
        self.0.answers_ended.fetch_add(1, Ordering::Relaxed);
    }
}

fn now_ms(clock: &dyn Clock) -> u64 {
    u64::try_from(clock.monotonic().as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::TokioClock;
    use tokio::time::{advance, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_address_has_its_share_of_connections_without_a_credential() {
        let places = Places::new(9, Arc::new(TokioClock::new()));
        let take = async || places.take(places.free().await);
        let (mut one, mut two, mut three) = (take().await, take().await, take().await);
        assert_eq!(
            [one.may_stay(7, 1), one.may_stay(7, 1), two.may_stay(7, 1), take().await.may_stay(8, 1)],
            [true, true, false, true]
        );
        Begun::new(&one.progress).proved();
        assert_eq!([one.may_stay(7, 1), two.may_stay(7, 1), three.may_stay(7, 1)], [true, true, false]);
        drop(two);
        assert!(three.may_stay(7, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_is_idle_from_its_beginning_and_not_from_that_of_its_place() {
        let places = Places::new(1, Arc::new(TokioClock::new()));
        let free = places.free().await;
        advance(MAKES_ROOM_AFTER * 9).await;
        let place = places.take(free);
        let progress = place.progress();
        assert!(timeout(MAKES_ROOM_AFTER / 2, places.free()).await.is_err());
        assert!(futures::poll!(std::pin::pin!(progress.must_make_room())).is_pending());
        tokio::select! {
            _ = places.free() => panic!("the only place is taken"),
            made = timeout(MAKES_ROOM_AFTER, progress.must_make_room()) => assert!(made.is_ok()),
        }
        drop(place);
        assert!(timeout(PAUSE, places.free()).await.is_ok(), "the place is free again");
    }
}
