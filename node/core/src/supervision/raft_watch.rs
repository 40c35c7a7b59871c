//! Notifies the root supervisor when this replica gains or loses leadership.

use mpss_cluster::Replica;
use mpss_runtime::Seams;
use ractor::{Actor, ActorProcessingErr, ActorRef};

use super::node_supervisor::NodeMessage;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::tasks::Task;

/// The actor that watches one replica's Raft status.
pub(crate) struct RaftWatch {
    pub(crate) replica: Replica,
    pub(crate) seams: Seams,
    pub(crate) tell: ActorRef<NodeMessage>,
}

/// Message to the watcher.
pub(crate) enum Seen {
    /// The leadership has changed.
    Changed(Option<LeadershipTerm>),
    /// The replica has stopped.
    Stopped,
}

/// The task that waits for changes.
pub(crate) struct Watching {
    _task: Task,
}

impl Actor for RaftWatch {
    type Msg = Seen;
    type State = Watching;
    type Arguments = ();

    async fn pre_start(&self, myself: ActorRef<Seen>, (): ()) -> Result<Watching, ActorProcessingErr> {
        let (replica, mut changes) = (self.replica.clone(), self.replica.watch());
        let work = async move {
            let mut known = None;
            loop {
                let leadership = LeadershipTerm::of(&replica, &changes.borrow_and_update());
                let term = leadership.as_ref().map(LeadershipTerm::term);
                // The status changes with every entry, but the leadership rarely does.
                if known != Some(term) {
                    known = Some(term);
                    let _ = myself.send_message(Seen::Changed(leadership));
                }
                if changes.changed().await.is_err() {
                    let _ = myself.send_message(Seen::Stopped);
                    return;
                }
            }
        };
        Ok(Watching { _task: Task::start(&self.seams, "raft watch", Box::pin(work)) })
    }

    async fn handle(
        &self,
        _myself: ActorRef<Seen>,
        event: Seen,
        _state: &mut Watching,
    ) -> Result<(), ActorProcessingErr> {
        let leadership = match event {
            Seen::Changed(leadership) => leadership,
            Seen::Stopped => None,
        };
        // If the supervisor has stopped, this actor is stopped with it.
        let _ = self.tell.send_message(NodeMessage::Leads(leadership));
        Ok(())
    }
}
