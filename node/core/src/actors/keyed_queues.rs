//! Per-key FIFO queues over the outbox: one for each SP, or for each province and kind of effect.
//!
//! The state keeps every row until it is done. A queue holds only the ids of its next few rows and a read position, so
//! memory is bounded regardless of the backlog, and a stalled queue does not block the others.
//!
//! ```text
//!  rows of state   1 2 3 4 5 6 7 8 9 …
//!                    │cursor: all earlier rows have been assigned to their queues
//!  queue           pending ─take_batch─▶ in_flight ─done─▶ removed
//!                  behind: this queue's rows from here to the cursor were skipped because it was full;
//!                  they are read again when it is empty
//! ```

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use mpss_domain::EffectId;

/// Maximum number of rows scanned in one read. A read blocks `apply`.
pub const ROWS_PER_READ_MAX: usize = 2_048;

/// Maximum number of pending ids in one queue.
const QUEUE_MAX: usize = 4_096;

/// Maximum number of pending ids in all queues together.
const TOTAL_MAX: usize = 262_144;

/// Queues of effect ids, keyed by destination.
#[derive(Debug)]
pub(crate) struct KeyedQueues<K> {
    /// Every row before this one has been assigned to its queue.
    cursor: EffectId,
    queues: BTreeMap<K, Queue>,
    /// Number of pending ids in all queues.
    queued: usize,
    queue_max: usize,
}

#[derive(Debug, Default)]
struct Queue {
    pending: VecDeque<EffectId>,
    in_flight: BTreeSet<EffectId>,
    /// The ids in flight that have failed.
    failed: BTreeSet<EffectId>,
    behind: Option<EffectId>,
}

impl<K: Ord + Copy> KeyedQueues<K> {
    /// Creates an empty set of queues that starts at the first row.
    pub(crate) const fn new() -> Self {
        Self { cursor: EffectId(0), queues: BTreeMap::new(), queued: 0, queue_max: QUEUE_MAX }
    }

    /// Returns the position of the next read.
    pub(crate) const fn cursor(&self) -> EffectId {
        self.cursor
    }

    /// Assigns rows, starting at the cursor, to their queues. Returns `true` if there may be more. `rows` yields each
    /// row's id and key, or `None` for a row that belongs to another consumer.
    pub(crate) fn read(&mut self, rows: impl Iterator<Item = (EffectId, Option<K>)>) -> bool {
        let mut read = 0;
        for (id, key) in rows.take(ROWS_PER_READ_MAX) {
            read += 1;
            self.cursor = EffectId(id.0 + 1);
            let Some(key) = key else { continue };
            let queue = self.queues.entry(key).or_default();
            if queue.behind.is_some() {
                // Preserve order: later rows must wait behind the skipped ones.
            } else if queue.pending.len() < self.queue_max && self.queued < TOTAL_MAX {
                queue.pending.push_back(id);
                self.queued += 1;
            } else {
                queue.behind = Some(id);
            }
        }
        read == ROWS_PER_READ_MAX
    }

    /// Returns the position of the first skipped row, if the queue has skipped rows and nothing pending.
    pub(crate) fn behind(&self, key: K) -> Option<EffectId> {
        self.queues.get(&key).filter(|queue| queue.pending.is_empty()).and_then(|queue| queue.behind)
    }

    /// Refills one queue from `rows`, which must start at the position that [`KeyedQueues::behind`] returned.
    pub(crate) fn catch_up(&mut self, key: K, rows: impl Iterator<Item = (EffectId, Option<K>)>) {
        let Some(queue) = self.queues.get_mut(&key) else { return };
        let mut read = 0;
        for (id, owner) in rows.take_while(|(id, _)| *id < self.cursor).take(ROWS_PER_READ_MAX) {
            read += 1;
            queue.behind = Some(EffectId(id.0 + 1));
            if owner == Some(key) {
                if queue.pending.len() == self.queue_max {
                    queue.behind = Some(id);
                    return;
                }
                queue.pending.push_back(id);
                self.queued += 1;
            }
        }
        if read < ROWS_PER_READ_MAX {
            queue.behind = None;
        }
    }

    /// Marks up to `capacity` pending ids of a queue as in flight and returns them, oldest first.
    pub(crate) fn take_batch(&mut self, key: K, capacity: usize) -> Vec<EffectId> {
        let Some(queue) = self.queues.get_mut(&key) else { return Vec::new() };
        let ids: Vec<_> = queue.pending.drain(..capacity.min(queue.pending.len())).collect();
        self.queued -= ids.len();
        queue.in_flight.extend(&ids);
        ids
    }

    /// Returns the number of effects of one queue that are in flight and not marked as failed.
    pub(crate) fn in_flight(&self, key: K) -> usize {
        self.queues.get(&key).map_or(0, |queue| queue.in_flight.len() - queue.failed.len())
    }

    /// Marks effects in flight as failed. They may never complete, so they must not count towards a limit.
    pub(crate) fn mark_failed(&mut self, key: K, ids: Vec<EffectId>) {
        if let Some(Queue { in_flight, failed, .. }) = self.queues.get_mut(&key) {
            failed.extend(ids.into_iter().filter(|id| in_flight.contains(id)));
        }
    }

