//! A limit on the number of requests in flight, whether they run or wait. It bounds their memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use mpss_core::alarms::shared::RequestCounts;

use crate::{ErrorCode, Problem};

/// Counter of requests in flight. Rejects requests above its limit instead of queueing them.
#[derive(Debug, Clone)]
pub struct InFlight {
    count: Arc<AtomicUsize>,
    max: usize,
    totals: Option<Arc<RequestCounts>>,
}

/// The slot of one request in flight. Released on drop.
#[derive(Debug)]
pub struct InFlightSlot(Arc<AtomicUsize>);

impl InFlight {
    /// Creates a counter that admits at most `max` requests at a time.
    #[must_use]
    pub fn new(max: usize) -> Self {
        Self { count: Arc::new(AtomicUsize::new(0)), max, totals: None }
    }

    /// Counts every attempt to acquire a slot, and every failure, in `totals`.
    #[must_use]
    pub fn counted_in(self, totals: Arc<RequestCounts>) -> Self {
        Self { totals: Some(totals), ..self }
    }

    /// Acquires a slot, or returns `None` if all are in use.
    pub fn try_acquire(&self) -> Option<InFlightSlot> {
        self.totals.iter().for_each(|totals| totals.count());
        if self.count.fetch_add(1, Ordering::AcqRel) < self.max {
            Some(InFlightSlot(Arc::clone(&self.count)))
        } else {
            self.count.fetch_sub(1, Ordering::AcqRel);
            self.count_shed();
            None
        }
    }

    /// Returns the response for a request that gets no slot of a listener.
    #[must_use]
    pub fn refusal(&self) -> Problem {
        let detail =
            format!("{} requests are in progress, the limit of this listener's requests_in_flight_max", self.max);
        Problem::detailed(ErrorCode::Busy, detail)
    }

    /// Counts a rejection because of overload.
    pub(crate) fn count_shed(&self) {
        self.totals.iter().for_each(|totals| totals.count_shed());
    }

    /// Returns the number of requests in flight.
    #[must_use]
    pub fn count(&self) -> usize {
        self.count.load(Ordering::Acquire)
    }
}

impl Drop for InFlightSlot {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::AcqRel);
    }
}

#[cfg(test)]
mod tests {
    use super::InFlight;

    #[test]
    fn slots_are_limited_and_released_on_drop() {
        let in_flight = InFlight::new(2);
        let (one, two) = (in_flight.try_acquire(), in_flight.try_acquire());
        assert!(one.is_some() && two.is_some() && in_flight.try_acquire().is_none());
        drop(one);
        assert_eq!(in_flight.count(), 1);
        assert!(in_flight.try_acquire().is_some());
    }
}
