//! The actors of the tree, and the life cycle of one supervised task.
//!
//! ```text
//!  start ─▶ running ── panic ─▶ waiting ─▶ running …
//!              └── completed, stopped or aborted ──┴─▶ ended
//! ```
//!
//! A task is started and ended synchronously, so that a simulated crash leaves nothing that starts later.

use std::any::Any;
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{AbortHandle, Abortable};
use parking_lot::Mutex;
use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, ActorRuntime, SpawnErr, SupervisionEvent};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::registry::{Registry, Row, RunningGuard, TaskKind};
use crate::BoxFuture;

/// Delay before the first restart. It doubles with each further failure.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
/// Maximum delay before a restart.
const BACKOFF_MAX: Duration = Duration::from_secs(30);
/// A run that lasts this long resets the backoff.
const HEALTHY_RUN: Duration = Duration::from_secs(60);
/// The reason of a failure that a test or a simulation has caused.
const INJECTED: &str = "injected panic";
/// Only the registration of a name can fail, and the actors are unnamed because many nodes may share a process.
const UNNAMED: &str = "an unnamed actor can always be created";

/// Returns the message of a caught panic.
#[must_use]
pub fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("panic")
}

/// Returns the actor's id and the reason if `event` reports a failure or termination.
#[must_use]
pub fn ended(event: &SupervisionEvent) -> Option<(ActorId, String)> {
    match event {
        SupervisionEvent::ActorFailed(actor, reason) => Some((actor.get_id(), reason.to_string())),
        SupervisionEvent::ActorTerminated(actor, _, reason) => {
            Some((actor.get_id(), reason.clone().unwrap_or_else(|| "stopped".to_owned())))
        }
        _ => None,
    }
}

/// The running actors of a branch, each with its task.
#[derive(Default)]
struct Runs(Mutex<BTreeMap<ActorId, (Arc<Child>, RunningGuard)>>);

impl Runs {
    fn report_end(&self, actor: ActorId, reason: &str) {
        let run = self.0.lock().remove(&actor);
        if let Some((child, running)) = run {
            drop(running);
            child.fail(reason);
        }
    }
}

/// The one-for-one supervisor of a branch.
struct BranchActor(Arc<Runs>);

impl Actor for BranchActor {
    type Msg = ();
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<()>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<()>,
        event: SupervisionEvent,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        if let Some((actor, reason)) = ended(&event) {
            drop(event);
            self.0.report_end(actor, &reason);
        }
        Ok(())
    }
}

/// A branch of the tree. Its actor stops once no task and no handle refers to it.
pub(super) struct Branch {
    pub(super) name: &'static str,
    pub(super) registry: Arc<Registry>,
    actor: ActorCell,
    runs: Arc<Runs>,
    _parent: Option<Arc<Self>>,
}

impl Branch {
    pub(super) fn start(name: &'static str, registry: Arc<Registry>, parent: Option<Arc<Self>>) -> Arc<Self> {
        let runs = Arc::<Runs>::default();
        let handler = BranchActor(runs.clone());
        let spawned = match &parent {
            Some(parent) => ActorRuntime::spawn_linked_instant(None, handler, (), parent.actor.clone()),
            None => ActorRuntime::spawn_instant(None, handler, ()),
        };
        Arc::new(Self { name, registry, actor: spawned.expect(UNNAMED).0.get_cell(), runs, _parent: parent })
    }
}

impl Drop for Branch {
    fn drop(&mut self) {
        self.actor.stop(None);
    }
}

/// The actor that stands for one run of a future. Its only message is the reason of the future's panic.
struct FutureActor;

impl Actor for FutureActor {
    type Msg = String;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<String>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(&self, _: ActorRef<String>, reason: String, (): &mut ()) -> Result<(), ActorProcessingErr> {
        Err(reason.into())
    }
}

/// Where a future runs.
#[derive(Clone, Copy)]
pub(super) enum Placement {
    Shared,
    Dedicated,
}

/// What follows a failure.
pub(super) enum OnFailure {
    Restart,
    StopNode(Box<dyn Fn(String) + Send + Sync>),
    StopOwner(ActorCell),
}

/// A function that begins a run of a task.
pub(super) type Start = Arc<dyn Fn(&Arc<Child>) + Send + Sync>;

/// Returns the start of a task that runs the futures of `make`.
pub(super) fn future(placement: Placement, make: Box<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>) -> Start {
    Arc::new(move |child| child.run_future(placement, make()))
}

