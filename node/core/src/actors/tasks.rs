//! Background tasks owned by an actor.
//!
//! An actor never awaits external I/O in a handler; it spawns a task instead. The task is aborted with its actor and
//! always reports its end, even on panic, so in-flight work is never lost.

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures::FutureExt;
use mpss_runtime::{BoxFuture, Env, TaskHandle};
use ractor::{ActorRef, Message};

/// Pause before [`Task::keep_running`] restarts its work.
const RESTART_PAUSE: Duration = Duration::from_secs(2);

/// A task that is aborted on drop, and therefore with the actor state that owns it.
#[derive(Debug)]
pub struct Task(TaskHandle);

impl Task {
    /// Spawns `work`.
    pub fn start(env: &Env, name: &'static str, work: BoxFuture<'static, ()>) -> Self {
        Self(env.spawner.spawn(name, work))
    }

    /// Spawns the endless future that `work` returns, and restarts it after a pause whenever it panics or ends.
    ///
    /// Unlike those of an actor, the restarts are not limited. Use it for work whose failure, which may repeat on every
    /// replica, must not stop the payments.
    pub fn keep_running<F: Future<Output = ()> + Send + 'static>(
        env: &Env,
        name: &'static str,
        work: impl Fn() -> F + Send + Sync + 'static,
    ) -> Self {
        let clock = env.clock.clone();
        let restarting = async move {
            loop {
                // Unwind safe: the work owns its data, and shared state is behind locks that do not poison.
                let has_panicked = AssertUnwindSafe(Box::pin(work())).catch_unwind().await.is_err();
                tracing::error!(task = name, has_panicked, "a task stopped; restarting");
                metrics::counter!("mpss_actor_restarts_total", "actor" => name).increment(1);
                clock.sleep(RESTART_PAUSE).await;
            }
        };
        Self::start(env, name, Box::pin(restarting))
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
        self.set = Some((at, Task::start(env, "alarm", Box::pin(work))));
    }

    /// Clears the timer. Call this when its message arrives.
    pub(crate) fn clear(&mut self) {
        self.set = None;
    }
}
