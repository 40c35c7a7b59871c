//! Encryption of a blob's file with a keystream. Offsets do not change, and a damaged byte affects no other, so damaged
//! copies can still be merged. The blob's hash authenticates the contents.

use std::io;
use std::sync::Arc;

use mpss_runtime::disk_cipher::DiskKey;
use mpss_runtime::{BoxFuture, DiskFile};

/// A file whose bytes are encrypted. Each offset must be written only once.
pub(super) struct EncryptedFile {
    pub(super) file: Arc<dyn DiskFile>,
    pub(super) key: Arc<dyn DiskKey>,
    pub(super) stream: [u8; 32],
}

impl DiskFile for EncryptedFile {
    fn len(&self) -> BoxFuture<'_, io::Result<u64>> {
        self.file.len()
    }

    fn read_at<'a>(&'a self, offset: u64, buffer: &'a mut [u8]) -> BoxFuture<'a, io::Result<()>> {
        Box::pin(async move {
            self.file.read_at(offset, buffer).await?;
            self.key.apply_keystream(&self.stream, offset, buffer);
            Ok(())
        })
    }

    fn write_at<'a>(&'a self, offset: u64, bytes: &'a [u8]) -> BoxFuture<'a, io::Result<()>> {
        let mut encrypted = bytes.to_vec();
        self.key.apply_keystream(&self.stream, offset, &mut encrypted);
        Box::pin(async move { self.file.write_at(offset, &encrypted).await })
    }

    fn set_len(&self, bytes: u64) -> BoxFuture<'_, io::Result<()>> {
        self.file.set_len(bytes)
    }

    fn sync(&self) -> BoxFuture<'_, io::Result<()>> {
        self.file.sync()
    }

    fn evict_cache(&self) {
        self.file.evict_cache();
    }
}
