//! Tests of restarts, escalation and stopping, on virtual time.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use ractor::{ActorProcessingErr, ActorRef};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::*;
use crate::real::TokioSpawner;
use crate::testing::VirtualClock;

/// Longer than any backoff.
const LATER: Duration = Duration::from_secs(120);

fn root() -> (Supervisor, Arc<TokioSpawner>) {
    let spawner = Arc::new(TokioSpawner::new());
    (Supervisor::new(Arc::new(VirtualClock::default()), spawner.clone()), spawner)
}

/// Returns the running tasks and the failures of `name`.
fn counts(supervisor: &Supervisor, name: &str) -> (u32, u64) {
    let status = supervisor.tasks().into_iter().find(|task| task.name == name).expect("a known task");
    (status.running, status.failures)
}

/// Starts a task that always panics, and returns the times of its starts.
fn always_panicking(supervisor: &Supervisor) -> (Supervised, mpsc::UnboundedReceiver<Instant>) {
    let (started, starts) = mpsc::unbounded_channel();
    let task = supervisor.restarting_with("fragile", started, |started| async move {
        let _ = started.send(Instant::now());
        panic!("on purpose");
    });
    (task, starts)
}

#[tokio::test(start_paused = true)]
async fn task_that_keeps_panicking_is_restarted_with_growing_backoff() {
    let (supervisor, _spawner) = root();
    let (_task, mut starts) = always_panicking(&supervisor);
    let mut times = Vec::new();
    while times.len() < 12 {
        times.extend(starts.recv().await);
    }
    let delays: Vec<_> = times.windows(2).map(|pair| (pair[1] - pair[0]).as_millis() / 100).collect();
    assert_eq!(delays, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
}

#[tokio::test(start_paused = true)]
async fn task_that_is_dropped_or_aborted_during_its_backoff_is_not_restarted() {
    for is_aborted in [false, true] {
        let (supervisor, spawner) = root();
        let mut failures = supervisor.failures();
        let (task, mut starts) = always_panicking(&supervisor);
        failures.changed().await.expect("a failure");
        if is_aborted {
            spawner.abort_all();
            task.detach();
        } else {
            drop(task);
        }
        assert!(starts.recv().await.is_some());
        assert!(starts.recv().await.is_none(), "the task's inputs are released");
    }
}

#[tokio::test(start_paused = true)]
async fn task_that_completes_is_not_restarted() {
    let (supervisor, _spawner) = root();
    supervisor.restarting("once", || async {}).idle().await;
    tokio::time::sleep(LATER).await;
    assert_eq!(counts(&supervisor, "once"), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn essential_task_that_panics_stops_the_node_with_its_name() {
    let (supervisor, _spawner) = root();
    let reasons = Arc::new(Mutex::new(Vec::new()));
    let sink = reasons.clone();
    let work = async { panic!("on purpose") };
    supervisor.branch("replica").essential("log writer", work, move |reason| sink.lock().push(reason)).idle().await;
    assert_eq!(*reasons.lock(), ["the task \"log writer\" has failed: on purpose"]);
}

/// An actor that fails in another way in each of its first three runs.
struct FragileActor {
    supervisor: Supervisor,
    run: u32,
}

impl Actor for FragileActor {
    type Msg = ();
    type State = Supervised;
    type Arguments = ();

    async fn pre_start(&self, myself: ActorRef<()>, (): ()) -> Result<Supervised, ActorProcessingErr> {
        let run = self.run;
        assert!(run != 0, "in pre_start");
        if run == 1 {
            myself.send_message(())?;
        }
        Ok(self.supervisor.helper("helper", myself.get_cell(), async move {
            assert!(run != 2, "in a helper");
            std::future::pending::<()>().await;
        }))
    }

    async fn handle(&self, _: ActorRef<()>, (): (), _: &mut Supervised) -> Result<(), ActorProcessingErr> {
        panic!("in a handler");
    }
}

#[tokio::test(start_paused = true)]
async fn actor_is_restarted_after_a_panic_at_its_start_in_a_handler_or_in_a_helper() {
    let (supervisor, _spawner) = root();
    let runs = AtomicU32::new(0);
    let own = supervisor.clone();
    let make = move || (FragileActor { supervisor: own.clone(), run: runs.fetch_add(1, Ordering::SeqCst) }, ());
    let actor = supervisor.actor("actor", make);
    tokio::time::sleep(LATER).await;
    assert_eq!([counts(&supervisor, "actor"), counts(&supervisor, "helper")], [(1, 3), (1, 1)]);
    actor.stop().await;
    tokio::time::sleep(LATER).await;
    assert_eq!([counts(&supervisor, "actor"), counts(&supervisor, "helper")], [(0, 3), (0, 1)]);
}

#[tokio::test(start_paused = true)]
async fn short_task_that_panics_is_counted() {
    let (supervisor, _spawner) = root();
    let mut failures = supervisor.failures();
    supervisor.spawner().spawn("connection", Box::pin(async { panic!("on purpose") }));
    failures.changed().await.expect("a failure");
    assert_eq!(counts(&supervisor, "connection"), (0, 1));
}
