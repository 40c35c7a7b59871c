//! Production implementations of the runtime traits: system clock, OS entropy, threads, files and TCP. They should be
//! named only where a node is assembled and in tests of real files and sockets; all other code uses the traits.

#![expect(clippy::disallowed_methods, reason = "these are the production implementations of the traits")]

pub mod clock;
mod cpu_usage;
pub mod disk;
pub mod handshake;
mod memory_usage;
mod proxy_protocol;
pub mod random;
pub mod spawner;
pub mod tcp;

pub use clock::TokioClock;
pub use disk::FileDisk;
pub use random::OsRandom;
pub use spawner::TokioSpawner;
pub use tcp::TcpTransport;

use std::path::Path;
use std::sync::Arc;

use crate::{Env, Spawner, Transport};

/// Builds the production [`Env`] for `data_dir`. The caller supplies the transport and the spawner, and can use the
/// spawner to abort all tasks at once.
///
/// # Errors
/// Fails if the directory is locked or cannot be opened.
pub fn env_over(data_dir: &Path, transport: Arc<dyn Transport>, spawner: Arc<dyn Spawner>) -> std::io::Result<Env> {
    let disk = FileDisk::open(data_dir)?;
    let env = Env::new(Arc::new(TokioClock::new()), Arc::new(OsRandom), spawner, Arc::new(disk), transport);
    Ok(Env { memory_usage: memory_usage::of_self, cpu_usage: cpu_usage::of_self, ..env })
}
