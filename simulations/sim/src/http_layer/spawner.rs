//! Task spawner of a process on a simulated host, which counts running tasks by name.

use std::collections::BTreeMap;
use std::sync::Arc;

use mpss_runtime::{BoxFuture, Spawner, TaskHandle};
use parking_lot::Mutex;

/// Spawns tasks on the host's runtime, so that they end when the host crashes.
#[derive(Debug, Clone, Default)]
pub struct HostSpawner {
    running: Arc<Mutex<BTreeMap<&'static str, usize>>>,
}

/// Guard that counts one running task.
struct TaskGuard {
    name: &'static str,
    all: Arc<Mutex<BTreeMap<&'static str, usize>>>,
}

impl Drop for TaskGuard {
    fn drop(&mut self) {
        if let Some(count) = self.all.lock().get_mut(self.name) {
            *count -= 1;
        }
    }
}

impl HostSpawner {
    /// Returns the number of running tasks with this name.
    #[must_use]
    pub fn running(&self, name: &str) -> usize {
        self.running.lock().get(name).copied().unwrap_or_default()
    }
}

impl Spawner for HostSpawner {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        *self.running.lock().entry(name).or_default() += 1;
        let running = TaskGuard { name, all: Arc::clone(&self.running) };
        let handle = tokio::spawn(async move {
            let _running = running;
            task.await;
        })
        .abort_handle();
        TaskHandle::new(move || handle.abort())
    }

    fn spawn_dedicated(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.spawn(name, task)
    }
}
