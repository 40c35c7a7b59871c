//! The seams as they are in production: the machine's clock, entropy, threads, disk and network.
//! Everything else reaches the world through the traits alone; the names here appear where a node
//! is put together and in tests of real files and sockets.

pub mod clock;
pub mod disk;
pub mod handshake;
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

use crate::{Seams, Spawner, Transport};

/// The seams of a process over this folder, with a transport and a spawner made by the caller: who holds the spawner can
/// end all tasks at once.
///
/// # Errors
/// When the folder is in use or can not be opened.
pub fn seams_over(data_dir: &Path, transport: Arc<dyn Transport>, spawner: Arc<dyn Spawner>) -> std::io::Result<Seams> {
    let disk = FileDisk::open(data_dir)?;
    Ok(Seams {
        clock: Arc::new(TokioClock::new()),
        random: Arc::new(OsRandom),
        spawner,
        disk: Arc::new(disk),
        transport,
    })
}
