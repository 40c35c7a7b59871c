//! The status of all tasks of a tree.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::FutureExt;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::child::{Child, panic_message};
use crate::{BoxFuture, Clock, Spawner, TaskHandle};

/// The branch under which [`TaskKind::Short`] tasks are listed.
const SHORT_BRANCH: &str = "requests";

/// What follows a task's panic. Every panic is also logged and counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TaskKind {
    /// The replica cannot work without the task, so the node stops.
    Essential,
    /// The task, or the actor that it works for, is restarted with backoff.
    Restarting,
    /// The task serves one connection, request or step, which fails and is retried by its caller.
    Short,
}

/// The status of the tasks with one name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TaskStatus {
    /// The branch of the tree.
    pub branch: &'static str,
    /// The name, such as `log writer`.
    pub name: &'static str,
    /// What follows a panic.
    pub kind: TaskKind,
    /// Number of tasks that are running.
    pub running: u32,
    /// Number of failures since the node started.
    pub failures: u64,
    /// Time since the last failure.
    pub last_failure_age: Option<Duration>,
}

/// The counters of the tasks with one name.
pub(super) struct Row {
    pub(super) branch: &'static str,
    pub(super) name: &'static str,
    kind: TaskKind,
    running: AtomicU32,
    /// Their number, and the monotonic time of the last one.
    failures: Mutex<(u64, Option<Duration>)>,
}

/// Counts one task as running until it is dropped.
pub(super) struct RunningGuard(Arc<Row>);

impl Row {
    pub(super) fn count_running(self: &Arc<Self>) -> RunningGuard {
        self.running.fetch_add(1, Ordering::Relaxed);
        RunningGuard(self.clone())
    }
}

impl Drop for RunningGuard {
    fn drop(&mut self) {
        self.0.running.fetch_sub(1, Ordering::Relaxed);
    }
}

/// What all branches of a tree share.
pub(super) struct Registry {
    pub(super) clock: Arc<dyn Clock>,
    /// The node's own spawner, which counts nothing.
    pub(super) spawner: Arc<dyn Spawner>,
    pub(super) failed: watch::Sender<()>,
    rows: Mutex<BTreeMap<(&'static str, &'static str), Arc<Row>>>,
    children: Mutex<Vec<Weak<Child>>>,
}

impl Registry {
    pub(super) fn new(clock: Arc<dyn Clock>, spawner: Arc<dyn Spawner>) -> Arc<Self> {
        let failed = watch::Sender::new(());
        Arc::new(Self { clock, spawner, failed, rows: Mutex::default(), children: Mutex::default() })
    }

    pub(super) fn row(&self, branch: &'static str, name: &'static str, kind: TaskKind) -> Arc<Row> {
        let new = || Arc::new(Row { branch, name, kind, running: AtomicU32::new(0), failures: Mutex::default() });
        self.rows.lock().entry((branch, name)).or_insert_with(new).clone()
    }

    pub(super) fn add(&self, child: &Arc<Child>) {
        let mut children = self.children.lock();
        children.retain(|child| child.strong_count() > 0);
        children.push(Arc::downgrade(child));
    }

    pub(super) fn children_of(&self, branch: &str, name: &str) -> Vec<Arc<Child>> {
        let mut children: Vec<_> = self.children.lock().iter().filter_map(Weak::upgrade).collect();
        children.retain(|child| child.row.branch == branch && child.row.name == name);
        children
    }

    /// Logs and counts a failure. The reason may quote rows of the state, so only the log has it.
    pub(super) fn report_failure(&self, row: &Row, reason: &str) {
        tracing::error!(branch = row.branch, task = row.name, reason, "a task has failed");
        metrics::counter!("mpss_task_failures_total", "task" => row.name).increment(1);
        let mut failures = row.failures.lock();
        *failures = (failures.0 + 1, Some(self.clock.monotonic()));
        drop(failures);
        self.failed.send_replace(());
    }

    pub(super) fn report_short_failure(&self, name: &'static str, reason: &str) {
        self.report_failure(&self.row(SHORT_BRANCH, name, TaskKind::Short), reason);
    }

    pub(super) fn statuses(&self) -> Vec<TaskStatus> {
        let now = self.clock.monotonic();
        let status = |row: &Arc<Row>| {
            let (failures, last_at) = *row.failures.lock();
            TaskStatus {
                branch: row.branch,
                name: row.name,
                kind: row.kind,
                running: row.running.load(Ordering::Relaxed),
                failures,
                last_failure_age: last_at.map(|at| now.saturating_sub(at)),
            }
        };
        self.rows.lock().values().map(status).collect()
    }

    pub(super) fn short_spawner(self: &Arc<Self>) -> Arc<dyn Spawner> {
        Arc::new(ShortSpawner(self.clone()))
    }

    /// Returns a task that counts `task` as running, and reports its panic.
    pub(super) fn watch(self: &Arc<Self>, name: &'static str, task: BoxFuture<'static, ()>) -> BoxFuture<'static, ()> {
        let running = self.row(SHORT_BRANCH, name, TaskKind::Short).count_running();
        // Weak, because a spawner aborts its tasks when it is dropped.
        let registry = Arc::downgrade(self);
        // Unwind safe: a task owns its data, and shared state is behind locks that do not poison.
        Box::pin(AssertUnwindSafe(task).catch_unwind().map(move |result| {
            drop(running);
            if let (Err(panic), Some(registry)) = (result, registry.upgrade()) {
                registry.report_short_failure(name, panic_message(&*panic));
            }
        }))
    }
}

/// A spawner whose tasks are [watched](Registry::watch).
struct ShortSpawner(Arc<Registry>);

impl Spawner for ShortSpawner {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.0.spawner.spawn(name, self.0.watch(name, task))
    }

    fn spawn_dedicated(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.0.spawner.spawn_dedicated(name, self.0.watch(name, task))
    }

    fn spawn_low_priority(&self, name: &'static str, task: BoxFuture<'static, ()>) -> TaskHandle {
        self.0.spawner.spawn_low_priority(name, self.0.watch(name, task))
    }
}
