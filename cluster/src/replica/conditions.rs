//! Requests that wait for a condition on the state. One task tests all conditions after the state has changed, so a
//! log entry wakes only the requests that it concerns. Thousands wait at a peak: for rails, and in long polls.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::State;
use mpss_runtime::Clock;
use parking_lot::Mutex;
use tokio::sync::{oneshot, watch};

use super::Replica;
use crate::machine::Shared;
use crate::replica_status::{ReplicaStatus, Role};

/// Number of conditions that are tested under one lock of the state, so that `apply` is not held up.
const CONDITIONS_PER_LOCK: usize = 64;

/// Returns `true` once it has sent its result to the waiting request.
type Condition = Box<dyn FnMut(&State) -> bool + Send>;

/// The conditions that requests wait for. Locked after the state, never before.
#[derive(Clone, Default)]
pub(crate) struct Conditions(Arc<Mutex<ConditionTable>>);

#[derive(Default)]
struct ConditionTable {
    by_number: BTreeMap<u64, Condition>,
    next_number: u64,
}

/// Removes its condition when the request stops waiting.
struct Registration<'a> {
    conditions: &'a Conditions,
    number: u64,
}

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        self.conditions.0.lock().by_number.remove(&self.number);
    }
}

/// Ends all waits when the task that tests their conditions ends.
struct ClearOnDrop(Conditions);

impl Drop for ClearOnDrop {
    fn drop(&mut self) {
        self.0.0.lock().by_number.clear();
    }
}

impl Conditions {
    fn register(&self, condition: Condition) -> Registration<'_> {
        let mut table = self.0.lock();
        let number = table.next_number;
        table.next_number += 1;
        table.by_number.insert(number, condition);
        Registration { conditions: self, number }
    }

    /// Tests the conditions after each change of the state, until the replica stops.
    pub(crate) async fn run(self, shared: Arc<Shared>, mut status: watch::Receiver<ReplicaStatus>) {
        let _clear = ClearOnDrop(self.clone());
        let mut applied = shared.applied.subscribe();
        loop {
            applied.borrow_and_update();
            self.test_all(&shared);
            tokio::select! {
                biased;
                _ = status.wait_for(|status| status.role == Role::Stopped) => return,
                _ = applied.changed() => {}
            }
        }
    }

    fn test_all(&self, shared: &Shared) {
        let end = self.0.lock().next_number;
        let mut first = 0;
        while first < end {
            let state = shared.read();
            let mut table = self.0.lock();
            let mut met = Vec::new();
            let page = table.by_number.range_mut(first..end).take(CONDITIONS_PER_LOCK);
            first = end;
            for (number, condition) in page {
                met.extend(condition(&state).then_some(*number));
                first = number + 1;
            }
            for number in met {
                table.by_number.remove(&number);
            }
        }
    }
}

impl Replica {
    /// Runs `query` on this replica's state, and again after the state has changed, until it returns `Some`. Returns
    /// `None` after `timeout`, or if the replica stops. `query` must be cheap, and must not use the replica.
    ///
    /// # Panics
    /// If `query` panics.
    pub async fn wait_for<R: Send + 'static>(
        &self,
        timeout: Duration,
        query: impl Fn(&State) -> Option<R> + Send + 'static,
    ) -> Option<R> {
        let inner = &self.inner;
        let (_registration, receiver) = {
            // No entry is applied between the query and the registration.
            let state = inner.shared.read();
            if let Some(found) = query(&state) {
                return Some(found);
            }
            let (sender, receiver) = oneshot::channel();
            let mut sender = Some(sender);
            let condition = move |state: &State| {
                let Some(result) = catch_unwind(AssertUnwindSafe(|| query(state))).transpose() else { return false };
                if let Some(sender) = sender.take() {
                    // The request may just have timed out.
                    let _ = sender.send(result);
                }
                true
            };
            (inner.conditions.register(Box::new(condition)), receiver)
        };
        if inner.status.borrow().role == Role::Stopped {
            return None;
        }
        tokio::select! {
            biased;
            result = receiver => Some(result.ok()?.unwrap_or_else(|panic| resume_unwind(panic))),
            () = inner.clock.sleep(timeout) => None,
        }
    }
}
