//! Fatal errors: a replica that must stop reports the reason once, and the process exits.

use std::sync::Arc;

use tokio::sync::watch;

/// Reports a fatal error to the process at most once.
#[derive(Clone)]
pub(crate) struct Fatal {
    reported: watch::Sender<bool>,
    callback: Arc<dyn Fn(String) + Send + Sync>,
}

impl Fatal {
    pub(crate) fn new(callback: Arc<dyn Fn(String) + Send + Sync>) -> Self {
        Self { reported: watch::Sender::new(false), callback }
    }

    /// Reports `reason`, unless an error has already been reported.
    pub(crate) fn report(&self, reason: String) {
        if !self.reported.send_replace(true) {
            tracing::error!(%reason, "this replica must stop");
            (self.callback)(reason);
        }
    }

    pub(crate) fn is_reported(&self) -> bool {
        *self.reported.borrow()
    }

    /// Waits until a fatal error is reported.
    pub(crate) async fn reported(&self) {
        // The sender is in `self`, so the channel cannot close.
        let _ = self.reported.subscribe().wait_for(|reported| *reported).await;
    }
}
