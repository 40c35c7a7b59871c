//! The record files of a data directory or a backup. They are the journal: everything else is derived from them.
//!
//! ```text
//!  journal/records/OFFSET    frames from that offset on; the same bytes on every replica
//!  journal/archive/OFFSET.PP the same file of province PP, compressed; read if the plain file is absent
//!  journal/synced            an offset up to which the frames were synced, and an entry that was applied; a hint
//! ```

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use mpss_domain::ProvinceId;
use mpss_runtime::{Disk, DiskCipher, DiskFile};

use super::frame::{Extent, Frame, file_range};
use super::progress::JournalEnd;
use super::reader::{FrameReader, Scan};
use super::record_file::{RecordFile, ready};
use crate::bulk_file::BulkFile;
use crate::framed_file;

/// Directory of the record files, relative to a data directory or a backup.
pub const RECORDS_DIR: &str = "journal/records";
/// Directory of the compressed record files.
pub const ARCHIVE_DIR: &str = "journal/archive";
const SYNCED: &str = "synced";

/// Returns the name of the record file that contains `offset`.
#[must_use]
pub fn file_name(offset: u64) -> String {
    format!("{:016x}", file_range(offset).start)
}

/// The record files below one directory. Cheap to clone; all methods block.
#[derive(Clone)]
pub(crate) struct RecordFiles {
    pub(super) province: ProvinceId,
    root: Arc<dyn Disk>,
    records: Arc<dyn Disk>,
}

impl RecordFiles {
    pub(crate) fn open(root: &Arc<dyn Disk>, province: ProvinceId) -> io::Result<Self> {
        Ok(Self { province, root: root.clone(), records: ready(root.dir_at(Path::new(RECORDS_DIR)))? })
    }

    pub(crate) fn cipher(&self) -> &DiskCipher {
        self.root.cipher()
    }

    /// Includes the province, so that provinces that share an archive do not replace each other's files.
    fn archived_name(&self, offset: u64) -> String {
        format!("{}.{:02}", file_name(offset), self.province.code())
    }

    fn open_file(&self, dir: &dyn Disk, offset: u64, is_archived: bool) -> io::Result<Option<RecordFile>> {
        let name = if is_archived { self.archived_name(offset) } else { file_name(offset) };
        match ready(dir.open_existing(&name)) {
            Ok(file) => Ok(Some(RecordFile { file, range: file_range(offset), province: self.province, is_archived })),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(io::Error::new(error.kind(), format!("opening record file {name}: {error}"))),
        }
    }

    fn plain(&self, offset: u64) -> io::Result<Option<RecordFile>> {
        self.open_file(self.records.as_ref(), offset, false)
    }

    fn archived(&self, offset: u64) -> io::Result<Option<RecordFile>> {
        // The directory may be a link to a volume that is not mounted.
        let Ok(archive) = ready(self.root.dir_at(Path::new(ARCHIVE_DIR))) else { return Ok(None) };
        self.open_file(archive.as_ref(), offset, true)
    }

    /// Returns a reader of the file that contains `offset`.
    pub(super) fn reader(&self, offset: u64) -> io::Result<FrameReader> {
        let file = self.plain(offset)?.map_or_else(|| self.archived(offset), |plain| Ok(Some(plain)))?;
        Ok(FrameReader::new(file_range(offset), file))
    }

    /// Reads the first part of `range`: about 1 MiB of one file. A missing or short file counts as damage.
    pub(crate) fn scan(&self, range: Range<u64>) -> io::Result<Scan> {
        self.reader(range.start)?.scan(range)
    }

    /// Like [`Self::scan`], but reads the archived file even if a plain one exists.
    pub(crate) fn scan_archive(&self, range: Range<u64>) -> io::Result<Scan> {
        FrameReader::new(file_range(range.start), self.archived(range.start)?).scan(range)
    }

