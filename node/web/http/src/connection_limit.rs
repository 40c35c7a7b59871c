//! Connection limit of a listener. Each connection holds one slot. When all slots are in use, the longest-idle
//! connections are closed to admit new ones, and then those of the party that has the most.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use mpss_runtime::{Clock, Slots};
use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

use crate::admission::PausedUntil;

/// Minimum idle time before a connection may be evicted. Gives a new connection time to send its first request.
const EVICTABLE_AFTER: Duration = Duration::from_millis(200);
/// Minimum interval between scans for idle connections; evicted connections may still be closing.
const SCAN_INTERVAL: Duration = Duration::from_millis(20);
/// One scan evicts up to this fraction (1/N) of the slots, so that a burst does not cost one scan per new connection.
const EVICTION_DIVISOR: usize = 32;

/// The party that a connection counts for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Holder {
    /// An unauthenticated client, with the key of its address.
    Address(u64),
    /// An authenticated caller, with its key.
    Caller(u64),
    /// The nodes of the province with this code.
    Province(u8),
}

/// The connection slots of one listener.
pub(super) struct ConnectionLimit {
    free: Arc<Semaphore>,
    capacity: usize,
    /// Number of connections that one party keeps while they are busy, even if the listener is full.
    kept_max: usize,
    clock: Arc<dyn Clock>,
    next: AtomicU64,
    /// Monotonic time of the last scan for idle connections, in ms.
    scanned_at_ms: AtomicU64,
    connections: Mutex<BTreeMap<u64, Arc<Progress>>>,
    /// The long-lived unauthenticated connections, by address key.
    unauthenticated: Slots<u64>,
}

/// A slot that is reserved for the next connection.
pub(super) struct FreeSlot(OwnedSemaphorePermit);

/// The slot of one connection. Released on drop.
pub(super) struct Slot {
    limit: Arc<ConnectionLimit>,
    number: u64,
    progress: Arc<Progress>,
    /// Counts this connection for its address while it is unauthenticated.
    counted_address: Option<mpss_runtime::Slot<u64>>,
    _permit: OwnedSemaphorePermit,
}

impl ConnectionLimit {
    pub(super) fn new(capacity: usize, kept_max: usize, clock: Arc<dyn Clock>) -> Arc<Self> {
        let (next, scanned_at_ms, connections, unauthenticated) = Default::default();
        Arc::new(Self {
            free: Arc::new(Semaphore::new(capacity)),
            capacity,
            kept_max,
            clock,
            next,
            scanned_at_ms,
            connections,
            unauthenticated,
        })
    }

    /// Waits until a slot is free and reserves it. Evicts connections if none is free.
    pub(super) async fn free(&self) -> FreeSlot {
        loop {
            if let Ok(permit) = Arc::clone(&self.free).try_acquire_owned() {
                return FreeSlot(permit);
            }
            self.evict();
            tokio::select! {
                biased;
                permit = Arc::clone(&self.free).acquire_owned() => {
                    return FreeSlot(permit.expect("the semaphore is never closed"));
                }
                () = self.clock.sleep(SCAN_INTERVAL) => {}
            }
        }
    }

    /// Assigns a reserved slot to a connection, whose idle time starts now. A proxy's connection has no `holder`.
    pub(super) fn take(self: &Arc<Self>, FreeSlot(permit): FreeSlot, holder: Option<Holder>) -> Slot {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let progress = Arc::new(Progress::new(Arc::clone(&self.clock), holder));
        self.connections.lock().insert(number, Arc::clone(&progress));
        Slot { limit: Arc::clone(self), number, progress, counted_address: None, _permit: permit }
    }

    /// Waits until all slots are free.
    pub(super) async fn empty(&self) {
        let capacity = u32::try_from(self.capacity).unwrap_or(u32::MAX);
        let _ = self.free.acquire_many(capacity).await;
    }

