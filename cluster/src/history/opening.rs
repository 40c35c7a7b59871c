//! Opens the journal store and replaces it when it is corrupt. Its contents are derived, and other replicas have them
//! too.

use std::path::Path;

use mpss_runtime::Seams;

use super::memory_store::MemoryStore;
use super::sled_store::SledStore;
use super::store::JournalStore;
use super::{History, HistoryError};
use crate::errors::StartError;
use crate::fatal::Fatal;

const DIR: &str = "history";

/// Opens the journal store. A corrupt store is moved aside and replaced by an empty one. A full disk or a locked store
/// is returned as an error instead: otherwise every start would move an intact store aside and leak its space.
pub(crate) async fn open(seams: &Seams) -> Result<History, StartError> {
    let failed = |error: HistoryError| StartError::Io {
        what: "opening the journal".to_owned(),
        source: std::io::Error::other(error),
    };
    let Some(root) = seams.disk.path() else {
        return History::open(Box::new(MemoryStore::on(seams.disk.as_ref()))).map_err(failed);
    };
    match async { History::open(sled(&root, seams).await?) }.await {
        Ok(history) => Ok(history),
        Err(error) if error.leaves_data_intact() => Err(failed(error)),
        Err(error) => {
            move_aside(seams, &error)
                .await
                .map_err(|source| StartError::Io { what: "moving the journal aside".to_owned(), source })?;
            async { History::open(sled(&root, seams).await?) }.await.map_err(failed)
        }
    }
}

/// Replaces the journal store whenever corruption is detected, until the replica stops. A failure is fatal, because
/// `apply` waits for the store.
pub(crate) async fn heal(history: History, seams: Seams, fatal: Fatal) {
    let root = seams.disk.path();
    let mut damaged = history.damaged();
    while damaged.wait_for(|damaged| *damaged).await.is_ok() {
        let error = HistoryError::from(super::store::StoreError::Damaged);
        let replacement = async {
            let root = root.as_ref().ok_or("it is kept in memory alone")?;
            move_aside(&seams, &error).await.map_err(|error| error.to_string())?;
            let store = sled(root, &seams).await.map_err(|error| error.to_string())?;
            history.reset(store).map_err(|error| error.to_string())
        };
        if let Err(error) = replacement.await {
            fatal.report(format!("the journal is damaged and cannot be recreated: {error}"));
            return;
        }
    }
}

async fn sled(root: &Path, seams: &Seams) -> Result<Box<dyn JournalStore>, HistoryError> {
    Ok(Box::new(SledStore::open(&root.join(DIR), seams.clock.as_ref()).await?))
}

async fn move_aside(seams: &Seams, error: &HistoryError) -> std::io::Result<()> {
    let mut bytes = [0; 8];
    seams.random.fill(&mut bytes);
    let aside = format!("{DIR}.damaged-{:016x}", u64::from_le_bytes(bytes));
    tracing::warn!(%error, aside, "the journal is damaged; recreating it");
    seams.disk.rename(DIR, &aside).await
}
