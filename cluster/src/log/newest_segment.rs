//! Records the epoch of the newest segment before any entry is written to it. Otherwise a log that has lost its last
//! segment would look complete.

use std::io;
use std::sync::Arc;

use mpss_runtime::Disk;

use super::segment;
use crate::errors::StartError;
use crate::framed_file;

pub(crate) const FILE: &str = "newest";

/// Durably records `epoch` as that of the newest segment.
pub(crate) async fn note(disk: &Arc<dyn Disk>, epoch: u64) -> io::Result<()> {
    framed_file::write(disk, FILE, &epoch).await
}

/// Checks that the recorded newest segment exists. `last` is the highest epoch found, or zero.
///
/// # Errors
/// [`StartError::Damaged`] if the segment is missing.
pub(crate) async fn check(disk: &Arc<dyn Disk>, last: u64) -> Result<(), StartError> {
    match framed_file::read::<u64>(disk, FILE).await? {
        Some(recorded) if recorded > last => Err(StartError::Damaged {
            file: segment::segment_name(recorded),
            offset: 0,
            reason: "it is missing, and with it entries that this replica has acknowledged".to_owned(),
        }),
        _ => Ok(()),
    }
}
