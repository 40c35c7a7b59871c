//! The root supervisor. Keeps the Raft watcher and the replica's workers running, and runs the leader's actors only
//! while this replica is the leader. Repeated failures are fatal to the node.

use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, SupervisionEvent};

use super::raft_watch::RaftWatch;
use super::restarts::Restarts;
use super::supervisor::{Child, Supervisor, ended};
use super::{LeaderJob, leader_children};
use crate::actors::leadership::LeadershipTerm;
use crate::actors::worker::worker;
use crate::context::Context;
use crate::external::ExternalSystems;

/// Maximum number of restarts of the root's children within [`RESTART_WINDOW`].
const RESTARTS_MAX: usize = 5;
/// The sliding window in which restarts are counted.
const RESTART_WINDOW: Duration = Duration::from_secs(60);

/// Timeout for the leader's actors to stop; then they are killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Message to the root supervisor.
pub(crate) enum NodeMessage {
    /// This replica is the leader and has applied the entries of earlier terms; `None` otherwise.
    Leads(Option<LeadershipTerm>),
}

/// The root supervisor.
pub(crate) struct NodeSupervisor {
    pub(crate) context: Context,
    pub(crate) external: ExternalSystems,
    pub(crate) jobs: Vec<LeaderJob>,
    pub(crate) fatal: Arc<dyn Fn(String) + Send + Sync>,
}

/// The root's running children.
pub(crate) struct RootChildren {
    watch: ActorCell,
    workers: ActorCell,
    leading: Option<(LeadershipTerm, ActorCell)>,
    restarts: Restarts,
}

impl Actor for NodeSupervisor {
    type Msg = NodeMessage;
    type State = RootChildren;
    type Arguments = ();

    async fn pre_start(&self, myself: ActorRef<NodeMessage>, (): ()) -> Result<RootChildren, ActorProcessingErr> {
        let watch = self.start_watch(&myself).await?;
        let workers = self.start_workers(&myself).await?;
        Ok(RootChildren { watch, workers, leading: None, restarts: Restarts::new(RESTARTS_MAX, RESTART_WINDOW) })
    }

    async fn handle(
        &self,
        myself: ActorRef<NodeMessage>,
        NodeMessage::Leads(leadership): NodeMessage,
        state: &mut RootChildren,
    ) -> Result<(), ActorProcessingErr> {
        if let Some((old, actors)) = state.leading.take() {
            tracing::info!(term = old.term(), "stopping the leader's actors");
            // They cannot propose any more, because each proposal checks its term first.
            if actors.stop_and_wait(None, Some(STOP_TIMEOUT)).await.is_err() {
                actors.kill();
            }
        }
        if let Some(leadership) = leadership {
            tracing::info!(term = leadership.term(), "this node is the leader; starting the leader's actors");
            let actors = self.start_leader(&myself, &leadership).await?;
            state.leading = Some((leadership, actors));
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<NodeMessage>,
        event: SupervisionEvent,
        state: &mut RootChildren,
    ) -> Result<(), ActorProcessingErr> {
        let Some((actor_id, reason)) = ended(&event) else { return Ok(()) };
        let is = |cell: &ActorCell| -> bool { ActorId::eq(&cell.get_id(), &actor_id) };
        let watch_ended = is(&state.watch);
        let leader_ended = state.leading.as_ref().is_some_and(|(_, actors)| is(actors));
        let workers_ended = is(&state.workers);
        if !watch_ended && !leader_ended && !workers_ended {
            return Ok(());
        }
        tracing::error!(%reason, leader = leader_ended, "a supervisor stopped; restarting");
        if !state.restarts.allow(self.context.env.clock.monotonic()) {
            (self.fatal)(format!("the node's actors fail too often: {reason}"));
            return Err("the node's actors fail too often".into());
        }
        if watch_ended {
            state.watch = self.start_watch(&myself).await?;
        } else if workers_ended {
            state.workers = self.start_workers(&myself).await?;
        } else if let Some((leadership, _)) = state.leading.take() {
            let actors = self.start_leader(&myself, &leadership).await?;
            state.leading = Some((leadership, actors));
        }
        Ok(())
    }
}

impl NodeSupervisor {
    async fn start_watch(&self, myself: &ActorRef<NodeMessage>) -> Result<ActorCell, ActorProcessingErr> {
        let (replica, env) = (self.context.replica.clone(), self.context.env.clone());
        let watch = RaftWatch { replica, env, notify: myself.clone() };
        Ok(Actor::spawn_linked(None, watch, (), myself.get_cell()).await?.0.get_cell())
    }

    async fn start_workers(&self, myself: &ActorRef<NodeMessage>) -> Result<ActorCell, ActorProcessingErr> {
        let mut children = crate::accounting::replica_workers(&self.context);
        // The worker only saves a query from catching up, and would slow the simulator down.
        if self.context.env.disk.path().is_some() {
            children.push(worker("statistics", &self.context, crate::statistics::run_projector));
        }
        let workers = Supervisor::new("replica", self.context.env.clone(), children);
        Ok(Actor::spawn_linked(None, workers, (), myself.get_cell()).await?.0.get_cell())
    }

    async fn start_leader(
        &self,
        myself: &ActorRef<NodeMessage>,
        leadership: &LeadershipTerm,
    ) -> Result<ActorCell, ActorProcessingErr> {
        let mut children: Vec<Child> = leader_children(&self.context, &self.external, leadership);
        children.extend(self.jobs.iter().map(|&(name, job)| worker(name, &self.context, job)));
        let leader = Supervisor::new("leader", self.context.env.clone(), children);
        Ok(Actor::spawn_linked(None, leader, (), myself.get_cell()).await?.0.get_cell())
    }
}
