//! Replaces the whole log with one *base segment*. Its sequence numbers restart at 1, so recovery ignores all older
//! segments from the moment of its rename. It has no free space and is never appended to or recycled.

use std::io;
use std::sync::Arc;

use mpss_runtime::Disk;

use super::memory::LogMemory;
use super::newest_segment;
use super::record::{self, Header, Kind, TERMINATOR};
use super::segment::{self, ActiveSegment};
use crate::bulk_file::BulkFile;
use crate::codec;
use crate::stored::{MembershipRow, SegmentStart};
use crate::types::RaftPayload;

/// Name of a base segment that is being written.
const STAGED: &str = "rewriting";
/// Target size of one write, in bytes.
const WRITE_BYTES: usize = 1 << 20;

/// Returns `true` if `header` starts a base segment.
pub(crate) fn is_start(header: &Header) -> bool {
    header.kind == Kind::Start && header.sequence == 1 && header.epoch > 1
}

/// Writes and syncs `log` under a temporary name. Returns the segment and its last sequence number. After an error the
/// existing log is unchanged.
pub(crate) async fn stage(disk: &Arc<dyn Disk>, epoch: u64, log: &LogMemory) -> io::Result<(ActiveSegment, u64)> {
    let staged = write(disk, epoch, log).await;
    if staged.is_err() {
        // Free the space of the partial file.
        let _ = disk.remove(STAGED).await;
    }
    staged
}

async fn write(disk: &Arc<dyn Disk>, epoch: u64, log: &LogMemory) -> io::Result<(ActiveSegment, u64)> {
    let file = BulkFile::of(disk.open(STAGED).await?);
    file.set_len(0).await?;
    // All records are synced before the rename, so none can be torn.
    let durable = log.entries().len() as u64 + 1;
    let first = Header { epoch, sequence: 1, durable, index: 0, term: 0, node: 0, kind: Kind::Start, left: 0 };
    let start = SegmentStart { purged: log.purged.map(Into::into), committed: log.committed.map(Into::into) };
    let (mut buffer, mut offset) = (Vec::new(), 0_u64);
    record::put(&mut buffer, &first, &codec::encode(&start));
    for (sequence, entry) in (2_u64..).zip(log.entries()) {
        let (kind, payload) = match &entry.payload {
            RaftPayload::Blank => (Kind::Blank, bytes::Bytes::new()),
            RaftPayload::Normal(payload) => (Kind::Commands, payload.0.clone()),
            RaftPayload::Membership(members) => (Kind::Membership, codec::encode(&MembershipRow::from(members)).into()),
        };
        let (index, leader) = (entry.log_id.index, entry.log_id.leader_id);
        let header = Header { sequence, index, term: leader.term, node: leader.node_id, kind, ..first };
        record::put(&mut buffer, &header, &payload);
        if buffer.len() >= WRITE_BYTES {
            file.write_at(offset, &buffer).await?;
            offset += buffer.len() as u64;
            buffer.clear();
        }
    }
    let end = offset + buffer.len() as u64;
    buffer.extend_from_slice(&TERMINATOR);
    file.write_at(offset, &buffer).await?;
    file.sync().await?;
    Ok((ActiveSegment { epoch, file, offset: end, size: end + TERMINATOR.len() as u64 }, durable))
}

/// Makes the staged segment of `epoch` the log, and then removes the older segments.
pub(crate) async fn publish(disk: &Arc<dyn Disk>, epoch: u64) -> io::Result<()> {
    disk.rename(STAGED, &segment::segment_name(epoch)).await?;
    disk.sync_dir().await?;
    newest_segment::note(disk, epoch).await?;
    remove_replaced(disk, epoch).await
}

/// Removes the segments before `epoch`, and an unfinished base segment.
pub(crate) async fn remove_replaced(disk: &Arc<dyn Disk>, epoch: u64) -> io::Result<()> {
    for name in disk.list().await? {
        if name == STAGED || segment::segment_epoch(&name).is_some_and(|older| older < epoch) {
            disk.remove(&name).await?;
            disk.sync_dir().await?;
        }
    }
    Ok(())
}
