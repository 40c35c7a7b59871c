//! Sees to it that this replica has every paper that the state names (accounting 3.4).

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_domain::State;
use mpss_domain::accounting::AlarmCode;

use super::alarms::{self, PAUSE_TIMES};
use super::worker::Changes;
use crate::context::Context;

/// Least pause between two walks over the runs. A majority has each paper before the log names it, so there is no hurry.
const PAUSE: Duration = Duration::from_secs(3);
/// Failures of one walk after which the rest is left for the next.
const FAILURES_MAX: usize = 20;

pub(super) async fn keep(context: Context) {
    let (clock, mut changes, mut here) = (&context.seams.clock, Changes::of(&context), BTreeSet::new());
    loop {
        let begun = clock.monotonic();
        let mut lacking: Vec<_> = {
            let state = context.replica.read(State::clone);
            let named = state.runs().flat_map(|run| &run.files).map(|(file, _)| file.sha256);
            named.filter(|paper| !here.contains(paper)).collect()
        };
        let pause = PAUSE.max(clock.monotonic().saturating_sub(begun) * PAUSE_TIMES);
        let mut failures = Vec::new();
        // The newest first: these may still have to be matched.
        while let Some(paper) = lacking.pop().filter(|_| failures.len() < FAILURES_MAX) {
            match context.replica.papers().ensure(paper).await {
                Ok(()) => drop(here.insert(paper)),
                Err(error) => failures.push(format!("{}: {error}", hex::encode(paper))),
            }
        }
        let is_complete = failures.is_empty();
        alarms::hold(&context, AlarmCode::DiskFailed, "papers", failures);
        clock.sleep(pause).await;
        if is_complete {
            changes.next().await;
        }
    }
}
