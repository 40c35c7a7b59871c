//! Notifies the root supervisor when this replica gains or loses leadership.

use mpss_cluster::Replica;
use mpss_runtime::Env;
use ractor::{Actor, ActorProcessingErr, ActorRef};

use super::node_supervisor::NodeMessage;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::tasks::Task;

/// The actor that watches one replica's Raft status.
pub(crate) struct RaftWatch {
    pub(crate) replica: Replica,
    pub(crate) env: Env,
    pub(crate) notify: ActorRef<NodeMessage>,
}

/// Message to the watcher.
pub(crate) enum WatchMessage {
    /// The leadership has changed.
    Changed(Option<LeadershipTerm>),
    /// The replica has stopped.
    Stopped,
}

/// The task that waits for changes.
pub(crate) struct WatchState {
    _task: Task,
}

impl Actor for RaftWatch {
    type Msg = WatchMessage;
    type State = WatchState;
    type Arguments = ();

    async fn pre_start(&self, myself: ActorRef<WatchMessage>, (): ()) -> Result<WatchState, ActorProcessingErr> {
        let (replica, mut changes) = (self.replica.clone(), self.replica.watch());
        let work = async move {
            let mut known = None;
            loop {
                let leadership = LeadershipTerm::of(&replica, &changes.borrow_and_update());
                let term = leadership.as_ref().map(LeadershipTerm::term);
                // The status changes with every entry, but the leadership rarely does.
                if known != Some(term) {
                    known = Some(term);
                    let _ = myself.send_message(WatchMessage::Changed(leadership));
                }
                if changes.changed().await.is_err() {
                    let _ = myself.send_message(WatchMessage::Stopped);
                    return;
                }
            }
        };
        Ok(WatchState { _task: Task::start(&self.env, "raft watch", Box::pin(work)) })
    }

    async fn handle(
        &self,
        _myself: ActorRef<WatchMessage>,
        event: WatchMessage,
        _state: &mut WatchState,
    ) -> Result<(), ActorProcessingErr> {
        let leadership = match event {
            WatchMessage::Changed(leadership) => leadership,
            WatchMessage::Stopped => None,
        };
        // If the supervisor has stopped, this actor is stopped with it.
        let _ = self.notify.send_message(NodeMessage::Leads(leadership));
        Ok(())
    }
}