    /// Returns the intact frames directly before and after `range`, to describe it to an operator.
    pub(crate) fn neighbours(&self, range: &Range<u64>) -> io::Result<[Option<Frame>; 2]> {
        let mut before = None;
        for distance in [4 << 10, 1 << 20] {
            let mut offset = range.start.saturating_sub(distance);
            while before.is_none() && offset < range.start {
                let mut scan = self.scan(offset..range.start)?;
                (before, offset) = (scan.frames.pop().filter(|frame| frame.end() == range.start), scan.end);
            }
        }
        Ok([before, self.reader(range.end)?.frame_at(range.end)?])
    }

    /// Shortens the plain file that contains `offset` to `length` bytes, unless an intact frame follows, as it does
    /// during the log replay. While a replica runs, only the appender may do this to a file that is not full.
    pub(crate) fn trim(&self, offset: u64, length: u64) -> io::Result<()> {
        if let Some(bytes) = self.extra_bytes(offset, length)? {
            let file = ready(self.records.open(&file_name(offset)))?;
            ready(file.set_len(length))?;
            tracing::warn!(file = file_name(offset), bytes, "bytes after the last record of a file were removed");
        }
        Ok(())
    }

    /// Returns the number of bytes that [`Self::trim`] would remove, if any.
    fn extra_bytes(&self, offset: u64, length: u64) -> io::Result<Option<u64>> {
        let Some(plain) = self.plain(offset)? else { return Ok(None) };
        let bytes = ready(plain.file.len())?.saturating_sub(length);
        let is_extra =
            bytes > 0 && self.reader(offset)?.scan(plain.range.start + length..plain.range.end)?.frames.is_empty();
        Ok(is_extra.then_some(bytes))
    }

    /// Returns an offset in each plain file that has extra bytes after its last record, and the right length of the
    /// file. Without the `end` of the journal, only full files are checked.
    pub(crate) fn overlong(&self, end: Option<u64>) -> io::Result<Vec<(u64, u64)>> {
        let mut found = Vec::new();
        for range in self.plain_ranges()? {
            let end = range.end.min(end.unwrap_or(u64::MAX));
            if range.start < end
                && let [Some(last), _] = self.neighbours(&(end..end))?
                && self.extra_bytes(last.offset, last.end_in_file())?.is_some()
            {
                found.push((last.offset, last.end_in_file()));
            }
        }
        Ok(found)
    }

    /// Opens or creates the plain file that contains `offset`. A directory of that name is moved aside.
    async fn open_to_write(&self, offset: u64) -> io::Result<Arc<dyn DiskFile>> {
        let name = file_name(offset);
        match self.records.open(&name).await {
            Err(error) if error.kind() == io::ErrorKind::IsADirectory => {
                self.records.rename(&name, &format!("{name}.displaced")).await?;
                self.records.open(&name).await
            }
            opened => opened,
        }
    }

    /// Returns the ranges of the plain files, in ascending order.
    pub(crate) fn plain_ranges(&self) -> io::Result<Vec<Range<u64>>> {
        let names = ready(self.records.list())?;
        Ok(names.iter().filter_map(|name| u64::from_str_radix(name, 16).ok()).map(file_range).collect())
    }

    /// Moves the full file that contains `offset` to the archive. The plain file is removed only after every frame has
    /// been read back from the durable archive. `node` names the temporary file, as nodes may share the archive.
    pub(super) async fn archive(&self, offset: u64, node: u64) -> io::Result<()> {
        let Some(plain) = self.plain(offset)? else { return Ok(()) };
        let archive = self.root.dir_at(Path::new(ARCHIVE_DIR)).await?;
        let temporary = format!("unfinished-{node}.{:02}", self.province.code());
        let file = BulkFile::of(archive.open(&temporary).await?);
        file.set_len(0).await?;
        plain.compress(file.as_ref()).await?;
        let mut range = plain.range.clone();
        let mut reader = FrameReader::new(range.clone(), Some(RecordFile { file, is_archived: true, ..plain }));
        while !range.is_empty() {
            let damaged = || io::Error::other(format!("the record at offset {} is damaged", range.start));
            range.start = reader.frame_at(range.start)?.ok_or_else(damaged)?.end();
        }
        archive.rename(&temporary, &self.archived_name(offset)).await?;
        archive.sync_dir().await?;
        self.records.remove(&file_name(offset)).await?;
        self.records.sync_dir().await
    }

