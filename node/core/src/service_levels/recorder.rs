//! Counting of requests, order events and availability. An event only changes the fixed buffer of the current minute.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use mpss_cluster::{AppliedEntry, ApplyObserver};
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{LogTime, Order, Reply, State};
use mpss_runtime::Clock;
use parking_lot::Mutex;

use super::history::{History, MINUTE_MS, OrderFigures, PeriodFigures};
use crate::request_error::RequestError;

/// Longest time between two samples that still counts as available. A longer one means that the process stood still.
const SAMPLE_GAP_MAX: Duration = Duration::from_secs(3);

/// The measurements of one node. Cheap to clone.
#[derive(Clone)]
pub struct Recorder {
    counts: Arc<Mutex<Counts>>,
    /// Held during a save, so that an older one cannot replace a newer one.
    pub(super) saving: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Default)]
struct Counts {
    history: History,
    /// The start of the minute of `open`.
    minute: u64,
    /// Figures that are not in `history` yet.
    open: PeriodFigures,
    /// The monotonic time of the last sample, if the replica was available then.
    available_at: Option<Duration>,
    /// The first and last time for which `history` has changed since the last save.
    unsaved: Option<(u64, u64)>,
}

impl Counts {
    fn at(&mut self, time_ms: u64) -> &mut PeriodFigures {
        let minute = time_ms - time_ms % MINUTE_MS;
        if minute != self.minute {
            self.fold();
            self.minute = minute;
        }
        &mut self.open
    }

    fn fold(&mut self) {
        let open = std::mem::take(&mut self.open);
        if open != PeriodFigures::default() {
            self.history.add(self.minute, &open);
            self.mark_unsaved(self.minute, self.minute);
        }
    }

    fn mark_unsaved(&mut self, first: u64, last: u64) {
        self.unsaved = Some(self.unsaved.map_or((first, last), |known| (known.0.min(first), known.1.max(last))));
    }
}

impl Recorder {
    /// Continues after the saved `history`.
    pub(crate) fn new(history: History) -> Self {
        Self { counts: Arc::new(Mutex::new(Counts { history, ..Counts::default() })), saving: Arc::default() }
    }

    /// Returns an observer that counts the events of orders, and then calls `next`.
    pub(crate) fn observer(&self, next: Option<Arc<dyn ApplyObserver>>) -> Arc<dyn ApplyObserver> {
        Arc::new(OrderObserver { recorder: self.clone(), next })
    }

    /// Starts timing a purchase request.
    pub(crate) fn time_purchase<'a>(&'a self, clock: &'a dyn Clock) -> PurchaseTimer<'a> {
        PurchaseTimer { recorder: self, clock, started: clock.monotonic(), is_refused: false, has_failed: false }
    }

    /// Records whether the replica is available at business time `wall_ms` and monotonic time `now`.
    pub(super) fn sample(&self, is_available: bool, wall_ms: u64, now: Duration) {
        let mut counts = self.counts.lock();
        let before = std::mem::replace(&mut counts.available_at, is_available.then_some(now));
        if !is_available {
            return;
        }
        // Monotonic time decides, so that a step of the clock is not an outage.
        let is_continued = before.is_some_and(|before| now.saturating_sub(before) <= SAMPLE_GAP_MAX);
        let continued = counts.history.available.pop_if(|_| is_continued);
        let (start, end) = continued.unwrap_or((wall_ms, wall_ms));
        counts.history.available.push((start, end.max(wall_ms)));
        counts.history.since_ms.get_or_insert(wall_ms);
        counts.mark_unsaved(end, end.max(wall_ms));
    }

    /// Returns the measurements within `time`, which must start and end on the hour.
    pub(super) fn slice(&self, time: &Range<u64>) -> History {
        let mut counts = self.counts.lock();
        counts.fold();
        counts.history.slice(time)
    }

    /// Forgets what is older than `oldest_ms`. Returns the first and last time with changes since the last call, and
    /// the measurements of those days.
    pub(super) fn take_unsaved(&self, oldest_ms: u64) -> Option<((u64, u64), History)> {
        let mut counts = self.counts.lock();
        counts.fold();
        counts.history.forget_before(oldest_ms);
        let (first, last) = counts.unsaved.take().map(|(first, last)| (first.max(oldest_ms), last))?;
        let days = LogTime(first).business_day().start().0..LogTime(last).business_day().next().start().0;
        Some(((first, last), counts.history.slice(&days)))
    }

