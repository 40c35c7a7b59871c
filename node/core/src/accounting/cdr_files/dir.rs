//! The CDR directory. Inside the data directory its files are encrypted; elsewhere they are an export for billing.

use std::io;
use std::path::Path;
use std::sync::Arc;

use mpss_runtime::Disk;
use mpss_runtime::disk_cipher::Place;

use super::file_io::{self, on_disk};
use crate::context::Context;

/// Keeps a collector from taking an encrypted file for an export.
const ENCRYPTED_SUFFIX: &str = ".enc";

/// Returns `true` if this node encrypts its CDR files, so that billing cannot collect them.
pub(in crate::accounting) fn is_encrypted(context: &Context) -> bool {
    context.env.disk.cipher().is_enabled()
        && !context.settings.accounting.exports_cdr_files(&context.settings.node.data_dir)
}

/// The open CDR directory. Its methods take the names and contents that billing sees, and block.
#[derive(Clone)]
pub(super) struct CdrDir {
    pub(super) disk: Arc<dyn Disk>,
    is_encrypted: bool,
}

impl CdrDir {
    /// Opens the directory, creating it if necessary.
    pub(super) async fn open(context: &Context) -> io::Result<Self> {
        let (root, path) = (context.env.disk.clone(), context.settings.accounting.cdr_dir.clone());
        let disk = on_disk(context, async move { root.dir_at(Path::new(&path)).await }).await?;
        Ok(Self { disk, is_encrypted: is_encrypted(context) })
    }

    /// Returns the suffix of the names on disk.
    pub(super) fn suffix(&self) -> &'static str {
        if self.is_encrypted { ENCRYPTED_SUFFIX } else { "" }
    }

    /// Returns the permissions of new files.
    pub(super) fn mode(&self) -> u32 {
        if self.is_encrypted { 0o600 } else { file_io::MODE }
    }

    pub(super) fn stored_name(&self, name: &str) -> String {
        format!("{name}{}", self.suffix())
    }

    /// Like [`file_io::read`]. A file that cannot be decrypted reads as empty, so the scrub renders it again.
    pub(super) async fn read(&self, name: &str, number: u64, bytes_max: u64) -> io::Result<Option<Vec<u8>>> {
        if !self.is_encrypted {
            return file_io::read(&*self.disk, name, bytes_max).await;
        }
        let (cipher, name) = (self.disk.cipher(), self.stored_name(name));
        let stored = file_io::read(&*self.disk, &name, bytes_max + cipher.overhead() as u64).await?;
        Ok(stored.map(|mut bytes| {
            let length = cipher.decrypt(Place::CdrFile(number), 0, &mut bytes).unwrap_or(0);
            bytes.truncate(length);
            bytes
        }))
    }

    /// Like [`file_io::put`].
    pub(super) async fn put(&self, name: &str, number: u64, bytes: &[u8]) -> io::Result<()> {
        if !self.is_encrypted {
            return file_io::put(&*self.disk, name, bytes).await;
        }
        let (cipher, mut bytes) = (self.disk.cipher(), bytes.to_vec());
        cipher.encrypt(cipher.active_version(), Place::CdrFile(number), 0, &mut bytes);
        file_io::put_with_mode(&*self.disk, &self.stored_name(name), &bytes, self.mode()).await
    }
}