    /// Creates a plain file with the intact frames of an archived one, which cannot be repaired in place.
    async fn extract(&self, archived: RecordFile) -> io::Result<()> {
        let (Range { start, end }, name) = (archived.range.clone(), file_name(archived.range.start));
        let temporary = format!("{name}.unfinished");
        let file = BulkFile::of(self.records.open(&temporary).await?);
        let (mut reader, mut offset) = (FrameReader::new(start..end, Some(archived)), start);
        while offset < end {
            let scan = reader.scan(offset..end)?;
            for extent in Extent::join(&scan.frames) {
                file.write_at(extent.offset - start, &extent.bytes).await?;
            }
            offset = scan.end;
        }
        file.sync().await?;
        self.records.rename(&temporary, &name).await
    }

    /// Records that the frames before `end.offset` were synced and that `end.entry` was applied, so that the lost end of
    /// a record file or of the log is not taken for an unfinished write. The note is overwritten in place, because a
    /// torn or missing one only claims less.
    pub(super) async fn note_synced(&self, end: JournalEnd) -> io::Result<()> {
        let dir = self.root.subdir("journal").await?;
        let file = dir.open(SYNCED).await?;
        file.write_at(0, &framed_file::frame(&[end.entry, end.offset].map(u64::to_le_bytes))).await?;
        file.sync().await
    }

    /// Returns the value of the last [`Self::note_synced`], if it is readable.
    pub(crate) async fn synced(&self) -> Option<JournalEnd> {
        let dir = self.root.subdir("journal").await.ok()?;
        let [entry, offset] = framed_file::read::<[[u8; 8]; 2]>(&dir, SYNCED).await.ok()??.map(u64::from_le_bytes);
        Some(JournalEnd { entry, offset })
    }

    pub(crate) fn writer(&self) -> RecordWriter {
        RecordWriter { files: self.clone(), unsynced: BTreeMap::new() }
    }
}

/// Writes frames at their offsets. Writers need no lock, because all of them write the same bytes to an offset.
pub(crate) struct RecordWriter {
    files: RecordFiles,
    unsynced: BTreeMap<u64, Arc<dyn DiskFile>>,
}

impl RecordWriter {
    /// Writes `extents`. They are durable after [`Self::sync`].
    pub(crate) async fn write(&mut self, extents: &[Extent]) -> io::Result<()> {
        let files = &self.files;
        for Extent { offset, bytes } in extents {
            // The file is opened by name each time: a kept handle would go on writing to a deleted file.
            if files.plain(*offset)?.is_none() {
                files.root.dir_at(Path::new(RECORDS_DIR)).await?;
                if let Some(archived) = files.archived(*offset)? {
                    files.extract(archived).await?;
                }
            }
            let (file, start) = (files.open_to_write(*offset).await?, file_range(*offset).start);
            file.write_at(offset - start, bytes).await?;
            self.unsynced.insert(start, file);
        }
        Ok(())
    }

    /// Includes the file at `offset` in the next sync. A killed process may have left its frames in the page cache.
    pub(super) fn adopt(&mut self, offset: u64) -> io::Result<()> {
        self.unsynced.extend(self.files.plain(offset)?.map(|plain| (plain.range.start, plain.file)));
        Ok(())
    }

    /// Makes the written frames durable.
    pub(crate) async fn sync(&mut self) -> io::Result<()> {
        // A file that was deleted meanwhile is ordinary damage, which the scrub finds.
        let unless_deleted =
            |error: io::Error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) };
        if self.unsynced.is_empty() {
            return Ok(());
        }
        while let Some((_, file)) = self.unsynced.pop_first() {
            file.sync().await.or_else(unless_deleted)?;
        }
        self.files.records.sync_dir().await.or_else(unless_deleted)
    }
}