    /// Removes effects that the state has completed.
    pub(crate) fn done(&mut self, key: K, ids: impl IntoIterator<Item = EffectId>) {
        if let Some(queue) = self.queues.get_mut(&key) {
            for id in ids {
                queue.in_flight.remove(&id);
                queue.failed.remove(&id);
            }
        }
    }

    /// Rewinds a queue to its oldest unfinished row, after its consumer has died.
    pub(crate) fn rewind(&mut self, key: K) {
        let Some(queue) = self.queues.get_mut(&key) else { return };
        let oldest = [queue.in_flight.first().copied(), queue.pending.front().copied(), queue.behind];
        queue.behind = oldest.into_iter().flatten().min();
        self.queued -= queue.pending.len();
        queue.pending.clear();
        queue.in_flight.clear();
        queue.failed.clear();
    }

    /// Returns `true` if a queue has no pending, in-flight or skipped rows.
    pub(crate) fn is_empty(&self, key: K) -> bool {
        self.queues
            .get(&key)
            .is_none_or(|queue| queue.pending.is_empty() && queue.in_flight.is_empty() && queue.behind.is_none())
    }

    /// Removes a queue if it is empty.
    pub(crate) fn remove_if_empty(&mut self, key: K) {
        if self.is_empty(key) {
            self.queues.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Consumes all rows of `key`, removing them from `rows`, and returns their ids in order of delivery.
    fn drain(queues: &mut KeyedQueues<char>, rows: &mut BTreeMap<u64, char>, key: char) -> Vec<u64> {
        let mut seen = Vec::new();
        loop {
            while queues.read(after(rows, queues.cursor())) {}
            if let Some(from) = queues.behind(key) {
                queues.catch_up(key, after(rows, from));
            }
            let ids = queues.take_batch(key, 2);
            if ids.is_empty() && queues.behind(key).is_none() {
                return seen;
            }
            for id in &ids {
                assert_eq!(rows.remove(&id.0), Some(key), "delivered once, while the row exists");
                seen.push(id.0);
            }
            queues.done(key, ids);
        }
    }

    fn after(rows: &BTreeMap<u64, char>, from: EffectId) -> impl Iterator<Item = (EffectId, Option<char>)> + use<> {
        let rows: Vec<_> = rows.range(from.0..).map(|(id, key)| (EffectId(*id), Some(*key))).collect();
        rows.into_iter()
    }

    #[test]
    fn rows_are_delivered_once_and_in_order_when_the_queue_overflows() {
        let mut queues = KeyedQueues { queue_max: 3, ..KeyedQueues::new() };
        let mut rows: BTreeMap<u64, char> = (1..=5_000).map(|id| (id, if id % 3 == 0 { 'b' } else { 'a' })).collect();
        let a = drain(&mut queues, &mut rows, 'a');
        assert!(a.windows(2).all(|pair| pair[0] < pair[1]));
        assert_eq!(a.len(), 3_334);
        rows.extend((5_001..=5_010).map(|id| (id, 'b')));
        let b = drain(&mut queues, &mut rows, 'b');
        assert_eq!(b.len(), 1_666 + 10, "new rows follow the skipped ones");
        assert!(rows.is_empty() && queues.is_empty('a') && queues.is_empty('b'));
        assert_eq!(queues.queued, 0);
    }

    #[test]
    fn in_flight_rows_of_a_dead_consumer_are_redelivered() {
        let mut queues = KeyedQueues { queue_max: 3, ..KeyedQueues::new() };
        let mut rows: BTreeMap<u64, char> = (1..=10).map(|id| (id, 'a')).collect();
        queues.read(after(&rows, queues.cursor()));
        let in_flight = queues.take_batch('a', 2);
        assert_eq!(in_flight.len(), 2);
        queues.rewind('a');
        assert_eq!(queues.in_flight('a'), 0);
        assert_eq!(drain(&mut queues, &mut rows, 'a'), (1..=10).collect::<Vec<_>>());
    }

    #[test]
    fn catch_up_resumes_after_in_flight_rows() {
        let mut queues = KeyedQueues { queue_max: 2, ..KeyedQueues::new() };
        let mut rows: BTreeMap<u64, char> = (1..=4).map(|id| (id, 'a')).collect();
        queues.read(after(&rows, queues.cursor()));
        assert_eq!(queues.take_batch('a', 2), [EffectId(1), EffectId(2)]);
        let from = queues.behind('a').expect("two rows were skipped");
        queues.catch_up('a', after(&rows, from));
        assert_eq!(queues.take_batch('a', 9), [EffectId(3), EffectId(4)]);
        rows.clear();
        queues.done('a', (1..=4).map(EffectId));
        assert_eq!(queues.behind('a'), None);
        assert!(queues.is_empty('a'));
        queues.remove_if_empty('a');
        assert!(queues.queues.is_empty());
    }
}
