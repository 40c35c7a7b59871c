//! Opens the journal store and replaces it when it is corrupt. Replacing it is safe, because every replica writes the
//! same records when it applies the log, and missing records can be copied from another replica.

use std::path::Path;

use mpss_runtime::Env;

use super::memory_store::MemoryStore;
use super::sled_store::SledStore;
use super::store::JournalBackend;
use super::{JournalError, JournalStore};
use crate::errors::StartError;
use crate::fatal::Fatal;

const DIR: &str = "journal";

/// Opens the journal store. A corrupt store is moved aside and replaced by an empty one. A full disk or a locked store
/// is returned as an error instead: otherwise every start would move an intact store aside and leak its space.
pub(crate) async fn open(env: &Env) -> Result<JournalStore, StartError> {
    let failed = |error: JournalError| StartError::Io {
        context: "opening the journal".to_owned(),
        source: std::io::Error::other(error),
    };
    let Some(root) = env.disk.path() else {
        return JournalStore::open(Box::new(MemoryStore::on(env.disk.as_ref()))).map_err(failed);
    };
    match async { JournalStore::open(sled(&root, env).await?) }.await {
        Ok(journal_store) => Ok(journal_store),
        Err(error) if error.leaves_data_intact() => Err(failed(error)),
        Err(error) => {
            move_aside(env, &error)
                .await
                .map_err(|source| StartError::Io { context: "moving the journal aside".to_owned(), source })?;
            async { JournalStore::open(sled(&root, env).await?) }.await.map_err(failed)
        }
    }
}

/// Replaces the journal store whenever corruption is detected, until the replica stops. A failure is fatal, because
/// `apply` waits for the store.
pub(crate) async fn heal(journal_store: JournalStore, env: Env, fatal: Fatal) {
    let root = env.disk.path();
    let mut damaged = journal_store.damaged();
    while damaged.wait_for(|damaged| *damaged).await.is_ok() {
        let error = JournalError::from(super::store::StoreError::Damaged);
        let replacement = async {
            let root = root.as_ref().ok_or("it is kept in memory alone")?;
            move_aside(&env, &error).await.map_err(|error| error.to_string())?;
            let store = sled(root, &env).await.map_err(|error| error.to_string())?;
            journal_store.reset(store).map_err(|error| error.to_string())
        };
        if let Err(error) = replacement.await {
            fatal.report(format!("the journal is damaged and cannot be recreated: {error}"));
            return;
        }
    }
}

async fn sled(root: &Path, env: &Env) -> Result<Box<dyn JournalBackend>, JournalError> {
    Ok(Box::new(SledStore::open(&root.join(DIR), env.clock.as_ref()).await?))
}

async fn move_aside(env: &Env, error: &JournalError) -> std::io::Result<()> {
    let mut bytes = [0; 8];
    env.random.fill(&mut bytes);
    let aside = format!("{DIR}.damaged-{:016x}", u64::from_le_bytes(bytes));
    tracing::warn!(%error, aside, "the journal is damaged; recreating it");
    env.disk.rename(DIR, &aside).await
}
