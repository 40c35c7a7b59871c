//! What the persistent connections to banks, SMSCs and Diameter peers share: timeouts, the reconnect backoff, the
//! distinction between *not sent* and *unknown*, and the queue of late responses.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use mpss_runtime::{Clock, Random};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::rail::ExchangeError;

/// Capacity of a [`LateQueue`].
const LATE_MAX: usize = 1_024;

/// Runs `work` with a timeout. Returns `None` if it expires.
pub(crate) async fn within<R>(clock: &dyn Clock, timeout: Duration, work: impl Future<Output = R>) -> Option<R> {
    tokio::select! {
        biased;
        result = work => Some(result),
        () = clock.sleep(timeout) => None,
    }
}

/// Returns the delay before a reconnect: `min` doubled `doublings` times, up to `max`, less a jitter of up to half.
pub(crate) fn reconnect_delay(min: Duration, max: Duration, doublings: u32, random: &dyn Random) -> Duration {
    let backoff = min.saturating_mul(1 << doublings.min(16)).min(max);
    let jitter = random.below(u64::try_from(backoff.as_millis()).unwrap_or(1) / 2 + 1);
    backoff / 2 + Duration::from_millis(jitter)
}

/// State of a request, shared by the caller that waits and the task that writes it.
#[derive(Debug, Default)]
pub(crate) struct WriteState(AtomicU8);

impl WriteState {
    const QUEUED: u8 = 0;
    const WRITTEN: u8 = 1;
    const ABANDONED: u8 = 2;

    /// Marks the request as being written. Returns `false` if the caller has abandoned it.
    pub(crate) fn begin(&self) -> bool {
        self.0.compare_exchange(Self::QUEUED, Self::WRITTEN, Ordering::SeqCst, Ordering::SeqCst).is_ok()
    }

    /// Abandons the request and returns whether it may have been sent. If writing has not started, it never will.
    pub(crate) fn abandon(&self) -> ExchangeError {
        match self.0.compare_exchange(Self::QUEUED, Self::ABANDONED, Ordering::SeqCst, Ordering::SeqCst) {
            Err(Self::WRITTEN) => ExchangeError::Unknown,
            _ => ExchangeError::NotSent,
        }
    }
}

/// Responses that arrived after their timeout. A full queue drops the oldest.
pub(crate) struct LateQueue<T> {
    responses: Mutex<VecDeque<T>>,
    arrived: Notify,
}

impl<T> LateQueue<T> {
    pub(crate) fn new() -> Self {
        Self { responses: Mutex::default(), arrived: Notify::new() }
    }

    pub(crate) fn push(&self, response: T) {
        let mut responses = self.responses.lock();
        if responses.len() == LATE_MAX {
            responses.pop_front();
        }
        responses.push_back(response);
        self.arrived.notify_one();
    }

    /// Waits for the oldest response. Cancel-safe.
    pub(crate) async fn pop(&self) -> T {
        loop {
            let arrived = self.arrived.notified();
            if let Some(response) = self.responses.lock().pop_front() {
                return response;
            }
            arrived.await;
        }
    }
}
