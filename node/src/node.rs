//! A node: its start, its parts and its shutdown.
//!
//! ```text
//!  start      replica ─▶ home, serving ─▶ actors ─▶ doors open
//!  shutdown   doors close ─▶ requests in flight end ─▶ leadership handed over ─▶ actors ─▶ replica
//! ```
//!
//! A node touches the world through [`Seams`] and [`Outside`] alone, so the simulator starts the same
//! node that production does. When a node must not go on, [`Node::wait_fatal`] says why; whoever
//! started it ends the process, or that node only when several share one.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use mpss_cluster::Role;
use mpss_config::Settings;
use mpss_core::actors::tasks::Task;
use mpss_core::context::{Context, StartupError, context};
use mpss_core::home::Home;
use mpss_core::outside::Outside;
use mpss_core::serving::Serving;
use mpss_core::staff::built_in;
use mpss_core::supervision::Tree;
use mpss_routing::PlanFileError;
use mpss_runtime::Seams;
use tokio::sync::watch;

mod development_link;
mod directory;
mod doors;
mod gauges;
mod listeners;
mod parts;
mod plan;
mod signing_link;
mod tls;

pub use doors::Services;
pub use listeners::Listeners;
pub use tls::NodeTls;

/// Time that a stopping leader waits for its successor.
const HANDOVER_DEADLINE: Duration = Duration::from_secs(2);

