//! Measures how late a timer fires on the threads that serve requests. Requests are delayed by as much.

use std::time::Duration;

use mpss_runtime::{Env, Supervised};

/// Interval between samples. A stall appears shorter than it was by up to this much.
const INTERVAL: Duration = Duration::from_millis(50);
/// Number of samples after which the node's histograms are folded.
const SAMPLES_PER_FOLD: u32 = 100;

/// Starts sampling. Dropping the task stops it.
pub(super) fn start(env: &Env) -> Supervised {
    env.supervisor.restarting_with("runtime lag", env.clock.clone(), |clock| async move {
        let lag = metrics::histogram!("mpss_runtime_lag_seconds");
        loop {
            for _ in 0..SAMPLES_PER_FOLD {
                let due = clock.monotonic() + INTERVAL;
                clock.sleep_until(due).await;
                lag.record(clock.monotonic().saturating_sub(due));
            }
            crate::telemetry::fold_histograms();
        }
    })
}
