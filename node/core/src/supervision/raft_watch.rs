//! Notifies the root supervisor when this replica gains or loses leadership.
//!
//! A loss is reported immediately, a gain only after the entries of earlier terms are applied. Otherwise an actor could
//! read a call or an SMS as unsent, mistake the previous leader's record of sending it for its own, and send it again.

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
                    // Any earlier term has ended, even if this replica also leads the new one.
                    let _ = myself.send_message(WatchMessage::Changed(None));
                    if let Some(leadership) = leadership
                        && leadership.catch_up().await
                    {
                        let _ = myself.send_message(WatchMessage::Changed(Some(leadership)));
                    }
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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]

    use std::collections::BTreeMap;
    use std::sync::{Arc, OnceLock};
    use std::time::Duration;

    use mpss_cluster::{Member, ReplicaOptions};
    use mpss_domain::{Command, State};
    use mpss_runtime::Clock;
    use mpss_runtime::memory::{Crash, Device};
    use mpss_runtime::real::{TcpTransport, TokioSpawner};
    use mpss_runtime::testing::{SingleThreadSpawner, TestRandom, VirtualClock};

    use super::*;
    use crate::test_province::{eventually, guangdong};

    /// A stand-in for the root supervisor. Records the state's index when leadership is first reported.
    struct Probe {
        replica: Replica,
        index: Arc<OnceLock<u64>>,
    }

    impl Actor for Probe {
        type Msg = NodeMessage;
        type State = ();
        type Arguments = ();

        async fn pre_start(&self, _myself: ActorRef<NodeMessage>, (): ()) -> Result<(), ActorProcessingErr> {
            Ok(())
        }

        async fn handle(
            &self,
            _myself: ActorRef<NodeMessage>,
            NodeMessage::Leads(leadership): NodeMessage,
            (): &mut (),
        ) -> Result<(), ActorProcessingErr> {
            if leadership.is_some() {
                self.index.get_or_init(|| self.replica.read(State::index));
            }
            Ok(())
        }
    }

    /// Starts the only replica of a group on `device`.
    async fn start(device: &Device, clock: &VirtualClock) -> (Replica, Env, Arc<TokioSpawner>) {
        let spawner = Arc::new(TokioSpawner::new());
        let transport = Arc::new(TcpTransport::bind("127.0.0.1:0").await.unwrap());
        let env = Env {
            clock: Arc::new(clock.clone()),
            random: Arc::new(TestRandom::default()),
            spawner: Arc::new(SingleThreadSpawner(spawner.clone())),
            disk: device.open(),
            transport,
        };
        let member = Member { raft_address: "127.0.0.1:1".to_owned(), http_url: "http://127.0.0.1:1".to_owned() };
        let members = BTreeMap::from([(1, member)]);
        let options = ReplicaOptions { segment_bytes: 1 << 20, ..ReplicaOptions::new(1, guangdong(), members) };
        let fatal = Arc::new(|reason: String| panic!("fatal replica error: {reason}"));
        let replica = Replica::start(options, env.clone(), fatal).await.unwrap();
        (replica, env, spawner)
    }

    #[tokio::test(start_paused = true)]
    async fn leadership_is_reported_only_after_earlier_entries_are_applied() {
        let (device, clock) = (Device::default(), VirtualClock::default());
        // With this latency, a replica leads for 10 ms before it commits the first entry of its term.
        let disk_clock = clock.clone();
        device.set_latency(Arc::new(move || disk_clock.sleep(Duration::from_millis(10))));
        let (predecessor, _, spawner) = start(&device, &clock).await;
        let last = predecessor.propose(Command::Tick.into()).await.unwrap().index;
        // The entry is durable, but the commit index would only be written with the next one.
        device.crash(Crash::Lost);
        spawner.abort_all();

        let (replica, env, _spawner) = start(&device, &clock).await;
        assert!(replica.read(State::index) < last, "the last entry is not applied at startup");
        let index = Arc::new(OnceLock::new());
        let probe = Probe { replica: replica.clone(), index: index.clone() };
        let (notify, _) = Actor::spawn(None, probe, ()).await.unwrap();
        let _watch = Actor::spawn(None, RaftWatch { replica, env, notify }, ()).await.unwrap();
        eventually("leadership is reported", || index.get().is_some()).await;
        let applied = *index.get().unwrap();
        assert!(applied >= last, "leadership was reported at entry {applied}, before entry {last}");
    }
}
