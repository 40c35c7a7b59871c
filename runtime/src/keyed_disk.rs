//! A directory together with the cipher of its contents.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::{DirEntry, StoreSubstitute};
use crate::{BoxFuture, Disk, DiskCipher, DiskFile};

/// Returns `disk` with `cipher` as its [`Disk::cipher`] and that of all directories opened from it.
#[must_use]
pub fn with_cipher(disk: Arc<dyn Disk>, cipher: &DiskCipher) -> Arc<dyn Disk> {
    Arc::new(KeyedDisk { disk, cipher: cipher.clone() })
}

struct KeyedDisk {
    disk: Arc<dyn Disk>,
    cipher: DiskCipher,
}

impl Disk for KeyedDisk {
    fn cipher(&self) -> &DiskCipher {
        &self.cipher
    }

    fn subdir<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn Disk>>> {
        Box::pin(async move { self.disk.subdir(name).await.map(|dir| with_cipher(dir, &self.cipher)) })
    }

    fn dir_at<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, io::Result<Arc<dyn Disk>>> {
        Box::pin(async move { self.disk.dir_at(path).await.map(|dir| with_cipher(dir, &self.cipher)) })
    }

    fn open<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>> {
        self.disk.open(name)
    }

    fn open_existing<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>> {
        self.disk.open_existing(name)
    }

    fn create<'a>(&'a self, name: &'a str, mode: u32) -> BoxFuture<'a, io::Result<Arc<dyn DiskFile>>> {
        self.disk.create(name, mode)
    }

    fn list(&self) -> BoxFuture<'_, io::Result<Vec<String>>> {
        self.disk.list()
    }

    fn entries(&self) -> BoxFuture<'_, io::Result<Vec<DirEntry>>> {
        self.disk.entries()
    }

    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> BoxFuture<'a, io::Result<()>> {
        self.disk.rename(from, to)
    }

    fn remove<'a>(&'a self, name: &'a str) -> BoxFuture<'a, io::Result<()>> {
        self.disk.remove(name)
    }

    fn sync_dir(&self) -> BoxFuture<'_, io::Result<()>> {
        self.disk.sync_dir()
    }

    fn free_bytes(&self) -> BoxFuture<'_, io::Result<u64>> {
        self.disk.free_bytes()
    }

    fn total_bytes(&self) -> Option<u64> {
        self.disk.total_bytes()
    }

    fn path(&self) -> Option<PathBuf> {
        self.disk.path()
    }

    fn store_substitute(&self) -> Option<StoreSubstitute> {
        self.disk.store_substitute()
    }
}
