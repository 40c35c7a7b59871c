//! Append-only files that hold the bytes of rows; sled stores only their addresses. sled would rewrite an inline value
//! whenever a neighbour changed, and read it only together with its neighbours.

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

/// Size at which a new file is started, in bytes.
pub(super) const FILE_BYTES: u64 = 256 << 20;
/// Name of the archive directory, a sibling of the row directory. The next constant names its temporary file.
const ARCHIVE: &str = "archive";
const UNFINISHED: &str = "unfinished";

/// Location of a row.
#[derive(serde::Serialize, serde::Deserialize)]
struct Address {
    file: u32,
    offset: u64,
    value_bytes: u32,
    starts_bytes: u32,
    /// CRC-32C of the value and the record offsets.
    checksum: u32,
}

/// The row files of one store.
pub(super) struct RowFiles {
    dir: PathBuf,
    file_bytes: u64,
    /// Number, handle and length of the newest file; `None` before the first write.
    newest: Mutex<Option<(u32, File, u64)>>,
}

impl RowFiles {
    pub(super) fn new(dir: PathBuf, file_bytes: u64) -> Self {
        Self { dir, file_bytes, newest: Mutex::default() }
    }

    fn path(&self, number: u32) -> PathBuf {
        self.dir.join(format!("{number:08}"))
    }

    fn archived(&self, number: u32) -> PathBuf {
        self.dir.with_file_name(ARCHIVE).join(format!("{number:08}"))
    }

    /// Archives the oldest file that precedes the file of the encoded address `stored`. Returns `false` if there is
    /// none.
    pub(super) fn archive_one_before(&self, stored: &[u8]) -> Result<bool, StoreError> {
        let address: Address = codec::decode(stored)?;
        let archive = || {
            let Some(oldest) = self.numbers()?.into_iter().min().filter(|oldest| *oldest < address.file) else {
                return Ok(false);
            };
            let (dir, archived) = (self.dir.with_file_name(ARCHIVE), self.archived(oldest));
            std::fs::create_dir_all(&dir)?;
            dir.parent().map_or(Ok(()), sync_dir)?;
            archive::compress(&File::open(self.path(oldest))?, &dir.join(UNFINISHED))?;
            std::fs::rename(dir.join(UNFINISHED), archived)?;
            sync_dir(&dir)?;
            std::fs::remove_file(self.path(oldest)).map(|()| true)
        };
        archive().map_err(StoreError::Archive)
    }

    fn numbers(&self) -> io::Result<Vec<u32>> {
        let names = std::fs::read_dir(&self.dir)?.map(|entry| Ok(entry?.file_name().to_string_lossy().parse().ok()));
        names.filter_map(Result::transpose).collect()
    }

    /// Appends and syncs `rows`, then returns their encoded addresses. sled may persist an address at any time.
    pub(super) fn append(&self, rows: &[Row]) -> io::Result<Vec<Vec<u8>>> {
        if rows.is_empty() {
            return Ok(Vec::new());
        }
        let mut newest = self.newest.lock();
        // Taken out so that the file is reopened after a failure.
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
        std::fs::create_dir_all(&self.dir)?;
        self.dir.parent().map_or(Ok(()), sync_dir)?;
        Ok(self.numbers()?.into_iter().max().unwrap_or(0))
    }

    /// Opens a file for appending. A torn tail left by a crash has no address and stays in the file.
    fn open(&self, number: u32) -> io::Result<(u32, File, u64)> {
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(self.path(number))?;
        sync_dir(&self.dir)?;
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

fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}
