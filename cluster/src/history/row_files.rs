//! The bytes of rows, one behind the other in files that only grow. sled has their addresses: a value of its own it would
//! write again with every change of its neighbours, and read only together with them.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use parking_lot::Mutex;

use super::archive;
use super::row::{Row, RowKey};
use super::store::StoreError;
use crate::codec;

/// A file takes no more rows from this size on, in bytes.
pub(super) const FILE_BYTES: u64 = 256 << 20;
/// The folder of archived files, beside that of the others; and the one in it that is being written.
const ARCHIVE: &str = "archive";
const UNFINISHED: &str = "unfinished";

/// Where a row is.
#[derive(serde::Serialize, serde::Deserialize)]
struct Address {
    file: u32,
    offset: u64,
    value_bytes: u32,
    starts_bytes: u32,
    /// CRC-32C of both.
    checksum: u32,
}

/// The files of one store.
pub(super) struct RowFiles {
    folder: PathBuf,
    file_bytes: u64,
    /// Number, handle and length of the newest, once something was written.
    newest: Mutex<Option<(u32, File, u64)>>,
}

impl RowFiles {
    pub(super) fn new(folder: PathBuf, file_bytes: u64) -> Self {
        Self { folder, file_bytes, newest: Mutex::default() }
    }

    fn path(&self, number: u32) -> PathBuf {
        self.folder.join(format!("{number:08}"))
    }

    fn archived(&self, number: u32) -> PathBuf {
        self.folder.with_file_name(ARCHIVE).join(format!("{number:08}"))
    }

    /// Archives the oldest file before that of the row which sled has `stored` for; false when there is none.
    pub(super) fn archive_one_before(&self, stored: &[u8]) -> Result<bool, StoreError> {
        let address: Address = codec::decode(stored)?;
        let archive = || {
            let Some(oldest) = self.numbers()?.into_iter().min().filter(|oldest| *oldest < address.file) else {
                return Ok(false);
            };
            let (folder, archived) = (self.folder.with_file_name(ARCHIVE), self.archived(oldest));
            std::fs::create_dir_all(&folder)?;
            folder.parent().map_or(Ok(()), sync_folder)?;
            archive::compress(&File::open(self.path(oldest))?, &folder.join(UNFINISHED))?;
            std::fs::rename(folder.join(UNFINISHED), archived)?;
            sync_folder(&folder)?;
            std::fs::remove_file(self.path(oldest)).map(|()| true)
        };
        archive().map_err(StoreError::Archive)
    }

    fn numbers(&self) -> io::Result<Vec<u32>> {
        let names = std::fs::read_dir(&self.folder)?.map(|entry| Ok(entry?.file_name().to_string_lossy().parse().ok()));
        names.filter_map(Result::transpose).collect()
    }

    /// Appends rows, and gives their addresses. They are synced by then: sled may keep an address at any moment.
    pub(super) fn append(&self, rows: &[Row]) -> io::Result<Vec<Vec<u8>>> {
        if rows.is_empty() {
            return Ok(Vec::new());
        }
        let mut newest = self.newest.lock();
        // Taken out, so that after a failure the file is looked at anew.
        let (mut number, mut file, mut length) = newest.take().map_or_else(|| self.open(self.last_number()?), Ok)?;
        if length >= self.file_bytes {
            (number, file, length) = self.open(number + 1)?;
        }
        let mut bytes = Vec::with_capacity(rows.iter().map(|row| row.value.len() + row.starts.len()).sum());
        let addresses = rows.iter().map(|row| {
            let begin = bytes.len();
            bytes.extend_from_slice(&row.value);
            bytes.extend_from_slice(&row.starts);
            let address = Address {
                file: number,
                offset: length + begin as u64,
                value_bytes: row.value.len() as u32,
                starts_bytes: row.starts.len() as u32,
                checksum: crc32c::crc32c(&bytes[begin..]),
            };
            codec::encode(&address)
        });
        let addresses = addresses.collect();
        file.write_all_at(&bytes, length)?;
        file.sync_data()?;
        *newest = Some((number, file, length + bytes.len() as u64));
        Ok(addresses)
    }

    fn last_number(&self) -> io::Result<u32> {
        std::fs::create_dir_all(&self.folder)?;
        self.folder.parent().map_or(Ok(()), sync_folder)?;
        Ok(self.numbers()?.into_iter().max().unwrap_or(0))
    }

    /// What a crash has left at its end has no address, and stays.
    fn open(&self, number: u32) -> io::Result<(u32, File, u64)> {
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(self.path(number))?;
        sync_folder(&self.folder)?;
        let length = file.metadata()?.len();
        Ok((number, file, length))
    }

    /// Reads the row whose encoded address is `stored`.
    pub(super) fn row(&self, key: RowKey, stored: &[u8]) -> Result<Row, StoreError> {
        let address: Address = codec::decode(stored)?;
        let mut bytes = vec![0; address.value_bytes as usize + address.starts_bytes as usize];
        match File::open(self.path(address.file)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                archive::read_exact_at(&File::open(self.archived(address.file))?, &mut bytes, address.offset)?;
            }
            plain => plain?.read_exact_at(&mut bytes, address.offset)?,
        }
        if crc32c::crc32c(&bytes) != address.checksum {
            return Err(StoreError::Damaged);
        }
        let mut value = Bytes::from(bytes);
        let starts = value.split_off(address.value_bytes as usize);
        Ok(Row { key, value, starts })
    }
}

fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}
