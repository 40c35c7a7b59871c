//! A node on its own threads of this process. Dropping it drops its runtime without any clean-up, so work in flight is
//! lost as in a killed process.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mpss_cli::{Failure, error_chain, start_backup};
use mpss_config::Settings;
use mpss_core::env::real_env_over;
use mpss_core::external::ExternalSystems;
use mpss_domain::ProvinceId;
use mpss_runtime::real::{TcpTransport, TokioSpawner};
use mpss_runtime::{Env, MovableClock};
use mpss_server::node::{Listeners, Node, NodeError};
use mpss_server::telemetry::NodeMetrics;
use tokio::sync::{oneshot, watch};

use super::peer_tap::{PeerTap, Taps};

/// Number of threads per runtime. With two, one long task does not stop heartbeats.
const THREADS: usize = 2;
/// Timeout for a killed node's ports and directory lock to be released.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(10);

/// A node that runs on its own threads.
pub(super) struct NodeThreads {
    #[expect(dead_code, reason = "the threads end with the node")]
    runtime: Threads,
    spawner: Arc<TokioSpawner>,
    is_killed: Arc<AtomicBool>,
    pub(super) context: mpss_core::context::Context,
}

/// A runtime that can be dropped anywhere, even in async code that is cancelled while its node starts.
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

/// The fatal error of a node; `None` while there is none.
pub(super) type Fatal = watch::Sender<Option<String>>;

impl NodeThreads {
    /// Starts the node `name` with its configuration file. A later fatal error is sent to `fatal`.
    pub(super) async fn start(
        config: &Path,
        name: &str,
        clock: Arc<MovableClock>,
        fatal: Fatal,
        taps: Taps,
    ) -> Result<Self, Failure> {
        let settings = Settings::load(Some(config), []).map_err(|error| Failure::usage(error.to_string()))?;
        // A recorded cluster may share the process with another one, whose nodes have the same names.
        let suffix = if taps.recorder.is_on() { "-recorded" } else { "" };
        let metrics = NodeMetrics::of(&format!("{}{suffix}", settings.node.province), settings.node.number);
        let runtime = Threads::start(name, move || metrics.adopt_thread())?;
        let (response, started) = oneshot::channel();
        let label = format!("node {name}");
        let is_killed = Arc::new(AtomicBool::new(false));
        let was_killed = is_killed.clone();
        runtime.handle().spawn(async move {
            // This task owns the node, so that a kill drops it with all other tasks.
            let node = match Box::pin(start_when_free(settings, clock, taps)).await {
                Ok((node, spawner)) => {
                    let _ = response.send(Ok((spawner, node.context().clone())));
                    node
                }
                Err(failure) => {
                    let _ = response.send(Err(failure));
                    return;
                }
            };
            let reason = node.wait_fatal().await;
            // Unlike a process, a killed node stops task by task, and the remaining tasks see the others fail.
            if !was_killed.load(Ordering::Acquire) {
                fatal.send_replace(Some(format!("{label} stopped with a fatal error: {reason}")));
            }
            node.kill();
        });
        let panicked = Failure::start("it panicked during its start");
        match started.await.unwrap_or(Err(panicked)) {
            Ok((spawner, context)) => Ok(Self { runtime, spawner, is_killed, context }),
            Err(failure) => Err(Failure { message: format!("node {name}: {}", failure.message), ..failure }),
        }
    }
}

/// Stops the node as a crash would.
impl Drop for NodeThreads {
    fn drop(&mut self) {
        self.is_killed.store(true, Ordering::Release);
        self.spawner.abort_all();
    }
}

async fn start_when_free(
    settings: Settings,
    clock: Arc<MovableClock>,
    taps: Taps,
) -> Result<(Node, Arc<TokioSpawner>), Failure> {
    let abandon = Instant::now() + RELEASE_TIMEOUT;
    loop {
        match start(settings.clone(), clock.clone(), taps.clone()).await {
            Err(failure) if is_in_use(&failure) && Instant::now() < abandon => {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            done => return done.map_err(|(failure, _)| failure),
        }
    }
}

/// A start failure, and whether it is transient because a killed node still holds a resource.
type StartFailure = (Failure, bool);

fn is_in_use(refused: &StartFailure) -> bool {
    refused.1
}

async fn start(
    settings: Settings,
    clock: Arc<MovableClock>,
    taps: Taps,
) -> Result<(Node, Arc<TokioSpawner>), StartFailure> {
    let refused = |error: NodeError| {
        let passing = chain(&error).any(is_transient);
        (Failure::start(error_chain(&error)), passing)
    };
    let listeners = Listeners::bind(&settings).map_err(refused)?;
    let raft = settings.listen.raft;
    let transport = TcpTransport::bind_with(&raft.to_string(), listeners.tls.with_replicas(&settings))
        .await
        .map_err(|error| (Failure::start(format!("listen.raft = {raft}: {error}")), is_transient(&error)))?;
    let spawner = Arc::new(TokioSpawner::new());
    let env = real_env_over(&settings.node.data_dir, Arc::new(transport), spawner.clone())
        .map_err(|error| refused(error.into()))?;
    let env = Env { clock: clock.over(env.clock.clone()), ..env };
    let province: ProvinceId = settings.node.province.parse().expect("loaded settings name a province");
    let node_env = env.clone();
    let tap = move |external: &mut ExternalSystems| {
        if taps.recorder.is_on() {
            external.peers = Arc::new(PeerTap::new(external.peers.clone(), taps.clone(), province));
        }
        if let Some(adapter) = &taps.adapter {
            adapter.0(external, province, &node_env);
        }
    };
    let node = Node::start_adapted(settings, env, listeners, Box::new(tap)).await.map_err(refused)?;
    start_backup(node.context());
    Ok((node, spawner))
}

/// Returns `true` for errors caused by the ports and locks of a node that was just killed.
fn is_transient(error: &std::io::Error) -> bool {
    use std::io::ErrorKind::{AddrInUse, ResourceBusy, WouldBlock};
    matches!(error.kind(), AddrInUse | ResourceBusy | WouldBlock)
}

fn chain(error: &NodeError) -> impl Iterator<Item = &std::io::Error> {
    std::iter::successors(std::error::Error::source(error), |error| error.source())
        .filter_map(|error| error.downcast_ref::<std::io::Error>())
}