    fn evict(&self) {
        let now = self.clock.monotonic();
        let scanned_at = Duration::from_millis(self.scanned_at_ms.load(Ordering::Relaxed));
        if now.saturating_sub(scanned_at) < SCAN_INTERVAL {
            return;
        }
        self.scanned_at_ms.store(now_ms(self.clock.as_ref()), Ordering::Relaxed);
        let connections = self.connections.lock();
        let remains = |progress: &&Arc<Progress>| !progress.is_evicted.load(Ordering::Relaxed);
        let mut idle: Vec<_> = connections
            .values()
            .filter(remains)
            .filter_map(|progress| Some((progress.idle_since()?, progress)))
            .filter(|(since, _)| now.saturating_sub(*since) >= EVICTABLE_AFTER)
            .collect();
        let freed = (self.capacity / EVICTION_DIVISOR).max(1);
        if idle.len() > freed {
            idle.select_nth_unstable_by_key(freed, |(since, _)| *since);
            idle.truncate(freed);
        }
        idle.iter().for_each(|(_, progress)| progress.evict());

        // Connections that are still closing count too, or the next scan would turn to a smaller party.
        let mut by_holder = BTreeMap::<Holder, Vec<_>>::new();
        for progress in connections.values() {
            if let Some(holder) = *progress.holder.lock() {
                by_holder.entry(holder).or_default().push(progress);
            }
        }
        let mut largest = by_holder.into_values().max_by_key(Vec::len).unwrap_or_default();
        largest.retain(remains);
        let excess = largest.len().saturating_sub(self.kept_max);
        largest.into_iter().take(excess.min(freed - idle.len())).for_each(|progress| progress.evict());
    }
}

impl Slot {
    /// Returns `false` if the connection is unauthenticated and `address` already has `address_max` of those.
    pub(super) fn is_within_address_limit(&mut self, address: u64, address_max: usize) -> bool {
        if matches!(*self.progress.holder.lock(), Some(Holder::Caller(_))) {
            self.counted_address = None;
            return true;
        }
        if self.counted_address.is_none() {
            self.counted_address = self.limit.unauthenticated.try_take(address, address_max);
        }
        self.counted_address.is_some()
    }

    pub(super) fn progress(&self) -> Arc<Progress> {
        Arc::clone(&self.progress)
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.limit.connections.lock().remove(&self.number);
    }
}

/// Activity counters of a connection, used for timeouts and eviction.
pub(super) struct Progress {
    clock: Arc<dyn Clock>,
    /// Monotonic time at which the connection opened or its last response ended, in ms.
    idle_from_ms: AtomicU64,
    eviction: Notify,
    is_evicted: AtomicBool,
    holder: Mutex<Option<Holder>>,
    /// Set between a refusal and the next request.
    pause: Mutex<Option<PausedUntil>>,
    bytes_since_response: AtomicU64,
    requests_started: AtomicU64,
    requests_finished: AtomicU64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Counters {
    pub(super) bytes_since_response: u64,
    pub(super) requests_started: u64,
    pub(super) requests_finished: u64,
}

impl Counters {
    /// Returns `true` if a handler is running.
    pub(super) const fn is_handling(self) -> bool {
        self.requests_started != self.requests_finished
    }
}

impl Progress {
    fn new(clock: Arc<dyn Clock>, holder: Option<Holder>) -> Self {
        let idle_from_ms = AtomicU64::new(now_ms(clock.as_ref()));
        let (bytes_since_response, requests_started, requests_finished) = Default::default();
        Self {
            clock,
            idle_from_ms,
            eviction: Notify::new(),
            is_evicted: false.into(),
            holder: Mutex::new(holder),
            pause: Mutex::new(None),
            bytes_since_response,
            requests_started,
            requests_finished,
        }
    }

    pub(super) fn counters(&self) -> Counters {
        Counters {
            bytes_since_response: self.bytes_since_response.load(Ordering::Relaxed),
            requests_started: self.requests_started.load(Ordering::Relaxed),
            requests_finished: self.requests_finished.load(Ordering::Relaxed),
        }
    }

