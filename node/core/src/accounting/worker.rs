//! A worker: an actor that runs one endless loop, and the pace at which such a loop looks at the state.

use std::sync::Arc;
use std::time::Duration;

use mpss_cluster::ReplicaStatus;
use mpss_runtime::{BoxFuture, Clock, Seams};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::watch;

use crate::actors::tasks::{Report, Task};
use crate::context::Context;
use crate::supervision::Child;

/// Least time between two looks: under load the state changes with every entry.
const LOOK_MIN: Duration = Duration::from_millis(25);
/// Pause after something has failed.
pub(crate) const RETRY: Duration = Duration::from_secs(1);

/// Runs a future that never ends by itself; when it does, the actor fails and is started again.
pub(crate) struct Worker;

impl Actor for Worker {
    type Msg = ();
    type State = Task;
    type Arguments = (Seams, &'static str, BoxFuture<'static, ()>);

    async fn pre_start(
        &self,
        myself: ActorRef<()>,
        (seams, name, work): Self::Arguments,
    ) -> Result<Task, ActorProcessingErr> {
        let report = Report::new(myself, ());
        let reported = async move {
            let _report = report;
            work.await;
        };
        Ok(Task::start(&seams, name, Box::pin(reported)))
    }

    async fn handle(&self, _: ActorRef<()>, (): (), _: &mut Task) -> Result<(), ActorProcessingErr> {
        Err("the worker has ended".into())
    }
}

/// A supervisor's child that runs `work`.
pub(crate) fn worker<F: Future<Output = ()> + Send + 'static>(
    name: &'static str,
    context: &Context,
    work: impl Fn(Context) -> F + Send + Sync + 'static,
) -> Child {
    let context = context.clone();
    Child::new(name, move || {
        let work: BoxFuture<'static, ()> = Box::pin(work(context.clone()));
        (Worker, (context.seams.clone(), name, work))
    })
}

/// Waits for the state to change.
pub(crate) struct Changes {
    status: watch::Receiver<ReplicaStatus>,
    applied: u64,
    clock: Arc<dyn Clock>,
}

impl Changes {
    /// To be made before the first look at the state.
    pub(crate) fn of(context: &Context) -> Self {
        let status = context.replica.watch();
        let applied = status.borrow().applied;
        Self { status, applied, clock: context.seams.clock.clone() }
    }

    /// Until something was applied since the last call.
    pub(crate) async fn next(&mut self) {
        self.clock.sleep(LOOK_MIN).await;
        let seen = self.applied;
        let applied = self.status.wait_for(|status| status.applied != seen).await.map(|status| status.applied).ok();
        match applied {
            Some(applied) => self.applied = applied,
            // The replica is gone, and the node's actors are about to be ended.
            None => std::future::pending().await,
        }
    }

    /// The same, but no longer than `patience`.
    pub(crate) async fn next_within(&mut self, patience: Duration) {
        let over = self.clock.sleep(patience);
        tokio::select! {
            biased;
            () = self.next() => {}
            () = over => {}
        }
    }
}
