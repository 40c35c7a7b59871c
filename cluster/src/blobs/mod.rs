//! Content-addressed blob store for files too large for the Raft log, such as a counterparty's statement (accounting
//! 3.4). Blobs are immutable and keyed by SHA-256, so all copies with the right hash are interchangeable.
//!
//! ```text
//!  begin ─▶ Draft ─finish─▶ StagedBlob ─ keep ─▶ blobs/SHA-256  ─ replicate ─▶ on a majority: the log may refer to it
//!             └─── dropped: data discarded ──┘          ▲
//!                                  open, ensure ────────┴─ fetched from another replica if missing or corrupt
//! ```
//!
//! The caller must call [`BlobStore::ensure`] on every replica for the blobs that the log refers to. Otherwise a
//! missing blob is fetched only by the next scrub.

pub(crate) mod copies;
pub(crate) mod dir;
pub(crate) mod draft;
mod encrypted_file;
pub(crate) mod error;
mod id;
pub(crate) mod messages;
pub(crate) mod reader;
pub(crate) mod repair;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use mpss_runtime::{Disk, Random};
use parking_lot::Mutex;
use tokio::sync::watch;

pub use draft::{Draft, StagedBlob};
pub use error::BlobError;
pub use id::BlobId;
pub use reader::BlobReader;

use crate::machine::Raft;
use crate::network::link::Link;
use crate::raft_runtime::NodeScope;
use crate::replica_status::ReplicaStatus;
use dir::BlobDir;

/// Maximum size of a blob, in bytes.
pub const BLOB_BYTES_MAX: u64 = 1 << 30;

/// The blob store of one replica. Cheap to clone. No method blocks the calling thread.
#[derive(Clone)]
pub struct BlobStore {
    store: Arc<BlobDir>,
    random: Arc<dyn Random>,
    link: Arc<Link>,
    scope: Arc<NodeScope>,
    raft: Raft,
    status: watch::Receiver<ReplicaStatus>,
    /// Blobs that were verified or written since this replica started.
    verified: Arc<Mutex<BTreeSet<BlobId>>>,
    /// Blobs that the last sweep has found unused, and that have not been offered again.
    unused: Arc<Mutex<BTreeSet<BlobId>>>,
    /// Per-blob locks that serialize verification and fetching, so that a blob is transferred only once.
    locks: Arc<Mutex<BTreeMap<BlobId, Weak<tokio::sync::Mutex<()>>>>>,
}

impl std::fmt::Debug for BlobStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("BlobStore").field("node", &self.link.node).finish_non_exhaustive()
    }
}

impl BlobStore {
    pub(crate) fn new(
        store: BlobDir,
        random: Arc<dyn Random>,
        link: Arc<Link>,
        scope: Arc<NodeScope>,
        raft: Raft,
        status: watch::Receiver<ReplicaStatus>,
    ) -> Self {
        Self {
            store: Arc::new(store),
            random,
            link,
            scope,
            raft,
            status,
            verified: Arc::default(),
            unused: Arc::default(),
            locks: Arc::default(),
        }
    }

    /// Starts a blob of at most `bytes_max` bytes, capped at [`BLOB_BYTES_MAX`].
    ///
    /// # Errors
    /// Fails if the disk fails or the replica has stopped.
    pub async fn begin(&self, bytes_max: u64) -> Result<Draft, BlobError> {
        let blobs = self.clone();
        self.on_disk(async move { Draft::begin(blobs, bytes_max).await }).await
    }

    /// Stores `bytes` as a blob on this replica only.
    ///
    /// # Errors
    /// As for [`Draft::write`] and [`StagedBlob::keep`].
    pub async fn put(&self, bytes: &[u8]) -> Result<BlobId, BlobError> {
        let mut draft = self.begin(BLOB_BYTES_MAX).await?;
        draft.write(bytes).await?;
        draft.finish().await?.keep().await
    }

    /// Copies the file `name` of another directory, such as an inbox, into a new blob. The source file is left in
    /// place.
    ///
    /// # Errors
    /// As for [`Draft::write`]; also [`BlobError::Disk`] if the source file cannot be read.
    pub async fn take_from(&self, dir: Arc<dyn Disk>, name: &str, bytes_max: u64) -> Result<StagedBlob, BlobError> {
        let (blobs, name) = (self.clone(), name.to_owned());
        self.on_disk(async move {
            let from = BlobReader::whole(dir.open_existing(&name).await?).await?;
            Draft::begin(blobs, bytes_max).await?.fill_from(&from).await
        })
        .await
    }

