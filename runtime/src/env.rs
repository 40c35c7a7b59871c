//! The bundle of a node's clock, randomness, tasks, disk and network.

use std::sync::Arc;

use crate::{Clock, Disk, Random, Spawner, Transport};

/// All of a node's sources of nondeterminism, injected so that the simulator can replace them.
#[derive(Clone)]
pub struct Env {
    /// Source of time and timers.
    pub clock: Arc<dyn Clock>,
    /// Source of randomness.
    pub random: Arc<dyn Random>,
    /// Spawner of the node's tasks.
    pub spawner: Arc<dyn Spawner>,
    /// The node's data directory.
    pub disk: Arc<dyn Disk>,
    /// The network between replicas.
    pub transport: Arc<dyn Transport>,
}

impl std::fmt::Debug for Env {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Env")
    }
}
