//! Disk baseline: durable writes per second, measured in the same run as a reference for all other figures.

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

use serde::Serialize;

use super::latency::{Latency, new_histogram, per_second};
use super::proposer::{micros, millis};
use crate::command_line::Failure;

/// Size of one write, in bytes.
const WRITE_BYTES: usize = 4_096;
/// Size of the file, in bytes. It is written once beforehand, so that no measured write extends it.
const FILE_BYTES: usize = 16 << 20;

/// Figures of sequential durable writes: a 4 KiB `pwrite` followed by `fdatasync`.
#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct DurableWrites {
    pub(super) per_second: u64,
    #[serde(flatten)]
    pub(super) latency: Latency,
}

/// Measures for `time` with a file in `dir`.
pub(super) fn measure(dir: &Path, time: Duration) -> Result<DurableWrites, Failure> {
    let path = dir.join("fdatasync.probe");
    let failed = |error: std::io::Error| Failure::start(format!("{}: {error}", path.display()));
    let mut file = OpenOptions::new().create(true).truncate(true).write(true).open(&path).map_err(failed)?;
    file.write_all(&vec![0; FILE_BYTES]).map_err(failed)?;
    file.sync_all().map_err(failed)?;
    let mut histogram = new_histogram();
    let mut count = 0_u64;
    let mut at = 0_usize;
    let mut bytes = vec![0_u8; WRITE_BYTES];
    let started = Instant::now();
    while started.elapsed() < time {
        bytes[0] = bytes[0].wrapping_add(1);
        let before = Instant::now();
        file.write_all_at(&bytes, at as u64).map_err(failed)?;
        file.sync_data().map_err(failed)?;
        histogram.saturating_record(micros(before.elapsed()));
        count += 1;
        at = (at + WRITE_BYTES) % FILE_BYTES;
    }
    let per_second = per_second(count, millis(started.elapsed()));
    let _ = std::fs::remove_file(&path);
    Ok(DurableWrites { per_second, latency: Latency::of(&histogram) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn measurement_removes_its_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let writes = measure(dir.path(), Duration::from_millis(50)).expect("a disk that works");
        assert!(writes.per_second > 0 && writes.latency.p50_us > 0);
        assert_eq!(std::fs::read_dir(dir.path()).expect("readable").count(), 0);
    }
}