    /// Opens a blob after verifying its hash. A missing or corrupt copy is first fetched from another replica.
    ///
    /// # Errors
    /// [`BlobError::Missing`] if no reachable replica has a valid copy. Also fails if the local disk fails or is full.
    pub async fn open(&self, id: BlobId) -> Result<BlobReader, BlobError> {
        self.obtain(id, Check::Always, None).await
    }

    /// Ensures that this replica has a valid copy, like [`Self::open`], but does not reread a copy that was verified
    /// since the replica started.
    ///
    /// # Errors
    /// As for [`Self::open`].
    pub async fn ensure(&self, id: BlobId) -> Result<(), BlobError> {
        self.obtain(id, Check::Once, None).await.map(drop)
    }

    /// Reads a whole blob into memory, after [`Self::open`]. For small blobs only.
    ///
    /// # Errors
    /// As for [`Self::open`].
    pub async fn read(&self, id: BlobId) -> Result<Vec<u8>, BlobError> {
        let copy = self.open(id).await?;
        self.on_disk(async move {
            let mut bytes = Vec::new();
            for offset in (0..copy.bytes()).step_by(reader::PART_BYTES) {
                bytes.extend(copy.part(offset).await?);
            }
            Ok(bytes)
        })
        .await
    }

    /// Returns the blobs of which this replica has a copy.
    ///
    /// # Errors
    /// Fails if the disk fails or the replica has stopped.
    pub async fn list(&self) -> Result<Vec<BlobId>, BlobError> {
        let store = self.store.clone();
        self.on_disk(async move { Ok(store.list().await?) }).await
    }

    /// Deletes this replica's blobs that neither this sweep nor the one before has found in `needed`, unless they were
    /// stored or replicated in between. The interval must exceed the time from an upload to its command. Backups keep
    /// their copies.
    ///
    /// # Errors
    /// Fails if the disk fails or the replica has stopped.
    pub async fn sweep(&self, needed: BTreeSet<BlobId>) -> Result<(), BlobError> {
        let blobs = self.clone();
        self.on_disk(async move {
            blobs.unused.lock().retain(|id| !needed.contains(id));
            for id in blobs.store.list().await?.into_iter().filter(|id| !needed.contains(id)) {
                let blob_lock = blobs.blob_lock(id);
                let _guard = blob_lock.lock().await;
                let is_new = blobs.unused.lock().insert(id);
                if !is_new {
                    blobs.verified.lock().remove(&id);
                    blobs.store.remove(id).await?;
                    blobs.unused.lock().remove(&id);
                }
            }
            Ok(())
        })
        .await
    }

    pub(crate) fn store(&self) -> &BlobDir {
        &self.store
    }

    /// Returns a valid, durable copy. If there is none locally, fetches it, trying replica `holder` first.
    async fn obtain(&self, id: BlobId, check: Check, holder: Option<u64>) -> Result<BlobReader, BlobError> {
        let blobs = self.clone();
        self.on_disk(async move {
            let blob_lock = blobs.blob_lock(id);
            let _guard = blob_lock.lock().await;
            if check == Check::Once {
                blobs.unused.lock().remove(&id);
            }
            let is_known = blobs.verified.lock().contains(&id);
            if let Some(copy) = blobs.store.copy_of(id).await? {
                if is_known && check == Check::Once {
                    return Ok(copy);
                }
                if copy.has_hash(id).await {
                    // A crash between the rename and the directory sync may have left the name not durable.
                    blobs.store.sync().await?;
                    blobs.verified.lock().insert(id);
                    return Ok(copy);
                }
                tracing::warn!(blob = dir::name(id), "a blob is damaged; fetching it from another replica");
            }
            blobs.verified.lock().remove(&id);
            blobs.fetch(id, holder).await?;
            blobs.verified.lock().insert(id);
            blobs.store.copy_of(id).await?.ok_or(BlobError::Missing)
        })
        .await
    }

    fn blob_lock(&self, id: BlobId) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.locks.lock();
        locks.retain(|_, blob_lock| blob_lock.strong_count() > 0);
        let blob_lock = locks.get(&id).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(id, Arc::downgrade(&blob_lock));
        blob_lock
    }

    /// Runs the blocking `work` to completion on a dedicated thread, even if the caller is cancelled.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, BlobError>> + Send + 'static,
    ) -> Result<T, BlobError> {
        self.scope.on_dedicated("blobs", Box::pin(work)).await.ok_or(BlobError::Stopped)?
    }
}

/// When the hash of a copy is verified.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Check {
    /// Once per start of the replica. The log refers to the blob or is about to, so a pending deletion is cancelled.
    Once,
    /// On this call, even if it was verified before.
    Always,
}
