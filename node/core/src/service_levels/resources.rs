//! Saves the history of this node's CPU, memory and disk beside its service levels, so that it outlasts a crash.

use std::io;
use std::time::Duration;

use mpss_alarms::resources::ResourceHistory;
use mpss_runtime::disk_cipher::Place;

use super::files::{DIR, read_json, write_json};
use crate::context::Context;

/// The name of the file.
const NAME: &str = "resources";
/// No day has this number.
const PLACE: Place = Place::Projection(u64::MAX);
/// Interval between two writes.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);

/// Loads the saved history once, and then saves it regularly.
pub(super) async fn run(context: Context) {
    // A simulated node saves nothing.
    if context.env.disk.path().is_none() {
        return;
    }
    let mut was_failing = false;
    loop {
        let result = synchronize(&context).await;
        if let Some(error) = result.as_ref().err().filter(|_| !was_failing) {
            tracing::warn!(%error, "cannot save the history of CPU, memory and disk; retrying");
        }
        was_failing = result.is_err();
        context.env.clock.sleep(SAVE_INTERVAL).await;
    }
}

/// Adds the saved history to the node's if that has not been done, and otherwise replaces the file.
pub(super) async fn synchronize(context: &Context) -> io::Result<()> {
    let disk = context.env.disk.clone();
    let alarms = context.alarms.clone();
    let work = async move {
        if alarms.with_resources(|resources| resources.has_loaded) {
            let history = alarms.with_resources(|resources| resources.history.clone());
            return write_json(&*disk.subdir(DIR).await?, disk.cipher(), (NAME, PLACE), &history).await;
        }
        let mut saved = ResourceHistory::default();
        if disk.entries().await?.iter().any(|entry| entry.name == DIR) {
            // A new node has no file, and a damaged one only costs the plots their past.
            saved = read_json(&*disk.subdir(DIR).await?, disk.cipher(), (NAME, PLACE)).await.unwrap_or_default();
        }
        alarms.with_resources(|resources| {
            resources.history.merge(&saved);
            resources.has_loaded = true;
        });
        Ok(())
    };
    context.env.spawner.blocking("service levels", Box::pin(work)).await.unwrap_or(Ok(()))
}
