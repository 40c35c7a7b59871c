//! Journal archive (accounting 8.3): old row files are compressed in independently readable frames. Row addresses do
//! not change, so archived rows are read as before, only more slowly.
//!
//! ```text
//!  start offset of each frame, end of the last (8 bytes each) │ frame │ frame │ …      frame: 64 KiB, deflated
//! ```

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use flate2::Compression;
use flate2::read::{DeflateDecoder, DeflateEncoder};
use mpss_domain::LogTime;
use mpss_runtime::Env;

use super::row::RowKey;
use super::store::JournalBackend;
use super::{JournalError, JournalStore};
use crate::bulk_file::SYNC_BYTES;
use crate::machine::Shared;

const FRAME_BYTES: u64 = 64 << 10;
/// Interval between scans for files old enough to archive.
const SCAN_INTERVAL: Duration = Duration::from_secs(600);

/// Compresses `plain` to the file `to`, verifies it by reading it back, and syncs it.
pub(super) fn compress(plain: &File, to: &Path) -> io::Result<()> {
    let bytes = plain.metadata()?.len();
    let archive = File::options().read(true).write(true).create(true).truncate(true).open(to)?;
    let (mut end, mut frame, mut deflated) = (8 * (bytes.div_ceil(FRAME_BYTES) + 1), Vec::new(), Vec::new());
    for (number, offset) in (0..).zip((0..bytes).step_by(FRAME_BYTES as usize)) {
        frame.resize(FRAME_BYTES.min(bytes - offset) as usize, 0);
        plain.read_exact_at(&mut frame, offset)?;
        deflated.clear();
        DeflateEncoder::new(&frame[..], Compression::default()).read_to_end(&mut deflated)?;
        archive.write_all_at(&deflated, end)?;
        let begin = end;
        end += deflated.len() as u64;
        archive.write_all_at([begin, end].map(u64::to_le_bytes).as_flattened(), 8 * number)?;
        if end / SYNC_BYTES > begin / SYNC_BYTES {
            archive.sync_data()?;
        }
        if inflate(&archive, number)? != frame {
            return Err(io::Error::other("a frame does not read back as it was written"));
        }
    }
    archive.sync_all()
}

fn inflate(archive: &File, frame: u64) -> io::Result<Vec<u8>> {
    let mut bounds = [[0; 8]; 2];
    archive.read_exact_at(bounds.as_flattened_mut(), 8 * frame)?;
    let [begin, end] = bounds.map(u64::from_le_bytes);
    let bytes = end.checked_sub(begin).filter(|bytes| *bytes <= 2 * FRAME_BYTES).ok_or(io::ErrorKind::InvalidData)?;
    let (mut deflated, mut plain) = (vec![0; bytes as usize], Vec::with_capacity(FRAME_BYTES as usize));
    archive.read_exact_at(&mut deflated, begin)?;
    DeflateDecoder::new(&deflated[..]).take(FRAME_BYTES).read_to_end(&mut plain)?;
    Ok(plain)
}

/// Fills `into` with the uncompressed bytes from `offset` on.
pub(super) fn read_exact_at(archive: &File, mut into: &mut [u8], mut offset: u64) -> io::Result<()> {
    while !into.is_empty() {
        let frame = inflate(archive, offset / FRAME_BYTES)?;
        let mut rest = frame.get((offset % FRAME_BYTES) as usize..).unwrap_or_default();
        match rest.read(into)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            read => (into, offset) = (&mut into[read..], offset + read as u64),
        }
    }
    Ok(())
}

impl JournalStore {
    /// Archives one file whose rows precede log time `before`, and returns `false` if there is none. Blocks.
    pub(super) fn archive_one(&self, before: LogTime) -> Result<bool, JournalError> {
        Ok(self.inner.store.archive_one(RowKey::of(self.position_before(before)?))?)
    }
}

/// Archives files older than `after` until the replica stops.
pub(crate) async fn keep(journal_store: JournalStore, shared: Arc<Shared>, env: Env, after: Duration) {
    loop {
        env.clock.sleep(SCAN_INTERVAL).await;
        let before = LogTime(shared.state.read().now().0.saturating_sub(after.as_millis() as u64));
        loop {
            let journal_store = journal_store.clone();
            match env.spawner.long_work("archive", move || journal_store.archive_one(before)).await {
                Some(Ok(true)) => tracing::info!("a file of the journal was archived"),
                Some(Ok(false)) | None => break,
                Some(Err(error)) => break tracing::warn!(?error, "a file of the journal was not archived"),
            }
        }
    }
}