    /// Records that `bytes` bytes were read from the client.
    pub(super) fn read(&self, bytes: u64) {
        self.bytes_since_response.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Returns the pause that applies to the next request, if the previous one was refused.
    pub(super) fn take_pause(&self) -> Option<PausedUntil> {
        self.pause.lock().take()
    }

    fn evict(&self) {
        self.is_evicted.store(true, Ordering::Relaxed);
        self.eviction.notify_one();
    }

    /// Waits until the connection is chosen for eviction.
    pub(super) async fn evicted(&self) {
        self.eviction.notified().await;
    }

    /// Returns the monotonic time since which the connection is idle, or `None` if a request is arriving or in flight.
    fn idle_since(&self) -> Option<Duration> {
        let now = self.counters();
        let is_idle = !now.is_handling() && now.bytes_since_response == 0;
        is_idle.then(|| Duration::from_millis(self.idle_from_ms.load(Ordering::Relaxed)))
    }
}

/// A request in flight on a connection. Dropping it makes the connection idle.
pub(super) struct ActiveRequest(Arc<Progress>);

impl ActiveRequest {
    /// Counts a client's connection for the caller with this key, instead of its address.
    pub(super) fn mark_authenticated(&self, caller: u64) {
        if let Some(holder @ (Holder::Address(_) | Holder::Caller(_))) = &mut *self.0.holder.lock() {
            *holder = Holder::Caller(caller);
        }
    }

    /// Makes `pause` apply to the connection's next request.
    pub(super) fn pause_connection(&self, pause: PausedUntil) {
        *self.0.pause.lock() = Some(pause);
    }

    pub(super) fn new(progress: &Arc<Progress>) -> Self {
        progress.requests_started.fetch_add(1, Ordering::Relaxed);
        Self(Arc::clone(progress))
    }
}

impl Drop for ActiveRequest {
    fn drop(&mut self) {
        self.0.idle_from_ms.store(now_ms(self.0.clock.as_ref()), Ordering::Relaxed);
        self.0.bytes_since_response.store(0, Ordering::Relaxed);
        self.0.requests_finished.fetch_add(1, Ordering::Relaxed);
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
    async fn unauthenticated_connections_are_limited_per_address() {
        let limit = ConnectionLimit::new(9, 9, Arc::new(TokioClock::new()));
        let take = async || limit.take(limit.free().await, Some(Holder::Address(7)));
        let mut one = take().await;
        let mut two = take().await;
        let mut three = take().await;
        assert_eq!(
            [
                one.is_within_address_limit(7, 1),
                one.is_within_address_limit(7, 1),
                two.is_within_address_limit(7, 1),
                take().await.is_within_address_limit(8, 1)
            ],
            [true, true, false, true]
        );
        ActiveRequest::new(&one.progress).mark_authenticated(1);
        assert_eq!(
            [one.is_within_address_limit(7, 1), two.is_within_address_limit(7, 1), three.is_within_address_limit(7, 1)],
            [true, true, false]
        );
        drop(two);
        assert!(three.is_within_address_limit(7, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn full_listener_evicts_busy_connections_only_of_the_party_that_has_the_most() {
        let limit = ConnectionLimit::new(9, 1, Arc::new(TokioClock::new()));
        let mut slots = Vec::new();
        for address in 0..9 {
            // Four connections come from a proxy. One caller has three addresses, and a province two connections.
            let holder = match address {
                0..4 => None,
                4..7 => Some(Holder::Address(address)),
                _ => Some(Holder::Province(51)),
            };
            let slot = limit.take(limit.free().await, holder);
            let request = ActiveRequest::new(&slot.progress);
            request.mark_authenticated(1);
            slots.push((slot, request));
        }
        assert!(timeout(EVICTABLE_AFTER * 9, limit.free()).await.is_err());
        let evicted = (0..9).filter(|at| slots[*at].0.progress.is_evicted.load(Ordering::Relaxed));
        assert_eq!(evicted.collect::<Vec<_>>(), [4, 5]);
    }

    #[tokio::test(start_paused = true)]
    async fn idle_time_starts_at_accept_not_at_slot_reservation() {
        let limit = ConnectionLimit::new(1, 1, Arc::new(TokioClock::new()));
        let free = limit.free().await;
        advance(EVICTABLE_AFTER * 9).await;
        let slot = limit.take(free, None);
        let progress = slot.progress();
        assert!(timeout(EVICTABLE_AFTER / 2, limit.free()).await.is_err());
        assert!(futures::poll!(std::pin::pin!(progress.evicted())).is_pending());
        tokio::select! {
            _ = limit.free() => panic!("the only slot is in use"),
            result = timeout(EVICTABLE_AFTER, progress.evicted()) => assert!(result.is_ok()),
        }
        drop(slot);
        assert!(timeout(SCAN_INTERVAL, limit.free()).await.is_ok(), "the slot is free again");
    }
}
