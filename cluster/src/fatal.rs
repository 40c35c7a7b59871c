//! Fatal errors: a replica that must stop reports the reason once, and the process exits.

use std::sync::Arc;

use tokio::sync::watch;

/// Reports a fatal error to the process at most once.
#[derive(Clone)]
pub(crate) struct Fatal {
    told: watch::Sender<bool>,
    callback: Arc<dyn Fn(String) + Send + Sync>,
}

impl Fatal {
    pub(crate) fn new(callback: Arc<dyn Fn(String) + Send + Sync>) -> Self {
        Self { told: watch::Sender::new(false), callback }
    }

    /// Reports `reason`, unless an error has already been reported.
    pub(crate) fn report(&self, reason: String) {
        if !self.told.send_replace(true) {
            tracing::error!(%reason, "this replica must not go on");
            (self.callback)(reason);
        }
    }

    pub(crate) fn is_told(&self) -> bool {
        *self.told.borrow()
    }

    /// Waits until a fatal error is reported.
    pub(crate) async fn told(&self) {
        // The sender is in `self`, so the channel cannot close.
        let _ = self.told.subscribe().wait_for(|told| *told).await;
    }
}