/// Why a node can not start.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The settings lack something that the authentication mode needs.
    #[error("auth.mode = \"{mode}\" needs {needs} (docs/ACCESS.md)")]
    AuthMode {
        /// The value of `auth.mode`.
        mode: &'static str,
        /// The missing part.
        needs: &'static str,
    },
    /// An address cannot be listened at.
    #[error("setting {setting} = {address}")]
    Listen {
        /// Its key.
        setting: String,
        /// Its value.
        address: std::net::SocketAddr,
        /// The cause.
        source: std::io::Error,
    },
    /// The number plan file can not be used.
    #[error("setting number_plan.file: {0}")]
    Plan(#[from] PlanFileError),
    /// The portability file can not be used.
    #[error("setting number_plan.portability_file: {0}")]
    Portability(#[source] PlanFileError),
    /// A file that a setting names can not be read.
    #[error("setting {setting}: {path} cannot be read")]
    Unreadable {
        /// The setting's key.
        setting: &'static str,
        /// Path of the file.
        path: String,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// A key or an answer of the root can not be used.
    #[error("setting tls.dir: {0}")]
    Tls(#[from] mpss_tls::TlsError),
    /// The bank can not be spoken with as the settings say.
    #[error(transparent)]
    Bank(#[from] mpss_gateways::bank::wire::WireError),
    /// Its parts can not be put together.
    #[error(transparent)]
    Startup(#[from] StartupError),
    /// The actors can not start.
    #[error("the node's actors cannot start")]
    Actors(#[from] ractor::SpawnErr),
}

/// A running node.
pub struct Node {
    context: Context,
    doors: doors::Doors,
    actors: Tree,
    _gauges: Task,
    _directory: Option<Task>,
    fatal: watch::Receiver<Option<String>>,
}

impl Node {
    /// Starts a node with the links to the outside that its settings name. Returns when the doors are
    /// open; the province may still be without a leader then.
    ///
    /// # Errors
    /// See [`NodeError`].
    pub fn start(
        settings: Settings,
        seams: Seams,
        listeners: Listeners,
    ) -> BoxFuture<'static, Result<Self, NodeError>> {
        // Boxed, so that other crates do not compile the body again (`docs/BUILDING.md`, rule 1).
        Box::pin(async move {
            let (outside, peers) = parts::outside(&settings, &seams, &listeners.tls)?;
            let tls = settings.nation.has_directory().then(|| listeners.tls.clone());
            let node = Self::start_with(settings, seams, listeners, outside).await?;
            Ok(Self { _directory: tls.map(|tls| directory::keep(&node.context, peers, tls)), ..node })
        })
    }

    /// Starts a node with these links to the outside.
    ///
    /// # Errors
    /// See [`NodeError`].
    pub async fn start_with(
        settings: Settings,
        seams: Seams,
        listeners: Listeners,
        outside: Outside,
    ) -> Result<Self, NodeError> {
        // On the heap: whoever waits for it need not have room for all of it.
        let (mut node, services) = Box::pin(Self::start_inside(settings, seams, outside)).await?;
        node.doors = doors::Doors::open(&node.context, services, listeners);
        Ok(node)
    }

    /// Starts a node without sockets: whoever starts it brings requests to its services, as the
    /// simulator does.
    ///
    /// # Errors
    /// See [`NodeError`].
    pub async fn start_inside(
        settings: Settings,
        seams: Seams,
        outside: Outside,
    ) -> Result<(Self, Services), NodeError> {
        let number_plan = plan::plan_to_found_with(&settings).await?;
        let (fatal_sender, fatal) = watch::channel(None);
        let hook = Arc::new(move |why: String| {
            tracing::error!(%why, "this node must not go on");
            // The first reason is the one that matters.
            fatal_sender.send_if_modified(|known| known.is_none() && known.replace(why.clone()).is_none());
        });
        let context = context(settings, seams, &outside, hook.clone()).await?;
        let home = Home::new(context.clone());
        let serving = Serving::new(context.clone(), home.clone());
        plan::keep_founded(&context, number_plan);
        if context.settings.auth.is_development() {
            context.seams.spawner.spawn("built-in users", Box::pin(built_in::provision(context.clone())));
        }
        let actors = Tree::start(&context, &outside, hook).await?;
        let services = Services::new(&context, home, serving);
        let gauges = gauges::keep(&context);
        Ok((Self { context, doors: doors::Doors::none(), actors, _gauges: gauges, _directory: None, fatal }, services))
    }

    /// Dependencies of the node's parts.
    #[must_use]
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// Completes when the node must not go on, with the reason.
    pub async fn wait_fatal(&self) -> String {
        let mut fatal = self.fatal.clone();
        match fatal.wait_for(Option::is_some).await {
            Ok(why) => why.clone().expect("waited for"),
            // The hook lives as long as the replica does.
            Err(_) => "the replica is gone".into(),
        }
    }

    /// The fatal error of the node, if there is one.
    #[must_use]
    pub fn fatal(&self) -> Option<String> {
        self.fatal.borrow().clone()
    }

    /// Stops cleanly: nothing new is taken, what was taken is answered, another node leads.
    pub async fn shutdown(self) {
        self.doors.close().await;
        hand_leadership_over(&self.context).await;
        self.actors.stop().await;
        self.context.replica.shutdown().await;
    }

    /// Ends the node at once, as a crash would. Its tasks end with the spawner it was started with.
    pub fn kill(self) {
        self.doors.slam();
        self.actors.kill();
    }
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node")
            .field("province", &self.context.province)
            .field("number", &self.context.number)
            .finish_non_exhaustive()
    }
}

/// A leader that stops asks the voter who is furthest to lead, so that nobody waits for an election.
async fn hand_leadership_over(context: &Context) {
    let mut changes = context.replica.watch();
    let status = changes.borrow_and_update().clone();
    let others = status.voters.keys().filter(|voter| **voter != status.node);
    let Some(successor) = others.max_by_key(|voter| status.replicated.get(voter)) else { return };
    if status.role != Role::Leader {
        return;
    }
    if let Err(error) = context.replica.transfer_leadership(*successor).await {
        tracing::warn!(%error, successor, "leadership was not handed over; the others will elect");
        return;
    }
    let over = context.seams.clock.sleep(HANDOVER_DEADLINE);
    tokio::select! {
        biased;
        _ = changes.wait_for(|status| status.role != Role::Leader) => {}
        () = over => tracing::warn!(successor, "the successor did not take over in time"),
    }
}