    /// Undoes [`Self::take_unsaved`] after a failed save.
    pub(super) fn restore_unsaved(&self, (first, last): (u64, u64)) {
        self.counts.lock().mark_unsaved(first, last);
    }
}

/// Counts a purchase request when it is dropped, so that a request that times out counts with the time that it took.
pub(crate) struct PurchaseTimer<'a> {
    recorder: &'a Recorder,
    clock: &'a dyn Clock,
    started: Duration,
    is_refused: bool,
    has_failed: bool,
}

impl PurchaseTimer<'_> {
    /// Counts the request with its result.
    pub(crate) fn finish(mut self, result: &Result<Reply, RequestError>) {
        match result {
            Ok(_)
            | Err(
                RequestError::Malformed { .. }
                | RequestError::ApprovalPending { .. }
                | RequestError::CredentialEnded(_),
            ) => {}
            // A declined order is counted from the log.
            Err(RequestError::Refused { order, replayed, .. }) => self.is_refused = order.is_none() && !*replayed,
            Err(_) => self.has_failed = true,
        }
        drop(self);
    }
}

impl Drop for PurchaseTimer<'_> {
    fn drop(&mut self) {
        let (elapsed, wall_ms) = (self.clock.monotonic().saturating_sub(self.started), self.clock.wall_ms());
        let mut counts = self.recorder.counts.lock();
        let requests = &mut counts.at(wall_ms).requests;
        requests.refused += u64::from(self.is_refused);
        if self.has_failed {
            requests.latency.failed += 1;
        } else {
            requests.latency.count(u64::try_from(elapsed.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX));
        }
    }
}

struct OrderObserver {
    recorder: Recorder,
    next: Option<Arc<dyn ApplyObserver>>,
}

impl ApplyObserver for OrderObserver {
    fn applied(&self, entry: &AppliedEntry<'_>) {
        self.recorder.count_orders(entry);
        if let Some(next) = &self.next {
            next.applied(entry);
        }
    }

    fn installed(&self, state: &State) {
        if let Some(next) = &self.next {
            next.installed(state);
        }
    }
}

impl Recorder {
    fn count_orders(&self, entry: &AppliedEntry<'_>) {
        let (now, mut counts) = (entry.state.now(), self.counts.lock());
        // A restart applies the entries after the last snapshot again.
        if (now.0, entry.index) <= counts.history.last_entry {
            return;
        }
        counts.history.last_entry = (now.0, entry.index);
        for record in entry.journal {
            if let JournalBody::OrderMoved { order, event } = &record.body
                && matches!(
                    event,
                    OrderEvent::Delivered | OrderEvent::Declined(_) | OrderEvent::Reversed | OrderEvent::Refunded(..)
                )
                && let Some(order) = entry.state.order(*order)
            {
                count_event(&mut counts.at(now.0).orders, order, *event, now);
            }
        }
    }
}

/// Counts an event that ends a purchase, a reversal or a refund.
fn count_event(figures: &mut OrderFigures, order: &Order, event: OrderEvent, now: LogTime) {
    match event {
        OrderEvent::Delivered => {
            figures.delivered += 1;
            figures.amount_fen = figures.amount_fen.saturating_add(order.amount.as_fen());
            figures.delivery.count(ms_since(order, now, |start| matches!(start, OrderEvent::Paid)));
        }
        OrderEvent::Declined(_) => figures.undelivered += 1,
        OrderEvent::Reversed => {
            figures.undelivered += u64::from(!order.was_delivered());
            if matches!(order.reversal(), Some((_, ReversalReason::DeliveryTimedOut))) {
                figures.delivery.failed += 1;
            }
            if order.paid_at().is_some() {
                figures.refund.count(ms_since(order, now, |start| matches!(start, OrderEvent::ReversalRequested(..))));
            }
        }
        OrderEvent::Refunded(refund, _) => {
            figures.refund.count(ms_since(
                order,
                now,
                |start| matches!(start, OrderEvent::RefundRequested(id, _) if *id == refund),
            ));
        }
        _ => {}
    }
}

/// Returns the time from the first event of `order` that `is_start` accepts until `now`, in ms.
fn ms_since(order: &Order, now: LogTime, is_start: impl Fn(&OrderEvent) -> bool) -> u64 {
    order.timeline.iter().find(|entry| is_start(&entry.event)).map_or(0, |entry| now.ms_since(entry.at))
}
