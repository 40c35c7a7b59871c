//! A one-for-one supervisor with a fixed list of children. A failed child is restarted. After too many restarts the
//! supervisor itself fails, which escalates to its parent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_runtime::{BoxFuture, Env};
use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, SpawnErr, SupervisionEvent};

use super::restarts::Restarts;

/// Maximum number of restarts of all children together within [`RESTART_WINDOW`].
const RESTARTS_MAX: usize = 5;
/// The sliding window in which restarts are counted.
const RESTART_WINDOW: Duration = Duration::from_secs(30);

/// A function that starts a child under a supervisor.
type StartFn = Arc<dyn Fn(ActorCell) -> BoxFuture<'static, Result<ActorCell, SpawnErr>> + Send + Sync>;

/// The specification of a supervised child.
#[derive(Clone)]
pub(crate) struct Child {
    name: &'static str,
    start: StartFn,
}

impl Child {
    /// Creates a child. `make` is called for every start and returns the actor and its arguments.
    pub(crate) fn new<A: Actor>(
        name: &'static str,
        make: impl Fn() -> (A, A::Arguments) + Send + Sync + 'static,
    ) -> Self {
        let start = move |supervisor: ActorCell| -> BoxFuture<'static, Result<ActorCell, SpawnErr>> {
            let (handler, arguments) = make();
            Box::pin(async move {
                // Unnamed, because the name registry is global and many nodes may share a process.
                let (actor, _) = A::spawn_linked(None, handler, arguments, supervisor).await?;
                Ok(actor.get_cell())
            })
        };
        Self { name, start: Arc::new(start) }
    }

    /// Returns the child's name in logs.
    pub(crate) const fn name(&self) -> &'static str {
        self.name
    }

    /// Starts the child, linked to `supervisor`.
    pub(crate) async fn start(&self, supervisor: ActorCell) -> Result<ActorCell, SpawnErr> {
        (self.start)(supervisor).await
    }
}

/// An actor that starts its children in order and keeps them running.
pub(crate) struct Supervisor {
    name: &'static str,
    env: Env,
    children: Vec<Child>,
}

impl Supervisor {
    /// Creates a supervisor of `children`.
    pub(crate) const fn new(name: &'static str, env: Env, children: Vec<Child>) -> Self {
        Self { name, env, children }
    }
}

/// Running children, and restart counts.
pub(crate) struct SupervisorState {
    children: BTreeMap<ActorId, usize>,
    restarts: Restarts,
}

impl Actor for Supervisor {
    type Msg = ();
    type State = SupervisorState;
    type Arguments = ();

    async fn pre_start(&self, myself: ActorRef<()>, (): ()) -> Result<SupervisorState, ActorProcessingErr> {
        let mut children = BTreeMap::new();
        for (row, child) in self.children.iter().enumerate() {
            let cell = child.start(myself.get_cell()).await?;
            children.insert(cell.get_id(), row);
        }
        Ok(SupervisorState { children, restarts: Restarts::new(RESTARTS_MAX, RESTART_WINDOW) })
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<()>,
        event: SupervisionEvent,
        state: &mut SupervisorState,
    ) -> Result<(), ActorProcessingErr> {
        let Some((actor_id, reason)) = ended(&event) else { return Ok(()) };
        let Some(row) = state.children.remove(&actor_id) else { return Ok(()) };
        let child = &self.children[row];
        tracing::error!(supervisor = self.name, child = child.name(), %reason, "an actor stopped; restarting");
        metrics::counter!("mpss_actor_restarts_total", "actor" => child.name()).increment(1);
        if !state.restarts.allow(self.env.clock.monotonic()) {
            return Err(format!("{} fails too often: {reason}", child.name()).into());
        }
        let cell = child.start(myself.get_cell()).await?;
        state.children.insert(cell.get_id(), row);
        Ok(())
    }
}

/// Returns the actor's id and the reason if `event` reports a failure or termination.
pub(crate) fn ended(event: &SupervisionEvent) -> Option<(ActorId, String)> {
    match event {
        SupervisionEvent::ActorFailed(actor_id, reason) => Some((actor_id.get_id(), reason.to_string())),
        SupervisionEvent::ActorTerminated(actor_id, _, reason) => {
            Some((actor_id.get_id(), reason.clone().unwrap_or_else(|| "stopped".to_owned())))
        }
        _ => None,
    }
}
