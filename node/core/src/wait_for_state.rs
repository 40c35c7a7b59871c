//! Waits for a condition on this replica's state.

use std::time::Duration;

use mpss_domain::State;

use crate::context::Context;

/// Runs `query` on this replica's state, and again after every change, until it returns `Some` or `timeout` elapses.
pub async fn wait_for_state<R>(
    context: &Context,
    timeout: Duration,
    query: impl Fn(&State) -> Option<R> + Send,
) -> Option<R> {
    // The condition usually holds already, and then needs neither a subscription nor a timer.
    if let Some(found) = context.replica.read(&query) {
        return Some(found);
    }
    let mut changes = context.replica.watch();
    let expired = context.env.clock.sleep(timeout);
    tokio::pin!(expired);
    loop {
        changes.borrow_and_update();
        if let Some(found) = context.replica.read(&query) {
            return Some(found);
        }
        tokio::select! {
            biased;
            changed = changes.changed() => changed.ok()?,
            () = &mut expired => return None,
        }
    }
}