/// Returns the start of a task that has only one run.
pub(super) fn once(placement: Placement, work: BoxFuture<'static, ()>) -> Start {
    let work = Mutex::new(Some(work));
    future(placement, Box::new(move || work.lock().take().expect("the task is never restarted")))
}

/// Returns the start of a task that runs the actors of `make`.
pub(super) fn actor<A: Actor>(make: impl Fn() -> (A, A::Arguments) + Send + Sync + 'static) -> Start {
    Arc::new(move |child| {
        let (handler, arguments) = make();
        let (actor, starting) = child.link(handler, arguments);
        // An actor is linked only after `pre_start`, so the branch does not hear of a failure there.
        let runs = child.branch.runs.clone();
        let report = async move {
            if let Ok(Err(error)) = starting.await {
                runs.report_end(actor.get_id(), &error.to_string());
            }
        };
        child.branch.registry.spawner.spawn(child.row.name, Box::pin(report));
    })
}

/// The result of an actor's start.
type Starting = JoinHandle<Result<JoinHandle<()>, SpawnErr>>;

/// A supervised task, over all its runs.
pub(super) struct Child {
    pub(super) row: Arc<Row>,
    branch: Arc<Branch>,
    on_failure: OnFailure,
    slot: Mutex<Slot>,
    has_ended: watch::Sender<bool>,
    /// Number of its futures that have not been dropped yet.
    futures: watch::Sender<u32>,
}

#[derive(Default)]
struct Slot {
    /// `None` once the task has ended.
    start: Option<Start>,
    /// The actor of the current or last run.
    actor: Option<ActorCell>,
    /// Aborts the future of the current run; `None` if the run is an actor's.
    abort: Option<AbortHandle>,
    /// Aborts the wait for the next run; `None` during a run.
    waiting: Option<AbortHandle>,
    /// Monotonic time at which the current run began.
    began: Duration,
    /// The delay before the current run.
    backoff: Duration,
}

/// Accompanies a future of a task, and ends the task if the node's spawner drops that future.
struct FutureGuard {
    child: Arc<Child>,
    ends_task: bool,
}

impl FutureGuard {
    fn new(child: &Arc<Child>) -> Self {
        child.futures.send_modify(|count| *count += 1);
        Self { child: child.clone(), ends_task: true }
    }

    fn disarm(mut self) {
        self.ends_task = false;
    }
}

impl Drop for FutureGuard {
    fn drop(&mut self) {
        if self.ends_task {
            self.child.end();
        }
        self.child.futures.send_modify(|count| *count -= 1);
    }
}

impl Child {
    pub(super) fn start(branch: &Arc<Branch>, name: &'static str, on_failure: OnFailure, start: Start) -> Arc<Self> {
        let kind = match on_failure {
            OnFailure::StopNode(_) => TaskKind::Essential,
            OnFailure::Restart | OnFailure::StopOwner(_) => TaskKind::Restarting,
        };
        let child = Arc::new(Self {
            row: branch.registry.row(branch.name, name, kind),
            branch: branch.clone(),
            on_failure,
            slot: Mutex::new(Slot { start: Some(start), ..Slot::default() }),
            has_ended: watch::Sender::new(false),
            futures: watch::Sender::new(0),
        });
        branch.registry.add(&child);
        child.begin_run();
        child
    }

    fn begin_run(self: &Arc<Self>) {
        let mut slot = self.slot.lock();
        let Some(start) = slot.start.clone() else { return };
        slot.waiting = None;
        slot.began = self.branch.registry.clock.monotonic();
        drop(slot);
        if let Err(panic) = std::panic::catch_unwind(AssertUnwindSafe(|| start(self))) {
            self.fail(panic_message(&*panic));
        }
        // Another thread may have ended the task before this run was recorded.
        if self.slot.lock().start.is_none() {
            self.end();
        }
    }

    /// Starts the actor of a run below the branch.
    fn link<A: Actor>(self: &Arc<Self>, handler: A, arguments: A::Arguments) -> (ActorRef<A::Msg>, Starting) {
        // Locked first, so that the branch knows the actor by the time it fails.
        let mut runs = self.branch.runs.0.lock();
        let (actor, starting) =
            ActorRuntime::spawn_linked_instant(None, handler, arguments, self.branch.actor.clone()).expect(UNNAMED);
        runs.insert(actor.get_id(), (self.clone(), self.row.count_running()));
        self.slot.lock().actor = Some(actor.get_cell());
        (actor, starting)
    }

