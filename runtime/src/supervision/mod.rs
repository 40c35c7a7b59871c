//! The supervision tree, which owns every long-lived task of a node.
//!
//! ```text
//! node               listeners, links, alarms, accounting workers
//! ├── replica        log writer, proposer, timers, scrubs, backup
//! └── leader         outbox, day-end close, jobs; empty on a follower
//! ```
//!
//! Each branch is a ractor supervisor, and each run of a task is an actor that is linked to it. The [`TaskKind`] says
//! what follows a panic. Futures run on the node's [`Spawner`], so the simulator can pause and abort them; an aborted
//! task is not restarted.

mod child;
mod registry;

use std::sync::Arc;

use futures::FutureExt;
use ractor::{Actor, ActorCell};
use tokio::sync::watch;

use self::child::{Branch, Child, OnFailure, Placement};
pub use self::child::{ended, panic_message};
use self::registry::Registry;
pub use self::registry::{TaskKind, TaskStatus};
use crate::{BoxFuture, Clock, Spawner};

/// A branch of the supervision tree. Cheap to clone.
#[derive(Clone)]
pub struct Supervisor {
    branch: Arc<Branch>,
    placement: Placement,
}

impl Supervisor {
    /// Creates the root of a tree whose tasks run on `spawner`.
    ///
    /// # Panics
    /// If called outside a tokio runtime.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>, spawner: Arc<dyn Spawner>) -> Self {
        Self { branch: Branch::start("node", Registry::new(clock, spawner), None), placement: Placement::Shared }
    }

    /// Creates a branch below this one.
    #[must_use]
    pub fn branch(&self, name: &'static str) -> Self {
        let branch = Branch::start(name, self.branch.registry.clone(), Some(self.branch.clone()));
        Self { branch, placement: Placement::Shared }
    }

    /// Returns the same branch for tasks that block, each of which gets its own thread.
    #[must_use]
    pub fn blocking(&self) -> Self {
        Self { branch: self.branch.clone(), placement: Placement::Dedicated }
    }

    /// Returns a spawner for [`TaskKind::Short`] tasks, which the tree counts.
    #[must_use]
    pub fn spawner(&self) -> Arc<dyn Spawner> {
        self.branch.registry.short_spawner()
    }

    /// Runs the future that `make` returns until it completes. After a panic, calls `make` again with backoff.
    pub fn restarting<F: Future<Output = ()> + Send + 'static>(
        &self,
        name: &'static str,
        make: impl Fn() -> F + Send + Sync + 'static,
    ) -> Supervised {
        let start = child::future(self.placement, Box::new(move || make().boxed()));
        Supervised::start(&self.branch, name, OnFailure::Restart, start)
    }

    /// Like [`Self::restarting`], for work that takes its inputs by value. Each run gets a clone of `input`.
    pub fn restarting_with<T: Clone + Send + Sync + 'static, F: Future<Output = ()> + Send + 'static>(
        &self,
        name: &'static str,
        input: T,
        work: impl Fn(T) -> F + Send + Sync + 'static,
    ) -> Supervised {
        self.restarting(name, move || work(input.clone()))
    }

    /// Runs the actor that `make` returns with its arguments. If the actor fails or stops, calls `make` again with
    /// backoff.
    pub fn actor<A: Actor>(
        &self,
        name: &'static str,
        make: impl Fn() -> (A, A::Arguments) + Send + Sync + 'static,
    ) -> Supervised {
        Supervised::start(&self.branch, name, OnFailure::Restart, child::actor(make))
    }

    /// Runs `work`, which cannot be repeated. After a panic, calls `stop_node` with the reason.
    pub fn essential(
        &self,
        name: &'static str,
        work: impl Future<Output = ()> + Send + 'static,
        stop_node: impl Fn(String) + Send + Sync + 'static,
    ) -> Supervised {
        let start = child::once(self.placement, work.boxed());
        Supervised::start(&self.branch, name, OnFailure::StopNode(Box::new(stop_node)), start)
    }

    /// Runs `work` for the supervised actor `owner`. After a panic, stops that actor, which is then restarted.
    pub fn helper(
        &self,
        name: &'static str,
        owner: ActorCell,
        work: impl Future<Output = ()> + Send + 'static,
    ) -> Supervised {
        let start = child::once(self.placement, work.boxed());
        Supervised::start(&self.branch, name, OnFailure::StopOwner(owner), start)
    }

    /// Makes the tree count `work` as a [`TaskKind::Short`] task, for a caller that spawns it by itself.
    pub fn watch(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) -> BoxFuture<'static, ()> {
        self.branch.registry.watch(name, work.boxed())
    }

    /// Records the failure of a [`TaskKind::Short`] actor, which its parent has handled.
    pub fn report_failure(&self, name: &'static str, reason: &str) {
        self.branch.registry.report_short_failure(name, reason);
    }

    /// Returns every task that the whole tree has ever run, by branch and name.
    #[must_use]
    pub fn tasks(&self) -> Vec<TaskStatus> {
        self.branch.registry.statuses()
    }

    /// Returns a channel that changes whenever a task of the whole tree fails.
    #[must_use]
    pub fn failures(&self) -> watch::Receiver<()> {
        self.branch.registry.failed.subscribe()
    }

    /// Makes the running tasks with this branch and name fail as if they had panicked, for tests and simulations.
    /// Returns `false` if there is none.
    #[must_use]
    pub fn inject_panic(&self, branch: &str, name: &str) -> bool {
        let children = self.branch.registry.children_of(branch, name);
        children.iter().filter(|child| child.inject_panic()).count() > 0
    }
}

impl std::fmt::Debug for Supervisor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Supervisor").field("branch", &self.branch.name).finish_non_exhaustive()
    }
}

/// A supervised task. Dropping it stops the task.
#[must_use = "dropping it stops the task"]
pub struct Supervised {
    child: Arc<Child>,
    is_detached: bool,
}

impl Supervised {
    fn start(branch: &Arc<Branch>, name: &'static str, on_failure: OnFailure, start: child::Start) -> Self {
        Self { child: Child::start(branch, name, on_failure, start), is_detached: false }
    }

    /// Lets the task run until it completes, or until the node's spawner aborts it.
    pub fn detach(mut self) {
        self.is_detached = true;
    }

    /// Waits until the task has ended for good. Returns at once if it is waiting for a restart.
    pub async fn idle(&self) {
        self.child.idle().await;
    }

    /// Stops the task, and waits until it no longer runs. A task that blocks is awaited until it yields.
    pub async fn stop(self) {
        self.child.end();
        self.child.stopped().await;
    }
}

impl Drop for Supervised {
    fn drop(&mut self) {
        if !self.is_detached {
            self.child.end();
        }
    }
}

impl std::fmt::Debug for Supervised {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Supervised")
    }
}

#[cfg(test)]
mod tests;
