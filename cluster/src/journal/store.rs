//! Storage interface of the journal store.

use super::row::{Row, RowKey};
use crate::codec::CodecError;

// Too many open files in the system and in the process. The standard library has no `ErrorKind` for them.
const ENFILE: i32 = 23;
const EMFILE: i32 = 24;

/// Rows, index entries and progress that are written atomically.
#[derive(Debug, Default)]
pub(crate) struct WriteBatch {
    pub(crate) rows: Vec<Row>,
    /// Business days with a position in each. The store keeps the smallest position ever written for a day.
    pub(crate) days: Vec<(u32, u64)>,
    /// Positions of the records that belong to a stream.
    pub(crate) streams: Vec<StreamSlot>,
    pub(crate) progress: Vec<u8>,
}

/// Position of a numbered record in a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct StreamSlot {
    pub(crate) stream: u64,
    pub(crate) number: u64,
    /// Journal position, as returned by [`mpss_domain::RecordPosition::number`].
    pub(crate) position: u64,
}

/// An error from a journal store.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreError {
    /// sled failed.
    #[error("sled failed")]
    Sled(#[from] sled::Error),
    /// I/O on a row file failed.
    #[error("a file of rows failed")]
    File(#[from] std::io::Error),
    /// A file could not be archived and is unchanged.
    #[error("a file of rows could not be archived")]
    Archive(#[source] std::io::Error),
    /// The store is locked by another handle or process.
    #[error("the store is locked by another process")]
    Held,
    /// A row cannot be decoded.
    #[error("a row cannot be read")]
    Row(#[from] CodecError),
    /// The store panicked.
    #[error("the store panicked during a read or write")]
    Panicked,
    /// Corruption was detected while the store was in use.
    #[error("rows cannot be read or written")]
    Damaged,
    /// A key or index value has an unexpected length.
    #[error("a key is {0} bytes long")]
    Key(usize),
}

impl StoreError {
    /// Returns `true` if the error does not indicate corruption: the disk is full, too many files are open, the store
    /// is locked, or archiving failed.
    pub(crate) fn leaves_data_intact(&self) -> bool {
        match self {
            Self::Sled(sled::Error::Io(error)) | Self::File(error) => {
                let lacks_handles = matches!(error.raw_os_error(), Some(ENFILE | EMFILE));
                lacks_handles
                    || matches!(error.kind(), std::io::ErrorKind::StorageFull | std::io::ErrorKind::QuotaExceeded)
            }
            Self::Held | Self::Archive(_) => true,
            _ => false,
        }
    }
}

/// An ordered store of rows. The sled and in-memory implementations pass the same tests.
pub(crate) trait JournalBackend: Send + Sync + 'static {
    /// Writes a batch atomically. It is durable after [`Self::flush`] at the latest.
    fn write(&self, batch: WriteBatch) -> Result<(), StoreError>;

    /// Returns the last row whose key is at most `key`.
    fn last_at_or_before(&self, key: RowKey) -> Result<Option<Row>, StoreError>;

    /// Returns up to `limit` rows from `key` on, in ascending order.
    fn rows_from(&self, key: RowKey, limit: usize) -> Result<Vec<Row>, StoreError>;

    /// Returns the first position of a business day.
    fn day(&self, day: u32) -> Result<Option<u64>, StoreError>;

    /// Returns up to `limit` positions of a stream's records from `number` on, in ascending order and possibly with
    /// gaps.
    fn stream_from(&self, stream: u64, number: u64, limit: usize) -> Result<Vec<StreamSlot>, StoreError>;

    /// Compresses the oldest row file that was closed before the row at `key` was written. Returns `false` if there is
    /// none.
    fn archive_one(&self, _key: RowKey) -> Result<bool, StoreError> {
        Ok(false)
    }

    /// Returns the encoded progress of the last batch.
    fn progress(&self) -> Result<Option<Vec<u8>>, StoreError>;

    /// Makes all writes durable, as far as the store supports it.
    fn flush(&self) -> Result<(), StoreError>;
}
