//! The production implementations of clock, randomness, tasks, disk and transport.

use std::path::Path;
use std::sync::Arc;

use mpss_config::Settings;
use mpss_runtime::real::handshake::Handshake;
use mpss_runtime::real::{TcpTransport, TokioSpawner, env_over};
use mpss_runtime::{Env, Spawner, Transport};

use crate::context::StartupError;

/// Creates the production environment from `settings`: opens the data directory and binds the Raft listener.
///
/// # Errors
/// [`StartupError::Io`] if the data directory is in use or the address cannot be bound.
pub async fn real_env(settings: &Settings, handshake: Arc<dyn Handshake>) -> Result<Env, StartupError> {
    let address = settings.listen.raft.to_string();
    let transport = TcpTransport::bind_with(&address, handshake).await.map_err(|source| StartupError::Io {
        context: format!("setting listen.raft: cannot listen on {address}"),
        source,
    })?;
    real_env_over(&settings.node.data_dir, Arc::new(transport), Arc::new(TokioSpawner::new()))
}

/// Like [`real_env`], with the caller's transport and spawner. The spawner lets the caller abort all of the node's
/// tasks.
///
/// # Errors
/// [`StartupError::Io`] if the data directory is in use.
pub fn real_env_over(
    data_dir: &Path,
    transport: Arc<dyn Transport>,
    spawner: Arc<dyn Spawner>,
) -> Result<Env, StartupError> {
    env_over(data_dir, transport, spawner).map_err(|source| StartupError::Io {
        context: format!("setting node.data_dir: {} cannot be used", data_dir.display()),
        source,
    })
}
