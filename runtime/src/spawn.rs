//! Task spawning. Every task of a node is tracked, so that a crash in the simulator ends all of them.

use std::sync::Arc;

use tokio::sync::oneshot;

use crate::BoxFuture;

/// Starts tasks for one node.
pub trait Spawner: Send + Sync + 'static {
    /// Runs `task` beside the others.
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle;

    /// Runs `task` on a thread of its own, because it blocks (on disk, say). The simulator runs it
    /// like any other task.
    fn spawn_dedicated(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle;

    /// Runs `task`, which computes for long, on a thread of the lowest priority, after earlier ones of its name. Where
    /// there are no threads, as in the simulator, it is a dedicated task.
    fn spawn_low_priority(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.spawn_dedicated(name, task)
    }
}

impl dyn Spawner {
    /// Computes `work` with the processor time that requests leave, one piece of each name at a time (decision 0500). It is not
    /// begun when its caller has gone away before its turn. `None` when it panics or the node ends first.
    pub async fn long_work<R: Send + 'static>(
        &self,
        name: &'static str,
        work: impl FnOnce() -> R + Send + 'static,
    ) -> Option<R> {
        let (done, finished) = oneshot::channel();
        let task = async move {
            if !done.is_closed() {
                let _ = done.send(work());
            }
        };
        self.spawn_low_priority(name, Box::pin(task));
        finished.await.ok()
    }

    /// Runs `work`, which blocks (on disk, say), beside the caller and to its end. `None` when it panics or the node ends
    /// first.
    pub async fn blocking<R: Send + 'static>(
        &self,
        name: &'static str,
        work: impl Future<Output = R> + Send + 'static,
    ) -> Option<R> {
        let (done, finished) = oneshot::channel();
        // Whoever waited may have been ended.
        self.spawn_dedicated(name, Box::pin(async move { drop(done.send(work.await)) }));
        finished.await.ok()
    }
}

/// A running task. Dropping the handle leaves the task running.
#[derive(Clone)]
pub struct TaskHandle {
    abort: Arc<dyn Fn() + Send + Sync>,
}

impl TaskHandle {
    /// A handle that calls `abort` to end its task.
    pub fn new(abort: impl Fn() + Send + Sync + 'static) -> Self {
        Self { abort: Arc::new(abort) }
    }

    /// Ends the task at its next await; a dedicated thread ends when its future is next polled.
    pub fn abort(&self) {
        (self.abort)();
    }
}

impl std::fmt::Debug for TaskHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TaskHandle")
    }
}
