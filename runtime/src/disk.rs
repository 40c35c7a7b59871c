//! The file system abstraction. Operations return futures so that the simulator can add latency. The real
//! implementation blocks and returns completed futures, so it must be used from dedicated threads.
//!
//! In every implementation only [`DiskFile::sync`] may be pending, so blocking code can open and read files without an
//! executor.

use std::io;
use std::path::Path;
use std::sync::Arc;

use crate::BoxFuture;
use crate::disk_cipher::{DiskCipher, NO_CIPHER};

/// Type-erased storage that replaces a library's own files on a simulated disk; returned by [`Disk::store_substitute`].
pub type StoreSubstitute = Arc<std::sync::OnceLock<Box<dyn std::any::Any + Send + Sync>>>;

/// An entry of a directory that other processes write to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirEntry {
    /// The name, with invalid UTF-8 replaced.
    pub name: String,
    /// `true` for a regular file that can be opened by `name`.
    pub is_file: bool,
    /// The length in bytes.
    pub bytes: u64,
    /// The time of the last write, if the disk records it.
    pub modified: Option<std::time::SystemTime>,
}

/// A directory of a node. File names must not contain path separators.
pub trait Disk: Send + Sync + 'static {
    /// Opens a file for reading and writing, creating it if necessary. A new directory entry is durable only after
    /// [`Disk::sync_dir`].
    fn open<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>>;

    /// Opens a file read-only. Fails with [`io::ErrorKind::NotFound`] if it does not exist.
    fn open_existing<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>>;

    /// Creates an empty file with permissions `mode`, such as `0o640`, regardless of the umask. An existing entry of
    /// that name is removed first. The new entry is durable only after [`Disk::sync_dir`].
    fn create<'a>(&'a self, name: &'a str, mode: u32) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>>;

    /// Returns the names of all files, sorted.
    fn list(&self) -> BoxFuture<'_, io::Result<Vec<String>>>;

    /// Returns all entries, including subdirectories and links, in unspecified order.
    fn entries(&self) -> BoxFuture<'_, io::Result<Vec<DirEntry>>> {
        Box::pin(async move {
            let mut entries = Vec::new();
            for name in self.list().await? {
                let bytes = self.open_existing(&name).await?.len().await?;
                entries.push(DirEntry { name, is_file: true, bytes, modified: None });
            }
            Ok(entries)
        })
    }

    /// Atomically renames a file, replacing `to` if it exists. Durable after [`Disk::sync_dir`].
    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> BoxFuture<'a, io::Result<()>>;

    /// Removes a file. Durable after [`Disk::sync_dir`].
    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<()>>;

    /// Makes the directory entries durable (`fsync` of the directory).
    fn sync_dir(&self) -> BoxFuture<'_, io::Result<()>>;

    /// Returns the free space, in bytes.
    fn free_bytes(&self) -> BoxFuture<'_, io::Result<u64>>;

    /// Returns the size of the file system in bytes, if it is known.
    fn total_bytes(&self) -> Option<u64> {
        None
    }

    /// Opens a subdirectory, creating it if necessary.
    fn subdir<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn Disk>>>;

    /// Opens any directory, creating it if necessary; a relative `path` starts at this directory. It is not locked,
    /// because other processes exchange files there.
    fn dir_at<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, io::Result<Arc<dyn Disk>>>;

    /// Returns the directory's path, for libraries that open files themselves (sled), or `None` in the simulator.
    fn path(&self) -> Option<std::path::PathBuf>;

    /// Returns storage that survives simulated restarts and replaces such a library's files if there is no
    /// [`Disk::path`].
    fn store_substitute(&self) -> Option<StoreSubstitute> {
        None
    }

    /// Returns the cipher of the data in this directory. Files do not apply it: each format encrypts its own values.
    fn cipher(&self) -> &DiskCipher {
        &NO_CIPHER
    }
}

/// An open file.
#[expect(clippy::len_without_is_empty, reason = "callers need the length to read a file, never to test for emptiness")]
pub trait DiskFile: Send + Sync + 'static {
    /// Returns the length in bytes.
    fn len(&self) -> BoxFuture<'_, io::Result<u64>>;

    /// Reads exactly `buffer.len()` bytes at `offset`.
    fn read_at<'a>(&'a self, offset: u64, buffer: &'a mut [u8]) -> BoxFuture<'a, io::Result<()>>;

    /// Writes all of `bytes` at `offset`, extending the file if necessary. Durable after [`DiskFile::sync`].
    fn write_at<'a>(&'a self, offset: u64, bytes: &'a [u8]) -> BoxFuture<'a, io::Result<()>>;

    /// Truncates the file, or extends it with zeros.
    fn set_len(&self, bytes: u64) -> BoxFuture<'_, io::Result<()>>;

    /// Makes all writes durable. After an error, the state of earlier writes is undefined and the caller must stop.
    fn sync(&self) -> BoxFuture<'_, io::Result<()>>;

    /// Asks the operating system to drop the file's clean pages from its cache, so that the next read tests the device.
    fn evict_cache(&self) {}
}
