//! The RPC transport between the replicas of one province.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::Supervisor;
use crate::{BoxFuture, NodeName};

/// Why a call has no response, and whether it may have been executed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The request was not sent.
    #[error("peer {0} cannot be reached")]
    Unreachable(String),
    /// The call timed out or the connection broke; the peer may have executed it.
    #[error("no response from peer {0}: the call may have been carried out")]
    Unknown(String),
}

/// RPC between replicas, with many calls in flight at once. Requests on the same connection are **started** by the
/// handler in the order they were sent; responses may be reordered.
pub trait Transport: Send + Sync + 'static {
    /// Lists the connections that are opened from now on in a supervision tree, which then reports their panics.
    fn report_to(&self, _supervisor: &Supervisor) {}

    /// Sends `request` to replica `to` at `address` and waits up to `timeout` for the response. The request is queued
    /// immediately, not when the future is first polled.
    fn call(
        &self,
        to: u64,
        address: &str,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>>;

    /// Serves incoming calls until the returned guard is dropped.
    ///
    /// # Errors
    /// Fails if the address cannot be bound.
    fn serve(&self, handler: Arc<dyn Handler>) -> BoxFuture<'_, std::io::Result<ServeGuard>>;
}

/// Handler of calls from other replicas.
pub trait Handler: Send + Sync + 'static {
    /// Starts handling `request`. Work that depends on arrival order must be done before returning, the rest in the
    /// future. `from` is the peer that the transport authenticated, if any. Returning `None` closes the connection
    /// without a response.
    fn handle(&self, from: Option<NodeName>, request: Bytes) -> Option<BoxFuture<'static, Bytes>>;
}

/// Stops serving when dropped.
pub struct ServeGuard {
    stop: Option<Box<dyn FnOnce() + Send + Sync>>,
    /// The task that accepts connections, if the transport has one.
    pub listener: Option<tokio::task::JoinHandle<()>>,
}

impl ServeGuard {
    /// Creates a guard that calls `stop` when dropped.
    pub fn new(stop: impl FnOnce() + Send + Sync + 'static) -> Self {
        Self { stop: Some(Box::new(stop)), listener: None }
    }
}

impl Drop for ServeGuard {
    fn drop(&mut self) {
        if let Some(stop) = self.stop.take() {
            stop();
        }
    }
}

impl std::fmt::Debug for ServeGuard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ServeGuard")
    }
}
