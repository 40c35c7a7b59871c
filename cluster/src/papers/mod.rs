//! Papers: files that are too large for the log, such as a counterparty's statement (accounting 3.4). A paper is named by
//! its SHA-256 and never changes, so any copy that has the right hash is as good as another.
//!
//! ```text
//!  begin ─▶ Draft ─ finish ─▶ Finished ─ keep ─▶ papers/SHA-256 ─ replicate ─▶ a majority has it: the log may name it
//!             └─── dropped: nothing is kept ─┘          ▲
//!                                  open, ensure ────────┴─ fetched from another replica when missing or damaged
//! ```
//!
//! Replication does not know which papers the log names: whoever does calls [`Papers::ensure`] on every replica.

pub(crate) mod copies;
pub(crate) mod draft;
pub(crate) mod error;
mod id;
pub(crate) mod messages;
pub(crate) mod reader;
pub(crate) mod shelf;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use mpss_runtime::Disk;
use parking_lot::Mutex;
use tokio::sync::watch;

pub use draft::{Draft, Finished};
pub use error::PaperError;
pub use id::PaperId;
pub use reader::PaperReader;

use crate::machine::Raft;
use crate::network::link::Link;
use crate::raft_runtime::NodeScope;
use crate::replica_status::ReplicaStatus;
use shelf::Shelf;

/// The largest paper, in bytes.
pub const PAPER_BYTES_MAX: u64 = 1 << 30;

/// The papers of one replica. Cheap to clone. No method blocks its caller's thread.
#[derive(Clone)]
pub struct Papers {
    shelf: Arc<Shelf>,
    link: Arc<Link>,
    scope: Arc<NodeScope>,
    raft: Raft,
    status: watch::Receiver<ReplicaStatus>,
    /// Papers whose copy was found sound, or was written, since this replica started.
    sound: Arc<Mutex<BTreeSet<PaperId>>>,
    /// One who checks or fetches a paper at a time, so that it crosses the network once.
    turns: Arc<Mutex<BTreeMap<PaperId, Weak<tokio::sync::Mutex<()>>>>>,
}

impl std::fmt::Debug for Papers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Papers").field("node", &self.link.node).finish_non_exhaustive()
    }
}

impl Papers {
    pub(crate) fn new(
        shelf: Shelf,
        link: Arc<Link>,
        scope: Arc<NodeScope>,
        raft: Raft,
        status: watch::Receiver<ReplicaStatus>,
    ) -> Self {
        Self { shelf: Arc::new(shelf), link, scope, raft, status, sound: Arc::default(), turns: Arc::default() }
    }

    /// Begins a paper of at most `bytes_max` bytes, and never more than [`PAPER_BYTES_MAX`].
    ///
    /// # Errors
    /// When the disk fails or the replica has stopped.
    pub async fn begin(&self, bytes_max: u64) -> Result<Draft, PaperError> {
        let papers = self.clone();
        self.on_disk(async move { Draft::begin(papers, bytes_max).await }).await
    }

    /// Keeps bytes that are in memory as a paper, on this replica alone.
    ///
    /// # Errors
    /// As [`Draft::write`] and [`Finished::keep`].
    pub async fn put(&self, bytes: &[u8]) -> Result<PaperId, PaperError> {
        let mut draft = self.begin(PAPER_BYTES_MAX).await?;
        draft.write(bytes).await?;
        draft.finish().await?.keep().await
    }

    /// Copies the file `name` of another folder, such as an inbox. The file stays where it is.
    ///
    /// # Errors
    /// As [`Draft::write`]; [`PaperError::Disk`] also when the file can not be read.
    pub async fn take_from(&self, folder: Arc<dyn Disk>, name: &str, bytes_max: u64) -> Result<Finished, PaperError> {
        let (papers, name) = (self.clone(), name.to_owned());
        self.on_disk(async move {
            let from = PaperReader::whole(folder.open_existing(&name).await?).await?;
            Draft::begin(papers, bytes_max).await?.fill_from(&from).await
        })
        .await
    }

    /// Opens a paper after checking its hash. A copy that is missing or damaged is fetched from another replica first.
    ///
    /// # Errors
    /// [`PaperError::Missing`] when no replica in reach has a sound copy; otherwise this replica's disk failed or is full.
    pub async fn open(&self, id: PaperId) -> Result<PaperReader, PaperError> {
        self.obtain(id, Check::Again, None).await
    }

    /// Sees to it that this replica has a sound copy, as [`Self::open`] does. A copy that was checked since the replica
    /// started is not read again.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub async fn ensure(&self, id: PaperId) -> Result<(), PaperError> {
        self.obtain(id, Check::Once, None).await.map(drop)
    }

    pub(crate) fn shelf(&self) -> &Shelf {
        &self.shelf
    }

    /// A sound and durable copy; replica `holder` is asked first when there is none here.
    async fn obtain(&self, id: PaperId, check: Check, holder: Option<u64>) -> Result<PaperReader, PaperError> {
        let papers = self.clone();
        self.on_disk(async move {
            let turn = papers.turn(id);
            let _turn = turn.lock().await;
            let is_known = papers.sound.lock().contains(&id);
            if let Some(copy) = papers.shelf.copy_of(id).await? {
                if is_known && check == Check::Once {
                    return Ok(copy);
                }
                if copy.has_hash(id).await {
                    // A process that died between the rename and the sync of the folder left a name that is not durable.
                    papers.shelf.sync().await?;
                    papers.sound.lock().insert(id);
                    return Ok(copy);
                }
                tracing::warn!(paper = shelf::name(id), "a paper is damaged; it is fetched from another replica");
            }
            papers.sound.lock().remove(&id);
            papers.fetch(id, holder).await?;
            papers.sound.lock().insert(id);
            papers.shelf.copy_of(id).await?.ok_or(PaperError::Missing)
        })
        .await
    }

    fn turn(&self, id: PaperId) -> Arc<tokio::sync::Mutex<()>> {
        let mut turns = self.turns.lock();
        turns.retain(|_, turn| turn.strong_count() > 0);
        let turn = turns.get(&id).and_then(Weak::upgrade).unwrap_or_default();
        turns.insert(id, Arc::downgrade(&turn));
        turn
    }

    /// Runs `work`, which blocks, to its end, also when its caller goes away.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, PaperError>> + Send + 'static,
    ) -> Result<T, PaperError> {
        self.scope.on_dedicated("papers", Box::pin(work)).await.ok_or(PaperError::Stopped)?
    }
}

/// How often the hash of a copy is checked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Check {
    /// Once after each start of the replica.
    Once,
    /// Now.
    Again,
}
