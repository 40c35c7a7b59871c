//! The bundle of a node's clock, randomness, tasks, disk and network.

use std::sync::Arc;
use std::time::Duration;

use crate::{Clock, Disk, Random, Spawner, Supervisor, Transport};

/// All of a node's sources of nondeterminism, injected so that the simulator can replace them.
#[derive(Clone)]
pub struct Env {
    /// Source of time and timers.
    pub clock: Arc<dyn Clock>,
    /// Source of randomness.
    pub random: Arc<dyn Random>,
    /// Spawner of tasks that serve one connection, request or step.
    pub spawner: Arc<dyn Spawner>,
    /// Owner of all other tasks.
    pub supervisor: Supervisor,
    /// The node's data directory.
    pub disk: Arc<dyn Disk>,
    /// The network between replicas.
    pub transport: Arc<dyn Transport>,
    /// Measures the memory of the process. Returns `None` in a simulation.
    pub memory_usage: fn() -> Option<MemoryUsage>,
    /// Measures the CPU time of the process. Returns `None` in a simulation.
    pub cpu_usage: fn() -> Option<CpuUsage>,
}

/// The CPU time of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CpuUsage {
    /// User and system time since the process started.
    pub time: Duration,
    /// The cores on which the process may run, or its cgroup's quota if that is less, in thousandths of a core.
    pub limit_millicores: u64,
}

/// The memory of a process, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemoryUsage {
    /// The resident set size.
    pub resident_bytes: u64,
    /// The size to which the process can grow: its cgroup's limit, or what the machine has left for it if that is less.
    pub limit_bytes: u64,
}

impl Env {
    /// Creates an environment with a new supervision tree, whose tasks all run on `spawner`.
    ///
    /// # Panics
    /// If called outside a tokio runtime.
    #[must_use]
    pub fn new(
        clock: Arc<dyn Clock>,
        random: Arc<dyn Random>,
        spawner: Arc<dyn Spawner>,
        disk: Arc<dyn Disk>,
        transport: Arc<dyn Transport>,
    ) -> Self {
        let supervisor = Supervisor::new(clock.clone(), spawner);
        transport.report_to(&supervisor);
        Self {
            clock,
            random,
            spawner: supervisor.spawner(),
            supervisor,
            disk,
            transport,
            memory_usage: || None,
            cpu_usage: || None,
        }
    }
}

impl std::fmt::Debug for Env {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Env")
    }
}
