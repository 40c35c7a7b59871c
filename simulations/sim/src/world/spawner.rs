//! Task spawner of one simulated process. Killing the process aborts all its tasks.

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_runtime::{BoxFuture, Spawner, TaskHandle};
use parking_lot::Mutex;
use tokio::task::AbortHandle;

use super::gate::Gate;

#[derive(Debug, Default)]
struct Tasks {
    next: u64,
    running: BTreeMap<u64, AbortHandle>,
    ended: bool,
}

/// Spawns the tasks of one process, and can abort all of them at once.
#[derive(Debug, Clone, Default)]
pub struct SimSpawner {
    tasks: Arc<Mutex<Tasks>>,
    gate: Gate,
}

impl SimSpawner {
    /// Returns the gate that pauses the process.
    #[must_use]
    pub fn gate(&self) -> &Gate {
        &self.gate
    }

    /// Returns `true` if the process has been killed.
    #[must_use]
    pub fn is_ended(&self) -> bool {
        self.tasks.lock().ended
    }

    /// Kills the process: aborts its tasks at their current await point and ignores later spawns.
    pub fn kill(&self) {
        let mut tasks = self.tasks.lock();
        tasks.ended = true;
        let running = std::mem::take(&mut tasks.running);
        drop(tasks);
        for task in running.into_values() {
            task.abort();
        }
        self.gate.resume();
    }
}

impl Spawner for SimSpawner {
    fn spawn(&self, _name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        let mut tasks = self.tasks.lock();
        if tasks.ended {
            return TaskHandle::new(|| {});
        }
        let number = tasks.next;
        tasks.next += 1;
        let all = Arc::downgrade(&self.tasks);
        let task = self.gate.guard(task);
        let running = tokio::spawn(async move {
            task.await;
            if let Some(all) = all.upgrade() {
                all.lock().running.remove(&number);
            }
        });
        let handle = running.abort_handle();
        tasks.running.insert(number, handle.clone());
        TaskHandle::new(move || handle.abort())
    }

    fn spawn_dedicated(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.spawn(name, task)
    }
}
