//! Correction of flipped bits and extra bytes in the metadata files of a replica that is not running.

use std::io;
use std::sync::Arc;

use mpss_runtime::Disk;

use crate::log::{newest_segment, suspect_mark, vote_file};
use crate::network::disks;
use crate::{framed_file, identity, incarnations};

/// Corrects one flipped bit in each metadata file of the data directory `dir`, and returns the names of the corrected
/// files. Other damage is left as it is.
pub(crate) async fn correct(dir: &Arc<dyn Disk>) -> io::Result<Vec<&'static str>> {
    let log = dir.subdir("log").await?;
    let mut corrected = Vec::new();
    for name in [identity::FILE, disks::FILE, incarnations::FILE] {
        corrected.extend(framed_file::correct(dir, name).await?.then_some(name));
    }
    // The first copy of the vote suffices, because it is never behind the second.
    for name in [vote_file::FILE, newest_segment::FILE, suspect_mark::FILE] {
        corrected.extend(framed_file::correct(&log, name).await?.then_some(name));
    }
    Ok(corrected)
}

/// Removes extra bytes from the ends of the metadata files of `dir`, and returns the names of the shortened files.
pub(crate) async fn trim(dir: &Arc<dyn Disk>) -> io::Result<Vec<&'static str>> {
    let log = dir.subdir("log").await?;
    let mut trimmed = Vec::new();
    for name in [identity::FILE, disks::FILE, incarnations::FILE] {
        trimmed.extend(framed_file::trim(dir, name).await?.then_some(name));
    }
    for name in [newest_segment::FILE, suspect_mark::FILE] {
        trimmed.extend(framed_file::trim(&log, name).await?.then_some(name));
    }
    Ok(trimmed)
}
