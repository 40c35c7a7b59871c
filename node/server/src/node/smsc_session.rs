//! The SMSC session of a stopping node. It outlives the actor that opened it until it has logged out.

use std::sync::Arc;
use std::time::Duration;

use mpss_gateways::sms_link::link::LOGOUT_TIMEOUT;
use mpss_gateways::smsc_client::SmscConnector;
use mpss_runtime::{Clock, Env};
use parking_lot::Mutex;
use tokio::sync::watch;

type ConnectedSince = watch::Receiver<Option<Duration>>;

/// The status of the newest session.
#[derive(Clone, Default)]
pub(super) struct SmscSession(Arc<Mutex<Option<ConnectedSince>>>);

impl SmscSession {
    /// Returns a connector whose sessions are tracked here.
    pub(super) fn track(&self, connect: SmscConnector) -> SmscConnector {
        let newest = self.0.clone();
        Arc::new(move |env: &Env| {
            let client = connect(env);
            *newest.lock() = Some(client.connected_since());
            client
        })
    }

    /// Waits until the session has ended, for at most [`LOGOUT_TIMEOUT`].
    pub(super) async fn closed(&self, clock: &dyn Clock) {
        let newest = self.0.lock().take();
        let Some(mut connected) = newest else { return };
        tokio::select! {
            biased;
            _ = connected.wait_for(Option::is_none) => {}
            () = clock.sleep(LOGOUT_TIMEOUT) => {}
        }
    }
}
