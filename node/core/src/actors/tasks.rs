//! Short tasks owned by an actor. An endless one is a [helper](mpss_runtime::Supervisor::helper).
//!
//! An actor never awaits external I/O in a handler; it spawns a task instead. The task is aborted with its actor and
//! always reports its end, even on panic, so in-flight work is never lost.

use std::time::Duration;

use mpss_runtime::{BoxFuture, Env, TaskHandle};
use ractor::{ActorRef, Message};

/// A task that is aborted on drop, and therefore with the actor state that owns it.
#[derive(Debug)]
pub(crate) struct Task(TaskHandle);

impl Task {
    /// Spawns `work`.
    pub(crate) fn start(env: &Env, name: &'static str, work: BoxFuture<'static, ()>) -> Self {
        Self(env.spawner.spawn(name, work))
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// A guard that sends a message on drop, so that a task reports its end however it terminates.
pub(crate) struct CompletionGuard<M: Message> {
    to: ActorRef<M>,
    message: Option<M>,
}

impl<M: Message> CompletionGuard<M> {
    /// Creates a guard that sends `otherwise` unless [`CompletionGuard::send`] is called.
    pub(crate) const fn new(to: ActorRef<M>, otherwise: M) -> Self {
        Self { to, message: Some(otherwise) }
    }

    /// Sends `message` now.
    pub(crate) fn send(mut self, message: M) {
        self.message = Some(message);
    }
}

impl<M: Message> Drop for CompletionGuard<M> {
    fn drop(&mut self) {
        if let Some(message) = self.message.take() {
            // A stopped actor needs no report.
            let _ = self.to.send_message(message);
        }
    }
}

/// A one-shot timer for an actor. Setting it again can only make it fire earlier.
#[derive(Debug, Default)]
pub(crate) struct Timer {
    set: Option<(Duration, Task)>,
}

impl Timer {
    /// Sends `message` at `at`, unless the timer is already set to fire by then.
    pub(crate) fn set<M: Message>(&mut self, env: &Env, at: Duration, to: &ActorRef<M>, message: M) {
        if self.set.as_ref().is_some_and(|(set, _)| *set <= at) {
            return;
        }
        let (sleep, to) = (env.clock.sleep_until(at), to.clone());
        let work = async move {
            sleep.await;
            let _ = to.send_message(message);
        };
        self.set = Some((at, Task::start(env, "actor timer", Box::pin(work))));
    }

    /// Clears the timer. Call this when its message arrives.
    pub(crate) fn clear(&mut self) {
        self.set = None;
    }
}