    fn run_future(self: &Arc<Self>, placement: Placement, work: BoxFuture<'static, ()>) {
        let (actor, _) = self.link(FutureActor, ());
        let (abort, registration) = AbortHandle::new_pair();
        self.slot.lock().abort = Some(abort);
        let guard = FutureGuard::new(self);
        let task = Box::pin(async move {
            // Unwind safe: a task owns its data, and shared state is behind locks that do not poison.
            let result = Abortable::new(AssertUnwindSafe(work).catch_unwind(), registration).await;
            let reason = match &result {
                Ok(Ok(())) => return,
                Ok(Err(panic)) => panic_message(&**panic),
                // If the abort came from `end`, the actor is gone and ignores this.
                Err(_) => INJECTED,
            };
            guard.disarm();
            let _ = actor.send_message(reason.to_owned());
        });
        let spawner = &self.branch.registry.spawner;
        match placement {
            Placement::Shared => spawner.spawn(self.row.name, task),
            Placement::Dedicated => spawner.spawn_dedicated(self.row.name, task),
        };
    }

    /// Handles the end of a run that was not requested.
    fn fail(self: &Arc<Self>, reason: &str) {
        if *self.has_ended.borrow() {
            return;
        }
        self.branch.registry.report_failure(&self.row, reason);
        let description = format!("the task {:?} has failed: {reason}", self.row.name);
        match &self.on_failure {
            OnFailure::Restart => return self.restart_later(),
            OnFailure::StopNode(stop_node) => stop_node(description),
            OnFailure::StopOwner(owner) => owner.stop(Some(description)),
        }
        self.end();
    }

    fn restart_later(self: &Arc<Self>) {
        let Registry { clock, spawner, .. } = &*self.branch.registry;
        let (abort, registration) = AbortHandle::new_pair();
        let mut slot = self.slot.lock();
        let was_healthy = clock.monotonic() >= slot.began + HEALTHY_RUN;
        slot.backoff = if was_healthy { BACKOFF_MIN } else { (slot.backoff * 2).clamp(BACKOFF_MIN, BACKOFF_MAX) };
        slot.waiting = Some(abort);
        let backoff = slot.backoff;
        drop(slot);
        let delay = clock.sleep(backoff);
        let guard = FutureGuard::new(self);
        let restart = async move {
            if Abortable::new(delay, registration).await.is_ok() {
                guard.child.begin_run();
                guard.disarm();
            }
        };
        spawner.spawn(self.row.name, Box::pin(restart));
    }

    /// Makes the current run fail. Returns `false` if there is none.
    pub(super) fn inject_panic(&self) -> bool {
        let slot = self.slot.lock();
        match (&slot.abort, &slot.actor) {
            _ if slot.start.is_none() || slot.waiting.is_some() => return false,
            (Some(abort), _) => abort.abort(),
            (None, Some(actor)) => actor.stop(Some(INJECTED.to_owned())),
            (None, None) => return false,
        }
        true
    }

    /// Ends the current run, and prevents further ones.
    pub(super) fn end(&self) {
        let mut slot = self.slot.lock();
        let start = slot.start.take();
        let actor = slot.actor.clone();
        let aborts = [slot.abort.take(), slot.waiting.take()];
        drop(slot);
        self.has_ended.send_replace(true);
        if let Some(actor) = actor {
            // Dropped after the lock is released, because it may be the last owner of other tasks.
            let run = self.branch.runs.0.lock().remove(&actor.get_id());
            actor.kill();
            drop(run);
        }
        aborts.into_iter().flatten().for_each(|abort| abort.abort());
        drop(start);
    }

    pub(super) async fn idle(&self) {
        if self.slot.lock().waiting.is_some() {
            return;
        }
        // The sender is in `self`, so the channel cannot close.
        let _ = self.has_ended.subscribe().wait_for(|has_ended| *has_ended).await;
    }

    /// Waits until the last run of an ended task is gone.
    pub(super) async fn stopped(&self) {
        let _ = self.futures.subscribe().wait_for(|count| *count == 0).await;
        let actor = self.slot.lock().actor.clone();
        if let Some(actor) = actor {
            // Only a timeout is an error.
            let _ = actor.wait(None).await;
        }
    }
}
