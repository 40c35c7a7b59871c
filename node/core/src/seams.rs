//! The seams as they are in production.

use std::path::Path;
use std::sync::Arc;

use mpss_config::Settings;
use mpss_runtime::real::handshake::Handshake;
use mpss_runtime::real::{TcpTransport, TokioSpawner, seams_over};
use mpss_runtime::{Seams, Spawner, Transport};

use crate::context::StartupError;

/// Clock, entropy, tasks, the node's folder and its replication door, as the settings name them.
///
/// # Errors
/// [`StartupError::Io`] when the folder is in use or the address can not be listened on.
pub async fn real_seams(settings: &Settings, handshake: Arc<dyn Handshake>) -> Result<Seams, StartupError> {
    let address = settings.listen.raft.to_string();
    let transport = TcpTransport::bind_with(&address, handshake).await.map_err(|source| StartupError::Io {
        what: format!("setting listen.raft: {address} cannot be listened on"),
        source,
    })?;
    real_seams_over(&settings.node.data_dir, Arc::new(transport), Arc::new(TokioSpawner::new()))
}

/// The same with a transport and a spawner made by the caller: who holds the spawner can end the
/// node's tasks at once.
///
/// # Errors
/// [`StartupError::Io`] when the folder is in use.
pub fn real_seams_over(
    data_dir: &Path,
    transport: Arc<dyn Transport>,
    spawner: Arc<dyn Spawner>,
) -> Result<Seams, StartupError> {
    seams_over(data_dir, transport, spawner).map_err(|source| StartupError::Io {
        what: format!("setting node.data_dir: {} cannot be used", data_dir.display()),
        source,
    })
}
