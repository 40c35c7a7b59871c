//! One node on threads of its own, inside a process it shares with others. Dropping it kills it: its
//! runtime is dropped without any clean-up: what was under way is lost, as with a process that is killed.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mpss_config::Settings;
use mpss_core::seams::real_seams_over;
use mpss_node::command_line::{Failure, told};
use mpss_node::node::{Listeners, Node, NodeError};
use mpss_node::telemetry::NodeMetrics;
use mpss_runtime::real::{TcpTransport, TokioSpawner};
use mpss_runtime::{MovableClock, Seams};
use tokio::sync::{oneshot, watch};

/// Threads of one node. Two, so that a task that holds one for long does not stop heartbeats.
const THREADS: usize = 2;
/// After a kill the machine needs a moment until ports and folder locks are free again.
const RELEASE_MAX: Duration = Duration::from_secs(10);

/// A node that runs on its own threads.
pub(super) struct NodeThreads {
    #[expect(dead_code, reason = "the threads end with the node")]
    runtime: Threads,
    spawner: Arc<TokioSpawner>,
    is_killed: Arc<AtomicBool>,
    pub(super) context: mpss_core::context::Context,
}

/// A runtime that may be dropped anywhere, also by whoever gives up waiting for the start of its node.
pub(super) struct Threads(Option<tokio::runtime::Runtime>);

impl Threads {
    /// Starts a runtime whose threads each call `on_start` first.
    pub(super) fn start(name: &str, on_start: impl Fn() + Send + Sync + 'static) -> Result<Self, Failure> {
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(THREADS).thread_name(name).on_thread_start(on_start).enable_all().build();
        Ok(Self(Some(runtime.map_err(|error| Failure::start(format!("{name}: no threads: {error}")))?)))
    }

    pub(super) fn handle(&self) -> tokio::runtime::Handle {
        self.0.as_ref().expect("the runtime is taken only on drop").handle().clone()
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// What a node tells of its end: `None` while it runs, then why it must not go on.
pub(super) type Fatal = watch::Sender<Option<String>>;

impl NodeThreads {
    /// Starts the node `name` with its configuration file. Reports to `fatal` when it must not go on.
    pub(super) async fn start(
        config: &Path,
        name: &str,
        clock: Arc<MovableClock>,
        fatal: Fatal,
    ) -> Result<Self, Failure> {
        let settings = Settings::load(Some(config), []).map_err(|error| Failure::usage(error.to_string()))?;
        let metrics = NodeMetrics::of(&settings.node.province, settings.node.number);
        let runtime = Threads::start(name, move || metrics.adopt_thread())?;
        let (told, started) = oneshot::channel();
        let label = format!("node {name}");
        let is_killed = Arc::new(AtomicBool::new(false));
        let was_killed = is_killed.clone();
        runtime.handle().spawn(async move {
            // The node lives inside this task, so that a kill takes it along with everything else.
            let node = match Box::pin(start_when_free(settings, clock)).await {
                Ok((node, spawner)) => {
                    let _ = told.send(Ok((spawner, node.context().clone())));
                    node
                }
                Err(failure) => {
                    let _ = told.send(Err(failure));
                    return;
                }
            };
            let why = node.wait_fatal().await;
            // Unlike a process, it dies task by task, and those that are left see the others fail.
            if !was_killed.load(Ordering::Acquire) {
                fatal.send_replace(Some(format!("{label} must not go on: {why}")));
            }
            node.kill();
        });
        let panicked = Failure::start("its start ended in a panic");
        match started.await.unwrap_or(Err(panicked)) {
            Ok((spawner, context)) => Ok(Self { runtime, spawner, is_killed, context }),
            Err(failure) => Err(Failure { what: format!("node {name}: {}", failure.what), ..failure }),
        }
    }
}

/// Ends the node as a crash would.
impl Drop for NodeThreads {
    fn drop(&mut self) {
        self.is_killed.store(true, Ordering::Release);
        self.spawner.abort_all();
    }
}

async fn start_when_free(settings: Settings, clock: Arc<MovableClock>) -> Result<(Node, Arc<TokioSpawner>), Failure> {
    let give_up = Instant::now() + RELEASE_MAX;
    loop {
        match start(settings.clone(), clock.clone()).await {
            Err(failure) if is_taken(&failure) && Instant::now() < give_up => {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            done => return done.map_err(|(failure, _)| failure),
        }
    }
}

/// The failure, and whether it is of the kind that passes when a former node has let go.
type Refused = (Failure, bool);

fn is_taken(refused: &Refused) -> bool {
    refused.1
}

async fn start(settings: Settings, clock: Arc<MovableClock>) -> Result<(Node, Arc<TokioSpawner>), Refused> {
    let refused = |error: NodeError| {
        let passing = chain(&error).any(is_passing);
        (Failure::start(told(&error)), passing)
    };
    let listeners = Listeners::bind(&settings).map_err(refused)?;
    let raft = settings.listen.raft;
    let transport = TcpTransport::bind_with(&raft.to_string(), listeners.tls.with_replicas(&settings))
        .await
        .map_err(|error| (Failure::start(format!("listen.raft = {raft}: {error}")), is_passing(&error)))?;
    let spawner = Arc::new(TokioSpawner::new());
    let seams = real_seams_over(&settings.node.data_dir, Arc::new(transport), spawner.clone())
        .map_err(|error| refused(error.into()))?;
    let seams = Seams { clock: clock.over(seams.clock.clone()), ..seams };
    let node = Node::start(settings, seams, listeners).await.map_err(refused)?;
    Ok((node, spawner))
}

/// Ports and locks of a node that was just killed are let go within moments.
fn is_passing(error: &std::io::Error) -> bool {
    use std::io::ErrorKind::{AddrInUse, ResourceBusy, WouldBlock};
    matches!(error.kind(), AddrInUse | ResourceBusy | WouldBlock)
}

fn chain(error: &NodeError) -> impl Iterator<Item = &std::io::Error> {
    std::iter::successors(std::error::Error::source(error), |error| error.source())
        .filter_map(|error| error.downcast_ref::<std::io::Error>())
}
