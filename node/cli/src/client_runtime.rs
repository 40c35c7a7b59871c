//! The async runtime of subcommands that do not run a node.

use super::exit::Failure;

/// Builds a runtime with one worker thread.
///
/// # Errors
/// Fails if the thread cannot be started.
pub fn client_runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("mpss-client")
        .enable_all()
        .build()
        .map_err(|error| Failure::start(format!("cannot start the runtime: {error}")))
}
